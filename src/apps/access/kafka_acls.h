// Rules of Apache Kafka as rows of a policy: the work of `cairn acl from-kafka`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "security/acl/acl_rule.h"

namespace cairn::apps {

struct TranslatedAcls {
  // For the model of docs/ops/casbin.md: "p, SUBJECT, OBJECT, ACTION|ACTION".
  std::vector<std::string> rows;
  // Rules that the model cannot say, or only together with rights that Kafka did not give, and why.
  // None of them is in `rows`.
  std::vector<std::string> problems;
};

// `list` is the output of `kafka-acls --list`. Lines that are neither a resource nor a rule of it
// are problems, too.
TranslatedAcls TranslateKafkaAcls(std::string_view list);

// The same list as ACL rules, unchanged. Errors: INVALID_ARGUMENT naming the first line that is no
// valid rule: without a denial, the others would allow too much.
absl::StatusOr<std::vector<security::AclRule>> ReadKafkaAcls(std::string_view list);

}  // namespace cairn::apps
