// ServerCall: one call as its service sees it, on any server.
//
// CallEvents tells a service about events, and the service acts through ServerCall. Operations may
// be started by any thread, one of each kind at a time, and are answered by one event each, never
// inline. Finish or Answer is the last operation; OnDone, the last event, always follows it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "env/slice.h"
#include "port/client_activity.h"
#include "security/principal.h"

namespace cairn::http2 {

// A message on its way out, as protobuf writes it.
using Message = std::vector<env::Slice>;

// The client at the other end of a connection. Thread-safe; may outlive the call.
class Caller {
 public:
  virtual ~Caller() = default;

  // The common name of the client's certificate, or the user that it has logged in as; "" where no
  // identity is demanded. Checked again when the trusted authorities have changed. Errors:
  // UNAUTHENTICATED.
  virtual absl::StatusOr<std::string> Subject() const = 0;
  // Whether it has shown a certificate at all.
  virtual bool has_certificate() const = 0;
  virtual security::Principals principals() const { return nullptr; }
  // Asked every second while a call is open. Errors: UNAUTHENTICATED, which ends the call.
  virtual absl::Status CheckExpiry() const { return absl::OkStatus(); }
};

class CallEvents {
 public:
  // The next request, after Read. `message` is valid until this returns.
  virtual void OnMessage(std::string_view message) = 0;
  // Comes instead of OnMessage. With OK, the client has ended its messages, or is gone. Otherwise
  // the next message is unreadable: answer the earlier ones, and finish with `why`.
  virtual void OnNoMessage(const absl::Status& why) = 0;
  // After Write or SendHeaders: there is room for the next message. Not `ok`: the client is gone.
  virtual void OnWritten(bool ok) = 0;
  // At any time before OnDone, once at most: the client has gone, or its time is over.
  virtual void OnCancel() = 0;
  // The last event. The call and the service must not use each other any more.
  virtual void OnDone() = 0;

 protected:
  ~CallEvents() = default;
};

class ServerCall {
 public:
  // Sets the receiver of the events. Call it once, before any operation.
  virtual void TellTo(CallEvents& events) = 0;

  virtual void Read() = 0;
  virtual void Write(Message message) = 0;
  // Shows the client that the call is being served, before there is a message.
  virtual void SendHeaders() = 0;
  // Ends the call. OK only when no answer is owed.
  virtual void Finish(const absl::Status& status) = 0;
  // Sends one message, and ends the call with OK.
  virtual void Answer(Message message) = 0;

  // Within OnMessage, for a Method that keeps requests: the memory for that message. The next
  // messages of all clients may wait until it is released, on any thread, and by OnDone at last.
  virtual std::shared_ptr<void> TakeMessageMemory() { return nullptr; }

  // ---- Until OnDone, by any thread ----

  // "/log.v1.Log/Produce", a literal.
  virtual std::string_view method() const = 0;
  // "ipv4:127.0.0.1:4711" or "ipv6:%5B::1%5D:4711".
  virtual std::string peer() const = 0;
  // Null where clients need no identity.
  virtual std::shared_ptr<const Caller> caller() const = 0;
  // Of its connection, for the list of clients.
  virtual port::ClientActivity activity() const { return {}; }
  // The value of the client's header with this lower-case name. nullopt: there is none, or several.
  virtual std::optional<std::string_view> header(std::string_view name) const = 0;
  // How long the client waits for the call, from its start. 0: it has not said.
  virtual int64_t timeout_ns() const { return 0; }
  // About how many more bytes the client accepted when the last write ended, or the call began.
  virtual size_t send_room_bytes() const { return SIZE_MAX; }
  // How long a read may wait for a quota or for memory. 0: until the call is cancelled.
  virtual int64_t admission_wait_ns() const { return 0; }

 protected:
  ~ServerCall() = default;
};

// Charges a call's traffic to its client's quotas, and returns how long the call must pause before
// its next request, in nanoseconds. Without traffic, it only returns the pause. Thread-safe.
struct Traffic {
  size_t requests = 0;
  size_t received_bytes = 0;
};
using Throttle = std::function<int64_t(const ServerCall& call, const Traffic& traffic)>;
// The longest that a call waits for its start. Other calls of its client may keep it in debt.
inline constexpr int64_t kMaxStartPauseNs = 20'000'000'000;

}  // namespace cairn::http2
