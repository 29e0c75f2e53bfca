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
    message_bytes_ = message.size();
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
    ReleaseRequest();
    call_.Read();
  }
  void StartWrite(const Response& response) { call_.Write(ToMessage(response)); }
  // After OnReadDone(false): OK, or why the request was unreadable.
  const absl::Status& read_error() const { return malformed_; }
  // Call it when the last request is no longer needed. A message keeps its memory for the next one,
  // which an idle stream would hold outside the pools.
  void ReleaseRequest() {
    constexpr size_t kReusedBytes = 1 << 10;
    if (message_bytes_ > kReusedBytes) Request().Swap(request_);
    message_bytes_ = 0;
  }
  std::shared_ptr<void> TakeMessageMemory() { return call_.TakeMessageMemory(); }
  void Finish(const absl::Status& status) {
    call_.Finish(status.ok() && !malformed_.ok() ? malformed_ : status);
  }

 private:
  ServerCall& call_;
  Request* request_ = nullptr;
  size_t message_bytes_ = 0;  // of the last request
  absl::Status malformed_;    // the error of the last request that was read
};

}  // namespace cairn::rpc
