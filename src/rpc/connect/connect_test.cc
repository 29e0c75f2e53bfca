// Calls by plain HTTP requests: Connect's protocol and gRPC-Web.
#include "absl/strings/escaping.h"
#include "base/status_testing.h"
#include "base/strings.h"
#include "env/raw_client_testing.h"
#include "http2/grpc_wire.h"
#include "server/secure_testing.h"
#include "server/server_testing.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr char kPackedRequest[] =
    "H4sIAAAAAAACA6tWKkpNzi9KUbKqVipLzClNVbJSSnTPtlWqrQUA1q9mWRsAAAA=";

std::string Post(const std::string& method, const std::string& type, const std::string& body,
                 const std::string& headers = "") {
  return base::StrCat("POST /log.v1.Log/", method,
                      " HTTP/1.1\r\nHost: localhost\r\nContent-Type: ", type, "\r\n", headers,
                      "Connection: close\r\nContent-Length: ", body.size(), "\r\n\r\n", body);
}

class ConnectTest : public ServerFixture {
 protected:
  std::string Ask(const std::string& request) {
    env::RawClient client(server_->address());
    client.Send(request);
    return client.ReceiveAll();
  }
  static std::string BodyOf(const std::string& answer) {
    return answer.substr(answer.find("\r\n\r\n") + 4);
  }
};

