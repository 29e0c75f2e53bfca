// LogLevels: the log level of each module.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace cairn::monitoring {

enum class LogLevel : uint8_t { kDebug, kInfo, kWarn, kError };
std::string_view ToString(LogLevel level);

// The source of a log line.
enum class LogModule : uint8_t {
  kServer,    // start, stop, configuration
  kRpc,       // calls and streams of clients, their connections, gRPC itself
  kCluster,   // membership, peers, leaders, replicas
  kGossip,    // what gossip sees
  kSecurity,  // certificates, policy, audit log
  kLog,       // recovery and damage of partitions
};
inline constexpr size_t kLogModules = 6;
std::string_view ToString(LogModule module);

// The lowest logged level of each module.
class LogLevels {
 public:
  // Uses one level for all modules.
  LogLevels(LogLevel everywhere) : everywhere_(everywhere) {
    levels_.fill(everywhere);
  }  // NOLINT: it means that

  // Parses "info,rpc=debug,gossip=warn": at most one default level, and levels of modules, which
  // override it in any order. The default is info. Errors: INVALID_ARGUMENT, listing the valid
  // names.
  static absl::StatusOr<LogLevels> Parse(std::string_view text);
  // The levels in the form that Parse takes.
  std::string Text() const;

  LogLevel of(LogModule module) const { return levels_[static_cast<size_t>(module)]; }

  friend bool operator==(const LogLevels&, const LogLevels&) = default;

 private:
  LogLevel everywhere_;  // the default level, for Text
  std::array<LogLevel, kLogModules> levels_{};
};

}  // namespace cairn::monitoring
