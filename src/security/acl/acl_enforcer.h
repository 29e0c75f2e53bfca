// AclEnforcer: decides by a table of ACL rules, as Kafka's StandardAuthorizer does.
//
// The rules of each principal are one policy of a built-in Casbin model. A policy is compiled when
// it is first needed, so a change costs only the principals that it concerns. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "security/acl/acl_table.h"

namespace cairn::security {

// The built-in model, and the rows of its policy that stand for a rule.
std::string_view AclModel();
std::vector<std::string> PolicyRowsOf(const AclRule& rule);

struct AclRequest {
  std::span<const std::string> principals;  // all of the caller's, including "User:*"
  std::string_view host;                    // an IP address
  AclResource resource = AclResource::kTopic;
  std::string_view name;
  AclOperation operation = AclOperation::kUnspecified;
};

enum class AclDecision : uint8_t { kAllowed, kDenied, kNoRule };

class AclEnforcer {
 public:
  // Returns whether the rules have changed.
  bool Set(const AclTable& table);

  // A denial for any principal decides; otherwise a rule must allow the request. `why` gets the
  // deciding rule, unless it is null.
  AclDecision Decide(const AclRequest& request, std::string* why = nullptr) const;
  bool Allows(const AclRequest& request, std::string* why = nullptr) const {
    return Decide(request, why) == AclDecision::kAllowed;
  }

  // The rules of the principal that allow something.
  std::vector<AclRule> AllowRulesOf(const std::string& principal) const;

 private:
  struct Compiled;
  // Null for a principal without rules.
  std::shared_ptr<const Compiled> PolicyOf(const std::string& principal) const;

  mutable base::Mutex mutex_;
  AclTable table_ CAIRN_GUARDED_BY(mutex_);
  // Shared with the decisions that are in progress.
  mutable std::map<std::string, std::shared_ptr<Compiled>> policies_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::security
