// RecordDecoder: shows binary records of a topic as JSON, using the schemas in a folder or a
// registry. The console's pages and search use it, and so does `cairn consume`.
//
//   orders.avsc      values of the topic "orders" are Avro, of this schema
//   orders.desc      Protobuf, of this descriptor file; orders.message names the message, if it is
//                    not the first one
//   orders.cbor, orders.msgpack, orders.json   what they are; these files may be empty
//   keys/orders.avsc, …                        the same for the keys
//   ids/17.avsc, ids/17.desc                   records that begin with the number 17 of a schema
//                                              registry: a zero byte, and the number in four
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "base/schema_tag.h"
#include "decoding/protobuf_schema.h"

namespace cairn::decoding {

class RecordFormat;
class SchemaRegistry;

struct SchemaSources {
  std::string folder = {};                        // "": none
  std::shared_ptr<SchemaRegistry> registry = {};  // null: none. Decoders share its cache
  // Gets each decoded key or value that has a note, on the decoding thread. May be empty.
  std::function<void(const DecodedRecord&)> on_note = {};
  // A record that cannot be decoded gets no note, as if it had no schema, unless the registry
  // is unreachable.
  bool hides_failures = false;
};

// Thread-safe. The constructor reads the topic's files. A file in ids/ is read when a record names
// it, and takes precedence over the registry. Decoding may block for both.
class RecordDecoder {
 public:
  // Blocks for the disk. The fault of a file is reported with
  // each record.
  RecordDecoder(SchemaSources sources, const std::string& topic);
  ~RecordDecoder();

  // False if no key or value can be decoded, whatever it holds.
  bool may_decode() const {
    return key_ != nullptr || value_ != nullptr || has_ids_ || sources_.registry != nullptr;
  }

  // Both json and note are empty when there is no schema.
  DecodedRecord Key(std::string_view bytes) const { return Decode(Part::kKey, bytes); }
  DecodedRecord Value(std::string_view bytes) const { return Decode(Part::kValue, bytes); }
  // The same for a whole record, whose headers may name the schemas.
  template <typename Record>
  DecodedRecord KeyOf(const Record& record) const {
    return record.key ? Decode(Part::kKey, *record.key, LastHeader(record, base::kKeySchemaHeader))
                      : DecodedRecord();
  }
  template <typename Record>
  DecodedRecord ValueOf(const Record& record) const {
    return record.value
               ? Decode(Part::kValue, *record.value, LastHeader(record, base::kValueSchemaHeader))
               : DecodedRecord();
  }

  // Fetches the schema that the key or value names, for callers that must not mistake an outage for
  // a record without a schema. OK also if there is no such schema, or it is invalid. Errors:
  // UNAVAILABLE; those of a registry that refuses this client.
  template <typename Record>
  absl::Status FetchKeySchema(const Record& record) const {
    if (!record.key) return absl::OkStatus();
    return FetchSchema(Part::kKey, *record.key, LastHeader(record, base::kKeySchemaHeader));
  }
  template <typename Record>
  absl::Status FetchValueSchema(const Record& record) const {
    if (!record.value) return absl::OkStatus();
    return FetchSchema(Part::kValue, *record.value, LastHeader(record, base::kValueSchemaHeader));
  }

  // Why a key or value that has a schema, or names one, has no JSON in `decoded`. Empty if it has
  // JSON, or no schema.
  template <typename Record>
  static std::string KeyFailure(const Record& record, const DecodedRecord& decoded) {
    if (!record.key) return "";
    return Failure(*record.key, LastHeader(record, base::kKeySchemaHeader), decoded);
  }
  template <typename Record>
  static std::string ValueFailure(const Record& record, const DecodedRecord& decoded) {
    if (!record.value) return "";
    return Failure(*record.value, LastHeader(record, base::kValueSchemaHeader), decoded);
  }
  // True if the key has the size of a 64-bit integer or a UUID, and begins like a schema ID, as
  // many of those do. If it cannot be decoded, it has no text or fields.
  template <typename Record>
  static bool MayHaveBinaryKey(const Record& record) {
    if (!record.key || base::SchemaTag::Read(*record.key).empty()) return false;
    return record.key->size() == sizeof(int64_t) || record.key->size() == 2 * sizeof(int64_t);
  }

 private:
  enum class Part : uint8_t { kKey, kValue };

  template <typename Record>
  static std::string_view LastHeader(const Record& record, std::string_view name) {
    std::string_view value;
    for (const auto& header : record.headers) {
      if (header.name == name) value = header.value.value_or("");
    }
    return value;
  }

  static std::string Failure(std::string_view bytes, std::string_view header,
                             const DecodedRecord& decoded);

  const RecordFormat* FormatOf(Part part) const {
    return (part == Part::kKey ? key_ : value_).get();
  }
  absl::Status FetchSchema(Part part, std::string_view bytes, std::string_view header) const;
  DecodedRecord Decode(Part part, std::string_view bytes, std::string_view header = {}) const;
  // For a tag in a header, or a GUID as a prefix. nullopt: there is none, or no such schema.
  std::optional<DecodedRecord> DecodeWithTag(Part part, std::string_view header,
                                             std::string_view bytes) const;
  DecodedRecord DecodeWithId(Part part, uint32_t id, std::string_view bytes) const;
  // nullptr: there is no such file, and no registry. Errors: as SchemaRegistry::Find.
  absl::StatusOr<std::shared_ptr<const RecordFormat>> Registered(Part part,
                                                                 const base::SchemaTag& tag) const;

  const SchemaSources sources_;
  std::unique_ptr<RecordFormat> key_;  // null: no file gives its format
  std::unique_ptr<RecordFormat> value_;
  bool has_ids_ = false;
  mutable base::Mutex mutex_;
  mutable std::map<uint32_t, std::shared_ptr<const RecordFormat>> registered_
      CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::decoding
