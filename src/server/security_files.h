// SecurityFiles: the files for authentication and access: certificates, authorities, revocation
// lists, model and policy, the password of the user admin, the token issuers. They are read at the
// start, and again when they change or on request.
//
// Files that do not fit together, or are broken, change nothing: the last good state stays. A file
// that is being written looks broken, or short, for a moment. So a change is taken only when two
// checks have seen the same content.
//
// Sits between the configuration and the port's guards (TLS, Access). Reads on an executor of its
// own, which may block. Thread-safe unless a function says otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "cluster/plan/metadata.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "env/posix.h"
#include "monitoring/logger.h"
#include "security/access.h"
#include "security/tls/tls_identity.h"
#include "security/users/logins.h"
#include "server/server_config.h"
#include "telemetry/duties.h"

namespace cairn::server {

// How often the files are looked at.
inline constexpr int64_t kSecurityLookNs = 500'000'000;

class SecurityFiles : public std::enable_shared_from_this<SecurityFiles> {
 public:
  struct Options {
    security::TlsIdentityFiles tls;
    std::string model_file;  // "": no policy
    std::string policy_file;
    // "": only the files above count. Otherwise they hold until the cluster has a policy, which is
    // kept in this file between starts.
    std::string cluster_policy_file;
    bool passwords = false;           // clients may log in with a password or a token
    std::string admin_password_file;  // "": none
    security::Access::Auditor auditor;
    std::optional<security::Access::AclOptions> acls;  // set: ACL rules decide, not a policy
    std::string oidc_file;                             // "": none
    // Takes the text of that file, or rejects it.
    std::function<absl::Status(const std::string& text)> take_issuers;
  };
  // All dependencies outlive the files.
  struct Dependencies {
    env::FileSystem* fs;
    const env::Clock* clock;
    env::Executor* executor;
    monitoring::Logger* logger;
    std::shared_ptr<telemetry::DutyTable> duties = nullptr;
  };

  struct Texts {
    security::TlsIdentityTexts tls;
    std::string model;
    std::string policy;
    std::string admin_password;
    std::string issuers;

    friend bool operator==(const Texts&, const Texts&) = default;
  };

  // Without `auditor` and `take_issuers`.
  static Options OptionsFor(const ServerConfig& config);
  // Errors: those of reading, naming the file. Blocking.
  static absl::StatusOr<Texts> Read(env::FileSystem& fs, const Options& options);
  // Whether Open would accept `texts`, and other nodes the certificate of a node at `host`.
  // Blocking.
  static absl::Status Check(env::FileSystem& fs, const Options& options, const Texts& texts,
                            const std::string& host);

  // Reads everything once. Errors: those of reading, naming the file; INVALID_ARGUMENT for a fault
  // in a file. Blocking.
  static absl::StatusOr<std::shared_ptr<SecurityFiles>> Open(Dependencies dependencies,
                                                             Options options);

  // nullptr when TLS is not configured.
  const security::CurrentTls* tls() const { return tls_ ? &*tls_ : nullptr; }
  // The content of the files from which tls() was made.
  security::TlsIdentityTexts tls_in_use() const;
  // nullptr when there is neither a policy to enforce nor a change to audit.
  const security::Access* access() const {
    return options_.model_file.empty() && !options_.acls && !options_.auditor.changes ? nullptr
                                                                                      : &access_;
  }

  // Null when passwords are off.
  security::CurrentUsers* users() { return options_.passwords ? &users_ : nullptr; }

  // Looks for changes from now on, if there is a file to look at, and ends the connections whose
  // certificates are no longer valid. `on_change` is called on the executor after each change that
  // was taken.
  void Watch(std::function<void()> on_change);
  // From now on, logs a peer certificate that other nodes would reject from a node at `host`, and
  // prefers the previous one.
  void CheckCertificateFor(std::string host);
  // Uses the cluster's policy instead of the files' policy from now on, unless its version is 0.
  // The first call ends the clients' wait. May be repeated. A policy that this program cannot read
  // changes nothing. One thread at a time; needs Options::cluster_policy_file.
  void TakeClusterPolicy(const cluster::AccessPolicy& policy);
  // Takes the cluster's users. May be repeated. Ends the connections of users that were deleted, or
  // have another password. One thread at a time; needs Options::passwords.
  void TakeUsers(const security::UserTable& table);
  // Takes the cluster's ACL rules. May be repeated. One thread at a time; needs Options::acls.
  void TakeAcls(const security::AclTable& table);
  // Takes changed files at once, without waiting for a second check.
  void Reload();
  // `done` runs on the executor; on_change is not called any more from then on.
  void Stop(absl::AnyInvocable<void()> done);

