// JsonWriter and JsonReader: the visitors of the field lists of commands and metadata
// (json_rule.h). For the codecs in this folder only.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "cluster/plan/codec/json_rule.h"
#include "cluster/plan/codec_parts.h"
#include "cluster/plan/json_fields.h"

namespace cairn::cluster {

template <typename T>
concept StrongInteger = requires(T number) {
  { number.value() } -> std::integral;
};

// Adds the members that it visits to an object.
class JsonWriter {
 public:
  explicit JsonWriter(Json& object) : object_(object) {}

  template <typename T>
  static Json Object(const T& value) {
    Json object = Json::object();
    // Growing copies the members. This is enough for a partition, the most frequent object.
    object.get_ref<Json::object_t&>().reserve(4);
    JsonWriter writer(object);
    FieldList<T>::Fields(value, writer);
    return object;
  }

  // The value as a member would hold it.
  template <typename T>
  static Json Of(const T& value) {
    return Value(value, {});
  }

  template <typename T>
  void operator()(const char* key, const T& value, const JsonRule& rule = {}) {
    if (!rule.may_be_absent || !IsUnset(value, rule)) object_[key] = Value(value, rule);
  }
  template <typename T>
  void operator()(const char* key, const std::optional<T>& value, const JsonRule& rule = {}) {
    if (value) object_[key] = Value(*value, rule);
  }

 private:
  template <typename T>
  static bool IsUnset(const T& value, const JsonRule& rule) {
    if constexpr (std::integral<T>) {
      return static_cast<int64_t>(value) == rule.unset;
    } else if constexpr (std::is_enum_v<T>) {
      return static_cast<int64_t>(value) == 0;
    } else {
      return value == T();
    }
  }

  template <typename T>
  static Json Value(const T& value, const JsonRule& rule) {
    if constexpr (std::integral<T>) {
      return WriteInteger(static_cast<int64_t>(value), rule);
    } else if constexpr (StrongInteger<T>) {
      return Value(value.value(), rule);
    } else if constexpr (std::same_as<T, std::string>) {
      return ToJson(value, rule);
    } else if constexpr (HasOwnJson<T>) {
      return ToJson(value);
    } else if constexpr (requires { typename T::value_type; }) {
      Json list = Json::array();
      for (const auto& element : value) {
        Json json = Value(element, rule);
        if (rule.element_key == nullptr) {
          list.push_back(std::move(json));
        } else {
          list.emplace_back(Json::object())[rule.element_key] = std::move(json);
        }
      }
      return list;
    } else {
      return Object(value);
    }
  }

  Json& object_;
};

// Reads the members that it visits from an object. Errors go to the FieldReader.
class JsonReader {
 public:
  explicit JsonReader(FieldReader& object) : object_(object) {}

  // Reads all members of the object.
  template <typename T>
  static void Object(FieldReader object, T& value) {
    JsonReader reader(object);
    FieldList<T>::Fields(value, reader);
    object.Finish();
  }

  // Reads a list of at most `limit` objects.
  template <typename Row>
  static std::vector<Row> Rows(JsonMember member, size_t limit) {
    std::vector<Row> rows;
    JsonReader(member.object).Value(member.key, rows, field::List(limit));
    return rows;
  }

  template <typename T>
  void operator()(const char* key, T& value, const JsonRule& rule = {}) {
    if (!rule.may_be_absent || object_.Has(key)) Value(key, value, rule);
  }
  template <typename T>
  void operator()(const char* key, std::optional<T>& value, const JsonRule& rule = {}) {
    if (object_.Has(key)) Value(key, value.emplace(), rule);
  }

 private:
  template <typename T>
  void Value(const char* key, T& value, JsonRule rule) {
    if constexpr (std::integral<T>) {
      using Limits = std::numeric_limits<T>;
      rule.low = std::max(rule.low, static_cast<int64_t>(Limits::min()));
      if constexpr (sizeof(T) < sizeof(int64_t)) {
        rule.high = std::min(rule.high, static_cast<int64_t>(Limits::max()));
      }
      value = static_cast<T>(ReadInteger(object_, key, rule));
    } else if constexpr (StrongInteger<T>) {
      auto number = value.value();
      Value(key, number, RangeOf(value));
      value = T(number);
    } else if constexpr (std::same_as<T, std::string>) {
      FromJson({object_, key}, value, rule);
    } else if constexpr (HasOwnJson<T>) {
      FromJson({object_, key}, value);
    } else if constexpr (requires { typename T::value_type; }) {
      for (auto& [json, path] : object_.Array(key, rule.max_elements)) {
        Element(object_.Element(*json, std::move(path)), value.emplace_back(), rule);
      }
    } else {
      Object(object_.Object(key), value);
    }
  }

  template <typename T>
  static void Element(FieldReader object, T& value, const JsonRule& rule) {
    if constexpr (std::same_as<T, Offset>) {
      // Elsewhere an offset of 0 is left out, but a list has one for each partition.
      uint64_t offset = 0;
      Element(std::move(object), offset,
              field::Range(0, kMaxFirstOffset).List(rule.max_elements, rule.element_key));
      value = Offset(offset);
    } else if constexpr (std::integral<T> || StrongInteger<T> || HasOwnJson<T>) {
      JsonReader(object).Value(rule.element_key, value, rule);
      object.Finish();
    } else {
      Object(std::move(object), value);
    }
  }

  FieldReader& object_;
};

}  // namespace cairn::cluster
