#include "cairn/consumer.h"

#include <string>
#include <utility>

#include "base/status_macros.h"
#include "cairn/admin.h"
#include "client/partition_reader.h"
#include "client/topic_ranges.h"

namespace cairn {

class Consumer::Impl : public client::PartitionReader {
 public:
  using PartitionReader::PartitionReader;
};

absl::StatusOr<std::unique_ptr<Consumer>> Consumer::Create(std::shared_ptr<Client> client,
                                                           ConsumerOptions options) {
  CAIRN_ASSIGN_OR_RETURN(const TopicInfo topic, Admin(client).DescribeTopic(options.topic));
  CAIRN_RETURN_IF_ERROR(client::CheckPartition(topic, options.partition));
  if (options.topic_id.empty()) options.topic_id = topic.id;
  // "From now on" is settled here, so that a connection lost before the first record skips nothing.
  // So is the end: other replicas may be behind the leader.
  client::LogRange range;
  if (options.start.kind == StartAt::Kind::kLatest || options.stop_at_end) {
    CAIRN_ASSIGN_OR_RETURN(
        range, client::DescribeRange(client->impl(), topic.name, options.partition,
                                     client::RangeUseFor(options.start), options.isolation));
  }
  if (options.start.kind == StartAt::Kind::kLatest) {
    options.start = StartAt::Offset(range.high_watermark);
  }
  return std::unique_ptr<Consumer>(new Consumer(
      std::make_unique<Impl>(std::move(client), std::move(options), std::move(range))));
}

Consumer::Consumer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Consumer::~Consumer() = default;

Consumer::Result Consumer::Next(ConsumedRecord& record, int64_t timeout_ms) {
  return impl_->Next(record, timeout_ms);
}
bool Consumer::ready() const { return impl_->ready(); }
uint64_t Consumer::position() const { return impl_->position(); }
uint64_t Consumer::high_watermark() const { return impl_->high_watermark(); }
const absl::Status& Consumer::status() const { return impl_->status(); }
void Consumer::Cancel() { impl_->Cancel(); }

}  // namespace cairn
