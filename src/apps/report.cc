#include "apps/report.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/printable.h"

namespace cairn::apps {
namespace {

constexpr auto kProgressInterval = std::chrono::milliseconds(200);

std::string Human(double value, const char* unit) {
  const char* const prefixes[] = {"", "k", "M", "G", "T", "P"};
  size_t prefix = 0;
  while (value >= 999.5 && prefix + 1 < std::size(prefixes)) {
    value /= 1000;
    ++prefix;
  }
  char text[48];
  const int digits = value >= 99.95 || (prefix == 0 && value == static_cast<int>(value)) ? 0
                     : value >= 9.995                                                    ? 1
                                                                                         : 2;
  std::snprintf(text, sizeof(text), "%.*f %s%s", digits, value, prefixes[prefix], unit);
  std::string result = text;
  if (result.back() == ' ') result.pop_back();
  return result;
}

}  // namespace

std::string WithCommas(uint64_t number) {
  const std::string digits = std::to_string(number);
  std::string text;
  for (size_t i = 0; i < digits.size(); ++i) {
    if (i > 0 && (digits.size() - i) % 3 == 0) text += ',';
    text += digits[i];
  }
  return text;
}

std::string HumanSeconds(double seconds) {
  constexpr double kMillisecond = 1e-3;
  if (seconds < 0.9995 * kMillisecond) return Human(seconds * 1e6, "us");
  if (seconds < 0.9995) return Human(seconds / kMillisecond, "ms");
  return Human(seconds, "s");
}

std::string HumanBytes(double bytes) { return Human(bytes, "B"); }
std::string HumanCount(double count) { return Human(count, ""); }

std::string ExactDuration(uint64_t ms) {
  constexpr std::pair<uint64_t, const char*> kTimeUnits[] = {
      {86'400'000, " day"}, {3'600'000, " hour"}, {60'000, " minute"}, {1'000, " second"}};
  for (const auto& [size, name] : kTimeUnits) {
    if (ms > 0 && ms % size == 0) return WithCommas(ms / size) + name + (ms == size ? "" : "s");
  }
  return WithCommas(ms) + " ms";
}

std::string ExactBytes(uint64_t bytes) {
  constexpr std::pair<uint64_t, const char*> kSizeUnits[] = {
      {1ULL << 40, " TiB"}, {1'000'000'000'000, " TB"},
      {1ULL << 30, " GiB"}, {1'000'000'000, " GB"},
      {1ULL << 20, " MiB"}, {1'000'000, " MB"},
      {1ULL << 10, " KiB"}, {1'000, " kB"}};
  for (const auto& [size, name] : kSizeUnits) {
    if (bytes > 0 && bytes % size == 0) return WithCommas(bytes / size) + name;
  }
  return WithCommas(bytes) + (bytes == 1 ? " byte" : " bytes");
}

std::string Rfc3339(int64_t timestamp_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(timestamp_ms),
                          absl::UTCTimeZone());
}

std::string ProgressBar(double done, const std::string& text) {
  constexpr size_t kCells = 20;
  const double share = std::clamp(done, 0.0, 1.0);
  const auto full = static_cast<size_t>(share * kCells);
  std::string bar(full, '=');
  if (full < kCells) bar += '>';
  bar.resize(kCells, ' ');
  char percent[8];
  std::snprintf(percent, sizeof(percent), "%3d%%", static_cast<int>(share * 100));
  return "[" + bar + "] " + percent + "  " + text;
}

Progress::Progress()
    : on_terminal_(isatty(STDERR_FILENO) == 1), last_(std::chrono::steady_clock::now()) {}

Progress::~Progress() {
  if (shown_) std::fputs("\r\x1b[K", stderr);
}

bool Progress::due() {
  if (!on_terminal_) return false;
  const auto now = std::chrono::steady_clock::now();
  if (now - last_ < kProgressInterval) return false;
  last_ = now;
  return true;
}

void Progress::Show(const std::string& text) {
  shown_ = true;
  winsize size{};
  const bool known = ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 1;
  const std::string line = text.substr(0, known ? size.ws_col - size_t{1} : text.size());
  std::fprintf(stderr, "\r%s\x1b[K", line.c_str());
}

std::string Printable(std::string_view text) { return base::Printable(text); }

std::string OneLine(std::string_view text) {
  return absl::StrReplaceAll(base::EscapeControlCharacters(text), {{"\n", "\\n"}});
}

}  // namespace cairn::apps
