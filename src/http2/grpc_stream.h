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
  void OnDismissed(const absl::Status& why) override { Abort(why); }
  void OnMemory(base::MemoryPool::Share share) override;
  std::shared_ptr<const Caller> opener() const override { return caller(); }
  void Poll(int64_t now_ns) override;
  void OnClosed() override;

  // ---- ServerCall ----
  void TellTo(CallEvents& events) override { events_ = &events; }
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
  std::string_view method() const override { return method_->first; }
  std::string peer() const override { return client_->name; }
  std::shared_ptr<const Caller> caller() const override {
    return caller_ != nullptr ? caller_ : client_->caller;
  }
  std::optional<std::string_view> header(std::string_view name) const override;
  int64_t timeout_ns() const override { return timeout_ns_; }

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
  // Hands the service the complete messages that it waits for.
  void Deliver();
  // The length of the next message in `bytes`, with its prefix; 0 while the message is incomplete.
  size_t MessageIn(std::string_view bytes);
  std::string_view untaken() const { return std::string_view(input_).substr(input_taken_); }
  void DropInput(size_t size_bytes);
  void Take(std::string_view message);
  void ConsumeAll();
  void Append(Message message);
  void Respond(bool body);
  void EndWith(const absl::Status& status);
  // Ends the call for the client, in any state of the service.
  void Abort(const absl::Status& status);
  void TellCancelled();
  void DeleteWhenOver();

  const GrpcContext& context_;
  const std::shared_ptr<const Client> client_;
  const std::pair<const std::string_view, Method>* const method_;  // null: there is none
  const std::optional<Encoding> encoding_;
  const std::vector<std::pair<std::string, std::string>> headers_;
  CallEvents* events_ = nullptr;
  std::shared_ptr<const Caller> caller_;  // the user that logged in with this call
  struct Link;
  const std::shared_ptr<Link>& link();
  std::shared_ptr<Link> link_;  // shared with the password check and with timers
  int64_t opened_ns_;
  int64_t timeout_ns_ = 0;
  bool read_paused_ = false;  // the service awaits a message, but a quota holds it back

  std::string input_;  // received bytes; those before input_taken_ are consumed
  size_t input_taken_ = 0;
  base::MemoryPool::Share memory_;   // of a long message that is not whole yet
  base::MemoryPool::Share backlog_;  // of the bytes that came before the service asked for them
  bool awaits_memory_ = false;       // the memory was requested
  bool wants_memory_ = false;        // the message is still not whole
  std::optional<int64_t> message_began_ns_;  // of a message that is not whole yet
  size_t unconsumed_ = 0;                    // of the stream's window
  bool starting_ = false;                    // the one request of the call is awaited
  bool reading_ = false;                     // the service awaits a message
  bool data_ended_ = false;

  bool responded_ = false;   // headers were sent
  bool write_owed_ = false;  // an OnWritten
  bool answered_ = false;    // the client was told how the call ends
  bool cancelled_ = false;   // the service was told
  bool finished_ = false;    // by the service
};

}  // namespace cairn::http2
