#include "apps/records/resume_advice.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <map>

#include "absl/status/statusor.h"
#include "apps/records/output_writer.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

using ResumeValues = std::map<std::string, std::string>;

const char* PartName(const FailedLoad& load) { return load.has_blocks ? "block" : "line"; }

// Other errors, such as an outage, are not the fault of a line.
bool IsLineRejected(const LoadFailure& failure) {
  return failure.line > 0 && absl::IsInvalidArgument(failure.status);
}

absl::Status WriteUnstored(const FailedLoad& load, int fd) {
  // A reader drops one carriage return from each line if the first line ends with one.
  const auto ends_with_return = [](const UnstoredLines::Line& line) {
    return line.text.ends_with('\r');
  };
  const bool needs_returns =
      !load.keeps_returns && std::ranges::any_of(load.unstored.lines, ends_with_return);
  const std::string_view line_end = needs_returns ? "\r\n" : "\n";
  SharedOutput file(fd);
  OutputBuffer out(file);
  for (const UnstoredLines::Line& line : load.unstored.lines) {
    out.text() += line.text;
    if (!load.has_blocks) out.text() += line_end;
    if (out.full()) CAIRN_RETURN_IF_ERROR(out.Flush());
  }
  CAIRN_RETURN_IF_ERROR(out.Flush());
  return fsync(fd) == 0 ? absl::OkStatus() : absl::ErrnoToStatus(errno, "cannot sync the file");
}

// Returns the path of the file, which only its owner may read.
absl::StatusOr<std::string> SaveUnstored(const FailedLoad& load, const std::string& directory) {
  std::string path = directory + "/cairn-unstored-XXXXXX";
  const int fd = mkstemp(path.data());
  if (fd < 0) return absl::ErrnoToStatus(errno, "cannot create a file in " + directory);
  absl::Status written = WriteUnstored(load, fd);
  close(fd);
  if (written.ok()) return path;
  unlink(path.c_str());
  return written;
}

std::string AdviceToSkip(const FailedLoad& load, ResumeValues& values) {
  const UnstoredLines& unstored = load.unstored;
  const uint64_t skip =
      unstored.lines.empty() ? load.taken_lines : unstored.lines.front().position - 1;
  values["skip"] = base::StrCat(skip);
  std::string advice = base::StrCat(load.stored_records, " records before it are on disk");
  if (unstored.uncertain > 0) {
    advice += base::StrCat(", and ", unstored.uncertain,
                           " later ones may be, which another run would repeat");
  }
  if (skip > 0) advice += base::StrCat("; to resume after them, add --skip ", skip);
  return advice;
}

std::string AdviceToLoadFile(const FailedLoad& load, const std::string& directory,
                             ResumeValues& values) {
  const UnstoredLines& unstored = load.unstored;
  const char* const part = PartName(load);
  std::string advice =
      base::StrCat(load.stored_records, " records are on disk, but ", unstored.lines.size(),
                   " of the first ", load.taken_lines, " ", part, "s are missing");
  const absl::StatusOr<std::string> path = SaveUnstored(load, directory);
  if (!path.ok()) {
    return base::StrCat(advice, ", from ", part, " ", unstored.lines.front().position,
                        " on, so resuming there would repeat records. Saving the missing ones has "
                        "failed: ",
                        base::StdView(path.status().message()));
  }

  values["unstored_file"] = *path;
  values["skip"] = base::StrCat(load.taken_lines);
  advice += base::StrCat(". They are saved in ", *path);
  if (IsLineRejected(load.failure)) {
    const auto rejected =
        std::ranges::find(unstored.lines, load.failure.line, &UnstoredLines::Line::position);
    advice += base::StrCat(", where ", part, " ", load.failure.line, " is ", part, " ",
                           rejected - unstored.lines.begin() + 1, "; correct the fault there");
  }
  if (unstored.uncertain > 0) {
    advice +=
        base::StrCat(". ", unstored.uncertain, " of them may be on disk, and would be repeated");
  }
  return base::StrCat(advice, ". First load that file, and then the unchanged input with --skip ",
                      load.taken_lines);
}

std::string NameRejectedLine(const FailedLoad& load, ResumeValues& values) {
  const LoadFailure& failure = load.failure;
  if (!IsLineRejected(failure)) return "";
  const std::string line = base::StrCat(PartName(load), " ", failure.line, " of the input");
  if (failure.candidates > 1) {
    return base::StrCat(line, ", or one of the next ", failure.candidates - 1,
                        " records for its partition: ");
  }
  values["line"] = base::StrCat(failure.line);
  return line + ": ";
}

}  // namespace

absl::Status WithText(std::string_view before, const absl::Status& status, std::string_view after) {
  absl::Status told(status.code(), base::StrCat(before, base::StdView(status.message()), after));
  status.ForEachPayload(
      [&told](absl::string_view url, const absl::Cord& payload) { told.SetPayload(url, payload); });
  return told;
}

absl::Status WithResumeAdvice(const FailedLoad& load, const std::string& directory) {
  base::ErrorInfo info = base::GetErrorInfo(load.failure.status).value_or(base::ErrorInfo());
  const std::string line = NameRejectedLine(load, info.metadata);
  const std::string advice = load.unstored.has_later_stored
                                 ? AdviceToLoadFile(load, directory, info.metadata)
                                 : AdviceToSkip(load, info.metadata);
  if (load.unstored.uncertain > 0) {
    info.metadata["uncertain_records"] = base::StrCat(load.unstored.uncertain);
  }
  return base::WithErrorInfo(WithText(line, load.failure.status, base::StrCat(" (", advice, ")")),
                             info);
}

}  // namespace cairn::apps
