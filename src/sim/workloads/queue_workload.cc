// One queue works off the topics of the other workloads. After the faults it must drain, and each
// job must be accepted, have a dead letter, or be counted as lost. A team runs a second, declared
// queue.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/numbers.h"
#include "base/status_macros.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/group_calls.h"
#include "log/records.h"
#include "sim/clients/queue_team.h"
#include "sim/clients/queue_workers.h"
#include "sim/workloads/feature_workload.h"

namespace cairn::sim {
namespace {

constexpr int64_t kQueueStartMs = 30'000;
constexpr int64_t kQueueDrainMs = 120'000;
constexpr int64_t kQueueLookMs = 200;
constexpr size_t kQueueScanBytes = 1 << 20;

using RecordVisitor = std::function<void(int64_t offset, const log::RecordView& record)>;

// Nullopt for a probe of the run.
std::optional<JobId> JobOfLetter(const log::RecordView& letter) {
  std::map<std::string_view, std::string> headers;
  for (const log::HeaderView& header : letter.headers)
    headers[header.name] = header.value.value_or("");
  JobId job{headers["__dlq.errors.topic"]};
  const bool is_letter = absl::SimpleAtoi(headers["__dlq.errors.partition"], &job.partition) &&
                         absl::SimpleAtoi(headers["__dlq.errors.offset"], &job.offset);
  return is_letter ? std::optional(job) : std::nullopt;
}

// Visits the committed records from `from` on.
absl::Status VisitJobRecords(broker::Partition& log, Offset from, const RecordVisitor& visit) {
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const broker::FetchResult read,
                           log.ReadNow(from, kQueueScanBytes, broker::ReadSource::kDisk));
    if (read.entries.empty()) return absl::OkStatus();
    for (const log::Entry& batch : read.entries) {
      if (batch.header.is_marker() || batch.header.hollow()) continue;
      log::RecordsReader reader(batch.body(), 0);
      for (log::RecordView record; reader.Next(record).value();) {
        const Offset offset = batch.header.base_offset + reader.offset_delta();
        if (offset >= from) visit(static_cast<int64_t>(offset.value()), record);
      }
    }
    from = read.entries.back().header.end_offset();
  }
}

int64_t FinishedOffsetsIn(const groups::QueueReport& report) {
  int64_t offsets = 0;
  for (const groups::QueuePartition& one : report.partitions) offsets += one.start;
  return offsets;
}

class QueueWorkload final : public FeatureWorkload {
 public:
  explicit QueueWorkload(const RunParts& run) : FeatureWorkload(run) {
    world_.archive_cache_bytes = 32 << 20;  // a queue reads all partitions at once
  }

  void Configure() override {
    cluster::ConfigureGroup command{.group = queue_->group};
    const auto set = [&command](const cluster::GroupSetting& setting, const auto& value) {
      command.settings[std::string(setting.name)] = base::StrCat(value);
    };
    set(cluster::kShareOffsetReset, "earliest");
    set(cluster::kShareIsolation, "read_committed");
    set(cluster::kShareLockDuration, kJobLockMs);
    set(cluster::kShareDeliveryLimit, kJobDeliveryLimit);
    set(cluster::kRetryDelay, 100 * world_.Between(0, 2));
    set(cluster::kDeadLetterTopic, kDeadLettersTopic);
    if (world_.Chance(300)) set(cluster::kShareMaxUnfinished, 100);
    cluster_.OrderAndWait(command);
  }