  // Tells the audit log of a login, and how it ended.
  void NoteLogin(const security::LoginAttempt& attempt, const absl::Status& outcome) const;
  // Tells the audit log of a connection from `peer` that was refused because of its certificate.
  void NoteRefused(const std::string& peer, const absl::Status& why) const;

  // Since the start.
  uint64_t reloads() const { return reloads_; }
  uint64_t failures() const { return failures_; }

 private:
  SecurityFiles(Dependencies dependencies, Options options)
      : dependencies_(std::move(dependencies)),
        options_(std::move(options)),
        access_(options_.auditor) {}

  void Look(bool at_once);
  void Take(Texts texts);
  void TakeTls(const Texts& texts);
  void NoteTlsInUse(security::TlsIdentityTexts texts);
  void RecheckCertificate();
  void ReportCertificate(const absl::Status& problem);
  void TakePolicy(const Texts& texts);
  void LoadLocalPolicy(const Texts& texts);
  void TakeIssuers(const Texts& texts);
  absl::Status LoadClusterPolicy(const cluster::AccessPolicy& policy);
  void Failed(std::string_view what, const absl::Status& why);
  // Writes the copy of the cluster's policy, if that is due.
  void SaveClusterPolicy();
  telemetry::DutyItem NewDuty(std::string subject) const {
    return {dependencies_.duties, telemetry::Duty::kSecurityReload, std::move(subject)};
  }
  void WarnOfExpiry();
  void EndUnbelieved();
  void EndOldPasswords();
  void NoteEnded(const std::vector<security::OpenConnections::Ended>& all,
                 std::string_view with_what) const;
  void LookLater();

  const Dependencies dependencies_;
  const Options options_;
  std::optional<security::CurrentTls> tls_;
  security::Access access_;
  security::Access local_access_;  // the files' policy, while access_ waits for the cluster's
  security::CurrentUsers users_{env::SystemRandom()};
  std::atomic<uint64_t> reloads_{0};
  std::atomic<uint64_t> failures_{0};
  std::atomic<uint64_t> offered_version_{0};  // of the newest policy that the cluster has had
  bool has_heard_cluster_ = false;            // used by TakeClusterPolicy alone
  mutable base::Mutex mutex_;
  security::TlsIdentityTexts tls_in_use_ CAIRN_GUARDED_BY(mutex_);

  // After Open, these belong to the executor.
  std::function<void()> on_change_;
  uint64_t cluster_version_ = 0;  // of the cluster's policy that is in use; 0: the files'
  Texts taken_;                   // in use, or refused
  std::optional<Texts> seen_;     // by the last check, if different from taken_
  absl::Status read_status_;      // of the last look
  std::string own_host_;          // "": not known yet
  bool keeps_previous_ = false;   // the peer certificate of taken_ is not in use
  std::string certificate_line_;
  std::optional<cluster::AccessPolicy> unsaved_policy_;
  bool is_copy_failing_ = false;
  telemetry::DutyItem read_duty_ = NewDuty("the security files");
  telemetry::DutyItem tls_duty_ = NewDuty("the certificates");
  telemetry::DutyItem policy_duty_ = NewDuty("the policy");
  telemetry::DutyItem policy_copy_duty_ = NewDuty("the copy of the cluster's policy");
  telemetry::DutyItem issuers_duty_ = NewDuty("the token issuers");
  uint64_t looks_ = 0;
  int64_t warned_ms_ = 0;
  env::Executor::TimerId timer_ = 0;
  bool stopped_ = false;
};

}  // namespace cairn::server
