// Decides the requests that AuthorizerCases.java prints, and compares the decisions with those of
// Kafka's StandardAuthorizer. Exits with status 1 at the first difference.
#include <algorithm>
#include <chrono>
#include <iostream>
#include <string>
#include <vector>

#include "security/acl/acl_enforcer.h"

namespace cairn::security {
namespace {

// "rule RESOURCE NAME PRINCIPAL HOST OPERATION PREFIXED DENY", then
// "request RESOURCE NAME PRINCIPAL HOST OPERATION 0 ALLOWED".
bool ReadCase(std::string& kind, AclRule& fields) {
  int resource = 0;
  int operation = 0;
  std::cin >> kind >> resource >> fields.name >> fields.principal >> fields.host >> operation >>
      fields.prefixed >> fields.deny;
  fields.resource = static_cast<AclResource>(resource);
  fields.operation = static_cast<AclOperation>(operation);
  return !std::cin.fail();
}

int CompareDecisions() {
  std::vector<AclRule> rules;
  std::vector<AclRule> requests;
  std::string kind;
  for (AclRule fields; ReadCase(kind, fields);)
    (kind == "rule" ? rules : requests).push_back(fields);
  AclTable table;
  const absl::Status added = table.Change(rules, {});
  if (!added.ok() || !std::cin.eof() || requests.empty()) {
    std::cerr << "invalid or missing cases: " << added << '\n';
    return 1;
  }
  AclEnforcer enforcer;
  enforcer.Set(table);
  std::vector<double> microseconds;
  size_t allowed_count = 0;
  for (const AclRule& request : requests) {
    const std::vector<std::string> principals = {request.principal, "User:*"};
    const auto began = std::chrono::steady_clock::now();
    const bool allowed = enforcer.Allows(
        {principals, request.host, request.resource, request.name, request.operation});
    const std::chrono::duration<double, std::micro> took = std::chrono::steady_clock::now() - began;
    microseconds.push_back(took.count());
    allowed_count += allowed ? 1 : 0;
    if (const bool kafka_allows = request.deny; allowed != kafka_allows) {
      std::cerr << "Kafka " << (kafka_allows ? "allows " : "denies ") << request.principal << ' '
                << ToString(request.operation) << " on " << ToString(request.resource) << ' '
                << request.name << " from " << request.host << ", and cairn does not\n";
      return 1;
    }
  }
  std::ranges::sort(microseconds);
  std::cout << table.rules << " rules, " << requests.size() << " equal decisions, " << allowed_count
            << " allowed; median " << microseconds[microseconds.size() / 2] << " us, p99 "
            << microseconds[microseconds.size() / 100 * 99] << " us\n";
  return 0;
}

}  // namespace
}  // namespace cairn::security

int main() { return cairn::security::CompareDecisions(); }
