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
#include "monitoring/logger.h"
#include "server/server_config.h"
#include "telemetry/samples.h"

namespace cairn::server {

// Thread-safe.
class ServerArchive {
 public:
  // Begins to archive what `node` leads. Asks nothing of the store yet. Everything outlives it.
  // Errors: INVALID_ARGUMENT naming the setting; of the credentials file.
  static absl::StatusOr<std::unique_ptr<ServerArchive>> Start(const ServerConfig& config,
                                                              env::FileSystem& fs,
                                                              cluster::Node& node,
                                                              monitoring::Logger& logger);
  ~ServerArchive();

  // Writes nothing more. Blocking. Before the node stops.
  void Stop();
  // Nothing of the node is held any more. Blocking. After the node has stopped.
  void Drain();

  // OK, or why records are archived late or not at all.
  absl::Status Check() const;
  // What is not of one partition.
  void AddTo(telemetry::Samples& samples) const;
  // As of cluster::ArchiveService.
  std::shared_ptr<const cluster::ArchiveService::Archived> archived() const;
  // Answers an inquiry for cluster::Inquiry::What::kArchive; `archive` null: there is none.
  static void Answer(ServerArchive* archive, const std::vector<std::string>& names,
                     cluster::InquiryDone done);

 private:
  struct Parts;
  ServerArchive(std::unique_ptr<Parts> parts, int64_t delay_ms);

  const std::unique_ptr<Parts> parts_;
  const int64_t delay_ms_;
};

}  // namespace cairn::server
