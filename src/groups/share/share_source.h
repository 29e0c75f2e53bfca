// ShareSource: what a ShareAgent knows of one partition: where its log ends, and the coordinator's
// offer. It tells whether a fetch is worth a call. Belongs to the agent's executor.
//
// Invariant: the offer here is too high only until the agent's watch is answered.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "env/scope.h"
#include "groups/share/job_reader.h"
#include "groups/share/share_calls.h"

namespace cairn::groups {

class ShareSource {
 public:
  // The referents outlive the source.
  struct Dependencies {
    cluster::Node& node;
    env::Executor& executor;
    env::Executor& reader;
    std::function<void()> on_change;
  };
  ShareSource(Dependencies dependencies, SharePartition id, broker::Isolation isolation);

  // Opens the log, updates its end, and waits for records if all are granted.
  void Poll();
  // Ends the wait. Call it before the source is dropped, unless the node is gone.
  void Stop() { wait_.Cancel(); }
  // The source pauses, and then opens the log again.
  void Fail(absl::Status why);
  // The source pauses until its reader has this offset. If that fails because the archive is
  // unreachable, it serves the local records, and tries the offset again in the background.
  void Preload(int64_t offset);

  const SharePartition& id() const { return id_; }
  const absl::Status& status() const { return status_.ok() ? archive_error_ : status_; }
  // The records below this offset are in an unreachable archive.
  int64_t unreachable_below() const { return LocalStartIn(archive_error_); }
  ErrorCode start_error() const { return start_error_; }
  // It is not null once the source has been open.
  const std::shared_ptr<JobReader>& reader() const { return reader_; }
  bool is_open() const { return state_ == State::kOpen; }
  bool is_loading() const { return state_ == State::kLoading; }
  // True if there may be records beyond those that running calls ask for.
  bool has_spare_records() const { return is_open() && offer_ < end_ - asked_; }
  // True if it is too early to say that there are no records.
  bool is_undecided() const;

  // A call asks for this many records, until EndAsking.
  ShareStep::Source Ask(int32_t index, int32_t records);
  void EndAsking(int32_t records) { asked_ -= records; }
  void OnAnswer(const ShareExchangeAnswer::Partition& answer, int64_t ticket);
  // Answers to the calls up to `last_ticket` may be older than this offer.
  void LowerOffer(int64_t offer, int64_t last_ticket);
  // A read found this many records and offsets without one.
  void NoteDensity(int64_t records, int64_t gaps);

  // This is below every end, so that even an empty partition gets its start offset.
  static constexpr int64_t kUnknownOffer = -1;

 private:
  enum class State : uint8_t { kClosed, kOpening, kOpen, kLoading, kPaused };

  void Open();
  void AwaitRecords();
  void ProbeArchiveLater(int64_t offset);
  void ProbeArchive(int64_t offset);

  const Dependencies dependencies_;
  const SharePartition id_;
  const broker::Isolation isolation_;
  env::Scope scope_{dependencies_.executor};
  State state_ = State::kClosed;
  absl::Status status_;
  absl::Status archive_error_;         // A probe is running or due while it is not OK.
  std::shared_ptr<JobReader> reader_;  // Running reads share it.
  broker::RecordWait wait_;
  bool is_waiting_ = false;
  int64_t end_ = 0;

  int64_t offer_ = kUnknownOffer;
  int64_t offer_ticket_ = 0;  // Older answers are ignored.
  ErrorCode start_error_ = ErrorCode::kNone;
  bool retries_start_ = false;
  int64_t asked_ = 0;
  int16_t spread_ = 1;
};

}  // namespace cairn::groups
