// The messages of transactions. As messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/uuid.h"
#include "kafka/api_table.h"
#include "kafka/fields.h"
#include "kafka/messages_common.h"

namespace cairn::kafka {

struct TransactionTopic {
  std::string_view name;
  std::vector<int32_t> partitions;

  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("partitions", self.partitions);
  }
};

struct TransactionTopicCodes {
  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("error", self.error);
    }
  };
  std::string_view name;
  std::vector<Partition> partitions;

  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("partitions", self.partitions);
  }
};

struct AddPartitionsToTxnRequest {
  static constexpr ApiKey kApi = ApiKey::kAddPartitionsToTxn;

  std::string_view transaction;
  int64_t producer = -1;
  int16_t epoch = -1;
  std::vector<TransactionTopic> topics;

  static void Fields(auto& self, auto& v) {
    v("transaction", self.transaction);
    v("producer", self.producer);
    v("epoch", self.epoch);
    v("topics", self.topics);
  }
};

struct AddPartitionsToTxnResponse {
  static constexpr ApiKey kApi = ApiKey::kAddPartitionsToTxn;

  int32_t throttle_ms = 0;
  std::vector<TransactionTopicCodes> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("topics", self.topics);
  }
};

struct AddOffsetsToTxnRequest {
  static constexpr ApiKey kApi = ApiKey::kAddOffsetsToTxn;

  std::string_view transaction;
  int64_t producer = -1;
  int16_t epoch = -1;
  std::string_view group;

  static void Fields(auto& self, auto& v) {
    v("transaction", self.transaction);
    v("producer", self.producer);
    v("epoch", self.epoch);
    v("group", self.group);
  }
};

struct AddOffsetsToTxnResponse {
  static constexpr ApiKey kApi = ApiKey::kAddOffsetsToTxn;

  int32_t throttle_ms = 0;
  int16_t error = 0;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
  }
};

struct EndTxnRequest {
  static constexpr ApiKey kApi = ApiKey::kEndTxn;

  std::string_view transaction;
  int64_t producer = -1;
  int16_t epoch = -1;
  bool commit = false;

  static void Fields(auto& self, auto& v) {
    v("transaction", self.transaction);
    v("producer", self.producer);
    v("epoch", self.epoch);
    v("commit", self.commit);
  }
};

struct EndTxnResponse {
  static constexpr ApiKey kApi = ApiKey::kEndTxn;

  int32_t throttle_ms = 0;
  int16_t error = 0;
  int64_t producer = -1;
  int16_t epoch = -1;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("producer", self.producer, Since(5));
    v("epoch", self.epoch, Since(5));
  }
};

struct WriteTxnMarkersRequest {
  static constexpr ApiKey kApi = ApiKey::kWriteTxnMarkers;

  struct Marker {
    int64_t producer = -1;
    int16_t epoch = -1;
    bool commit = false;
    std::vector<TransactionTopic> topics;
    int32_t coordinator_epoch = 0;

    static void Fields(auto& self, auto& v) {
      v("producer", self.producer);
      v("epoch", self.epoch);
      v("commit", self.commit);
      v("topics", self.topics);
      v("coordinator_epoch", self.coordinator_epoch);
    }
  };
  std::vector<Marker> markers;

  static void Fields(auto& self, auto& v) { v("markers", self.markers); }
};

struct WriteTxnMarkersResponse {
  static constexpr ApiKey kApi = ApiKey::kWriteTxnMarkers;

  struct Marker {
    int64_t producer = -1;
    std::vector<TransactionTopicCodes> topics;

    static void Fields(auto& self, auto& v) {
      v("producer", self.producer);
      v("topics", self.topics);
    }
  };
  std::vector<Marker> markers;

  static void Fields(auto& self, auto& v) { v("markers", self.markers); }
};

struct TxnOffsetCommitRequest {
  static constexpr ApiKey kApi = ApiKey::kTxnOffsetCommit;

