#include "server/security_files.h"

#include <map>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/text_file.h"
#include "oidc/issuers.h"
#include "security/casbin/limits.h"
#include "security/identity_error.h"
#include "security/tls/own_certificate.h"
#include "security/users/password_file.h"
#include "server/policy_copy.h"
#include "server/revocation_warnings.h"

namespace cairn::server {
namespace {

constexpr int64_t kDayMs = 24 * 3600 * 1000;
// A certificate becomes valid, or expires, without a change of its file.
constexpr uint64_t kLooksPerCertificateCheck = 20;
// Files that belong together, such as a certificate and its key, are replaced one at a time.
constexpr int64_t kReplacementGraceMs = 5'000;

// CAs and revocation lists are never held back.
security::TlsIdentityTexts WithCertificateOf(const security::TlsIdentityTexts& previous,
                                             security::TlsIdentityTexts texts) {
  if (texts.server.certificate == texts.peer.certificate) {
    texts.server.certificate = previous.server.certificate;
    texts.server.key = previous.server.key;
  }
  texts.peer.certificate = previous.peer.certificate;
  texts.peer.key = previous.peer.key;
  return texts;
}

std::string RejectionOf(const SecurityFiles::Options& options, const absl::Status& problem) {
  return base::StrCat("other nodes would reject its certificate ", options.tls.peer.certificate,
                      ": ", problem.message());
}

}  // namespace

SecurityFiles::Options SecurityFiles::OptionsFor(const ServerConfig& config) {
  Options options;
  options.tls = {.server = config.server_tls,
                 .peer = config.peer_tls,
                 .nodes = {.names = config.peer_names},
                 .http_without_certificate = config.health_without_certificate,
                 .passwords = config.has_logins(),
                 .acl_rules = config.acl_rules};
  options.passwords = config.has_logins();
  options.admin_password_file = config.admin_password_file;
  options.oidc_file = config.oidc_file;

  options.model_file = config.acl_model_file;
  options.policy_file = config.acl_policy_file;
  if (config.acl_from_cluster) {
    options.cluster_policy_file = env::JoinPath(config.data_dir, "access-policy");
  }
  if (config.acl_rules) {
    options.acls = {.super_users = security::SuperUsers(config.super_users),
                    .anonymous = !config.names_clients()};
  }
  return options;
}

absl::StatusOr<SecurityFiles::Texts> SecurityFiles::Read(env::FileSystem& fs,
                                                         const Options& options) {
  Texts texts;
  CAIRN_ASSIGN_OR_RETURN(texts.tls, security::ReadTlsIdentity(fs, options.tls));
  if (!options.admin_password_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(texts.admin_password,
                           security::ReadPasswordFile(fs, options.admin_password_file));
  }
  if (!options.oidc_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(texts.issuers,
                           env::ReadTextFile(fs, options.oidc_file, oidc::kMaxIssuersFileBytes));
  }
  if (options.model_file.empty()) return texts;
  CAIRN_ASSIGN_OR_RETURN(
      texts.model, env::ReadTextFile(fs, options.model_file, security::casbin::kMaxModelBytes));
  CAIRN_ASSIGN_OR_RETURN(
      texts.policy, env::ReadTextFile(fs, options.policy_file, security::casbin::kMaxPolicyBytes));
  return texts;
}

absl::Status SecurityFiles::Check(env::FileSystem& fs, const Options& options, const Texts& texts,
                                  const std::string& host) {
  CAIRN_ASSIGN_OR_RETURN(const auto identity, security::TlsIdentity::Make(options.tls, texts.tls));
  const absl::Status own = CheckOwnCertificate(*identity, texts.tls.peer.certificate, host);
  if (!own.ok()) return absl::UnauthenticatedError(RejectionOf(options, own));

  if (!options.oidc_file.empty()) {
    CAIRN_RETURN_IF_ERROR(oidc::ParseIssuers(texts.issuers, options.oidc_file).status());
  }
  if (!options.cluster_policy_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const auto kept, ReadPolicyCopy(fs, options.cluster_policy_file));
    if (kept) return absl::OkStatus();  // it replaces the files
  }
  if (options.model_file.empty()) return absl::OkStatus();
  return security::Access(security::Access::Auditor())
      .Load(texts.model, options.model_file, texts.policy, options.policy_file);
}

