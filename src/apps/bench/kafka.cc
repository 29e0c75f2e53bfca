#include "apps/bench/kafka.h"

#include <unistd.h>

#include <chrono>
#include <functional>
#include <iostream>
#include <memory>
#include <utility>

#include "apps/bench/kafka_client.h"
#include "apps/interrupt.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

constexpr int kPollMs = 100;
constexpr double kAnswerSeconds = 60;
constexpr int kWhyBytes = 512;
constexpr char kAsTheBroker[] =
    "as configured on the broker; cairn always syncs before acknowledging";
constexpr uint64_t kRecordsToRead = 5'000'000;
// Every so many records the clock is looked at, and the time of one is taken.
constexpr uint64_t kSampleEvery = 64;

using TopicHandle = KafkaOwned<rd_kafka_topic_t, rd_kafka_topic_destroy>;

uint64_t NowNs() {
  return static_cast<uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
}

// What became of the records of one producer; its poll thread is that of the command.
struct Delivered {
  uint64_t records = 0;
  client::Histogram latency;
  rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
};

void OnDelivery(rd_kafka_t* /*client*/, const rd_kafka_message_t* message, void* opaque) {
  auto& delivered = *static_cast<Delivered*>(opaque);
  if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
    delivered.error = message->err;
    return;
  }
  ++delivered.records;
  const auto sent_ns = reinterpret_cast<uint64_t>(message->_private);
  if (sent_ns != 0) delivered.latency.Add(NowNs() - sent_ns);
}

// The topic of a run: created at the beginning when the flags name none, deleted at the end.
class KafkaTopic {
 public:
  static absl::StatusOr<std::unique_ptr<KafkaTopic>> Open(rd_kafka_t* client,
                                                          const BenchFlags& flags) {
    if (!flags.topic.empty()) {
      return std::unique_ptr<KafkaTopic>(new KafkaTopic(client, flags.topic, false));
    }
    std::string name = base::StrCat("bench-", getpid(), "-", NowNs());
    char why[kWhyBytes];
    const KafkaOwned<rd_kafka_NewTopic_t, rd_kafka_NewTopic_destroy> wanted(
        rd_kafka_NewTopic_new(name.c_str(), flags.partitions, -1, why, sizeof(why)));
    if (wanted == nullptr) return absl::InvalidArgumentError(why);
    CAIRN_RETURN_IF_ERROR(Ask(client, [&](rd_kafka_queue_t* queue) {
      rd_kafka_NewTopic_t* topics[] = {wanted.get()};
      rd_kafka_CreateTopics(client, topics, 1, nullptr, queue);
    }));
    return std::unique_ptr<KafkaTopic>(new KafkaTopic(client, std::move(name), !flags.keep));
  }

  ~KafkaTopic() {
    if (!remove_) return;
    const KafkaOwned<rd_kafka_DeleteTopic_t, rd_kafka_DeleteTopic_destroy> unwanted(
        rd_kafka_DeleteTopic_new(name_.c_str()));
    const absl::Status deleted = Ask(client_, [&](rd_kafka_queue_t* queue) {
      rd_kafka_DeleteTopic_t* topics[] = {unwanted.get()};
      rd_kafka_DeleteTopics(client_, topics, 1, nullptr, queue);
    });
    if (!deleted.ok()) {
      std::cerr << "cairn bench: could not delete topic '" << name_ << "': " << deleted.message()
                << '\n';
    }
  }

  const std::string& name() const { return name_; }

 private:
  KafkaTopic(rd_kafka_t* client, std::string name, bool remove)
      : client_(client), name_(std::move(name)), remove_(remove) {}

  // The one topic that a call of the administration was about.
  static absl::Status Ask(rd_kafka_t* client, absl::AnyInvocable<void(rd_kafka_queue_t*)> call) {
    CAIRN_ASSIGN_OR_RETURN(const KafkaEvent event,
                           AskKafka(client, kAnswerSeconds, std::move(call)));
    size_t count = 0;
    const rd_kafka_topic_result_t** results = nullptr;
    if (const auto* made = rd_kafka_event_CreateTopics_result(event.get())) {
      results = rd_kafka_CreateTopics_result_topics(made, &count);
    } else if (const auto* gone = rd_kafka_event_DeleteTopics_result(event.get())) {
      results = rd_kafka_DeleteTopics_result_topics(gone, &count);
    }
    if (count == 0) return absl::InternalError("the broker returned no metadata for the topic");
    return KafkaStatus(rd_kafka_topic_result_error(results[0]),
                       rd_kafka_topic_result_name(results[0]));
  }

  rd_kafka_t* const client_;
  const std::string name_;
  const bool remove_;
};

