#include "sim/clients/queue_team.h"

#include <functional>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "cairn/v1/queues.pb.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/share/job_reader.h"
#include "log/v1/log.pb.h"
#include "sim/client.h"
#include "sim/clients/http_caller.h"

namespace cairn::sim {
namespace {

constexpr int64_t kTeamTimeoutMs = 12'000;
// A wrong clock stays wrong for at least this long.
constexpr int64_t kWrongClockMs = 1'000;

class QueueTeam final : public Client {
 public:
  QueueTeam(SimCluster& cluster, Workload& workload, std::string group,
            std::shared_ptr<TeamJobs> jobs)
      : Client(cluster, workload, "queue-team"), group_(std::move(group)), jobs_(std::move(jobs)) {
    UseHttp();
  }

  void Act() override {
    const auto machine = cluster_.AnyWorking();
    if (!machine || (workload_.stopped() && !jobs_->drains)) return ActAfter(500);
    machine_ = *machine;
    if (!jobs_->is_declared) return Declare();
    if (may_be_paused_ && world_.Chance(200)) return Resume();
    if (world_.Chance(jobs_->drains ? 300 : 50)) return Redrive();
    if (jobs_->drains || world_.Chance(500)) return Receive();
    if (world_.Chance(40)) return Pause();
    world_.Chance(5) ? Purge() : SendJobs();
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

  template <typename Response>
  void Call(const char* path, const google::protobuf::MessageLite& request,
            const std::function<void(const Response&)>& on_success) {
    ActAfter(kTeamTimeoutMs);
    http_->Start(cluster_.machine(machine_).address(),
                 {.path = path,
                  .request = request.SerializeAsString(),
                  .timeout_ms = kTeamTimeoutMs,
                  .on_message =
                      [this, on_success](std::string_view bytes) {
                        Response response;
                        response.ParseFromString(std::string(bytes))
                            ? on_success(response)
                            : world_.Find(name_ + " got an invalid response");
                      },
                  .on_end =
                      [this, path](const absl::Status& status) {
                        world_.Note(base::StrCat(name_, ": ", path, " ", status.ToString()));
                        ActAfter(world_.Between(10, 200));
                      }});
  }

  template <typename Request>
  Request NewRequest() const {
    Request request;
    request.set_group(group_);
    return request;
  }

  void Declare() {
    auto request = NewRequest<v1::CreateQueueRequest>();
    request.add_topics(topic_);
    auto& settings = *request.mutable_settings();
    settings[std::string(cluster::kDeadLetterTopic.name)] = topic_ + "-letters";
    settings[std::string(cluster::kShareLockDuration.name)] = "2000";
    settings[std::string(cluster::kMaxRetryDelay.name)] = "1000";
    // The probes of the run must not fail, because their keys are unique.
    settings[std::string(cluster::kShareDeliveryLimit.name)] = "1000";
    Call<v1::CreateQueueResponse>("/cairn.v1.Queues/Create", request,
                                  [this](const auto&) { jobs_->is_declared = true; });
  }

  void SendJobs() {
    log::BatchBuilder builder;
    std::vector<std::string> values(1 + world_.dice.Below(8));
    for (std::string& value : values) {
      value = base::StrCat("job-", ++sent_);
      const std::string due_ms =
          base::StrCat(world_.clock.WallMs() + world_.Between(-10'000, 20'000));
      log::RecordView job{.value = value, .headers = {{groups::kDeliverAtHeader, due_ms}}};
      job.timestamp_ms = world_.clock.WallMs();
      builder.Add(job);
    }
    const log::Batch batch = builder.Take();
    logapi::v1::ProduceRequest request;
    request.set_topic(topic_);
    request.set_partition(0);
    request.mutable_batch()->set_records(batch.records);
    request.mutable_batch()->set_record_count(batch.record_count);
    request.mutable_batch()->set_base_timestamp_ms(batch.base_timestamp_ms);
    request.mutable_batch()->set_max_timestamp_ms(batch.max_timestamp_ms);
    Call<logapi::v1::ProduceResponse>("/log.v1.Log/Produce", request,
                                      [this, values](const auto& response) {
                                        if (open_purges_ == 0)
                                          jobs_->owed.insert(values.begin(), values.end());
                                        end_ = response.offset() + values.size();
                                      });
  }

  void Receive() {
    auto request = NewRequest<v1::ReceiveRequest>();
    request.add_topics(topic_);
    request.set_worker(name_);
    request.set_max_records(1 << world_.Between(0, 7));
    for (const v1::Job& job : std::exchange(held_, {})) {
      const bool rejects = !jobs_->drains && !job.has_key() && world_.Chance(200);
      v1::Acknowledgement& ack = *request.add_acknowledgements();
      ack.set_topic(topic_);
      ack.set_partition(job.partition());
      ack.set_offset(job.offset());
      ack.set_action(rejects ? v1::Acknowledgement::REJECT : v1::Acknowledgement::ACCEPT);
      ack.set_error(base::StrCat("error at ", job.offset()));
      if (!rejects) jobs_->owed.erase(job.value());
    }
    const int64_t trusted_until_ms = IsClockRight() ? world_.now_ms() + kWrongClockMs : 0;
    Call<v1::ReceiveResponse>("/cairn.v1.Queues/Receive", request,
                              [this, trusted_until_ms](const auto& response) {
                                held_.assign(response.jobs().begin(), response.jobs().end());
                                if (is_paused_) world_.coverage.Judged("queue-pause");
                                for (const v1::Job& job : held_) {
                                  if (is_paused_)
                                    Fail(job.offset(), "was delivered by a paused queue");
                                  if (job.partition() == 0 && job.offset() < purged_end_)
                                    Fail(job.offset(), "was delivered after a purge");
                                  if (IsClockRight() && world_.now_ms() < trusted_until_ms)
                                    CheckIsDue(job);
                                }
                              });
  }

  // A node corrects a wrong clock only to within a round trip, and keeps that correction for some
  // seconds after the machine's clock is right again.
  bool IsClockRight() const {
    Machine& machine = cluster_.machine(machine_);
    return machine.up() && machine.node().clock().WallMs() == world_.clock.WallMs();
  }

  void CheckIsDue(const v1::Job& job) {
    int64_t due_ms = 0;
    if (job.headers().empty() || !absl::SimpleAtoi(job.headers(0).value(), &due_ms)) return;
    world_.coverage.Judged("job-due");
    if (const int64_t early_ms = due_ms - world_.clock.WallMs(); early_ms > 0) {
      Fail(job.offset(), base::StrCat("was delivered by ", cluster_.machine(machine_).name(), " ",
                                      early_ms, " ms before it was due"));
    }
  }

  void Pause() {
    may_be_paused_ = true;
    ++open_switches_;
    Call<v1::PauseQueueResponse>("/cairn.v1.Queues/Pause", NewRequest<v1::PauseQueueRequest>(),
                                 [this](const auto&) { is_paused_ = --open_switches_ == 0; });
  }

  void Resume() {
    auto request = NewRequest<v1::PauseQueueRequest>();
    request.set_resume(true);
    is_paused_ = false;
    ++open_switches_;
    Call<v1::PauseQueueResponse>("/cairn.v1.Queues/Pause", request,
                                 [this](const auto&) { may_be_paused_ = --open_switches_ > 0; });
  }

  void Purge() {
    jobs_->owed.clear();
    ++open_purges_;
    Call<v1::PurgeQueueResponse>("/cairn.v1.Queues/Purge", NewRequest<v1::PurgeQueueRequest>(),
                                 [this](const auto&) {
                                   world_.coverage.Reached("queue-purged");
                                   --open_purges_;
                                   purged_end_ = end_;
                                 });
  }

  void Redrive() {
    auto request = NewRequest<v1::RedriveRequest>();
    *request.mutable_cursor() = cursor_;
    if (!jobs_->drains) request.set_reason(base::StrCat(world_.Between(0, 9)));
    Call<v1::RedriveResponse>("/cairn.v1.Queues/Redrive", request, [this](const auto& response) {
      cursor_ = response.cursor();
      for (const auto& job : response.jobs()) {
        world_.coverage.Reached("job-redriven");
        if (absl::StrContains(job.reason(), "error at") &&
            !job.reason().ends_with(base::StrCat(" ", job.offset())))
          Fail(job.offset(), "has the error of another job");
      }
    });
  }

  void Fail(uint64_t offset, std::string_view what) {
    world_.Find(base::StrCat("the job at offset ", offset, " of ", topic_, " ", what));
  }

  const std::string group_;
  const std::string topic_{kTeamJobsTopic};
  const std::shared_ptr<TeamJobs> jobs_;
  size_t machine_ = 0;
  uint64_t timers_ = 0;
  uint64_t sent_ = 0;
  uint64_t end_ = 0;  // of the acknowledged jobs
  uint64_t purged_end_ = 0;
  std::vector<v1::Job> held_;
  v1::RedriveCursor cursor_;
  bool is_paused_ = false;
  bool may_be_paused_ = false;
  // Calls without a response, which may take effect at any time.
  int open_switches_ = 0;
  int open_purges_ = 0;
};

}  // namespace

std::shared_ptr<Client> NewQueueTeam(SimCluster& cluster, Workload& workload, std::string group,
                                     std::shared_ptr<TeamJobs> jobs) {
  return std::make_shared<QueueTeam>(cluster, workload, std::move(group), std::move(jobs));
}

}  // namespace cairn::sim
