// RecordEncoder: encodes the JSON keys and values of `cairn produce` with the registry's schemas.
// Thread-compatible.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "apps/schema/registry_client.h"
#include "cairn/record.h"

namespace cairn::apps {

struct SchemaChoice {
  std::string subject;  // SUBJECT or SUBJECT:VERSION; "": the data is stored as it is
  std::string message;  // of Protobuf; "": the first
};

class RecordEncoder {
 public:
  // Fetches the schemas. Blocking. Errors: those of the registry; FAILED_PRECONDITION for a schema
  // that cannot be parsed.
  static absl::StatusOr<RecordEncoder> Create(RegistryClient& registry, const SchemaChoice& key,
                                              const SchemaChoice& value);

  // The result is valid until the next call. An empty key or value becomes null, because that is
  // how `cairn consume` prints null. Errors: INVALID_ARGUMENT with the field.
  absl::StatusOr<Record> Encode(Record record);

 private:
  struct Part {
    std::unique_ptr<const schemas::ParsedSchema> schema;  // null: none
    int32_t id = 0;
    std::string name;  // of its version
    std::string message;
    std::string bytes;
  };

  static absl::StatusOr<Part> Fetch(RegistryClient& registry, const SchemaChoice& choice);
  absl::Status EncodePart(Part& part, std::optional<std::string_view>& data);

  Part key_;
  Part value_;
  std::vector<Header> headers_;
};

}  // namespace cairn::apps
