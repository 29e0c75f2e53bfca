// SaslLogin: how far a connection has come on the way to a known user.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "security/users/sasl.h"

namespace cairn::kafka_rpc {

// Belongs to the connection's loop.
class SaslLogin {
 public:
  // `logins`: null where there are no passwords.
  SaslLogin(std::shared_ptr<security::Logins> logins, std::string address)
      : logins_(std::move(logins)), address_(std::move(address)) {}

  // Whether a client may choose a mechanism now: once, or again after a token (KIP-368).
  bool may_begin() const { return logins_ != nullptr && exchange_ == nullptr && !over_; }
  // False for a mechanism that is not there. `bare`: the tokens come without requests around them,
  // as behind a SaslHandshake of version 0.
  bool Begin(std::string_view mechanism, bool bare) {
    exchange_ = security::BeginSasl(mechanism, logins_, security::LoginProtocol::kKafka, address_);
    bare_ = bare && exchange_ != nullptr;
    return exchange_ != nullptr;
  }
  // Null before Begin, and once the login is over.
  const std::shared_ptr<security::SaslExchange>& exchange() const { return exchange_; }
  bool takes_bare_tokens() const { return bare_; }
  enum class Again : uint8_t { kNever, kAllowed };
  void End(Again again) {
    exchange_ = nullptr;
    bare_ = false;
    over_ = again == Again::kNever;
  }

  security::CurrentUsers& users() const { return logins_->users(); }

 private:
  const std::shared_ptr<security::Logins> logins_;
  const std::string address_;
  std::shared_ptr<security::SaslExchange> exchange_;  // shared with the token that is checked
  bool bare_ = false;
  bool over_ = false;
};

}  // namespace cairn::kafka_rpc
