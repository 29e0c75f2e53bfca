// The two messages of a client that logs in by SCRAM, with a line's end between them: nobody proves
// a password that has never been.
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "security/users/scram.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace security = cairn::security;
  const std::string_view messages(reinterpret_cast<const char*>(data), size);
  const size_t end = messages.find('\n');
  const auto begin = security::ReadScramBegin(messages.substr(0, end));
  if (!begin.ok() || end == std::string_view::npos) return 0;
  CAIRN_CHECK(!begin->user.empty() && !begin->nonce.empty(), "a login has a name and a nonce");
  const security::PasswordRecord record{
      .iterations = security::kPasswordIterations,
      .salt = "salt",
      .stored_key = std::string(security::SizeOf(security::ScramHash::kSha256), 's'),
      .server_key = std::string(security::SizeOf(security::ScramHash::kSha256), 'k')};
  const std::string challenge = security::ScramChallenge(*begin, "server", record);
  CAIRN_CHECK(!security::CheckScramProof(security::ScramHash::kSha256, *begin, challenge, record,
                                         messages.substr(end + 1))
                   .ok(),
              "no key has this hash");
  return 0;
}
