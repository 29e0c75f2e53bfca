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

}  // namespace cairn::schemas