absl::StatusOr<std::shared_ptr<SecurityFiles>> SecurityFiles::Open(Dependencies dependencies,
                                                                   Options options) {
  const std::shared_ptr<SecurityFiles> files(new SecurityFiles(dependencies, std::move(options)));
  const Options& given = files->options_;
  CAIRN_ASSIGN_OR_RETURN(files->taken_, Read(*dependencies.fs, given));
  if (given.tls.any()) {
    CAIRN_ASSIGN_OR_RETURN(auto identity,
                           security::TlsIdentity::Make(given.tls, files->taken_.tls));
    files->tls_.emplace(std::move(identity));
    files->NoteTlsInUse(files->taken_.tls);
  }
  if (!given.admin_password_file.empty()) {
    files->users_.SetAdminPassword(files->taken_.admin_password);
  }
  if (!given.oidc_file.empty()) CAIRN_RETURN_IF_ERROR(given.take_issuers(files->taken_.issuers));
  if (given.acls) files->access_.UseAcls(*given.acls);
  std::optional<cluster::AccessPolicy> kept;
  if (!given.cluster_policy_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(kept, ReadPolicyCopy(*dependencies.fs, given.cluster_policy_file));
  }
  if (kept) {
    if (const absl::Status loaded = files->LoadClusterPolicy(*kept); !loaded.ok()) {
      return absl::InvalidArgumentError(
          base::StrCat(loaded.message(), "; correct it with `cairn acl set`, and remove ",
                       given.cluster_policy_file));
    }
    files->offered_version_ = kept->version;
  } else if (!given.model_file.empty()) {
    CAIRN_RETURN_IF_ERROR(files->access_.Load(files->taken_.model, given.model_file,
                                              files->taken_.policy, given.policy_file));
  }
  if (!given.cluster_policy_file.empty()) {
    files->LoadLocalPolicy(files->taken_);
    files->access_.AwaitPolicy(files->local_access_);
  }
  files->WarnOfExpiry();
  return files;
}

void SecurityFiles::Watch(std::function<void()> on_change) {
  dependencies_.executor->Post([self = shared_from_this(), on_change = std::move(on_change)] {
    self->on_change_ = on_change;
    const bool files = self->options_.tls.any() || !self->options_.model_file.empty() ||
                       !self->options_.admin_password_file.empty() ||
                       !self->options_.oidc_file.empty();
    if (files && !self->stopped_) self->LookLater();
  });
}

void SecurityFiles::CheckCertificateFor(std::string host) {
  if (options_.tls.peer.certificate.empty()) return;
  dependencies_.executor->Post([self = shared_from_this(), host = std::move(host)] {
    if (self->stopped_) return;
    self->own_host_ = host;
    self->RecheckCertificate();
  });
}

void SecurityFiles::Reload() {
  dependencies_.executor->Post([self = shared_from_this()] {
    if (!self->stopped_) self->Look(true);
  });
}

void SecurityFiles::Stop(absl::AnyInvocable<void()> done) {
  dependencies_.executor->Post([self = shared_from_this(), done = std::move(done)]() mutable {
    self->stopped_ = true;
    self->on_change_ = nullptr;
    self->dependencies_.executor->Cancel(self->timer_);
    done();
  });
}

void SecurityFiles::NoteRefused(const std::string& peer, const absl::Status& why) const {
  const auto info = base::GetErrorInfo(why);
  // Other failures come from port scanners, clients without TLS, and clients that refuse this
  // node's certificate.
  if (!info || info->reason != base::reason::kNoIdentity) return;
  access_.NoteRefused({.subject = security::RefusedSubject(why), .address = peer},
                      security::kConnect, base::StdView(why.message()));
}

