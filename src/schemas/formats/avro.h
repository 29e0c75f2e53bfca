// Avro schemas (https://avro.apache.org/docs/1.12.0/specification). Pure functions.
#pragma once

#include <string>
#include <vector>

#include "decoding/avro_schema.h"
#include "schemas/formats/parsed_schema.h"

namespace cairn::schemas {

// As ParseSchema. The stored text has resolved names and short forms, and its attributes in the
// order of Avro's Java library. An invalid name or default is a flaw.
Parsed ParseAvro(const std::string& text, const std::vector<NamedSchema>& references);

// As ParsedSchema::Accepts, by the specification's section "Schema Resolution".
absl::Status AvroAccepts(const decoding::AvroType& reader, const decoding::AvroType& writer,
                         Budget& budget);

// As ParsedSchema::Identity, for stored texts: the references, and then the schema. It is equal if
// Avro's Java library finds the schemas equal, and they have the same docs and aliases. So a type
// may be written out or referred to.
std::string AvroIdentity(const std::vector<std::string>& texts);

// As ParsedSchema::Encode. A missing field gets its default.
absl::Status EncodeAvro(const decoding::AvroType& type, const ParsedSchema::Value& value,
                        Budget& budget, std::string& out);

}  // namespace cairn::schemas
