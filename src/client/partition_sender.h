// PartitionSender: the records of one producer for one partition, from Produce to acknowledgement.
//
// Sits between Producer and ProduceStream. Batches move along
//
//     BatchFiller -> queue (sealed) -> sent on the stream -> DeliveryQueue (acknowledged, failed)
//                          ^               |
//                          +--- retry -----+   connection lost, or the broker is busy, full, not
//                          the leader
//
// Thread-safe: callers of Produce, the producer's timer thread and gRPC's threads meet here under
// one mutex, which is never held while gRPC encodes or a callback runs.
//
// The stream goes to the partition's leader, as far as the client knows. When that is another node
// than before, what is under way is answered first; then the stream moves.
//
// Invariants: the first sent_ batches of queue_ are those of the stream without an answer, in the
// order of the answers. With idempotence, sequences in queue_ are consecutive, and a batch keeps
// its sequence for as long as the broker may have stored it. While something has to be repeated,
// nothing is sent: the answers to what is under way come first, then it is sent again in its order.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "cairn/producer.h"
#include "client/batch_filler.h"
#include "client/client_impl.h"
#include "client/delivery_queue.h"
#include "client/pending_batch.h"
#include "client/produce_stream.h"
#include "client/sender_context.h"

namespace cairn::client {

class PartitionSender final : public ProduceStream::Handler {
 public:
  // Its topic's partitions, as the producer uses them.
  struct Layout {
    uint64_t version = 0;    // counts the changes of the partition count
    size_t batch_bytes = 0;  // within the topic's limit
  };

  // `identity` is nullopt without idempotence. A version above 0 says that the partition was added.
  PartitionSender(SenderContext& context, int32_t partition,
                  std::optional<ProducerIdentity> identity, Layout layout);

  // Adds a record, of at most `encoded_bytes`, and takes `done`. Waits for room until `deadline`.
  // Returns false, and takes nothing, if the layout by which the partition was chosen is no longer
  // the current one. Errors: as Producer::ProduceFor.
  absl::StatusOr<bool> Produce(const Record& record, size_t encoded_bytes, int64_t timestamp_ms,
                               uint64_t layout_version, SteadyTime deadline,
                               DeliveryCallback& done);

  // Changes the layout. Until Release, later records are accepted, but neither sent nor timed out.
  // Returns the number of their first batch. It sends nothing itself, so call Seal afterwards.
  uint64_t Hold(Layout layout);
  void Release();

  // Seals the open batch, to be sent now. Returns the number behind the last batch there is.
  uint64_t Seal();
  // Whether every batch below `number` was delivered, callbacks included.
  bool DeliveredBelow(uint64_t number);
  // Why batches wait: "; the last error is …", or nothing.
  std::string WhyWaiting();

  // Does what is due; returns when to be called next. By the timer thread.
  SteadyTime Tick(SteadyTime now);

  // Produce fails with `refusal` from now on. The accepted records are still sent.
  void StopAccepting(const absl::Status& refusal);
  // Half-closes the stream, if there is one: the broker ends it when all is answered. Nothing is
  // sent any more.
  void FinishStream();
  bool StreamClosed();
  // Fails everything with `status` and breaks the stream. Nothing is accepted or sent afterwards;
  // Produce says so with `refusal`.
  void Abandon(const absl::Status& status, const absl::Status& refusal);

  void OnWritten(bool ok) override;
  void OnResponse(const logapi::v1::ProduceResponse& response) override;
  void OnBroken() override;
  void OnClosed(absl::Status status) override;

 private:
  // Whether records are taken and sent.
  enum class Mode : uint8_t {
    kOpen,
    kFinishing,  // nothing is sent any more; the stream ends when all is answered
    kClosed,     // nothing is taken any more either
  };
  // What becomes of the stream.
  enum class StreamState : uint8_t {
    kNone,      // the next batch opens one
    kOpen,      // batches are written to it
    kMoving,    // another node leads, or it is not kept: it ends when all is answered
    kMoved,     // cancelled for that
    kOverdue,   // cancelled to fail batches whose time is up
    kFinished,  // half-closed
    kBroken,    // takes no writes any more
  };

  // Sends what may be sent now, and opens the stream for it. Called without the mutex.
  void Pump();
  // The next batch to write with its write announced, or null.
  BatchPtr NextToWrite() CAIRN_REQUIRES(mutex_);
  // Whether the stream should go to another node.
  bool ShouldMove() CAIRN_REQUIRES(mutex_);
  void MoveIfAnswered() CAIRN_REQUIRES(mutex_);
  void BreakStream() CAIRN_REQUIRES(mutex_);
  ProduceStream* StreamToFinish() CAIRN_REQUIRES(mutex_);
  void SealOpen() CAIRN_REQUIRES(mutex_);
  SteadyTime DeliveryDeadline(const PendingBatch& batch) const CAIRN_REQUIRES(mutex_);
  bool IsHeld(const PendingBatch& batch) const CAIRN_REQUIRES(mutex_);
  const PendingBatch* Oldest() const CAIRN_REQUIRES(mutex_);

