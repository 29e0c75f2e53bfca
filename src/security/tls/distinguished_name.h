// DistinguishedName: the subject of a certificate, in the spellings by which rules name it.
//
// RFC 2253 leaves room for several spellings, and rules are compared as text. A value.
#pragma once

#include <optional>
#include <string>
#include <string_view>

using X509_NAME = struct X509_name_st;

namespace cairn::security {

struct DistinguishedName {
  // As `openssl x509 -subject -nameopt RFC2253,-esc_msb` prints it: "emailAddress=a@b,CN=shop".
  std::string text = {};
  // As Java, and therefore Apache Kafka, writes it. Attributes that RFC 2253 does not list are
  // numbers: "1.2.840.113549.1.9.1=#1603614062,CN=shop".
  std::string kafka_text = {};
  std::string common_name = {};  // "": there is none

  static DistinguishedName Of(const X509_NAME* name);

  // Reads either spelling, and also that of keytool. Ignores the letter case of attribute types and
  // the spaces around separators. Returns nullopt if `typed` is not a distinguished name.
  static std::optional<DistinguishedName> Parse(std::string_view typed);

  friend bool operator==(const DistinguishedName&, const DistinguishedName&) = default;
};

}  // namespace cairn::security
