// FieldPath: names a field of a JSON document in a search.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace cairn::console {

// Immutable.
class FieldPath {
 public:
  // Accepts "items.0.sku", and the notations of jq and JSONPath: ".items[0].sku", "$['id']".
  // "items[*]" and "items[]" select every item. Errors: INVALID_ARGUMENT for filters, slices,
  // negative indexes and recursive descent.
  static absl::StatusOr<FieldPath> Parse(std::string_view text);

  bool empty() const { return typed_.empty(); }

  // True if `accept` is true for any value that the path selects in `document`.
  using Accept = absl::FunctionRef<bool(const nlohmann::json&)>;
  bool AnyOf(const nlohmann::json& document, Accept accept) const;

 private:
  std::string typed_;  // tried first, because a name may contain "$" or brackets
  std::string dotted_;
};

}  // namespace cairn::console
