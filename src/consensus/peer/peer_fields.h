// Writes and reads the fields of a peer frame. Only for the implementation of peer_codec.h.
#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_format.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/strings.h"
#include "base/types.h"
#include "base/uuid.h"
#include "consensus/peer/peer_frame.h"

namespace cairn::consensus {

// Writes the fields of a control section.
class Writer {
 public:
  template <typename T>
  Writer& Put(T value) {
    char bytes[sizeof(T)];
    base::StoreLittleEndian<T>(bytes, value);
    out_.append(bytes, sizeof(T));
    return *this;
  }
  template <typename Tag, typename Rep>
  Writer& Put(base::StrongInt<Tag, Rep> value) {
    return Put<Rep>(value.value());
  }
  Writer& Put(bool value) { return Put<uint8_t>(value ? 1 : 0); }
  Writer& Put(const base::Uuid& uuid) {
    out_.append(reinterpret_cast<const char*>(uuid.bytes().data()), uuid.bytes().size());
    return *this;
  }
  // At most `limit` bytes of it, which fits 16 bits.
  Writer& PutString(std::string_view text, size_t limit) {
    text = text.substr(0, limit);
    Put<uint16_t>(static_cast<uint16_t>(text.size()));
    out_.append(text);
    return *this;
  }
  char* Extend(size_t bytes) {
    const size_t at = out_.size();
    out_.resize(at + bytes);
    return out_.data() + at;
  }
  const std::string& bytes() const { return out_; }

 private:
  std::string out_;
};

// Reads them; after the first field that is not there or not allowed, failed() holds permanently.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : rest_(bytes) {}

  template <typename T>
  Reader& Take(T& value) {
    if (rest_.size() < sizeof(T)) return Fail();
    value = base::LoadLittleEndian<T>(rest_.data());
    rest_.remove_prefix(sizeof(T));
    return *this;
  }
  Reader& Take(Term& term) {
    int32_t value = 0;
    if (Take(value).failed_ || value < 0) return Fail();
    term = Term(value);
    return *this;
  }
  Reader& Take(NodeId& node) {
    int32_t value = 0;
    if (Take(value).failed_ || value < 0) return Fail();
    node = NodeId(value);
    return *this;
  }
  template <typename Tag>
  Reader& Take(base::StrongInt<Tag, uint64_t>& number) {
    uint64_t value = 0;
    Take(value);
    number = base::StrongInt<Tag, uint64_t>(value);
    return *this;
  }
  Reader& Take(bool& value) {
    uint8_t byte = 0;
    if (Take(byte).failed_ || byte > 1) return Fail();
    value = byte == 1;
    return *this;
  }
  Reader& Take(base::Uuid& uuid) {
    std::array<uint8_t, 16> bytes;
    if (rest_.size() < bytes.size()) return Fail();
    std::memcpy(bytes.data(), rest_.data(), bytes.size());
    rest_.remove_prefix(bytes.size());
    uuid = base::Uuid(bytes);
    return *this;
  }
  Reader& TakeString(std::string& text, size_t limit) {
    uint16_t size = 0;
    if (Take(size).failed_ || size > limit || size > rest_.size()) return Fail();
    text.assign(rest_.substr(0, size));
    rest_.remove_prefix(size);
    return *this;
  }
  std::string_view TakeBytes(size_t size) {
    if (failed_ || size > rest_.size()) {
      Fail();
      return {};
    }
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }
  void Require(bool condition) {
    if (!condition) Fail();
  }

  bool failed() const { return failed_; }
  size_t left() const { return rest_.size(); }

 private:
  Reader& Fail() {
    failed_ = true;
    rest_ = {};
    return *this;
  }

  std::string_view rest_;
  bool failed_ = false;
};

inline absl::Status Malformed(std::string_view what) {
  return absl::InvalidArgumentError(base::StrCat("malformed frame: ", what));
}

// All of `reader` was understood and the frame has no body.
inline absl::Status Complete(const Reader& reader, const Frame& frame, std::string_view what) {
  if (reader.failed() || reader.left() > 0 || !frame.body().empty() || frame.body_crc != 0) {
    return Malformed(what);
  }
  return absl::OkStatus();
}

inline absl::Status CheckBody(const Frame& frame) {
  if (const uint32_t found = base::Crc32c(frame.body()); found != frame.body_crc) {
    return absl::DataLossError(
        absl::StrFormat("frame body CRC32C: expected %08x, found %08x", frame.body_crc, found));
  }
  return absl::OkStatus();
}

inline std::string TakeBody(Frame& frame) {
  std::string body = std::move(*frame.buffer);
  body.erase(0, frame.body_position);
  return body;
}

}  // namespace cairn::consensus
