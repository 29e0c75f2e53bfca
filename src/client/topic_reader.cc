#include "cairn/topic_reader.h"

#include <memory>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/admin.h"
#include "client/log.h"
#include "client/topic_ranges.h"
#include "client/topic_scan.h"

namespace cairn {
namespace {

absl::StatusOr<std::unique_ptr<client::TopicScan>> OpenScan(std::shared_ptr<Client> client,
                                                            const ReadTopicOptions& options) {
  if (options.start.kind == StartAt::Kind::kOffset) {
    return absl::InvalidArgumentError(
        "a topic must be read from the earliest record, the latest record or a time, because "
        "offsets differ between partitions");
  }
  CAIRN_ASSIGN_OR_RETURN(const TopicInfo topic, Admin(client).DescribeTopic(options.topic));

  client::TopicRanges ranges(client->impl(), options.topic, options.isolation);
  const bool starts_at_end = options.start.kind == StartAt::Kind::kLatest;
  std::vector<client::PartitionStart> starts;
  for (int32_t i = 0; i < topic.partition_count; ++i) {
    client::PartitionStart start{.at = options.start};
    if (starts_at_end || !options.follow) {
      CAIRN_ASSIGN_OR_RETURN(start.range, ranges.Of(i, client::RangeUseFor(options.start)));
    }
    if (starts_at_end) start.at = StartAt::Offset(start.range.high_watermark);
    starts.push_back(std::move(start));
  }
  return std::make_unique<client::TopicScan>(
      std::move(client),
      ConsumerOptions{.topic = options.topic,
                      .start = options.start,
                      .stop_at_end = !options.follow,
                      .prefetch_bytes = options.prefetch_bytes,
                      .reconnect_timeout_ms = options.reconnect_timeout_ms,
                      .topic_id = topic.id,
                      .isolation = options.isolation},
      std::move(starts));
}

}  // namespace

class TopicReader::Impl {
 public:
  Impl(std::shared_ptr<Client> client, ReadTopicOptions options)
      : options_(std::move(options)), scan_(OpenScan(std::move(client), options_)) {}
  ~Impl() {
    if (failure().ok() || asked_ || absl::IsCancelled(failure())) return;
    client::Log(LogLevel::kError, base::StrCat("reading topic '", options_.topic, "' ended early: ",
                                               base::StdView(failure().message())));
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Result Next(GroupRecord& record, int64_t timeout_ms) {
    return scan_.ok() ? (*scan_)->Next(record, timeout_ms) : Result::kError;
  }

  const absl::Status& status() const {
    asked_ = true;
    return failure();
  }
  void Cancel() {
    if (scan_.ok()) (*scan_)->Cancel();
  }

 private:
  const absl::Status& failure() const { return scan_.ok() ? (*scan_)->status() : scan_.status(); }

  const ReadTopicOptions options_;
  const absl::StatusOr<std::unique_ptr<client::TopicScan>> scan_;
  mutable bool asked_ = false;  // somebody has looked at the status
};

TopicReader::TopicReader(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
TopicReader::TopicReader(TopicReader&& from) noexcept = default;
TopicReader& TopicReader::operator=(TopicReader&& from) noexcept = default;
TopicReader::~TopicReader() = default;

TopicReader::Result TopicReader::Next(GroupRecord& record, int64_t timeout_ms) {
  return impl_->Next(record, timeout_ms);
}
const absl::Status& TopicReader::status() const { return impl_->status(); }
void TopicReader::Cancel() { impl_->Cancel(); }

TopicReader ReadTopic(std::shared_ptr<Client> client, ReadTopicOptions options) {
  return TopicReader(std::make_unique<TopicReader::Impl>(std::move(client), std::move(options)));
}

}  // namespace cairn
