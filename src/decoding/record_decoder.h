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
  // A record that cannot be decoded gets no note, as if it had no schema.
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
  DecodedRecord Key(std::string_view bytes) const { return Decode(key_.get(), bytes); }
  DecodedRecord Value(std::string_view bytes) const { return Decode(value_.get(), bytes); }
  // The same for a whole record, whose headers may name the schemas.
  template <typename Record>
  DecodedRecord KeyOf(const Record& record) const {
    return record.key ? Decode(key_.get(), *record.key, LastHeader(record, base::kKeySchemaHeader))
                      : DecodedRecord();
  }
  template <typename Record>
  DecodedRecord ValueOf(const Record& record) const {
    return record.value
               ? Decode(value_.get(), *record.value, LastHeader(record, base::kValueSchemaHeader))
               : DecodedRecord();
  }

 private:
  template <typename Record>
  static std::string_view LastHeader(const Record& record, std::string_view name) {
    std::string_view value;
    for (const auto& header : record.headers) {
      if (header.name == name) value = header.value.value_or("");
    }
    return value;
  }

  DecodedRecord Decode(const RecordFormat* format, std::string_view bytes,
                       std::string_view header = {}) const;
  // For a tag in a header, or a GUID as a prefix. nullopt: there is none, or no such schema.
  std::optional<DecodedRecord> DecodeWithTag(std::string_view header, std::string_view bytes) const;
  DecodedRecord DecodeWithId(uint32_t id, const RecordFormat* format, std::string_view bytes) const;
  // nullptr: there is no such file, and no registry. Errors: as SchemaRegistry::Find.
  absl::StatusOr<std::shared_ptr<const RecordFormat>> Registered(const base::SchemaTag& tag) const;

  const SchemaSources sources_;
  std::unique_ptr<RecordFormat> key_;  // null: no file gives its format
  std::unique_ptr<RecordFormat> value_;
  bool has_ids_ = false;
  mutable base::Mutex mutex_;
  mutable std::map<uint32_t, std::shared_ptr<const RecordFormat>> registered_
      CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::decoding
