// Machine: one simulated computer that runs a cluster::Node: disk, stable store, clock, threads, a
// host on the network; and its possible faults.
//
//   loop, disk, reader, io    MachineExecutors: the node's threads; disk and reader take time
//   http_loop                 serves clients over HTTP/2 and the Kafka protocol
//
// A crash leaves the machine's disk as a power cut would, destroys the node without Stop, and drops
// the tasks of its threads. The stable store is durable at once, unless it is wiped.
//
// Operators can copy its disk, and replace the disk by a copy. They can change its address or flags
// while it is off, take it out of service, and use it again.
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
#include <string_view>
#include <utility>
#include <vector>

#include "archive/store_gate.h"
#include "cluster/archive/archive_service.h"
#include "cluster/node/node.h"
#include "consensus/raft/raft_replica.h"
#include "env/sim/sim_file_system.h"
#include "env/sim/sim_key_value_store.h"
#include "groups/coordinators.h"
#include "schemas/registry.h"
#include "security/access.h"
#include "sim/machine_executor.h"
#include "sim/ports/http_port.h"
#include "sim/world.h"
#include "transactions/transaction_service.h"

namespace cairn::sim {

class KafkaPort;

// A good disk: up to 0.4 ms for a write with its sync.
inline constexpr int64_t kUsualDiskNs = 400'000;

// A node's state: its data directory and the stable store in it.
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
  // The machine's host on the network: its name, until it is given another address.
  const std::string& host() const { return host_; }
  std::string address() const { return host_ + ":7000"; }
  // Sets the host for the next start. The machine must be off, and the host unused.
  void SetHost(std::string host);

  // The flags with which the node joins. Each list is the value of --start-join-addrs from the next
  // start on.
  enum class Founding : uint8_t {
    kNever,
    kBootstrap,    // --bootstrap: when no node of the list answers
    kAlone,        // no join address is given
    kExpectThree,  // --bootstrap-expect 3
  };
  void SetFounding(Founding founding) { founding_ = founding; }
  void Tell(std::vector<std::string> addresses) { join_ = std::move(addresses); }
  const std::vector<std::string>& join_addresses() const { return join_; }
  // Whether the node is configured with the archive, if there is one; from its next start on.
  void SetHasArchive(bool has) { has_archive_ = has; }
  bool has_archive() const { return has_archive_; }

  // From the node's next start on.
  void SetRack(std::string rack) { rack_ = std::move(rack); }
  const std::string& rack() const { return rack_; }
  // The release that the node claims to run, from its next start on.
  void SetVersion(std::string version) { version_ = std::move(version); }

  // --stay-when-drained, from the node's next start on.
  void SetStaysWhenDrained() { stays_when_drained_ = true; }

  // Part of the cluster, or meant to be. Other machines are off for good, or until they are needed.
  bool in_service() const { return in_service_; }
  // Off, and out of service.
  void Retire();

  // Starts the node on the disk's present content.
  void Boot();
  // Power cut. `silent`: the other machines notice nothing; otherwise their streams are reset.
  void Crash(bool silent);
  // A power cut at the `mutations`th change of the disk from now on, wherever in the program that
  // is; also while it starts.
  void CrashAt(uint64_t mutations);
  // Turns the machine off, and exchanges its disk for an empty disk.
  void Wipe();
  // The disk's present content, like a copy of the files of a running or dead node.
  Disk CopyDisk() const;
  // Turns the machine off, and exchanges its disk for `disk`.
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
  transactions::TransactionService& transactions() const { return *boot_->transactions; }
  schemas::Registry& schemas() const { return *boot_->registry; }  // with World::has_registry
  const security::Access& access() const { return boot_->access; }
  // The users that may log in, with World::has_passwords; nullopt: logins wait.
  const std::optional<security::UserTable>& users() const { return boot_->users; }
  // Null: it does not archive.
  const cluster::ArchiveService* archive() const { return boot_->archive.get(); }
  // The open replicas, the controller's first.
  std::vector<std::shared_ptr<consensus::RaftReplica>> Replicas() const;
  // Counts starts. Objects of an earlier start are invalid.
  uint64_t boot_number() const { return boot_number_; }