  void Start() override {
    broker::TopicSettingsChange settings;
    settings.kept[std::string(cluster::kAcceptsDeadLetters)] = "true";
    cluster_.machine(0).node().CreateTopic(std::string(kDeadLettersTopic), 1, 0, settings,
                                           [](const absl::StatusOr<broker::TopicInfo>&) {});
    cluster_.machine(0).node().CreateTopic(std::string(kTeamJobsTopic), 1, 0,
                                           {.retention_bytes = -1, .retention_ms = -1},
                                           [](const absl::StatusOr<broker::TopicInfo>&) {});
    workload_.Add(NewQueueTeam(cluster_, workload_, GroupInFirstPartition("queue-team"), team_));
    for (const char* name : {"worker-1", "worker-2"}) {
      workload_.Add(NewGrpcWorker(cluster_, workload_, name, queue_));
    }
    for (const KafkaRoute route : kKafkaRoutes) {
      workload_.Add(NewKafkaWorker(cluster_, workload_, route, queue_));
    }
    // Records that are removed before the queue starts are none of its jobs.
    world_.Expect(
        kQueueStartMs, "the queue has not started",
        [this]() -> std::string {
          if (LeaderOf(kDeadLettersTopic, 0) == nullptr) return "there is no dead-letter topic";
          return PollReport() ? "" : "a topic has no start offsets";
        },
        kQueueLookMs);
    workload_.Add(NewJobProducer(cluster_, workload_, queue_));
  }

  void Rest() override {
    queue_->drains = team_->drains = true;
    report_->reset();
    std::string missing = "its coordinator does not answer";
    const auto find_missing = [&] {
      if (!team_->is_declared) return std::string("the team has no queue");
      if (!team_->owed.empty()) return "the team waits for " + *team_->owed.begin();
      if (const auto report = PollReport()) {
        finished_offsets_ = std::max(finished_offsets_, FinishedOffsetsIn(*report));
        missing = CheckDrained(*report);
      }
      return missing;
    };

    // A node with 4 KiB for responses delivers one batch at a time, so the time that the queue
    // needs grows with its backlog. It gets more time for as long as it advances.
    const auto progress = [this] {
      return finished_offsets_ - static_cast<int64_t>(team_->owed.size());
    };
    const bool is_drained =
        HasStarvedNode() &&
        world_.RunWhileAdvancing(kQueueDrainMs, find_missing, progress, kQueueLookMs);
    // The backlog grows with the duration of the faults.
    const int64_t limit_ms = std::max(kQueueDrainMs, world_.now_ms() / 2);
    if (!is_drained) {
      world_.Expect(limit_ms, "the queue has not drained", find_missing, kQueueLookMs);
    }
    queue_->drains = team_->drains = false;
  }

 private:
  bool HasStarvedNode() {
    return std::ranges::any_of(cluster_.InService(), [this](size_t number) {
      Machine& machine = cluster_.machine(number);
      return machine.up() && machine.node().response_memory().limit_bytes() < kQueueScanBytes;
    });
  }

  // Asks for the next report, and returns the last one if it has all topics.
  std::optional<groups::QueueReport> PollReport() {
    if (const auto machine = cluster_.AnyWorking()) {
      cluster_.machine(*machine).groups().Call<groups::GroupMethod<groups::DescribeCall>>(
          {queue_->group},
          [report = report_](const absl::StatusOr<groups::DescribeAnswer>& answer) {
            if (!answer.ok() || !answer->queue) return;
            std::set<std::string> topics;
            for (const auto& one : answer->queue->partitions) topics.insert(one.topic);
            if (topics.size() == kJobTopics.size()) report->emplace(*answer->queue);
          });
    }
    return std::exchange(*report_, std::nullopt);
  }

  // The leader's replica; null while there is none.
  std::shared_ptr<const broker::HostedReplica> LeaderOf(std::string_view name, int32_t partition,
                                                        cluster::Node** node = nullptr) {
    const auto view = cluster_.Metadata();
    const cluster::Topic* const topic = view->metadata.FindTopic(name);
    for (const size_t number : cluster_.InService()) {
      Machine& machine = cluster_.machine(number);
      if (topic == nullptr || !machine.up() || !cluster_.Belongs(machine)) continue;
      const GroupId group = topic->group(static_cast<size_t>(partition));
      if (!machine.node().LeadershipOf(group).serves_here) continue;
      if (node != nullptr) *node = &machine.node();
      return machine.node().host().Find(group);
    }
    return nullptr;
  }

