// What the log of groups holds: records that replace what was there before. docs/formats/groups.md.
//
// Their fields are listed as those of Kafka's messages (kafka/fields.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "base/uuid.h"
#include "kafka/fields.h"

namespace cairn::groups {

// The first byte of a record. share/share_records.h has further kinds.
enum class RecordKind : uint8_t {
  kGroup = 1,
  kOffsets = 2,
  kGone = 3,
  kLeads = 4,
  kSharedLists = 5,
  kConsumer = 16,
  kConsumerGone = 17,
  kPendingOffsets = 32,
  kTransactionEnd = 33,
};

struct GroupProtocol {
  std::string name;
  std::string metadata;

  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("metadata", self.metadata);
  }
  friend bool operator==(const GroupProtocol&, const GroupProtocol&) = default;
};

struct GroupMember {
  std::string id;
  std::string instance;  // "": a dynamic member
  std::string client_id;
  std::string client_host;
  int32_t session_ms = 0;
  int32_t rebalance_ms = 0;
  std::vector<GroupProtocol> protocols;
  std::string assignment;

  static void Fields(auto& self, auto& v) {
    v("id", self.id);
    v("instance", self.instance);
    v("client_id", self.client_id);
    v("client_host", self.client_host);
    v("session_ms", self.session_ms);
    v("rebalance_ms", self.rebalance_ms);
    v("protocols", self.protocols);
    v("assignment", self.assignment);
  }
  friend bool operator==(const GroupMember&, const GroupMember&) = default;
};

// A group without its offsets.
struct GroupRecord {
  static constexpr RecordKind kKind = RecordKind::kGroup;

  std::string id;
  int32_t generation = 0;
  std::string protocol_type;
  std::string protocol;
  std::string leader;
  int64_t stored_ms = 0;  // of a group without members: since when it has none
  std::vector<GroupMember> members;
  // The assignments lack these topics, because a restore held them.
  kafka::Tagged<std::vector<std::string>> withheld = {};
  // Present if the members have no valid assignments. Requires feature level 9.
  kafka::Tagged<bool> rebalances = {};

  static void Fields(auto& self, auto& v) {
    v("id", self.id);
    v("generation", self.generation);
    v("protocol_type", self.protocol_type);
    v("protocol", self.protocol);
    v("leader", self.leader);
    v("stored_ms", self.stored_ms);
    v("members", self.members);
    v("withheld", self.withheld, kafka::FieldRule().Tag(0));
    v("rebalances", self.rebalances, kafka::FieldRule().Tag(1));
  }
  friend bool operator==(const GroupRecord& a, const GroupRecord& b);
};

// A large GroupRecord, with each list of topics stored once (topic_lists.h). Decode returns the
// GroupRecord. Requires feature level 8.
struct SharedListsRecord {
  static constexpr RecordKind kKind = RecordKind::kSharedLists;

  GroupRecord group;  // the metadata of each protocol lacks its list
  std::vector<std::string> lists = {};
  std::vector<int32_t> list_numbers = {};  // one for each protocol of each member

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("lists", self.lists);
    v("list_numbers", self.list_numbers);
  }
};

// Tells who committed an offset of a mirror topic (docs/adr/0056).
struct OffsetOrigin {
  int32_t mirror_epoch = 0;  // of the topic, at the commit
  bool copied = false;       // by `cairn mirror`

  static void Fields(auto& self, auto& v) {
    v("mirror_epoch", self.mirror_epoch);
    v("copied", self.copied);
  }
};

struct CommittedOffset {
  std::string topic;
  base::Uuid topic_id;  // a topic that was made again begins without offsets
  int32_t partition = 0;
  int64_t offset = 0;
  int32_t epoch = -1;
  std::string metadata;
  kafka::Tagged<OffsetOrigin> origin = {};
  // The commit has no effect unless the group has this offset; -1: unless it has none.
  kafka::Tagged<int64_t> replaces = {};
  // It is the start offset of a share group. Only in calls: such groups have their own records.
  kafka::Tagged<bool> of_queue = {};
  kafka::Tagged<std::string> finished = {};  // its finished jobs above that, as base::SpansText

  static void Fields(auto& self, auto& v) {
    v("topic", self.topic);
    v("topic_id", self.topic_id);
    v("partition", self.partition);
    v("offset", self.offset);
    v("epoch", self.epoch);
    v("metadata", self.metadata);
    v("origin", self.origin, kafka::FieldRule().Tag(0));
    v("replaces", self.replaces, kafka::FieldRule().Tag(1));
    v("of_queue", self.of_queue, kafka::FieldRule().Tag(2));
    v("finished", self.finished, kafka::FieldRule().Tag(3));
  }
  friend bool operator==(const CommittedOffset& a, const CommittedOffset& b);
};
struct OffsetsRecord {
  static constexpr RecordKind kKind = RecordKind::kOffsets;

  std::string group;
  int64_t committed_ms = 0;
  std::vector<CommittedOffset> offsets;
  kafka::Tagged<std::string> owner = {};  // from here on, the group counts for this user
  // In a rewrite: the time of the last commit to each topic, in the order of `offsets`.
  kafka::Tagged<std::vector<int64_t>> topics_ms = {};

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("committed_ms", self.committed_ms);
    v("offsets", self.offsets);
    v("owner", self.owner, kafka::FieldRule().Tag(0));
    v("topics_ms", self.topics_ms, kafka::FieldRule().Tag(1));
  }
  friend bool operator==(const OffsetsRecord& a, const OffsetsRecord& b);
};

