// request_load kafka|redis ADDRESS TOPIC CONNECTIONS SECONDS [RECORD_BYTES [PER_SECOND]]
// request_load append|overwrite FILE - 1 SECONDS [RECORD_BYTES]
//
// Small requests as from clients that wait for each send: one record (default 100 bytes) at a time
// on each connection, from one thread. The request is Kafka's Produce or Redis's XADD. With
// PER_SECOND, requests are due at that rate, and their time counts from the moment they were due.
// The second form is the floor: pwrite and fdatasync, at the end of a file or over zeros.
//
// Prints requests in a second, and the p50, p99 and p99.9 of their time in microseconds. For
// scripts/bench.
#include <fcntl.h>
#include <sys/epoll.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <print>
#include <string>
#include <vector>

#include "base/strings.h"
#include "kafka/record_batch.h"
#include "load_client.h"
#include "log/records.h"

namespace {

using namespace cairn;  // NOLINT(google-build-using-namespace) a program of one file

constexpr int16_t kVersion = 9;
constexpr uint64_t kLookEvery = 256;
constexpr size_t kZerosBytes = 64 << 20;

struct Load {
  std::string kind;
  std::string place;
  std::string topic;
  size_t connections = 1;
  double seconds = 0;
  size_t record_bytes = 100;
  double per_second = 0;  // 0: as fast as the answers come
};

double Now() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

log::Entry EntryOf(const Load& load) {
  log::BatchBuilder builder;
  builder.Add(std::nullopt, std::string(load.record_bytes, 'x'), 1);
  return log::MakeBatchEntry(builder.Take(), Index(1), Term(1), Offset(0));
}

std::string KafkaRequest(const Load& load) {
  const log::Entry entry = EntryOf(load);
  std::string batch(kafka::kBatchHeaderBytes, '\0');
  kafka::EncodeBatchHeader(entry.header, batch.data());
  batch += entry.body();
  kafka::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = 30'000;
  request.topics.push_back({.name = load.topic, .partitions = {{.records = kafka::Bytes{batch}}}});
  return kafka::FrameOf(request, kVersion);
}

std::string RedisRequest(const Load& load) {
  std::string request = "*5\r\n";
  for (const std::string& word : {std::string("XADD"), load.topic, std::string("*"),
                                  std::string("v"), std::string(load.record_bytes, 'x')}) {
    request += base::StrCat("$", word.size(), "\r\n", word, "\r\n");
  }
  return request;
}

enum class Answer : uint8_t { kPart, kStored, kFailed };

// Only some answers are decoded, or this program would be measured.
Answer TakeKafka(kafka::LoadClient& client, bool decodes) {
  const auto answer = client.Take();
  if (!answer) return Answer::kPart;
  kafka::ProduceResponse response;
  const bool stored = decodes ? kafka::LoadClient::Read(*answer, kVersion, response) &&
                                    response.topics.size() == 1 &&
                                    response.topics[0].partitions[0].error == 0
                              : !answer->empty();
  return stored ? Answer::kStored : Answer::kFailed;
}

// The id of the record is a few bytes, which come in one piece.
Answer TakeRedis(const kafka::LoadClient& client) {
  std::array<char, 256> buffer;
  const ssize_t got = recv(client.socket(), buffer.data(), buffer.size(), 0);
  const bool stored = got > 0 && buffer[0] == '$' && buffer[static_cast<size_t>(got) - 1] == '\n';
  return stored ? Answer::kStored : Answer::kFailed;
}

// The times of the requests; none after an error, which errno names.
std::vector<double> LoadServer(const Load& load) {
  const bool is_redis = load.kind == "redis";
  const std::string request = is_redis ? RedisRequest(load) : KafkaRequest(load);
  std::vector<kafka::LoadClient> clients(load.connections);
  std::vector<size_t> idle;
  const int poll = epoll_create1(EPOLL_CLOEXEC);
  for (size_t i = 0; i < clients.size(); ++i) {
    epoll_event wanted{.events = EPOLLIN, .data = {.u64 = i}};
    if (!clients[i].Connect(load.place) ||
        epoll_ctl(poll, EPOLL_CTL_ADD, clients[i].socket(), &wanted) != 0) {
      return {};
    }
    idle.push_back(i);
  }
  std::vector<double> times;
  std::vector<double> began(clients.size());
  std::vector<epoll_event> ready(clients.size());
  const double start = Now();
  double due = start;
  while (Now() < start + load.seconds) {
    for (; !idle.empty() && due <= Now(); idle.pop_back()) {
      began[idle.back()] = load.per_second > 0 ? due : Now();
      if (load.per_second > 0) due += 1 / load.per_second;
      if (!clients[idle.back()].Send(request)) return {};
    }
    const double pause = idle.empty() ? 0.5 : std::clamp(due - Now(), 0.0, 0.5);
    const timespec timeout{.tv_sec = 0, .tv_nsec = static_cast<int64_t>(pause * 1e9)};
    const int count =
        epoll_pwait2(poll, ready.data(), static_cast<int>(ready.size()), &timeout, nullptr);
    for (int i = 0; i < count; ++i) {
      const size_t number = ready[static_cast<size_t>(i)].data.u64;
      const Answer answer = is_redis ? TakeRedis(clients[number])
                                     : TakeKafka(clients[number], times.size() % kLookEvery == 0);
      if (answer == Answer::kPart) continue;
      if (answer == Answer::kFailed) {
        errno = EPROTO;
        return {};
      }
      times.push_back(Now() - began[number]);
      idle.push_back(number);
    }
  }
  return times;
}

// Writes as many bytes as cairn stores for the record.
std::vector<double> LoadDisk(const Load& load) {
  const std::string bytes(log::kEntryHeaderBytes + EntryOf(load).body().size(), 'x');
  const int file = open(load.place.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  const auto store = [file](std::string_view data, size_t at) {
    return pwrite(file, data.data(), data.size(), static_cast<off_t>(at)) ==
           static_cast<ssize_t>(data.size());
  };
  const bool overwrites = load.kind == "overwrite";
  // In pages: the kernel would write a larger piece of its cache whole.
  const std::string page(4096, '\0');
  for (size_t at = 0; overwrites && at < kZerosBytes; at += page.size()) {
    if (!store(page, at)) return {};
  }
  if (fsync(file) != 0) return {};
  std::vector<double> times;
  const double start = Now();
  for (size_t at = 0; Now() < start + load.seconds; at += bytes.size()) {
    if (overwrites && at + bytes.size() > kZerosBytes) at = 0;
    const double began = Now();
    if (!store(bytes, at) || fdatasync(file) != 0) return {};
    times.push_back(Now() - began);
  }
  return close(file) == 0 && unlink(load.place.c_str()) == 0 ? times : std::vector<double>();
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc < 6 || argc > 8) {
    std::fputs("usage: request_load KIND PLACE TOPIC CONNECTIONS SECONDS [BYTES [PER_SECOND]]\n",
               stderr);
    return 2;
  }
  Load load{.kind = argv[1],
            .place = argv[2],
            .topic = argv[3],
            .connections = static_cast<size_t>(std::stoi(argv[4])),
            .seconds = std::stod(argv[5])};
  if (argc > 6) load.record_bytes = static_cast<size_t>(std::stoi(argv[6]));
  if (argc > 7) load.per_second = std::stod(argv[7]);
  std::vector<double> times =
      load.kind == "kafka" || load.kind == "redis" ? LoadServer(load) : LoadDisk(load);
  if (times.empty()) {
    std::perror("request_load");
    return 1;
  }
  std::ranges::sort(times);
  const auto count = static_cast<double>(times.size());
  const auto at = [&](double part) { return times[static_cast<size_t>(count * part)] * 1e6; };
  std::println("{:.0f} {:.0f} {:.0f} {:.0f}", count / load.seconds, at(0.5), at(0.99), at(0.999));
  return 0;
} catch (const std::exception& error) {
  std::fputs(error.what(), stderr);
  return 1;
}
