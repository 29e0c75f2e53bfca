// Protobuf's messages to and from what travels.
#pragma once

#include <google/protobuf/message_lite.h>

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "api/stable_bytes.h"
#include "base/strings.h"
#include "rpc/server_call.h"

namespace cairn::rpc {

inline Message ToMessage(std::string bytes) {
  Message message;
  message.emplace_back(std::move(bytes));
  return message;
}
inline Message ToMessage(const google::protobuf::MessageLite& from) {
  return ToMessage(api::StableBytes(from));
}

// Errors: INTERNAL, as gRPC's own servers say.
inline absl::Status ParseMessage(std::string_view bytes, google::protobuf::MessageLite& to) {
  if (to.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return absl::OkStatus();
  return absl::InternalError(base::StrCat("the request is not a valid ", to.GetTypeName()));
}

}  // namespace cairn::rpc
