// Numbers, sizes, rates and durations on the command line.
//
// CLI11 reads them as C does: "010" is 8, and what is beyond 64 bits becomes the largest number.
// People write leading zeros so that names sort, as `seq -w` does, and mean ten.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <limits>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/quantity.h"

namespace cairn::apps {

// Takes the spaces around `text` and its leading zeros away, so that CLI11 reads it in tens. "0x1f"
// stays as it is. Returns what is wrong with it, or "": the text is no whole number, or not in
// [least, most].
std::string ReadAsDecimal(std::string& text, int64_t least, uint64_t most);

// Lets an option take a unit (base/quantity.h), and requires one for a small retention.
enum class Fractions : uint8_t { kRejected, kAllowed };
CLI::Option* AcceptUnits(CLI::Option* option, const base::QuantityUnit& unit,
                         Fractions fractions = Fractions::kAllowed);

// What an option holds: the number itself, or that of an optional or of a list.
template <typename Value>
struct NumberOf : CLI::detail::wrapped_type<Value, Value> {};
template <typename Value>
struct NumberOf<std::vector<Value>> {
  using type = Value;
};

// As CLI::App::add_option, for whole numbers. Every number of the command line is added so.
template <typename Number>
CLI::Option* AddNumber(CLI::App& command, const std::string& name, Number& value,
                       const std::string& help = "") {
  using Plain = typename NumberOf<Number>::type;
  static_assert(std::is_integral_v<Plain>);
  const auto read = [](std::string& text) {
    return ReadAsDecimal(text, static_cast<int64_t>(std::numeric_limits<Plain>::min()),
                         static_cast<uint64_t>(std::numeric_limits<Plain>::max()));
  };
  return command.add_option(name, value, help)->transform(CLI::Validator(read, ""));
}

// The same for a size, a rate or a duration.
template <typename Number>
CLI::Option* AddNumber(CLI::App& command, const std::string& name, Number& value,
                       const base::QuantityUnit& unit, const std::string& help) {
  // The transformation that is added last runs first.
  return AcceptUnits(AddNumber(command, name, value, help), unit, Fractions::kRejected)
      ->type_name(unit.kind == base::QuantityUnit::Kind::kDuration ? "MS" : "BYTES");
}

}  // namespace cairn::apps
