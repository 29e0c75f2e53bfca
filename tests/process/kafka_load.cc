#include "process/kafka_load.h"

#include <gtest/gtest.h>
#include <librdkafka/rdkafka.h>

#include <map>
#include <utility>

#include "process/await.h"
#include "process/conditions.h"

namespace cairn::testing {
namespace {

constexpr int kPollMs = 100;
// Between two records of a producer: a long run is to be read whole at its end.
constexpr int kPauseMs = 2;
constexpr int kTextBytes = 512;

// What a producer's delivery reports need.
struct Reports {
  int producer;
  History* history;
  std::atomic<uint64_t>* acknowledged;
};

void OnDelivery(rd_kafka_t* /*client*/, const rd_kafka_message_t* message, void* opaque) {
  const auto& reports = *static_cast<Reports*>(opaque);
  const auto number = reinterpret_cast<uint64_t>(message->_private);
  if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
    reports.history->Fault("record " + std::to_string(number) + " of producer " +
                           std::to_string(reports.producer) +
                           " is given up: " + rd_kafka_err2str(message->err));
    return;
  }
  const auto offset = static_cast<uint64_t>(message->offset);
  reports.history->Acknowledge(reports.producer, number, offset);
  uint64_t seen = *reports.acknowledged;
  while (seen <= offset && !reports.acknowledged->compare_exchange_weak(seen, offset + 1)) {
  }
}

rd_kafka_t* Connect(rd_kafka_type_t type, std::map<std::string, std::string> settings,
                    Reports* reports) {
  settings.merge(KafkaSettings(settings.at("bootstrap.servers"),
                               type == RD_KAFKA_PRODUCER ? "producer" : "consumer"));
  rd_kafka_conf_t* conf = rd_kafka_conf_new();
  char why[kTextBytes];
  for (const auto& [name, value] : settings) {
    EXPECT_EQ(rd_kafka_conf_set(conf, name.c_str(), value.c_str(), why, sizeof(why)),
              RD_KAFKA_CONF_OK)
        << why;
  }
  // What it says of lost connections is what the test is about.
  rd_kafka_conf_set_log_cb(conf, nullptr);
  if (reports != nullptr) {
    rd_kafka_conf_set_dr_msg_cb(conf, OnDelivery);
    rd_kafka_conf_set_opaque(conf, reports);
  }
  rd_kafka_t* client = rd_kafka_new(type, conf, why, sizeof(why));
  EXPECT_NE(client, nullptr) << why;
  return client;
}

}  // namespace

KafkaLoad::KafkaLoad(std::string topic, std::string addresses, int producers, History& history)
    : topic_(std::move(topic)),
      addresses_(std::move(addresses)),
      history_(history),
      producing_(producers) {
  for (int producer = 0; producer < producers; ++producer) {
    threads_.emplace_back([this, producer] {
      RunProducer(producer);
      --producing_;
    });
  }
  threads_.emplace_back([this] { RunConsumer(); });
}

KafkaLoad::~KafkaLoad() {
  stop_ = give_up_ = true;
  for (std::thread& thread : threads_) thread.join();
}

void KafkaLoad::Await(size_t count) {
  const size_t wanted = history_.acknowledged() + count;
  const bool came = testing::Await([&] { return history_.acknowledged() >= wanted; });
  EXPECT_TRUE(came) << "nothing is acknowledged any more";
  const uint64_t offset = acknowledged_;
  EXPECT_TRUE(testing::Await([&] { return consumed_ >= offset; }))
      << "nothing is consumed any more";
}

void KafkaLoad::Finish() {
  stop_ = true;
  EXPECT_TRUE(testing::Await([&] { return producing_ == 0; }))
      << "a producer waits for an answer for ever";
  EXPECT_TRUE(testing::Await([&] { return consumed_ >= acknowledged_; })) << "not all is consumed";
}

void KafkaLoad::RunProducer(int producer) {
  Reports reports{.producer = producer, .history = &history_, .acknowledged = &acknowledged_};
  rd_kafka_t* client = Connect(RD_KAFKA_PRODUCER,
                               {{"bootstrap.servers", addresses_},
                                {"enable.idempotence", "true"},
                                {"linger.ms", "1"},
                                {"retry.backoff.ms", "20"},
                                {"reconnect.backoff.max.ms", "200"},
                                {"message.timeout.ms", "600000"}},
                               &reports);
  rd_kafka_topic_t* topic = rd_kafka_topic_new(client, topic_.c_str(), nullptr);
  for (uint64_t number = 0; !stop_; ++number) {
    const std::string value = NumberedValue(producer, number);
    history_.Append(producer, number);
    while (rd_kafka_produce(topic, 0, RD_KAFKA_MSG_F_COPY, const_cast<char*>(value.data()),
                            value.size(), nullptr, 0, reinterpret_cast<void*>(number)) != 0 &&
           !give_up_) {
      rd_kafka_poll(client, kPollMs);  // its queue is full
    }
    rd_kafka_poll(client, kPauseMs);
  }
  while (rd_kafka_outq_len(client) > 0 && !give_up_) rd_kafka_flush(client, kPollMs);
  rd_kafka_topic_destroy(topic);
  rd_kafka_destroy(client);
}

void KafkaLoad::RunConsumer() {
  rd_kafka_t* client = Connect(RD_KAFKA_CONSUMER,
                               {{"bootstrap.servers", addresses_},
                                {"reconnect.backoff.max.ms", "200"},
                                {"topic.metadata.refresh.fast.interval.ms", "20"}},
                               nullptr);
  rd_kafka_topic_conf_t* conf = rd_kafka_topic_conf_new();
  char why[kTextBytes];
  EXPECT_EQ(rd_kafka_topic_conf_set(conf, "auto.offset.reset", "error", why, sizeof(why)),
            RD_KAFKA_CONF_OK)
      << why;
  rd_kafka_topic_t* topic = rd_kafka_topic_new(client, topic_.c_str(), conf);
  EXPECT_EQ(rd_kafka_consume_start(topic, 0, 0), 0);
  while (!give_up_) {
    rd_kafka_poll(client, 0);
    rd_kafka_message_t* message = rd_kafka_consume(topic, 0, kPollMs);
    if (message == nullptr) continue;
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
      history_.Fault("the consumer is told at offset " + std::to_string(consumed_) + ": " +
                     rd_kafka_message_errstr(message));
    } else if (static_cast<uint64_t>(message->offset) != consumed_) {
      history_.Fault("the consumer gets offset " + std::to_string(message->offset) +
                     " instead of " + std::to_string(consumed_));
    } else {
      history_.Read("librdkafka", consumed_,
                    std::string(static_cast<const char*>(message->payload), message->len));
      ++consumed_;
    }
    rd_kafka_message_destroy(message);
  }
  rd_kafka_consume_stop(topic, 0);
  rd_kafka_topic_destroy(topic);
  rd_kafka_destroy(client);
}

}  // namespace cairn::testing
