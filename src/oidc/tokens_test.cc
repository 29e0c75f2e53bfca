#include "oidc/tokens.h"

#include <cjose/cjose.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "absl/strings/escaping.h"
#include "base/json.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_file_system.h"
#include "oidc/jwt.h"

namespace cairn::oidc {
namespace {

using nlohmann::json;
using testing::HasSubstr;

class SigningKey {
 public:
  explicit SigningKey(std::string id) : id_(std::move(id)) {}

  json Public() const {
    const std::unique_ptr<char, decltype(&std::free)> text(
        cjose_jwk_to_json(key_.get(), false, nullptr), std::free);
    json key = base::ParseJson(text.get());
    key["kid"] = id_;
    return key;
  }

  std::string Sign(const json& claims) const {
    const std::unique_ptr<cjose_header_t, decltype(&cjose_header_release)> header(
        cjose_header_new(nullptr), cjose_header_release);
    cjose_header_set(header.get(), "alg", "ES256", nullptr);
    cjose_header_set(header.get(), "kid", id_.c_str(), nullptr);
    const std::string text = base::DumpJson(claims);
    const std::vector<uint8_t> payload(text.begin(), text.end());
    const std::unique_ptr<cjose_jws_t, decltype(&cjose_jws_release)> jws(
        cjose_jws_sign(key_.get(), header.get(), payload.data(), payload.size(), nullptr),
        cjose_jws_release);
    const char* compact = "";
    EXPECT_TRUE(cjose_jws_export(jws.get(), &compact, nullptr));
    return compact;
  }

 private:
  const std::string id_;
  const std::unique_ptr<cjose_jwk_t, decltype(&cjose_jwk_release)> key_{
      cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, nullptr), cjose_jwk_release};
};

class TokensTest : public testing::Test {
 protected:
  TokensTest() {
    EXPECT_TRUE(env::CreateDirs(fs_, "/data").ok());
    Publish(key_);
    Restart();
  }

  void Publish(const SigningKey& key) {
    published_ = Published{.keys = base::DumpJson(json{{"keys", json::array({key.Public()})}})};
  }
  void Restart() {
    executor_.emplace(clock_);
    tokens_.emplace(
        Tokens::Dependencies{
            .fs = &fs_,
            .clock = &clock_,
            .executor = &*executor_,
            .fetch =
                [this](const Issuer&) {
                  ++fetches_;
                  return published_;
                },
            .on_failure = [this](const std::string&, const absl::Status&) { ++failures_; }},
        "/data", security::SuperUsers({"admin", "Group:ops"}));
    tokens_->SetIssuers(issuers_);
    tokens_->Start();
  }
  json Claims(const json& changes = json::object()) const {
    json claims = {{"iss", "https://a"},
                   {"aud", "cairn"},
                   {"sub", "shop"},
                   {"exp", clock_.WallMs() / 1000 + 60}};
    claims.merge_patch(changes);
    return claims;
  }
  absl::StatusOr<security::Login> Verify(const std::string& token) {
    absl::StatusOr<security::Login> result;
    tokens_->Verify(
        token, [&result](absl::StatusOr<security::Login> login) { result = std::move(login); });
    executor_->RunFor(1);
    return result;
  }
  std::string Rejection(const std::string& token) {
    const absl::Status status = Verify(token).status();
    return absl::IsUnauthenticated(status) ? std::string(status.message()) : status.ToString();
  }

  // Adds `settings` to an issuer that is the only one.
  void Configure(const std::string& settings) {
    tokens_->SetIssuers(
        ParseIssuers("issuers: [{issuer: 'https://a', audience: [cairn, app], " + settings + "}]",
                     "f")
            .value());
  }
  security::Login LogIn(const json& changes = json::object()) {
    return Verify(key_.Sign(Claims(changes))).value();
  }

