// RecordFormat: the encoding of keys or values, with its schema if it needs one.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "decoding/avro_schema.h"
#include "decoding/protobuf_schema.h"
#include "env/file_system.h"

namespace cairn::decoding {

inline constexpr uint64_t kMaxSchemaBytes = 8 << 20;  // a descriptor file includes its imports

// Immutable; any thread.
class RecordFormat {
 public:
  enum class Kind : uint8_t { kAvro, kProtobuf, kCbor, kMessagePack, kJson };
  explicit RecordFormat(Kind kind) : kind_(kind) {}

  // Reads the one file among PATH.avsc, PATH.desc and so on. Returns nullptr if there is none. The
  // fault of a file is reported with each record. Blocking.
  static std::unique_ptr<RecordFormat> Read(const std::string& path);
  // `type` is a registry's "AVRO", "PROTOBUF" or "JSON". The last of `schemas` is that of the
  // records, and follows its references. Errors: INVALID_ARGUMENT.
  static absl::StatusOr<std::unique_ptr<RecordFormat>> OfRegistry(
      std::string_view type, const std::vector<NamedSchema>& schemas);

  // A record without a registry's prefix.
  DecodedRecord Decode(std::string_view bytes) const;
  // The bytes that follow a registry's schema ID.
  DecodedRecord DecodeAfterId(std::string_view bytes) const;

  // As FindRetypedField, for JSON that `writer` has decoded. `message` is DecodedRecord::message.
  std::optional<std::string> FindMisreadField(const RecordFormat& writer,
                                              const std::string& message) const;

 private:
  absl::Status Load(std::string file, env::FileSystem& disk, const std::string& path);
  DecodedRecord DecodeBody(std::string_view bytes) const;

  const Kind kind_;
  std::string error_;  // the fault of its file
  std::optional<AvroSchema> avro_;
  uint64_t fingerprint_ = 0;  // of an Avro schema from a file
  std::optional<ProtobufSchema> protobuf_;
};

}  // namespace cairn::decoding
