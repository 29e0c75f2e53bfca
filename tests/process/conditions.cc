#include "process/conditions.h"

#include <cstdlib>

#include "base/mutex.h"
#include "process/child_process.h"

namespace cairn::testing {
namespace {

struct SecuredNodes {
  base::Mutex mutex;
  std::map<std::string, std::string> directories CAIRN_GUARDED_BY(mutex);
};

SecuredNodes& AllSecuredNodes() {
  static SecuredNodes nodes;
  return nodes;
}

}  // namespace

bool IsRequested(const std::string& condition) {
  const char* const names = std::getenv("CAIRN_CONDITIONS");
  const std::string list = std::string(",") + (names == nullptr ? "" : names) + ",";
  return list.find("," + condition + ",") != std::string::npos || list.contains(",all,");
}

std::vector<std::string> ConditionStep(const std::string& directory,
                                       std::vector<std::string> step) {
  step.insert(step.begin(), {APPLY_CONDITIONS, Cairn({}).front(), directory});
  return step;
}

void SetSecuredDirectory(const std::string& address, const std::string& directory) {
  SecuredNodes& nodes = AllSecuredNodes();
  const base::MutexLock lock(nodes.mutex);
  nodes.directories.erase(address);
  if (!directory.empty()) nodes.directories[address] = directory;
}

std::optional<std::string> SecuredDirectoryOf(const std::string& addresses) {
  SecuredNodes& nodes = AllSecuredNodes();
  const base::MutexLock lock(nodes.mutex);
  const auto found = nodes.directories.find(addresses.substr(0, addresses.find(',')));
  return found == nodes.directories.end() ? std::nullopt : std::optional(found->second);
}

std::optional<Login> LoginAt(const std::string& addresses, const std::string& user) {
  const auto directory = SecuredDirectoryOf(addresses);
  if (!directory) return std::nullopt;
  const std::string secrets = *directory + "/secrets/";
  return Login{secrets + "ca.pem", user, ReadWholeFile(secrets + user + ".password")};
}

std::map<std::string, std::string> KafkaSettings(const std::string& addresses,
                                                 const std::string& user) {
  std::map<std::string, std::string> settings = {{"bootstrap.servers", addresses}};
  if (const auto login = LoginAt(addresses, user)) {
    settings.insert({{"security.protocol", "SASL_SSL"},
                     {"ssl.ca.location", login->ca_file},
                     {"sasl.mechanism", "SCRAM-SHA-256"},
                     {"sasl.username", login->user},
                     {"sasl.password", login->password}});
  }
  return settings;
}

}  // namespace cairn::testing
