// StreamCall: the service's side of a stream of requests and responses, with the messages parsed.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "rpc/message_codec.h"
#include "rpc/server_call.h"

namespace cairn::rpc {

template <typename Request, typename Response>
class StreamCall : public CallEvents {
 public:
  // Not `ok`: the client has ended its requests, is gone, or has sent an unreadable one.
  virtual void OnReadDone(bool ok) = 0;

  void OnMessage(std::string_view message) final {
    malformed_ = ParseMessage(message, *request_);
    OnReadDone(malformed_.ok());
  }
  void OnNoMessage(const absl::Status& why) final {
    malformed_ = why;
    OnReadDone(false);
  }

 protected:
  explicit StreamCall(ServerCall& call) : call_(call) { call.TellTo(*this); }
  ~StreamCall() = default;

  // `request` is filled before OnReadDone.
  void StartRead(Request* request) {
    request_ = request;
    call_.Read();
  }
  void StartWrite(const Response& response) { call_.Write(ToMessage(response)); }
  // After OnReadDone(false): OK, or why the request was unreadable.
  const absl::Status& read_error() const { return malformed_; }
  std::shared_ptr<void> TakeMessageMemory() { return call_.TakeMessageMemory(); }
  void Finish(const absl::Status& status) {
    call_.Finish(status.ok() && !malformed_.ok() ? malformed_ : status);
  }

 private:
  ServerCall& call_;
  Request* request_ = nullptr;
  absl::Status malformed_;  // the error of the last request that was read
};

}  // namespace cairn::rpc
