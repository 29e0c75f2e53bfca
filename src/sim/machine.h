// Machine: one simulated computer that runs a cluster::Node: disk, stable store, clock, threads, a
// host on the network; and what can happen to it.
//
//   loop, disk, reader, io    MachineExecutors: the node's threads; disk and reader take time
//   http_loop                 that of clients which call by HTTP/2
//
// A crash takes the machine's disk as a power cut would leave it, destroys the node without Stop,
// and what was on its way in its threads with it. Stable store: durable at once, unless wiped.
//
// What operators do to it: its disk can be copied, and replaced by a copy; it gets another address
// or other flags while it is off; it is taken out of service and used again.
//
// Belongs to the simulation's thread. Its functions are called from the fabric's tasks, not from
// those of a node.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/store_gate.h"
#include "cluster/archive/archive_service.h"
#include "cluster/node/node.h"
#include "consensus/raft/raft_replica.h"
#include "env/sim/sim_file_system.h"
#include "env/sim/sim_key_value_store.h"
#include "groups/coordinators.h"
#include "sim/http_port.h"
#include "sim/machine_executor.h"
#include "sim/world.h"

namespace cairn::sim {

// A good disk: up to 0.4 ms for a write with its sync.
inline constexpr int64_t kUsualDiskNs = 400'000;

// What a node is: its data directory and the stable store in it.
struct Disk {
  std::unique_ptr<env::SimFileSystem> fs;
  std::unique_ptr<env::SimKeyValueStore> store;
};

class Machine {
 public:
  struct Options {
    std::string name;
    std::vector<std::string> others;  // addresses of the other machines
    broker::BrokerOptions broker;
    consensus::RaftTimeouts timeouts;
    cluster::MetadataLogOptions metadata_log;
    bool founds = false;  // its first start forms the cluster
  };

  Machine(World& world, Options options, uint64_t seed);
  ~Machine();

  const std::string& name() const { return options_.name; }
  // What the network calls it; its name, until it is given another address.
  const std::string& host() const { return host_; }
  std::string address() const { return host_ + ":7000"; }
  // Where it will be from its next start on. Only while it is off; nobody else is there.
  void SetHost(std::string host);

  // With which flags it joins. Each list is what --start-join-addrs says from the next start on.
  enum class Founding : uint8_t {
    kNever,
    kBootstrap,  // --bootstrap: when nobody to be joined is heard
    kAlone,      // nobody to be joined is named
  };
  void SetFounding(Founding founding) { founding_ = founding; }
  void Tell(std::vector<std::string> addresses) { join_ = std::move(addresses); }
  const std::vector<std::string>& join_addresses() const { return join_; }
  // Whether it is told where the archive is, if there is one; from its next start on.
  void SetHasArchive(bool has) { has_archive_ = has; }
  bool has_archive() const { return has_archive_; }

  // Part of the cluster, or meant to be; others are off for good, or until they are needed.
  bool in_service() const { return in_service_; }
  void PutInService() { in_service_ = true; }
  // Off, and out of service.
  void Retire();

  // Starts the node, on what the disk holds.
  void Boot();
  // Power cut. `silent`: the others hear nothing of it; otherwise their streams are reset.
  void Crash(bool silent);
  // A power cut at the `mutations`th change of the disk from now on, wherever in the program that
  // is; also while it starts.
  void CrashAt(uint64_t mutations);
  // Off, and its disk is exchanged for an empty one.
  void Wipe();
  // What the disk holds at this moment, as a copy of the files of a running or dead node has it.
  Disk CopyDisk() const;
  // Off, and its disk is exchanged for this one.
  void Insert(Disk disk);
  // Why the node ended by itself since it was started. The machine is off then, unless the node was
  // removed.
  std::optional<cluster::NodeEnd> ended() const { return ended_; }

  // Up, and not paused: can be talked to.
  bool works() const { return boot_ != nullptr && !doomed_ && !paused_; }
  bool up() const { return boot_ != nullptr && !doomed_; }
  bool paused() const { return paused_; }
  uint64_t pauses() const { return pauses_; }  // so far
  cluster::Node& node() const { return *boot_->node; }
  groups::Coordinators& groups() const { return *boot_->groups; }
  // Null: it does not archive.
  const cluster::ArchiveService* archive() const { return boot_->archive.get(); }
  // Those that are open, the controller's first.
  std::vector<std::shared_ptr<consensus::RaftReplica>> Replicas() const;
  // Counts starts: what belongs to an earlier one is void.
  uint64_t boot_number() const { return boot_number_; }

