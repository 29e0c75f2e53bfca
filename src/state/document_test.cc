#include "state/document.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/printable.h"
#include "base/strings.h"

namespace cairn::state {
namespace {

std::string ErrorOf(std::string_view text) {
  return std::string(ReadDocument(text, ConfigCheck::kValidate).status().message());
}

TEST(DocumentTest, WritesWhatItHasRead) {
  const std::string text = R"(format: 2
partial: [topics, offsets]
topics:
  "no":
    partitions: 3
    replication_factor: 1
    configs:
      cleanup.policy: ""
      max_record_bytes: 5000000
      retention.bytes: "0B"
      retention.ms: -1
users:
  shop: {}
acls:
  - {principal: "User:shop", allow: read, resource: topic, prefix: shop-}
  - {principal: "User:shop", deny: all, resource: group, name: "*", host: "10.0.0.0/8"}
quotas:
  - {user: "", producer_byte_rate: 1234567890123, request_percentage: 0.1}
groups: {}
offsets:
  billing:
    "no":
      0: 60
      2: {offset: 9223372036854775807, metadata: note}
topic_ids:
  "no": a
log_ends:
  a: [100, 0, 7]
)";
  const auto read = ReadDocument(text, ConfigCheck::kValidate);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(WriteDocument(*read), text);
}

TEST(DocumentTest, KeepsAnyNameAsText) {
  Document document;
  auto& groups = document.state.offsets.emplace();
  for (const std::string& name : std::vector<std::string>{
           "null", "~", "<<", "*a", "a: b # c", "x\nacls: []", " a ", "\x1b[2J\x7f", "\\\"",
           "\u0085\u00a0\u2028\ufeff\uffff", "\U0001f600", "010", std::string(5000, 'g')}) {
    groups[name][{"t", 0}] = {1, name.substr(0, 100) + '\0'};
  }
  const std::string text = WriteDocument(document);
  EXPECT_EQ(base::EscapeControlCharacters(text), text);
  const auto read = ReadDocument(text, ConfigCheck::kValidate);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_TRUE(read->state == document.state) << WriteDocument(*read);
}

TEST(DocumentTest, AcceptsAnchorsListsAndAnyLetterCase) {
  const auto read = ReadDocument(R"(---
Topics:
  a: &usual {Partitions: 010, Replication-Factor: 3, configs: {cleanup.policy: [compact, delete]}}
  b: {Partitions: 2, <<: *usual}
ACLs:
  - {principal: "User:ops", allow: [DESCRIBE, AlterConfigs], resource: Cluster}
...
)",
                                 ConfigCheck::kValidate);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->state.topics->at("a").partitions, 10);
  EXPECT_EQ(read->state.topics->at("b"),
            (TopicState{2, 3, {{"cleanup.policy", "compact,delete"}}}));
  EXPECT_EQ(read->state.acls->size(), 2);
  EXPECT_FALSE(read->state.users);
}

TEST(DocumentTest, AcceptsUnitsAndWritesUnambiguousNumbers) {
  const auto read = ReadDocument(R"(
topics:
  a: {configs: {retention.ms: 7d, retention.bytes: -1, segment.bytes: 64MiB}}
quotas:
  - {user: a, producer_byte_rate: 10MB/s, request_percentage: 1.1250}
)",
                                 ConfigCheck::kValidate);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->state.topics->at("a").configs, (Configs{{"retention.bytes", "-1"},
                                                          {"retention.ms", "604800000"},
                                                          {"segment.bytes", "67108864"}}));
  EXPECT_THAT(WriteDocument(*read),
              testing::HasSubstr("producer_byte_rate: 10000000, request_percentage: 1.1250}"));
}

TEST(DocumentTest, NamesTheLineAndTheCauseOfAnError) {
  const std::pair<const char*, const char*> cases[] = {
      {"# nothing\n", "line 1: the document is empty"},
      {"schemas: {}\nformat: 3\n", "line 2: this format requires a newer"},
      {"topics:\n  a:\n    partition: 3\n", "line 3: unknown key partition"},
      {"topics:\n  a:\n  a:\n", "line 3: a appears twice"},
      {"topics:\n\ta: {}\n", "line 2: indent with spaces"},
      {"topics:\u00a0{}\n", "line 1: replace the no-break space"},
      {"topics:\n  - a\n", "line 1: topics must be a mapping"},
      {"topics:\n  a: {partitions: 1.5}\n", "line 2: partitions must be a whole number"},
      {"topics:\n  a:\n    configs:\n      retention.ms: 1M\n", "line 4: \"1M\" is ambiguous"},
      {"topics:\n  a: {configs: {retention.ms: 30}}\n", "line 2: retention.ms: 30 needs a unit"},
      {"format: 2\ntopics: {a: {configs: {retention.bytes: [9]}}}", "line 2: retention.bytes: 9"},
      {"partial: [topic]\n", "line 1: this must be the name of a section"},
      {"quotas:\n- {user: a, connections: 1.000}\n", "line 2: \"1.000\" is ambiguous"},
      {"topics:\n  __groups: {}\n", "line 2: __groups is an internal topic"},
      {"topics: {}\nacls:\n", "line 2: acls has no value"},
      {"topics: {}\n---\nacls: []\n", "line 3: the file must contain a single"},
      {"users:\n  m\xfcller: {}\n", "line 2: this is not Unicode"},
      {"users:\n  a:\n    SCRAM-SHA-256: {iterations: 4096}\n", "line 3: salt is missing"},
      {"acls:\n- name: *\n", "line 2: put * in quotes"},
      {"acls:\n- name: \"a\n", "line 2: illegal EOF"},
      {"acls:\n- {principal: 'User:a', resource: topic, name: a}", "line 2: specify either allow"},
      {"quotas:\n- user: a\n  stored_bytes: 5\n", "line 3: stored_bytes applies only to topics"},
      {"groups:\n  g: {color: 1}\n", "line 2: unknown group setting"},
      {"offsets:\n  g:\n    t: {0: -1}\n", "line 3: 0 must be a whole number"},
      {"topics: &a {b: *a}\n", "line 1: an alias cannot be part"},
  };
  for (const auto& [text, error] : cases) EXPECT_THAT(ErrorOf(text), testing::StartsWith(error));
}

TEST(DocumentTest, BoundsNestingAndAliases) {
  EXPECT_THAT(ErrorOf(std::string(10'000, '[')), testing::HasSubstr("nested too deeply"));
  EXPECT_THAT(ErrorOf("[" + std::string(2 << 20, '\n')), testing::HasSubstr("exceeds 1 MiB"));
  std::string text = "a0: &a0 " + std::string(1000, 'x') + "\n";
  for (int i = 1; i < 12; ++i) {
    text += base::StrCat("a", i, ": &a", i, " [x");
    for (int copy = 0; copy < 10; ++copy) text += base::StrCat(", *a", i - 1);
    text += "]\n";
  }
  EXPECT_THAT(ErrorOf(text), testing::HasSubstr("aliases expand to too much data"));
}

}  // namespace
}  // namespace cairn::state
