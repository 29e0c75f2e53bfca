// The part of Admin for the archive.
#include <grpcpp/channel.h>

#include <optional>
#include <string>
#include <vector>

#include "base/status_macros.h"
#include "cairn/admin.h"
#include "cairn/v1/admin.grpc.pb.h"
#include "client/any_node_call.h"

namespace cairn {

using client::AskAnyNode;
using AdminStub = v1::Admin::Stub;

absl::StatusOr<std::vector<ArchivedPartition>> Admin::DescribeArchive(const std::string& topic,
                                                                      bool flush) {
  v1::DescribeArchiveRequest request;
  request.set_topic(topic);
  request.set_flush(flush);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client_->impl(), &AdminStub::DescribeArchive, request));
  std::vector<ArchivedPartition> partitions;
  for (const v1::ArchivedPartition& row : response.partitions()) {
    partitions.push_back(
        {.topic = row.topic(),
         .partition = row.partition(),
         .leader = row.leader(),
         .log_start = row.log_start(),
         .archived_end =
             row.has_archived_end() ? std::optional<uint64_t>(row.archived_end()) : std::nullopt,
         .end = row.end(),
         .waiting_ms = row.waiting_ms(),
         .waiting_bytes = row.waiting_bytes(),
         .error = row.error(),
         .archived_start = row.has_archived_start() ? std::optional<uint64_t>(row.archived_start())
                                                    : std::nullopt,
         .archived_bytes = row.has_archived_bytes() ? std::optional<uint64_t>(row.archived_bytes())
                                                    : std::nullopt});
  }
  return partitions;
}

absl::Status Admin::RepairArchive(const std::string& topic, int32_t partition, uint64_t offset) {
  v1::RepairArchiveRequest request;
  request.set_topic(topic);
  request.set_partition(partition);
  request.set_offset(offset);
  return AskAnyNode(client_->impl(), &AdminStub::RepairArchive, request).status();
}

}  // namespace cairn
