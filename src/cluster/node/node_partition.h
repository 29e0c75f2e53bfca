// NodePartition: a partition of the cluster, as this node serves it: reads from the replica here,
// or through a node that has one, and appends through the leader wherever it is.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "archive/chain_reader.h"
#include "broker/partition.h"
#include "cluster/node/partition_routes.h"
#include "cluster/reads/remote_log.h"

namespace cairn::cluster {

class NodePartition final : public broker::Partition,
                            public std::enable_shared_from_this<NodePartition> {
 public:
  // Lives in a shared_ptr: answers may come after the caller has let go of it. The node outlives
  // it: streams are drained before a node stops.
  NodePartition(NodeCore& core, PartitionRoutes& routes, std::string name, GroupId group,
                ReadsFrom reads);

  void Produce(log::Batch batch, std::optional<Offset> expected_offset,
               ProduceCallback done) override;
  void PostBehindAnswers(absl::AnyInvocable<void()> task) override;
  Offset log_start() const override;
  Offset high_watermark() const override;
  absl::StatusOr<broker::FetchResult> ReadNow(Offset from, size_t max_bytes,
                                              broker::ReadSource source) override;
  broker::RecordWait AwaitRecords(Offset from, Ready ready) override;
  absl::StatusOr<Offset> Find(broker::LogPlace place) const override;
  void AwaitPlace(broker::LogPlace place, broker::EndIs end, Ready ready) override;
  void CountConsumed(uint64_t records, uint64_t bytes) override;

 private:
  // The replica here, found again when it was not there before. Null: there is none, or it could
  // not be opened.
  std::shared_ptr<const broker::HostedReplica> Local() const;
  // Reads what the disk here does not have. Null: nothing, or there is no archive. Errors:
  // UNAVAILABLE when there has to be one.
  absl::StatusOr<std::shared_ptr<archive::ChainReader>> Archive(
      const broker::HostedReplica& local) const;
  absl::StatusOr<broker::FetchResult> ReadArchived(const broker::HostedReplica& local,
                                                   archive::ChainReader& archive, Offset from,
                                                   size_t max_bytes) const;
  // Where the log begins, on the disk here or in the archive.
  absl::StatusOr<Offset> FindStart(const broker::HostedReplica& local) const;
  absl::StatusOr<Offset> FindTime(const broker::HostedReplica& local, int64_t timestamp_ms) const;
  // Until Find can tell, whatever is known of the end.
  void AwaitArchive(broker::LogPlace place, Ready ready);
  // Where records are read that this node does not serve. Null: it does, or nobody is known who has
  // them.
  std::shared_ptr<RemoteLog> Remote(
      const std::shared_ptr<const broker::HostedReplica>& local) const;
  // Whether only the leader has the right records: for Kafka, and of compacted topics.
  bool NeedsLeader(const std::shared_ptr<const broker::HostedReplica>& local) const;
  // Whether readers may go on with the replica here.
  bool HasCaughtUp(const broker::HostedReplica& local) const;
  // Asks there, and remembers what was learned; then `done`, on the shard's loop.
  void AskRemote(const std::shared_ptr<RemoteLog>& remote, const ReadRequest& request, Ready done);
  // OK when it is known where the log begins and ends.
  absl::Status CheckRemote(RemoteLog& remote) const;
  absl::StatusOr<Offset> FindRemote(RemoteLog& remote, broker::LogPlace place) const;
  void BarrierOfLeader(const std::shared_ptr<const broker::HostedReplica>& local, Ready done);
  absl::Status NoReplica(const std::shared_ptr<const broker::HostedReplica>& local) const;
  // `error`, with the leader's address when it says that this node does not lead.
  absl::Status WithLeader(const absl::Status& error) const;

  NodeCore& core_;
  PartitionRoutes& routes_;
  const std::string name_;  // "orders/2"
  const GroupId group_;
  const ReadsFrom reads_;
  mutable base::Mutex mutex_;
  mutable std::shared_ptr<const broker::HostedReplica> local_ CAIRN_GUARDED_BY(mutex_);
  mutable std::shared_ptr<archive::ChainReader> archive_ CAIRN_GUARDED_BY(mutex_);
  // Shared with other readers of the partition.
  mutable std::shared_ptr<RemoteLog> remote_ CAIRN_GUARDED_BY(mutex_);
  mutable bool remote_is_leader_ CAIRN_GUARDED_BY(mutex_) = false;
  mutable std::atomic<bool> has_caught_up_{false};      // it stays so
  bool asked_remote_ CAIRN_GUARDED_BY(mutex_) = false;  // so where the log begins and ends is known
  std::optional<std::pair<int64_t, Offset>> found_time_ CAIRN_GUARDED_BY(mutex_);  // there
};

}  // namespace cairn::cluster
