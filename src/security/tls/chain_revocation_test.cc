#include "security/tls/chain_revocation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "security/tls/tls_testing.h"

namespace cairn::security {
namespace {

class ChainRevocationTest : public testing::Test {
 protected:
  PemPair Issue(const PemPair& issuer, const std::string& name, bool is_authority = false) const {
    CertificateRequest request = lab_.Request(name);
    request.authority = is_authority;
    return IssueCertificate(issuer, request).value();
  }

  std::string ListOf(const PemPair& issuer, const std::vector<PemPair>& revoked,
                     int64_t age_s = 60) const {
    std::vector<std::string> serials;
    serials.reserve(revoked.size());
    for (const PemPair& one : revoked) {
      serials.push_back(SerialOfIssued(issuer.certificate, one.certificate).value());
    }
    return MakeRevocationList(issuer, serials, lab_.now_s() - age_s).value();
  }

  // `extension` is NID_crl_number for a full list, and NID_delta_crl for the base of a delta list.
  static std::string Numbered(const PemPair& issuer, const std::string& full, int extension,
                              int number) {
    const BioPtr text(BIO_new_mem_buf(full.c_str(), -1));
    const RevocationListPtr list(PEM_read_bio_X509_CRL(text.get(), nullptr, nullptr, nullptr));
    const std::unique_ptr<ASN1_INTEGER, Freed<ASN1_INTEGER_free>> base_number(ASN1_INTEGER_new());
    ASN1_INTEGER_set(base_number.get(), number);
    const int is_critical = extension == NID_delta_crl ? 1 : 0;
    EXPECT_EQ(X509_CRL_add1_ext_i2d(list.get(), extension, base_number.get(), is_critical, 0), 1);

    const BioPtr key_text(BIO_new_mem_buf(issuer.key.c_str(), -1));
    const KeyPtr key(PEM_read_bio_PrivateKey(key_text.get(), nullptr, nullptr, nullptr));
    EXPECT_GT(X509_CRL_sign(list.get(), key.get(), EVP_sha256()), 0);
    const BioPtr written(BIO_new(BIO_s_mem()));
    EXPECT_EQ(PEM_write_bio_X509_CRL(written.get(), list.get()), 1);
    char* bytes = nullptr;
    const auto size = static_cast<size_t>(BIO_get_mem_data(written.get(), &bytes));
    return {bytes, size};
  }

  // Returns why a server with these lists rejects the chain; "" if it accepts it.
  std::string Rejection(const std::string& lists, const std::string& chain) {
    lab_.Put("lists.pem", lists);
    files_.revocations = "lists.pem";
    const auto context = lab_.Load(files_, TlsRole::kServer);
    return std::string(
        (context.ok() ? (*context)->CheckPeer(chain).status() : context.status()).message());
  }

  TlsLab lab_;
  TlsFiles files_ = lab_.IssueNode("node");
  const PemPair& root_ = lab_.authority();
  const PemPair team_ = Issue(root_, "team", /*is_authority=*/true);
  const PemPair shop_ = Issue(team_, "shop");
  const std::string shop_chain_ = shop_.certificate + team_.certificate;
};

TEST_F(ChainRevocationTest, ARevokedIntermediateCaLosesItsCertificatesAndNoOthers) {
  const PemPair other = Issue(root_, "other", /*is_authority=*/true);
  const std::string of_teams = ListOf(team_, {}) + ListOf(other, {});
  EXPECT_EQ(Rejection(of_teams, shop_chain_), "");

  const std::string lists = of_teams + ListOf(root_, {team_});
  EXPECT_THAT(Rejection(lists, shop_chain_), testing::HasSubstr("its CA \"team\" is revoked"));
  EXPECT_EQ(Rejection(lists, Issue(other, "billing").certificate + other.certificate), "");

  lab_.Put(files_.authorities, team_.certificate);
  EXPECT_THAT(Rejection(lists, shop_.certificate), testing::HasSubstr("is revoked"));
}

TEST_F(ChainRevocationTest, AFullListAndItsDeltaBothRevoke) {
  const PemPair leaked = Issue(root_, "leaked");
  const PemPair recent = Issue(root_, "recent");
  const std::string full =
      Numbered(root_, ListOf(root_, {leaked}), NID_crl_number, 2) + ListOf(team_, {});
  const std::string delta = Numbered(root_, ListOf(root_, {recent, team_}, 10), NID_delta_crl, 2);

  for (const std::string& lists : {full + delta, delta + full}) {
    for (const std::string& chain : {leaked.certificate, recent.certificate, shop_chain_}) {
      EXPECT_THAT(Rejection(lists, chain), testing::HasSubstr("revoked"));
    }
    EXPECT_EQ(Rejection(lists, Issue(root_, "valid").certificate), "");
  }
  EXPECT_THAT(Rejection(delta, leaked.certificate), testing::HasSubstr("has only a delta list"));
  const std::string older = Numbered(root_, ListOf(root_, {}), NID_crl_number, 1);
  EXPECT_THAT(Rejection(older + delta, leaked.certificate), testing::HasSubstr("older full list"));
}

TEST_F(ChainRevocationTest, TheListOfAnotherCaWithTheSameNameRevokesNothing) {
  const PemPair namesake = MakeAuthority("lab", lab_.now_s() - kDayS, lab_.now_s() + kDayS).value();
  const std::string serial = SerialOfIssued(root_.certificate, team_.certificate).value();
  const std::string of_namesake = MakeRevocationList(namesake, {serial}, lab_.now_s() - 60).value();
  EXPECT_EQ(Rejection(ListOf(team_, {}) + of_namesake, shop_chain_), "");
}

}  // namespace
}  // namespace cairn::security
