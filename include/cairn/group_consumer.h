// A consumer that shares the partitions of topics with the other members of its group, and goes on
// where the group has stopped. Clients of Kafka's protocol may be members of the same group.
//
//   auto consumer = cairn::GroupConsumer::Create(client, {.group = "g", .topics = {"orders"}});
//   cairn::GroupRecord record;
//   while ((*consumer)->Next(record) == cairn::GroupConsumer::Result::kRecord) Use(record.value);
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/client.h"
#include "cairn/consumer.h"
#include "cairn/export.h"
#include "cairn/record.h"
#include "cairn/status.h"

namespace cairn {

namespace client {
class GroupPositions;
}

// A partition that became the consumer's.
struct OwnPartition {
  std::string topic = {};
  std::string topic_id = {};  // TopicInfo::id
  int32_t partition = 0;
};

struct GroupConsumerOptions {
  std::string group = {};
  std::vector<std::string> topics = {};
  // How often what is done is committed, by Next. 0: only by Commit.
  int64_t auto_commit_ms = 5'000;
  // Where to begin in partitions for which the group has committed nothing. Not an offset. With
  // Latest, the starting offsets are committed at once, even if auto_commit_ms is 0, and a
  // partition that is added after the consumer was created is read from its first record.
  StartAt start = {};
  // End when all is read that was committed to the log when the partitions became the consumer's.
  bool stop_at_end = false;
  // A name that stays the same when the program starts anew: the consumer then gets its partitions
  // back, if it is away for less than session_ms. No two members may have the same.
  std::string instance = {};
  std::string client_id = {};  // for people who look at the group
  // How long others wait for a member whose node has failed, 6,000 to 1,800,000. A member that is
  // frozen or unreachable keeps its partitions for about 40 seconds.
  int64_t session_ms = 10'000;
  // How long they wait for its next call of Next when partitions are to be shared anew.
  int64_t rebalance_ms = 60'000;
  // How many bytes are fetched ahead of the application, of all partitions together; at least a
  // response of each. gRPC buffers up to 1 MiB more for each partition, or 16 MiB for a partition
  // whose share is 4 MiB or more.
  size_t prefetch_bytes = 32 << 20;
  // How long lost connections are retried before Next fails with UNAVAILABLE; -1 means without end:
  // Next then waits as long as its caller wants.
  int64_t reconnect_timeout_ms = -1;
  // For programs that keep their offsets themselves, beside what they make of the records. Called
  // by Next when a partition becomes the consumer's. Returns the offset of the next record;
  // nullopt: the group's. What the program has stored of a topic with another id belongs to a
  // deleted one.
  std::function<std::optional<uint64_t>(const OwnPartition& partition)> start_from = {};
  Isolation isolation = Isolation::kCommitted;
};

// Each record reaches the group at least once. A record is done when Next is called again, or by
// Done: only what is done is ever committed. After a member has gone, or was late, whoever has its
// partitions next begins behind what was committed.
//
// A topic that is deleted and created again is read from its beginning: what the group has
// committed belongs to the old one. If Next runs between the two, it fails with NOT_FOUND. A
// consumer that is created later begins at `start`.
//
// If the next offset was deleted, the consumer logs that, and continues at the oldest record, or at
// the time of `start`. With `start_from`, Next fails with OUT_OF_RANGE instead, even if that offset
// was only a transaction marker.
//
// Each partition takes a thread, and memory for at least two batches. A member reads at most 1,024
// partitions; with more, Next fails with RESOURCE_EXHAUSTED.
//
// When the node that it talks to dies, or the one that coordinates the group, the consumer goes on
// through another. Owned by one thread at a time; Cancel may come from any.
class CAIRN_EXPORT GroupConsumer {
 public:
  using Result = Consumer::Result;

  // Looks for the topics, up to the client's timeout_ms, and does not wait for the group: what it
  // refuses is reported by Next. Errors: INVALID_ARGUMENT; NOT_FOUND (UNKNOWN_TOPIC); UNAVAILABLE
  // or DEADLINE_EXCEEDED when no broker answers.
  static absl::StatusOr<std::unique_ptr<GroupConsumer>> Create(std::shared_ptr<Client> client,
                                                               GroupConsumerOptions options);

  // Leaves the group without a commit, if Close was not called.
  ~GroupConsumer();
  GroupConsumer(const GroupConsumer&) = delete;
  GroupConsumer& operator=(const GroupConsumer&) = delete;

  // The next record of some partition; those of one partition come in order. timeout_ms -1 waits
  // without end, 0 not at all.
  Result Next(GroupRecord& record, int64_t timeout_ms = -1);
  Result Next(GroupRecord& record, std::chrono::milliseconds timeout) {
    return Next(record, timeout.count());
  }

  // Whether Next would return a record at once. It then commits nothing, and gives nothing away. So
  // an application that gathers results finishes them whenever this is false, and none is lost.
  bool ready();

  // The record that Next returned last is done, too.
  void Done();

  // Stores what is done: all that lies before the record that Next returned last, unless Done was
  // called. Blocks up to the client's timeout_ms. Errors: FAILED_PRECONDITION (STALE_MEMBER) when
  // the partitions were shared anew meanwhile: what was not committed is read again by somebody;
  // UNAVAILABLE.
  absl::Status Commit();

  // Commits, unless auto_commit_ms is 0, and leaves the group: others get the partitions at once.
  // Returns how the commit went. Nothing but the destructor may be called afterwards.
  absl::Status Close();

  // OK, or why Next returned kError: CANCELLED after Cancel, PERMISSION_DENIED, …
  const absl::Status& status() const;

  // Makes Next, and a Commit that is waiting, fail with CANCELLED soon. The consumer stays a member
  // until Close or its destructor, so a later Commit or Close still commits, within 5 seconds. Any
  // thread; not async-signal-safe.
  void Cancel();

 private:
  friend class TransactionalProducer;
  class Impl;
  explicit GroupConsumer(std::unique_ptr<Impl> impl);
  client::GroupPositions& positions();

  std::unique_ptr<Impl> impl_;
};

}  // namespace cairn