void SecurityFiles::LookLater() {
  timer_ = dependencies_.executor->PostAfter(kSecurityLookNs, [self = shared_from_this()] {
    if (self->stopped_) return;
    self->Look(false);
    if (++self->looks_ % kLooksPerCertificateCheck == 0) self->RecheckCertificate();
    self->SaveClusterPolicy();
    self->EndUnbelieved();
    self->WarnOfExpiry();
    self->LookLater();
  });
}

void SecurityFiles::Look(bool at_once) {
  auto texts = Read(*dependencies_.fs, options_);
  read_duty_.Report(texts.status());
  if (!texts.ok()) {
    // Log it once: the next check will find the same error.
    if (read_status_ != texts.status()) Failed("security files cannot be read", texts.status());
    read_status_ = texts.status();
    return;
  }
  read_status_ = absl::OkStatus();
  if (*texts == taken_) {
    seen_.reset();
  } else if (at_once || seen_ == *texts) {
    seen_.reset();
    Take(*std::move(texts));
  } else {
    seen_ = *std::move(texts);
  }
}

void SecurityFiles::Take(Texts texts) {
  const Texts before = std::exchange(taken_, std::move(texts));
  const uint64_t reloads = reloads_;
  if (!(taken_.tls == before.tls)) TakeTls(taken_);
  if (taken_.model != before.model || taken_.policy != before.policy) TakePolicy(taken_);
  if (taken_.issuers != before.issuers) TakeIssuers(taken_);
  if (taken_.admin_password != before.admin_password) {
    users_.SetAdminPassword(taken_.admin_password);
    ++reloads_;
    dependencies_.logger->Log(monitoring::LogModule::kSecurity, monitoring::LogLevel::kInfo,
                              "the user admin has another password");
  }
  if (reloads_ != reloads && on_change_) on_change_();
  EndUnbelieved();
  EndOldPasswords();
}

void SecurityFiles::TakeUsers(const security::UserTable& table) {
  if (!users_.Follow(table)) return;
  dependencies_.executor->Post([self = shared_from_this()] {
    if (self->stopped_) return;
    self->EndOldPasswords();
    if (self->on_change_) self->on_change_();
  });
}

void SecurityFiles::TakeAcls(const security::AclTable& table) {
  if (!access_.SetAcls(table)) return;
  dependencies_.executor->Post([self = shared_from_this()] {
    if (self->on_change_) self->on_change_();
  });
}

void SecurityFiles::TakeIssuers(const Texts& texts) {
  const absl::Status taken = options_.take_issuers(texts.issuers);
  issuers_duty_.SetFault(taken, kReplacementGraceMs);
  if (!taken.ok()) return Failed("token issuers refused, the last good ones stay", taken);
  ++reloads_;
  dependencies_.logger->Log(monitoring::LogModule::kSecurity, monitoring::LogLevel::kInfo,
                            "token issuers reloaded");
}

void SecurityFiles::EndOldPasswords() { NoteEnded(users_.EndChanged(), "password"); }

void SecurityFiles::NoteLogin(const security::LoginAttempt& attempt,
                              const absl::Status& outcome) const {
  const security::Access::Auditor& auditor = options_.auditor;
  if (auditor.wants == nullptr || !auditor.wants(outcome.ok())) return;
  const security::Caller caller{.subject = attempt.user, .address = attempt.address};
  auditor.record(
      {.caller = caller,
       .action = security::kConnect,
       .object = security::kNoTopic,
       .operation = {},
       .allowed = outcome.ok(),
       .rule = outcome.ok() ? base::StrCat("allowed by a ", attempt.by_token ? "token" : "password")
                            : base::StrCat("denied: ", base::StdView(outcome.message()))});
}

void SecurityFiles::EndUnbelieved() {
  if (tls_) NoteEnded(tls_->EndUnbelieved(dependencies_.clock->WallMs()), "certificate");
}

