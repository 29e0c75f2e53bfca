// cairn consume --queue: prints the jobs of a queue, or runs a command for each.
#include <sysexits.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <iostream>
#include <map>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "apps/interrupt.h"
#include "apps/queues/job_admission.h"
#include "apps/queues/job_command.h"
#include "apps/records/consume_flags.h"
#include "apps/records/output_writer.h"
#include "apps/records/record_printer.h"
#include "apps/report.h"
#include "apps/workers.h"
#include "base/mutex.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

// How long a worker waits before it looks for interrupts, or ends without --follow.
constexpr int64_t kJobWaitMs = 500;
constexpr uint64_t kPrintedJobs = 500;  // at a time
// The shell's exit statuses for a command that is not executable or not found.
constexpr int kNotExecutable = 126;
constexpr int kNoSuchCommand = 127;

bool IsOutage(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

std::string FateOfFailedJobs(const QueueStatus& queue) {
  if (queue.discards_failed) return "are discarded, as its settings say";
  if (!queue.dead_letter_topic.empty()) return "go to " + queue.dead_letter_topic;
  return "wait until `cairn queue create` gives it a dead-letter topic";
}

class QueueCommand {
 public:
  QueueCommand(const ConsumeFlags& flags, const std::shared_ptr<Client>& client)
      : flags_(flags),
        consumer_(client,
                  {.group = flags.queue,
                   .topics = flags.topics,
                   .max_hold_ms = flags.exec.empty() ? QueueOptions().max_hold_ms : INT64_MAX}),
        printer_(flags.format, flags.key_separator, flags.annotates_json()) {
    const decoding::SchemaSources schemas = SchemasOf(flags, client);
    for (const std::string& topic : flags.topics) decoders_.try_emplace(topic, schemas, topic);
  }

  absl::Status Run() {
    WorkOn(
        flags_.concurrency, flags_.concurrency,
        [this](size_t /*thread*/) {
          const absl::Status status = Work();
          const base::MutexLock lock(mutex_);
          failure_.Update(status);
          return true;
        },
        [this] { TellChanges(); });
    TellChanges();
    const base::MutexLock lock(mutex_);
    return failure_;
  }

 private:
  enum class Verdict : uint8_t { kRelease, kReject };
  struct Fetched {
    std::vector<Job> jobs = {};
    JobAdmission::Delivery delivery = JobAdmission::Delivery::kFirst;
    bool is_held_back = false;  // by the admission, so the queue may have more jobs
  };

  absl::StatusOr<Fetched> Fetch(uint64_t wanted) {
    if (!admission_.BeginFetch(std::chrono::milliseconds(kJobWaitMs)))
      return Fetched{.is_held_back = true};
    const absl::Cleanup end = [this] { admission_.EndFetch(); };

    CAIRN_ASSIGN_OR_RETURN(auto jobs, consumer_.NextJobs(static_cast<int32_t>(wanted), kJobWaitMs));
    if (jobs.empty() || flags_.exec.empty()) return Fetched{.jobs = std::move(jobs)};

    const auto delivery =
        JobAdmission::DeliveryOf(jobs.front().delivery_count(), consumer_.status().delivery_limit);
    if (admission_.Admit(delivery)) return Fetched{std::move(jobs), delivery};
    CAIRN_RETURN_IF_ERROR(jobs.front().Return());
    return Fetched{.is_held_back = true};
  }

  absl::Status Work() {
    Stopwatch undecided;
    for (uint64_t wanted = Reserve(0); wanted > 0;) {
      auto fetched = Fetch(wanted);
      if (!fetched.ok()) {
        CAIRN_RETURN_IF_ERROR(Tolerate(fetched.status()));
        WaitInterrupted(kJobWaitMs);
      } else if (fetched->is_held_back) {
        undecided = {};
      } else if (!fetched->jobs.empty()) {
        absl::StatusOr<size_t> done;
        admission_.Run(fetched->delivery, [&] { done = Process(fetched->jobs); });
        CAIRN_RETURN_IF_ERROR(done.status());
        wanted -= *done;
        undecided = {};
      } else if (!flags_.follow && !consumer_.status().may_have_more) {
        break;
      } else if (!flags_.follow && undecided.seconds() > flags_.client.timeout_s) {
        return absl::UnavailableError(
            "the queue may have more jobs, but could not deliver them within --timeout");
      }
      wanted = Reserve(wanted);
    }
    return absl::OkStatus();
  }

  // Takes the next jobs from --count. 0: the worker ends.
  uint64_t Reserve(uint64_t unused) {
    const base::MutexLock lock(mutex_);
    if (Interrupted() || !failure_.ok()) return 0;
    left_ += unused;
    const uint64_t taken = std::min(left_, flags_.exec.empty() ? kPrintedJobs : 1);
    left_ -= taken;
    return taken;
  }

  void Tell(const std::string& line) const {
    const base::MutexLock lock(mutex_);
    std::cerr << line + "\n";
  }

  // On the main thread.
  void TellChanges() {
    const QueueStatus queue = consumer_.status();
    if (queue.created && !has_reported_creation_) {
      has_reported_creation_ = true;
      Tell(base::StrCat("note: created the queue ", Printable(flags_.queue), "; failed jobs ",
                        FateOfFailedJobs(queue)));
    }

    const bool is_paused = queue.paused;
    if (std::exchange(was_paused_, is_paused) != is_paused)
      Tell(is_paused ? "the queue is paused" : "the queue has resumed");
    if (Interrupted() && running_ > 0 && isatty(STDERR_FILENO) != 0 &&
        !std::exchange(has_reported_interrupt_, true))
      Tell("finishing the running jobs; another signal stops them");
  }

  // With --follow, a worker outlasts an outage of the cluster.
  absl::Status Tolerate(absl::Status status) const {
    if (!absl::IsAborted(status) && !(IsOutage(status) && flags_.follow)) return status;
    Tell("warning: " + OneLine(base::StdView(status.message())));
    return absl::OkStatus();
  }

  // As Tolerate, for the result of an acknowledgement.
  absl::Status CheckAcknowledged(const absl::Status& status) const {
    if (IsOutage(status)) {
      Tell("warning: an acknowledgement failed, so its jobs may be delivered again");
    }
    return Tolerate(status);
  }

  // Returns why the job cannot be decoded, and then appends nothing; otherwise an empty string.
  // Errors: those of AwaitSchemas.
  absl::StatusOr<std::string> Format(const Job& job, std::string& text) const {
    const OwnedRecord& record = job.record();
    std::vector<Header> headers;
    headers.reserve(record.headers.size());
    for (const OwnedRecord::Header& one : record.headers) headers.push_back({one.name, one.value});
    const ConsumedRecord view{record.offset, record.timestamp_ms, record.key, record.value,
                              headers};
    const decoding::RecordDecoder& decoder = decoders_.at(record.topic);
    CAIRN_RETURN_IF_ERROR(AwaitSchemas(flags_, decoder, view));

    const size_t size_before = text.size();
    std::string failure;
    const base::MutexLock lock(format_mutex_);
    printer_.Append(view, flags_.topics.size() > 1 ? record.topic : "", record.partition, decoder,
                    text, flags_.requires_decoded_output() ? &failure : nullptr);
    if (!failure.empty()) text.resize(size_before);
    return failure;
  }

  // Returns how many of the jobs count toward --count.
  absl::StatusOr<size_t> Process(std::vector<Job>& jobs) {
    std::string text;
    std::vector<std::string> failures;
    for (const Job& job : jobs) {
      absl::StatusOr<std::string> failure = Format(job, text);
      if (failure.ok()) {
        failures.push_back(*std::move(failure));
        continue;
      }

      // The jobs are not at fault, so these deliveries do not count.
      for (Job& returned : jobs) CAIRN_RETURN_IF_ERROR(CheckAcknowledged(returned.Return()));
      CAIRN_RETURN_IF_ERROR(Tolerate(failure.status()));
      return 0;
    }

    std::vector<Job> decoded;
    for (size_t i = 0; i < jobs.size(); ++i) {
      if (failures[i].empty()) {
        decoded.push_back(std::move(jobs[i]));
      } else {
        // Its schema may be registered before its last delivery.
        CAIRN_RETURN_IF_ERROR(Fail(jobs[i], failures[i], Verdict::kRelease));
      }
    }
    if (decoded.empty()) return jobs.size();

    CAIRN_RETURN_IF_ERROR(flags_.exec.empty() ? Print(decoded, std::move(text))
                                              : Execute(decoded.front(), text));
    return jobs.size();
  }

  absl::Status Print(std::vector<Job>& jobs, std::string text) {
    OutputBuffer out(output_);
    out.text() = std::move(text);
    CAIRN_RETURN_IF_ERROR(out.Flush());
    return CheckAcknowledged(consumer_.AcceptAll(jobs));
  }

  std::string FateOf(const Job& job, bool rejects) const {
    const QueueStatus queue = consumer_.status();
    const char* const verdict = rejects ? "rejected" : "released";
    if (queue.delivery_limit == 0 || (!rejects && job.delivery_count() < queue.delivery_limit))
      return verdict;
    const std::string cause = rejects ? verdict : "reached the delivery limit";
    if (queue.discards_failed) return cause + ", discarded";
    return cause + (queue.dead_letter_topic.empty() ? ", kept as failed"
                                                    : ", goes to " + queue.dead_letter_topic);
  }

  static std::string NameOf(const Job& job) {
    const OwnedRecord& record = job.record();
    return base::StrCat(record.topic, "/", record.partition, " offset ", record.offset,
                        ", delivery ", job.delivery_count(), ": ");
  }

  absl::Status Fail(Job& job, const std::string& reason, Verdict verdict) const {
    const bool rejects = verdict == Verdict::kReject;
    job.SetError(reason);
    Tell(base::StrCat(NameOf(job), OneLine(reason), ", ", FateOf(job, rejects)));
    return CheckAcknowledged(rejects ? job.Reject() : job.Release());
  }

  absl::Status Execute(Job& job, const std::string& input) {
    using Cause = JobExit::Cause;
    if (Interrupted()) return CheckAcknowledged(job.Return());
    ++running_;
    const auto ended = RunJobCommand(flags_.exec, job, input, flags_.time_limit_ms);
    --running_;
    CAIRN_RETURN_IF_ERROR(ended.status());
    const int status = ended->cause == Cause::kOwn ? ended->status : -1;
    if (status == 0) return CheckAcknowledged(job.Accept());
    const std::string name = NameOf(job);
    if (ended->cause == Cause::kLockLost) {
      Tell(name + "killed, because its lock is lost");
      return absl::OkStatus();
    }
    if (ended->cause == Cause::kInterrupt) {
      Tell(name + "killed, and returned to the queue");
      return CheckAcknowledged(job.Return());
    }
    const std::string reason =
        status < 0 ? "exceeded the time limit of " + ExactDuration(flags_.time_limit_ms)
                   : base::StrCat("exit status ", status);
    CAIRN_RETURN_IF_ERROR(
        Fail(job, reason, status == EX_DATAERR ? Verdict::kReject : Verdict::kRelease));
    if (status != kNotExecutable && status != kNoSuchCommand) return absl::OkStatus();
    // A mistyped command must not use up the deliveries of every job.
    return absl::FailedPreconditionError("the shell cannot run the command of --exec");
  }

  const ConsumeFlags& flags_;
  QueueConsumer consumer_;
  JobAdmission admission_;
  const RecordPrinter printer_;
  std::map<std::string, decoding::RecordDecoder> decoders_;  // by topic
  SharedOutput output_{STDOUT_FILENO};
  mutable base::Mutex format_mutex_;  // for the decoders
  mutable base::Mutex mutex_;
  uint64_t left_ CAIRN_GUARDED_BY(mutex_) = flags_.count;
  absl::Status failure_ CAIRN_GUARDED_BY(mutex_);
  std::atomic<int> running_ = 0;
  bool was_paused_ = false;
  bool has_reported_creation_ = false;
  bool has_reported_interrupt_ = false;
};

}  // namespace

absl::Status ConsumeQueue(const ConsumeFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const auto client, Connect(flags.client));
  // A suspended worker would lose its locks while its jobs run.
  if (!flags.exec.empty()) std::signal(SIGTSTP, SIG_IGN);
  return QueueCommand(flags, client).Run();
}

}  // namespace cairn::apps
