#include "security/tls/certificate_chain.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "security/tls/openssl.h"
#include "security/tls/trust_anchors.h"

namespace cairn::security {
namespace {

constexpr int64_t kMaxRenewalPeriodS = int64_t{30} * 24 * 3600;
constexpr int64_t kRenewalPeriodsPerLifetime = 6;

BioPtr ReaderOf(std::string_view pem) {
  return BioPtr(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

CertificatePtr ReadNextCertificate(BIO* reader) {
  return CertificatePtr(PEM_read_bio_X509(reader, nullptr, nullptr, nullptr));
}

Certificate ToCertificate(X509* parsed) {
  const BioPtr writer(BIO_new(BIO_s_mem()));
  const bool is_written = writer != nullptr && PEM_write_bio_X509(writer.get(), parsed) == 1;
  CAIRN_CHECK(is_written, "OpenSSL has no memory for a certificate");

  char* data = nullptr;
  const long size = BIO_get_mem_data(writer.get(), &data);
  return {.pem = std::string(data, static_cast<size_t>(size)),
          .subject = NameOf(X509_get_subject_name(parsed)),
          .not_before_s = SecondsOf(X509_get0_notBefore(parsed)),
          .not_after_s = SecondsOf(X509_get0_notAfter(parsed))};
}

}  // namespace

bool Certificate::IsDueForRenewal(int64_t now_s) const {
  const int64_t period_s =
      std::min(kMaxRenewalPeriodS, (not_after_s - not_before_s) / kRenewalPeriodsPerLifetime);
  return not_after_s - now_s < period_s;
}

absl::StatusOr<Certificates> ReadCertificates(std::string_view pem) {
  ERR_clear_error();
  const BioPtr reader = ReaderOf(pem);
  Certificates certificates;
  while (const CertificatePtr parsed = ReadNextCertificate(reader.get())) {
    certificates.push_back(ToCertificate(parsed.get()));
  }

  const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  if (!is_at_end || certificates.empty()) {
    return absl::InvalidArgumentError(
        base::StrCat("the certificates cannot be read: ", WhyNoPem(pem, "CERTIFICATE")));
  }
  ERR_clear_error();
  return certificates;
}

std::vector<std::string> HostsOf(const Certificate& certificate) {
  const CertificatePtr parsed = ReadNextCertificate(ReaderOf(certificate.pem).get());
  CAIRN_CHECK(parsed != nullptr, "a Certificate has been parsed before");
  auto* const names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(parsed.get(), NID_subject_alt_name, nullptr, nullptr));

  std::vector<std::string> hosts;
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names, i);
    if (name->type == GEN_DNS) hosts.push_back(TextOf(name->d.dNSName));
    if (name->type != GEN_IPADD) continue;

    const int length = ASN1_STRING_length(name->d.iPAddress);
    std::array<char, INET6_ADDRSTRLEN> text{};
    if (length != sizeof(in_addr) && length != sizeof(in6_addr)) continue;
    inet_ntop(length == sizeof(in_addr) ? AF_INET : AF_INET6,
              ASN1_STRING_get0_data(name->d.iPAddress), text.data(), text.size());
    hosts.emplace_back(text.data());
  }
  GENERAL_NAMES_free(names);
  return hosts;
}

bool CoversHost(const Certificate& certificate, const std::string& host) {
  const CertificatePtr parsed = ReadNextCertificate(ReaderOf(certificate.pem).get());
  CAIRN_CHECK(parsed != nullptr, "a Certificate has been parsed before");
  return NamesHost(parsed.get(), host);
}

bool HasSigned(const Certificate& issuer, const Certificate& certificate) {
  const CertificatePtr signer = ReadNextCertificate(ReaderOf(issuer.pem).get());
  const CertificatePtr issued = ReadNextCertificate(ReaderOf(certificate.pem).get());
  const bool has_signed = signer != nullptr && issued != nullptr &&
                          X509_check_issued(signer.get(), issued.get()) == X509_V_OK &&
                          X509_verify(issued.get(), X509_get0_pubkey(signer.get())) == 1;
  ERR_clear_error();
  return has_signed;
}

absl::StatusOr<Certificates> ChainOf(std::string_view pem, std::string_view authorities) {
  CAIRN_ASSIGN_OR_RETURN(Certificates unused,
                         ReadCertificates(base::StrCat(pem, "\n", authorities)));
  Certificates chain = {unused.front()};
  std::ranges::stable_sort(unused, std::greater(), &Certificate::not_after_s);

  // Each certificate is used once, so CAs that sign each other end the loop, too.
  while (!HasSigned(chain.back(), chain.back())) {
    std::erase(unused, chain.back());
    const auto issuer = std::ranges::find_if(
        unused, [&chain](const Certificate& one) { return HasSigned(one, chain.back()); });
    if (issuer == unused.end()) break;
    chain.push_back(*issuer);
  }
  return chain;
}

absl::StatusOr<std::string> AsTrustAnchors(std::string_view pem) {
  CAIRN_ASSIGN_OR_RETURN(const Certificates certificates, ReadCertificates(pem));
  std::vector<CertificatePtr> file;
  for (const Certificate& certificate : certificates) {
    file.push_back(ReadNextCertificate(ReaderOf(certificate.pem).get()));
    CAIRN_CHECK(file.back() != nullptr, "OpenSSL has no memory for a certificate");
  }
  MarkTrustAnchors(file);

  const BioPtr writer(BIO_new(BIO_s_mem()));
  for (const CertificatePtr& one : file) {
    // gRPC would not notice that a marked CA has expired.
    if (X509_cmp_current_time(X509_get0_notAfter(one.get())) <= 0) X509_trust_clear(one.get());
    const bool is_written =
        writer != nullptr && PEM_write_bio_X509_AUX(writer.get(), one.get()) == 1;
    CAIRN_CHECK(is_written, "OpenSSL has no memory for a certificate");
  }

  char* data = nullptr;
  const long size = BIO_get_mem_data(writer.get(), &data);
  return std::string(data, static_cast<size_t>(size));
}

std::optional<Certificate> FindDueForRenewal(const Certificates& chain, int64_t now_s) {
  std::optional<Certificate> first;
  for (const Certificate& one : chain) {
    const bool is_earlier = !first || one.not_after_s < first->not_after_s;
    if (is_earlier && one.IsDueForRenewal(now_s)) first = one;
  }
  return first;
}

}  // namespace cairn::security
