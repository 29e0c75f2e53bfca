// ProduceQueue: the requests of one ProduceStream, from their arrival to their responses
// (docs/adr/0083).
//
// It decides what is appended next and how the stream fails; the stream performs both. A request is
// strict unless it asks for errors in band. Strict requests of one partition form a chain, so that
// none is stored after a rejected one. When the node is overloaded, they are repeated after a
// pause. Thread-compatible.
//
// Invariant: responses are in request order.
// Invariant: a failure without an unknown outcome means that neither its request, nor any later one
// for that partition, is stored or under way.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/partition.h"
#include "rpc/limits.h"
#include "rpc/produce_codec.h"

namespace cairn::rpc {

class ProduceQueue {
 public:
  using Result = absl::StatusOr<broker::ProduceResult>;
  enum class Errors : uint8_t { kEndStream, kInBand };

  struct Request {
    std::shared_ptr<broker::Partition> partition;
    PartitionId partition_id = {};
    uint64_t partition_key = 0;  // equal for equal partitions; a collision only costs a repetition
    ProduceInput input;
    std::shared_ptr<void> memory = nullptr;  // released with the final answer
  };
  struct Append {
    uint64_t sequence;
    std::shared_ptr<broker::Partition> partition;
    ProduceInput input;
  };

  // `chain` is unique among the streams of the cluster.
  explicit ProduceQueue(uint64_t chain) : chain_(chain) {}

  // The sequences of the requests that have no response yet: [first, next).
  uint64_t first_sequence() const { return first_sequence_; }
  uint64_t next_sequence() const { return first_sequence_ + slots_.size(); }
  bool empty() const { return slots_.empty(); }
  // The partition of the first request, if there is a valid one.
  PartitionId first_partition() const {
    return empty() ? PartitionId() : slots_.front().partition_id;
  }
  bool has_appends_under_way() const { return under_way_ > 0; }
  // False at a limit, during a pause, and after a failure. A request that was being read is still
  // accepted.
  bool wants_request() const;

  // A request with an error is never appended.
  void Add(absl::StatusOr<Request> request, Errors errors);
  // The next append, if it may start now. Start them in this order, and Answer each one.
  std::optional<Append> TakeAppend();
  void Answer(uint64_t sequence, Result result);

  // Returns a pause once, in nanoseconds. Call Resume after it.
  std::optional<int64_t> TakePause();
  void Resume() { is_paused_ = false; }

  // The response to the first request, if it has one. An error is one in band.
  std::optional<Result> TakeResponse();
  // The status that ends the stream, once all earlier responses were taken; otherwise OK.
  absl::Status failure() const;
  // Whether any request without a response may be stored.
  bool MayHaveStored() const;
  // Drops all requests and their memory. Nothing else may be called afterwards, but the accessors.
  void Clear() { slots_.clear(); }

 private:
  enum class State : uint8_t { kWaiting, kUnderWay, kAnswered };
  struct Slot {
    State state = State::kWaiting;
    Errors errors = Errors::kEndStream;
    PartitionId partition_id;
    uint64_t partition_key = 0;
    uint64_t number = 0;  // in the chain, of the last attempt
    size_t bytes = 0;
    std::unique_ptr<Request> request;  // until the final answer
    Result result;

    bool has_failed() const {
      return state == State::kAnswered && errors == Errors::kEndStream && !result.ok();
    }
  };

  Slot& SlotOf(uint64_t sequence) { return slots_[sequence - first_sequence_]; }
  void Release(Slot& slot);
  void SkipStarted();
  void NoteSuccess(const Slot& slot);
  // Decides about the failed requests, once no append is under way.
  void Settle();

  const uint64_t chain_;
  std::deque<Slot> slots_;
  uint64_t first_sequence_ = 0;
  uint64_t next_append_ = 0;               // no request before it is waiting
  uint64_t failed_sequence_ = UINT64_MAX;  // of the first final failure
  size_t held_bytes_ = 0;

  size_t under_way_ = 0;
  Errors errors_under_way_ = Errors::kEndStream;
  uint64_t last_number_ = 0;
  std::map<uint64_t, uint64_t> last_under_way_;  // its number, by partition key
  bool is_unsettled_ = false;                    // a strict append has failed

  size_t max_under_way_ = kMaxInFlightRequests;  // halved by an overload
  size_t successes_ = 0;
  bool is_paused_ = false;
  std::optional<int64_t> pause_ns_;
  int64_t paused_ns_ = 0;  // the sum of the pauses since the last success
};

}  // namespace cairn::rpc
