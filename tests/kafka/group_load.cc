// group_load commits|members ADDRESS[,ADDRESS...] COUNT SECONDS
//
// Consumer groups under load, by Kafka's protocol, from one thread. For scripts/bench.
//
//   commits  COUNT groups commit one offset at a time. Prints how many were stored in a second, and
//   the longest time
//            in milliseconds that any of them waited: a client looks for its coordinator again when
//            that dies
//   members  COUNT members, in groups of 100, read the topic "empty" as Kafka's consumers do: two
//   Fetch a second, a
//            heartbeat every three seconds and a commit every five. Prints "joined" when all have
//            their partitions, and at the end how many requests were answered in a second
#include <sys/epoll.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <print>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_split.h"
#include "base/strings.h"
#include "load_client.h"

namespace {

using namespace cairn;         // NOLINT(google-build-using-namespace) a program of one file
using namespace cairn::kafka;  // NOLINT(google-build-using-namespace)
using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

constexpr int kGroupSize = 100;
constexpr int16_t kCommitVersion = 9;
constexpr int16_t kFetchVersion = 12;
constexpr int16_t kBeatVersion = 1;
constexpr auto kCommitEvery = milliseconds(5'000);
constexpr int32_t kFetchWaitMs = 500;

struct Options {
  std::vector<std::string> addresses;
  int count = 0;
  double seconds = 0;
};

// Finds who coordinates the group, and connects to it. Tries for as long as it takes.
void ConnectToCoordinator(const Options& options, const std::string& group, LoadClient& client) {
  FindCoordinatorRequest request;
  request.keys = {group};
  for (size_t turn = 0;; ++turn) {
    FindCoordinatorResponse found;
    if (client.Connect(options.addresses[turn % options.addresses.size()]) &&
        client.Call(request, 4, found) && found.coordinators[0].error == 0 &&
        client.Connect(base::StrCat(found.coordinators[0].host, ":", found.coordinators[0].port))) {
      return;
    }
    std::this_thread::sleep_for(milliseconds(5));
  }
}

std::string CommitFrame(const std::string& group, const std::string& member, int32_t epoch) {
  OffsetCommitRequest request;
  request.group = group;
  request.member = member;
  request.generation = epoch;
  request.topics = {{.name = "empty", .partitions = {{.offset = 0}}}};
  return FrameOf(request, kCommitVersion);
}

bool IsCommitted(std::string_view answer) {
  OffsetCommitResponse response;
  return LoadClient::Read(answer, kCommitVersion, response) && response.topics.size() == 1 &&
         response.topics[0].partitions[0].error == 0;
}

// One connection of many.
class Worker {
 public:
  virtual ~Worker() = default;
  virtual void Begin() = 0;
  virtual void OnAnswer(std::string_view answer) = 0;
  LoadClient client;
};

// Calls whose answer has come until `done` says so.
template <typename Done>
void Serve(const std::vector<std::unique_ptr<Worker>>& workers, int poll, Done done) {
  std::vector<epoll_event> ready(workers.size());
  while (!done()) {
    const int count = epoll_wait(poll, ready.data(), static_cast<int>(ready.size()), 10);
    for (int i = 0; i < count; ++i) {
      Worker& worker = *workers[ready[static_cast<size_t>(i)].data.u64];
      if (const auto answer = worker.client.Take()) worker.OnAnswer(*answer);
    }
  }
}

class Committer final : public Worker {
 public:
  Committer(const Options& options, int poll, size_t number)
      : options_(options), poll_(poll), number_(number), group_(base::StrCat("load-", number)) {}

  void Begin() override {
    Attach();
    since_ = Clock::now();
    client.Send(frame_);
  }
  void OnAnswer(std::string_view answer) override {
    if (IsCommitted(answer)) {
      const auto now = Clock::now();
      longest = std::max(longest, now - since_);
      since_ = now;
      ++committed;
    } else {
      Attach();
    }
    client.Send(frame_);
  }

  uint64_t committed = 0;
  Clock::duration longest{};

 private:
  void Attach() {
    ConnectToCoordinator(options_, group_, client);
    epoll_event wanted{.events = EPOLLIN, .data = {.u64 = number_}};
    epoll_ctl(poll_, EPOLL_CTL_ADD, client.socket(), &wanted);
  }

  const Options& options_;
  const int poll_;
  const size_t number_;
  const std::string group_;
  const std::string frame_ = CommitFrame(group_, "", -1);
  Clock::time_point since_;
};

class Member final : public Worker {
 public:
  Member(const Options& options, int poll, size_t number)
      : options_(options),
        poll_(poll),
        number_(number),
        group_(base::StrCat("members-", number / kGroupSize)),
        id_(base::StrCat("member-", number)) {
    FetchRequest fetch;
    fetch.max_wait_ms = kFetchWaitMs;
    fetch.min_bytes = 1;
    const auto partition = static_cast<int32_t>(number % kGroupSize);
    fetch.topics.push_back(
        {.name = "empty",
         .partitions = {{.partition = partition, .offset = 0, .max_bytes = 1 << 20}}});
    fetch_ = FrameOf(fetch, kFetchVersion);
  }

  void Begin() override {
    ConnectToCoordinator(options_, group_, client);
    epoll_event wanted{.events = EPOLLIN, .data = {.u64 = number_}};
    epoll_ctl(poll_, EPOLL_CTL_ADD, client.socket(), &wanted);
    next_commit_ = Clock::now() + kCommitEvery * (number_ % kGroupSize) / kGroupSize;
    Beat();
  }
  void OnAnswer(std::string_view answer) override {
    ++answered;
    if (waits_for_beat_) OnBeat(answer);
    const auto now = Clock::now();
    if (now >= next_beat_) return Beat();
    if (now >= next_commit_) {
      next_commit_ = now + kCommitEvery;
      client.Send(CommitFrame(group_, id_, epoch_));
      return;
    }
    client.Send(fetch_);
  }
  bool is_settled() const { return is_settled_; }

  uint64_t answered = 0;

 private:
  void Beat() {
    waits_for_beat_ = true;
    ConsumerGroupHeartbeatRequest beat;
    beat.group = group_;
    beat.member = id_;
    beat.member_epoch = epoch_;
    beat.owned = owned_;
    if (epoch_ == 0) {
      beat.rebalance_ms = 60'000;
      beat.topic_names = {{"empty"}};
    }
    client.Send(FrameOf(beat, kBeatVersion));
  }
  void OnBeat(std::string_view answer) {
    waits_for_beat_ = false;
    ConsumerGroupHeartbeatResponse response;
    if (!LoadClient::Read(answer, kBeatVersion, response) || response.error != 0) {
      std::println(stderr, "group_load: a heartbeat failed: {}", response.error);
      std::exit(1);
    }
    epoch_ = response.member_epoch;
    if (response.assignment) owned_ = response.assignment->topics;
    // What it was given it has: the next heartbeat says so, at once.
    is_settled_ = !response.assignment && !owned_.empty();
    next_beat_ =
        response.assignment ? Clock::now() : Clock::now() + milliseconds(response.heartbeat_ms);
  }

  const Options& options_;
  const int poll_;
  const size_t number_;
  const std::string group_;
  const std::string id_;
  std::string fetch_;
  int32_t epoch_ = 0;
  std::vector<AssignedTopic> owned_;
  bool waits_for_beat_ = false;
  bool is_settled_ = false;
  Clock::time_point next_beat_;
  Clock::time_point next_commit_;
};

template <typename Kind>
std::vector<std::unique_ptr<Worker>> Start(const Options& options, int poll) {
  std::vector<std::unique_ptr<Worker>> workers;
  for (int i = 0; i < options.count; ++i) {
    workers.push_back(std::make_unique<Kind>(options, poll, static_cast<size_t>(i)));
    workers.back()->Begin();
  }
  return workers;
}

template <typename Kind, typename Value>
uint64_t Sum(const std::vector<std::unique_ptr<Worker>>& workers, Value value) {
  uint64_t sum = 0;
  for (const auto& worker : workers) sum += static_cast<Kind&>(*worker).*value;
  return sum;
}

}  // namespace

int main(int argc, char** argv) try {
  const std::string what = argc == 5 ? argv[1] : "";
  if (what != "commits" && what != "members") {
    std::fputs("usage: group_load commits|members ADDRESS[,ADDRESS...] COUNT SECONDS\n", stderr);
    return 2;
  }
  const Options options{.addresses = absl::StrSplit(argv[2], ','),
                        .count = std::stoi(argv[3]),
                        .seconds = std::stod(argv[4])};
  const int poll = epoll_create1(EPOLL_CLOEXEC);
  auto begin = Clock::now();
  const auto is_over = [&] {
    return std::chrono::duration<double>(Clock::now() - begin).count() >= options.seconds;
  };
  if (what == "commits") {
    const auto workers = Start<Committer>(options, poll);
    begin = Clock::now();
    Serve(workers, poll, is_over);
    Clock::duration longest{};
    for (const auto& worker : workers) {
      longest = std::max(longest, static_cast<Committer&>(*worker).longest);
    }
    std::println(
        "{:.0f} {}",
        static_cast<double>(Sum<Committer>(workers, &Committer::committed)) / options.seconds,
        std::chrono::duration_cast<milliseconds>(longest).count());
    return 0;
  }
  const auto workers = Start<Member>(options, poll);
  Serve(workers, poll, [&] {
    return std::all_of(workers.begin(), workers.end(), [](const auto& worker) {
      return static_cast<const Member&>(*worker).is_settled();
    });
  });
  std::puts("joined");
  std::fflush(stdout);
  begin = Clock::now();
  const uint64_t before = Sum<Member>(workers, &Member::answered);
  Serve(workers, poll, is_over);
  std::println("{:.0f}", static_cast<double>(Sum<Member>(workers, &Member::answered) - before) /
                             options.seconds);
  return 0;
} catch (const std::exception& error) {
  std::fputs(error.what(), stderr);
  return 1;
}
