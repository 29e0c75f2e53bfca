// cairn consume --queue: prints the jobs of a queue, or runs a command for each.
#include <sysexits.h>
#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <map>
#include <utility>

#include "apps/consume_flags.h"
#include "apps/interrupt.h"
#include "apps/queues/job_command.h"
#include "apps/records/output_writer.h"
#include "apps/records/record_printer.h"
#include "apps/report.h"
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

class QueueCommand {
 public:
  QueueCommand(const ConsumeFlags& flags, std::shared_ptr<Client> client)
      : flags_(flags),
        consumer_(std::move(client), {.group = flags.queue, .topics = flags.topics}),
        printer_(flags.format, flags.key_separator) {
    const decoding::SchemaSources schemas = SchemasOf(flags);
    for (const std::string& topic : flags.topics) decoders_.try_emplace(topic, schemas, topic);
  }

  absl::Status Run() {
    for (uint64_t left = flags_.count; left > 0 && !Interrupted();) {
      const uint64_t wanted = flags_.exec.empty() ? std::min(left, kPrintedJobs) : 1;
      auto jobs = consumer_.NextJobs(static_cast<int32_t>(wanted), kJobWaitMs);
      if (!jobs.ok()) {
        CAIRN_RETURN_IF_ERROR(Tolerate(jobs.status()));
        WaitInterrupted(kJobWaitMs);
      } else if (!jobs->empty()) {
        CAIRN_RETURN_IF_ERROR(flags_.exec.empty() ? Print(*jobs) : Execute(jobs->front()));
        left -= jobs->size();
      } else if (!flags_.follow) {
        break;
      }
    }
    return absl::OkStatus();
  }

 private:
  // With --follow, a worker outlasts an outage of the cluster.
  absl::Status Tolerate(absl::Status status) const {
    const bool is_outage = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
    if (!absl::IsAborted(status) && !(is_outage && flags_.follow)) return status;
    std::cerr << "warning: " << OneLine(base::StdView(status.message())) << '\n';
    return absl::OkStatus();
  }

  void Format(const Job& job, std::string& text) const {
    const OwnedRecord& record = job.record();
    std::vector<Header> headers;
    headers.reserve(record.headers.size());
    for (const OwnedRecord::Header& one : record.headers) headers.push_back({one.name, one.value});
    printer_.Append({record.offset, record.timestamp_ms, record.key, record.value, headers},
                    flags_.topics.size() > 1 ? record.topic : "", record.partition,
                    decoders_.at(record.topic), text);
  }

  absl::Status Print(std::vector<Job>& jobs) {
    OutputBuffer out(output_);
    for (const Job& job : jobs) Format(job, out.text());
    CAIRN_RETURN_IF_ERROR(out.Flush());
    return Tolerate(consumer_.AcceptAll(jobs));
  }

  absl::Status Execute(Job& job) {
    std::string input;
    Format(job, input);
    CAIRN_ASSIGN_OR_RETURN(const int status, RunJobCommand(flags_.exec, job, input));
    if (status == 0) return Tolerate(job.Accept());
    const OwnedRecord& record = job.record();
    std::cerr << record.topic << '/' << record.partition << " offset " << record.offset
              << ", delivery " << job.delivery_count() << ": exit status " << status
              << (status == EX_DATAERR ? ", rejected\n" : ", released\n");
    CAIRN_RETURN_IF_ERROR(Tolerate(status == EX_DATAERR ? job.Reject() : job.Release()));
    if (status != kNotExecutable && status != kNoSuchCommand) return absl::OkStatus();
    // A mistyped command must not use up the deliveries of every job.
    return absl::FailedPreconditionError("the shell cannot run the command of --exec");
  }

  const ConsumeFlags& flags_;
  QueueConsumer consumer_;
  const RecordPrinter printer_;
  std::map<std::string, decoding::RecordDecoder> decoders_;  // by topic
  SharedOutput output_{STDOUT_FILENO};
};

}  // namespace

absl::Status ConsumeQueue(const ConsumeFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags.client));
  return QueueCommand(flags, std::move(client)).Run();
}

}  // namespace cairn::apps
