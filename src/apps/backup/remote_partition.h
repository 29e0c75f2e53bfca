// RemotePartition: a partition of a running cluster, reached through the client library.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "backup/partition_client.h"
#include "cairn/client.h"
#include "client/client_impl.h"

namespace cairn::apps {

class RemotePartition final : public backup::PartitionClient {
 public:
  RemotePartition(std::shared_ptr<Client> client, std::string topic, int32_t partition)
      : client_(std::move(client)), topic_(std::move(topic)), partition_(partition) {}

  absl::StatusOr<Range> Describe() override;
  std::unique_ptr<Reader> Read(uint64_t from) override;
  std::unique_ptr<Writer> Write(uint64_t end) override;
  bool IsTransient(const absl::Status& error) const override;
  void BackOff(int failures) override;

 private:
  const std::shared_ptr<Client> client_;  // shared with the other partitions
  const std::string topic_;
  const int32_t partition_;
  client::LogRange range_;  // of the last Describe
};

}  // namespace cairn::apps
