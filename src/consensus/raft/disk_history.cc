#include "consensus/raft/disk_history.h"

#include <algorithm>
#include <array>

#include "base/bytes.h"

namespace cairn::consensus {
namespace {

// A counter rises once a second at most, so no lost future reaches the next multiple of this.
constexpr uint64_t kCountersPerRollback = uint64_t{1} << 32;

void AppendDiskMark(std::string& to, const DiskMark& mark) {
  to.append(mark.run.bytes().begin(), mark.run.bytes().end());
  base::AppendLittleEndian(to, mark.counter);
}

bool TakeDiskMark(std::string_view& from, DiskMark& mark) {
  std::array<uint8_t, 16> run{};
  for (uint8_t& byte : run) {
    if (!base::TakeLittleEndian(from, byte)) return false;
  }
  mark.run = base::Uuid(run);
  return base::TakeLittleEndian(from, mark.counter);
}

}  // namespace

bool FollowsRollback(const DiskMark& earlier, const DiskMark& later) {
  return later.counter / kCountersPerRollback > earlier.counter / kCountersPerRollback;
}

uint64_t DiskHistory::counter() const { return std::max(floor_, last().counter); }

void DiskHistory::Advance(const base::Uuid& run) {
  const DiskMark next{run, counter() + 1};
  if (!runs_.empty() && runs_.back().run == run) runs_.pop_back();
  runs_.push_back(next);

  if (runs_.size() > kMaxRuns) {
    floor_ = runs_.front().counter;
    runs_.erase(runs_.begin());
  }
}

bool DiskHistory::Includes(const DiskMark& mark) const {
  if (mark.counter <= floor_) return true;
  const auto run = std::ranges::find(runs_, mark.run, &DiskMark::run);
  return run != runs_.end() && mark.counter <= run->counter;
}

void DiskHistory::NoteRollback(const DiskMark& unknown) {
  const uint64_t highest = std::max(counter(), unknown.counter);
  floor_ = (highest / kCountersPerRollback + 1) * kCountersPerRollback;
  runs_.clear();
  went_back_ = true;
}

DiskMark DiskHistory::MarkOf(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found == peers_.end() ? DiskMark() : found->second;
}

bool DiskHistory::NotePeer(NodeId peer, const DiskMark& mark) {
  if (mark.counter <= MarkOf(peer).counter) return false;
  peers_[peer] = mark;
  return true;
}

bool DiskHistory::KnowsRollback() const {
  const auto has_gone_back = [](const auto& peer) { return FollowsRollback({}, peer.second); };
  return counter() >= kCountersPerRollback || std::ranges::any_of(peers_, has_gone_back);
}

std::string DiskHistory::Encode() const {
  std::string bytes;
  base::AppendLittleEndian<uint8_t>(bytes, went_back_ ? 1 : 0);
  base::AppendLittleEndian(bytes, floor_);
  base::AppendLittleEndian(bytes, static_cast<uint16_t>(runs_.size()));
  for (const DiskMark& run : runs_) AppendDiskMark(bytes, run);
  for (const auto& [node, mark] : peers_) {
    base::AppendLittleEndian(bytes, node.value());
    AppendDiskMark(bytes, mark);
  }
  return bytes;
}

absl::StatusOr<DiskHistory> DiskHistory::Decode(std::string_view bytes) {
  DiskHistory history;
  if (bytes.empty()) return history;

  uint8_t flags = 0;
  uint16_t runs = 0;
  bool is_valid = base::TakeLittleEndian(bytes, flags) &&
                  base::TakeLittleEndian(bytes, history.floor_) &&
                  base::TakeLittleEndian(bytes, runs) && flags <= 1 && runs <= kMaxRuns;
  history.went_back_ = flags == 1;
  while (is_valid && history.runs_.size() < runs) {
    is_valid = TakeDiskMark(bytes, history.runs_.emplace_back());
  }
  while (is_valid && !bytes.empty()) {
    int32_t node = 0;
    is_valid =
        base::TakeLittleEndian(bytes, node) && TakeDiskMark(bytes, history.peers_[NodeId(node)]);
  }

  if (!is_valid) return absl::DataLossError("the stable store's history of the disk is damaged");
  return history;
}

}  // namespace cairn::consensus
