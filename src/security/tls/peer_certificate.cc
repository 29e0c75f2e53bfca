#include "security/tls/peer_certificate.h"

#include <openssl/asn1.h>
#include <openssl/bn.h>
#include <openssl/x509v3.h>

#include "security/tls/openssl.h"

namespace cairn::security {
namespace {

std::vector<std::string> DnsNamesOf(X509* certificate) {
  std::vector<std::string> names;
  auto* all = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  for (int i = 0; all != nullptr && i < sk_GENERAL_NAME_num(all); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(all, i);
    if (name->type != GEN_DNS) continue;
    if (std::string text = TextOf(name->d.dNSName); !text.empty()) names.push_back(std::move(text));
  }
  GENERAL_NAMES_free(all);
  return names;
}

std::string SerialOf(X509* certificate) {
  BIGNUM* number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), nullptr);
  if (number == nullptr) return "";
  char* hex = BN_bn2hex(number);
  std::string serial = hex == nullptr ? "" : hex;
  OPENSSL_free(hex);
  BN_free(number);
  return serial;
}

}  // namespace

PeerCertificate DescribeCertificate(X509* certificate) {
  PeerCertificate result;
  result.common_name = CommonNameOf(X509_get_subject_name(certificate));
  result.dns_names = DnsNamesOf(certificate);
  const uint32_t usage = X509_get_extended_key_usage(certificate);  // UINT32_MAX: there is none
  result.has_usage = usage != UINT32_MAX;
  result.may_be_server = (usage & (XKU_SSL_SERVER | XKU_ANYEKU)) != 0;
  result.may_be_client = (usage & (XKU_SSL_CLIENT | XKU_ANYEKU)) != 0;
  result.not_after_s = SecondsOf(X509_get0_notAfter(certificate));
  result.serial = SerialOf(certificate);
  result.distinguished_name = DistinguishedName::Of(X509_get_subject_name(certificate));
  return result;
}

}  // namespace cairn::security