  struct Partition {
    int32_t partition = 0;
    int64_t offset = 0;
    int32_t leader_epoch = kNoEpoch;
    std::optional<std::string_view> metadata;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("offset", self.offset);
      v("leader_epoch", self.leader_epoch, Since(2));
      v("metadata", self.metadata);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions;
    base::Uuid topic_id = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Until(5));
      v("topic_id", self.topic_id, Since(6));
      v("partitions", self.partitions);
    }
  };
  std::string_view transaction;
  std::string_view group;
  int64_t producer = -1;
  int16_t epoch = -1;
  int32_t generation = -1;
  std::string_view member;
  std::optional<std::string_view> instance;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("transaction", self.transaction);
    v("group", self.group);
    v("producer", self.producer);
    v("epoch", self.epoch);
    v("generation", self.generation, Since(3));
    v("member", self.member, Since(3));
    v("instance", self.instance, Since(3));
    v("topics", self.topics);
  }
};

struct TxnOffsetCommitResponse {
  static constexpr ApiKey kApi = ApiKey::kTxnOffsetCommit;

  struct Topic {
    std::string_view name;
    std::vector<TransactionTopicCodes::Partition> partitions;
    base::Uuid topic_id = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Until(5));
      v("topic_id", self.topic_id, Since(6));
      v("partitions", self.partitions);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("topics", self.topics);
  }
};

struct DescribeProducersRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeProducers;

  std::vector<TransactionTopic> topics;

  static void Fields(auto& self, auto& v) { v("topics", self.topics); }
};

struct DescribeProducersResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeProducers;

  struct Producer {
    int64_t producer = -1;
    int32_t epoch = -1;
    int32_t last_sequence = -1;
    int64_t last_ms = kNoTimestamp;
    int32_t coordinator_epoch = -1;
    int64_t first_offset = kNoOffset;  // of its open transaction

    static void Fields(auto& self, auto& v) {
      v("producer", self.producer);
      v("epoch", self.epoch);
      v("last_sequence", self.last_sequence);
      v("last_ms", self.last_ms);
      v("coordinator_epoch", self.coordinator_epoch);
      v("first_offset", self.first_offset);
    }
  };
  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;
    std::optional<std::string_view> error_text;
    std::vector<Producer> producers;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("error", self.error);
      v("error_text", self.error_text);
      v("producers", self.producers);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("topics", self.topics);
  }
};

struct DescribeTransactionsRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeTransactions;

  std::vector<std::string_view> transactions;

  static void Fields(auto& self, auto& v) { v("transactions", self.transactions); }
};

struct DescribeTransactionsResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeTransactions;

  struct Transaction {
    int16_t error = 0;
    std::string_view transaction;
    std::string_view state;
    int32_t timeout_ms = 0;
    int64_t started_ms = kNoTimestamp;
    int64_t producer = -1;
    int16_t epoch = -1;
    std::vector<TransactionTopic> topics;

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("transaction", self.transaction);
      v("state", self.state);
      v("timeout_ms", self.timeout_ms);
      v("started_ms", self.started_ms);
      v("producer", self.producer);
      v("epoch", self.epoch);
      v("topics", self.topics);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Transaction> transactions;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("transactions", self.transactions);
  }
};

struct ListTransactionsRequest {
  static constexpr ApiKey kApi = ApiKey::kListTransactions;

  std::vector<std::string_view> states;
  std::vector<int64_t> producers;
  int64_t longer_than_ms = -1;
  std::optional<std::string_view> pattern;

  static void Fields(auto& self, auto& v) {
    v("states", self.states);
    v("producers", self.producers);
    v("longer_than_ms", self.longer_than_ms, Since(1));
    v("pattern", self.pattern, Since(2));
  }
};

struct ListTransactionsResponse {
  static constexpr ApiKey kApi = ApiKey::kListTransactions;

  struct Transaction {
    std::string_view transaction;
    int64_t producer = -1;
    std::string_view state;

    static void Fields(auto& self, auto& v) {
      v("transaction", self.transaction);
      v("producer", self.producer);
      v("state", self.state);
    }
  };
  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::vector<std::string_view> unknown_states;
  std::vector<Transaction> transactions;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("unknown_states", self.unknown_states);
    v("transactions", self.transactions);
  }
};

}  // namespace cairn::kafka