  void Pause();
  void Resume();
  // Each task of the disk takes up to this long.
  void SetDiskLatency(int64_t max_ns) { disk_latency_ns_ = max_ns; }
  // Of 1000 calls that write or sync, so many fail with EIO.
  void SetIoErrors(uint64_t permille);
  // Of those that read, open or look.
  void SetReadErrors(uint64_t permille) { read_error_permille_ = permille; }
  // The next such call for a file with this in its path fails with EIO.
  void FailNext(env::SimOp op, const std::string& path_part);
  // The disk is full but for this many bytes; UINT64_MAX: roomy again.
  void SetFreeBytes(uint64_t bytes);
  // It has no room for a single entry.
  bool disk_full();
  void SetStableStoreFails(bool fails);
  // The disk takes no writes, as one that the kernel made read-only after an error; or everything
  // that is asked of it waits until it is over. Both last until the next start at the longest.
  void SetReadOnly(bool read_only);
  void SetHangs(bool hangs);
  bool takes_writes() const { return !read_only_ && !hangs_; }
  void StepWallClock(int64_t delta_ms) { wall_offset_ms_ += delta_ms; }
  void SetWallClockRight() { wall_offset_ms_ = 0; }
  // How far the wall clock is ahead of the right time.
  int64_t wall_offset_ms() const { return wall_offset_ms_; }
  // Flips one bit of what is committed in the first of several segments of a log, or of its first
  // entry's header, which tells the term; or in any segment or small file of which the node has two
  // copies. False when there is none.
  enum class Rotting { kBeginning, kFirstEntry, kAnything };
  bool Rot(Rotting what);
  bool rotten() const { return rotten_; }
  uint64_t flips() const { return flips_; }
  // How often the node said that it has repaired a log.
  uint64_t repairs() const { return repairs_; }
  // Whether a flipped bit is still on the disk, in a file that is still there.
  bool RotRemains();

  // Keeps what a client uses until its call is answered, or the machine is dead.
  uint64_t Hold(std::shared_ptr<broker::Partition> partition);
  void Release(uint64_t hold);

  // While it lives, nothing that this machine's disk is asked to do fails: for checkers.
  class Calm {
   public:
    explicit Calm(Machine& machine) : machine_(machine), before_(machine.calm_) {
      machine_.calm_ = true;
    }
    ~Calm() { machine_.calm_ = before_; }

   private:
    Machine& machine_;
    const bool before_;
  };

 private:
  class MachineClock;
  class BootStore;

  // What a start makes and a crash takes away. Destroyed from the bottom up, but for what Bury
  // does.
  struct Running {
    Running(World& world, Machine& machine, uint64_t seed);
    env::SimRandom random;
    std::array<MachineExecutor, 2> loops;
    std::array<MachineExecutor, 2> disks;
    std::array<MachineExecutor, 2> openers;
    MachineExecutor prober;
    MachineExecutor reader;
    MachineExecutor io;
    std::unique_ptr<env::Network> network;
    std::unique_ptr<consensus::PeerDialer> dialer;
    MachineExecutor groups_loop;
    std::unique_ptr<cluster::Node> node;
    std::unique_ptr<groups::Coordinators> groups;
    MachineExecutor http_loop;
    std::unique_ptr<HttpPort> http;
    MachineExecutor archive_loop;
    std::unique_ptr<archive::StoreGate> store;
    std::shared_ptr<cluster::ArchiveService> archive;  // null: it does not archive
    std::unique_ptr<env::Listener> listener;
    std::map<uint64_t, std::shared_ptr<broker::Partition>> held;

    // Nothing runs any more.
    void PowerOff() {
      ForEachExecutor([](MachineExecutor& one) { one.PowerOff(); });
      http_loop.Pause();  // until Bury
    }

    // Those that wait for the disk.
    template <typename Do>
    void ForEachDisk(Do what) {
      for (auto& one : disks) what(one);
      for (auto& one : openers) what(one);
      what(prober);
      what(reader);
    }

    // But http_loop.
    template <typename Do>
    void ForEachExecutor(Do what) {
      for (auto& one : loops) what(one);
      ForEachDisk(what);
      what(groups_loop);
      what(archive_loop);
      what(io);
    }
  };

  void InstallFaults();
  void TakeImage();
  void Bury();
  void OnEnd(uint64_t boot, cluster::NodeEnd end);
  void AcceptNext();
  void StartGroups();
  void StartArchive();
  int64_t DiskLatency();
  std::string Around(const std::string& path, uint64_t byte);

  World& world_;
  const Options options_;
  env::SimRandom dice_;  // of its own, so that machines do not disturb each other's fates
  std::unique_ptr<env::Clock> clock_;
  std::unique_ptr<env::SimFileSystem> fs_;
  std::unique_ptr<env::SimKeyValueStore> store_;
  std::unique_ptr<Running> boot_;
  uint64_t boot_number_ = 0;
  bool founded_ = false;
  std::string host_;
  bool has_archive_ = true;
  std::vector<std::string> join_;
  Founding founding_ = Founding::kNever;
  bool in_service_ = true;
  std::optional<cluster::NodeEnd> ended_;

  // The power is gone; what the disk will hold.
  bool doomed_ = false;
  bool opening_ = false;
  bool silent_ = false;
  std::unique_ptr<env::SimFileSystem> image_;
  std::unique_ptr<env::SimKeyValueStore> store_image_;
  uint64_t crash_at_ = 0;  // mutations left; 0: none is planned

  bool paused_ = false;
  uint64_t pauses_ = 0;
  bool calm_ = false;
  bool rotten_ = false;
  uint64_t flips_ = 0;
  uint64_t repairs_ = 0;
  struct FlippedBit {
    std::string path;
    uint64_t byte;
    std::string around;  // with the flipped bit
  };
  std::vector<FlippedBit> flipped_;
  int64_t disk_latency_ns_;
  uint64_t io_error_permille_ = 0;
  uint64_t read_error_permille_ = 0;
  bool read_only_ = false;
  bool hangs_ = false;
  int64_t wall_offset_ms_ = 0;
  uint64_t next_hold_ = 1;
};

}  // namespace cairn::sim
