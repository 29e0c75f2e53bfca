#include "apps/flags/token_source.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <utility>

#include "base/mutex.h"
#include "base/strings.h"
#include "env/posix.h"
#include "env/text_file.h"
#include "oidc/jwt.h"
#include "security/users/token_verifier.h"

namespace cairn::apps {
namespace {

constexpr int64_t kLeastTokenUseMs = 1'000;
constexpr size_t kMaxTokenTextBytes = 4 * security::kMaxTokenBytes;  // a file may be UTF-16

absl::StatusOr<std::string> RunTokenCommand(const std::string& command) {
  // NOLINTNEXTLINE(cert-env33-c,bugprone-command-processor): running the user's command is the job
  FILE* const output = popen(base::StrCat("exec </dev/null; ", command).c_str(), "re");
  if (output == nullptr) return absl::ErrnoToStatus(errno, "--token-command");
  std::string token(kMaxTokenTextBytes, '\0');
  token.resize(std::fread(token.data(), 1, token.size(), output));
  const bool unreadable = std::ferror(output) != 0;
  if (pclose(output) == 0 && !unreadable) return token;
  return absl::UnauthenticatedError("--token-command has failed");
}

// The node decides whether a token is valid, so one that cannot be read here is still sent.
int64_t TokenUseMs(const std::string& token) {
  const auto jwt = oidc::Jwt::Parse(std::string(base::Trim(token)));
  if (!jwt.ok()) return kLeastTokenUseMs;
  return std::max((jwt->expires_ms() - env::SystemClock().WallMs()) / 5 * 4, kLeastTokenUseMs);
}

class TokenCache {
 public:
  explicit TokenCache(const ClientFlags& flags)
      : file_(flags.token_file), command_(flags.token_command) {}

  absl::StatusOr<std::string> Get() {
    const base::MutexLock lock(mutex_);
    if (NowMs() < renew_ms_) return token_;
    token_ = command_.empty()
                 ? env::ReadTextFile(*env::NewPosixFileSystem(), file_, kMaxTokenTextBytes)
                 : RunTokenCommand(command_);
    renew_ms_ =
        NowMs() + (token_.ok() && !command_.empty() ? TokenUseMs(*token_) : kLeastTokenUseMs);
    return token_;
  }

 private:
  static int64_t NowMs() { return env::SystemClock().MonotonicNs() / 1'000'000; }

  const std::string file_;
  const std::string command_;
  base::Mutex mutex_;
  absl::StatusOr<std::string> token_ CAIRN_GUARDED_BY(mutex_);
  int64_t renew_ms_ CAIRN_GUARDED_BY(mutex_) = INT64_MIN;
};

}  // namespace

std::function<absl::StatusOr<std::string>()> TokenSourceOf(const ClientFlags& flags) {
  if (flags.token_file.empty() && flags.token_command.empty()) return nullptr;
  return [cache = std::make_shared<TokenCache>(flags)] { return cache->Get(); };
}

}  // namespace cairn::apps