void SecurityFiles::NoteEnded(const std::vector<security::OpenConnections::Ended>& all,
                              std::string_view with_what) const {
  // A line for each name and cause: a client may have hundreds of connections.
  std::map<std::pair<std::string, std::string>, int64_t> ended;
  for (const auto& [credential, why] : all) {
    ++ended[{credential->subject, std::string(base::StdView(why.message()))}];
    access_.NoteRefused({.subject = credential->subject, .address = credential->address},
                        security::kConnect, base::StdView(why.message()));
  }
  for (const auto& [about, connections] : ended) {
    dependencies_.logger->Log(
        monitoring::LogModule::kSecurity, monitoring::LogLevel::kWarn,
        base::StrCat("connections ended with their ", with_what),
        {{"subject", about.first}, {"error", about.second}, {"connections", connections}});
  }
}

security::TlsIdentityTexts SecurityFiles::tls_in_use() const {
  const base::MutexLock lock(mutex_);
  return tls_in_use_;
}

void SecurityFiles::NoteTlsInUse(security::TlsIdentityTexts texts) {
  const base::MutexLock lock(mutex_);
  tls_in_use_ = std::move(texts);
}

void SecurityFiles::RecheckCertificate() {
  if (own_host_.empty()) return;
  if (keeps_previous_) return TakeTls(taken_);
  ReportCertificate(CheckOwnCertificate(*tls_->Get(), tls_in_use().peer.certificate, own_host_));
}

void SecurityFiles::ReportCertificate(const absl::Status& problem) {
  const std::string line =
      problem.ok()
          ? ""
          : base::StrCat(RejectionOf(options_, problem),
                         keeps_previous_ ? "; it uses the previous one until it restarts" : "");
  if (std::exchange(certificate_line_, line) == line) return;
  if (!problem.ok())
    Failed("the node's certificate is not usable", absl::UnauthenticatedError(line));
}

void SecurityFiles::TakeTls(const Texts& texts) {
  keeps_previous_ = false;
  security::TlsIdentityTexts chosen = texts.tls;
  auto identity = security::TlsIdentity::Make(options_.tls, chosen);
  tls_duty_.SetFault(identity.status(), kReplacementGraceMs);
  if (!identity.ok()) {
    return Failed("certificates refused, the last good ones stay", identity.status());
  }
  const absl::Status problem =
      own_host_.empty() ? absl::OkStatus()
                        : CheckOwnCertificate(**identity, chosen.peer.certificate, own_host_);
  if (!problem.ok()) {
    security::TlsIdentityTexts previous = WithCertificateOf(tls_in_use(), chosen);
    auto kept = security::TlsIdentity::Make(options_.tls, previous);
    keeps_previous_ =
        kept.ok() && CheckOwnCertificate(**kept, previous.peer.certificate, own_host_).ok();
    if (keeps_previous_) {
      identity = std::move(kept);
      chosen = std::move(previous);
    }
  }
  ReportCertificate(problem);
  if (keeps_previous_ && chosen == tls_in_use()) return;
  tls_->Set(*std::move(identity));
  NoteTlsInUse(std::move(chosen));
  ++reloads_;
  dependencies_.logger->Log(monitoring::LogModule::kSecurity, monitoring::LogLevel::kInfo,
                            "certificates reloaded");
  warned_ms_ = 0;
  WarnOfExpiry();
}

absl::Status SecurityFiles::LoadClusterPolicy(const cluster::AccessPolicy& policy) {
  const std::string version = base::StrCat(" of version ", policy.version);
  CAIRN_RETURN_IF_ERROR(access_.Load(policy.model, base::StrCat("the cluster's model", version),
                                     policy.policy, base::StrCat("the cluster's policy", version)));
  cluster_version_ = policy.version;
  return absl::OkStatus();
}

