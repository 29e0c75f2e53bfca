// Mirror topics in `cairn topic describe` and `cairn cluster status`.
#pragma once

#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <utility>

#include "cairn/admin.h"
#include "client/mirror_calls.h"

namespace cairn::apps {

// For AddAdminSubcommand.
struct StandbyReader {
  explicit StandbyReader(std::shared_ptr<Client> to) : admin(to), connection(std::move(to)) {}

  absl::StatusOr<client::Mirrors> List(const std::string& topic) const {
    return client::ListMirrors(connection->impl(), topic);
  }

  Admin admin;
  std::shared_ptr<Client> connection;  // shared with `admin`
};

// "--access --delete-access".
std::string ScopeText(const client::MirrorScope& scope);
// The lines for one topic.
std::string MirrorLines(const client::MirrorState& mirror);
// One line for each source of read-only topics.
std::string StandbyLines(const client::Mirrors& mirrors);
nlohmann::ordered_json MirrorStateJson(const client::MirrorState& mirror);

}  // namespace cairn::apps
