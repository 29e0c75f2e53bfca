// JsonLiterals: the numbers of a JSON text as they are written. The parser rounds them to doubles,
// which changes decimals and long integers. Immutable; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace cairn::schemas {

// The number `digits` * 10^`exponent`. Equal numbers have equal members, except for the sign of 0.
struct DecimalNumber {
  bool is_negative = false;
  std::string digits;  // without leading and trailing zeros; "" for 0
  int64_t exponent = 0;

  // Accepts the numbers of JSON, and a leading plus sign or zeros.
  static std::optional<DecimalNumber> Parse(std::string_view text);
  friend bool operator==(const DecimalNumber&, const DecimalNumber&) = default;
};

class JsonLiterals {
 public:
  // `root` is the parsed `text`, which decoding::CheckSchemaJson accepts. It outlives the result.
  // Errors: FAILED_PRECONDITION if an object has a name twice, because the parser drops a member.
  static absl::StatusOr<JsonLiterals> Read(const nlohmann::json& root, std::string_view text);

  // The text of a number. For one of another document, it is that of the parsed value.
  std::string TextOf(const nlohmann::json& number) const;
  // As base::DumpJson, with the numbers as written.
  std::string Dump(const nlohmann::json& value) const;
  // Whether base::DumpJson would print another number for one of them.
  bool HasRoundedNumber() const;

 private:
  class Reader;

  void Append(const nlohmann::json& value, std::string& out) const;

  std::map<const nlohmann::json*, std::string> texts_;  // of all but the plain integers
};

}  // namespace cairn::schemas