void SecurityFiles::TakeClusterPolicy(const cluster::AccessPolicy& policy) {
  const bool is_first = !std::exchange(has_heard_cluster_, true);
  if (policy.version <= offered_version_) {
    if (is_first) access_.ConfirmPolicy();
    return;
  }
  offered_version_ = policy.version;
  dependencies_.executor->Post([self = shared_from_this(), policy] {
    if (self->stopped_) return;
    const absl::Status loaded = self->LoadClusterPolicy(policy);
    self->access_.ConfirmPolicy();
    self->policy_duty_.SetFault(loaded);
    if (!loaded.ok()) {
      return self->Failed("the cluster's policy refused, the last good one stays", loaded);
    }
    ++self->reloads_;
    self->dependencies_.logger->Log(monitoring::LogModule::kSecurity, monitoring::LogLevel::kInfo,
                                    "policy of the cluster in use",
                                    {{"version", static_cast<int64_t>(policy.version)}});
    self->unsaved_policy_ = policy;
    self->is_copy_failing_ = false;
    self->SaveClusterPolicy();
    if (self->on_change_) self->on_change_();
  });
}

// Without the copy, the policy holds until the next start.
void SecurityFiles::SaveClusterPolicy() {
  if (!unsaved_policy_) return;
  const absl::Status saved =
      WritePolicyCopy(*dependencies_.fs, options_.cluster_policy_file, *unsaved_policy_);
  policy_copy_duty_.Report(saved);
  if (saved.ok()) return unsaved_policy_.reset();
  if (!is_copy_failing_) Failed("the cluster's policy cannot be kept on disk", saved);
  is_copy_failing_ = true;
}

void SecurityFiles::LoadLocalPolicy(const Texts& texts) {
  const absl::Status loaded =
      local_access_.Load(texts.model, options_.model_file, texts.policy, options_.policy_file);
  if (!loaded.ok()) Failed("the local policy cannot be loaded", loaded);
}

void SecurityFiles::TakePolicy(const Texts& texts) {
  if (access_.awaits_rules()) LoadLocalPolicy(texts);
  if (cluster_version_ != 0) return;  // the cluster's policy has replaced the files
  const absl::Status loaded =
      access_.Load(texts.model, options_.model_file, texts.policy, options_.policy_file);
  policy_duty_.SetFault(loaded, kReplacementGraceMs);
  if (!loaded.ok()) return Failed("policy refused, the last good one stays", loaded);
  ++reloads_;
  dependencies_.logger->Log(monitoring::LogModule::kSecurity, monitoring::LogLevel::kInfo,
                            "policy reloaded",
                            {{"version", static_cast<int64_t>(access_.version())}});
}

void SecurityFiles::Failed(std::string_view what, const absl::Status& why) {
  ++failures_;
  dependencies_.logger->Log(monitoring::LogModule::kSecurity, monitoring::LogLevel::kError, what,
                            {{"error", std::string(base::StdView(why.message()))}});
}

void SecurityFiles::WarnOfExpiry() {
  const int64_t now_ms = dependencies_.clock->WallMs();
  if (!tls_ || (warned_ms_ != 0 && now_ms - warned_ms_ < kDayMs)) return;
  warned_ms_ = now_ms;
  const auto identity = tls_->Get();
  const auto warn = [&](const security::Certificates& chain, const std::string& file) {
    const auto due = security::FindDueForRenewal(chain, now_ms / 1000);
    if (!due) return;
    const int64_t left_ms = due->not_after_s * 1000 - now_ms;
    const bool over = left_ms < 0;
    dependencies_.logger->Log(
        monitoring::LogModule::kSecurity,
        over ? monitoring::LogLevel::kError : monitoring::LogLevel::kWarn,
        over ? "certificate has expired" : "certificate expires soon",
        {{"file", file}, {"subject", due->subject}, {"days", left_ms / kDayMs}});
  };
  warn(identity->server_chain, options_.tls.server.certificate);
  warn(identity->peer_chain, options_.tls.peer.certificate);
  for (const RevocationWarning& warning : RevocationWarnings(*identity, now_ms)) {
    const security::TlsFiles& files =
        warning.of == "peer" ? options_.tls.peer : options_.tls.server;
    dependencies_.logger->Log(
        monitoring::LogModule::kSecurity,
        warning.locks_out ? monitoring::LogLevel::kError : monitoring::LogLevel::kWarn,
        "a revocation list is needed", {{"file", files.revocations}, {"error", warning.what}});
  }
}

}  // namespace cairn::server
