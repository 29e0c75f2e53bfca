#include "server/server_archive.h"

#include <future>
#include <string>
#include <utility>

#include "archive/store_gate.h"
#include "archive/store_meter.h"
#include "archive/store_url.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/node/clock_service.h"
#include "env/event_loop.h"
#include "env/posix.h"
#include "monitoring/node_events.h"
#include "state/snapshot_writer.h"

namespace cairn::server {
namespace {

// How long a request is retried before the archiver checks the outcome and reports it.
constexpr int64_t kPatienceMs = 60'000;

}  // namespace

// In the order of dependence.
struct ServerArchive::Parts {
  env::EventLoop loop{"cairn-archive"};
  std::unique_ptr<env::ObjectStore> store;
  std::unique_ptr<archive::StoreMeter> meter;
  std::unique_ptr<archive::StoreGate> gate;
  std::shared_ptr<cluster::ArchiveService> service;
  std::unique_ptr<state::SnapshotWriter> snapshots;  // null while the server starts

  // On the loop. The records are flushed after the snapshot, so that they reach its log ends.
  void Flush(cluster::InquiryDone done) const {
    auto flush_records = [records = service, then = std::move(done)](bool is_running) mutable {
      if (!is_running) return then(absl::UnavailableError("the node is stopping"));
      auto flush = [archive = records.get(), answer = std::move(then)]() mutable {
        archive->Flush();
        answer(Encode(archive->Report()));
      };
      records->IsReady() ? records->Refresh(std::move(flush)) : flush();
    };
    snapshots == nullptr ? flush_records(true) : snapshots->Flush(std::move(flush_records));
  }

