// The calls of cairn.v1.Mirrors. Not in the installed library.
//
// Every call blocks, and has the errors of Admin. The functions are thread-safe.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "broker/topic_mirror.h"
#include "client/client_impl.h"

namespace cairn::client {

struct MirrorScope {
  bool access = false;
  bool with_verifiers = false;
  bool deletes = false;

  friend bool operator==(const MirrorScope&, const MirrorScope&) = default;
};

struct MirrorState {
  std::string source_address;
  std::string source_cluster_id;
  bool promoted = false;
  std::optional<MirrorScope> scope = {};
  std::optional<broker::MirrorLag> lag = {};
};

struct Mirrors {
  std::string cluster_id;
  std::map<std::string, MirrorState> topics;
};

// `topic` "": all. A node before 0.6 gives no cluster id, scope or lag.
absl::StatusOr<Mirrors> ListMirrors(const Client::Impl& client, const std::string& topic = "");

// Errors: also UNIMPLEMENTED from a node before 0.6.
absl::Status SetMirrorScope(const Client::Impl& client, const std::string& topic,
                            const MirrorScope& scope);

// Tells each node the lag of mirror topics. Thread-compatible.
class LagReporter {
 public:
  explicit LagReporter(const Client::Impl& client) : client_(client) {}

  // Tries each node once. A node that misses a report shows the age of its last one.
  void Report(const std::map<std::string, broker::MirrorLag>& lags);

 private:
  void FindNodes();

  const Client::Impl& client_;
  std::map<std::string, std::shared_ptr<Client>> nodes_;  // by address
};

}  // namespace cairn::client
