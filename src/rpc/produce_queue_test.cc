#include "rpc/produce_queue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "base/error_info.h"
#include "base/outcome.h"
#include "base/status_testing.h"
#include "broker/append_chains.h"

namespace cairn::rpc {
namespace {

using Errors = ProduceQueue::Errors;

absl::Status Overloaded() {
  return base::MakeError(absl::StatusCode::kResourceExhausted, "busy", base::reason::kOverloaded);
}
absl::Status Rejected() {
  return base::MakeError(absl::StatusCode::kFailedPrecondition, "no",
                         base::reason::kUnexpectedOffset);
}
broker::ProduceResult Stored() { return {.base_offset = Offset(), .timestamp_ms = 0}; }

bool EndsUnknown(const absl::Status& status) {
  const auto info = base::GetErrorInfo(status);
  return info && base::HasUnknownOutcome(*info);
}

ProduceQueue::Request RequestFor(uint64_t partition, std::string records = "x") {
  ProduceQueue::Request request{.partition = nullptr, .partition_key = partition, .input = {}};
  request.input.batch.records = std::move(records);
  return request;
}

std::vector<ProduceQueue::Append> TakeAppends(ProduceQueue& queue) {
  std::vector<ProduceQueue::Append> appends;
  while (auto append = queue.TakeAppend()) appends.push_back(*std::move(append));
  return appends;
}

TEST(ProduceQueueTest, RequestsArePipelinedInOneChainForEachPartition) {
  ProduceQueue queue(7);
  for (const uint64_t partition : {1, 2, 1}) queue.Add(RequestFor(partition), Errors::kEndStream);

  const auto appends = TakeAppends(queue);
  ASSERT_EQ(appends.size(), 3u);
  EXPECT_EQ(appends[0].input.batch.chain.predecessor, 0u);
  EXPECT_EQ(appends[1].input.batch.chain.predecessor, 0u);
  EXPECT_EQ(appends[2].input.batch.chain.predecessor, appends[0].input.batch.chain.number);
}

TEST(ProduceQueueTest, AnOverloadPausesTheStreamAndKeepsItsMemory) {
  ProduceQueue queue(7);
  ProduceQueue::Request request = RequestFor(1, "records");
  request.memory = std::make_shared<int>();
  const std::weak_ptr<void> memory = request.memory;
  queue.Add(std::move(request), Errors::kEndStream);
  queue.Answer(TakeAppends(queue).at(0).sequence, Overloaded());

  EXPECT_OK(queue.failure());
  EXPECT_FALSE(queue.wants_request());
  EXPECT_FALSE(memory.expired());
  EXPECT_TRUE(TakeAppends(queue).empty());
  ASSERT_TRUE(queue.TakePause().has_value());

  queue.Resume();
  const auto again = TakeAppends(queue);
  EXPECT_EQ(again.at(0).input.batch.records, "records");
  queue.Answer(again[0].sequence, Stored());
  EXPECT_TRUE(memory.expired());
  EXPECT_TRUE(queue.TakeResponse().has_value());
  EXPECT_TRUE(queue.wants_request());
}

TEST(ProduceQueueTest, ARequestThatNeverFitsFailsInTheEnd) {
  ProduceQueue queue(7);
  queue.Add(RequestFor(1), Errors::kEndStream);
  int64_t paused_ns = 0;
  while (queue.failure().ok() && paused_ns < 2 * kMaxOverloadPauseNs) {
    queue.Answer(TakeAppends(queue).at(0).sequence, Overloaded());
    paused_ns += queue.TakePause().value_or(0);
    queue.Resume();
  }
  EXPECT_EQ(queue.failure(), Overloaded());
  EXPECT_GE(paused_ns, kMaxOverloadPauseNs);
}

TEST(ProduceQueueTest, AnErrorInBandIsAResponse) {
  ProduceQueue queue(7);
  queue.Add(RequestFor(1), Errors::kInBand);
  queue.Answer(TakeAppends(queue).at(0).sequence, Overloaded());
  const auto response = queue.TakeResponse();
  EXPECT_EQ(response.value_or(Stored()).status(), Overloaded());
  EXPECT_TRUE(queue.wants_request());

  queue.Add(RequestFor(1), Errors::kInBand);
  queue.Answer(TakeAppends(queue).at(0).sequence, absl::UnavailableError("the link is lost"));
  EXPECT_TRUE(EndsUnknown(queue.TakeResponse().value_or(Stored()).status()));
}

TEST(ProduceQueueTest, ALostConnectionToTheLeaderHasAnUnknownOutcome) {
  ProduceQueue queue(7);
  queue.Add(RequestFor(1), Errors::kEndStream);
  queue.Answer(TakeAppends(queue).at(0).sequence, absl::UnavailableError("connection reset"));
  EXPECT_TRUE(EndsUnknown(queue.failure())) << queue.failure();
}

// One stream and the leaders of two partitions, whose answers interleave at random.
class StreamModel {
 public:
  StreamModel(uint32_t seed, bool has_chains) : random_(seed), has_chains_(has_chains) {}

