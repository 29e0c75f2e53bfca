#include "cluster/loss/loss_loader.h"

#include <algorithm>
#include <utility>

#include "archive/log_extension.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/loss/loss_mark.h"
#include "cluster/plan/commands/features.h"

namespace cairn::cluster {

void LossLoader::Prepare(broker::ReplicaSpec spec, Open open) {
  const auto mark = core_.stable->AcceptedLossOf(spec.group);
  spec.may_open = mark.status();
  if (!mark.ok()) return open(spec);
  const bool has_loss = mark->term != Term() || spec.forced.term != Term();
  if (!has_loss) return open(spec);

  core_.scope.Post([this, load = std::make_shared<Load>(Load{
                              .spec = std::move(spec), .open = std::move(open), .mark = *mark})] {
    Inspect(load);
  });
}

void LossLoader::Edit(const SharedLoad& load,
                      std::function<absl::Status(log::Log&, const consensus::CoreState&)> edit,
                      std::function<void(const absl::Status&)> next) {
  core_.host->opener(load->spec.group)
      .Post([this, load, change = std::move(edit),
             then = core_.scope.Bind(std::move(next))]() mutable {
        if (!core_.stopping) then(core_.host->EditLog(load->spec, change));
      });
}

void LossLoader::Inspect(const SharedLoad& load) {
  const GroupId group = load->spec.group;
  const auto view = core_.metadata();
  const bool is_supported = Has(view->metadata, feature::kLossGaps);
  const bool leaves_gap = choices_[group].leaves_gap && TakesLossGap(view->metadata, group);

  const auto inspect = [this, load, group, is_supported, leaves_gap](
                           log::Log& log, const consensus::CoreState& state) {
    load->log = {.group = group,
                 .last = {log.last_term(), state.last_index},
                 .end_offset = log.end_offset(),
                 .awaits_archive = true};
    const Term forced = load->spec.forced.term;
    if (!is_supported || state.term >= forced || load->mark.term == forced) return absl::OkStatus();

    load->mark = LossMark(forced, log.end_offset(), leaves_gap);
    consensus::StableStore::Changes changes(group);
    changes.SetAcceptedLoss(load->mark);
    return core_.stable->WriteNow(std::move(changes));
  };

  Edit(load, inspect, [this, load, group](const absl::Status& inspected) {
    // A corrupt log is opened for its repair, and then prepared again.
    if (!absl::IsDataLoss(inspected)) load->spec.may_open = inspected;
    if (!inspected.ok() || load->log.last.term >= load->mark.term) {
      waiting_.erase(group);
      return OpenReplica(load);
    }
    waiting_[group].log = load->log;
    queued_.push_back(load);
    StartQueued();
  });
}

void LossLoader::StartQueued() {
  constexpr size_t kMaxLoads = 4;  // each holds an object in memory
  for (; !queued_.empty() && running_ < kMaxLoads; queued_.pop_front()) {
    const SharedLoad load = queued_.front();
    ++running_;
    if (!choices_[load->spec.group].loads_archive) {
      core_.scope.Post([this, load] { Finish(load, absl::OkStatus()); });
      continue;
    }
    archive_.FindRange(load->spec.group, load->log.end_offset,
                       [this, load](const absl::StatusOr<LossArchive::Range>& range) {
                         if (!range.ok() || !archive::IsAhead(range->end, load->log.last.term,
                                                              load->log.last.index))
                           return Finish(load, range.status());
                         load->start = std::max(range->start, load->spec.deleted_before);
                         load->archived_end = range->end.offset;
                         LoadFrom(load, std::max(load->log.end_offset, load->start));
                       });
  }
}

void LossLoader::LoadFrom(const SharedLoad& load, Offset offset) {
  archive_.ReadObject(
      load->spec.group, offset,
      [this, load, offset](absl::StatusOr<archive::ArchivedEntries> read) {
        // The objects of deleted records may be gone.
        if (absl::IsNotFound(read.status()) && load->start >= load->archived_end)
          return Finish(load, absl::OkStatus());
        if (!read.ok()) return Finish(load, read.status());

        const Offset first = read->entries.front().header.base_offset;
        const Offset end = read->end.offset;
        const auto extend = [load, offset, first, end, object = *std::move(read)](
                                log::Log& log, const consensus::CoreState&) -> absl::Status {
          CAIRN_ASSIGN_OR_RETURN(const bool continues, archive::ExtendLog(log, object));
          const bool covers_start = first != Offset() && first <= load->start;
          if (!continues && !load->matched && covers_start) {
            load->matched = true;
            return archive::RestartLog(log, object);
          }

          const bool has_hole =
              load->matched ? !continues || end <= offset : !continues && first == Offset();
          load->matched = continues;
          if (!has_hole) return absl::OkStatus();
          return absl::NotFoundError(
              base::StrCat("the archive lacks entries at offset ", offset.value()));
        };

        Edit(load, extend, [this, load, first, end](const absl::Status& extended) {
          const bool is_complete = load->matched && end >= load->archived_end;
          if (!extended.ok() || is_complete) return Finish(load, extended);
          // The log may end with uncommitted entries, which an earlier object replaces.
          LoadFrom(load, load->matched ? end : first - 1);
        });
      });
}

void LossLoader::Finish(const SharedLoad& load, const absl::Status& loaded) {
  const GroupId group = load->spec.group;
  if (loaded.ok()) {
    waiting_.erase(group);
  } else {
    waiting_[group].failure = load->spec.may_open = base::MakeError(
        absl::StatusCode::kUnavailable,
        base::StrCat(
            "cannot load its newest records from the archive: ", base::StdView(loaded.message()),
            "; to continue without them, run `cairn cluster accept-loss --without-archive`"),
        base::reason::kNotLeader);
  }
  if (loaded.ok() && load->matched) {
    core_.Event(EventLevel::kInfo, "lost records loaded from the archive",
                {{"group", core_.metadata()->metadata.GroupText(group)},
                 {"end_offset", base::StrCat(load->archived_end.value())}});
  }
  OpenReplica(load);
  --running_;
  StartQueued();
}

void LossLoader::OpenReplica(const SharedLoad& load) {
  const GroupId group = load->spec.group;
  core_.host->opener(group).Post([load, group, opened = core_.scope.Bind(on_gap_)]() mutable {
    load->open(load->spec);
    if (load->mark.gap_end != Offset()) opened(group);
  });
}

std::vector<ReplicaEnd> LossLoader::Waiting() const {
  const auto view = core_.metadata();
  std::vector<ReplicaEnd> ends;
  for (const auto& [group, wait] : waiting_) {
    const PartitionInfo* const partition = view->metadata.FindPartition(group);
    if (partition != nullptr && std::ranges::contains(partition->replicas, core_.id()))
      ends.push_back(wait.log);
  }
  return ends;
}

std::string LossLoader::Trouble() const {
  const std::vector<ReplicaEnd> ends = Waiting();
  if (ends.empty()) return "";
  const absl::Status& failure = waiting_.at(ends.front().group).failure;
  return base::StrCat(core_.metadata()->metadata.GroupText(ends.front().group), " ",
                      failure.ok() ? "is loading its newest records from the archive"
                                   : base::StdView(failure.message()));
}

}  // namespace cairn::cluster
