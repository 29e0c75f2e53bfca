#include "security/tls/openssl.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>

namespace cairn::security {

std::string TakeOpensslError() {
  const unsigned long error = ERR_get_error();
  ERR_clear_error();
  if (error == 0) return "unknown error";
  if (const char* reason = ERR_reason_error_string(error)) return reason;
  return "error " + std::to_string(error);
}

std::string WhyNoPem(std::string_view file_text, std::string_view wanted) {
  constexpr std::string_view kBegin = "-----BEGIN ";
  constexpr size_t kMaxLabelBytes = 40;
  const std::string error = TakeOpensslError();
  if (file_text.empty()) return "it is empty";
  if (const size_t begin = file_text.find(kBegin); begin != std::string_view::npos) {
    std::string_view label = file_text.substr(begin + kBegin.size(), kMaxLabelBytes);
    label = label.substr(0, label.find("-----"));
    if (label.find(wanted) != std::string_view::npos) return error;
    return "it holds a " + std::string(label);
  }
  const auto* data = reinterpret_cast<const unsigned char*>(file_text.data());
  const std::unique_ptr<PKCS12, Freed<PKCS12_free>> bundle(
      d2i_PKCS12(nullptr, &data, static_cast<long>(file_text.size())));
  ERR_clear_error();
  if (bundle != nullptr) {
    return "it is a PKCS#12 bundle (.p12, .pfx): extract it with `openssl pkcs12 -nodes`";
  }
  constexpr char kDerSequence = 0x30;
  if (file_text.front() == kDerSequence) {
    return "it is binary (DER): convert it with `openssl x509 -inform DER`, a key with `openssl "
           "pkey -inform DER`";
  }
  return "it has no line that begins with -----BEGIN";
}

std::string TextOf(const ASN1_STRING* text) {
  unsigned char* utf8 = nullptr;
  const int size = ASN1_STRING_to_UTF8(&utf8, text);
  if (size < 0) return "";
  std::string result(reinterpret_cast<char*>(utf8), static_cast<size_t>(size));
  OPENSSL_free(utf8);
  const bool sane = std::none_of(result.begin(), result.end(), [](char c) {
    return static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
  });
  return sane ? result : "";
}

std::string CommonNameOf(const X509_NAME* name) {
  int last = -1;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(name, NID_commonName, at)) >= 0;) last = at;
  if (last < 0) return "";
  return TextOf(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, last)));
}

std::string NameOf(const X509_NAME* name) {
  if (std::string common = CommonNameOf(name); !common.empty()) return common;
  const BioPtr bio(BIO_new(BIO_s_mem()));
  // The flags of RFC 2253 escape control characters.
  if (bio == nullptr || X509_NAME_print_ex(bio.get(), name, 0, XN_FLAG_RFC2253) < 0) return "";
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &data);
  return std::string(data, static_cast<size_t>(size));
}

int64_t SecondsOf(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

bool IsAddress(const std::string& host) {
  ASN1_OCTET_STRING* address = a2i_IPADDRESS(host.c_str());
  ASN1_OCTET_STRING_free(address);
  return address != nullptr;
}

bool NamesHost(X509* certificate, const std::string& host) {
  if (IsAddress(host)) return X509_check_ip_asc(certificate, host.c_str(), 0) == 1;
  return X509_check_host(certificate, host.data(), host.size(), 0, nullptr) == 1;
}

}  // namespace cairn::security