  template <typename Task>
  void RunOnLoop(Task task) {
    std::promise<void> ended;
    loop.Post([&] {
      task();
      ended.set_value();
    });
    ended.get_future().wait();
  }
};

absl::StatusOr<std::unique_ptr<ServerArchive>> ServerArchive::Start(const ServerConfig& config,
                                                                    const MemoryBudget& memory,
                                                                    env::FileSystem& fs,
                                                                    cluster::Node& node,
                                                                    monitoring::Logger& logger) {
  auto parts = std::make_unique<Parts>();
  archive::StoreSettings settings = config.archive;
  settings.insecure = config.insecure;
  settings.patience_ms = kPatienceMs;
  CAIRN_ASSIGN_OR_RETURN(
      parts->store,
      archive::OpenStore(settings, {.executor = &parts->loop,
                                    .fs = &fs,
                                    .clock = &env::SystemClock(),
                                    .random = &env::SystemRandom(),
                                    .on_clock = [&node](int64_t ahead_ms, int64_t uncertainty_ms) {
                                      node.clock_service().TakeStoreClock(ahead_ms, uncertainty_ms);
                                    }}));
  parts->meter = std::make_unique<archive::StoreMeter>(*parts->store, env::SystemClock());
  parts->gate = std::make_unique<archive::StoreGate>(*parts->meter, parts->loop);
  parts->service = std::make_shared<cluster::ArchiveService>(cluster::ArchiveService::Dependencies{
      .store = parts->gate.get(),
      .loop = &parts->loop,
      .clock = &node.clock(),
      .random = &env::SystemRandom(),
      .node = &node,
      .delay_ms = config.archive_delay_ms,
      .least_age_ms = config.archive_delay_ms,
      .cache_bytes = memory.archive_cache,
      .upload_bytes = memory.archive_uploads,
      .trim_every_ms = config.retention_interval_ms,
      .events = [&logger](cluster::EventLevel level, const std::string& event,
                          const cluster::EventFields& fields) {
        monitoring::LogEvent(logger, monitoring::LogModule::kCluster, level, event, fields);
      }});
  parts->service->Start();
  return std::unique_ptr<ServerArchive>(
      new ServerArchive(std::move(parts), config.archive_delay_ms));
}

ServerArchive::ServerArchive(std::unique_ptr<Parts> parts, int64_t delay_ms)
    : parts_(std::move(parts)), delay_ms_(delay_ms) {}

ServerArchive::~ServerArchive() { Stop(); }

void ServerArchive::StartSnapshots(const ServerConfig& config, cluster::Node& node,
                                   groups::GroupClient& groups) {
  parts_->RunOnLoop([&] {
    parts_->snapshots = std::make_unique<state::SnapshotWriter>(state::SnapshotWriter::Dependencies{
        .store = parts_->gate.get(),
        .loop = &parts_->loop,
        .node = &node,
        .groups = &groups,
        .is_store_ready = [this] { return parts_->service->IsReady(); },
        .delay_ms = delay_ms_,
        .with_verifiers = config.archive_password_verifiers});
  });
}

void ServerArchive::Stop() {
  parts_->RunOnLoop([this] {
    if (parts_->snapshots != nullptr) parts_->snapshots->Stop();
    parts_->service->Stop();
    parts_->gate->Close();
  });
}

void ServerArchive::Drain() {
  parts_->RunOnLoop([] {});
}

cluster::ArchiveStatus ServerArchive::status() const { return parts_->service->status(); }

absl::Status ServerArchive::Check() const {
  CAIRN_RETURN_IF_ERROR(parts_->service->status().Check(delay_ms_));
  return parts_->snapshots->Check();
}

void ServerArchive::Answer(ServerArchive* archive, const std::vector<std::string>& names,
                           cluster::InquiryDone done) {
  if (archive == nullptr) {
    return done(absl::FailedPreconditionError("this node was started without --archive-url"));
  }
  auto question = cluster::ReadArchiveQuestion(names);
  if (!question.ok()) return done(question.status());
  if (question->action == cluster::ArchiveQuestion::Action::kFlush) {
    return archive->parts_->loop.Post(
        [parts = archive->parts_.get(), then = std::move(done)]() mutable {
          parts->Flush(std::move(then));
        });
  }
  archive->parts_->loop.Post(
      [service = archive->parts_->service, question = *question, done = std::move(done)]() mutable {
        using Action = cluster::ArchiveQuestion::Action;
        const Action action = question.action;
        if (action == Action::kNothing) return done(Encode(service->Report()));
        auto answer = [done = std::move(done)](const absl::Status& status) mutable {
          if (status.ok()) return done("");
          if (!absl::IsUnavailable(status) || base::GetErrorInfo(status)) return done(status);
          // Without the reason, the error would look as if this node did not answer.
          done(base::MakeError(status.code(), base::StdView(status.message()),
                               base::reason::kArchiveUnreachable));
        };
        if (action == Action::kNeed) return service->Need(question.topic, std::move(answer));
        service->Repair(question.group, question.offset, std::move(answer));
      });
}

void ServerArchive::AddTo(telemetry::Samples& samples) const {
  using telemetry::Metric;
  const cluster::ArchiveStatus status = parts_->service->status();
  samples.Add(Metric::kArchiveUsable, status.usable.ok() ? 1.0 : 0.0);
  samples.Add(Metric::kArchiveLag, static_cast<double>(status.lag_ms) / 1000);
  samples.Add(Metric::kArchivePending, status.waiting_bytes);
  samples.Add(Metric::kArchiveConflicts, status.conflicts);
  samples.Add(Metric::kArchiveIncomplete, status.missing);
  samples.Add(Metric::kArchiveRemovalFails, status.removal.ok() ? 0.0 : 1.0);
  samples.Add(Metric::kArchiveWritten, status.bytes);
  samples.Add(Metric::kArchiveRead, status.read_bytes);
  samples.Add(Metric::kArchiveCacheHits, status.cache_hits);
  samples.Add(Metric::kArchiveCacheMisses, status.read_blocks);
  parts_->meter->AddTo(samples);
}

std::shared_ptr<const cluster::ArchiveService::Archived> ServerArchive::archived() const {
  return parts_->service->archived();
}

}  // namespace cairn::server
