#include "sim/client.h"

#include <utility>

#include "base/strings.h"
#include "broker/internal_topic.h"
#include "cluster/plan/command.h"
#include "log/records.h"
#include "log/v1/log.pb.h"
#include "sim/checks/last_values.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

constexpr int64_t kTimeoutMs = 6'000;
constexpr size_t kFetchBytes = 64 << 10;
constexpr uint64_t kThroughLeaderPermille = 700;

// Whether the status comes from a node that could take the batch, even if it refused.
bool IsAnswer(const absl::Status& status) {
  return status.ok() || absl::IsFailedPrecondition(status) || absl::IsInvalidArgument(status) ||
         absl::IsAlreadyExists(status);
}

}  // namespace

bool HasOwnClients(std::string_view topic) {
  return broker::IsInternalName(topic) || topic.starts_with(kTableTopic) ||
         topic.starts_with(broker::kSchemasTopic) || topic == kDeadLettersTopic ||
         topic.starts_with(kTeamJobsTopic);
}

void Client::Again(int64_t low_ms, int64_t high_ms) {
  world_.After(world_.Between(low_ms, high_ms), [self = shared_from_this()] {
    if (!self->workload_.stopped()) self->Act();
  });
}

std::optional<Access> Client::Find(bool anywhere) {
  const auto view = cluster_.Metadata();
  if (view == nullptr || view->metadata.topics.empty()) return std::nullopt;
  auto topic = view->metadata.topics.begin();
  std::advance(topic, world_.dice.Below(view->metadata.topics.size()));
  if (HasOwnClients(topic->second.name)) return std::nullopt;
  const auto partition = world_.dice.Below(topic->second.partitions.size());
  return FindPartition(topic->second.name, static_cast<int32_t>(partition), anywhere);
}

std::optional<Access> Client::FindPartition(const std::string& topic, int32_t partition,
                                            bool anywhere, broker::Isolation isolation) {
  auto number = cluster_.AnyWorking();
  if (!number) return std::nullopt;
  const auto group_at = [&](size_t machine) -> std::optional<GroupId> {
    const auto view = cluster_.machine(machine).node().metadata();
    const cluster::Topic* found = view->metadata.FindTopic(topic);
    if (found == nullptr || static_cast<size_t>(partition) >= found->partitions.size()) {
      return std::nullopt;
    }
    return found->group(static_cast<size_t>(partition));
  };
  auto group = group_at(*number);
  if (!group) return std::nullopt;
  if (!anywhere && world_.Chance(kThroughLeaderPermille)) {
    const auto leader = cluster_.MachineOf(cluster_.machine(*number).node().LeaderOf(*group));
    if (leader && cluster_.machine(*leader).works()) number = leader;
    group = group_at(*number);
    if (!group) return std::nullopt;
  }
  Machine& machine = cluster_.machine(*number);
  cluster_.history().Know(*group, topic, partition);
  auto found = machine.node().FindPartition(topic, PartitionId(partition), isolation);
  if (!found.ok()) return std::nullopt;
  return Access{.machine = *number,
                .boot = machine.boot_number(),
                .topic = topic,
                .number = partition,
                .group = *group,
                .partition = *std::move(found)};
}

