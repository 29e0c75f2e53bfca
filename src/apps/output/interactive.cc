#include "apps/output/interactive.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>

#include "absl/strings/ascii.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

size_t CodePointsIn(const std::string& text) {
  return static_cast<size_t>(
      std::ranges::count_if(text, [](char byte) { return (byte & 0xc0) != 0x80; }));
}

}  // namespace

bool PrintsToTerminal() { return isatty(STDOUT_FILENO) == 1; }

std::string AlignedTable(const TextRows& rows) {
  std::vector<size_t> widths(rows.front().size());
  std::vector<bool> numeric(widths.size(), true);
  for (const auto& row : rows) {
    for (size_t i = 0; i < widths.size(); ++i) {
      widths[i] = std::max(widths[i], CodePointsIn(row[i]));
      if (&row != &rows.front() && row[i].find_first_not_of("0123456789,-") != std::string::npos)
        numeric[i] = false;
    }
  }
  std::string text;
  for (const auto& row : rows) {
    std::string line;
    for (size_t i = 0; i < widths.size(); ++i) {
      const std::string padding(widths[i] - CodePointsIn(row[i]), ' ');
      line += base::StrCat(i == 0 ? "" : "  ",
                           i > 0 && numeric[i] ? padding + row[i] : row[i] + padding);
    }
    text += line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
  }
  return text;
}

void AddYesFlag(CLI::App& command, bool& yes) {
  command.add_flag("-y,--yes", yes, "Do not ask for confirmation in a terminal");
}

absl::Status Confirm(const std::string& action, const ClientFlags& client, bool yes) {
  const bool attended =
      isatty(STDIN_FILENO) == 1 && PrintsToTerminal() && isatty(STDERR_FILENO) == 1;
  if (yes || !attended || client.output == OutputFormat::kJson) return absl::OkStatus();
  std::cerr << action << " on " << client.address << "? [y/N] " << std::flush;
  std::string reply;
  std::getline(std::cin, reply);
  reply = absl::AsciiStrToLower(std::string(base::Trim(reply)));
  return reply == "y" || reply == "yes" ? absl::OkStatus()
                                        : absl::CancelledError("cancelled; nothing was deleted");
}

}  // namespace cairn::apps
