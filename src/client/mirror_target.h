// MirrorTarget: the calls that `cairn mirror` makes to the cluster that holds the mirror topics.
// Not in the installed library.
//
// Thread-safe. Every call blocks for at most the client's timeout, and has the errors of Admin.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/offset_spans.h"
#include "broker/topic.h"
#include "cairn/group_admin.h"
#include "client/client_impl.h"
#include "log/stored_batch.h"

namespace cairn::client {

class MirrorTarget {
 public:
  // The offsets [start, end) of a partition.
  struct Range {
    uint64_t start = 0;
    uint64_t end = 0;
    std::optional<uint64_t> open_transaction = std::nullopt;  // where the first one begins
    base::OffsetSpans gaps = {};                              // of accepted losses
  };
  struct Change {
    std::map<std::string, std::string> kafka_configs = {};  // and broker/record_limit.h
    std::optional<int32_t> partition_count = std::nullopt;
    std::optional<broker::TopicMirror> mirror = std::nullopt;
  };
  struct GroupOffset {
    uint64_t offset = 0;
    std::string metadata;
    // As in groups.proto. A commit ignores the first two, and is a copy if it has the third.
    int32_t mirror_epoch = 0;
    bool copied = false;
    std::optional<int64_t> replaces = std::nullopt;
    bool of_queue = false;  // the start offset of a share group
    // As in groups.proto. Nullopt from a cluster that cannot tell.
    std::optional<std::string> finished = std::nullopt;

    friend bool operator==(const GroupOffset&, const GroupOffset&) = default;
  };
  // By topic and partition.
  using GroupOffsets = std::map<std::pair<std::string, int32_t>, GroupOffset>;

  explicit MirrorTarget(std::shared_ptr<Client> client) : client_(std::move(client)) {}

  const Client::Impl& client() const { return client_->impl(); }

  absl::StatusOr<std::vector<broker::TopicInfo>> ListTopics() const;
  // `change` has a mirror. Errors: also UNIMPLEMENTED if the node is older than 0.4.
  absl::StatusOr<broker::TopicInfo> CreateTopic(const std::string& name,
                                                const std::vector<uint64_t>& first_offsets,
                                                const Change& change) const;
  absl::StatusOr<broker::TopicInfo> AlterTopic(const std::string& name, const Change& change) const;
  // Whether every node that answers knows that the topic is promoted.
  absl::StatusOr<bool> IsPromotedEverywhere(const std::string& name) const;
  absl::Status DeleteBefore(const std::string& topic, int32_t partition, uint64_t offset) const;

  // The range of each partition, as its leader reports it, or the reason why that is unknown.
  std::vector<absl::StatusOr<Range>> Ranges(const broker::TopicInfo& topic) const;
  // The committed batches from the one that holds `from` or follows it; none at the end of the log.
  absl::StatusOr<std::vector<log::StoredBatch>> Read(const broker::TopicInfo& topic,
                                                     int32_t partition, uint64_t from,
                                                     uint32_t max_bytes) const;

  // The id of a transaction that is open in a partition, for a message. Errors: also NOT_FOUND
  // if the caller may describe none.
  absl::StatusOr<std::string> FindOpenTransaction(const std::string& topic,
                                                  int32_t partition) const;

  // Group names are arbitrary bytes, as in the Kafka protocol.
  absl::StatusOr<std::vector<std::string>> ListGroups() const;
  absl::StatusOr<GroupOffsets> FetchOffsets(const std::string& group) const;
  // Metadata that the API cannot carry is omitted. Errors: also GROUP_IN_USE.
  absl::Status CommitOffsets(const std::string& group, const GroupOffsets& offsets) const;
  GroupAdmin groups() const { return GroupAdmin(client_); }

 private:
  const std::shared_ptr<Client> client_;  // shared with the command
};

}  // namespace cairn::client