  // Until all requests are answered, or the stream fails.
  void Run() {
    while (queue_.failure().ok() && responses_.size() < kRequests) {
      if (sent_.size() < kRequests && queue_.wants_request() && Chance(2)) Send();
      for (const ProduceQueue::Append& append : TakeAppends(queue_)) Place(append);
      if (auto& answers = answers_[random_() % 2]; !answers.empty() && Chance(3)) {
        queue_.Answer(answers.front().first, answers.front().second);
        answers.pop_front();
      }
      if (queue_.TakePause()) queue_.Resume();
      while (const auto response = queue_.TakeResponse()) responses_.push_back(response->ok());
    }
  }

  void Check() const {
    std::vector<size_t> copies(sent_.size());
    for (const std::vector<size_t>& log : logs_) {
      for (const size_t request : log) ++copies[request];
      EXPECT_TRUE(std::ranges::is_sorted(log));
    }
    EXPECT_LE(std::ranges::max(copies), 1u);
    for (size_t i = 0; i < responses_.size(); ++i) EXPECT_EQ(copies[i], responses_[i] ? 1u : 0u);
    if (queue_.failure().ok()) return;

    EXPECT_FALSE(base::HasReason(queue_.failure(), base::reason::kOverloaded));
    if (EndsUnknown(queue_.failure())) {
      EXPECT_FALSE(has_chains_) << queue_.failure();
      return;
    }
    const size_t failed = responses_.size();
    for (size_t i = failed; i < sent_.size(); ++i) {
      EXPECT_TRUE(sent_[i] != sent_[failed] || copies[i] == 0) << i << " is after " << failed;
    }
  }

 private:
  static constexpr size_t kRequests = 200;

  bool Chance(uint32_t one_in) { return random_() % one_in == 0; }

  void Send() {
    sent_.push_back(random_() % 2);
    const Errors errors = Chance(20) ? Errors::kInBand : Errors::kEndStream;
    if (Chance(500)) return queue_.Add(Rejected(), errors);
    queue_.Add(RequestFor(sent_.back()), errors);
  }

  void Place(const ProduceQueue::Append& append) {
    const size_t partition = sent_[append.sequence];
    broker::AppendChains& chains = chains_[partition];
    if (Chance(100)) chains.Clear();
    absl::Status status = has_chains_ ? chains.Check(append.input.batch.chain) : absl::OkStatus();
    if (Chance(40)) status = Overloaded();
    if (status.ok() && Chance(300)) status = Rejected();
    if (!status.ok()) {
      answers_[partition].emplace_back(append.sequence, status);
      return;
    }

    chains.Note(append.input.batch.chain, 0);
    logs_[partition].push_back(append.sequence);
    answers_[partition].emplace_back(append.sequence, Stored());
  }

  std::mt19937 random_;
  const bool has_chains_;
  ProduceQueue queue_{7};
  std::vector<size_t> sent_;     // the partition of each request
  std::vector<bool> responses_;  // whether each is a success
  broker::AppendChains chains_[2];
  std::vector<size_t> logs_[2];
  std::deque<std::pair<uint64_t, ProduceQueue::Result>> answers_[2];
};

TEST(ProduceQueueTest, NothingIsStoredTwiceOutOfOrderOrAfterADefiniteRejection) {
  for (uint32_t seed = 0; seed < 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    StreamModel model(seed, /*has_chains=*/true);
    model.Run();
    model.Check();
  }
}

TEST(ProduceQueueTest, TheStatusIsTrueWithALeaderThatKnowsNoChains) {
  for (uint32_t seed = 0; seed < 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    StreamModel model(seed, /*has_chains=*/false);
    model.Run();
    model.Check();
  }
}

}  // namespace
}  // namespace cairn::rpc
