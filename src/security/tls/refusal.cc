#include "security/tls/refusal.h"

#include "base/strings.h"
#include "security/tls/chain_revocation.h"
#include "security/tls/openssl.h"
#include "security/tls/trust_anchors.h"

namespace cairn::security {
namespace {

int NoteSlot() {
  static const int slot = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return slot;
}

}  // namespace

std::string WhyRefused(X509_STORE_CTX* check) {
  const int error = X509_STORE_CTX_get_error(check);
  const X509* certificate = X509_STORE_CTX_get_current_cert(check);
  const std::string issuer =
      certificate == nullptr ? "" : NameOf(X509_get_issuer_name(certificate));
  switch (error) {
    case X509_V_ERR_UNABLE_TO_GET_CRL:
      return base::StrCat("there is no revocation list for its CA \"", issuer, "\"");
    case X509_V_ERR_CRL_HAS_EXPIRED:
      return base::StrCat("the revocation list of the CA \"", issuer, "\" has expired; renew it");
    case X509_V_ERR_CRL_NOT_YET_VALID:
      return base::StrCat("the revocation list of the CA \"", issuer,
                          "\" is not valid yet; check the clocks");
    case X509_V_ERR_CRL_SIGNATURE_FAILURE:
      return base::StrCat("the revocation list of the CA \"", issuer,
                          "\" has an invalid signature");
    case X509_V_ERR_CERT_HAS_EXPIRED:
      if (X509_STORE_CTX_get_error_depth(check) == 0) return X509_verify_cert_error_string(error);
      return base::StrCat("the certificate of its CA \"",
                          NameOf(X509_get_subject_name(certificate)), "\" has expired");
    case X509_V_ERR_CERT_REVOKED:
      if (X509_STORE_CTX_get_error_depth(check) == 0) return X509_verify_cert_error_string(error);
      return base::StrCat("the certificate of its CA \"",
                          NameOf(X509_get_subject_name(certificate)), "\" is revoked");
    default:
      return X509_verify_cert_error_string(error);
  }
}

bool PassesOwnChecks(X509_STORE_CTX* check) {
  return CheckAnchorTime(check) && CheckChainIsNotRevoked(check);
}

int NoteRefusal(int accepted, X509_STORE_CTX* check) {
  // The peer's own certificate is the last one that OpenSSL reports.
  const bool is_verified = accepted == 1 && X509_STORE_CTX_get_error_depth(check) == 0;
  if (is_verified && !PassesOwnChecks(check)) accepted = 0;
  if (accepted == 1) return 1;

  const auto* ssl =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
  if (ssl == nullptr) return accepted;
  if (auto* refusal = static_cast<Refusal*>(SSL_get_ex_data(ssl, NoteSlot()))) {
    const X509* shown = X509_STORE_CTX_get0_cert(check);
    refusal->subject = shown == nullptr ? "" : CommonNameOf(X509_get_subject_name(shown));
    refusal->why = WhyRefused(check);
  }
  return accepted;
}

void NoteRefusalsIn(SSL* ssl, Refusal* refusal) { SSL_set_ex_data(ssl, NoteSlot(), refusal); }

}  // namespace cairn::security