  const SigningKey key_{"one"};
  std::vector<Issuer> issuers_ = {
      {.issuer = "https://a", .audiences = {"cairn"}, .groups_claim = "realm.roles"},
      {.issuer = "https://b", .audiences = {"cairn"}, .prefix = "b:"}};
  absl::StatusOr<Published> published_;
  int fetches_ = 0;
  int failures_ = 0;
  env::SimClock clock_;
  env::SimFileSystem fs_{1};
  std::optional<Tokens> tokens_;
  std::optional<env::SimExecutor> executor_;
};

TEST_F(TokensTest, NamesTheSubjectAndItsGroups) {
  const auto login = Verify(
      key_.Sign(Claims({{"aud", {"account", "cairn"}}, {"realm", {{"roles", {"x", "y"}}}}})));
  ASSERT_TRUE(login.ok()) << login.status();
  EXPECT_EQ(login->user, "shop");
  EXPECT_THAT(*login->principals, testing::ElementsAre("Group:x", "Group:y"));
  EXPECT_EQ(Verify(key_.Sign(Claims({{"iss", "https://b"}, {"sub", "admin"}}))).value().user,
            "b:admin");
}

TEST_F(TokensTest, RejectsWrongClaims) {
  const int64_t now_s = clock_.WallMs() / 1000;
  for (const auto& [changes, why] : std::vector<std::pair<json, std::string>>{
           {{{"exp", now_s - 31}}, "expired"},
           {{{"exp", nullptr}}, "no expiry"},
           {{{"exp", "tomorrow"}}, "no expiry"},
           {{{"nbf", now_s + 32}}, "not valid yet"},
           {{{"aud", "other"}}, "audience"},
           {{{"aud", nullptr}}, "audience"},
           {{{"iss", "https://c"}}, "not trusted"},
           {{{"sub", "a\nb"}}, "user name"},
           {{{"sub", "admin"}}, "super user"},
           {{{"realm", {{"roles", "ops"}}}}, "super user"},
           {{{"realm", {{"roles", {1, 2}}}}}, "list of strings"},
           {{{"realm", {{"roles", {{"guests", true}}}}}}, "list of strings"},
           {{{"_claim_names", {{"realm", "src1"}}}}, "left the claim"},
           {{{"sub", "b:shop"}}, "prefix of another issuer"},
           {{{"realm", {{"roles", "b:ops"}}}}, "prefix of another issuer"},
           {{{"realm", {{"roles", std::vector<std::string>(201, "x")}}}}, "200 groups"},
           {{{"padding", std::string(12 << 10, 'x')}}, "exceeds"}}) {
    EXPECT_THAT(Rejection(key_.Sign(Claims(changes))), HasSubstr(why));
  }
}

TEST_F(TokensTest, RejectsAlteredAndUnsignedTokens) {
  const std::string token = key_.Sign(Claims());
  const auto part = [](const json& value) {
    return absl::WebSafeBase64Escape(base::DumpJson(value));
  };
  const std::string header = token.substr(0, token.find('.'));
  const std::string signature = token.substr(token.rfind('.'));
  EXPECT_THAT(Rejection(header + "." + part(Claims({{"sub", "bulk"}})) + signature),
              HasSubstr("signature"));
  EXPECT_THAT(Rejection(token.substr(0, token.rfind('.') + 1)), HasSubstr("signature"));
  EXPECT_THAT(Rejection(SigningKey("one").Sign(Claims())), HasSubstr("signature"));
  for (const char* algorithm : {"none", "HS256", "RS256", "PS256", "ES512"}) {
    const std::string other =
        part({{"alg", algorithm}, {"kid", "one"}}) + "." + part(Claims()) + signature;
    EXPECT_TRUE(absl::IsUnauthenticated(Verify(other).status())) << algorithm;
  }
  for (const char* text : {"", "..", "opaque", "a.b.c.d.e"})
    EXPECT_THAT(Rejection(text), HasSubstr("not a signed JWT"));
}

TEST_F(TokensTest, RemembersATokenUntilItExpiresOrItsIssuerIsRemoved) {
  executor_->RunFor(1);  // new keys of any issuer empty the cache
  const std::string token = key_.Sign(Claims());
  const std::string longer = key_.Sign(Claims({{"exp", 1e300}}));
  ASSERT_TRUE(Verify(token).ok() && Verify(longer).ok());
  EXPECT_TRUE(tokens_->Recall(token));
  clock_.Advance(91'000'000'000);
  EXPECT_FALSE(tokens_->Recall(token));
  EXPECT_TRUE(tokens_->Recall(longer));
  tokens_->SetIssuers({issuers_[1]});
  EXPECT_FALSE(tokens_->Recall(longer));
}

TEST_F(TokensTest, FetchesKeysForAnUnknownKeyIdButNotOften) {
  const std::string old = key_.Sign(Claims());
  ASSERT_TRUE(Verify(old).ok());
  const SigningKey next("two");
  Publish(next);
  const int before = fetches_;
  EXPECT_THAT(Rejection(next.Sign(Claims())), HasSubstr("does not list"));
  EXPECT_EQ(fetches_, before);
  executor_->RunFor(kRefetchKeysNs);
  EXPECT_TRUE(Verify(next.Sign(Claims())).ok());
  EXPECT_EQ(fetches_, before + 1);
  EXPECT_FALSE(tokens_->Recall(old)) << "its key was withdrawn";
}

TEST_F(TokensTest, StartsWithTheKeptKeysWhileTheProviderIsDown) {
  ASSERT_TRUE(Verify(key_.Sign(Claims())).ok());
  published_ = absl::UnavailableError("down");
  Restart();
  EXPECT_TRUE(Verify(key_.Sign(Claims())).ok());
  executor_->RunFor(3 * kRefetchKeysNs);
  EXPECT_EQ(failures_, 2) << "once for each issuer";

  issuers_[0].jwks_url = "https://a/other-keys";
  Restart();
  EXPECT_TRUE(absl::IsUnavailable(Verify(key_.Sign(Claims())).status()));
  Publish(key_);
  executor_->RunFor(kRefetchKeysNs);
  EXPECT_TRUE(Verify(key_.Sign(Claims())).ok());
}

TEST_F(TokensTest, ACognitoAccessTokenNamesItsAudienceAsTheClient) {
  Configure("");
  const json cognito = {{"aud", nullptr}, {"client_id", "app"}, {"token_use", "access"}};
  EXPECT_EQ(LogIn(cognito).user, "shop");
  for (const char* claim : {"aud", "client_id", "token_use"}) {
    json other = cognito;
    other[claim] = "other";
    EXPECT_THAT(Rejection(key_.Sign(Claims(other))), HasSubstr("audience cairn or app"));
  }
}

TEST_F(TokensTest, PeopleAtTheConsoleHaveTheirOwnNames) {
  const json person = {{"azp", "console"}, {"sub", "17"}, {"email", "ann@a"}};
  Configure("subject_claim: azp, console_client_id: console");
  EXPECT_EQ(LogIn(person).user, "17");
  Configure("subject_claim: azp, console_client_id: console, console_subject_claim: email");
  EXPECT_EQ(LogIn(person).user, "ann@a");
  EXPECT_EQ(LogIn({{"azp", "billing"}, {"sub", "billing"}, {"email", "ann@a"}}).user, "billing");
}

TEST_F(TokensTest, APersonIsNotNamedAfterTheClientOfTheLogin) {
  for (const std::string claim : {"azp", "client_id", "cid", "appid"}) {
    Configure("subject_claim: " + claim);
    const auto user_of = [&](const char* subject, const char* name) {
      return LogIn({{claim, "Shop"}, {"sub", subject}, {"preferred_username", name}}).user;
    };
    EXPECT_EQ(user_of("17", "ann"), "17");
    EXPECT_EQ(user_of("17", "service-account-billing"), "17");
    EXPECT_EQ(user_of("18", "service-account-shop"), "Shop");
    EXPECT_EQ(user_of("Shop", ""), "Shop");
    EXPECT_THAT(Rejection(key_.Sign(Claims({{claim, "Shop"}, {"sub", nullptr}}))),
                HasSubstr("no valid user name in its claim sub"));
    EXPECT_THAT(Rejection(key_.Sign(Claims({{"sub", "17"}}))), HasSubstr("its claim " + claim));
  }
}

TEST_F(TokensTest, FindsGroupsBelowNamesWithDots) {
  Configure("groups_claim: kubernetes.io.namespace");
  EXPECT_THAT(*LogIn({{"kubernetes.io", {{"namespace", "x"}}}}).principals,
              testing::ElementsAre("Group:x"));
  Configure("groups_claim: access.a.example.roles");
  EXPECT_THAT(*LogIn({{"access", {{"a", 1}, {"a.example", {{"roles", "y"}}}}}}).principals,
              testing::ElementsAre("Group:y"));
}

TEST_F(TokensTest, RejectsATokenWhoseGroupsAreMissing) {
  Configure("groups_claim: groups");
  EXPECT_EQ(LogIn().user, "shop") << "providers omit an empty list";
  EXPECT_THAT(Rejection(key_.Sign(Claims({{"hasgroups", true}}))), HasSubstr("left the claim"));
  Configure("groups_claim: groups, require_groups: true");
  EXPECT_THAT(Rejection(key_.Sign(Claims())), HasSubstr("no groups"));
}

TEST_F(TokensTest, ALoginEndsWithItsIssuer) {
  const security::Login own = LogIn();
  const security::Login partner = LogIn({{"iss", "https://b"}});
  tokens_->SetIssuers({issuers_[0]});
  EXPECT_TRUE(absl::IsUnauthenticated(CheckNotExpired(partner, clock_.WallMs())));
  EXPECT_FALSE(own.is_withdrawn());
  tokens_->SetIssuers(ParseIssuers("issuers:\n", "f").value());
  EXPECT_TRUE(own.is_withdrawn());
}

TEST_F(TokensTest, ALoginEndsWithItsKeyInTheFileAndOutlastsOtherKeys) {
  const auto write = [this](const std::vector<json>& keys) {
    ASSERT_TRUE(env::ReplaceFile(fs_, "/data/keys", base::DumpJson(json{{"keys", keys}})).ok());
    executor_->RunFor(kReadKeyFileNs + 1);
  };
  published_ = absl::UnavailableError("down");
  Configure("jwks_file: /data/keys");
  write({SigningKey("two").Public(), key_.Public()});
  const security::Login login = LogIn();
  write({key_.Public(), SigningKey("three").Public()});
  EXPECT_FALSE(login.is_withdrawn());
  write({});
  EXPECT_TRUE(login.is_withdrawn());
  EXPECT_THAT(Rejection(key_.Sign(Claims())), HasSubstr("does not list"));
}

TEST(IssuersTest, NamesTheLineOfAMistake) {
  const std::string first = "issuers:\n  - issuer: https://a\n    audience: cairn\n";
  EXPECT_EQ(ParseIssuers(first + "    Subject-Claim: azp\n", "f").value().at(0).subject_claim,
            "azp");
  for (const auto& [text, why] : std::vector<std::pair<std::string, std::string>>{
           {"", "f:1: expected only \"issuers:\""},
           {"issuer: https://a", "f:1: expected only"},
           {first + "    audiance: x\n",
            R"(f:4: there is no key "audiance"; did you mean "audience")"},
           {first + "    jwks_url: http://a/keys\n", "must be an https URL"},
           {first + "    jwks_url: http://127.0.0.1@a/keys\n", "must be an https URL"},
           {first + "  - {issuer: 'https://b', audience: x}\n",
            "f:4: every issuer but the first requires a prefix"},
           {first + "  - [", "f:"}}) {
    EXPECT_THAT(std::string(ParseIssuers(text, "f").status().message()), HasSubstr(why));
  }
}

}  // namespace
}  // namespace cairn::oidc
