// cairn archive status | flush | repair: the cluster's work on its archive.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "apps/admin_command.h"
#include "apps/command.h"
#include "apps/flags/number_flag.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

using ArchiveJson = nlohmann::ordered_json;

// As often as nodes look for records to archive.
constexpr auto kFlushLooksEvery = std::chrono::seconds(1);
// A flush gives up when nothing was archived for so long. A store may be busy.
constexpr double kFlushPatienceS = 60;

struct ArchiveAdminFlags {
  ClientFlags client;
  std::string topic;  // "": all
  int32_t partition = 0;
  uint64_t offset = 0;  // of repair

  bool json() const { return client.output == OutputFormat::kJson; }
};

std::string PartitionText(const ArchivedPartition& row) {
  return base::StrCat(row.topic, "/", row.partition);
}

ArchiveJson OrNull(const std::optional<uint64_t>& number) {
  return number ? ArchiveJson(*number) : ArchiveJson();
}

void PrintStatusJson(const std::vector<ArchivedPartition>& rows) {
  ArchiveJson partitions = ArchiveJson::array();
  for (const ArchivedPartition& row : rows) {
    partitions.push_back({{"topic", row.topic},
                          {"partition", row.partition},
                          {"leader", row.leader},
                          {"log_start", row.log_start},
                          {"archived_start", OrNull(row.archived_start)},
                          {"archived_end", OrNull(row.archived_end)},
                          {"archived_bytes", OrNull(row.archived_bytes)},
                          {"end", row.end},
                          {"waiting_ms", row.waiting_ms},
                          {"waiting_bytes", row.waiting_bytes},
                          {"error", row.error}});
  }
  std::cout << base::DumpJson(ArchiveJson{{"partitions", std::move(partitions)}}) << '\n';
}

void PrintStatus(const ArchivedPartition& row) {
  std::cout << PartitionText(row) << "  ";
  if (row.archived_end) {
    std::cout << "archived to offset " << WithCommas(*row.archived_end) << " of "
              << WithCommas(row.end);
    if (row.archived_start && row.archived_bytes) {
      std::cout << ", " << HumanBytes(static_cast<double>(*row.archived_bytes)) << " from "
                << WithCommas(*row.archived_start);
    }
  } else if (row.end == 0 && row.error.empty()) {
    std::cout << "empty";
  } else {
    std::cout << "archive progress unknown";
  }
  if (row.log_start > 0) std::cout << "  on disks from " << WithCommas(row.log_start);
  if (row.waiting_bytes > 0) {
    std::cout << "  " << HumanBytes(static_cast<double>(row.waiting_bytes)) << " wait for "
              << HumanSeconds(static_cast<double>(row.waiting_ms) / 1000);
  }
  std::cout << '\n';
  if (!row.error.empty()) std::cout << "    " << Printable(row.error) << '\n';
}

absl::Status ShowArchive(Admin& admin, const ArchiveAdminFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const auto rows, admin.DescribeArchive(flags.topic));
  if (flags.json()) {
    PrintStatusJson(rows);
    return absl::OkStatus();
  }
  for (const ArchivedPartition& row : rows) PrintStatus(row);
  return absl::OkStatus();
}

// The progress of a flush: which of the records that existed at its start are archived.
class FlushGoals {
 public:
  void Take(const std::vector<ArchivedPartition>& rows) {
    all_ = archived_ = waiting_ = 0;
    for (const ArchivedPartition& row : rows) {
      const bool known = row.end > 0 || row.error.empty();
      const uint64_t goal =
          known ? goals_.try_emplace({row.topic, row.partition}, row.end).first->second : 0;
      const uint64_t done = std::min(row.archived_end.value_or(0), goal);
      all_ += goal;
      archived_ += done;
      if (known && done == goal) continue;
      ++waiting_;
      if (!row.error.empty()) why_ = base::StrCat(PartitionText(row), ": ", row.error);
    }
  }