  // Visits the records on the leader's disk, and returns the offset below which records may have
  // been removed permanently.
  absl::StatusOr<int64_t> Scan(std::string_view topic, int32_t partition,
                               const RecordVisitor& visit) {
    cluster::Node* node = nullptr;
    const auto leader = LeaderOf(topic, partition, &node);
    if (leader == nullptr) return absl::UnavailableError("a partition has no leader");
    CAIRN_ASSIGN_OR_RETURN(const auto log, node->FindPartition(topic, PartitionId(partition),
                                                               cluster::ReadsFrom::kHere,
                                                               broker::Isolation::kCommitted));
    Offset start = leader->partition->log_start();
    CAIRN_RETURN_IF_ERROR(VisitJobRecords(*log, start, visit));
    if (topic == kKeptTopic) {
      start = cluster_.history().MayBeginAt(leader->spec.group);
    } else {
      // Each replica applies retention itself, and another one may have led before.
      start = std::max(start, cluster_.history().FurthestStart(leader->spec.group));
    }
    return static_cast<int64_t>(start.value());
  }

  // Returns what is missing, or judges all jobs.
  std::string CheckDrained(const groups::QueueReport& report) {
    for (const groups::QueuePartition& one : report.partitions) {
      const auto leader = LeaderOf(one.topic, one.partition);
      if (leader == nullptr || one.unfinished > 0 ||
          std::cmp_less(one.start, leader->partition->ends().readable.value())) {
        return base::StrCat(one.topic, "/", one.partition, " is at ", one.start, " with ",
                            one.unfinished, " unfinished jobs ", report.dead_letter_error);
      }
    }
    // Other workloads add partitions to any topic.
    const auto view = cluster_.Metadata();
    const cluster::Topic* const topic = view->metadata.FindTopic(kDeadLettersTopic);
    if (topic == nullptr) return "there is no dead-letter topic";
    for (int32_t number = 0; number < std::ssize(topic->partitions); ++number) {
      const auto letters =
          Scan(kDeadLettersTopic, number, [this](int64_t, const log::RecordView& letter) {
            if (const auto job = JobOfLetter(letter)) queue_->history.HasDeadLetter(*job);
          });
      if (!letters.ok()) return letters.status().ToString();
    }
    for (const groups::QueuePartition& one : report.partitions) {
      std::set<int64_t> offsets;
      const auto start =
          Scan(one.topic, one.partition,
               [&](int64_t offset, const log::RecordView&) { offsets.insert(offset); });
      if (!start.ok()) return start.status().ToString();
      if (one.topic == kTableTopic) offsets = LastOffsetsOfKeys(one.partition);
      queue_->history.CheckFinished(one, *start, offsets, one.topic == kTableTopic);
    }
    return "";
  }

  // Compaction on an earlier leader may have removed all other records, including tombstones.
  std::set<int64_t> LastOffsetsOfKeys(int32_t partition) {
    std::map<std::string, int64_t> last;
    const auto scanned =
        Scan(kTableTopic, partition, [&](int64_t offset, const log::RecordView& record) {
          const std::string key(record.key.value_or(""));
          last.erase(key);
          if (record.value) last[key] = offset;
        });
    if (!scanned.ok()) world_.Find(scanned.status().ToString());
    std::set<int64_t> offsets;
    for (const auto& [key, offset] : last) offsets.insert(offset);
    return offsets;
  }

  const std::shared_ptr<SimQueue> queue_ =
      std::make_shared<SimQueue>(SimQueue{GroupInFirstPartition("queue"), JobHistory(world_)});
  const std::shared_ptr<TeamJobs> team_ = std::make_shared<TeamJobs>();
  int64_t finished_offsets_ = 0;  // the most that a report has shown
  // Shared with pending calls.
  const std::shared_ptr<std::optional<groups::QueueReport>> report_ =
      std::make_shared<std::optional<groups::QueueReport>>();
};

}  // namespace

std::unique_ptr<FeatureWorkload> NewQueueWorkload(const RunParts& run) {
  return std::make_unique<QueueWorkload>(run);
}

}  // namespace cairn::sim
