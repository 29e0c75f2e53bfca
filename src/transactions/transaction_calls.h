// The requests to a transaction coordinator, from the node that a client has called.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "base/pool_user.h"
#include "cluster/peers/peer_call.h"
#include "kafka/error_code.h"
#include "transactions/connection_order.h"
#include "transactions/transaction_records.h"

namespace cairn::transactions {

using kafka::ErrorCode;

inline constexpr size_t kMaxIdBytes = 32'767;
inline constexpr size_t kMaxTransactionPartitions = 10'000;
inline constexpr size_t kMaxTransactionGroups = 100;

inline constexpr std::string_view kNoRoomForId =
    "the user has reached its share of the transactional ids; reuse ids, or lower "
    "transactional_id_retention_ms";

enum class Operation : int8_t {
  kInit = 1,    // a new instance of the producer, or a new epoch of a running one
  kAdd = 2,     // adds partitions and groups, and begins a transaction if none is open
  kVerify = 3,  // checks that they were added
  kEnd = 4,
  // An operator aborts the open transaction and fences its producer. With a producer: only that
  // one.
  kFence = 5,
  // The coordinator's own.
  kTimeOut = 6,
  kStore = 7,  // stores that the markers are written
  kExpire = 8,
};

struct Request {
  Operation operation = Operation::kInit;
  std::string id;
  ProducerEpoch producer = {};
  int32_t timeout_ms = 0;    // of kInit
  bool commit = false;       // of kEnd
  bool bumps_epoch = false;  // of kEnd: each transaction has its own epoch (KIP-890)
  std::vector<GroupId> partitions = {};
  std::vector<std::string> groups = {};
  Origin origin = {};
  kafka::Tagged<base::PoolUser> user = {};  // of kInit

  static void Fields(auto& self, auto& v) {
    v("operation", self.operation);
    v("id", self.id);
    v("producer", self.producer);
    v("timeout_ms", self.timeout_ms);
    v("commit", self.commit);
    v("bumps_epoch", self.bumps_epoch);
    v("partitions", self.partitions);
    v("groups", self.groups);
    v("origin", self.origin);
    v("user", self.user, kafka::FieldRule().Tag(0));
  }
};

// Errors, besides those of coordinators (14 to 16): kProducerFenced; kInvalidProducerMapping for an
// unknown id or producer; kTransactionAbortable for what is not in the transaction;
// kConcurrentTransactions while the last one is ending; kInvalidTransactionState;
// kInvalidTransactionTimeout; kInvalidRequest; kPolicyViolation for kNoRoomForId; kNetworkException
// if the client has to retry on a new connection.
struct Answer {
  ErrorCode error = ErrorCode::kNone;
  ProducerEpoch producer = {};         // from now on
  int64_t number = 0;                  // of the open transaction
  int64_t ticket = 0;                  // grows with each answer about a transaction
  kafka::Tagged<bool> timed_out = {};  // the reason why a commit is rejected

  static void Fields(auto& self, auto& v) {
    v("error", self.error);
    v("producer", self.producer);
    v("number", self.number);
    v("ticket", self.ticket);
    v("timed_out", self.timed_out, kafka::FieldRule().Tag(0));
  }
};

struct ListRequest {
  std::vector<std::string> ids = {};  // empty: all
  bool unfinished_only = false;
  kafka::Tagged<std::vector<int64_t>> producers = {};  // sorted; listed even if they are idle

  static void Fields(auto& self, auto& v) {
    v("ids", self.ids);
    v("unfinished_only", self.unfinished_only);
    v("producers", self.producers, kafka::FieldRule().Tag(0));
  }
};
struct ListAnswer {
  ErrorCode error = ErrorCode::kNone;
  std::vector<Transaction> transactions = {};
  std::vector<int32_t> partitions = {};  // of `__transactions`, that have answered

  static void Fields(auto& self, auto& v) {
    v("error", self.error);
    v("transactions", self.transactions);
    v("partitions", self.partitions);
  }
};

struct ClockReading {
  base::Uuid process = {};
  int64_t monotonic_ns = 0;

  static void Fields(auto& self, auto& v) {
    v("process", self.process);
    v("monotonic_ns", self.monotonic_ns);
  }
};

struct RequestCall : cluster::PeerCall<40, Request, Answer, 15'000> {
  static const std::string& KeyOf(const Request& request) { return request.id; }
};
// To a node, about the partitions that it coordinates.
struct ListCall : cluster::PeerCall<41, ListRequest, ListAnswer, 10'000> {
  static void Merge(ListAnswer& all, ListAnswer one) {
    std::ranges::move(one.transactions, std::back_inserter(all.transactions));
    all.partitions.insert(all.partitions.end(), one.partitions.begin(), one.partitions.end());
  }
};
using ClockCall = cluster::PeerCall<42, cluster::NoPayload, ClockReading, 5'000>;

}  // namespace cairn::transactions
