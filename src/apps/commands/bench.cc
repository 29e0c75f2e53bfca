// cairn bench produce|consume|latency: measures a running server.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "apps/bench/kafka.h"
#include "apps/bench/run.h"
#include "apps/command.h"
#include "apps/flags/number_flag.h"
#include "apps/interrupt.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/consumer.h"
#include "cairn/producer.h"
#include "client/rpc_load.h"
#include "log/compression.h"

namespace cairn::apps {
namespace {

using client::LoadKind;

struct ProduceLoad {
  BenchFlags bench;
  std::string mode = "library";
  int in_flight = 0;  // 0: 16 batches, 5 requests of Kafka's, or 64 others
  size_t batch_bytes = 256 << 10;
  int64_t linger_ms = 5;
  std::string codec = "none";
  std::vector<std::string> kafka_settings;
};

// The flags of consume and latency.
struct ReadFlags {
  BenchFlags bench;
  std::string mode = "library";
  std::vector<std::string> kafka_settings;
};

// How often the produce loop looks at the clock.
constexpr uint64_t kClockEvery = 256;

absl::Status ProduceByLibrary(const ProduceLoad& flags) {
  CAIRN_ASSIGN_OR_RETURN(const log::Codec codec, log::ParseCodec(flags.codec));
  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags.bench.client));
  CAIRN_ASSIGN_OR_RETURN(const auto topic, BenchTopic::Open(client, flags.bench));
  std::mutex mutex;
  client::Histogram latency;  // guarded by mutex
  uint64_t batches = 0;       // guarded by mutex
  uint64_t acknowledged = 0;  // guarded by mutex
  const int in_flight = flags.in_flight > 0 ? flags.in_flight : 16;
  CAIRN_ASSIGN_OR_RETURN(
      const auto producer,
      Producer::Create(std::move(client), {.topic = topic->name(),
                                           .codec = static_cast<Codec>(codec),
                                           .linger_ms = flags.linger_ms,
                                           .batch_bytes = flags.batch_bytes,
                                           .max_in_flight = in_flight,
                                           .on_batch = [&](const BatchDelivery& batch) {
                                             std::lock_guard<std::mutex> lock(mutex);
                                             latency.Add(static_cast<uint64_t>(batch.latency_us) *
                                                         1000);
                                             ++batches;
                                             if (batch.status.ok())
                                               acknowledged += batch.record_count;
                                           }}));
  const std::string value(flags.bench.record_bytes, 'x');
  const UsageMeter meter(flags.bench);
  const Stopwatch watch;
  for (uint64_t i = 0; flags.bench.records == 0 || i < flags.bench.records; ++i) {
    CAIRN_RETURN_IF_ERROR(producer->Produce({.value = value}));
    if (i % kClockEvery != 0) continue;
    if (Interrupted()) break;
    if (flags.bench.records == 0 && watch.seconds() >= flags.bench.seconds) break;
  }
  CAIRN_RETURN_IF_ERROR(producer->Flush());
  const double seconds = watch.seconds();
  std::lock_guard<std::mutex> lock(mutex);
  return meter.Print(flags.bench, {.what = "produce by the client library, single records",
                                   .records = acknowledged,
                                   .record_bytes = flags.bench.record_bytes,
                                   .seconds = seconds,
                                   .batch = base::StrCat(
                                       "up to ", flags.batch_bytes, " bytes or ", flags.linger_ms,
                                       " ms, ", batches == 0 ? 0 : acknowledged / batches,
                                       " records on average, codec ", flags.codec),
                                   .in_flight = in_flight,
                                   .latency = &latency,
                                   .latency_of = "batch: first record handed over to acknowledged",
                                   .floor_write_bytes = flags.batch_bytes});
}

absl::Status ProduceByRpc(const ProduceLoad& flags, LoadKind kind) {
  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags.bench.client));
  CAIRN_ASSIGN_OR_RETURN(const auto topic, BenchTopic::Open(client, flags.bench));
  const int in_flight = flags.in_flight > 0 ? flags.in_flight : 64;
  const UsageMeter meter(flags.bench);
  CAIRN_ASSIGN_OR_RETURN(
      const client::LoadResult load,
      client::RunLoad(*client, {.kind = kind,
                                .topic = topic->name(),
                                .record_bytes = flags.bench.record_bytes,
                                .in_flight = in_flight,
                                .requests = flags.bench.records,
                                .seconds = flags.bench.records > 0 ? 0 : flags.bench.seconds}));
  const char* what = kind == LoadKind::kStream
                         ? "produce by one ProduceStream, one record per request"
                     : kind == LoadKind::kUnary ? "produce by unary Produce, one record per request"
                                                : "empty unary RPC (GetServers)";
  return meter.Print(flags.bench,
                     {.what = what,
                      .records = load.requests,
                      .record_bytes = kind == LoadKind::kEmpty ? 0 : flags.bench.record_bytes,
                      .seconds = load.seconds,
                      .batch = "1 record",
                      .in_flight = in_flight,
                      .durable = kind != LoadKind::kEmpty,
                      .latency = &load.latency,
                      .latency_of = "request: sent to answered"});
}

