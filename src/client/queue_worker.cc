#include "client/queue_worker.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <random>
#include <utility>

#include "base/escaped_name.h"
#include "base/json_bytes.h"
#include "base/strings.h"
#include "cairn/v1/queues.grpc.pb.h"
#include "client/any_node_call.h"

namespace cairn::client {
namespace {

// The limits of queues.proto.
constexpr int64_t kMaxReceiveWaitMs = 20'000;
constexpr int kMaxAcknowledgements = 10'000;
constexpr size_t kMaxErrorTextBytes = 512;
// A topic's description names all nodes, so the worker outlives the one that it was given.
constexpr auto kDiscoveryAge = std::chrono::seconds(30);
// How soon a worker that holds jobs repeats a failed discovery. A renewal may be hours away.
constexpr auto kDiscoveryRetry = std::chrono::milliseconds(500);
// Two renewals may fail before a lock expires.
constexpr int kRenewalsPerLock = 3;

QueueOptions CompleteQueueOptions(QueueOptions options) {
  if (!base::IsUtf8(options.group)) options.group = base::EscapeName(options.group);
  if (!options.worker.empty()) return options;
  std::array<char, 128> host{};
  const bool has_name = gethostname(host.data(), host.size() - 1) == 0 && base::IsUtf8(host.data());
  options.worker = base::StrCat(has_name ? host.data() : "worker", "-", std::random_device()());
  return options;
}

}  // namespace

QueueWorker::QueueWorker(std::shared_ptr<Client> client, QueueOptions options)
    : client_(std::move(client)),
      options_(CompleteQueueOptions(std::move(options))),
      thread_([this] { Maintain(); }) {}

QueueWorker::~QueueWorker() {
  {
    const base::MutexLock guard(mutex_);
    ends_ = true;
    changed_.NotifyAll();
  }
  thread_.join();
}

absl::StatusOr<v1::ReceiveResponse> QueueWorker::Receive(int32_t max_jobs, int64_t wait_ms) {
  v1::ReceiveRequest request;
  request.set_group(options_.group);
  request.set_worker(options_.worker);
  request.mutable_topics()->Add(options_.topics.begin(), options_.topics.end());
  request.set_max_records(max_jobs);
  const int64_t longest_ms =
      std::min<int64_t>(kMaxReceiveWaitMs, client_->impl().options().timeout_ms / 2);
  const Clock::time_point began = Clock::now();
  for (int64_t left_ms = std::max<int64_t>(wait_ms, 0);;) {
    DiscoverNodes();
    request.set_wait_ms(static_cast<int32_t>(std::min(left_ms, longest_ms)));
    auto response =
        AskAnyNode(client_->impl(), &v1::Queues::Stub::Receive, request, Repeatable::kYes);
    if (response.ok()) {
      NoteStatus(*response);
      // The node may have been starting at the first attempt.
      DiscoverNodes();
    }
    if (!response.ok() || !response->jobs().empty() || left_ms <= longest_ms) return response;
    left_ms = std::max<int64_t>(wait_ms - (Clock::now() - began) / std::chrono::milliseconds(1), 0);
  }
}

void QueueWorker::DiscoverNodes() const {
  if (options_.topics.empty()) return;
  client_->impl().brokers().RefreshIfOlder(options_.topics.front(), kDiscoveryAge);
}

void QueueWorker::NoteStatus(const v1::ReceiveResponse& response) {
  const v1::QueueRules& rules = response.rules();
  const base::MutexLock guard(mutex_);
  status_ = {rules.delivery_limit(),   rules.dead_letter_topic(),
             rules.discards_failed(),  rules.paused(),
             response.may_have_more(), status_.created || response.created()};
  allows_renewals_ = rules.allows_renewals();
}

QueueStatus QueueWorker::status() {
  const base::MutexLock guard(mutex_);
  return status_;
}

uint64_t QueueWorker::Hold(const v1::Job& job, int32_t lock_ms) {
  Held held{.since = Clock::now(), .until = Clock::now() + std::chrono::milliseconds(lock_ms)};
  held.next.set_topic(job.topic());
  held.next.set_topic_id(job.topic_id());
  held.next.set_partition(job.partition());
  held.next.set_offset(job.offset());
  held.next.set_delivery_count(job.delivery_count());
  held.next.set_action(v1::Acknowledgement::RENEW);
  const base::MutexLock guard(mutex_);
  held_.emplace(++last_lock_, std::move(held));
  RenewWithin(lock_ms);
  return last_lock_;
}

bool QueueWorker::IsLocked(uint64_t lock) {
  const base::MutexLock guard(mutex_);
  return held_.contains(lock) && Clock::now() < held_.at(lock).until;
}

void QueueWorker::SetError(uint64_t lock, std::string_view text) {
  const std::string cut(base::CutText(text, kMaxErrorTextBytes));
  const base::MutexLock guard(mutex_);
  if (held_.contains(lock))
    held_.at(lock).next.set_error(base::IsUtf8(cut) ? cut : base::EscapeName(cut));
}

void QueueWorker::Uncount(uint64_t lock) {
  const base::MutexLock guard(mutex_);
  if (held_.contains(lock)) held_.at(lock).uncounted = true;
}

void QueueWorker::RenewWithin(int32_t lock_ms) {
  lock_ms_ = lock_ms;
  const auto due = Clock::now() + std::chrono::milliseconds(lock_ms / kRenewalsPerLock);
  if (due >= due_) return;
  due_ = due;
  changed_.NotifyAll();
}

absl::Status QueueWorker::Acknowledge(std::span<const uint64_t> locks,
                                      v1::Acknowledgement::Action action,
                                      std::optional<int32_t> delay_ms) {
  v1::AcknowledgeRequest request;
  for (const uint64_t lock : locks) {
    const base::MutexLock guard(mutex_);
    const auto held = held_.find(lock);
    if (held == held_.end())
      return absl::FailedPreconditionError("an acknowledgement of the job was already sent");
    v1::Acknowledgement& ack = *request.add_acknowledgements() = held->second.next;
    ack.set_action(action);
    ack.set_uncounted(held->second.uncounted);
    if (delay_ms) ack.set_delay_ms(*delay_ms);
  }
  const auto response = Send(request);
  if (absl::IsInvalidArgument(response.status())) return response.status();
  {
    const base::MutexLock guard(mutex_);
    for (const uint64_t lock : locks) held_.erase(lock);
  }
  if (!response.ok() || response->refused().empty()) return response.status();
  return absl::AbortedError(
      "the lock of a job has expired, so it may be delivered again; `cairn group set --lock` sets "
      "its duration");
}

void QueueWorker::Drop(uint64_t lock) {
  const base::MutexLock guard(mutex_);
  const auto held = held_.find(lock);
  if (held == held_.end()) return;
  held->second.next.set_action(v1::Acknowledgement::RELEASE);
  due_ = Clock::now();
  changed_.NotifyAll();
}

absl::StatusOr<v1::AcknowledgeResponse> QueueWorker::Send(v1::AcknowledgeRequest request) const {
  request.set_group(options_.group);
  request.set_worker(options_.worker);
  return AskAnyNode(client_->impl(), &v1::Queues::Stub::Acknowledge, request, Repeatable::kYes);
}

std::optional<std::vector<QueueWorker::Due>> QueueWorker::AwaitDue() {
  const base::MutexLock guard(mutex_);
  while (!ends_ && Clock::now() < due_) {
    changed_.WaitFor(mutex_, std::min<Clock::duration>(due_ - Clock::now(), kDiscoveryRetry));
    if (!ends_ && !held_.empty() && Clock::now() < due_) return std::vector<Due>();
  }
  if (ends_ && held_.empty()) return std::nullopt;
  std::vector<Due> requests;
  const Clock::time_point now = Clock::now();
  std::erase_if(held_, [&](const auto& one) {
    const Held& held = one.second;
    const bool is_dropped = held.next.action() == v1::Acknowledgement::RELEASE;
    if (is_dropped || (now - held.since) / std::chrono::milliseconds(1) < options_.max_hold_ms) {
      if (requests.empty() ||
          requests.back().request.acknowledgements_size() == kMaxAcknowledgements) {
        requests.emplace_back();
      }
      *requests.back().request.add_acknowledgements() = held.next;
      requests.back().locks.push_back(one.first);
    }
    return is_dropped;
  });
  if (ends_) held_.clear();
  due_ = Clock::time_point::max();
  if (!held_.empty()) RenewWithin(lock_ms_);
  return requests;
}

void QueueWorker::Maintain() {
  while (auto requests = AwaitDue()) {
    DiscoverNodes();
    for (auto& [request, locks] : *requests) {
      const Clock::time_point sent = Clock::now();
      // After a failure the locks may expire, which each job's acknowledgement then reports.
      const auto response = Send(std::move(request));
      const base::MutexLock guard(mutex_);
      if (!response.ok()) continue;
      RenewWithin(response->lock_ms());
      for (const v1::RefusedAcknowledgement& refused : response->refused()) {
        const auto index = static_cast<size_t>(refused.index());
        const auto held =
            index < locks.size() ? held_.find(std::exchange(locks[index], 0)) : held_.end();
        if (held != held_.end() && allows_renewals_) held->second.until = sent;
      }
      for (const uint64_t lock : locks) {
        if (held_.contains(lock)) held_.at(lock).until = sent + std::chrono::milliseconds(lock_ms_);
      }
    }
  }
}

}  // namespace cairn::client