absl::StatusOr<KafkaHandle> ConnectProducer(const KafkaBench& run, Delivered& delivered) {
  KafkaSettings settings;
  settings.Set("linger.ms", base::StrCat(run.linger_ms));
  settings.Set("batch.size", base::StrCat(run.batch_bytes));
  settings.Set("compression.type", run.codec);
  settings.Set("max.in.flight", base::StrCat(run.in_flight));
  settings.Set("queue.buffering.max.messages", "1000000");
  settings.Set(run.bench.client);
  settings.SetAll(run.settings);
  rd_kafka_conf_set_dr_msg_cb(settings.conf(), OnDelivery);
  rd_kafka_conf_set_opaque(settings.conf(), &delivered);
  return settings.Connect(RD_KAFKA_PRODUCER);
}

// Sends until `enough` says so, in turn to all partitions, and waits for the answers.
absl::Status SendAll(rd_kafka_t* producer, rd_kafka_topic_t* topic, const BenchFlags& flags,
                     const Delivered& delivered, const std::function<bool(uint64_t)>& enough) {
  std::string value(flags.record_bytes, 'x');
  for (uint64_t i = 0;; ++i) {
    const bool sample = i % kSampleEvery == 0;
    if (sample) {
      rd_kafka_poll(producer, 0);
      if (Interrupted() || enough(i)) break;
      CAIRN_RETURN_IF_ERROR(KafkaStatus(delivered.error, "produce"));
    }
    const auto partition = static_cast<int32_t>(i % static_cast<uint64_t>(flags.partitions));
    void* sent_ns = reinterpret_cast<void*>(sample ? NowNs() : 0);
    while (rd_kafka_produce(topic, partition, RD_KAFKA_MSG_F_COPY, value.data(), value.size(),
                            nullptr, 0, sent_ns) != 0) {
      const rd_kafka_resp_err_t error = rd_kafka_last_error();
      if (error != RD_KAFKA_RESP_ERR__QUEUE_FULL) return KafkaStatus(error, "produce");
      rd_kafka_poll(producer, kPollMs);
    }
  }
  while (rd_kafka_outq_len(producer) > 0 && delivered.error == RD_KAFKA_RESP_ERR_NO_ERROR) {
    rd_kafka_flush(producer, kPollMs);
  }
  return KafkaStatus(delivered.error, "produce");
}

// Reads all partitions of a topic.
class Reader {
 public:
  static absl::StatusOr<Reader> Start(const KafkaBench& run, const std::string& name,
                                      int64_t offset) {
    KafkaSettings settings;
    settings.Set("enable.partition.eof", "true");
    settings.Set("queued.max.messages.kbytes", "262144");
    settings.Set(run.bench.client);
    settings.SetAll(run.settings);
    Reader reader;
    CAIRN_ASSIGN_OR_RETURN(reader.client_, settings.Connect(RD_KAFKA_CONSUMER));
    reader.topic_.reset(rd_kafka_topic_new(reader.client_.get(), name.c_str(), nullptr));
    reader.queue_.reset(rd_kafka_queue_new(reader.client_.get()));
    for (int32_t partition = 0; partition < run.bench.partitions; ++partition) {
      if (rd_kafka_consume_start_queue(reader.topic_.get(), partition, offset,
                                       reader.queue_.get()) != 0) {
        return KafkaStatus(rd_kafka_last_error(), "consume");
      }
      ++reader.partitions_;
    }
    return reader;
  }

  Reader(Reader&& from) noexcept
      : client_(std::move(from.client_)),
        topic_(std::move(from.topic_)),
        queue_(std::move(from.queue_)),
        partitions_(std::exchange(from.partitions_, 0)) {}
  Reader& operator=(Reader&&) = delete;
  ~Reader() {
    for (int32_t i = 0; i < partitions_; ++i) rd_kafka_consume_stop(topic_.get(), i);
  }

  // Waits for some; each is the caller's to destroy.
  size_t Receive(std::vector<rd_kafka_message_t*>& messages) {
    const ssize_t count =
        rd_kafka_consume_batch_queue(queue_.get(), kPollMs, messages.data(), messages.size());
    return count < 0 ? 0 : static_cast<size_t>(count);
  }

 private:
  Reader() = default;

  KafkaHandle client_;  // first: the others belong to it
  TopicHandle topic_;
  KafkaQueue queue_;
  int32_t partitions_ = 0;
};

}  // namespace

absl::Status ProduceByKafka(const KafkaBench& run) {
  Delivered delivered;
  CAIRN_ASSIGN_OR_RETURN(const KafkaHandle producer, ConnectProducer(run, delivered));
  CAIRN_ASSIGN_OR_RETURN(const auto name, KafkaTopic::Open(producer.get(), run.bench));
  const TopicHandle topic(rd_kafka_topic_new(producer.get(), name->name().c_str(), nullptr));
  const UsageMeter meter(run.bench);
  const Stopwatch watch;
  CAIRN_RETURN_IF_ERROR(SendAll(producer.get(), topic.get(), run.bench, delivered, [&](uint64_t i) {
    return run.bench.records > 0 ? i >= run.bench.records : watch.seconds() >= run.bench.seconds;
  }));
  return meter.Print(run.bench, {.what = "produce by librdkafka, single records",
                                 .records = delivered.records,
                                 .record_bytes = run.bench.record_bytes,
                                 .seconds = watch.seconds(),
                                 .batch = base::StrCat("up to ", run.batch_bytes, " bytes or ",
                                                       run.linger_ms, " ms, codec ", run.codec),
                                 .in_flight = run.in_flight,
                                 .latency = &delivered.latency,
                                 .latency_of = "record: handed over to acknowledged",
                                 .floor_write_bytes = run.batch_bytes});
}

