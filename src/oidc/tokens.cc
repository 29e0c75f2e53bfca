#include "oidc/tokens.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "base/json.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/text_file.h"
#include "oidc/jwt.h"
#include "security/identity_error.h"
#include "security/users/password.h"

namespace cairn::oidc {
namespace {

constexpr size_t kMaxShownIssuerBytes = 200;

std::string HashOf(std::string_view text) {
  return security::KeyedHash(security::ScramHash::kSha256, "oidc", text);
}

}  // namespace

struct Tokens::Source {
  Source(Issuer settings, const std::shared_ptr<telemetry::DutyTable>& duties)
      : issuer(std::move(settings)),
        fetch_duty(duties, telemetry::Duty::kTokenKeys, "issuer " + issuer.issuer),
        file_duty(duties, telemetry::Duty::kTokenKeys, "the key file of issuer " + issuer.issuer) {}

  const Issuer issuer;
  Published published;
  std::shared_ptr<const KeySet> keys;  // null: unknown; shared with running verifications
  bool retired = false;
  bool fetching = true;  // a fetch is running or about to
  int64_t fetched_ns = 0;
  std::vector<std::pair<Jwt, Done>> waiting;  // for that fetch

  // These belong to the executor.
  env::Executor::TimerId timer = 0;
  absl::Status reported;
  absl::Status reported_of_file;
  bool is_unsaved = false;  // the keys in use are not in the data directory
  telemetry::DutyItem fetch_duty;
  telemetry::DutyItem file_duty;
};

Tokens::Tokens(Dependencies dependencies, std::string data_dir, security::SuperUsers super_users)
    : dependencies_(std::move(dependencies)),
      data_dir_(std::move(data_dir)),
      super_users_(std::move(super_users)) {}

void Tokens::SetIssuers(const std::vector<Issuer>& issuers) {
  const base::MutexLock lock(mutex_);
  std::map<std::string, SourcePtr> old = std::exchange(sources_, {});
  for (const Issuer& issuer : issuers) {
    if (const auto same = old.find(issuer.issuer);
        same != old.end() && same->second->issuer == issuer) {
      sources_.insert(old.extract(same));
      continue;
    }
    const SourcePtr source = sources_[issuer.issuer] =
        std::make_shared<Source>(issuer, dependencies_.duties);
    if (started_) dependencies_.executor->Post([this, source] { LoadKept(source); });
  }
  for (const auto& [name, source] : old) {
    source->retired = true;
    if (source->keys != nullptr) source->keys->WithdrawAll();
  }
  verified_.clear();
}

void Tokens::Start() {
  const base::MutexLock lock(mutex_);
  started_ = true;
  for (const auto& entry : sources_) {
    dependencies_.executor->Post([this, source = entry.second] { LoadKept(source); });
  }
}

void Tokens::RefreshKeys() {
  const base::MutexLock lock(mutex_);
  if (!started_) return;
  for (const auto& entry : sources_) {
    dependencies_.executor->Post([this, source = entry.second] { Refresh(source); });
  }
}

void Tokens::Stop() {
  const base::MutexLock lock(mutex_);
  started_ = false;
  for (const auto& [name, source] : sources_) source->retired = true;
}

std::optional<Tokens::ConsoleLogin> Tokens::console_login() const {
  const base::MutexLock lock(mutex_);
  for (const auto& [name, source] : sources_) {
    if (source->issuer.console_client_id.empty()) continue;
    return ConsoleLogin{.issuer = source->issuer,
                        .authorization_endpoint = source->published.authorization_endpoint,
                        .token_endpoint = source->published.token_endpoint};
  }
  return std::nullopt;
}

// ---- tokens ----

std::optional<security::Login> Tokens::Recall(const std::string& token) {
  const std::string hash = HashOf(token);
  const base::MutexLock lock(mutex_);
  const auto known = verified_.find(hash);
  if (known == verified_.end() ||
      !security::CheckNotExpired(known->second, dependencies_.clock->WallMs()).ok()) {
    return std::nullopt;
  }
  return known->second;
}

void Tokens::Verify(std::string token, Done done) {
  auto jwt = Jwt::Parse(std::move(token));
  if (!jwt.ok()) return done(jwt.status());
  SourcePtr source;
  bool crowded = false;
  {
    const base::MutexLock lock(mutex_);
    if (const auto found = sources_.find(jwt->issuer); found != sources_.end()) {
      source = found->second;
    }
    if (source != nullptr && (source->keys == nullptr || !source->keys->HasKeyFor(*jwt))) {
      if (started_ && !source->fetching &&
          dependencies_.clock->MonotonicNs() - source->fetched_ns >= kRefetchKeysNs) {
        source->fetching = true;
        dependencies_.executor->Post([this, source] { Refresh(source); });
      }
      crowded = source->waiting.size() >= kMaxTokensAwaitingKeys;
      if (source->fetching && !crowded) {
        source->waiting.emplace_back(*std::move(jwt), std::move(done));
        return;
      }
    }
  }
  if (source == nullptr) {
    return done(security::IdentityError(base::StrCat(
        "the token's issuer \"", base::Printable(jwt->issuer.substr(0, kMaxShownIssuerBytes)),
        "\" is not trusted")));
  }
  if (crowded) return done(absl::UnavailableError("too many logins wait for the issuer's keys"));
  done(Judge(source, *jwt));
}

absl::StatusOr<security::Login> Tokens::Judge(const SourcePtr& source, const Jwt& token) {
  std::shared_ptr<const KeySet> keys;
  {
    const base::MutexLock lock(mutex_);
    if (!source->retired) keys = source->keys;
  }
  if (keys == nullptr) {
    return absl::UnavailableError("the node has no keys of the token's issuer yet; see its log");
  }
  if (!keys->HasKeyFor(token)) {
    return security::IdentityError("the token is signed with a key that its issuer does not list");
  }
  auto withdrawn = keys->Verify(token);
  if (withdrawn == nullptr) return security::IdentityError("the token's signature is invalid");
  CAIRN_ASSIGN_OR_RETURN(security::Login login,
                         token.LoginFor(source->issuer, dependencies_.clock->WallMs()));
  login.withdrawn = std::move(withdrawn);
  std::string hash = HashOf(token.text);
  const base::MutexLock lock(mutex_);
  CAIRN_RETURN_IF_ERROR(CheckNames(source->issuer, login));
  if (verified_.size() >= kMaxRememberedTokens) verified_.clear();
  if (!source->retired && source->keys == keys) verified_.emplace(std::move(hash), login);
  return login;
}

absl::Status Tokens::CheckNames(const Issuer& issuer, const security::Login& login) const {
  if (!issuer.prefix.empty()) return absl::OkStatus();
  if (super_users_.Contains(login.user, login.principals)) {
    return security::IdentityError("an issuer without a prefix cannot name a super user",
                                   login.user);
  }
  for (const auto& [name, other] : sources_) {
    const std::string& prefix = other->issuer.prefix;
    if (prefix.empty()) continue;
    bool borrows = login.user.starts_with(prefix);
    if (login.principals != nullptr) {
      const std::string of_groups = security::Principal::Group(prefix).text();
      for (const std::string& group : *login.principals) borrows |= group.starts_with(of_groups);
    }
    if (borrows) {
      return security::IdentityError("the token has a name with the prefix of another issuer");
    }
  }
  return absl::OkStatus();
}

// ---- keys ----

// The name depends on where the keys came from, so that a corrected setting discards them.
std::string Tokens::KeptPath(const Issuer& issuer) const {
  constexpr size_t kHashBytes = 8;
  const std::string origin =
      base::StrCat(issuer.issuer, "\n", issuer.jwks_url, "\n", issuer.jwks_file);
  return env::JoinPath(data_dir_,
                       "oidc-keys-" + absl::BytesToHexString(HashOf(origin).substr(0, kHashBytes)));
}

void Tokens::LoadKept(const SourcePtr& source) {
  const auto text =
      env::ReadChecksummedFile(*dependencies_.fs, KeptPath(source->issuer), 4 * kMaxKeySetBytes);
  absl::Status loaded = text.status();
  if (text.ok()) {
    const nlohmann::json kept = base::ParseJson(*text);
    loaded = Use(*source, {.keys = TextAt(kept, "keys"),
                           .authorization_endpoint = TextAt(kept, "authorization_endpoint"),
                           .token_endpoint = TextAt(kept, "token_endpoint")});
  }
  if (!loaded.ok() && !absl::IsNotFound(loaded)) {
    dependencies_.on_failure(source->issuer.issuer, loaded);
  }
  if (!source->issuer.jwks_file.empty()) WatchKeyFile(source);
  // Behind the other issuers' files: a provider that is down takes seconds to time out.
  dependencies_.executor->Post([this, source] { Refresh(source); });
}

absl::Status Tokens::Use(Source& source, const Published& published) {
  CAIRN_ASSIGN_OR_RETURN(KeySet keys, KeySet::Parse(published.keys));
  const base::MutexLock lock(mutex_);
  if (source.keys != nullptr) keys.Replace(*source.keys);
  source.keys = std::make_shared<const KeySet>(std::move(keys));
  source.published = published;
  verified_.clear();
  return absl::OkStatus();
}

// A set without keys takes effect, too: its only key may have leaked.
absl::Status Tokens::Update(Source& source, const Published& published) {
  if (source.keys == nullptr || published != source.published) {
    CAIRN_RETURN_IF_ERROR(Use(source, published));
    source.is_unsaved = true;
  }
  if (source.is_unsaved) {
    const nlohmann::json kept = {{"keys", published.keys},
                                 {"authorization_endpoint", published.authorization_endpoint},
                                 {"token_endpoint", published.token_endpoint}};
    CAIRN_RETURN_IF_ERROR(env::ReplaceChecksummedFile(*dependencies_.fs, KeptPath(source.issuer),
                                                      base::DumpJson(kept) + "\n"));
    source.is_unsaved = false;
  }
  return source.keys->CheckUsable();
}

// Apart from Refresh, which fails while the provider of the console's login is down.
void Tokens::WatchKeyFile(const SourcePtr& source) {
  {
    const base::MutexLock lock(mutex_);
    if (source->retired) return source->file_duty.Cancel();
  }
  auto text = env::ReadTextFile(*dependencies_.fs, source->issuer.jwks_file, kMaxKeySetBytes);
  absl::Status status = text.status();
  if (text.ok()) {
    Published published = source->published;
    published.keys = *std::move(text);
    status = Update(*source, published);
  }
  source->file_duty.Report(status);
  if (std::exchange(source->reported_of_file, status) != status && !status.ok()) {
    dependencies_.on_failure(source->issuer.issuer, status);
  }
  dependencies_.executor->PostAfter(kReadKeyFileNs, [this, source] { WatchKeyFile(source); });
}

void Tokens::Refresh(const SourcePtr& source) {
  dependencies_.executor->Cancel(source->timer);
  bool retired = false;
  {
    const base::MutexLock lock(mutex_);
    retired = source->retired;
    source->fetching = true;
  }
  const absl::StatusOr<Published> fetched =
      retired ? absl::CancelledError("") : dependencies_.fetch(source->issuer);
  const absl::Status status = fetched.ok() ? Update(*source, *fetched) : fetched.status();
  std::vector<std::pair<Jwt, Done>> waiting;
  {
    const base::MutexLock lock(mutex_);
    source->fetching = false;
    source->fetched_ns = dependencies_.clock->MonotonicNs();
    waiting.swap(source->waiting);
  }
  for (auto& [token, done] : waiting) done(Judge(source, token));
  if (retired) return source->fetch_duty.Cancel();
  source->fetch_duty.Report(status);
  if (std::exchange(source->reported, status).code() != status.code() && !status.ok()) {
    dependencies_.on_failure(source->issuer.issuer, status);
  }
  source->timer = dependencies_.executor->PostAfter(status.ok() ? kRefreshKeysNs : kRefetchKeysNs,
                                                    [this, source] { Refresh(source); });
}

}  // namespace cairn::oidc
