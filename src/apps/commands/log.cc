// cairn log dump|verify PATH: looks at store files without a server.

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <iostream>
#include <limits>
#include <memory>
#include <nlohmann/json.hpp>

#include "apps/command.h"
#include "apps/log_verify.h"
#include "apps/records/output_writer.h"
#include "apps/records/record_json.h"
#include "apps/report.h"
#include "apps/storage/local_recovery.h"
#include "apps/stored_log.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/posix.h"
#include "log/compression.h"
#include "log/entry.h"
#include "log/records.h"
#include "log/transaction_marker.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;

struct LogFlags {
  OutputFormat output = OutputFormat::kText;
  std::string path;
  bool records = false;
};

Json FindingJson(const Finding& finding) {
  return {{"file", finding.file},
          {"position", finding.position},
          {"offset", finding.offset},
          {"what", finding.what}};
}

void PrintFinding(const char* kind, const Finding& finding) {
  std::cout << kind << ": " << finding.file << " at byte " << finding.position << ", offset "
            << finding.offset << ": " << finding.what << '\n';
}

void Print(const VerifyResult& result, OutputFormat output) {
  if (output == OutputFormat::kJson) {
    Json findings = Json::array();
    Json torn_tails = Json::array();
    for (const Finding& finding : result.findings) findings.push_back(FindingJson(finding));
    for (const Finding& tail : result.torn_tails) torn_tails.push_back(FindingJson(tail));
    std::cout << base::DumpJson(Json{{"files", result.files},
                                     {"bytes", result.bytes},
                                     {"entries", result.entries},
                                     {"records", result.records},
                                     {"torn_tails", torn_tails},
                                     {"leftovers", result.leftovers},
                                     {"findings", findings},
                                     {"ok", result.findings.empty()}})
              << '\n';
    return;
  }
  for (const Finding& finding : result.findings) PrintFinding("DAMAGED", finding);
  for (const Finding& tail : result.torn_tails) {
    PrintFinding("never acknowledged; the next start truncates it", tail);
  }
  for (const std::string& file : result.leftovers) {
    std::cout << "left by an interrupted operation; the next start removes it: " << file << '\n';
  }
  std::cout << WithCommas(result.files) << " files, " << WithCommas(result.entries) << " entries, "
            << WithCommas(result.records) << " records, "
            << HumanBytes(static_cast<double>(result.bytes)) << ": "
            << (result.findings.empty() ? std::string("all intact")
                                        : std::to_string(result.findings.size()) + " damaged")
            << '\n';
}