  size_t partitions() const { return goals_.size(); }
  size_t waiting() const { return waiting_; }
  uint64_t archived() const { return archived_; }
  double part() const {
    return static_cast<double>(archived_) / static_cast<double>(std::max<uint64_t>(all_, 1));
  }
  absl::Status Failure() const {
    return absl::UnavailableError(
        base::StrCat(waiting_, waiting_ == 1 ? " partition waits" : " partitions wait",
                     ", and nothing was archived for a minute", why_.empty() ? "" : "; ", why_));
  }

 private:
  std::map<std::pair<std::string, int32_t>, uint64_t> goals_;  // the end of each partition
  uint64_t all_ = 0;
  uint64_t archived_ = 0;
  size_t waiting_ = 0;
  std::string why_;
};

absl::Status FlushArchive(Admin& admin, const ArchiveAdminFlags& flags) {
  FlushGoals goals;
  Progress progress;
  Stopwatch since_progress;
  for (uint64_t archived = 0;;) {
    // Ask for the flush each time: another node may lead by now.
    CAIRN_ASSIGN_OR_RETURN(const auto rows, admin.DescribeArchive(flags.topic, /*flush=*/true));
    goals.Take(rows);
    if (goals.waiting() == 0) break;
    if (goals.archived() > archived) since_progress = Stopwatch();
    archived = goals.archived();
    if (since_progress.seconds() > kFlushPatienceS) return goals.Failure();
    if (progress.due()) {
      progress.Show(ProgressBar(goals.part(), base::StrCat(goals.waiting(), " partitions wait")));
    }
    std::this_thread::sleep_for(kFlushLooksEvery);
  }
  if (flags.json()) {
    std::cout << base::DumpJson(ArchiveJson{{"partitions", goals.partitions()}}) << '\n';
  } else {
    std::cout << "archived all committed records: " << goals.partitions()
              << (goals.partitions() == 1 ? " partition\n" : " partitions\n");
  }
  return absl::OkStatus();
}

absl::Status RepairArchive(Admin& admin, const ArchiveAdminFlags& flags) {
  CAIRN_RETURN_IF_ERROR(admin.RepairArchive(flags.topic, flags.partition, flags.offset));
  if (flags.json()) {
    std::cout << base::DumpJson(ArchiveJson{{"topic", flags.topic},
                                            {"partition", flags.partition},
                                            {"offset", flags.offset}})
              << '\n';
  } else {
    std::cout << "wrote the object at offset " << WithCommas(flags.offset) << " of " << flags.topic
              << '/' << flags.partition << " again\n";
  }
  return absl::OkStatus();
}

}  // namespace

void AddArchiveAdminCommands(CLI::App& archive, Chosen& chosen) {
  const auto [status, status_flags] = AddAdminSubcommand<ArchiveAdminFlags>(
      archive, chosen, "status",
      "Show the archiving progress of each partition, and the reason for any delay", ShowArchive);
  status->add_option("TOPIC", status_flags->topic, "Limit the command to this topic");

  const auto [flush, flush_flags] = AddAdminSubcommand<ArchiveAdminFlags>(
      archive, chosen, "flush", "Archive all committed records now, and wait for completion",
      FlushArchive);
  flush->add_option("TOPIC", flush_flags->topic, "Limit the command to this topic");

  const auto [repair, repair_flags] = AddAdminSubcommand<ArchiveAdminFlags>(
      archive, chosen, "repair",
      "Rewrite a corrupt or missing archive object from the partition leader's disk. Use `cairn "
      "archive verify` to find such objects",
      RepairArchive);
  repair->add_option("TOPIC", repair_flags->topic, "Topic name")->required();
  AddNumber(*repair, "PARTITION", repair_flags->partition, "Partition number")->required();
  AddNumber(*repair, "OFFSET", repair_flags->offset, "Offset in the object's name")->required();
}

}  // namespace cairn::apps
