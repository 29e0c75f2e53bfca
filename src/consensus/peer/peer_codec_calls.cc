// The requests and responses of calls between peers. A part of peer_codec.h.
#include <algorithm>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "consensus/peer/peer_codec.h"
#include "consensus/peer/peer_fields.h"

namespace cairn::consensus {

void EncodeRequest(uint64_t id, uint16_t method, std::shared_ptr<const std::string> payload,
                   uint32_t payload_crc, env::SliceBuffer& to) {
  Writer writer;
  writer.Put(id).Put(method);
  const size_t size = payload->size();
  AppendFrame(FrameType::kRequest, GroupId(0), writer.bytes(), size, payload_crc, to);
  to.Append(std::move(payload), 0, size);
}

absl::StatusOr<Request> DecodeRequest(Frame frame) {
  Request request;
  Reader reader(frame.control);
  reader.Take(request.id).Take(request.method);
  if (reader.failed() || reader.left() > 0 || frame.group.value() != 0) return Malformed("request");
  CAIRN_RETURN_IF_ERROR(CheckBody(frame));
  request.payload = TakeBody(frame);
  return request;
}

void EncodeResponse(uint64_t id, std::shared_ptr<const std::string> payload, uint32_t payload_crc,
                    env::SliceBuffer& to) {
  Writer writer;
  writer.Put(id).Put<uint8_t>(0);
  const size_t size = payload->size();
  AppendFrame(FrameType::kResponse, GroupId(0), writer.bytes(), size, payload_crc, to);
  to.Append(std::move(payload), 0, size);
}

void EncodeErrorResponse(uint64_t id, const absl::Status& error, env::SliceBuffer& to) {
  CAIRN_CHECK(!error.ok(), "a success has a payload");
  const std::string_view text = base::StdView(error.message());
  Writer writer;
  writer.Put(id)
      .Put<uint8_t>(static_cast<uint8_t>(error.raw_code()))
      .PutString(text, kMaxErrorTextBytes);
  const auto info = base::GetErrorInfo(error);
  writer.Put(info.has_value());
  if (info) {
    const size_t count = std::min(info->metadata.size(), kMaxErrorFields);
    writer.PutString(info->reason, kMaxErrorTextBytes).Put<uint8_t>(static_cast<uint8_t>(count));
    size_t left = count;
    for (const auto& [key, value] : info->metadata) {
      if (left-- == 0) break;
      writer.PutString(key, kMaxErrorTextBytes).PutString(value, kMaxErrorTextBytes);
    }
  }
  AppendFrame(FrameType::kResponse, GroupId(0), writer.bytes(), 0, 0, to);
}

absl::StatusOr<Response> DecodeResponse(Frame frame) {
  Response response;
  uint8_t code = 0;
  Reader reader(frame.control);
  reader.Take(response.id).Take(code);
  if (reader.failed() || frame.group.value() != 0) return Malformed("response");
  if (code == 0) {
    if (reader.left() > 0) return Malformed("response");
    CAIRN_RETURN_IF_ERROR(CheckBody(frame));
    response.result = TakeBody(frame);
    return response;
  }
  std::string text;
  bool has_info = false;
  base::ErrorInfo info;
  reader.Require(code <= static_cast<uint8_t>(absl::StatusCode::kUnauthenticated));
  reader.TakeString(text, kMaxErrorTextBytes).Take(has_info);
  if (has_info) {
    uint8_t count = 0;
    reader.TakeString(info.reason, kMaxErrorTextBytes).Take(count);
    reader.Require(count <= kMaxErrorFields);
    for (uint8_t i = 0; i < count && !reader.failed(); ++i) {
      std::string key;
      std::string value;
      reader.TakeString(key, kMaxErrorTextBytes).TakeString(value, kMaxErrorTextBytes);
      // In order and each once, as a map is written.
      reader.Require(info.metadata.empty() || info.metadata.rbegin()->first < key);
      info.metadata[std::move(key)] = std::move(value);
    }
  }
  CAIRN_RETURN_IF_ERROR(Complete(reader, frame, "error response"));
  absl::Status error(static_cast<absl::StatusCode>(code), text);
  response.result = has_info ? base::WithErrorInfo(std::move(error), info) : std::move(error);
  return response;
}

}  // namespace cairn::consensus