TEST_F(ConnectTest, JsonGoesInAndComesOut) {
  EXPECT_THAT(Ask(Post("Produce", "application/json", R"({"record":{"value":"aGk="}})")),
              HasSubstr(R"("offset":"0")"));
  const std::string read = Ask(Post("Consume", "application/json; charset=utf-8", "{}"));
  EXPECT_THAT(read, StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(read, HasSubstr(R"("value":"aGk=")"));
}

TEST_F(ConnectTest, InJsonAKeyWithoutAPartitionChoosesIt) {
  ASSERT_OK(CreateTopic("prices", 5));
  const auto produce = [this](const std::string& members) {
    return Ask(Post("Produce", "application/json", R"({"topic":"prices",)" + members + "}"));
  };
  // The key "abc" belongs to partition 2, and "21" to partition 0.
  const std::string record = R"("record":{"key":"YWJj","value":null})";
  EXPECT_THAT(produce(record), HasSubstr(R"("partition":2)"));
  EXPECT_THAT(produce(record + R"(,"partition":null)"), HasSubstr(R"("partition":2)"));
  EXPECT_THAT(produce(record + R"(,"partition":0)"), HasSubstr(R"("partition":0)"));
  EXPECT_THAT(produce(R"("record":{"value":"aGk="})"), HasSubstr(R"("partition":0)"));

  EXPECT_THAT(produce(R"("records":[{"key":"YWJj"},{"key":"MjE="}])"), StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(produce(record + R"(,"expectedOffset":2)"), HasSubstr("belongs to partition 2"));
  EXPECT_THAT(produce(R"("record":{"key":"MjE="},"expectedOffset":2)"),
              HasSubstr(R"("offset":"2")"));
}

TEST_F(ConnectTest, ErrorsHaveConnectsNamesAndOurReasons) {
  const std::string beyond = Ask(Post("Consume", "application/json", R"({"offset":7})"));
  EXPECT_THAT(beyond, StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(beyond, HasSubstr(R"("code":"out_of_range")"));
  EXPECT_THAT(beyond, HasSubstr(R"("type":"google.rpc.ErrorInfo")"));
  const std::string misspelt = Ask(Post("Consume", "application/json", R"({"ofset":7})"));
  EXPECT_THAT(misspelt, HasSubstr(R"("code":"invalid_argument")"));
  EXPECT_THAT(misspelt, HasSubstr("ofset"));
}

TEST_F(ConnectTest, ProtobufAndGrpcWebCarryTheSameMessages) {
  logapi::v1::ProduceRequest request;
  request.mutable_record()->set_value("hi");
  const std::string bytes = request.SerializeAsString();
  logapi::v1::ProduceResponse response;
  ASSERT_TRUE(response.ParseFromString(BodyOf(Ask(Post("Produce", "application/proto", bytes)))));
  EXPECT_EQ(response.offset(), 0u);

  const std::string framed = http2::MessagePrefix(bytes.size()) + bytes;
  const std::string web = BodyOf(Ask(Post("Produce", "application/grpc-web+proto", framed)));
  EXPECT_THAT(web, HasSubstr("grpc-status:0\r\n"));
  std::string text;
  ASSERT_TRUE(absl::Base64Unescape(
      BodyOf(Ask(Post("Produce", "application/grpc-web-text", absl::Base64Escape(framed)))),
      &text));
  ASSERT_TRUE(response.ParseFromArray(text.data() + http2::kPrefixBytes, text[4]));
  EXPECT_EQ(response.offset(), 2u);
}

TEST_F(ConnectTest, CompressedRequestsAreDecompressed) {
  // gzip -9n of {"record":{"value":"aGk="}}
  std::string packed;
  ASSERT_TRUE(absl::Base64Unescape(kPackedRequest, &packed));
  EXPECT_THAT(Ask(Post("Produce", "application/json", packed, "Content-Encoding: gzip\r\n")),
              HasSubstr(R"("offset":"0")"));
  const std::string unknown =
      Ask(Post("Produce", "application/json", packed, "Content-Encoding: br\r\n"));
  EXPECT_THAT(unknown, HasSubstr(R"("code":"unimplemented")"));
}

TEST_F(ConnectTest, WhatCannotBeCalledSoIsToldHow) {
  EXPECT_THAT(Ask(Post("ConsumeStream", "application/json", "{}")), HasSubstr("use gRPC"));
  EXPECT_THAT(Ask(Post("Produce", "text/plain", "{}")), StartsWith("HTTP/1.1 415 "));
  EXPECT_THAT(Ask("GET /log.v1.Log/Produce HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"),
              StartsWith("HTTP/1.1 405 "));
  EXPECT_THAT(Ask(Post("Nothing", "application/json", "{}")), StartsWith("HTTP/1.1 404 "));
}

// A page whose name was made to resolve to this machine.
TEST_F(ConnectTest, PagesOfOthersCallNothing) {
  const std::string request =
      "POST /log.v1.Log/Produce HTTP/1.1\r\nHost: evil.example\r\nOrigin: http://evil.example\r\n"
      "Content-Type: application/json\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}";
  EXPECT_THAT(Ask(request), StartsWith("HTTP/1.1 403 "));
}

class SecureConnectTest : public SecureFixture {};

TEST_F(SecureConnectTest, ACertificateSaysWhoCalls) {
  const auto ask = [&](const security::TlsFiles& files) {
    return Converse(files, {"http/1.1"}, "",
                    Post("Produce", "application/json", R"({"record":{"value":"aGk="}})"));
  };
  const std::string refused = ask(Issue(ClientRequest("alice")));
  EXPECT_THAT(refused, StartsWith("HTTP/1.1 403 "));
  EXPECT_THAT(refused, HasSubstr("alice not permitted to produce"));
}

TEST_F(ConnectTest, AJsonResponseHasALimitedNumberOfRecords) {
  logapi::v1::ProduceRequest request;
  for (int i = 0; i < 10'001; ++i) request.add_records()->set_value("x");
  ASSERT_TRUE(Produce(request).ok());
  const std::string answer = Ask(Post("Consume", "application/json", R"({"maxRecords":20000})"));
  EXPECT_TRUE(answer.find(R"("offset":"9999")") != std::string::npos);
  EXPECT_TRUE(answer.find(R"("offset":"10000")") == std::string::npos);
}

TEST_F(ConnectTest, ANullInAListIsRejected) {
  for (const char* body : {R"({"records":[null]})", R"({"records":[{}, null, {}]})",
                           R"({"record":{"headers":[ null ]}})"}) {
    EXPECT_THAT(Ask(Post("Produce", "application/json", body)), HasSubstr("must not contain null"))
        << body;
  }
  EXPECT_THAT(
      Ask(Post("Produce", "application/json", R"({"record":{"headers":[{"name":"[null,null"}]}})")),
      StartsWith("HTTP/1.1 200 "));
}

TEST_F(ConnectTest, OnlyAnExplicitNullOrTheFieldMakesATombstone) {
  EXPECT_THAT(Ask(Post("Produce", "application/json",
                       R"({records:[{"value": null}, {}, {"value":""}, {"tombstone":true},
                           {"key":null, "value":"null", "headers":[{"name":"h","value":null}]},]})")),
              StartsWith("HTTP/1.1 200 "));
  logapi::v1::ConsumeRequest request;
  request.set_max_records(10);
  const auto read = Consume(request);
  ASSERT_TRUE(read.ok()) << read.status();
  std::string tombstones;
  for (const auto& record : read->records()) tombstones += record.tombstone() ? 'y' : 'n';
  EXPECT_EQ(tombstones, "ynnyn");

  for (const char* unclear : {R"({"record":{"value":null,"tombstone":false}})",
                              R"({"record":{"value":"aGk=","tombstone":true}})",
                              R"({"records":[{"value":null}],"records":[{}]})"}) {
    EXPECT_THAT(Ask(Post("Produce", "application/json", unclear)), HasSubstr("invalid_argument"))
        << unclear;
  }
}

}  // namespace
}  // namespace cairn::server