absl::Status BenchProduce(const ProduceLoad& flags) {
  if (flags.mode == "library") return ProduceByLibrary(flags);
  if (flags.mode == "kafka") {
    return ProduceByKafka({.bench = flags.bench,
                           .in_flight = flags.in_flight > 0 ? flags.in_flight : 5,
                           .batch_bytes = flags.batch_bytes,
                           .linger_ms = flags.linger_ms,
                           .codec = flags.codec,
                           .settings = flags.kafka_settings});
  }
  return ProduceByRpc(flags, flags.mode == "stream"  ? LoadKind::kStream
                             : flags.mode == "unary" ? LoadKind::kUnary
                                                     : LoadKind::kEmpty);
}

// Fills a topic of its own, when the flags name none.
absl::Status FillTopic(const std::shared_ptr<Client>& client, const std::string& topic,
                       const BenchFlags& flags) {
  if (!flags.topic.empty()) return absl::OkStatus();
  constexpr uint64_t kDefaultRecords = 5'000'000;
  const uint64_t wanted = flags.records > 0 ? flags.records : kDefaultRecords;
  CAIRN_ASSIGN_OR_RETURN(
      const auto producer,
      Producer::Create(client, {.topic = topic, .partitioning = Partitioning::kFixed}));
  const std::string value(flags.record_bytes, 'x');
  for (uint64_t i = 0; i < wanted && !Interrupted(); ++i) {
    CAIRN_RETURN_IF_ERROR(producer->Produce({.value = value}));
  }
  return producer->Close();
}

absl::Status ConsumeByStream(const BenchFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags.client));
  CAIRN_ASSIGN_OR_RETURN(const auto topic, BenchTopic::Open(client, flags));
  CAIRN_RETURN_IF_ERROR(FillTopic(client, topic->name(), flags));
  const UsageMeter meter(flags);
  CAIRN_ASSIGN_OR_RETURN(
      const client::LoadResult load,
      client::RunLoad(
          *client, {.kind = LoadKind::kRead, .topic = topic->name(), .requests = flags.records}));
  return meter.Print(flags, {.what = "consume by one ConsumeStream, one record per response",
                             .records = load.requests,
                             .record_bytes = flags.record_bytes,
                             .seconds = load.seconds,
                             .batch = "1 record",
                             .in_flight = 1,
                             .durable = false});
}

// Reads a topic whole.
absl::Status ConsumeByLibrary(const BenchFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags.client));
  CAIRN_ASSIGN_OR_RETURN(const auto topic, BenchTopic::Open(client, flags));
  CAIRN_RETURN_IF_ERROR(FillTopic(client, topic->name(), flags));
  CAIRN_ASSIGN_OR_RETURN(const auto consumer,
                         Consumer::Create(client, {.topic = topic->name(), .stop_at_end = true}));
  const UsageMeter meter(flags);
  const Stopwatch watch;
  uint64_t records = 0;
  uint64_t bytes = 0;
  ConsumedRecord record;
  while (flags.records == 0 || records < flags.records) {
    const Consumer::Result result = consumer->Next(record);
    if (result == Consumer::Result::kError) return consumer->status();
    if (result != Consumer::Result::kRecord) break;
    ++records;
    bytes += record.value ? record.value->size() : 0;
  }
  return meter.Print(flags, {.what = "consume by the client library, one partition, in order",
                             .records = records,
                             .record_bytes = records == 0 ? 0 : bytes / records,
                             .seconds = watch.seconds(),
                             .batch = "as stored",
                             .in_flight = 1,
                             .durable = false});
}

absl::Status BenchConsume(const ReadFlags& flags) {
  if (flags.mode == "library") return ConsumeByLibrary(flags.bench);
  if (flags.mode == "stream") return ConsumeByStream(flags.bench);
  return ConsumeByKafka({.bench = flags.bench, .settings = flags.kafka_settings});
}

// One request at a time: a caller's wait, beside an empty call and the bare disk.
absl::Status BenchLatency(const ReadFlags& flags) {
  if (flags.mode == "kafka") {
    return LatencyByKafka({.bench = flags.bench, .settings = flags.kafka_settings});
  }
  ProduceLoad one{.bench = flags.bench, .mode = "empty", .in_flight = 1};
  one.bench.floor = false;
  CAIRN_RETURN_IF_ERROR(BenchProduce(one));
  one.bench = flags.bench;
  one.mode = "unary";
  return BenchProduce(one);
}

void AddKafkaSettings(CLI::App& command, std::vector<std::string>& settings) {
  command
      .add_option(
          "--kafka-setting", settings,
          "librdkafka property for kafka mode, such as enable.idempotence=true; may be repeated")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false);
}

