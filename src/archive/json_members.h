// Parses the JSON documents of an archive. Internal to this directory.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "base/strings.h"
#include "base/uuid.h"

namespace cairn::archive {

using Json = nlohmann::ordered_json;

// Keeps the first error. After an error, all members read as zero or empty.
class MemberReader {
 public:
  // `what` is how errors name the object. Both outlive the reader.
  MemberReader(const Json& json, std::string_view what) : json_(json), what_(what) {}

  template <typename Number>
  Number Integer(const char* key) {
    const auto found = json_.find(key);
    if (found == json_.end() || !found->is_number_integer()) return Fail<Number>(key);
    if (found->is_number_unsigned()) {
      const auto value = found->template get<uint64_t>();
      if (!std::in_range<Number>(value)) return Fail<Number>(key);
      return static_cast<Number>(value);
    }
    const auto value = found->template get<int64_t>();
    if (!std::in_range<Number>(value)) return Fail<Number>(key);
    return static_cast<Number>(value);
  }
  template <typename Number>
  std::optional<Number> MaybeInteger(const char* key) {
    if (!json_.contains(key)) return std::nullopt;
    return Integer<Number>(key);
  }
  std::string Text(const char* key) {
    const auto found = json_.find(key);
    if (found == json_.end() || !found->is_string()) return Fail<std::string>(key);
    return found->get<std::string>();
  }
  base::Uuid Id(const char* key) {
    const auto id = base::Uuid::Parse(Text(key));
    return id.ok() ? *id : Fail<base::Uuid>(key);
  }
  // Records an error for `key` unless `fits`.
  void Expect(bool fits, const char* key) {
    if (!fits) Fail<int>(key);
  }
  absl::Status status() const {
    if (wrong_ == nullptr) return absl::OkStatus();
    return absl::DataLossError(base::StrCat(what_, ": '", wrong_, "' is missing or invalid"));
  }

 private:
  template <typename Value>
  Value Fail(const char* key) {
    if (wrong_ == nullptr) wrong_ = key;
    return Value{};
  }

  const Json& json_;
  const std::string_view what_;
  const char* wrong_ = nullptr;
};

}  // namespace cairn::archive
