#include "groups/share/share_source.h"

#include <algorithm>
#include <utility>

#include "cluster/node/node.h"

namespace cairn::groups {
namespace {

constexpr int64_t kSourcePauseNs = 200 * kNsPerMs;
// Surplus records are locked for a moment and then returned, so a guess must stay modest.
constexpr int64_t kMaxSpread = 100;

}  // namespace

ShareSource::ShareSource(Dependencies dependencies, SharePartition id, broker::Isolation isolation)
    : dependencies_(std::move(dependencies)), id_(std::move(id)), isolation_(isolation) {}

void ShareSource::Poll() {
  if (state_ == State::kClosed) Open();
  if (!is_open() || is_waiting_) return;

  end_ = std::max(end_, static_cast<int64_t>(reader_->log().high_watermark().value()));
  if (!has_spare_records() && offer_ != kNoOffer) AwaitRecords();
}

void ShareSource::Open() {
  auto log = OpenSharePartition(dependencies_.node, id_, isolation_, ReadsFor::kWorkers);
  if (!log.ok()) return Fail(log.status());

  state_ = State::kOpening;
  reader_ = std::make_shared<JobReader>(*std::move(log), dependencies_.node.response_memory(),
                                        dependencies_.reader, JobReader::Options());
  reader_->log().AwaitPlace(broker::LogPlace::End(), broker::EndIs::kKnown,
                            scope_.Bind([this](const absl::Status& status) {
                              if (state_ != State::kOpening) return;
                              if (!status.ok()) return Fail(status);
                              state_ = State::kOpen;
                              status_ = status;
                              end_ = 0;
                              dependencies_.on_change();
                            }));
}

void ShareSource::AwaitRecords() {
  is_waiting_ = true;
  wait_ = reader_->log().AwaitRecords(
      Offset(static_cast<uint64_t>(end_)), scope_.Bind([this](const absl::Status& status) {
        is_waiting_ = false;
        dependencies_.on_change();
        if (!is_open() || absl::IsCancelled(status)) return;
        // A wait also ends with OK when a read would fail.
        const bool has_grown = std::cmp_greater(reader_->log().high_watermark().value(), end_);
        if (!status.ok() || !has_grown) Fail(status);
      }));
}

void ShareSource::Fail(absl::Status why) {
  status_ = std::move(why);
  if (state_ == State::kPaused) return;

  state_ = State::kPaused;
  wait_.Cancel();
  dependencies_.on_change();
  scope_.After(kSourcePauseNs, [this] {
    state_ = State::kClosed;
    dependencies_.on_change();
  });
}

void ShareSource::Preload(int64_t offset) {
  if (!is_open()) return;

  state_ = State::kLoading;
  auto resume = scope_.Bind([this, offset](const absl::Status& status) {
    if (state_ != State::kLoading) return;
    if (LocalStartIn(status) > offset) {
      if (archive_error_.ok()) ProbeArchiveLater(offset);
      archive_error_ = status;
    } else if (!status.ok()) {
      return Fail(status);
    }
    state_ = State::kOpen;
    dependencies_.on_change();
  });
  dependencies_.reader.Post([loader = reader_, offset, then = std::move(resume)]() mutable {
    loader->Preload(offset, std::move(then));
  });
}

void ShareSource::ProbeArchiveLater(int64_t offset) {
  scope_.After(kSourcePauseNs, [this, offset] { ProbeArchive(offset); });
}

// It has its own reader, because a reader serves one read at a time.
void ShareSource::ProbeArchive(int64_t offset) {
  auto done = scope_.Bind([this, offset](const absl::Status& status) {
    if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status))
      return ProbeArchiveLater(offset);
    archive_error_ = absl::OkStatus();  // The next read reports any other error.
  });

  auto log = OpenSharePartition(dependencies_.node, id_, isolation_, ReadsFor::kNode);
  if (!log.ok()) return done(log.status());
  auto probe = std::make_shared<JobReader>(*std::move(log), dependencies_.node.response_memory(),
                                           dependencies_.reader, JobReader::Options());
  dependencies_.reader.Post([probe = std::move(probe), offset, then = std::move(done)]() mutable {
    probe->Load(offset, std::move(then));
  });
}

bool ShareSource::is_undecided() const {
  if (!is_open()) return status_.ok();
  return offer_ < end_ || start_error_ == ErrorCode::kOffsetNotAvailable;
}

ShareStep::Source ShareSource::Ask(int32_t index, int32_t records) {
  asked_ += records;
  return {.partition = index, .end = end_, .spread = records > 1 ? spread_ : int16_t{1}};
}

void ShareSource::OnAnswer(const ShareExchangeAnswer::Partition& answer, int64_t ticket) {
  if (ticket <= offer_ticket_) return;

  offer_ticket_ = ticket;
  offer_ = answer.offer;
  start_error_ = answer.error;
  if (start_error_ == ErrorCode::kNone || retries_start_) return;

  retries_start_ = true;
  // The coordinator looks for a start offset only when it is asked.
  scope_.After(kSourcePauseNs, [this] {
    retries_start_ = false;
    if (start_error_ != ErrorCode::kNone) offer_ = kUnknownOffer;
    dependencies_.on_change();
  });
}

void ShareSource::LowerOffer(int64_t offer, int64_t last_ticket) {
  offer_ = std::min(offer_, offer);
  offer_ticket_ = last_ticket;
  if (offer != kUnknownOffer) start_error_ = ErrorCode::kNone;
}

void ShareSource::NoteDensity(int64_t records, int64_t gaps) {
  spread_ = static_cast<int16_t>(std::min(1 + gaps / std::max<int64_t>(records, 1), kMaxSpread));
}

}  // namespace cairn::groups
