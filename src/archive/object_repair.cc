#include "archive/object_repair.h"

#include <utility>
#include <vector>

#include "archive/chain_end.h"
#include "archive/log_match.h"
#include "archive/log_object.h"
#include "archive/object_names.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/list_all.h"

namespace cairn::archive {
namespace {

class RepairTask : public std::enable_shared_from_this<RepairTask> {
 public:
  RepairTask(ObjectRepair repair, absl::AnyInvocable<void(absl::Status)> done)
      : repair_(std::move(repair)), done_(std::move(done)), chain_end_(repair_.chain_end) {}

  // Finds the objects before and after the corrupt one.
  void List() {
    env::ListAll(
        store(), folder(), "", [this](const env::ObjectInfo& object) { return Take(object); },
        [self = shared_from_this()](const absl::Status& listed) {
          listed.ok() ? self->OnListed() : self->done_(listed);
        });
  }

 private:
  env::ObjectStore& store() const { return *repair_.dependencies.store; }
  const std::string& folder() const { return repair_.options.folder; }

  bool Take(const env::ObjectInfo& object) {
    const auto offset = ParseObjectName(folder(), object.name);
    if (offset > repair_.first) {
      next_ = offset;
    } else if (offset) {
      (*offset == repair_.first ? damaged_ : before_) = object;
    }
    return !next_;
  }

  void OnListed() {
    if (next_ || chain_end_ || !damaged_) return ReadBefore();
    // If the object's tail is readable, an archiver may continue from it at any time, so the new
    // object must end at the same offset. An unreadable tail stops all archivers.
    ReadTail(store(), *damaged_, [self = shared_from_this()](const auto& tail) {
      if (tail.ok()) self->chain_end_ = tail->summary.end.offset;
      self->ReadBefore();
    });
  }

  void ReadBefore() {
    if (!damaged_ && !next_ && !(chain_end_ > repair_.first)) {
      return done_(absl::NotFoundError(
          base::StrCat("the archive ends at or before offset ", repair_.first.value(),
                       "; the nodes write subsequent objects automatically")));
    }
    if (before_) {
      return ReadTail(store(), *before_,
                      [self = shared_from_this()](const auto& tail) { self->TakeBefore(tail); });
    }
    if (repair_.first == Offset(0)) return Build(ChainEnd{}, "");
    done_(absl::FailedPreconditionError(base::StrCat("the archive has no records before offset ",
                                                     repair_.first.value(),
                                                     " for a repaired object to follow")));
  }

  void TakeBefore(const absl::StatusOr<ObjectTail>& tail) {
    if (!tail.ok()) {
      return done_(absl::Status(tail.status().code(),
                                base::StrCat("the preceding object must be repaired first: ",
                                             base::StdView(tail.status().message()))));
    }
    const Offset end = tail->summary.end.offset;
    if (end != repair_.first) {
      return done_(absl::NotFoundError(base::StrCat(
          "no object begins at offset ", repair_.first.value(), "; the nearest objects begin at ",
          tail->summary.first_offset.value(), " and ", end.value())));
    }
    Build(tail->summary.end, tail->producers);
  }

  void Build(const ChainEnd& before, const std::string& producers) {
    const log::Log& log = *repair_.committed.log;
    if (const Offset first = log.first().offset; first > repair_.first) {
      return done_(absl::FailedPreconditionError(base::StrCat(
          "the partition leader's local log begins at offset ", first.value(),
          "; another replica may have older records: transfer leadership to it and try again")));
    }
    repair_.dependencies.reader->Post([self = shared_from_this(), before, producers] {
      const absl::Status begun = self->Begin(before, producers);
      if (!begun.ok()) return self->Answer(begun);
      self->ReadNext();
    });
  }

  // ---- on the reader ----

  absl::Status Begin(const ChainEnd& before, const std::string& producers) {
    const log::Log& log = *repair_.committed.log;
    CAIRN_RETURN_IF_ERROR(CheckContinues(log, before));
    CAIRN_ASSIGN_OR_RETURN(auto trail, repair_.dependencies.producers(producers));
    builder_ =
        BeginObject(repair_.options.chain, before, log,
                    {.node = repair_.options.node, .now_ms = repair_.dependencies.clock->WallMs()},
                    std::move(trail));
    // The last object must end where it did, so that the next object continues there.
    end_ = next_ ? next_ : chain_end_ > repair_.first ? chain_end_ : std::nullopt;
    return absl::OkStatus();
  }

  void ReadNext() {
    const auto filling = FillObject(*builder_, repair_.committed, end_);
    if (!filling.ok()) return Answer(filling.status());
    if (*filling == Filling::kIncomplete) {
      return repair_.dependencies.reader->Post([self = shared_from_this()] { self->ReadNext(); });
    }
    if (builder_->empty()) return Answer(DoesNotFit(repair_.first));
    BuiltObject object = builder_->Finish();
    if (end_ && object.summary.end.offset != *end_) {
      return Answer(DoesNotFit(object.summary.end.offset));
    }
    // Later objects would not record that tombstones may be missing here.
    if (next_ && object.summary.end.lacks_before > repair_.first) {
      return Answer(absl::FailedPreconditionError(
          "compaction has removed some of this object's records from disk, so it cannot be "
          "rewritten; a restore will not need it once the archive has a newer base"));
    }
    repair_.dependencies.loop->Post(
        [self = shared_from_this(), object = std::move(object)]() mutable {
          self->Put(std::move(object));
        });
  }

  absl::Status DoesNotFit(Offset end) const {
    return absl::FailedPreconditionError(
        base::StrCat("the new object would end at offset ", end.value(),
                     ", which is not where the next object begins"));
  }

  void Answer(absl::Status status) {
    repair_.dependencies.loop->Post(
        [self = shared_from_this(), status = std::move(status)] { self->done_(status); });
  }

  // ---- on the loop again ----

  void Put(BuiltObject object) {
    repair_.dependencies.prove_lead(
        [self = shared_from_this(), object = std::move(object)](const absl::Status& leads) mutable {
          if (!leads.ok()) return self->done_(leads);
          self->store().Put(ObjectName(self->folder(), self->repair_.first),
                            std::move(object.content), env::PutMode::kReplace,
                            [self](const auto& put) { self->done_(put.status()); });
        });
  }

  const ObjectRepair repair_;
  absl::AnyInvocable<void(absl::Status)> done_;
  std::optional<Offset> chain_end_;
  std::optional<env::ObjectInfo> before_;
  std::optional<env::ObjectInfo> damaged_;  // absent: it was lost
  std::optional<Offset> next_;
  std::optional<Offset> end_;  // of the new object; absent: the log's end
  std::unique_ptr<ObjectBuilder> builder_;
};

}  // namespace

void RepairObject(ObjectRepair repair, absl::AnyInvocable<void(absl::Status)> done) {
  std::make_shared<RepairTask>(std::move(repair), std::move(done))->List();
}

}  // namespace cairn::archive