  void Pause();
  void Resume();
  // Each task of the disk takes up to this long.
  void SetDiskLatency(int64_t max_ns) { disk_latency_ns_ = max_ns; }
  // One of so many tasks of the disk takes this much longer; 0: none does.
  struct Stalls {
    uint64_t one_in = 0;
    int64_t duration_ns = 0;
  };
  void SetDiskStalls(Stalls stalls) { disk_stalls_ = stalls; }
  // Reads and writes share this bandwidth in the order of their arrival, and nothing is cached. A
  // task of the disk waits for all earlier transfers. 0: there is no limit.
  void SetDiskBandwidth(uint64_t bytes_per_second);
  // The shards' loops are late, and the node's threads run their queued tasks in the middle of each
  // other's changes to the disk. Otherwise each task runs alone from its beginning to its end.
  void SetOverlaps(bool overlaps) { overlaps_ = overlaps; }
  // This many of 1000 calls that write or sync fail with EIO.
  void SetIoErrors(uint64_t permille);
  // The same for calls that read, open or inspect.
  void SetReadErrors(uint64_t permille) { read_error_permille_ = permille; }
  // The next such call for a file with this in its path fails with EIO.
  void FailNext(env::SimOp op, const std::string& path_part);
  // Every such call fails with EIO, until the fault is set to nullopt.
  struct LastingFault {
    env::SimOp op;
    std::string path_part;
  };
  void SetLastingFault(std::optional<LastingFault> fault) { lasting_fault_ = std::move(fault); }
  // The disk is full except for this many bytes; UINT64_MAX: it has room again, and no size.
  void SetFreeBytes(uint64_t bytes);
  // The disk's capacity, also after a restart, until it is wiped; UINT64_MAX: no limit.
  void SetDiskSize(uint64_t bytes);
  // Other programs use this much of a disk that has a size.
  void SetOtherBytes(uint64_t bytes) {
    other_bytes_ = bytes;
    SetDiskSize(disk_bytes_);
  }
  uint64_t used_bytes() const { return fs_->used_bytes(); }
  double percent_full() const {
    return 100.0 * static_cast<double>(used_bytes() + other_bytes_) /
           static_cast<double>(disk_bytes_);
  }
  // It has no room for a single entry.
  bool disk_full();
  // At most the reserve is free, which takes no records of clients.
  bool disk_at_reserve();
  void SetStableStoreFails(bool fails);
  // The disk takes no writes, as after the kernel made it read-only; or all its calls hang until
  // the fault ends. Both faults last until the next start at most.
  void SetReadOnly(bool read_only);
  void SetHangs(bool hangs);
  // The first shard's loop runs no task, while the network still answers.
  void SetControllerLoopHangs(bool hangs) {
    MachineExecutor& loop = boot_->loops.front();
    hangs ? loop.Pause() : loop.Resume();
  }
  bool takes_writes() const { return !read_only_ && !hangs_; }
  // It works, and no fault but a lack of space affects it.
  bool is_healthy() const {
    return works() && takes_writes() && !store_fails_ && !rotten_ && io_error_permille_ == 0 &&
           read_error_permille_ == 0 && disk_latency_ns_ <= kUsualDiskNs;
  }
  uint64_t disk_bytes() const { return disk_bytes_; }
  void StepWallClock(int64_t delta_ms) { wall_offset_ms_ += delta_ms; }
  void SetWallClockRight() { wall_offset_ms_ = 0; }
  // How far the wall clock is ahead of the right time.
  int64_t wall_offset_ms() const { return wall_offset_ms_; }
  // Flips one bit: in the committed entries of the first of several segments of a log; in the
  // header of its first entry, which holds the term; or in any segment or small file of which the
  // node has two copies. The file has `path_part` in its path. False when there is no such place.
  enum class Rotting {
    kBeginning,
    kFirstEntry,
    kAnything,
    kFirstBatch,  // one byte, the same on all replicas, in the first batch of 2 kB or more
  };
  bool Rot(Rotting what, std::string_view path_part = "");
  // Whether its disk was ever replaced by another one or copied, so that it may lack something.
  bool may_have_gone_back() const { return may_have_gone_back_; }
  void NoteCopyRuns() { may_have_gone_back_ = true; }
  std::unique_ptr<env::SimKeyValueStore> CopyStore() const { return store_->Copy(); }
  bool rotten() const { return rotten_; }
  uint64_t flips() const { return flips_; }
  // How often the node said that it has repaired a log.
  uint64_t repairs() const { return repairs_; }
  // Whether a flipped bit is still on the disk, in a file that is still there.
  bool RotRemains();