// Offsets that are gone; of the whole group when there are none here.
struct GoneRecord {
  static constexpr RecordKind kKind = RecordKind::kGone;

  struct Offset {
    std::string topic;
    int32_t partition = 0;

    static void Fields(auto& self, auto& v) {
      v("topic", self.topic);
      v("partition", self.partition);
    }
    friend bool operator==(const Offset&, const Offset&) = default;
  };
  std::string group;
  std::vector<Offset> offsets;
  kafka::Tagged<bool> with_pending = {};  // also those of open transactions

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("offsets", self.offsets);
    v("with_pending", self.with_pending, kafka::FieldRule().Tag(0));
  }
  friend bool operator==(const GoneRecord& a, const GoneRecord& b);
};

// A node coordinates from here on.
struct LeadsRecord {
  static constexpr RecordKind kKind = RecordKind::kLeads;

  int32_t node = 0;
  int32_t term = 0;
  // Since this time, the coordinator expires the offsets of single topics (docs/adr/0089).
  kafka::Tagged<int64_t> topic_expiry_ms = {};

  static void Fields(auto& self, auto& v) {
    v("node", self.node);
    v("term", self.term);
    v("topic_expiry_ms", self.topic_expiry_ms, kafka::FieldRule().Tag(0));
  }
  friend bool operator==(const LeadsRecord& a, const LeadsRecord& b);
};

// The state of a member that uses the classic protocol.
struct ClassicMemberState {
  int32_t session_ms = 0;
  std::vector<GroupProtocol> protocols;

  static void Fields(auto& self, auto& v) {
    v("session_ms", self.session_ms);
    v("protocols", self.protocols);
  }
};

// A member of a group whose coordinator assigns the partitions.
struct ConsumerRecord {
  static constexpr RecordKind kKind = RecordKind::kConsumer;

  struct Topic {
    base::Uuid id;
    std::vector<int32_t> partitions;

    static void Fields(auto& self, auto& v) {
      v("id", self.id);
      v("partitions", self.partitions);
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  std::string group;
  std::string id;
  std::string instance;  // "": a dynamic member
  std::string client_id;
  std::string client_host;
  int32_t rebalance_ms = 0;
  std::string assignor;              // "": it leaves that to others
  std::vector<std::string> topics;   // that it names
  std::string regex;                 // "": none
  std::vector<std::string> matched;  // topics whose names the regular expression matches
  int32_t epoch = 0;
  int32_t previous_epoch = 0;
  std::vector<Topic> assigned;
  std::vector<Topic> revoking;  // what it still has and is to give up
  kafka::Tagged<ClassicMemberState> classic = {};
  // The epoch in which it got each partition of `assigned`, and then of `revoking`. Absent:
  // `epoch`.
  kafka::Tagged<std::vector<int32_t>> assignment_epochs = {};
  kafka::Tagged<std::string> rack = {};

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("id", self.id);
    v("instance", self.instance);
    v("client_id", self.client_id);
    v("client_host", self.client_host);
    v("rebalance_ms", self.rebalance_ms);
    v("assignor", self.assignor);
    v("topics", self.topics);
    v("regex", self.regex);
    v("matched", self.matched);
    v("epoch", self.epoch);
    v("previous_epoch", self.previous_epoch);
    v("assigned", self.assigned);
    v("revoking", self.revoking);
    v("classic", self.classic, kafka::FieldRule().Tag(0));
    v("assignment_epochs", self.assignment_epochs, kafka::FieldRule().Tag(1));
    v("rack", self.rack, kafka::FieldRule().Tag(2));
  }
  friend bool operator==(const ConsumerRecord& a, const ConsumerRecord& b);
};

struct ConsumerGoneRecord {
  static constexpr RecordKind kKind = RecordKind::kConsumerGone;

  std::string group;
  std::string id;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("id", self.id);
  }
  friend bool operator==(const ConsumerGoneRecord&, const ConsumerGoneRecord&) = default;
};

// Offsets that count once their transaction commits.
struct PendingOffsetsRecord {
  static constexpr RecordKind kKind = RecordKind::kPendingOffsets;

  std::string group;
  int64_t producer = 0;
  int64_t number = 0;  // of the transaction
  int64_t ticket = 0;  // orders the commits of one transaction
  int64_t time_ms = 0;
  std::vector<CommittedOffset> offsets;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("producer", self.producer);
    v("number", self.number);
    v("ticket", self.ticket);
    v("time_ms", self.time_ms);
    v("offsets", self.offsets);
  }
  friend bool operator==(const PendingOffsetsRecord&, const PendingOffsetsRecord&) = default;
};

// A transaction marker.
struct TransactionEndRecord {
  static constexpr RecordKind kKind = RecordKind::kTransactionEnd;

  std::string group;
  int64_t producer = 0;
  int64_t number = 0;
  bool commit = false;
  int64_t time_ms = 0;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("producer", self.producer);
    v("number", self.number);
    v("commit", self.commit);
    v("time_ms", self.time_ms);
  }
  friend bool operator==(const TransactionEndRecord&, const TransactionEndRecord&) = default;
};

using AnyRecord = std::variant<GroupRecord, OffsetsRecord, GoneRecord, LeadsRecord, ConsumerRecord,
                               ConsumerGoneRecord, PendingOffsetsRecord, TransactionEndRecord>;

std::string Encode(const AnyRecord& record);
std::string Encode(const SharedListsRecord& record);
// Errors: UNIMPLEMENTED for a kind that this version does not know; DATA_LOSS.
absl::StatusOr<AnyRecord> Decode(std::string_view bytes);

}  // namespace cairn::groups
