// A TCP connection for one short exchange, without an event loop. The client library uses it,
// because it must build without Boost.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "env/host_port.h"
#include "env/network.h"
#include "env/task_thread.h"

namespace cairn::env {

// Tries each address of the host. Blocking. The connection's reads and writes block `thread`, which
// also runs their callbacks, so a pending read delays a later write. Everything but the name lookup
// fails once `timeout_ns` have passed since this call. Errors: UNAVAILABLE.
//
// `thread` outlives the connection. While a read or write is pending, only tasks of `thread` may
// close or destroy the connection.
absl::StatusOr<std::unique_ptr<Connection>> ConnectBlocking(const HostPort& server,
                                                            TaskThread& thread, int64_t timeout_ns);

}  // namespace cairn::env
