#include "sim/history.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "log/batch_thinning.h"
#include "log/loss_gap.h"
#include "log/records.h"

namespace cairn::sim {
namespace {

constexpr size_t kReadBytes = 256 << 10;

// Compaction changes a batch's body and codec alone.
uint64_t HashOf(const log::Entry& entry, bool compacted) {
  const log::EntryHeader& h = entry.header;
  uint64_t hash = compacted ? 0 : HashBytes(entry.body());
  // The archive sets the first, and Kafka consumers see neither.
  const uint64_t attributes =
      h.attributes & ~uint64_t{log::kHiddenAttribute | log::kShortWindowAttribute};
  for (const uint64_t field :
       {static_cast<uint64_t>(h.kind), compacted ? 0 : attributes,
        static_cast<uint64_t>(h.term.value()), h.index.value(), h.base_offset.value(),
        uint64_t{h.record_count}, static_cast<uint64_t>(h.base_timestamp_ms),
        static_cast<uint64_t>(h.max_timestamp_ms), static_cast<uint64_t>(h.producer_id),
        static_cast<uint64_t>(h.producer_epoch), static_cast<uint64_t>(h.base_sequence)}) {
    hash = Mix(hash, field);
  }
  return hash;
}

// The journal's entries can leave a gap after the end of a directory that is an old copy.
bool MayHaveDamage(const Machine& machine) {
  return machine.rotten() || machine.may_have_gone_back();
}

}  // namespace

std::string KeyOf(std::string_view records) {
  log::RecordsReader reader(records, 0);
  log::RecordView record;
  const auto more = reader.Next(record);
  return more.ok() && *more ? std::string(record.key.value_or("")) : "";
}

void History::Acknowledged(GroupId id, const log::Batch& batch, Offset base, bool duplicate,
                           Offset floor) {
  Group& group = groups_[id];
  ++acknowledged_;
  if (duplicate) world_.coverage.Reached("duplicate-batch");
  const std::string key = KeyOf(batch.records);
  world_.Note(
      base::StrCat("ack ", id.value(), " ", base.value(), " ", key, duplicate ? " duplicate" : ""));
  if (base < floor) {
    world_.Find(base::StrCat("group ", id.value(), ": ", key, " was sent after ", floor.value(),
                             " was acknowledged, and got offset ", base.value()));
  }
  const Offset end = base + batch.record_count;
  group.acks.push_back({base, end, key});
  group.floor = std::max(group.floor, end);
  VerifyAcks(id, group);
}

void History::CalledDuplicate(GroupId id, const log::Batch& batch, Offset floor) {
  const std::string key = KeyOf(batch.records);
  world_.coverage.Reached("duplicate-without-offset");
  world_.Note(base::StrCat("ack ", id.value(), " ", key, " duplicate"));
  groups_[id].duplicates.emplace(key, floor);
}

void History::Refused(GroupId id, const log::Batch& batch, const absl::Status& why) {
  Group& group = groups_[id];
  const std::string key = KeyOf(batch.records);
  world_.coverage.Judged("refused-batch");
  if (group.keys.contains(key)) {
    world_.Find(base::StrCat("group ", id.value(), ": ", key,
                             " is stored, but was refused: ", why.ToString()));
  }
  group.refused.insert(key);
}

Offset History::Floor(GroupId id) const {
  const auto group = groups_.find(id);
  return group == groups_.end() ? Offset() : group->second.floor;
}

void History::Proven(GroupId id, Offset floor, Offset high_watermark) {
  Group& group = groups_[id];
  if (!group.deleted) world_.coverage.Judged("read-barrier");
  if (high_watermark < floor && !group.deleted) {
    world_.Find(base::StrCat("group ", id.value(), ": a read barrier proved ",
                             high_watermark.value(), ", but ", floor.value(),
                             " had been acknowledged"));
  }
  group.floor = std::max(group.floor, high_watermark);
}

void History::Know(GroupId id, const std::string& topic, int32_t partition) {
  const auto restored = restored_.find(topic);
  if (restored == restored_.end()) return;
  // Partitions that were added since have no past.
  const auto number = static_cast<size_t>(partition);
  if (number < restored->second.size()) groups_[id].past = restored->second[number];
}

GroupId History::Holder(GroupId id, Offset offset) const {
  for (auto group = groups_.find(id); group != groups_.end(); group = groups_.find(id)) {
    const std::optional<Past>& past = group->second.past;
    if (!past || offset >= past->end) break;
    id = past->group;
  }
  return id;
}

void History::Read(GroupId id, const broker::FetchResult& result) {
  for (const log::Entry& entry : result.entries) {
    const GroupId holder = Holder(id, entry.header.base_offset);
    if (!Take(holder, groups_[holder], entry, "a reader")) return;
  }
}

void History::ReadBatch(GroupId id, Offset base, Offset end, std::string_view records) {
  id = Holder(id, base);
  Group& group = groups_[id];
  group.acks.push_back({base, end, KeyOf(records), "read"});
  VerifyAcks(id, group);
}

void History::Deleted(GroupId id) { groups_[id].deleted = true; }

void History::Lost(GroupId id) {
  Group& group = groups_[id];
  group.by_index.clear();
  group.index_by_offset.clear();
  group.keys.clear();
  group.records.clear();
  group.acks.clear();
  group.duplicates.clear();
}

void History::AskedToDelete(GroupId id, Offset offset) {
  Offset& asked = groups_[id].asked_to_delete;
  asked = std::max(asked, offset);
}

void History::DeletedBefore(GroupId id, Offset offset) {
  world_.Note(base::StrCat("deleted ", id.value(), " before ", offset.value()));
  Offset& deleted = groups_[id].deleted_before;
  deleted = std::max(deleted, offset);
}

std::string History::ShowsDeleted(GroupId id, Offset log_start) const {
  const auto group = groups_.find(id);
  if (group == groups_.end() || group->second.deleted_before == Offset()) return "";
  world_.coverage.Judged("deleted-records");
  if (log_start >= group->second.deleted_before) return "";
  return base::StrCat("begins at offset ", log_start.value(), ", and the records before ",
                      group->second.deleted_before.value(), " were deleted");
}

Offset History::MayBeginAt(GroupId id) const {
  const auto group = groups_.find(id);
  return group == groups_.end() ? Offset() : group->second.asked_to_delete;
}

Offset History::FurthestStart(GroupId id) const {
  const auto group = groups_.find(id);
  return group == groups_.end() ? Offset() : group->second.start;
}

// False after a finding.
bool History::Take(GroupId id, Group& group, const log::Entry& entry, const std::string& who) {
  const log::EntryHeader& h = entry.header;
  const auto wrong = [&](std::string_view what) {
    world_.Find(base::StrCat("group ", id.value(), ", ", who, ": entry ", h.index.value(), "/",
                             h.term.value(), " at offset ", h.base_offset.value(), " ", what));
    return false;
  };
  const uint64_t hash = HashOf(entry, group.compacted);
  if (group.compacted && h.kind == log::EntryKind::kBatch) {
    if (const std::string why = WrongRecords(group, entry); !why.empty()) return wrong(why);
  }
  if (const auto known = group.by_index.find(h.index.value()); known != group.by_index.end()) {
    const Fact& fact = known->second;
    world_.coverage.Judged("same-entry");
    if (fact.hash == hash) return true;
    // An archive that ends within the gap of a loss continues with the rest of that batch.
    if (fact.end - fact.base == log::kLossGapBatchOffsets && h.hollow() && h.term == fact.term &&
        h.base_offset > fact.base && h.end_offset() == fact.end)
      return true;
    return wrong(base::StrCat("(", KeyOf(entry.body()),
                              ") differs from what was committed there: ", fact.key, " of term ",
                              fact.term.value(), " at offset ", fact.base.value()));
  }
  Fact fact{hash, h.term, h.base_offset, h.end_offset(), ""};
  const auto next = group.by_index.find(h.index.value() + 1);
  if (next != group.by_index.end() &&
      (next->second.base != fact.end || next->second.term < fact.term)) {
    return wrong("does not lead to its successor");
  }
  const auto before = group.by_index.find(h.index.value() - 1);
  if (before != group.by_index.end() &&
      (before->second.end != fact.base || before->second.term > fact.term)) {
    return wrong(base::StrCat("does not continue ", before->first, "/", before->second.term.value(),
                              ", which ends at offset ", before->second.end.value()));
  }
  if (h.kind == log::EntryKind::kBatch) {
    if (!h.is_marker()) fact.key = KeyOf(entry.body());
    const auto [first, fresh] = group.keys.emplace(fact.key, fact.base);
    if (!fresh && !fact.key.empty() && !group.compacted) {  // commands of the controller have none
      return wrong(base::StrCat("holds ", fact.key, ", which is at offset ", first->second.value(),
                                ", too"));
    }
    if (group.refused.contains(fact.key)) {
      return wrong(base::StrCat("holds ", fact.key, ", which was refused"));
    }
    group.index_by_offset[fact.base.value()] = h.index.value();
    if (observer_) observer_(id, h);
  }
  ++entries_;
  world_.Note(base::StrCat("commit ", id.value(), " ", h.index.value(), "/", h.term.value(), " ",
                           fact.base.value(), " ", fact.key));
  group.shown_end = std::max(group.shown_end, fact.end);
  group.by_index.emplace(h.index.value(), std::move(fact));
  return true;
}

std::string History::WrongRecords(Group& group, const log::Entry& entry) {
  std::string wrong;
  const absl::Status read = log::ForEachRecord(entry, [&](const log::KeyedRecord& record) {
    const uint64_t hash = Mix(HashBytes(record.key.value_or("")), record.has_value ? 1 : 0);
    const auto [known, fresh] = group.records.emplace(record.offset.value(), hash);
    if (!fresh && known->second != hash) {
      wrong = base::StrCat("has another record at offset ", record.offset.value());
    }
  });
  return read.ok() ? wrong : read.ToString();
}

void History::VerifyAcks(GroupId id, Group& group) {
  std::erase_if(group.acks, [&](const Ack& ack) {
    const auto index = group.index_by_offset.find(ack.base.value());
    if (index == group.index_by_offset.end()) {
      // Not shown yet; or gone by retention before anybody looked.
      if (ack.end <= group.start) return true;
      auto before = group.index_by_offset.upper_bound(ack.base.value());
      if (before == group.index_by_offset.begin()) return false;
      const Fact& covering = group.by_index.at(std::prev(before)->second);
      if (covering.end > ack.base) {
        world_.Find(base::StrCat("group ", id.value(), ": ", ack.key, " was ", ack.how,
                                 " at offset ", ack.base.value(), ", which is within ",
                                 covering.key));
      }
      return false;
    }
    const Fact& fact = group.by_index.at(index->second);
    world_.coverage.Judged("acknowledged-batch");
    if (fact.key != ack.key || fact.end != ack.end) {
      world_.Find(base::StrCat("group ", id.value(), ": ", ack.key, " was ", ack.how, " at offset ",
                               ack.base.value(), ", where ", fact.key, " is"));
    }
    return true;
  });
}

void History::Look(Machine& machine, size_t number) {
  if (!machine.up()) return;
  const Machine::Calm calm(machine);
  LookAtMetadata(machine, number);
  if (const auto controller = machine.node().controller_replica(); controller != nullptr) {
    LookAt(machine, number, controller, controller->Status().high_watermark);
  }
  for (const auto& hosted : machine.node().host().All()) {
    groups_[hosted->spec.group].compacted = broker::MayLackRecords(hosted->spec.topic.settings);
    if (hosted->replica != nullptr) {
      LookAt(machine, number, hosted->replica, hosted->partition->high_watermark());
    } else if (absl::IsDataLoss(hosted->status) && !MayHaveDamage(machine)) {
      world_.Find(base::StrCat(machine.name(), ", group ", hosted->spec.group.value(), ": ",
                               hosted->status.ToString()));
    }
  }
}

void History::LookAtMetadata(Machine& machine, size_t number) {
  const auto view = machine.node().metadata();
  if (std::exchange(metadata_[number], view) == view) return;
  const uint64_t hash = HashBytes(view->metadata.Encode());
  const auto [known, fresh] = metadata_hashes_.emplace(view->applied.value(), hash);
  if (!fresh) world_.coverage.Judged("same-metadata");
  if (!fresh && known->second != hash) {
    world_.Find(base::StrCat(machine.name(), " has other metadata at offset ",
                             view->applied.value(), " than was seen there before"));
  }
}

void History::LookAt(Machine& machine, size_t number,
                     const std::shared_ptr<consensus::RaftReplica>& replica,
                     Offset high_watermark) {
  const GroupId id = replica->group();
  Group& group = groups_[id];
  View& view = views_[{number, id}];
  if (view.boot != machine.boot_number() || view.replica.lock() != replica) {
    view = View{.boot = machine.boot_number(), .replica = replica};
  }
  const std::string& who = machine.name();
  if (replica->is_leader()) {
    const Term term = replica->published_term();
    const auto [leader, fresh] = group.leaders.emplace(term, number);
    if (fresh) {
      world_.Note(base::StrCat("leader ", id.value(), " ", term.value(), " ", who));
    } else if (leader->second != number) {
      world_.Find(base::StrCat("group ", id.value(), ": ", who, " and m", leader->second,
                               " lead in term ", term.value()));
    }
  }
  if (replica->went_back() && !machine.may_have_gone_back() && !machine.rotten()) {
    world_.Find(base::StrCat("group ", id.value(), ": ", who, " takes its log for an old copy"));
  }
  if (high_watermark < view.high_watermark) {
    world_.Find(base::StrCat("group ", id.value(), ", ", who, ": the high watermark went from ",
                             view.high_watermark.value(), " back to ", high_watermark.value()));
  }
  view.high_watermark = high_watermark;
  const auto log = replica->log();
  group.start = std::max(group.start, log->start_offset());
  if (view.damaged && !log->damaged()) {
    // Repaired: it must show all there is, also of what it could read before.
    view.damaged = false;
    view.next = Index(1);
  }
  if (view.damaged) return;
  const auto fails = [&](const absl::Status& status) {
    if (absl::IsDataLoss(status)) {
      view.damaged = true;
      if (!MayHaveDamage(machine)) {
        world_.Find(base::StrCat(who, ", group ", id.value(), ", committed up to ",
                                 high_watermark.value(), ": ", status.ToString()));
      }
    }
  };
  view.next = std::max(view.next, log->first_index());
  const Index limit = std::min(replica->committed_here() + 1, log->end_index());
  while (view.next < limit) {
    const auto entries = log->ReadByIndex(view.next, limit, kReadBytes);
    if (!entries.ok()) return fails(entries.status());
    if (entries->empty()) break;
    for (const log::Entry& entry : *entries) {
      if (!Take(id, group, entry, who)) return;
      view.next = entry.header.index + 1;
    }
  }
  VerifyAcks(id, group);
}

bool History::HasSeenAll(const Group& group, Offset from) {
  for (auto batch = group.index_by_offset.find(from.value());
       batch != group.index_by_offset.end() && Offset(batch->first) == from; ++batch) {
    from = group.by_index.at(batch->second).end;
  }
  return from >= group.start;
}

std::string History::Missing() const {
  for (const auto& [id, group] : groups_) {
    if (group.deleted) continue;
    for (const auto& [key, floor] : group.duplicates) {
      if (group.keys.contains(key) || !HasSeenAll(group, floor)) continue;
      return base::StrCat("group ", id.value(), ": ", key, ", called a duplicate, is nowhere");
    }
    if (group.acks.empty()) continue;
    const Ack& ack = group.acks.front();
    return base::StrCat("group ", id.value(), ": ", ack.key, ", ", ack.how, " at offset ",
                        ack.base.value(), ", is nowhere");
  }
  return "";
}

Offset History::Shown(GroupId id) const {
  const auto group = groups_.find(id);
  if (group == groups_.end()) return {};
  const std::optional<Past>& past = group->second.past;
  return std::max(group->second.shown_end, past ? past->end : Offset());
}

bool History::IsComplete(GroupId id, Offset high_watermark) const {
  const auto group = groups_.find(id);
  return group == groups_.end() ||
         high_watermark >= std::max(group->second.shown_end, group->second.floor);
}

}  // namespace cairn::sim