// Intact logs say nothing about the files that are missing. A dry run of the recovery finds those.
absl::Status VerifyRecovery(env::FileSystem& fs, const std::string& path, VerifyResult& result) {
  const auto has = [&](std::string_view name) { return fs.Stat(env::JoinPath(path, name)).ok(); };
  if (!has("cairn.json") && !has("raft")) return absl::OkStatus();
  const auto plan = RecoverLocally({.data_dir = path, .dry_run = true});
  if (plan.ok()) {
    for (const std::string& what : plan->damaged)
      result.findings.push_back({.file = path, .what = what});
  } else if (absl::IsDataLoss(plan.status()) || absl::IsNotFound(plan.status())) {
    result.findings.push_back({.file = path, .what = std::string(plan.status().message())});
  } else {
    return {plan.status().code(),
            base::StrCat("cannot check for missing files: ", plan.status().message(),
                         "; for a running node, use `cairn topic verify`")};
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> Verify(const LogFlags& flags) {
  const auto fs = env::NewPosixFileSystem();
  CAIRN_ASSIGN_OR_RETURN(const auto logs, FindStoredLogs(*fs, flags.path));
  uint64_t all = 0;
  for (const StoredLog& stored : logs) {
    for (const StoredSegment& segment : stored.segments) {
      CAIRN_ASSIGN_OR_RETURN(const env::FileInfo info, fs->Stat(segment.path));
      all += info.size_bytes;
    }
  }
  CAIRN_ASSIGN_OR_RETURN(const auto journal, JournalOverlay::Find(*fs, logs.front().directory));
  VerifyResult result;
  for (const auto& [file, why] : journal.damage()) {
    result.findings.push_back({.file = file, .position = 0, .offset = 0, .what = why.ToString()});
  }
  {
    Progress progress;
    const auto show = [&](uint64_t bytes) {
      if (!progress.due()) return;
      progress.Show(ProgressBar(static_cast<double>(bytes) / static_cast<double>(all),
                                base::StrCat(HumanBytes(static_cast<double>(bytes)), " of ",
                                             HumanBytes(static_cast<double>(all)))));
    };
    for (const StoredLog& stored : logs) {
      CAIRN_RETURN_IF_ERROR(VerifyLog(*fs, stored, journal, result, show));
    }
  }
  if (result.findings.empty()) CAIRN_RETURN_IF_ERROR(VerifyRecovery(*fs, flags.path, result));
  Print(result, flags.output);
  return result.findings.empty();
}

const char* KindName(log::EntryKind kind) {
  switch (kind) {
    case log::EntryKind::kBatch:
      return "batch";
    case log::EntryKind::kBarrier:
      return "barrier";
    case log::EntryKind::kConfiguration:
      return "configuration";
    case log::EntryKind::kRun:
      return "run";
  }
  return "unknown";
}

absl::StatusOr<const char*> TransactionRoleOf(const env::File& file,
                                              const log::StoreScanner::Step& step) {
  if (!step.header.is_marker()) return "records";
  CAIRN_ASSIGN_OR_RETURN(std::string body, ReadBody(file, step));
  CAIRN_ASSIGN_OR_RETURN(
      const log::TransactionMarker marker,
      log::ReadMarker(
          {.header = step.header, .buffer = std::make_shared<std::string>(std::move(body))}));
  return marker.commit ? "commit" : "abort";
}

// Prints the entries of store files, and on demand their records.
class Dumper {
 public:
  explicit Dumper(const LogFlags& flags) : flags_(flags), out_(output_) {}

  absl::Status Dump(env::FileSystem& fs, const StoredSegment& segment,
                    const JournalOverlay& journal) {
    const auto store = OpenStoreFile(fs, segment.path, journal);
    if (!store.ok()) {
      damaged_ = true;
      AppendDamage(segment.path, 0, store.status());
      return out_.Flush();
    }
    AppendFile(segment.path, *store);
    log::StoreScanner scanner(*store->file, store->header, log::kStoreHeaderBytes,
                              store->size_bytes, log::StoreScanner::Tail::kBlank);
    while (true) {
      CAIRN_ASSIGN_OR_RETURN(const log::StoreScanner::Step step, scanner.Next());
      if (step.kind == log::StoreScanner::Kind::kEnd) return out_.Flush();
      if (step.kind == log::StoreScanner::Kind::kDamage) {
        damaged_ = true;
        AppendDamage(segment.path, step.position, step.damage);
        continue;
      }
      CAIRN_ASSIGN_OR_RETURN(const char* const role, TransactionRoleOf(*store->file, step));
      AppendEntry(step, role);
      if (flags_.records && step.header.kind == log::EntryKind::kBatch && !step.header.hollow()) {
        CAIRN_RETURN_IF_ERROR(AppendRecords(*store->file, step));
      }
      if (out_.full()) CAIRN_RETURN_IF_ERROR(out_.Flush());
    }
  }

  bool damaged() const { return damaged_; }

 private:
  void AppendLine(const Json& json) {
    out_.text() += base::DumpJson(json);
    out_.text() += '\n';
  }

  void AppendFile(const std::string& path, const OpenStore& store) {
    if (flags_.output == OutputFormat::kJson) {
      AppendLine({{"file", path},
                  {"bytes", store.size_bytes},
                  {"topic_id", store.header.topic_id.ToString()},
                  {"partition", store.header.partition.value()},
                  {"base_offset", store.header.base_offset.value()},
                  {"base_index", store.header.base_index.value()},
                  {"created_ms", store.header.created_ms}});
      return;
    }
    out_.text() += base::StrCat(
        path, ": topic ", store.header.topic_id.ToString(), ", partition ",
        store.header.partition.value(), ", from offset ", store.header.base_offset.value(), ", ",
        WithCommas(store.size_bytes), " bytes, created ", Rfc3339(store.header.created_ms), "\n");
  }

  void AppendDamage(const std::string& path, uint64_t position, const absl::Status& what) {
    if (flags_.output == OutputFormat::kJson) {
      AppendLine({{"damage", std::string(base::StdView(what.message()))},
                  {"file", path},
                  {"position", position}});
      return;
    }
    out_.text() +=
        base::StrCat("  DAMAGED at byte ", position, ": ", base::StdView(what.message()), "\n");
  }

  // `role` is that of a transactional batch.
  void AppendEntry(const log::StoreScanner::Step& step, const char* role) {
    const log::EntryHeader& header = step.header;
    if (flags_.output == OutputFormat::kJson) {
      Json json = {{"position", step.position},
                   {"kind", KindName(header.kind)},
                   {"index", header.index.value()},
                   {"term", header.term.value()},
                   {"base_offset", header.base_offset.value()},
                   {"record_count", header.record_count},
                   {"body_bytes", header.body_bytes},
                   {"codec", log::CodecName(header.codec())},
                   {"base_timestamp_ms", header.base_timestamp_ms},
                   {"max_timestamp_ms", header.max_timestamp_ms}};
      if (header.removed > 0) json["removed_records"] = header.removed;
      if (header.transactional()) json["transaction"] = role;
      if (header.kind == log::EntryKind::kRun) json["entries"] = header.base_sequence;
      if (header.producer_id != log::kNoProducerId) {
        json["producer"] = {{"id", header.producer_id},
                            {"epoch", header.producer_epoch},
                            {"base_sequence", header.base_sequence}};
      }
      AppendLine(json);
      return;
    }
    std::string& text = out_.text();
    text += base::StrCat("  byte ", step.position, "  ", KindName(header.kind), " ",
                         header.index.value(), "/", header.term.value(), "  offsets [",
                         header.base_offset.value(), ", ", header.end_offset().value(), ")  ",
                         header.body_bytes, " bytes");
    if (header.codec() != log::Codec::kNone) text += ", " + log::CodecName(header.codec());
    if (header.removed > 0) text += base::StrCat(", ", header.removed, " records removed");
    if (header.kind == log::EntryKind::kRun) {
      text += base::StrCat(", for ", header.base_sequence, " entries whose records are removed");
    }
    if (header.transactional()) text += base::StrCat(", transaction ", role);
    text += "  " + Rfc3339(header.base_timestamp_ms);
    if (header.producer_id != log::kNoProducerId) {
      text += base::StrCat("  producer ", header.producer_id, "/", header.producer_epoch, " from ",
                           header.base_sequence);
    }
    text += '\n';
  }

  absl::Status AppendRecords(const env::File& file, const log::StoreScanner::Step& step) {
    CAIRN_ASSIGN_OR_RETURN(std::string body, ReadBody(file, step));
    CAIRN_ASSIGN_OR_RETURN(const std::string records,
                           log::Decompress(step.header.codec(), body, log::kMaxBodyBytes));
    log::RecordsReader reader(records, step.header.base_timestamp_ms);
    log::RecordView view;
    std::vector<Header> headers;
    while (true) {
      CAIRN_ASSIGN_OR_RETURN(const bool more, reader.Next(view));
      if (!more) return absl::OkStatus();
      const uint64_t offset = step.header.base_offset.value() + reader.offset_delta();
      headers.clear();
      for (const log::HeaderView& header : view.headers) {
        headers.push_back({.name = header.name, .value = header.value});
      }
      if (flags_.output == OutputFormat::kText) out_.text() += "    ";
      AppendJson({.offset = offset,
                  .timestamp_ms = view.timestamp_ms,
                  .key = view.key,
                  .value = view.value,
                  .headers = headers},
                 -1, out_.text());
    }
  }

  const LogFlags& flags_;
  SharedOutput output_{STDOUT_FILENO};
  OutputBuffer out_;
  bool damaged_ = false;
};

absl::StatusOr<bool> Dump(const LogFlags& flags) {
  const auto fs = env::NewPosixFileSystem();
  CAIRN_ASSIGN_OR_RETURN(const auto logs, FindStoredLogs(*fs, flags.path));
  CAIRN_ASSIGN_OR_RETURN(const auto journal, JournalOverlay::Find(*fs, logs.front().directory));
  for (const auto& [file, why] : journal.damage())
    std::cerr << "warning: " << why.message() << '\n';
  Dumper dumper(flags);
  for (const StoredLog& stored : logs) {
    for (const StoredSegment& segment : stored.segments) {
      CAIRN_RETURN_IF_ERROR(dumper.Dump(*fs, segment, journal));
    }
  }
  return !dumper.damaged() && journal.damage().empty();
}

template <typename Work>
CLI::App* AddSubcommand(CLI::App& parent, Chosen& chosen, const char* name, const char* what,
                        const std::shared_ptr<LogFlags>& flags, Work work) {
  CLI::App* command = parent.add_subcommand(name, what);
  command->add_option("PATH", flags->path, "Data directory, partition directory or store file")
      ->required();
  AddOutputFlag(*command, flags->output);
  OnChosen(*command, chosen, flags->output, [&chosen, flags, work] {
    const absl::StatusOr<bool> good = work(*flags);
    if (absl::IsCancelled(good.status())) return kDone;  // the reader of the pipe has read enough
    if (!good.ok()) return Fail(chosen, good.status());
    return *good ? kDone : kFailed;
  });
  return command;
}

}  // namespace

void AddLogCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* log = app.add_subcommand("log", "Inspect log files on disk. Does not require a server");
  log->require_subcommand(1);
  auto dump_flags = std::make_shared<LogFlags>();
  CLI::App* dump = AddSubcommand(*log, chosen, "dump", "Print the entries in log files", dump_flags,
                                 [](const LogFlags& flags) { return Dump(flags); });
  dump->add_flag("--records", dump_flags->records, "Also print the records, as JSON");
  AddSubcommand(*log, chosen, "verify",
                "Verify every checksum and record in log files. Exits with status 1 if data is "
                "corrupt or missing",
                std::make_shared<LogFlags>(), [](const LogFlags& flags) { return Verify(flags); });
}

}  // namespace cairn::apps
