#include "cairn/queue_consumer.h"

#include <utility>

#include "base/status_macros.h"
#include "client/queue_worker.h"

namespace cairn {
namespace {

OwnedRecord TakeJobRecord(v1::Job& job) {
  OwnedRecord record;
  record.topic = job.topic();
  record.partition = job.partition();
  record.offset = job.offset();
  record.timestamp_ms = job.timestamp_ms();
  if (job.has_key()) record.key = std::move(*job.mutable_key());
  if (job.has_value()) record.value = std::move(*job.mutable_value());
  for (const v1::Job::Header& header : job.headers()) {
    record.headers.push_back({.name = header.name()});
    if (header.has_value()) record.headers.back().value = header.value();
  }
  return record;
}

absl::Status AcknowledgeJob(client::QueueWorker* worker, uint64_t lock,
                            v1::Acknowledgement::Action action,
                            std::optional<int32_t> delay_ms = std::nullopt) {
  if (worker == nullptr) return absl::FailedPreconditionError("the job was moved");
  return worker->Acknowledge({&lock, 1}, action, delay_ms);
}

}  // namespace

Job::Job(std::shared_ptr<client::QueueWorker> worker, uint64_t lock, OwnedRecord record,
         int32_t delivery_count)
    : worker_(std::move(worker)),
      lock_(lock),
      record_(std::move(record)),
      delivery_count_(delivery_count) {}

Job& Job::operator=(Job&& other) noexcept {
  Job taken(std::move(other));  // releases the former job
  std::swap(worker_, taken.worker_);
  std::swap(lock_, taken.lock_);
  record_ = std::move(taken.record_);
  delivery_count_ = taken.delivery_count_;
  return *this;
}

Job::~Job() {
  if (worker_ != nullptr) worker_->Drop(lock_);
}

absl::Status Job::Accept() {
  return AcknowledgeJob(worker_.get(), lock_, v1::Acknowledgement::ACCEPT);
}

absl::Status Job::Release(std::optional<int32_t> delay_ms) {
  return AcknowledgeJob(worker_.get(), lock_, v1::Acknowledgement::RELEASE, delay_ms);
}

absl::Status Job::Reject() {
  return AcknowledgeJob(worker_.get(), lock_, v1::Acknowledgement::REJECT);
}

absl::Status Job::Return() {
  if (worker_ != nullptr) worker_->Uncount(lock_);
  return Release(0);
}

bool Job::IsLocked() const { return worker_ != nullptr && worker_->IsLocked(lock_); }

void Job::SetError(std::string_view text) {
  if (worker_ != nullptr) worker_->SetError(lock_, text);
}

QueueConsumer::QueueConsumer(std::shared_ptr<Client> client, QueueOptions options)
    : worker_(std::make_shared<client::QueueWorker>(std::move(client), std::move(options))) {}

absl::StatusOr<std::optional<Job>> QueueConsumer::Next(int64_t wait_ms) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<Job> jobs, NextJobs(1, wait_ms));
  return jobs.empty() ? std::optional<Job>() : std::optional(std::move(jobs.front()));
}

absl::StatusOr<std::vector<Job>> QueueConsumer::NextJobs(int32_t max_jobs, int64_t wait_ms) {
  if (max_jobs < 1) return absl::InvalidArgumentError("max_jobs must be at least 1");
  CAIRN_ASSIGN_OR_RETURN(v1::ReceiveResponse response, worker_->Receive(max_jobs, wait_ms));
  std::vector<Job> jobs;
  jobs.reserve(static_cast<size_t>(response.jobs_size()));
  for (v1::Job& job : *response.mutable_jobs()) {
    OwnedRecord record = TakeJobRecord(job);
    jobs.push_back(Job(worker_, worker_->Hold(job, response.lock_ms()), std::move(record),
                       job.delivery_count()));
  }
  return jobs;
}

QueueStatus QueueConsumer::status() const { return worker_->status(); }

absl::Status QueueConsumer::AcceptAll(std::span<Job> jobs) {
  std::vector<uint64_t> locks;
  for (const Job& job : jobs) {
    if (job.worker_ != worker_) return absl::InvalidArgumentError("a job is not of this consumer");
    locks.push_back(job.lock_);
  }
  if (locks.empty()) return absl::OkStatus();
  return worker_->Acknowledge(locks, v1::Acknowledgement::ACCEPT, std::nullopt);
}

}  // namespace cairn
