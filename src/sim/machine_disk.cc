// The speed, the size and the faults of a machine's disk.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "sim/machine.h"

namespace cairn::sim {
namespace {

// No entry fits into this space.
constexpr uint64_t kNoRoomBytes = 128;
constexpr int64_t kDiskBurstNs = 20'000'000;

}  // namespace

int64_t Machine::DiskLatency() {
  const int64_t queued_ns = std::max<int64_t>(disk_busy_until_ns_ - clock_->MonotonicNs(), 0);
  const bool stalls = disk_stalls_.one_in != 0 && dice_.Below(disk_stalls_.one_in) == 0;
  return queued_ns + (stalls ? disk_stalls_.duration_ns : 0) + disk_latency_ns_ / 8 +
         static_cast<int64_t>(dice_.Below(static_cast<uint64_t>(disk_latency_ns_)));
}

void Machine::SetDiskBandwidth(uint64_t bytes_per_second) {
  disk_bytes_per_second_ = bytes_per_second;
  if (bytes_per_second == 0) return fs_->SetTransferHook(nullptr);
  fs_->SetTransferHook([this](uint64_t bytes) {
    // As on a cloud volume, a little unused bandwidth can be spent at once.
    const int64_t start_ns = std::max(disk_busy_until_ns_, clock_->MonotonicNs() - kDiskBurstNs);
    disk_busy_until_ns_ =
        start_ns + static_cast<int64_t>(bytes * 1'000'000'000 / disk_bytes_per_second_);
  });
}

void Machine::InstallFaults() {
  SetDiskBandwidth(disk_bytes_per_second_);
  fs_->SetMutationHook([this](const env::SimCall&) {
    RunOtherThreads();
    if (crash_at_ == 0 || doomed_ || calm_) return;
    if (--crash_at_ > 0) return;
    TakeImage();
    if (!opening_) world_.fabric.Post([this] { Bury(); });
  });
  fs_->SetFaultInjector([this](const env::SimCall& call) {
    if (read_only_ && !calm_ && IsMutation(call.op)) return env::SimFault::kIoError;
    const bool is_lasting = lasting_fault_ && call.op == lasting_fault_->op &&
                            call.path.find(lasting_fault_->path_part) != std::string_view::npos;
    if (is_lasting && !calm_) {
      disk_hurt_ = true;
      return env::SimFault::kIoError;
    }
    const uint64_t permille = IsMutation(call.op) ? io_error_permille_ : read_error_permille_;
    if (permille == 0 || calm_ || opening_ || doomed_) return env::SimFault::kNone;
    if (dice_.Below(1000) >= permille) return env::SimFault::kNone;
    disk_hurt_ = true;
    if (!IsMutation(call.op)) return env::SimFault::kIoError;
    return dice_.Below(2) == 0 ? env::SimFault::kIoError : env::SimFault::kShortWrite;
  });
}

void Machine::SetIoErrors(uint64_t permille) { io_error_permille_ = permille; }

void Machine::FailNext(env::SimOp op, const std::string& path_part) {
  disk_hurt_ = true;
  fs_->FailNext(op, path_part, env::SimFault::kIoError);
}

void Machine::SetFreeBytes(uint64_t bytes) {
  disk_hurt_ = disk_hurt_ || bytes != UINT64_MAX;
  if (bytes == UINT64_MAX) disk_bytes_ = UINT64_MAX;
  fs_->SetFreeBytes(bytes == UINT64_MAX ? kRoomyDisk : bytes);
}

void Machine::SetDiskSize(uint64_t bytes) {
  disk_bytes_ = bytes;
  fs_->SetOtherBytes(other_bytes_);
  SetFreeBytes(bytes == UINT64_MAX ? bytes : bytes - std::min(bytes, used_bytes() + other_bytes_));
}

bool Machine::disk_full() { return HasLessFreeThan(kNoRoomBytes); }

bool Machine::disk_at_reserve() { return HasLessFreeThan(consensus::kReservedFreeBytes); }

bool Machine::HasLessFreeThan(uint64_t bytes) {
  const Calm calm(*this);
  const auto free = fs_->FreeBytes(options_.broker.data_dir);
  return free.ok() && *free < bytes;
}

void Machine::SetStableStoreFails(bool fails) {
  disk_hurt_ = disk_hurt_ || fails;
  store_fails_ = fails;
  store_->SetFailure(fails ? absl::InternalError("simulated: EIO in the stable store")
                           : absl::OkStatus());
}

void Machine::SetReadOnly(bool read_only) {
  if (!up()) return;
  read_only_ = read_only;
  SetStableStoreFails(read_only);
}

void Machine::SetHangs(bool hangs) {
  if (!up()) return;
  hangs_ = hangs;
  if (paused_) return;  // it goes on in that state
  boot_->ForEachDisk([hangs](MachineExecutor& one) { hangs ? one.Pause() : one.Resume(); });
}

}  // namespace cairn::sim
