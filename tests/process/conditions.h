// The production conditions `aged` and `secured` for the C++ harness. tests/lib/apply_conditions
// implements their steps; see tests/README.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace cairn::testing {

// True if CAIRN_CONDITIONS names the condition.
bool IsRequested(const std::string& condition);

// The command for a step of tests/lib/apply_conditions.
std::vector<std::string> ConditionStep(const std::string& directory, std::vector<std::string> step);

// Clients find the secrets of a secured node by its address, so a test runs unchanged on both kinds
// of cluster. An empty `directory` removes the address. Thread-safe.
void SetSecuredDirectory(const std::string& address, const std::string& directory);
// For the first of the comma-separated `addresses`; nullopt if that node is not secured.
std::optional<std::string> SecuredDirectoryOf(const std::string& addresses);

struct Login {
  std::string ca_file;
  std::string user;
  std::string password;
};
std::optional<Login> LoginAt(const std::string& addresses, const std::string& user);
// The librdkafka settings with which `user` connects.
std::map<std::string, std::string> KafkaSettings(const std::string& addresses,
                                                 const std::string& user);

}  // namespace cairn::testing
