#include "cluster/upkeep/disk_watch.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"

namespace cairn::cluster {
namespace {

// Groups with writes hand over their lead after two seconds (CoreOptions::disk_stall_ms). This
// limit covers the idle groups.
constexpr int kHangsAfter = 5;
// The same while the disks of all peers are that slow, too.
constexpr int kAlwaysHangsAfter = 30;
// A slow disk is judged by the median of so many probes, and not before half of them were made.
constexpr size_t kTimedProbes = 10;

}  // namespace

DiskWatch::DiskWatch(Dependencies dependencies) : dependencies_(std::move(dependencies)) {
  const auto free = dependencies_.fs->FreeBytes(dependencies_.directory);
  if (free.ok()) state_.free_bytes = *free;
}

DiskState DiskWatch::Measure() const {
  DiskState measured;
  const auto free = dependencies_.fs->FreeBytes(dependencies_.directory);
  if (!free.ok()) return measured;
  measured.free_bytes = *free;
  if (const auto used = dependencies_.fs->UsedBytes(dependencies_.directory); used.ok()) {
    measured.use = {.used_bytes = *used, .replica_bytes = dependencies_.replica_bytes()};
  }
  return measured;
}

int64_t DiskWatch::MedianSyncMs() const {
  if (sync_ms_.size() < kTimedProbes / 2) return -1;
  std::vector<int64_t> sorted(sync_ms_.begin(), sync_ms_.end());
  std::ranges::sort(sorted);
  return sorted[(sorted.size() - 1) / 2];
}

DiskState DiskWatch::state() const {
  const base::MutexLock lock(mutex_);
  return state_;
}

void DiskWatch::Set(absl::Status status) {
  const base::MutexLock lock(mutex_);
  state_.status = std::move(status);
}

int64_t DiskWatch::HangsAfter() const {
  const int64_t peers_s = dependencies_.disks->BestPeerStallMs(NowMs()) / 1'000;
  return std::min<int64_t>(kHangsAfter + 2 * peers_s, kAlwaysHangsAfter);
}

void DiskWatch::Poll() {
  ++looks_;
  if (probing_) {
    if (const uint64_t finished = dependencies_.finished(); finished != finished_) {
      finished_ = finished;
      looks_ = 0;
    }
    // The peers' test writes may be pending, too. The first look can come at any moment.
    dependencies_.disks->NoteWait((looks_ - 1) * int64_t{1'000}, NowMs());
    if (looks_ < HangsAfter()) return;
    return Set(absl::UnavailableError(
        base::StrCat("its disk hangs: a small write has been pending for ", looks_, " s")));
  }

  // A failed probe is repeated with the next Poll.
  if (looks_ < kProbeEvery && state().status.ok()) return;
  probing_ = true;
  looks_ = 0;
  const int64_t began_ns = dependencies_.clock->MonotonicNs();
  dependencies_.prober->Post([self = shared_from_this(), began_ns] {
    absl::Status probed = self->Probe();
    const int64_t took_ms = (self->dependencies_.clock->MonotonicNs() - began_ns) / 1'000'000;
    self->dependencies_.loop->Post(
        [self, probed = std::move(probed), took_ms, measured = self->Measure()] {
          self->OnProbed(probed, took_ms, measured);
        });
  });
}

// Creates a new file each time, because a disk may have room in existing files only.
absl::Status DiskWatch::Probe() const {
  env::FileSystem& fs = *dependencies_.fs;
  const std::string path = env::JoinPath(dependencies_.directory, "probe.new");
  if (absl::Status left = fs.RemoveFile(path); !left.ok() && !absl::IsNotFound(left)) {
    return left;  // left by a killed process
  }
  CAIRN_ASSIGN_OR_RETURN(const auto file, fs.Open(path, env::OpenMode::kCreate));
  const std::string_view content[] = {"written to see whether the disk takes writes\n"};
  absl::Status status = file->WriteAt(0, content);
  if (status.ok()) status = file->Sync();
  status.Update(fs.RemoveFile(path));
  return status;
}

void DiskWatch::OnProbed(const absl::Status& status, int64_t took_ms, DiskState measured) {
  probing_ = false;
  looks_ = 0;
  if (status.ok()) {
    dependencies_.disks->NoteWait(took_ms, NowMs());
    // On a node that lacks CPU, the time says nothing about the disk.
    if (!dependencies_.cpu_delay->IsStarved(NowMs())) sync_ms_.push_back(took_ms);
  }

  if (sync_ms_.size() > kTimedProbes) sync_ms_.pop_front();
  if (measured.use) measured.use->sync_ms = MedianSyncMs();
  {
    const base::MutexLock lock(mutex_);
    state_.free_bytes = measured.free_bytes;
    state_.use = measured.use;
  }

  const auto info = base::GetErrorInfo(status);
  const bool asked = !info || info->reason != base::reason::kOutOfDescriptors;
  if (status.ok() || !asked) return Set(absl::OkStatus());
  const auto why = base::StdView(status.message());
  Set(absl::IsResourceExhausted(status)
          ? absl::ResourceExhaustedError(
                base::StrCat("its disk has no space for a new file: ", why))
          : absl::UnavailableError(base::StrCat("its disk rejects writes: ", why)));
}

}  // namespace cairn::cluster
