// Logins: checks what clients show to log in, slowly enough for guessers and fast for the others.
//
// Between the protocols and CurrentUsers. A password costs milliseconds, so it is checked by
// workers, a few at a time; what was right is remembered until the user changes, because Basic
// authentication sends it with each request. A wrong password is answered after a delay.
// Repeated failures delay the further logins of that user from that address.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/random.h"
#include "env/worker_pool.h"
#include "security/users/current_users.h"
#include "security/users/token_verifier.h"

namespace cairn::security {

enum class LoginProtocol : uint8_t { kKafka, kGrpc, kHttp };

// A wrong password is answered after this time.
inline constexpr int64_t kWrongPasswordNs = 100'000'000;
// After this many wrong passwords for one user from one address within kWrongPasswordsWindowNs,
// each further login of that user from there waits kManyWrongPasswordsNs before it is checked.
inline constexpr int kWrongPasswordsAtOnce = 10;
// An address that has sent wrong passwords for this many user names is guessing: all its logins
// wait.
inline constexpr size_t kWrongUsersAtOnce = 10;
inline constexpr int64_t kWrongPasswordsWindowNs = 60'000'000'000;
inline constexpr int64_t kManyWrongPasswordsNs = 5'000'000'000;
// Logins that wait so, of all addresses; further ones are refused at once.
inline constexpr size_t kMaxWaitingLogins = 64;
// Passwords that wait for a worker; further ones are refused at once.
inline constexpr size_t kMaxQueuedPasswords = 64;
// Logins that wait for the check of the same password: the calls that a client begins at once.
inline constexpr size_t kMaxLoginsOfCheck = 1'000;
// Addresses whose wrong passwords are remembered: beyond that all are forgotten.
inline constexpr size_t kMaxWrongAddresses = 10'000;

struct LoginAttempt {
  LoginProtocol protocol = LoginProtocol::kKafka;
  std::string user;
  std::string address;  // "host:port"
  bool by_token = false;
};

// Thread-safe. Lives in a shared_ptr, which what is under way shares.
class Logins : public std::enable_shared_from_this<Logins> {
 public:
  // All of it outlives the last login. `timers` runs what has waited.
  struct Dependencies {
    CurrentUsers* users;
    const env::Clock* clock;
    env::Random* random;
    env::Executor* timers;
    env::Workers* workers;
    bool passwords = true;
    TokenVerifier* tokens = nullptr;  // null: tokens are not accepted
  };
  // Hears how each login ends, on any thread; not of passwords that are remembered.
  using Observer = std::function<void(const LoginAttempt& attempt, const absl::Status& outcome)>;
  using Done = absl::AnyInvocable<void(absl::StatusOr<Login> login)>;

  Logins(Dependencies dependencies, Observer observer);

  // Whether this is the user's password. `done` is called once, on any thread, also at once and
  // inline; or never, when the server stops. Errors: UNAUTHENTICATED, the same for a wrong name and
  // a wrong password; RESOURCE_EXHAUSTED when too many wait; UNAVAILABLE while the node does not
  // know the users.
  void CheckPassword(LoginAttempt attempt, std::string password, Done done);

  // For proofs that cost nothing to check: `check` is called when the address may try, and what it
  // says is told to `done`, as above.
  void CheckProof(LoginAttempt attempt, absl::AnyInvocable<absl::StatusOr<Login>()> check,
                  Done done);

  // Verifies a bearer token. `done` and the errors as of CheckPassword. Requires takes_tokens().
  void CheckToken(LoginAttempt attempt, std::string token, Done done);

  // Whether the password or the token of a login is still valid. Errors: UNAUTHENTICATED.
  absl::Status Check(const Login& login) const;
  // How long the token of a login remains valid, but at least a second; 0 for a password.
  int64_t LifetimeMs(const Login& login) const;

  bool takes_passwords() const { return dependencies_.passwords; }
  bool takes_tokens() const { return dependencies_.tokens != nullptr; }
  // "a name and a password", "a bearer token", or both.
  std::string_view accepted() const;
  CurrentUsers& users() const { return *dependencies_.users; }
  env::Random& random() const { return *dependencies_.random; }

 private:
  struct Wrong {
    std::map<size_t, int> counts;  // by the hash of the user name, which may be long
    int64_t since_ns = 0;
  };
  struct Remembered {
    Login login;
    std::string hash;  // of the password, by memory_key_
  };
  struct Waiter {
    LoginAttempt attempt;
    Done done;
  };
  using UserAndHash = std::pair<std::string, std::string>;

  // The login of a user and password that were right before, and are still.
  std::optional<Login> Recall(const UserAndHash& about);
  // Whether too many wait for the check of this password.
  bool IsCrowded(const UserAndHash& about);
  bool HasFailedOften(const LoginAttempt& attempt) const CAIRN_REQUIRES(mutex_);
  // Calls `go` now, or after a delay if such logins have failed often; with an error if the login
  // is rejected without a check.
  void Admit(const LoginAttempt& attempt, absl::AnyInvocable<void(const absl::Status&)> go);
  // By the record that was set last. Takes milliseconds, for a name that no user has, too.
  absl::StatusOr<Login> Judge(const std::string& user, std::string_view password) const;
  // The outcome for all who wait for this password.
  void Settle(const UserAndHash& about, const absl::StatusOr<Login>& outcome);
  // Tells the observer, and the client: after a while if it was wrong.
  void Tell(Waiter waiter, absl::StatusOr<Login> outcome);
  void NoteWrong(const LoginAttempt& attempt);

  const Dependencies dependencies_;
  const Observer observer_;
  const std::string memory_key_;
  base::Mutex mutex_;
  std::map<std::string, Remembered> remembered_ CAIRN_GUARDED_BY(mutex_);  // by user
  // The logins that wait for the same user and password, which is checked once.
  std::map<UserAndHash, std::vector<Waiter>> checked_ CAIRN_GUARDED_BY(mutex_);
  std::map<std::string, Wrong> wrong_ CAIRN_GUARDED_BY(mutex_);  // by network
  size_t waiting_ CAIRN_GUARDED_BY(mutex_) = 0;
};

// What an attacker can easily have many addresses of: an address of IPv4, the /64 of one of IPv6.
std::string NetworkOf(std::string_view address);

}  // namespace cairn::security
