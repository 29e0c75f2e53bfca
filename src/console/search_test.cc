// GET /search.json: the matches, and how one answer leads to the next.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "base/status_testing.h"
#include "base/strings.h"
#include "env/raw_client_testing.h"
#include "log/records.h"
#include "server/server_testing.h"

namespace cairn::server {
namespace {

using Json = nlohmann::json;
using testing::HasSubstr;
using testing::IsEmpty;

class SearchTest : public ServerFixture {
 protected:
  Json Search(const std::string& query) {
    env::RawClient client(server_->address());
    client.Send("GET /search.json?" + query +
                " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    const std::string answer = client.ReceiveAll();
    return Json::parse(answer.substr(answer.find("\r\n\r\n") + 4), nullptr, false);
  }

  void Store(int32_t partition, const std::string& key, const std::string& value,
             int64_t timestamp_ms) {
    logapi::v1::ProduceRequest request;
    request.set_topic("orders");
    request.set_partition(partition);
    request.mutable_record()->set_key(key);
    request.mutable_record()->set_value(value);
    request.mutable_record()->set_timestamp_ms(timestamp_ms);
    ASSERT_TRUE(Produce(request).ok());
  }

  // Collects all matches, answer by answer, as "PARTITION:OFFSET".
  std::vector<std::string> SearchAll(const std::string& query, int& answers) {
    std::vector<std::string> found;
    std::string at;
    for (answers = 1;; ++answers) {
      const Json answer = Search(query + at);
      for (const Json& one : answer["records"]) {
        found.push_back(base::StrCat(one["partition"].get<int>(), ":", one["offset"].get<int>()));
      }
      if (answer["done"].get<bool>()) return found;
      at = "&at=" + answer["at"].get<std::string>();
    }
  }
};

TEST_F(SearchTest, FindsRecordsOfAllPartitionsInTheOrderOfTime) {
  ASSERT_TRUE(CreateTopic("orders", 3).ok());
  for (int i = 0; i < 30; ++i) {
    Store(i % 3, "k",
          base::StrCat(R"({"id":)", i, R"(,"city":")", i % 10 == 0 ? "Ulm" : "Bonn", "\"}"),
          1'000 + i);
  }
  int answers = 0;
  EXPECT_THAT(SearchAll("topic=orders&text=ulm", answers),
              testing::ElementsAre("0:0", "1:3", "2:6"));
  EXPECT_EQ(answers, 1);
  EXPECT_THAT(SearchAll("topic=orders&field=id&text=17", answers), testing::ElementsAre("2:5"));
  EXPECT_THAT(SearchAll("topic=orders&text=ulm&partition=1", answers), testing::ElementsAre("1:3"));
  EXPECT_THAT(SearchAll("topic=orders&from_ms=1027&until_ms=1029", answers),
              testing::ElementsAre("0:9", "1:9"));
  const Json all = Search("topic=orders");
  EXPECT_EQ(all["records"].size(), 30u);
  EXPECT_EQ(all["scanned"], 30);
  EXPECT_EQ(all["left"], 0);
  EXPECT_EQ(all["records"][17]["value"], R"({"id":17,"city":"Bonn"})");
}

TEST_F(SearchTest, GoesOnWhereTheLastAnswerEnded) {
  ASSERT_TRUE(CreateTopic("orders", 3).ok());
  for (int i = 0; i < 100; ++i) Store(i % 3, "k", base::StrCat("v", i), 1'000 + i);
  int answers = 0;
  const auto found = SearchAll("topic=orders&limit=7", answers);
  EXPECT_EQ(found.size(), 100u);
  EXPECT_EQ(std::set<std::string>(found.begin(), found.end()).size(), 100u);
  EXPECT_GE(answers, 15);
  const Json first = Search("topic=orders&limit=7");
  EXPECT_EQ(first["scanned"].get<int>() + first["left"].get<int>(), 100);
}

TEST_F(SearchTest, ReturnsTheNewestRecordsOfAllPartitionsFirst) {
  ASSERT_TRUE(CreateTopic("orders", 4).ok());
  std::vector<std::string> expected;
  std::vector<int> next(3);
  for (int i = 0; i < 100; ++i) {
    const int partition = i < 60 ? i % 3 : 0;  // uneven, and one partition stays empty
    Store(partition, i % 40 == 1 ? "SKU-1" : "SKU-17", base::StrCat("v", i), 1'000 + i);
    expected.insert(expected.begin(), base::StrCat(partition, ":", next[partition]++));
  }
  int answers = 0;
  for (const char* limit : {"1", "7", "500"}) {
    EXPECT_EQ(SearchAll(base::StrCat("topic=orders&order=newest&limit=", limit), answers),
              expected);
  }
  EXPECT_THAT(SearchAll("topic=orders&order=newest&key=SKU-1&limit=1", answers),
              testing::ElementsAre("0:41", "2:13", "1:0"));
  EXPECT_THAT(SearchAll("topic=orders&order=newest&key=sku-1", answers), IsEmpty());
  EXPECT_THAT(SearchAll("topic=orders&order=newest&from_ms=1027&until_ms=1029", answers),
              testing::ElementsAre("1:9", "0:9"));
  const Json first = Search("topic=orders&order=newest&limit=7");
  EXPECT_EQ(first["scanned"].get<int>() + first["left"].get<int>(), 100);
  EXPECT_EQ(first["ends"], "0:60,1:20,2:20,3:0");
}

TEST_F(SearchTest, ARecordThatCannotBeSearchedIsAnErrorOfItsPartition) {
  ASSERT_OK(CreateTopic("orders", 3));
  const std::string tagged = std::string("\0\0\0\0\7", 5) + "data";
  Store(0, "k", tagged, 1);
  Store(0, "k", R"({"id":17})", 2);
  Store(1, tagged, "text", 3);
  Store(2, "k", "\x08\x11", 4);
  Store(2, std::string("\0\0\0\0\7\0\0\0", 8), "a 64-bit key", 5);

  const auto failed_partitions = [this](const std::string& query) {
    std::vector<int> partitions;
    const Json answer = Search("topic=orders&" + query);
    for (const Json& error : answer["errors"]) partitions.push_back(error["partition"].get<int>());
    return partitions;
  };
  for (const std::string order : {"&order=oldest", "&order=newest"}) {
    EXPECT_THAT(failed_partitions("field=id&text=17" + order), testing::ElementsAre(0, 1, 2));
    EXPECT_THAT(failed_partitions("text=absent" + order), testing::ElementsAre(0, 1));
    EXPECT_THAT(failed_partitions("key=absent" + order), testing::ElementsAre(1, 2));
    EXPECT_THAT(failed_partitions("limit=50" + order), IsEmpty());
    EXPECT_EQ(Search("topic=orders&field=id&text=17" + order)["records"].size(), 1U);
  }
}

TEST_F(SearchTest, SaysWhatIsWrongWithAQuestion) {
  const std::pair<const char*, const char*> wrong[] = {
      {"text=x", "a topic is required"},
      {"topic=nope", "nope"},
      {"topic=default&partition=1", "partition"},
      {"topic=default&at=0-1", "an earlier answer"},
      {"topic=default&limit=0", "from 1 to 500"},
      {"topic=default&regex=1", "\"regex\"; expected topic, partition"},
  };
  for (const auto& [query, says] : wrong) {
    EXPECT_THAT(Search(query)["error"].get<std::string>(), HasSubstr(says)) << query;
  }
  EXPECT_THAT(Search("topic=default&text=x")["records"], IsEmpty());
}

}  // namespace
}  // namespace cairn::server
