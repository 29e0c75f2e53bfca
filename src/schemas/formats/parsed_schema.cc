#include "schemas/formats/parsed_schema.h"

#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/match.h"
#include "base/json.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/text_encoding.h"
#include "decoding/schema_json.h"
#include "schemas/formats/avro.h"
#include "schemas/formats/json_schema.h"
#include "schemas/formats/protobuf.h"

namespace cairn::schemas {
namespace {

constexpr std::array<std::string_view, 3> kTypeNames = {"AVRO", "PROTOBUF", "JSON"};

}  // namespace

std::string_view ToString(SchemaType type) { return kTypeNames.at(static_cast<size_t>(type)); }

std::optional<SchemaType> ParseSchemaType(std::string_view name) {
  for (size_t i = 0; i < kTypeNames.size(); ++i) {
    if (absl::EqualsIgnoreCase(base::AbslView(name), base::AbslView(kTypeNames[i]))) {
      return static_cast<SchemaType>(i);
    }
  }
  return std::nullopt;
}

Budget Budget::ForValue(size_t bytes) {
  constexpr int64_t kStepsPerByte = 4;
  Budget budget;
  budget.left_ += kStepsPerByte * static_cast<int64_t>(bytes);
  return budget;
}

absl::Status Budget::Spend(size_t steps, size_t depth) {
  left_ = depth > kMaxDepth ? -1 : left_ - static_cast<int64_t>(steps);
  if (left_ >= 0) return absl::OkStatus();
  return absl::ResourceExhaustedError(base::StrCat("the schemas are too complex to compare within ",
                                                   kSteps, " steps and ", kMaxDepth, " levels"));
}

Parsed ParseSchema(SchemaType type, std::string text, const std::vector<NamedSchema>& references) {
  CAIRN_ASSIGN_OR_RETURN(const std::string plain, base::DecodeText(std::move(text)));
  if (plain.size() > kMaxSchemaTextBytes) {
    return absl::InvalidArgumentError(base::StrCat(
        decoding::TextPosition(plain, kMaxSchemaTextBytes), ": the schema exceeds the limit of ",
        kMaxSchemaTextBytes, " bytes; it has ", plain.size()));
  }
  if (base::Trim(plain).empty()) return absl::InvalidArgumentError("the schema is empty");
  Parsed parsed = type == SchemaType::kAvro       ? ParseAvro(plain, references)
                  : type == SchemaType::kProtobuf ? ParseProtobuf(plain, references)
                                                  : ParseJsonSchema(plain, references);
  if (!parsed.ok() || (*parsed)->text.size() <= kMaxSchemaTextBytes) return parsed;
  return absl::InvalidArgumentError(base::StrCat(
      "the stored form of the schema exceeds the limit of ", kMaxSchemaTextBytes, " bytes"));
}

absl::StatusOr<std::string> EncodeRecord(const ParsedSchema& schema, int32_t id,
                                         std::string_view json, std::string_view message,
                                         std::string_view branches) {
  CAIRN_RETURN_IF_ERROR(decoding::CheckSchemaJson(json));
  std::string out(1, '\0');
  for (const int shift : {24, 16, 8, 0}) out += static_cast<char>(id >> shift);
  Budget budget = Budget::ForValue(json.size());
  const absl::Status encoded =
      schema.Encode({base::ParseJson(json), json, message, branches}, budget, out);
  if (budget.left() < 0)
    return absl::InvalidArgumentError("it is too complex to encode with this schema");
  if (encoded.ok()) return out;
  const std::string_view why = base::StdView(encoded.message());
  return absl::InvalidArgumentError((why.starts_with('/') ? "field " : "") + base::Printable(why));
}

std::string Quoted(std::string_view text) {
  constexpr size_t kShownBytes = 255;
  return base::StrCat("'", base::Printable(text.substr(0, kShownBytes)),
                      text.size() > kShownBytes ? "...'" : "'");
}

}  // namespace cairn::schemas
