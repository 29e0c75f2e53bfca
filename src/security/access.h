// Access decisions for all protocols: subjects, objects and actions over the current Casbin
// policy, or over the cluster's ACL rules.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "security/acl/acl_enforcer.h"
#include "security/caller.h"
#include "security/casbin/enforcer.h"
#include "security/permission.h"
#include "security/super_users.h"

namespace cairn::security {

// The resource of a request. Its kind is that of the permission.
struct Object {
  std::string_view name = {};  // the cluster has none
  // The request names no topic, and `name` is the default topic. The actions that are allowed on
  // "*" are then allowed, too, unless a rule about the default topic forbids them. Proglog's
  // requests name no topic, and its policies name "*".
  bool unnamed = false;
  // For the audit log: an administrative operation, such as "DrainNode", and the user it changes.
  std::string_view operation = {};
  std::string_view user = {};
  bool is_change = false;  // see Auditor::changes
};

// The audit log's action for a client or node whose certificate is refused at the handshake, or on
// an open connection.
inline constexpr std::string_view kConnect = "connect";

// One decision, for an audit log.
struct AccessDecision {
  const Caller& caller;
  std::string_view action;  // as ToString has it, or kConnect
  std::string_view object;
  std::string_view operation;  // as in Object
  bool allowed;
  std::string rule;            // as Enforcer::Explain says it
  std::string_view user = {};  // as in Object
};

// UNAVAILABLE with NOT_LEADER, which clients retry.
absl::Status RulesUnknown();

// Thread-safe. Until the first policy is loaded, everything is allowed. From then on, only the
// policy allows actions.
class Access {
 public:
  // Gets the decisions that `wants` selects. Both functions run on the callers' threads.
  struct Auditor {
    std::function<bool(bool allowed)> wants;
    std::function<void(const AccessDecision& decision)> record;
    // Also record every request that changes a topic, a group, a user or the cluster, even while
    // there is no policy.
    bool changes = false;
  };
  Access() : Access(Auditor()) {}
  explicit Access(Auditor auditor) : auditor_(std::move(auditor)) {}

  // Takes a model and a policy together, or neither: after an error the last good pair stays.
  // Errors: INVALID_ARGUMENT: those of the files, naming file and line, and a model whose requests
  // are not of subject, object and action.
  absl::Status Load(std::string_view model, const std::string& model_file, std::string_view policy,
                    const std::string& policy_file);

  // Decides by ACL rules instead of a policy. Call it before any other function. With `anonymous`,
  // a caller without a subject is kAnonymous. Until SetAcls, only super users are served.
  struct AclOptions {
    SuperUsers super_users;
    bool anonymous = false;
  };
  void UseAcls(AclOptions options);
  // Returns whether decisions may have changed.
  bool SetAcls(const AclTable& table);
  // Null unless ACL rules decide.
  const AclOptions* acl_options() const { return acl_options_ ? &*acl_options_ : nullptr; }
  bool admits_anonymous() const { return acl_options_ && acl_options_->anonymous; }

  // The loaded policy may be outdated. Until ConfirmPolicy, it serves only callers who also have
  // the action `cluster` in `local`, which outlives this. Call it before the first decision.
  void AwaitPolicy(const Access& local);
  void ConfirmPolicy();
  // True while the cluster's ACL rules or policy decide, but the node does not have them yet.
  bool awaits_rules() const { return awaits_rules_.load(std::memory_order_acquire); }

  // Whether there is a policy.
  bool enforced() const { return version() != 0; }
  // Grows with each policy; 0 while there is none.
  uint64_t version() const { return version_.load(std::memory_order_acquire); }

  // Checks the caller's right, and tells the auditor. A caller with any right on a topic may also
  // describe it, unless a rule forbids that. Errors: UNAUTHENTICATED without a subject;
  // PERMISSION_DENIED as "alice not permitted to produce to orders", or with the missing ACL
  // operation. RulesUnknown() while awaits_rules(). Internal faults cause no other errors.
  absl::Status Check(const Caller& caller, const Permission& permission,
                     const Object& object) const;
  // The same without a message, for lists that leave out the objects that the caller may not see.
  bool May(const Caller& caller, const Permission& permission, const Object& object) const;

  // Tells the auditor of a caller that was refused before the policy could be asked, because of its
  // certificate.
  void NoteRefused(const Caller& caller, std::string_view action, std::string_view why,
                   std::string_view object = kNoTopic, std::string_view operation = {}) const;

  // As Check, for requests that name no object: whether the caller may do this to any object that a
  // rule could name, existing or not. Tries each text of the policy until one is allowed. That
  // takes milliseconds for an unknown caller and a long policy.
  absl::Status CheckSomewhere(const Caller& caller, const Permission& permission) const;
  // The same for any action: whether the policy gives the caller any right at all.
  absl::Status CheckAnyRight(const Caller& caller) const;

  // Returns a name on which the caller has the permission; nullopt: there is none. Not audited.
  std::optional<std::string> FindAllowed(const Caller& caller, const Permission& permission) const;

 private:
  struct Verdict {
    bool allowed = false;
    bool by_rule = false;
    std::string rule;              // with `words`
    bool by_other_action = false;  // Permission::or_action allowed it
  };

  std::shared_ptr<const casbin::Enforcer> Current() const;
  static Verdict Ask(const casbin::Enforcer& enforcer, std::string_view subject,
                     std::string_view object, Action action, bool words);
  static Verdict Decide(const casbin::Enforcer& enforcer, const Caller& caller, Action action,
                        std::string_view object, bool unnamed, bool words);
  // By the policy or the ACL rules, for a caller that has a subject or needs none.
  Verdict Decide(const Caller& caller, const Permission& permission, const Object& object,
                 bool words) const;
  bool IsNamed(const Caller& caller) const {
    return acl_options_ ? HasIdentity(caller) || admits_anonymous() : !caller.subject.empty();
  }

  // ---- in access_acls.cc ----
  Verdict DecideByAcls(const Caller& caller, const Permission& permission, std::string_view name,
                       bool words) const;
  std::optional<std::string> FindAllowedByAcls(const Caller& caller,
                                               const Permission& permission) const;

  const Auditor auditor_;
  std::optional<AclOptions> acl_options_;
  AclEnforcer acls_;
  const Access* local_ = nullptr;  // of AwaitPolicy
  std::atomic<bool> awaits_rules_{false};
  mutable base::Mutex mutex_;
  std::shared_ptr<const casbin::Enforcer> current_ CAIRN_GUARDED_BY(mutex_);
  // The texts in the rules of current_. Shared with the callers that search them.
  std::shared_ptr<const std::set<std::string, std::less<>>> texts_ CAIRN_GUARDED_BY(mutex_);
  std::atomic<uint64_t> version_{0};
};

}  // namespace cairn::security