  // An answer or a failure of the batch at the head of those sent.
  void Acknowledge(uint64_t base_offset) CAIRN_REQUIRES(mutex_);
  void Refuse(const absl::Status& status) CAIRN_REQUIRES(mutex_);
  // Whether something has to be repeated: then nothing is sent until all that was is answered.
  bool IsDraining() const CAIRN_REQUIRES(mutex_) { return !retry_.empty() || needs_epoch_; }
  void EndDrainIfAnswered() CAIRN_REQUIRES(mutex_);
  // Puts what has to be repeated back into the queue.
  void Requeue() CAIRN_REQUIRES(mutex_);
  void FailExpired(SteadyTime now) CAIRN_REQUIRES(mutex_);
  void Pause() CAIRN_REQUIRES(mutex_);
  void TellNotice();
  void FailAll(const absl::Status& status) CAIRN_REQUIRES(mutex_);
  void Close(const absl::Status& status, const absl::Status& refusal) CAIRN_REQUIRES(mutex_);
  // A batch has failed for good. With stop_at_failure nothing behind it may be stored.
  void Fail(BatchPtr batch, const absl::Status& why) CAIRN_REQUIRES(mutex_);
  std::string WhyWaitingLocked() const CAIRN_REQUIRES(mutex_);
  // Starts sequences anew: a batch whose sequence the broker has not stored is never coming.
  void NewEpoch() CAIRN_REQUIRES(mutex_);
  void FailUncertain() CAIRN_REQUIRES(mutex_);

  SenderContext& context_;
  const int32_t partition_;
  DeliveryQueue over_;  // what is acknowledged or failed

  base::Mutex mutex_;
  Mode mode_ CAIRN_GUARDED_BY(mutex_) = Mode::kOpen;
  absl::Status refusal_ CAIRN_GUARDED_BY(mutex_);  // of Produce; OK while it accepts records
  BatchFiller filler_ CAIRN_GUARDED_BY(mutex_);
  std::deque<BatchPtr> queue_ CAIRN_GUARDED_BY(mutex_);
  size_t sent_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::deque<BatchPtr> retry_ CAIRN_GUARDED_BY(mutex_);

  uint64_t layout_version_ CAIRN_GUARDED_BY(mutex_);
  std::optional<uint64_t> held_from_ CAIRN_GUARDED_BY(mutex_);  // the number of a batch
  SteadyTime released_at_ CAIRN_GUARDED_BY(mutex_) = SteadyTime::min();
  bool is_new_partition_ CAIRN_GUARDED_BY(mutex_);  // some nodes may not know it yet

  std::optional<ProducerIdentity> identity_ CAIRN_GUARDED_BY(mutex_);
  int32_t next_sequence_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::optional<uint64_t> next_offset_ CAIRN_GUARDED_BY(mutex_);  // with expected_offset
  bool needs_epoch_ CAIRN_GUARDED_BY(mutex_) = false;

  ProduceStream* stream_ CAIRN_GUARDED_BY(mutex_) = nullptr;
  StreamState stream_state_ CAIRN_GUARDED_BY(mutex_) = StreamState::kNone;
  StreamPlace stream_place_ CAIRN_GUARDED_BY(mutex_);
  std::string stream_address_ CAIRN_GUARDED_BY(mutex_);
  bool stream_stored_ CAIRN_GUARDED_BY(mutex_) = false;  // something, so its broker works
  bool keeps_stream_ CAIRN_GUARDED_BY(mutex_) = false;   // otherwise it makes room for others
  bool write_busy_ CAIRN_GUARDED_BY(mutex_) = false;
  BatchPtr writing_ CAIRN_GUARDED_BY(mutex_);  // kept until gRPC lets go of its request

  SteadyTime looked_at_ CAIRN_GUARDED_BY(mutex_) = SteadyTime::min();        // who leads
  SteadyTime acknowledged_at_ CAIRN_GUARDED_BY(mutex_) = SteadyTime::min();  // the last one
  int failures_ CAIRN_GUARDED_BY(mutex_) = 0;                     // since the last acknowledgement
  std::optional<SteadyTime> resume_at_ CAIRN_GUARDED_BY(mutex_);  // nothing is sent before
  absl::Status last_error_ CAIRN_GUARDED_BY(mutex_);              // why batches wait
  std::string notice_ CAIRN_GUARDED_BY(mutex_);                   // for the log, without the mutex
};

}  // namespace cairn::client
