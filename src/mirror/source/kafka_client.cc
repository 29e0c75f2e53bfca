#include "mirror/source/kafka_client.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "mirror/errors.h"

namespace cairn::mirror {
namespace {

// Brokers and load balancers close idle connections, some after only four minutes.
constexpr int64_t kMaxIdleMs = 120'000;

}  // namespace

absl::StatusOr<KafkaConnection*> KafkaClient::ConnectionTo(const std::string& address) {
  std::erase_if(links_, [now_ms = access_.NowMs()](const auto& entry) {
    const Link& link = entry.second;
    return link.connection->is_expiring() || now_ms - link.last_used_ms > kMaxIdleMs;
  });
  if (const auto open = links_.find(address); open != links_.end()) {
    return open->second.connection.get();
  }
  auto connection = std::make_unique<KafkaConnection>(access_, loop_);
  if (const absl::Status opened = connection->Open(address); !opened.ok()) {
    return Drop(address, opened);
  }
  return (links_[address].connection = std::move(connection)).get();
}

absl::Status KafkaClient::Drop(const std::string& address, const absl::Status& error) {
  // A broker that requires SASL answers ApiVersions, and disconnects at the next request.
  const auto link = links_.find(address);
  const bool may_need_login = link != links_.end() && link->second.last_used_ms == 0 &&
                              access_.mechanism.empty() && absl::IsUnavailable(error);
  links_.erase(address);
  return SourceError(
      error.code(),
      base::StrCat(
          absl::IsUnavailable(error) ? "cannot reach the source broker " : "source broker ",
          address, ": ", error.message(),
          may_need_login ? "; if it requires a login, use --from-user" : ""));
}

std::vector<std::string> KafkaClient::Candidates() const {
  std::vector<std::string> candidates;
  const auto add = [&candidates](const std::string& address) {
    if (!address.empty() && !std::ranges::contains(candidates, address)) {
      candidates.push_back(address);
    }
  };
  add(preferred_);
  std::ranges::for_each(access_.bootstrap, add);
  std::ranges::for_each(brokers_, add);
  return candidates;
}

}  // namespace cairn::mirror