absl::Status ConsumeByKafka(const KafkaBench& run) {
  const uint64_t wanted = run.bench.records > 0 ? run.bench.records : kRecordsToRead;
  Delivered delivered;
  CAIRN_ASSIGN_OR_RETURN(const KafkaHandle producer, ConnectProducer(run, delivered));
  CAIRN_ASSIGN_OR_RETURN(const auto name, KafkaTopic::Open(producer.get(), run.bench));
  if (run.bench.topic.empty()) {
    const TopicHandle topic(rd_kafka_topic_new(producer.get(), name->name().c_str(), nullptr));
    CAIRN_RETURN_IF_ERROR(SendAll(producer.get(), topic.get(), run.bench, delivered,
                                  [&](uint64_t i) { return i >= wanted; }));
  }
  CAIRN_ASSIGN_OR_RETURN(Reader reader,
                         Reader::Start(run, name->name(), RD_KAFKA_OFFSET_BEGINNING));
  const UsageMeter meter(run.bench);
  const Stopwatch watch;
  uint64_t records = 0;
  uint64_t bytes = 0;
  int32_t ended = 0;
  absl::Status status;
  std::vector<rd_kafka_message_t*> messages(10'000);
  while (ended < run.bench.partitions && records < wanted && status.ok() && !Interrupted()) {
    const size_t count = reader.Receive(messages);
    for (size_t i = 0; i < count; ++i) {
      rd_kafka_message_t* message = messages[i];
      if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        ++records;
        bytes += message->len;
      } else if (message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
        ++ended;
      } else {
        status.Update(KafkaStatus(message->err, "consume"));
      }
      rd_kafka_message_destroy(message);
    }
  }
  const double seconds = watch.seconds();
  CAIRN_RETURN_IF_ERROR(status);
  return meter.Print(run.bench, {.what = "consume by librdkafka",
                                 .records = records,
                                 .record_bytes = records == 0 ? 0 : bytes / records,
                                 .seconds = seconds,
                                 .batch = "as stored",
                                 .in_flight = 1,
                                 .durable = false});
}

absl::Status LatencyByKafka(const KafkaBench& run) {
  Delivered delivered;
  KafkaBench at_once = run;
  at_once.linger_ms = 0;
  CAIRN_ASSIGN_OR_RETURN(const KafkaHandle producer, ConnectProducer(at_once, delivered));
  CAIRN_ASSIGN_OR_RETURN(const auto name, KafkaTopic::Open(producer.get(), run.bench));
  const TopicHandle topic(rd_kafka_topic_new(producer.get(), name->name().c_str(), nullptr));
  CAIRN_ASSIGN_OR_RETURN(Reader reader, Reader::Start(run, name->name(), RD_KAFKA_OFFSET_END));
  std::vector<rd_kafka_message_t*> messages(1);
  const auto receive = [&](rd_kafka_resp_err_t wanted) {
    while (!Interrupted()) {
      if (reader.Receive(messages) == 0) continue;
      const rd_kafka_resp_err_t error = messages[0]->err;
      rd_kafka_message_destroy(messages[0]);
      if (error == wanted) break;
    }
  };
  receive(RD_KAFKA_RESP_ERR__PARTITION_EOF);  // the reader stands at the end
  const std::string value(run.bench.record_bytes, 'x');
  client::Histogram latency;
  const UsageMeter meter(run.bench);
  const Stopwatch watch;
  while (watch.seconds() < run.bench.seconds && !Interrupted()) {
    const uint64_t sent_ns = NowNs();
    if (rd_kafka_produce(topic.get(), 0, RD_KAFKA_MSG_F_COPY, const_cast<char*>(value.data()),
                         value.size(), nullptr, 0, nullptr) != 0) {
      return KafkaStatus(rd_kafka_last_error(), "produce");
    }
    receive(RD_KAFKA_RESP_ERR_NO_ERROR);
    latency.Add(NowNs() - sent_ns);
    rd_kafka_poll(producer.get(), 0);
    CAIRN_RETURN_IF_ERROR(KafkaStatus(delivered.error, "produce"));
  }
  return meter.Print(run.bench, {.what = "from producer to consumer by librdkafka, one at a time",
                                 .records = latency.count(),
                                 .record_bytes = run.bench.record_bytes,
                                 .seconds = watch.seconds(),
                                 .batch = "1 record",
                                 .in_flight = 1,
                                 .durable = false,
                                 .fsync = kAsTheBroker,
                                 .latency = &latency,
                                 .latency_of = "record: handed over to received"});
}

}  // namespace cairn::apps
