#include "security/users/logins.h"

#include <algorithm>
#include <optional>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/host_port.h"
#include "security/casbin/ip_address.h"
#include "security/identity_error.h"

namespace cairn::security {
namespace {

constexpr size_t kMemoryKeyBytes = 32;

absl::Status TooMany() {
  return base::MakeError(absl::StatusCode::kResourceExhausted,
                         "too many pending logins; try again later", base::reason::kOverloaded);
}

}  // namespace

std::string NetworkOf(std::string_view address) {
  const auto parts = env::ParseHostPort(address);
  const auto ip = parts.ok() ? casbin::ParseIp(parts->host) : std::nullopt;
  if (!ip) return std::string(address);
  const std::string bytes(ip->begin(), ip->end());
  const bool is_ipv4 =
      !parts->host.contains(':') || bytes.starts_with(std::string(10, '\0') + "\xff\xff");
  return is_ipv4 ? bytes : bytes.substr(0, 8);
}

Logins::Logins(Dependencies dependencies, Observer observer)
    : dependencies_(dependencies),
      observer_(std::move(observer)),
      memory_key_(RandomBytes(*dependencies.random, kMemoryKeyBytes)) {}

std::optional<Login> Logins::Recall(const UserAndHash& about) {
  const base::MutexLock lock(mutex_);
  const auto known = remembered_.find(about.first);
  if (known == remembered_.end() || !AreEqual(known->second.hash, about.second) ||
      !users().Check(known->second.login).ok()) {
    return std::nullopt;
  }
  return known->second.login;
}

bool Logins::IsCrowded(const UserAndHash& about) {
  const base::MutexLock lock(mutex_);
  const auto same = checked_.find(about);
  return same != checked_.end() && same->second.size() >= kMaxLoginsOfCheck;
}

void Logins::CheckPassword(LoginAttempt attempt, std::string password, Done done) {
  UserAndHash about = {attempt.user, KeyedHash(ScramHash::kSha256, memory_key_, password)};
  if (auto login = Recall(about)) return done(*std::move(login));
  const LoginAttempt origin = attempt;
  if (IsCrowded(about)) return Tell({std::move(attempt), std::move(done)}, TooMany());
  {
    const base::MutexLock lock(mutex_);
    const auto [same, is_new] = checked_.try_emplace(about);
    same->second.push_back({std::move(attempt), std::move(done)});
    if (!is_new) return;
  }
  Admit(origin, [self = shared_from_this(), about = std::move(about),
                 password = std::move(password)](const absl::Status& admitted) mutable {
    if (!admitted.ok()) return self->Settle(about, admitted);
    const auto job = [self, about, password = std::move(password)] {
      self->Settle(about, self->Judge(about.first, password));
    };
    if (!self->dependencies_.workers->Submit(job)) self->Settle(about, TooMany());
  });
}

void Logins::CheckProof(LoginAttempt attempt, absl::AnyInvocable<absl::StatusOr<Login>()> check,
                        Done done) {
  const LoginAttempt origin = attempt;
  Admit(origin, [self = shared_from_this(), waiter = Waiter{std::move(attempt), std::move(done)},
                 check = std::move(check)](const absl::Status& admitted) mutable {
    self->Tell(std::move(waiter), admitted.ok() ? check() : admitted);
  });
}

void Logins::CheckToken(LoginAttempt attempt, std::string token, Done done) {
  if (auto login = dependencies_.tokens->Recall(token)) return done(*std::move(login));
  attempt.by_token = true;
  dependencies_.tokens->Verify(
      std::move(token),
      [self = shared_from_this(),
       waiter = Waiter{std::move(attempt), std::move(done)}](absl::StatusOr<Login> login) mutable {
        waiter.attempt.user = login.ok() ? login->user : RefusedSubject(login.status());
        self->Tell(std::move(waiter), std::move(login));
      });
}

absl::Status Logins::Check(const Login& login) const {
  return login.expires_ms == 0 ? users().Check(login)
                               : CheckNotExpired(login, dependencies_.clock->WallMs());
}

int64_t Logins::LifetimeMs(const Login& login) const {
  constexpr int64_t kLeastMs = 1'000;
  if (login.expires_ms == 0) return 0;
  return std::max(login.expires_ms - dependencies_.clock->WallMs(), kLeastMs);
}

std::string_view Logins::accepted() const {
  if (!takes_tokens()) return "a name and a password";
  return takes_passwords() ? "a name and a password or a bearer token" : "a bearer token";
}

bool Logins::HasFailedOften(const LoginAttempt& attempt) const {
  const auto found = wrong_.find(NetworkOf(attempt.address));
  if (found == wrong_.end()) return false;
  const Wrong& wrong = found->second;
  if (dependencies_.clock->MonotonicNs() - wrong.since_ns >= kWrongPasswordsWindowNs) return false;
  const auto user = wrong.counts.find(std::hash<std::string>()(attempt.user));
  return wrong.counts.size() >= kWrongUsersAtOnce ||
         (user != wrong.counts.end() && user->second >= kWrongPasswordsAtOnce);
}

void Logins::Admit(const LoginAttempt& attempt, absl::AnyInvocable<void(const absl::Status&)> go) {
  absl::Status admitted;
  {
    const base::MutexLock lock(mutex_);
    const bool often = HasFailedOften(attempt);
    if (often && waiting_ < kMaxWaitingLogins) {
      ++waiting_;
      dependencies_.timers->PostAfter(kManyWrongPasswordsNs,
                                      [self = shared_from_this(), go = std::move(go)]() mutable {
                                        {
                                          const base::MutexLock leaving(self->mutex_);
                                          --self->waiting_;
                                        }
                                        go(absl::OkStatus());
                                      });
      return;
    }
    if (often) admitted = TooMany();
  }
  go(admitted);
}

absl::StatusOr<Login> Logins::Judge(const std::string& user, std::string_view password) const {
  const auto wrong = [&] { return IdentityError("wrong name or password", user); };
  CAIRN_ASSIGN_OR_RETURN(const std::optional<User> found, users().FindForLogin(user));
  if (!found) {
    IsPassword(ScramHash::kSha256, users().DecoyRecord(user, ScramHash::kSha256), password);
    return wrong();
  }
  // The one that was set last: Kafka's tools may set one alone.
  const auto newest = std::ranges::max_element(found->passwords, {},
                                               [](const auto& one) { return one.second.set_ms; });
  if (!IsPassword(newest->first, newest->second, password)) return wrong();
  return Login{.user = user, .changed = found->changed};
}

void Logins::Settle(const UserAndHash& about, const absl::StatusOr<Login>& outcome) {
  std::vector<Waiter> waiters;
  {
    const base::MutexLock lock(mutex_);
    if (const auto found = checked_.extract(about)) waiters = std::move(found.mapped());
    if (outcome.ok()) {
      // Users that were deleted are few, and go with the others.
      if (remembered_.size() >= kMaxUsers) remembered_.clear();
      remembered_[about.first] = {.login = *outcome, .hash = about.second};
    }
  }
  for (Waiter& waiter : waiters) Tell(std::move(waiter), outcome);
}

void Logins::Tell(Waiter waiter, absl::StatusOr<Login> outcome) {
  observer_(waiter.attempt, outcome.status());
  if (!absl::IsUnauthenticated(outcome.status())) return waiter.done(std::move(outcome));
  if (!waiter.attempt.by_token) NoteWrong(waiter.attempt);  // tokens cannot be guessed
  dependencies_.timers->PostAfter(
      kWrongPasswordNs, [done = std::move(waiter.done), outcome = std::move(outcome)]() mutable {
        done(std::move(outcome));
      });
}

void Logins::NoteWrong(const LoginAttempt& attempt) {
  const int64_t now = dependencies_.clock->MonotonicNs();
  const base::MutexLock lock(mutex_);
  if (wrong_.size() >= kMaxWrongAddresses) {
    std::erase_if(wrong_, [&](const auto& one) {
      return now - one.second.since_ns >= kWrongPasswordsWindowNs;
    });
    if (wrong_.size() >= kMaxWrongAddresses) wrong_.clear();
  }
  Wrong& wrong = wrong_[NetworkOf(attempt.address)];
  if (now - wrong.since_ns >= kWrongPasswordsWindowNs) wrong = {.counts = {}, .since_ns = now};
  if (wrong.counts.size() < kWrongUsersAtOnce) {
    ++wrong.counts[std::hash<std::string>()(attempt.user)];
  }
}

}  // namespace cairn::security