log::Batch Client::MakeBatch() {
  log::BatchBuilder builder;
  const std::string key = base::StrCat(name_, "-", next_key_++);
  const auto records = 1 + world_.dice.Below(5);
  const bool large = world_.Chance(50);
  for (uint64_t i = 0; i < records; ++i) {
    const std::string value(world_.dice.Below(large ? 20'000 : 300), static_cast<char>('a' + i));
    builder.Add(i == 0 ? key : base::StrCat(key, "+", i), value, world_.clock.WallMs());
  }
  return builder.Take();
}

template <typename Result, typename Call>
void Client::Ask(const Access& access, absl::AnyInvocable<void(Result)> done, Call call) {
  Machine& machine = cluster_.machine(access.machine);
  // Shared by the answer and the timeout: the earlier of the two takes it.
  struct Pending {
    absl::AnyInvocable<void(Result)> done;
  };
  auto pending = std::make_shared<Pending>(Pending{std::move(done)});
  const uint64_t hold = machine.Hold(access.partition);
  const auto finish = [](const std::shared_ptr<Pending>& waiting, Result result) {
    if (auto taken = std::exchange(waiting->done, nullptr)) taken(std::move(result));
  };
  world_.After(kTimeoutMs, [pending, finish] {
    finish(pending, Result(absl::UnavailableError("no answer in time")));
  });
  call(*access.partition, [self = shared_from_this(), number = access.machine, boot = access.boot,
                           hold, pending, finish](Result result) mutable {
    self->world_.fabric.Post(
        [self, number, boot, hold, pending, finish, result = std::move(result)]() mutable {
          Machine& asked = self->cluster_.machine(number);
          // An answer from a machine's last task, after the power cut, is lost.
          if (asked.boot_number() != boot || !asked.up()) return;
          asked.Release(hold);
          finish(pending, std::move(result));
        });
  });
}

void Client::Produce(const Access& access, const log::Batch& batch, std::optional<Offset> expected,
                     ProduceDone done) {
  auto noted = [self = shared_from_this(), group = access.group,
                done = std::move(done)](absl::StatusOr<broker::ProduceResult> result) mutable {
    self->workload_.NoteProduce(group, IsAnswer(result.status()));
    done(std::move(result));
  };
  if (http_ != nullptr) return ProduceByHttp(access, batch, expected, std::move(noted));
  Ask<absl::StatusOr<broker::ProduceResult>>(
      access, std::move(noted), [&](broker::Partition& partition, auto callback) {
        partition.Produce(batch, expected, std::move(callback));
      });
}

void Client::UseHttp(int32_t window_bytes) {
  http_ = std::make_unique<HttpCaller>(world_, name_, window_bytes);
  world_.callers.push_back(name_);
}

std::string ProduceRequestOf(const Access& access, const log::Batch& batch,
                             std::optional<Offset> expected) {
  logapi::v1::ProduceRequest request;
  request.set_topic(access.topic);
  request.set_partition(access.number);
  logapi::v1::RecordBatch& records = *request.mutable_batch();
  records.set_records(batch.records);
  records.set_record_count(batch.record_count);
  records.set_base_timestamp_ms(batch.base_timestamp_ms);
  records.set_max_timestamp_ms(batch.max_timestamp_ms);
  if (batch.producer_id >= 0) {
    logapi::v1::Producer& producer = *request.mutable_producer();
    producer.set_id(batch.producer_id);
    producer.set_epoch(batch.producer_epoch);
    producer.set_base_sequence(batch.base_sequence);
  }
  if (expected) request.set_expected_offset(expected->value());
  return request.SerializeAsString();
}

void Client::ProduceByHttp(const Access& access, const log::Batch& batch,
                           std::optional<Offset> expected, ProduceDone done) {
  struct Pending {
    ProduceDone done;
    absl::StatusOr<broker::ProduceResult> result = absl::UnavailableError("no answer came");
  };
  auto pending = std::make_shared<Pending>(Pending{.done = std::move(done)});
  const auto end = [pending](absl::Status status) {
    if (!pending->done) return;
    if (!status.ok()) pending->result = std::move(status);
    std::exchange(pending->done, nullptr)(std::move(pending->result));
  };
  world_.After(kTimeoutMs, [weak = weak_from_this(), pending, end] {
    const auto self = weak.lock();
    if (!pending->done || self == nullptr || self->http_ == nullptr) return;
    self->http_->GiveUp();
    end(absl::UnavailableError("no answer in time"));
  });
  http_->Start(
      cluster_.machine(access.machine).address(),
      {.path = "/log.v1.Log/Produce",
       .request = ProduceRequestOf(access, batch, expected),
       // Some calls time out in the middle of the work.
       .timeout_ms = world_.Chance(100) ? world_.Between(1, 50) : kTimeoutMs,
       .on_message =
           [pending](std::string_view message) {
             logapi::v1::ProduceResponse response;
             if (!response.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
               return;
             }
             pending->result = broker::ProduceResult{.base_offset = Offset(response.offset()),
                                                     .timestamp_ms = response.timestamp_ms(),
                                                     .duplicate = response.duplicate()};
           },
       .on_end = end});
}

void Client::Barrier(const Access& access, Done done) {
  Ask<absl::Status>(access, std::move(done), [](broker::Partition& partition, auto callback) {
    partition.AwaitPlace(broker::LogPlace::End(), broker::EndIs::kProven, std::move(callback));
  });
}

void Client::Wait(const Access& access, Offset from, Done done) {
  Ask<absl::Status>(access, std::move(done), [from](broker::Partition& partition, auto callback) {
    partition.AwaitRecords(from, std::move(callback));
  });
}

bool Client::IsValid(const Access& access) const {
  Machine& machine = cluster_.machine(access.machine);
  return machine.works() && machine.boot_number() == access.boot;
}

bool Client::Fetch(const Access& access, Offset from, Offset& next) {
  if (!IsValid(access)) return false;
  Machine& machine = cluster_.machine(access.machine);
  const Machine::Calm calm(machine);
  const Offset before = access.partition->high_watermark();
  const auto result = access.partition->ReadNow(from, kFetchBytes, broker::ReadSource::kDisk);
  workload_.CountRead();
  if (!result.ok()) {
    // A newer journal leaves a hole in the old copy of a directory, which is repaired like rot.
    const bool may_be_damaged = machine.rotten() || machine.may_have_gone_back();
    if (absl::IsDataLoss(result.status()) && !may_be_damaged) {
      world_.Find(base::StrCat(machine.name(), " at ", from.value(), " of group ",
                               access.group.value(), ": ", result.status().ToString()));
    }
    return false;
  }
  if (result->high_watermark < before) {
    world_.Find(base::StrCat(machine.name(), ": the high watermark of group ", access.group.value(),
                             " went back"));
  }
  // The records are in the archive, or on another node, which is asked for them until a new replica
  // here has caught up.
  const auto hosted = machine.node().host().Find(access.group);
  const bool elsewhere = world_.archives || hosted == nullptr || hosted->partition == nullptr ||
                         hosted->partition->high_watermark() < result->high_watermark;
  if (elsewhere && result->entries.empty()) {
    next = from;
    return true;
  }
  if (from < result->high_watermark &&
      (result->entries.empty() || result->entries.front().header.base_offset > from ||
       result->entries.front().header.end_offset() <= from)) {
    world_.Find(base::StrCat(
        machine.name(), ": a read of group ", access.group.value(), " at ", from.value(), " of [",
        result->log_start.value(), ", ", result->high_watermark.value(), ") begins at ",
        result->entries.empty()
            ? std::string("nothing")
            : base::StrCat(result->entries.front().header.base_offset.value())));
    return false;
  }
  for (size_t i = 0; i < result->entries.size(); ++i) {
    const log::EntryHeader& header = result->entries[i].header;
    if (header.end_offset() > result->high_watermark ||
        (i > 0 && header.base_offset != result->entries[i - 1].header.end_offset())) {
      world_.Find(base::StrCat(machine.name(), ": a read of group ", access.group.value(),
                               " is not dense, or reads what is not committed"));
      return false;
    }
  }
  if (hosted != nullptr && hosted->partition != nullptr && !result->entries.empty() &&
      from < hosted->partition->log_start()) {
    workload_.CountArchived();
    world_.coverage.Reached("read-from-archive");
  }
  cluster_.history().Read(access.group, *result);
  next = result->entries.empty() ? from : result->entries.back().header.end_offset();
  return true;
}

void Client::AllocateProducerId(absl::AnyInvocable<void(std::optional<int64_t>)> done) {
  const auto number = cluster_.AnyWorking();
  if (!number) return done(std::nullopt);
  struct Pending {
    absl::AnyInvocable<void(std::optional<int64_t>)> done;
  };
  auto pending = std::make_shared<Pending>(Pending{std::move(done)});
  const auto finish = [](const std::shared_ptr<Pending>& waiting, std::optional<int64_t> id) {
    if (auto taken = std::exchange(waiting->done, nullptr)) taken(id);
  };
  world_.After(kTimeoutMs, [pending, finish] { finish(pending, std::nullopt); });
  cluster_.machine(*number).node().commands().Run(
      cluster::AllocateProducerIds{.count = 1},
      [self = shared_from_this(), pending,
       finish](const absl::StatusOr<cluster::CommandResult>& result) {
        std::optional<int64_t> id;
        if (result.ok()) id = result->producer_ids;
        self->world_.fabric.Post([pending, finish, id] { finish(pending, id); });
      });
}

}  // namespace cairn::sim
