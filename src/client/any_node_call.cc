#include "client/any_node_call.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <algorithm>
#include <set>
#include <string>
#include <thread>

#include "base/error_info.h"
#include "base/strings.h"

namespace cairn::client {
namespace {

// The broker answers; one that it was to ask does not, and the caller wants to know just that.
bool IsAboutAnotherNode(const absl::Status& status) {
  const auto info = base::GetErrorInfo(status);
  return info && info->reason == base::reason::kNodeUnreachable;
}

// How long one node that is not there yet is looked at, before the next.
constexpr auto kLookFor = std::chrono::milliseconds(500);
// After so long, whoever wants to know hears of the wait.
constexpr auto kQuietWait = std::chrono::seconds(1);

// Whether no connection came about, so that the call was never sent: nobody listens there, the name
// is not known yet, or the node does not answer yet. A handshake that fails will always do so.
bool MayBeStarting(const absl::Status& status) {
  const std::string_view why = base::StdView(status.message());
  const bool never_sent =
      why.contains("failed to connect to all addresses") || why.contains("DNS resolution failed");
  // "tcp handshaker shutdown" is none: the node has accepted the connection and says nothing yet.
  const bool refused_tls = why.contains("andshake failed") || why.contains("andshake read failed");
  return never_sent && !refused_tls;
}

}  // namespace

absl::Status CallBroker(const Client::Impl& client, const Broker& broker, const BrokerCall& call,
                        std::chrono::system_clock::time_point deadline) {
  grpc::ClientContext context;
  context.set_deadline(deadline);
  absl::Status status = client.Translate(call(broker.channel, context));
  if (status.ok()) {
    client.brokers().Worked(broker.address);
  } else if (IsTransient(status) && !IsAboutAnotherNode(status)) {
    client.brokers().Failed(broker.address, "", -1, status);
  }
  return status;
}

absl::Status CallAnyNode(const Client::Impl& client, const BrokerCall& call,
                         Repeatable repeatable) {
  using Clock = std::chrono::system_clock;
  const auto began = Clock::now();
  const auto deadline = began + std::chrono::milliseconds(client.options().timeout_ms);
  std::set<std::string> away;
  absl::Status unreached;  // why no node was reached, when that was so the last time
  for (int attempt = 0;; ++attempt) {
    const Broker broker = client.brokers().Any();
    absl::Status status = CallBroker(client, broker, call, deadline);
    // The time was over while it still tried to connect: that it could not says more.
    if (absl::IsDeadlineExceeded(status) && !unreached.ok()) return unreached;
    if (!absl::IsUnavailable(status) || IsAboutAnotherNode(status)) return status;
    unreached = absl::OkStatus();
    // Before the first success, a broken connection may mean wrong TLS settings.
    const bool repeats = repeatable == Repeatable::kYes && client.brokers().HasAnyWorked();
    if (!base::GetErrorInfo(status)) {
      away.insert(broker.address);
      if (away.size() < client.brokers().count() && Clock::now() < deadline) continue;
      const bool was_sent = !MayBeStarting(status);
      if ((was_sent && !repeats) || Clock::now() >= deadline) return status;
      unreached = status;
      if (was_sent) std::this_thread::sleep_for(BackOff(0));
      if (Clock::now() - began >= kQuietWait) client.TellWaiting(status);
      // Not a pause: gRPC gets on with a connection only while somebody waits for it. And it would
      // leave the node alone for longer and longer.
      grpc::experimental::ChannelResetConnectionBackoff(broker.channel.get());
      broker.channel->WaitForConnected(std::min(deadline, Clock::now() + kLookFor));
      continue;
    }
    // This says more than a timeout of the last attempt, unless that may have had an effect.
    if (repeatable == Repeatable::kYes) unreached = status;
    away.clear();
    const auto pause = BackOff(attempt);
    if (Clock::now() + pause >= deadline) return status;
    std::this_thread::sleep_for(pause);
  }
}

}  // namespace cairn::client
