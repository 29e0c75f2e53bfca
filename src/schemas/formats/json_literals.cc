#include "schemas/formats/json_literals.h"

#include <re2/re2.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "base/json.h"
#include "schemas/formats/comparison.h"
#include "schemas/formats/parsed_schema.h"

namespace cairn::schemas {

std::optional<DecimalNumber> DecimalNumber::Parse(std::string_view text) {
  static const RE2* const form = new RE2(R"(([-+]?)(\d+)(?:\.(\d+))?(?:[eE]([-+]?\d+))?)");
  std::string sign;
  std::string digits;
  std::string fraction;
  std::string power;
  if (!RE2::FullMatch(std::string(text), *form, &sign, &digits, &fraction, &power))
    return std::nullopt;
  int32_t exponent = 0;
  if (!power.empty() && !absl::SimpleAtoi(power, &exponent)) return std::nullopt;

  DecimalNumber number{.is_negative = sign == "-", .digits = digits + fraction};
  number.digits.erase(0, number.digits.find_first_not_of('0'));
  if (number.digits.empty()) return number;

  const size_t significant = number.digits.find_last_not_of('0') + 1;
  number.exponent =
      exponent - std::ssize(fraction) + static_cast<int64_t>(number.digits.size() - significant);
  number.digits.resize(significant);
  return number;
}

// Follows the text through its parsed form.
class JsonLiterals::Reader final : public nlohmann::json::json_sax_t {
 public:
  Reader(const nlohmann::json& root, JsonLiterals& literals) : root_(root), literals_(literals) {}

  bool null() override { return Pass(); }
  bool boolean(bool /*value*/) override { return Pass(); }
  // Only -0 is a signed zero. Protobuf's parser keeps the sign only of a fraction.
  bool number_integer(number_integer_t value) override {
    return value == 0 ? Keep("-0.0") : Pass();
  }
  bool number_unsigned(number_unsigned_t /*value*/) override { return Pass(); }
  bool number_float(number_float_t /*value*/, const string_t& text) override { return Keep(text); }
  bool string(string_t& /*value*/) override { return Pass(); }
  bool binary(binary_t& /*value*/) override { return Pass(); }
  bool start_object(size_t /*size*/) override { return Enter(); }
  bool start_array(size_t /*size*/) override { return Enter(); }
  bool end_object() override { return Leave(); }
  bool end_array() override { return Leave(); }
  bool parse_error(size_t /*position*/, const std::string& /*token*/,
                   const nlohmann::json::exception& /*error*/) override {
    return false;
  }

  bool key(string_t& name) override {
    Level& level = levels_.back();
    level.name = name;
    if (level.names.insert(name).second) return true;
    fault_ = Incompatible("an object has the name ", Quoted(name), " twice");
    return false;
  }

  // Why the parser has stopped.
  const absl::Status& fault() const { return fault_; }

 private:
  struct Level {
    const nlohmann::json* parsed = nullptr;
    size_t next_index = 0;
    std::string name = {};  // of the current member
    std::set<std::string> names = {};
  };

  // The parsed form of the next value. It can be null or wrong only if a name is repeated later.
  const nlohmann::json* Next() {
    if (levels_.empty()) return &root_;
    Level& level = levels_.back();
    const size_t index = level.next_index;
    ++level.next_index;

    if (level.parsed == nullptr) return nullptr;
    if (level.parsed->is_array())
      return index < level.parsed->size() ? &(*level.parsed)[index] : nullptr;
    const auto member = level.parsed->find(level.name);
    return member == level.parsed->end() ? nullptr : &*member;
  }

  bool Pass() {
    Next();
    return true;
  }
  bool Keep(const std::string& text) {
    literals_.texts_[Next()] = text;
    return true;
  }
  bool Enter() {
    const nlohmann::json* const parsed = Next();
    levels_.push_back({.parsed = parsed});
    return true;
  }
  bool Leave() {
    levels_.pop_back();
    return true;
  }

  const nlohmann::json& root_;
  JsonLiterals& literals_;
  std::vector<Level> levels_;
  absl::Status fault_ = Incompatible("it is not valid JSON");
};

absl::StatusOr<JsonLiterals> JsonLiterals::Read(const nlohmann::json& root, std::string_view text) {
  JsonLiterals literals;
  Reader reader(root, literals);
  if (!nlohmann::json::sax_parse(text, &reader)) return reader.fault();
  return literals;
}

std::string JsonLiterals::TextOf(const nlohmann::json& number) const {
  const auto text = texts_.find(&number);
  return text == texts_.end() ? base::DumpJson(number) : text->second;
}

std::string JsonLiterals::Dump(const nlohmann::json& value) const {
  std::string out;
  Append(value, out);
  return out;
}

void JsonLiterals::Append(const nlohmann::json& value, std::string& out) const {
  if (!value.is_structured()) {
    out += TextOf(value);
    return;
  }

  out += value.is_object() ? '{' : '[';
  for (auto item = value.begin(); item != value.end(); ++item) {
    if (item != value.begin()) out += ',';
    if (value.is_object()) out += base::DumpJson(nlohmann::json(item.key())) + ":";
    Append(*item, out);
  }
  out += value.is_object() ? '}' : ']';
}

bool JsonLiterals::HasRoundedNumber() const {
  return std::ranges::any_of(texts_, [](const auto& one) {
    return DecimalNumber::Parse(one.second) != DecimalNumber::Parse(base::DumpJson(*one.first));
  });
}

}  // namespace cairn::schemas
