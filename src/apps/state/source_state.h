// SourceState: reads the state of the cluster that the --from flags name.
//
// It asks a cairn cluster through gRPC, because the Kafka protocol has no password verifiers, and
// only some of the quotas. Owned by one thread, which its calls block.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "apps/mirror/source_flags.h"
#include "cairn/client.h"
#include "client/mirror_calls.h"
#include "mirror/source/kafka_client.h"
#include "state/state_reading.h"

namespace cairn::apps {

class SourceState {
 public:
  // The arguments outlive this object.
  SourceState(const SourceFlags& flags, const mirror::SourceAccess& access)
      : flags_(flags), kafka_(access) {}

  // Retries until the timeout. Errors: as ReadCairnState and ReadKafkaState; UNIMPLEMENTED if the
  // source cannot reveal requested verifiers.
  absl::StatusOr<state::StateReading> Read(const state::StateRequest& request);
  // The source's own mirror topics; none for Apache Kafka. One attempt.
  absl::StatusOr<client::Mirrors> ReadMirrors();
  // Whether the source has groups that the user may not describe; Apache Kafka does not say. One
  // attempt.
  absl::StatusOr<bool> HidesGroups();
  // Of the cluster that answered last.
  const std::string& cluster_id() const { return cluster_id_; }

 private:
  absl::StatusOr<bool> IsCairn();
  absl::StatusOr<state::StateReading> ReadOnce(const state::StateRequest& request);
  absl::StatusOr<std::shared_ptr<Client>> ConnectByGrpc() const;

  const SourceFlags& flags_;
  mirror::KafkaClient kafka_;
  std::string cluster_id_;
};

}  // namespace cairn::apps
