#include "sim/clients/queue_workers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cairn/v1/queues.pb.h"
#include "log/batch_thinning.h"
#include "sim/checks/ledger.h"
#include "sim/clients/http_caller.h"

namespace cairn::sim {
namespace {

using groups::AckType;

// Above the time for which a node retries acknowledgements.
constexpr int64_t kWorkerTimeoutMs = 12'000;
constexpr int16_t kShareVersionWithRenewals = 2;

struct HeldJob {
  JobHistory::Delivery delivery;
  AckType verdict = AckType::kAccept;
};

// Some jobs are poison, so that they reach the delivery limit.
AckType VerdictOn(World& world, const JobId& job) {
  if (job.offset % 97 == 13 || world.Chance(40)) return AckType::kRelease;
  return world.Chance(10) ? AckType::kReject : AckType::kAccept;
}

int64_t WorkTimeMs(World& world) {
  return world.Chance(20) ? world.Between(kJobLockMs / 2, int64_t{2} * kJobLockMs)
                          : world.Between(0, 200);
}

class JobProducer final : public Client {
 public:
  JobProducer(SimCluster& cluster, Workload& workload, std::shared_ptr<SimQueue> queue)
      : Client(cluster, workload, "job-producer"), queue_(std::move(queue)) {}

  void Act() override {
    const auto access = FindPartition(std::string(kJobTopics[world_.dice.Below(2)]), 0, false);
    if (!access) return Again(100, 300);
    const log::Batch batch = MakeBatch();
    Produce(*access, batch, std::nullopt,
            [this, topic = access->topic,
             count = batch.record_count](const absl::StatusOr<broker::ProduceResult>& result) {
              for (uint32_t i = 0; result.ok() && i < count; ++i) {
                queue_->history.Exists(
                    {topic, 0, static_cast<int64_t>(result->base_offset.value() + i)});
              }
              Again(20, 200);
            });
  }

 private:
  const std::shared_ptr<SimQueue> queue_;
};

class GrpcWorker final : public Client {
 public:
  GrpcWorker(SimCluster& cluster, Workload& workload, std::string name,
             std::shared_ptr<SimQueue> queue)
      : Client(cluster, workload, std::move(name)), queue_(std::move(queue)) {
    UseHttp();
  }

  void Act() override {
    const auto machine = cluster_.AnyWorking();
    if (!machine || (workload_.stopped() && !queue_->drains)) return ActAfter(500);
    if (!queue_->drains && world_.Chance(10)) held_.clear();  // it has died
    const int64_t sent_ms = world_.now_ms();
    const v1::ReceiveRequest request = NextRequest();
    http_->Start(
        cluster_.machine(*machine).address(),
        {.path = "/cairn.v1.Queues/Receive",
         .request = request.SerializeAsString(),
         .timeout_ms = kWorkerTimeoutMs,
         .on_message =
             [this, sent_ms, sent = std::exchange(held_, {}),
              most = request.max_records()](std::string_view bytes) {
               v1::ReceiveResponse response;
               if (!response.ParseFromString(std::string(bytes)) || response.jobs_size() > most) {
                 return world_.Find(name_ + " got an invalid response");
               }
               Take(response, sent, sent_ms);
             },
         .on_end =
             [this](const absl::Status& status) {
               if (!status.ok()) world_.Note(base::StrCat(name_, ": ", status.ToString()));
               ActAfter(queue_->drains ? 10 : WorkTimeMs(world_));
             }});
    ActAfter(kWorkerTimeoutMs);
  }

 private:
  // Replaces the previous timer.
  void ActAfter(int64_t ms) {
    world_.After(ms, [self = shared_from_this(), this, timer = ++timers_] {
      if (timer != timers_ || http_ == nullptr) return;
      http_->GiveUp();
      Act();
    });
  }

