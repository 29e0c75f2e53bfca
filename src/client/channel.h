// Makes the gRPC channels of a client from its options.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cairn/client.h"
#include "client/credentials.h"

namespace grpc {
class Channel;
}

namespace cairn::client {

// "a:1,b:2" as {"a:1", "b:2"}. Errors: INVALID_ARGUMENT naming the part that is not HOST:PORT.
absl::StatusOr<std::vector<std::string>> SplitAddresses(std::string_view list);

// `address` without a prefix that selects a gRPC resolver, such as "dns:///".
std::string_view WithoutScheme(std::string_view address);

// The host that gRPC looks up for `address`. Empty if the address is invalid.
std::string HostOf(std::string_view address);

// False if a call to `address` would send the password or token of `options` over the network in
// plaintext, and the options do not allow that.
bool MayCall(const ClientOptions& options, std::string_view address);
// The same for each address of `options`. Errors: INVALID_ARGUMENT, which ends with `remedy`.
absl::Status CheckLoginIsProtected(const ClientOptions& options, std::string_view remedy);

// How much a node may send ahead on each stream of a connection.
enum class StreamWindow : uint8_t {
  kGrowing,  // gRPC's default, which soon reaches 16 MiB
  kSmall,
};

struct ChannelKind {
  StreamWindow window = StreamWindow::kGrowing;
  // It allows a slow link time to connect, and so takes longer to pass over a machine that is gone.
  bool is_patient = false;
};

// A channel to one address. Does not connect yet. Thread-safe.
using ChannelFactory =
    std::function<std::shared_ptr<grpc::Channel>(const std::string& address, ChannelKind kind)>;

// A channel keeps the credentials that were current when it was made. Errors: as Client::Create.
absl::StatusOr<ChannelFactory> MakeChannelFactory(
    const ClientOptions& options, const std::shared_ptr<const Credentials>& credentials);

}  // namespace cairn::client