  // Keeps a client's partition alive until its call is answered, or the machine is dead.
  uint64_t Hold(std::shared_ptr<broker::Partition> partition);
  void Release(uint64_t hold);

  // While it lives, no call to this machine's disk fails. For checkers.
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
  // The free bytes of a disk without a limit.
  static constexpr uint64_t kRoomyDisk = uint64_t{1} << 40;

  bool HasLessFreeThan(uint64_t bytes);

  class MachineClock;
  class BootStore;

  // The objects that a start makes and a crash destroys. Destroyed from the bottom up, except for
  // the steps of Bury.
  struct Running {
    Running(World& world, Machine& machine, uint64_t seed);
    env::SimRandom random;
    std::array<MachineExecutor, 2> loops;
    std::array<MachineExecutor, 2> disks;
    std::array<MachineExecutor, 2> openers;
    std::array<MachineExecutor, 2> housekeepers;  // shared by the shards
    MachineExecutor stable_writer;
    MachineExecutor prober;
    MachineExecutor reader;
    MachineExecutor io;
    std::unique_ptr<env::Network> network;
    std::unique_ptr<consensus::PeerDialer> dialer;
    std::array<consensus::PlainDialer, 2> lane_dialers;
    MachineExecutor groups_loop;
    security::Access access;
    std::optional<security::UserTable> users;
    std::unique_ptr<cluster::Node> node;
    std::unique_ptr<groups::Coordinators> groups;
    MachineExecutor http_loop;
    std::unique_ptr<HttpPort> http;
    std::unique_ptr<transactions::TransactionService> transactions;
    std::shared_ptr<schemas::Registry> registry;  // shared with the partitions
    std::unique_ptr<KafkaPort> kafka;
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

    // The executors that wait for the disk.
    template <typename Do>
    void ForEachDisk(Do what) {
      for (auto& one : disks) what(one);
      for (auto& one : openers) what(one);
      for (auto& one : housekeepers) what(one);
      what(stable_writer);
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
  void StartTransactions();
  void StartArchive();
  int64_t DiskLatency();
  int64_t LoopLatency();
  void RunOtherThreads();
  void OnEvent(const std::string& event, const cluster::EventFields& fields);
  std::string Around(const std::string& path, uint64_t byte);

  World& world_;
  const Options options_;
  env::SimRandom dice_;  // separate, so that machines do not change each other's random choices
  std::unique_ptr<env::Clock> clock_;
  std::unique_ptr<env::SimFileSystem> fs_;
  std::unique_ptr<env::SimKeyValueStore> store_;
  std::unique_ptr<Running> boot_;
  uint64_t boot_number_ = 0;
  bool founded_ = false;
  std::string host_;
  std::string rack_;
  std::string version_ = "sim";
  bool has_archive_ = true;
  bool stays_when_drained_ = false;
  std::vector<std::string> join_;
  Founding founding_ = Founding::kNever;
  bool in_service_ = true;
  std::optional<cluster::NodeEnd> ended_;

  uint64_t disk_bytes_per_second_ = 0;
  int64_t disk_busy_until_ns_ = 0;

  // The power is gone; the disk's content after the cut.
  bool doomed_ = false;
  bool opening_ = false;
  bool silent_ = false;
  std::unique_ptr<env::SimFileSystem> image_;
  std::unique_ptr<env::SimKeyValueStore> store_image_;
  uint64_t crash_at_ = 0;  // mutations left; 0: none is planned

  bool paused_ = false;
  uint64_t pauses_ = 0;
  bool calm_ = false;
  bool may_have_gone_back_ = false;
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
  Stalls disk_stalls_;
  uint64_t disk_bytes_ = UINT64_MAX;
  uint64_t other_bytes_ = 0;
  uint64_t io_error_permille_ = 0;
  uint64_t read_error_permille_ = 0;
  std::optional<LastingFault> lasting_fault_;
  bool store_fails_ = false;
  bool read_only_ = false;
  bool hangs_ = false;
  bool overlaps_ = false;
  bool overlapping_ = false;  // RunOtherThreads is under way
  bool disk_hurt_ = false;    // since the last start, the disk was made to fail
  int64_t wall_offset_ms_ = 0;
  uint64_t next_hold_ = 1;
};

}  // namespace cairn::sim