void AddBenchFlags(CLI::App& command, BenchFlags& flags) {
  command.add_option("--topic", flags.topic, "Use this topic (default: a temporary topic)")
      ->type_name("TOPIC");
  AddNumber(command, "--partitions", flags.partitions,
            "Number of partitions of the temporary topic")
      ->type_name("N")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  command.add_flag("--keep", flags.keep, "Keep the temporary topic");
  AddNumber(command, "--record-bytes", flags.record_bytes, base::unit::kBytes,
            "Size of each record's value")
      ->type_name("BYTES")
      ->check(CLI::Range(size_t{0}, size_t{32} << 20))
      ->capture_default_str();
  AcceptUnits(command.add_option("--seconds", flags.seconds, "Duration of the measurement"),
              base::unit::kSeconds)
      ->type_name("S")
      ->check(CLI::Range(0.1, 86'400.0))
      ->capture_default_str();
  AddNumber(command, "--records", flags.records,
            "Run for this many records instead of a fixed duration")
      ->type_name("N")
      ->check(CLI::PositiveNumber);
  AddNumber(command, "--server-pid", flags.server_pid,
            "Process ID of the server (default: the local process listening on the port)")
      ->type_name("PID");
  command.add_flag("--floor", flags.floor,
                   "Also measure a disk baseline for 2 s: a loop of pwrite and fdatasync, writing "
                   "one batch at a time in library mode and 4 KiB otherwise");
  command
      .add_option("--data-dir", flags.data_dir,
                  "Directory that --floor writes to; use the same file system as the server")
      ->type_name("DIR")
      ->capture_default_str();
  AddClientFlags(command, flags.client);
}

void AddReadFlags(CLI::App& command, const std::vector<std::string>& modes, const std::string& help,
                  ReadFlags& flags) {
  command.add_option("--mode", flags.mode, help)
      ->type_name("MODE")
      ->check(CLI::IsMember(modes))
      ->capture_default_str();
  AddKafkaSettings(command, flags.kafka_settings);
  AddBenchFlags(command, flags.bench);
}

template <typename Flags>
void Finish(CLI::App& command, Chosen& chosen, const std::shared_ptr<Flags>& flags,
            const BenchFlags& bench, absl::Status (*work)(const Flags&)) {
  OnChosen(command, chosen, bench.client.output, [flags, &chosen, work] {
    CatchInterrupts();
    const absl::Status status = work(*flags);
    return status.ok() ? kDone : Fail(chosen, status);
  });
}

}  // namespace

void AddBenchCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* bench = app.add_subcommand("bench", "Benchmark a running server");
  bench->require_subcommand(1);

  CLI::App* produce = bench->add_subcommand("produce", "Measure producer throughput");
  auto produce_flags = std::make_shared<ProduceLoad>();
  produce
      ->add_option("--mode", produce_flags->mode,
                   "library: the C++ client library; kafka: librdkafka, against any "
                   "Kafka-compatible broker; stream: one ProduceStream; unary: individual Produce "
                   "calls; empty: no-op calls, as a baseline")
      ->type_name("MODE")
      ->check(CLI::IsMember({"library", "kafka", "stream", "unary", "empty"}))
      ->capture_default_str();
  AddNumber(*produce, "--in-flight", produce_flags->in_flight,
            "Maximum number of unacknowledged batches or requests (default: 16 in library mode, 5 "
            "in kafka mode, otherwise 64)")
      ->type_name("N")
      ->check(CLI::Range(1, 1024));
  AddNumber(*produce, "--batch-bytes", produce_flags->batch_bytes, base::unit::kBytes,
            "Batch size in library and kafka modes")
      ->type_name("BYTES")
      ->capture_default_str();
  AddNumber(*produce, "--linger-ms", produce_flags->linger_ms, base::unit::kMilliseconds,
            "Linger time in library and kafka modes")
      ->type_name("MS")
      ->capture_default_str();
  produce
      ->add_option("--codec", produce_flags->codec,
                   "Compression in library and kafka modes: none, lz4 or zstd")
      ->type_name("CODEC")
      ->check(CLI::IsMember({"none", "lz4", "zstd"}))
      ->capture_default_str();
  AddKafkaSettings(*produce, produce_flags->kafka_settings);
  AddBenchFlags(*produce, produce_flags->bench);
  Finish(*produce, chosen, produce_flags, produce_flags->bench, &BenchProduce);

  CLI::App* consume = bench->add_subcommand(
      "consume", "Measure consumer throughput. Without --topic, first produces 5 million records");
  auto consume_flags = std::make_shared<ReadFlags>();
  AddReadFlags(*consume, {"library", "kafka", "stream"},
               "library: the C++ client library; kafka: librdkafka, against any Kafka-compatible "
               "broker; stream: one ConsumeStream, one record at a time",
               *consume_flags);
  Finish(*consume, chosen, consume_flags, consume_flags->bench, &BenchConsume);

  CLI::App* latency = bench->add_subcommand(
      "latency", "Measure the latency of producing one record, and of a no-op call");
  auto latency_flags = std::make_shared<ReadFlags>();
  AddReadFlags(*latency, {"library", "kafka"},
               "library: individual calls; kafka: end-to-end latency with librdkafka, against any "
               "Kafka-compatible broker",
               *latency_flags);
  Finish(*latency, chosen, latency_flags, latency_flags->bench, &BenchLatency);
}

}  // namespace cairn::apps
