#include "cluster/archive/topic_list_writer.h"

#include <gtest/gtest.h>
#include <malloc.h>

#include <numeric>
#include <optional>
#include <string>
#include <utility>

#include "archive/deleted_topics.h"
#include "archive/object_names.h"
#include "base/status_testing.h"
#include "cluster/archive/topic_registrar.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_object_store.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kSecondNs = 1'000'000'000;

size_t HeapBytes() {
  const struct mallinfo2 heap = mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

class TopicListWriterTest : public testing::Test {
 protected:
  // The metadata with one more topic.
  void AddTopic(const std::string& name, const std::string& restored_from = "") {
    auto next = std::make_shared<MetadataView>(*view_);
    const uint64_t number = next->metadata.next_topic.value();
    next->metadata.topics.Set(TopicNumber(number), {.number = TopicNumber(number),
                                                    .name = name,
                                                    .id = base::Uuid::FromRandom(number, 1),
                                                    .partitions = {{}, {}},
                                                    .restored_from = restored_from});
    next->metadata.next_topic = TopicNumber(number + 1);
    view_ = std::move(next);
  }
  void DeleteTopic(uint64_t number) {
    auto next = std::make_shared<MetadataView>(*view_);
    next->metadata.topics.erase(TopicNumber(number));
    view_ = std::move(next);
  }
  std::shared_ptr<TopicRegistrar> RegistrarWith(const std::shared_ptr<const MetadataView>& view) {
    return std::make_shared<TopicRegistrar>(
        TopicRegistrar::Dependencies{&store_, &clock_, [&view] { return view; }});
  }
  absl::Status Register(TopicRegistrar& registrar, uint64_t number) {
    absl::Status result = absl::UnknownError("no response");
    registrar.Register(base::Uuid::FromRandom(number, 1),
                       [&](const auto& status) { result = status; });
    executor_.RunFor(kSecondNs / 10);
    return result;
  }
  void PassAWeek() { clock_.SetWallMs(clock_.WallMs() + 7 * 86'400'000LL); }
  void PollFor(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      writer_->Poll();
      if (!peak_heap_bytes_) {
        executor_.RunFor(kSecondNs);
        continue;
      }
      // Short steps see the memory of the requests that are under way.
      for (int step = 0; step < 100; ++step) {
        peak_heap_bytes_ = std::max(*peak_heap_bytes_, HeapBytes());
        executor_.RunFor(kSecondNs / 100);
      }
    }
  }
  archive::StoredTopicList Stored() {
    archive::StoredTopicList stored;
    archive::FindTopicList(store_, view_->metadata.cluster_id, [&](auto found) {
      ASSERT_TRUE(found.ok()) << found.status();
      stored = *std::move(found);
    });
    executor_.RunFor(kSecondNs);
    return stored;
  }

  // The sizes of the objects whose names contain `part`.
  std::vector<size_t> Sizes(std::string_view part) const {
    std::vector<size_t> sizes;
    for (const auto& [name, content] : store_.Objects()) {
      if (name.contains(part)) sizes.push_back(content.size());
    }
    return sizes;
  }
  size_t DeletedTopics() const { return Sizes("/deleted/").size(); }
  size_t StoredBytes() const {
    const std::vector<size_t> sizes = Sizes("");
    return std::accumulate(sizes.begin(), sizes.end(), size_t{0});
  }
  // Creates and deletes topics, and waits until the writer has handled them.
  void Churn(uint64_t topics) {
    const uint64_t first = view_->metadata.next_topic.value();
    for (uint64_t i = 0; i < topics; ++i) AddTopic("job" + std::to_string(first + i));
    PollFor(61);
    for (uint64_t i = 0; i < topics; ++i) DeleteTopic(first + i);
    PollFor(130);
  }

  bool HasFailed() const {
    return std::ranges::any_of(duties_->Rows(),
                               [](const auto& row) { return row.error_age_ms.has_value(); });
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::SimObjectStore store_{executor_};
  std::shared_ptr<const MetadataView> view_ = std::make_shared<MetadataView>(
      MetadataView{.metadata = {.cluster_id = base::Uuid::FromRandom(7, 7)}, .applied = {}});
  bool leads_ = true;
  std::optional<size_t> peak_heap_bytes_;  // measured while it is set
  const std::shared_ptr<telemetry::DutyTable> duties_ =
      std::make_shared<telemetry::DutyTable>(clock_);
  const std::shared_ptr<TopicListWriter> writer_ = std::make_shared<TopicListWriter>(
      TopicListWriter::Dependencies{.store = &store_,
                                    .clock = &clock_,
                                    .metadata = [this] { return leads_ ? view_ : nullptr; },
                                    .confirm = [this](auto done) { done(view_); },
                                    .duties = duties_});
};

TEST_F(TopicListWriterTest, WritesALostListAgainAtAFlushOrWithinTenMinutes) {
  const auto lose_all = [this] {
    for (const auto& [name, content] : store_.Objects())
      store_.Delete(name, [](const absl::Status& status) { EXPECT_OK(status); });
    executor_.RunFor(kSecondNs);
    EXPECT_EQ(Stored().number, 0);
  };
  AddTopic("orders");
  PollFor(700);
  EXPECT_EQ(Stored().number, 1);

  lose_all();
  PollFor(601);
  EXPECT_NE(Stored().list.Find("orders"), nullptr);

  lose_all();
  writer_->Flush();
  PollFor(1);
  EXPECT_NE(Stored().list.Find("orders"), nullptr);
  EXPECT_FALSE(HasFailed());
}

TEST_F(TopicListWriterTest, WritesTheListWhenItHasChangedAtMostOnceAMinute) {
  AddTopic("orders");
  PollFor(1);
  EXPECT_EQ(Stored().number, 1);
  EXPECT_EQ(Stored().list.Find("orders")->folder(), "orders~1");
  EXPECT_EQ(Stored().list.Find("orders")->partition_count, 2);

  AddTopic("logs");
  AddTopic("events");
  PollFor(30);
  EXPECT_EQ(Stored().number, 1);
  PollFor(30);
  EXPECT_EQ(Stored().number, 2);
  EXPECT_NE(Stored().list.Find("events"), nullptr);

  // The same topics in other metadata.
  view_ = std::make_shared<MetadataView>(*view_);
  PollFor(200);
  EXPECT_EQ(Stored().number, 2);
  EXPECT_FALSE(HasFailed());
}

TEST_F(TopicListWriterTest, AFlushDoesNotWaitForTheMinute) {
  AddTopic("orders");
  PollFor(1);
  AddTopic("logs");
  writer_->Flush();
  AddTopic("events");
  writer_->Flush();  // while the first write is under way
  PollFor(2);
  EXPECT_NE(Stored().list.Find("logs"), nullptr);
  EXPECT_NE(Stored().list.Find("events"), nullptr);
}

TEST_F(TopicListWriterTest, GoesOnBehindWhatAnotherControllerWrote) {
  AddTopic("orders");
  PollFor(1);
  archive::StoredTopicList others = Stored();
  others.number = 2;
  others.list.Update({{.name = "lost", .id = base::Uuid::FromRandom(9, 9), .partition_count = 1}},
                     archive::TopicList::Given::kSome, 1);
  archive::PutTopicList(store_, view_->metadata.cluster_id, others, 1, [](const auto&) {});
  AddTopic("logs");
  PollFor(120);
  EXPECT_EQ(Stored().number, 3);
  EXPECT_FALSE(Stored().list.Find("lost")->deleted_ms.has_value()) << "nobody has deleted it";
  EXPECT_NE(Stored().list.Find("logs"), nullptr);
}

TEST_F(TopicListWriterTest, ATopicThatOlderMetadataLacksIsNotDeleted) {
  AddTopic("orders");
  const auto older = view_;
  AddTopic("logs");
  PollFor(1);
  view_ = older;
  PollFor(120);
  EXPECT_FALSE(Stored().list.Find("logs")->deleted_ms.has_value());
}

TEST_F(TopicListWriterTest, RemovesWhatWasDeletedAWeekAgo) {
  AddTopic("orders");
  AddTopic("logs");
  PollFor(1);
  const base::Uuid cluster = view_->metadata.cluster_id;
  constexpr size_t kObjects = 1'250;  // more than are removed at a time
  for (size_t i = 0; i < kObjects; ++i) {
    for (const char* topic : {"orders~1", "logs~2", "orders~11"}) {
      store_.Put(
          archive::ObjectName(archive::ChainFolder(cluster, topic, PartitionId(1)), Offset(i)), {},
          env::PutMode::kCreate, [](const auto&) {});
    }
  }
  DeleteTopic(1);
  constexpr int64_t kDayMs = 86'400'000;
  PollFor(70);
  clock_.SetWallMs(clock_.WallMs() + 6 * kDayMs);
  PollFor(70);
  EXPECT_EQ(Sizes("/topics/").size(), 3 * kObjects);
  EXPECT_EQ(DeletedTopics(), 1);

  clock_.SetWallMs(clock_.WallMs() + kDayMs);
  PollFor(70);
  EXPECT_EQ(Stored().list.Find("orders"), nullptr);
  EXPECT_EQ(store_.Objects().size(), 2 * kObjects + Stored().number);
  EXPECT_FALSE(HasFailed());
}

TEST_F(TopicListWriterTest, ATopicThatLivesBetweenTwoWritesIsListedAsDeleted) {
  AddTopic("orders");
  PollFor(1);
  AddTopic("scratch");
  EXPECT_EQ(Register(*RegistrarWith(view_), 2), absl::OkStatus());
  DeleteTopic(2);
  PollFor(70);
  ASSERT_NE(Stored().list.Find("scratch"), nullptr);
  EXPECT_TRUE(Stored().list.Find("scratch")->deleted_ms.has_value());
}

TEST_F(TopicListWriterTest, OutdatedMetadataDoesNotListADeletedTopic) {
  AddTopic("scratch");
  const auto outdated = view_;
  DeleteTopic(1);
  PollFor(1);
  EXPECT_TRUE(absl::IsUnavailable(Register(*RegistrarWith(outdated), 1)));
  EXPECT_EQ(Stored().list.Find("scratch"), nullptr);
}

TEST_F(TopicListWriterTest, RacingLeadersWriteOneList) {
  AddTopic("orders");
  RegistrarWith(view_)->Register(base::Uuid::FromRandom(1, 1), [](const auto&) {});
  EXPECT_EQ(Register(*RegistrarWith(view_), 1), absl::OkStatus());
  EXPECT_EQ(Stored().number, 1);
}

TEST_F(TopicListWriterTest, AStreamOfNewTopicsIsThrottled) {
  const auto registrar = RegistrarWith(view_);
  for (uint64_t number = 1; number <= 11; ++number) {
    AddTopic("t" + std::to_string(number));
    EXPECT_EQ(Register(*registrar, number), absl::OkStatus());
  }
  EXPECT_FALSE(registrar->IsThrottled(base::Uuid::FromRandom(11, 1)));
  EXPECT_TRUE(registrar->IsThrottled(base::Uuid::FromRandom(12, 1)));
  executor_.RunFor(10 * kSecondNs);
  EXPECT_FALSE(registrar->IsThrottled(base::Uuid::FromRandom(12, 1)));
}

TEST_F(TopicListWriterTest, ForgetsManyDeletedTopicsAtOnceButOnlyAfterTheirObjects) {
  constexpr uint64_t kTopics = 1'100;
  for (uint64_t i = 1; i <= kTopics; ++i) AddTopic("t" + std::to_string(i));
  PollFor(1);
  for (const archive::ArchivedTopic& topic : Stored().list.topics) {
    store_.Put(archive::TopicFolder(view_->metadata.cluster_id, topic.folder()) + "0/0", {},
               env::PutMode::kCreate, [](const auto&) {});
    DeleteTopic(topic.number);
  }
  PollFor(70);
  store_.SetDeleteFailure(absl::PermissionDeniedError("AccessDenied"));
  PassAWeek();
  PollFor(70);
  EXPECT_EQ(DeletedTopics(), kTopics);
  EXPECT_TRUE(HasFailed());
  store_.SetDeleteFailure(absl::OkStatus());
  executor_.RunFor(3'600 * kSecondNs);
  PollFor(70);
  EXPECT_TRUE(Stored().list.topics.empty());
  EXPECT_EQ(store_.Objects().size(), Stored().number);
}

TEST_F(TopicListWriterTest, KeepsTheObjectsOfATopicThatWasRestoredSinceTheLastList) {
  AddTopic("orders");
  PollFor(1);
  const std::string folder = archive::TopicFolder(view_->metadata.cluster_id, "orders~1");
  store_.Put(folder + "0/0", {}, env::PutMode::kCreate, [](const auto&) {});
  DeleteTopic(1);
  PollFor(70);
  AddTopic("restored", folder);
  PassAWeek();
  PollFor(130);
  EXPECT_TRUE(store_.Objects().contains(folder + "0/0"));
}

TEST_F(TopicListWriterTest, KeepsEveryOriginOfATopicThatWasRestoredTwice) {
  const base::Uuid cluster = view_->metadata.cluster_id;
  std::string origin;
  for (uint64_t number = 1; number <= 3; ++number) {
    AddTopic("orders", origin);
    if (number > 1) DeleteTopic(number - 1);
    PollFor(130);
    origin = archive::TopicFolder(cluster, Stored().list.Find("orders")->folder());
    store_.Put(origin + "0/0", {}, env::PutMode::kCreate, [](const auto&) {});
  }
  PassAWeek();
  PollFor(300);
  EXPECT_EQ(Sizes("/topics/").size(), 3);

  DeleteTopic(3);
  PollFor(130);
  EXPECT_EQ(Sizes("/topics/").size(), 3) << "the last one can still be restored";
  PassAWeek();
  PollFor(400);
  EXPECT_EQ(Sizes("/topics/").size(), 0);
  EXPECT_EQ(DeletedTopics(), 0);
  EXPECT_TRUE(Stored().list.topics.empty());
}

TEST_F(TopicListWriterTest, TheCostOfAChangeDoesNotGrowWithTheDeletedTopics) {
  AddTopic("orders");
  const auto cost_after = [this](uint64_t deleted) {
    while (DeletedTopics() < deleted) Churn(1'000);
    for (int i = 0; i < 4; ++i) Churn(1);  // until the large lists are emptied
    const size_t before = StoredBytes();
    Churn(1);
    EXPECT_EQ(Stored().list.topics.size(), 1) << "all that the writer holds in memory";
    RecordProperty("bytes_after_" + std::to_string(deleted),
                   static_cast<int>(StoredBytes() - before));
    return StoredBytes() - before;
  };
  const size_t few = cost_after(1'000);
  const size_t many = cost_after(10'000);
  EXPECT_LT(few, 2'000);
  EXPECT_LT(many, few + few / 10);
}

TEST_F(TopicListWriterTest, TheMemoryForAChangeDoesNotGrowWithTheDeletedTopics) {
  AddTopic("orders");
  const auto peak_after = [this](uint64_t deleted) {
    while (DeletedTopics() < deleted) Churn(1'000);
    for (int i = 0; i < 4; ++i) Churn(1);

    const size_t before = HeapBytes();
    peak_heap_bytes_ = before;
    Churn(1);
    const size_t peak = *std::exchange(peak_heap_bytes_, std::nullopt) - before;
    RecordProperty("heap_bytes_after_" + std::to_string(deleted), static_cast<int>(peak));
    return peak;
  };
  const size_t few = peak_after(1'000);
  const size_t many = peak_after(10'000);
  // Each further topic would take at least its name and its ID.
  EXPECT_LT(many, few + size_t{9'000} * 16);
}

TEST_F(TopicListWriterTest, APausedWriterCannotTakeTheNameOfAnEmptiedList) {
  AddTopic("orders");
  PollFor(1);
  archive::StoredTopicList paused = Stored();
  for (int i = 0; i < 5; ++i) Churn(1);
  ASSERT_EQ(Sizes("/metadata/").at(paused.number), 0);

  ++paused.number;
  absl::Status put;
  archive::PutTopicList(store_, view_->metadata.cluster_id, paused, 1,
                        [&put](const auto& result) { put = result.status(); });
  executor_.RunFor(kSecondNs);
  EXPECT_TRUE(absl::IsAlreadyExists(put)) << put;
}

TEST_F(TopicListWriterTest, KeepsDeletedTopicsListedWhileANodeOfAnOlderReleaseRemains) {
  auto mixed = std::make_shared<MetadataView>(*view_);
  mixed->metadata.nodes[NodeId(1)] = {.id = NodeId(1), .description = {.version = "0.6.0"}};
  view_ = std::move(mixed);
  Churn(1);
  EXPECT_EQ(Stored().list.topics.size(), 1);
  EXPECT_EQ(DeletedTopics(), 0);
}

TEST_F(TopicListWriterTest, WritesAnUnchangedListOnceADay) {
  AddTopic("orders");
  PollFor(61);
  clock_.SetWallMs(clock_.WallMs() + 86'400'000);
  PollFor(200);
  EXPECT_EQ(Stored().number, 2);
}

TEST_F(TopicListWriterTest, ContinuesAfterAnOfflineListAndLosesNoneOfItsTopics) {
  AddTopic("orders");
  AddTopic("old");
  PollFor(1);
  leads_ = false;
  PollFor(61);
  store_.SetOffline(true);
  DeleteTopic(2);
  AddTopic("new");
  leads_ = true;
  PollFor(5);
  EXPECT_OK(Register(*RegistrarWith(view_), 3));
  EXPECT_EQ(Stored().list.unread_list, 1);
  EXPECT_TRUE(HasFailed());

  store_.SetOffline(false);
  PollFor(200);
  EXPECT_EQ(Stored().list.unread_list, 0);
  EXPECT_EQ(DeletedTopics(), 1);
}

TEST_F(TopicListWriterTest, WhoIsNotTheControllerWritesNothing) {
  leads_ = false;
  AddTopic("orders");
  PollFor(3);
  EXPECT_EQ(Stored().number, 0);
}

TEST_F(TopicListWriterTest, TriesAgainWhenTheStoreIsAway) {
  AddTopic("orders");
  store_.SetFailure(absl::UnavailableError("no route"));
  PollFor(2);
  EXPECT_TRUE(HasFailed());
  store_.SetFailure(absl::OkStatus());
  PollFor(60);
  EXPECT_EQ(Stored().number, 1);
}

}  // namespace
}  // namespace cairn::cluster
