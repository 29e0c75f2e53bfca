#include "security/tls/chain_revocation.h"

#include <openssl/err.h>

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace cairn::security {
namespace {

using KeptLists = std::vector<RevocationListPtr>;

int KeptListsSlot() {
  static const int slot = X509_STORE_get_ex_new_index(
      0, nullptr, nullptr, nullptr,
      [](void* /*store*/, void* lists, CRYPTO_EX_DATA* /*data*/, int /*slot*/, long /*number*/,
         void* /*pointer*/) { delete static_cast<KeptLists*>(lists); });
  return slot;
}

// `issuer` is null for the end of a chain, which an intermediate CA without its root can be.
bool ListRevokes(X509_CRL* list, X509* certificate, const X509* issuer) {
  // It compares the issuer's name, and returns 2 for an entry that ends a hold.
  X509_REVOKED* entry = nullptr;
  if (X509_CRL_get0_by_cert(list, &entry, certificate) != 1) return false;
  if (issuer == nullptr) return true;

  // Two CAs may have the same name, and count their serial numbers alike.
  const bool is_of_issuer = X509_CRL_verify(list, X509_get0_pubkey(issuer)) == 1;
  ERR_clear_error();
  return is_of_issuer;
}

}  // namespace

bool IsDeltaList(const X509_CRL* list) {
  return X509_CRL_get_ext_by_NID(list, NID_delta_crl, -1) >= 0;
}

bool IsBaseOf(const X509_CRL* full, const X509_CRL* delta) {
  if (IsDeltaList(full)) return false;
  if (X509_NAME_cmp(X509_CRL_get_issuer(full), X509_CRL_get_issuer(delta)) != 0) return false;

  const auto number_of = [](const X509_CRL* list, int extension) {
    return std::unique_ptr<ASN1_INTEGER, Freed<ASN1_INTEGER_free>>(
        static_cast<ASN1_INTEGER*>(X509_CRL_get_ext_d2i(list, extension, nullptr, nullptr)));
  };
  const auto number = number_of(full, NID_crl_number);
  const auto base = number_of(delta, NID_delta_crl);
  return number != nullptr && base != nullptr && ASN1_INTEGER_cmp(number.get(), base.get()) >= 0;
}

void KeepRevocationLists(X509_STORE* store, std::vector<RevocationListPtr> lists) {
  const int kept = X509_STORE_set_ex_data(store, KeptListsSlot(), new KeptLists(std::move(lists)));
  CAIRN_CHECK(kept == 1, "OpenSSL has no memory for the revocation lists");
}

bool CheckChainIsNotRevoked(X509_STORE_CTX* check) {
  const auto* const lists = static_cast<const KeptLists*>(
      X509_STORE_get_ex_data(X509_STORE_CTX_get0_store(check), KeptListsSlot()));
  if (lists == nullptr) return true;

  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(check);
  const int length = sk_X509_num(chain);
  for (int depth = 0; depth < length; ++depth) {
    X509* const certificate = sk_X509_value(chain, depth);
    const X509* issuer = depth + 1 < length ? sk_X509_value(chain, depth + 1) : nullptr;
    if (issuer == nullptr && X509_self_signed(certificate, 0) == 1) issuer = certificate;

    const auto revokes = [&](const RevocationListPtr& list) {
      return ListRevokes(list.get(), certificate, issuer);
    };
    if (std::ranges::none_of(*lists, revokes)) continue;

    X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
    X509_STORE_CTX_set_error_depth(check, depth);
    X509_STORE_CTX_set_current_cert(check, certificate);
    return false;
  }
  return true;
}

}  // namespace cairn::security
