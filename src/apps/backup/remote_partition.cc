#include "apps/backup/remote_partition.h"

#include <optional>
#include <thread>

#include "base/status_macros.h"
#include "client/batch_reader.h"
#include "client/batch_writer.h"

namespace cairn::apps {
namespace {

class RemoteReader final : public backup::PartitionClient::Reader {
 public:
  RemoteReader(std::shared_ptr<Client> client, std::string topic, int32_t partition, uint64_t from,
               const client::LogRange& range)
      : reader_(std::move(client), std::move(topic), partition, from, range) {}

  absl::StatusOr<std::optional<log::StoredBatch>> Next() override { return reader_.Next(); }

 private:
  client::BatchReader reader_;
};

class RemoteWriter final : public backup::PartitionClient::Writer {
 public:
  RemoteWriter(std::shared_ptr<Client> client, std::string topic, int32_t partition, uint64_t end)
      : writer_(std::move(client), std::move(topic), partition, end) {}

  absl::Status Append(log::Batch batch, uint64_t offset) override {
    return writer_.Append(std::move(batch), offset);
  }
  absl::Status Flush() override { return writer_.Flush(); }
  uint64_t acknowledged_end() const override { return writer_.acknowledged_end(); }

 private:
  client::BatchWriter writer_;
};

}  // namespace

absl::StatusOr<RemotePartition::Range> RemotePartition::Describe() {
  CAIRN_ASSIGN_OR_RETURN(range_, client::DescribeRange(client_->impl(), topic_, partition_));
  return Range{.log_start = range_.log_start, .high_watermark = range_.high_watermark};
}

std::unique_ptr<RemotePartition::Reader> RemotePartition::Read(uint64_t from) {
  return std::make_unique<RemoteReader>(client_, topic_, partition_, from, range_);
}

std::unique_ptr<RemotePartition::Writer> RemotePartition::Write(uint64_t end) {
  return std::make_unique<RemoteWriter>(client_, topic_, partition_, end);
}

bool RemotePartition::IsTransient(const absl::Status& error) const {
  return client::IsTransientForStream(error);
}

void RemotePartition::BackOff(int failures) {
  std::this_thread::sleep_for(client::BackOff(failures));
}

}  // namespace cairn::apps