  v1::ReceiveRequest NextRequest() {
    v1::ReceiveRequest request;
    request.set_group(queue_->group);
    request.set_worker(name_);
    for (const std::string_view topic : kJobTopics) request.add_topics(std::string(topic));
    request.set_max_records(queue_->drains ? 1'000 : 1 << world_.Between(0, 7));
    request.set_wait_ms(static_cast<int32_t>(world_.Between(0, 600)));
    if (world_.Chance(100)) request.set_max_bytes(1'000);
    for (auto& [delivery, verdict] : held_) {
      verdict = world_.Chance(30) ? AckType::kRenew : VerdictOn(world_, delivery.job);
      if (queue_->drains) verdict = AckType::kAccept;
      v1::Acknowledgement& ack = *request.add_acknowledgements();
      ack.set_topic(delivery.job.topic);
      ack.set_partition(delivery.job.partition);
      ack.set_offset(static_cast<uint64_t>(delivery.job.offset));
      ack.set_delivery_count(delivery.count);
      ack.set_action(static_cast<v1::Acknowledgement::Action>(verdict));
      queue_->history.Acknowledging(delivery, verdict);
    }
    return request;
  }

  void Take(const v1::ReceiveResponse& response, const std::vector<HeldJob>& sent,
            int64_t sent_ms) {
    JobHistory& history = queue_->history;
    std::set<size_t> refused;
    for (const v1::RefusedAcknowledgement& one : response.refused()) {
      if (one.reason() != v1::RefusedAcknowledgement::LOCK_LOST) {
        world_.Find(name_ + " is told that its job was never delivered");
      }
      refused.insert(static_cast<size_t>(one.index()));
    }
    for (size_t i = 0; i < sent.size(); ++i) {
      history.Acknowledged(sent[i].delivery, sent[i].verdict, !refused.contains(i));
      if (sent[i].verdict == AckType::kRenew && !refused.contains(i)) held_.push_back(sent[i]);
    }
    for (const v1::Job& job : response.jobs()) {
      const JobId id{job.topic(), job.partition(), static_cast<int64_t>(job.offset())};
      held_.push_back({{id, job.delivery_count()}});
      history.Delivered(held_.back().delivery, sent_ms);
    }
    for (const HeldJob& held : held_) history.Locked(held.delivery, sent_ms);
  }

  const std::shared_ptr<SimQueue> queue_;
  std::vector<HeldJob> held_;
  uint64_t timers_ = 0;
};

// Its locks end with its session, so the history does not rely on them.
class KafkaWorker final : public KafkaClient {
 public:
  KafkaWorker(SimCluster& cluster, Workload& workload, KafkaRoute route,
              std::shared_ptr<SimQueue> queue)
      : KafkaClient(cluster, workload, NameOnRoute("worker", route), route),
        queue_(std::move(queue)) {}

  void Act() override {
    if (target().topic.empty() || world_.Chance(30)) {
      held_.clear();
      if (!SetTarget(kJobTopics[world_.dice.Below(kJobTopics.size())])) return ActIn(100, 500);
    }
    if (!routed()) {
      epoch_ = 0;
      return Route();
    }
    kafka::ShareFetchRequest request{
        .group = queue_->group, .member = name_, .session_epoch = epoch_};
    request.topics.push_back({target().topic_id, {{target().partition}}});
    request.renews = epoch_ > 0 && world_.Chance(50);
    if (!request.renews) request.max_records = 1 << world_.Between(0, 7);
    if (!request.renews) request.max_wait_ms = 500;
    std::vector<HeldJob> sent;
    for (auto& [offset, held] : held_) {
      if (epoch_ == 0) break;
      held.verdict = request.renews ? AckType::kRenew : VerdictOn(world_, held.delivery.job);
      request.topics[0].partitions[0].batches.push_back(
          {offset, offset, {static_cast<int8_t>(held.verdict)}});
      queue_->history.Acknowledging(held.delivery, held.verdict);
      sent.push_back(held);
    }
    if (epoch_++ > 0 && !request.renews) held_.clear();
    Send<kafka::ShareFetchResponse>(
        request,
        request.renews ? kShareVersionWithRenewals : AnyVersion(kafka::ApiKey::kShareFetch),
        [this, sent, sent_ms = world_.now_ms()](const kafka::ShareFetchResponse* response) {
          if (response == nullptr) return RouteFailed();
          if (response->error != 0) return Fail(base::StrCat("ShareFetch error ", response->error));
          Take(response->topics.at(0).partitions.at(0), sent, sent_ms);
        });
  }

 private:
  void Take(const kafka::ShareFetchResponse::Partition& row, const std::vector<HeldJob>& sent,
            int64_t sent_ms) {
    const auto ack_error = static_cast<kafka::ErrorCode>(row.ack_error);
    if (row.ack_error == 0 || ack_error == kafka::ErrorCode::kInvalidRecordState) {
      for (const HeldJob& one : sent) {
        queue_->history.Acknowledged(one.delivery, one.verdict, row.ack_error == 0);
      }
    } else {
      ExpectRetriable("an acknowledgement", row.ack_error);
    }
    if (row.error != 0) {
      ExpectRetriable("ShareFetch", row.error);
      return RouteFailed();
    }
    const auto batches = DecodeKafkaBatches(row.records.received);
    if (!batches.ok()) return Fail(batches.status().ToString());
    // With an empty range, the ledger only checks that no record is aborted.
    const Offset none(INT64_MAX);
    workload_.ledger().Compare(name_, {target().topic, target().partition}, none, none, *batches);
    std::set<int64_t> offsets;
    for (const log::Entry& batch : *batches) {
      const absl::Status read = log::ForEachRecord(batch, [&](const log::KeyedRecord& record) {
        offsets.insert(static_cast<int64_t>(record.offset.value()));
      });
      if (!read.ok()) return Fail(read.ToString());
    }
    for (const kafka::ShareFetchResponse::Acquired& range : row.acquired) {
      for (int64_t offset = range.first_offset; offset <= range.last_offset; ++offset) {
        if (!offsets.contains(offset)) return Fail("an acquired offset has no record");
        held_[offset] = {{{target().topic, target().partition, offset}, range.delivery_count}};
        queue_->history.Delivered(held_[offset].delivery, sent_ms);
      }
    }
    if (world_.Chance(20)) Reroute();
    ActIn(0, WorkTimeMs(world_));
  }

  const std::shared_ptr<SimQueue> queue_;
  std::map<int64_t, HeldJob> held_;  // by offset in the target
  int32_t epoch_ = 0;
};

}  // namespace

std::shared_ptr<Client> NewJobProducer(SimCluster& cluster, Workload& workload,
                                       std::shared_ptr<SimQueue> queue) {
  return std::make_shared<JobProducer>(cluster, workload, std::move(queue));
}
std::shared_ptr<Client> NewGrpcWorker(SimCluster& cluster, Workload& workload, std::string name,
                                      std::shared_ptr<SimQueue> queue) {
  return std::make_shared<GrpcWorker>(cluster, workload, std::move(name), std::move(queue));
}
std::shared_ptr<Client> NewKafkaWorker(SimCluster& cluster, Workload& workload, KafkaRoute route,
                                       std::shared_ptr<SimQueue> queue) {
  return std::make_shared<KafkaWorker>(cluster, workload, route, std::move(queue));
}

}  // namespace cairn::sim
