// The format of a log line.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "monitoring/logger.h"

namespace cairn::monitoring {

struct LogLine {
  int64_t time_us = 0;  // since 1970
  LogModule module = LogModule::kServer;
  LogLevel level = LogLevel::kInfo;
  std::string_view message;
  std::span<const LogField> fields;
};

// The line with its newline: one object of JSON, or text for people. `format` is not kAuto.
std::string FormatLogLine(const LogLine& line, LogFormat format);

}  // namespace cairn::monitoring
