// ServerArchive: the archive of a server: the store that its flags name, the thread on which it
// answers, and the service that writes there.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster/archive/archive_service.h"
#include "cluster/node/node.h"
#include "env/file_system.h"
#include "groups/group_client.h"
#include "monitoring/logger.h"
#include "server/memory_budget.h"
#include "server/server_config.h"
#include "telemetry/samples.h"

namespace cairn::server {

// Thread-safe.
class ServerArchive {
 public:
  // Begins to archive the partitions that `node` leads. Sends no request to the store yet. The
  // arguments outlive the archive. Errors: INVALID_ARGUMENT naming the setting; of the credentials
  // file.
  static absl::StatusOr<std::unique_ptr<ServerArchive>> Start(const ServerConfig& config,
                                                              const MemoryBudget& memory,
                                                              env::FileSystem& fs,
                                                              cluster::Node& node,
                                                              monitoring::Logger& logger);
  ~ServerArchive();

  // Begins to archive the cluster's state while `node` is the controller. Blocking. Call it before
  // Check. `groups` outlives Stop.
  void StartSnapshots(const ServerConfig& config, cluster::Node& node, groups::GroupClient& groups);

  // Stops writing. Blocking. Call it before the node stops.
  void Stop();
  // Releases all parts of the node. Blocking. Call it after the node has stopped.
  void Drain();

  // OK, or why records or the state are archived late or not at all.
  absl::Status Check() const;
  // Adds the metrics that belong to no single partition.
  void AddTo(telemetry::Samples& samples) const;
  // As in cluster::ArchiveService.
  std::shared_ptr<const cluster::ArchiveService::Archived> archived() const;
  // Answers an inquiry for cluster::Inquiry::What::kArchive; `archive` null: there is none.
  static void Answer(ServerArchive* archive, const std::vector<std::string>& names,
                     cluster::InquiryDone done);
  cluster::ArchiveStatus status() const;  // any thread

 private:
  struct Parts;
  ServerArchive(std::unique_ptr<Parts> parts, int64_t delay_ms);

  const std::unique_ptr<Parts> parts_;
  const int64_t delay_ms_;
};

}  // namespace cairn::server
