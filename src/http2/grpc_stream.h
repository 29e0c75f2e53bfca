// GrpcStream: a call of gRPC on a stream of HTTP/2.
//
// Belongs to its connection's loop, except the operations of ServerCall, which go there through the
// mailbox. Deletes itself when the stream is over and the service has ended the call.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http2/connection.h"
#include "http2/grpc_wire.h"
#include "http2/mailbox.h"
#include "http2/method_table.h"
#include "http2/running_service.h"
#include "http2/stream.h"

namespace cairn::http2 {

// Identifies a client by its password: see Application.
using LogIn = std::function<void(std::string_view authorization, const std::string& address,
                                 std::function<void(std::shared_ptr<const Caller>)> done)>;

// The state that all calls of a loop share. The referents outlive the calls.
struct GrpcContext {
  const MethodTable& methods;
  Mailbox& mailbox;
  size_t max_message_bytes;
  std::function<WireStatus(const absl::Status&)> encode_status;
  LogIn log_in;
  Throttle throttle;
  port::AdmitUser admit_user;
  env::Executor& loop;
  size_t& calls;  // calls that services have not ended; belongs to the loop
};

class GrpcStream final : public Stream, public ServerCall, public OperationTarget {
 public:
  GrpcStream(const GrpcContext& context, Connection& connection, int32_t id,
             const RequestHead& head);

  // ---- Stream ----
  void OnData(std::string_view bytes) override;
  void OnDataEnd() override;
  void OnRoom() override;
  void OnDeadline() override;
  void OnDismissed(const absl::Status& why) override;
  void OnMemory() override { Deliver(); }
  std::shared_ptr<const Caller> opener() const override { return caller(); }
  bool holds_response_memory() const override {
    return method_ != nullptr && !method_->second.many_requests;
  }
  bool needs_live_client() const override {
    return method_ != nullptr && method_->second.needs_live_client;
  }
  void Poll(int64_t unanswered_ns) override;
  void OnClosed() override;

  // ---- ServerCall ----
  void TellTo(CallEvents& events) override { service_.emplace(events); }
  void Read() override { context_.mailbox.Post({this, Kind::kRead}); }
  void Write(Message message) override {
    context_.mailbox.Post({this, Kind::kWrite, std::move(message)});
  }
  void SendHeaders() override { context_.mailbox.Post({this, Kind::kSendHeaders}); }
  void Finish(const absl::Status& status) override {
    context_.mailbox.Post({this, Kind::kFinish, {}, status});
  }
  void Answer(Message message) override {
    context_.mailbox.Post({this, Kind::kAnswer, std::move(message)});
  }
  std::shared_ptr<void> TakeMessageMemory() override { return std::move(message_memory_); }
  std::string_view method() const override { return method_->first; }
  std::string peer() const override { return client_->name; }
  port::ClientActivity activity() const override { return client_->activity; }
  std::shared_ptr<const Caller> caller() const override {
    return caller_ != nullptr ? caller_ : client_->caller;
  }
  std::optional<std::string_view> header(std::string_view name) const override;
  int64_t timeout_ns() const override { return timeout_ns_; }
  size_t send_room_bytes() const override {
    return send_room_bytes_.load(std::memory_order_relaxed);
  }

  // ---- OperationTarget ----
  void Apply(Operation operation) override;

 private:
  ~GrpcStream() override;

  void Open(const RequestHead& head);
  // Identifies the caller by the header `authorization`, then starts.
  void CheckPassword(std::string_view authorization);
  void OnLoggedIn(std::shared_ptr<const Caller> caller);
  // Counts the connection for the caller, or ends the call and the connection.
  bool AdmitUser();
  // Begins the service's part, or waits for the one request; later, if a quota says so.
  void Start();
  // Starts a call whose first bytes may have arrived meanwhile.
  void StartLate();
  // Charges the traffic. If the client must pause, returns true and calls `resume` after the pause,
  // unless the call has ended by then.
  bool Pause(const Traffic& traffic, void (GrpcStream::*resume)());
  void Charge(const Traffic& traffic) const;
  void ResumeReading();
  bool wants_message() const;
  // Hands the service the next message, if it waits for one and that is complete.
  void Deliver();
  // The length of the first message in `bytes`, with its prefix; only that of a prefix while that
  // is incomplete. Errors: INTERNAL, RESOURCE_EXHAUSTED.
  absl::StatusOr<size_t> MessageSize(std::string_view bytes) const;
  void Take(std::string_view message);
  // The next message is unreadable. A service that runs answers the earlier ones first.
  void FailInput(const absl::Status& why);
  void Append(Message message);
  void Respond(bool body);
  void EndWith(const absl::Status& status);
  // Ends the call for the client, in any state of the service.
  void Abort(const absl::Status& status);
  void EndService(const absl::Status& status);
  void DeleteWhenOver();

  const GrpcContext& context_;
  const std::shared_ptr<Client> client_;
  const std::pair<const std::string_view, Method>* const method_;  // null: there is none
  const std::optional<Encoding> encoding_;
  const std::vector<std::pair<std::string, std::string>> headers_;
  std::optional<RunningService> service_;  // from its start until it finishes
  std::shared_ptr<const Caller> caller_;   // the user that logged in with this call
  struct Link;
  const std::shared_ptr<Link>& link();
  std::shared_ptr<Link> link_;  // shared with the password check and with timers
  int64_t timeout_ns_ = 0;
  std::atomic<size_t> send_room_bytes_;

  bool starting_ = false;  // the one request of the call is awaited
  absl::Status input_error_;
  std::shared_ptr<base::MemoryPool::Share> message_memory_;  // during the service's OnMessage

  bool responded_ = false;  // headers were sent
  bool answered_ = false;   // the client was told how the call ends
};

}  // namespace cairn::http2
