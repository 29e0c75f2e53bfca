// Reads the scalars of a record from JSON, for the encoders. Pure functions. Their errors are
// FAILED_PRECONDITION, and name what was expected.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "decoding/avro_schema.h"
#include "schemas/formats/json_literals.h"

namespace cairn::schemas {

absl::Status Expected(std::string_view what, const nlohmann::json& found);
// The same, with a number as it is written.
absl::Status Expected(std::string_view what, const nlohmann::json& found,
                      const JsonLiterals& literals);

// The digits of a whole number that fits into 64 bits, however it is written. Otherwise a text that
// is no such integer.
std::string IntegerText(const nlohmann::json& number, const JsonLiterals& literals);
// Errors: also if the number has a fraction.
absl::StatusOr<int64_t> ReadInteger(const nlohmann::json& value, const JsonLiterals& literals,
                                    int64_t least, int64_t most);
// A number, "NaN", "Infinity" or "-Infinity".
absl::StatusOr<double> ReadDouble(const nlohmann::json& value);
absl::StatusOr<float> ReadFloat(const nlohmann::json& value, const JsonLiterals& literals);
absl::StatusOr<std::string> ReadBase64(const nlohmann::json& value);
// The inverse of decoding::DecimalText, in the fewest bytes. It never rounds.
absl::StatusOr<std::string> ReadDecimal(const nlohmann::json& value, const JsonLiterals& literals,
                                        const decoding::AvroType& type);
// The inverse of decoding::TimeText, in the type's unit. `value` is a string.
absl::StatusOr<int64_t> ReadTime(const nlohmann::json& value, const decoding::AvroType::Time& time);

// The variable-length integer of Avro, and of Protobuf's message indexes.
void AppendZigZag(int64_t number, std::string& out);

}  // namespace cairn::schemas
