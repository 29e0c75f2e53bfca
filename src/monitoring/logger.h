// Logger: structured lines, JSON or text, on stderr or in a file.
//
// A JSON line is one object: ts (UTC, ISO 8601), level, module, msg, then the fields. Secrets, keys
// and payloads are never fields.
//
// Logging never blocks. Lines are queued, and the logger's own thread writes them in order. The
// queue fills up when the disk is full or stderr is not read. Lines are then dropped, and a line in
// their place gives the count.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <ostream>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "absl/status/statusor.h"
#include "env/line_log.h"
#include "monitoring/log_levels.h"
#include "monitoring/log_ring.h"

namespace cairn::monitoring {

enum class LogFormat { kAuto, kJson, kText };

// Errors: INVALID_ARGUMENT listing the names.
absl::StatusOr<LogFormat> ParseLogFormat(std::string_view name);
std::string_view LogFormatName(LogFormat format);

struct LogField {
  std::string_view name;
  std::variant<std::string, int64_t, double, bool> value;
};

// A longer text is cut and ends with "...". This bounds the memory of a full queue.
inline constexpr size_t kMaxLogTextBytes = 4096;

struct LogOptions {
  LogLevels levels = LogLevel::kInfo;
  LogFormat format = LogFormat::kAuto;  // kAuto: text when stderr is a terminal, otherwise JSON
  std::string file;                     // "": stderr
  // Limit of the queued lines: one second of 16,000 logged RPCs, about 5 MB.
  size_t max_queued = 16'384;
};

// Thread-safe.
class Logger {
 public:
  // Opens or creates the file (mode 0600). Blocking. Errors: those of the file system. Later write
  // errors go to stderr.
  static absl::StatusOr<std::unique_ptr<Logger>> Open(LogOptions options);
  // Like Open without a file, but writes to `descriptor`, which outlives the logger.
  static std::unique_ptr<Logger> ToDescriptor(int descriptor, LogOptions options);
  // For tests: without a queue. `stream` outlives the logger.
  static std::unique_ptr<Logger> ToStream(std::ostream& stream, LogLevels levels, LogFormat format);
  // Writes the queued lines. Lines that cannot be written are dropped.
  ~Logger();

  bool Enabled(LogModule module, LogLevel level) const {
    return level >= levels_[static_cast<size_t>(module)].load(std::memory_order_relaxed);
  }
  void SetLevels(const LogLevels& levels);
  // Strings may hold any bytes: what is not UTF-8 is replaced in JSON, and control characters are
  // escaped.
  void Log(LogModule module, LogLevel level, std::string_view message,
           std::span<const LogField> fields);
  void Log(LogModule module, LogLevel level, std::string_view message,
           std::initializer_list<LogField> fields = {}) {
    Log(module, level, message, std::span<const LogField>(fields.begin(), fields.size()));
  }

  // Opens the file again, after it was renamed.
  void Reopen();
  // Waits up to kFlushMs until all lines are written, for an exit that skips the destructor. On the
  // logger's own thread it does not wait.
  static constexpr int64_t kFlushMs = 1000;
  void Flush();

  env::LineCounters counters() const;

  // The last formatted lines, including lines that could not be written.
  std::string LastLines() const { return ring_.Text(); }

 private:
  class Output;
  class StreamOutput;
  class QueueOutput;
  Logger(const LogLevels& levels, std::unique_ptr<Output> output);

  std::array<std::atomic<LogLevel>, kLogModules> levels_;
  LogRing ring_;
  const std::unique_ptr<Output> output_;
};

}  // namespace cairn::monitoring
