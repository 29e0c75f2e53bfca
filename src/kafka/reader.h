// Reader: the bytes of a message to its struct. A visitor of fields.h.
//
// Every length is checked against the bytes that are there before anything is allocated, and all
// arrays of a message together have a limit. The first error ends the reading; the struct is then
// half filled.
#pragma once

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/status/status.h"
#include "base/strong_int.h"
#include "base/uuid.h"
#include "kafka/big_endian.h"
#include "kafka/fields.h"

namespace cairn::kafka {

// Elements in all arrays of one message. A client that follows 100,000 partitions sends as many.
inline constexpr size_t kMaxElements = 200'000;

// Thread-compatible. What it fills borrows from `bytes`.
class Reader {
 public:
  // `flexible`: lengths are varints, and structs end with tags.
  Reader(std::string_view bytes, int16_t version, bool flexible, size_t max_elements = kMaxElements)
      : rest_(bytes), version_(version), flexible_(flexible), max_elements_(max_elements) {}

  // OK, or INVALID_ARGUMENT naming the field and what is wrong with it.
  const absl::Status& status() const { return status_; }
  // What follows what was read.
  std::string_view rest() const { return rest_; }

  template <typename T>
  void ReadStruct(T& value) {
    T::Fields(value, *this);
    if (flexible_) ReadTags(value);
  }

  // Called by Fields.
  template <typename T>
  void operator()(std::string_view name, T& field, FieldRule rule = {}) {
    if constexpr (!kIsTagged<T>) {
      if (!status_.ok() || !rule.In(version_)) return;
      if constexpr (kIsOptional<T>) {
        ReadNullable(field, version_ >= rule.nullable_since);
      } else {
        Read(field);
      }
      if (!status_.ok()) Name(name);
    }
  }

  // Skips the tags that end a header or a struct without known ones.
  void SkipTags() {
    struct None {
      static void Fields(None& /*self*/, TagFinder& /*v*/) {}
    } none;
    ReadTags(none);
  }

 private:
  // Finds the field with a tag's number among those of a struct.
  struct TagFinder {
    template <typename T>
    void operator()(std::string_view name, T& field, FieldRule rule = {}) {
      if constexpr (kIsTagged<T>) {
        if (rule.tag != number || !rule.In(reader.version_)) return;
        reader.Read(field.emplace());
        if (!reader.status_.ok()) reader.Name(name);
      }
    }
    Reader& reader;
    int64_t number;
  };

  template <typename T>
  void ReadTags(T& value) {
    int64_t number = -1;
    for (uint32_t count = ReadVarint("tags"); count > 0 && status_.ok(); --count) {
      const std::string_view bytes = TakeTag(number);
      if (!status_.ok()) return;
      const std::string_view behind = std::exchange(rest_, bytes);
      TagFinder finder{*this, number};
      T::Fields(value, finder);
      rest_ = behind;
    }
  }

  template <std::integral T>
  void Read(T& value) {
    const std::string_view bytes = Take(sizeof(T), "a number");
    if (!status_.ok()) return;
    value = LoadBigEndian<T>(bytes.data());
  }
  void Read(bool& value) {
    int8_t byte = 0;
    Read(byte);
    value = byte != 0;
  }
  template <typename T>
  requires std::is_enum_v<T>
  void Read(T& value) {
    std::underlying_type_t<T> number = 0;
    Read(number);
    value = static_cast<T>(number);
  }
  template <typename Tag, typename Rep>
  void Read(base::StrongInt<Tag, Rep>& value) {
    Rep number = 0;
    Read(number);
    value = base::StrongInt<Tag, Rep>(number);
  }
  void Read(base::Uuid& value) {
    const std::string_view bytes = Take(16, "a UUID");
    if (!status_.ok()) return;
    std::array<uint8_t, 16> octets;
    std::memcpy(octets.data(), bytes.data(), octets.size());
    value = base::Uuid(octets);
  }
  void Read(std::string_view& value) { ReadRequired(value); }
  void Read(std::string& value) {
    std::string_view text;
    Read(text);
    value = text;
  }
  void Read(Bytes& value) { ReadRequired(value); }
  void Read(Batches& value) { ReadRequired(value); }
  template <typename T>
  requires kIsArray<T>
  void Read(T& value) { ReadRequired(value); }
  template <typename T>
  requires std::is_class_v<T> &&(!kIsArray<T>)void Read(T& value) { ReadStruct(value); }

  template <typename T>
  void ReadRequired(T& value) {
    if (!ReadValue(value) && status_.ok()) Fail("null");
  }
  template <typename T>
  void ReadNullable(std::optional<T>& value, bool may_be_null) {
    if (!ReadValue(value.emplace())) {
      value.reset();
      if (!may_be_null && status_.ok()) Fail("null");
    }
  }

  // These are false for a null, and after an error.
  bool ReadValue(std::string_view& value) { return TakeSized(ReadLength<int16_t>(), value); }
  bool ReadValue(Bytes& value) { return TakeSized(ReadLength<int32_t>(), value.view); }
  bool ReadValue(Batches& value) { return TakeSized(ReadLength<int32_t>(), value.received); }
  template <Fielded T>
  bool ReadValue(T& value) {
    int8_t is_there = -1;
    Read(is_there);
    if (is_there < 0) return false;
    Read(value);
    return status_.ok();
  }
  template <typename T>
  requires kIsArray<T>
  bool ReadValue(T& value) {
    const int64_t count = ReadCount();
    if (count < 0) return false;
    value.resize(static_cast<size_t>(count));
    for (auto& element : value) {
      Read(element);
      if (!status_.ok()) return false;
    }
    return true;
  }

  // The bytes of the next tag. `number` is that of the tag before, and becomes that of this tag.
  std::string_view TakeTag(int64_t& number);

  // The number of an array's elements. -1: null, or an error.
  int64_t ReadCount();

  // -1: null, or an error. `Old` is what the length is before the flexible versions.
  template <typename Old>
  int64_t ReadLength() {
    if (flexible_) return int64_t{ReadVarint("a length")} - 1;
    Old length = -1;
    Read(length);
    if (length < -1) {
      FailLength(length);
      return -1;
    }
    return length;
  }

  bool TakeSized(int64_t length, std::string_view& value) {
    if (length < 0) return false;
    value = Take(static_cast<uint64_t>(length), "a text");
    return status_.ok();
  }

  std::string_view Take(uint64_t size, std::string_view what) {
    if (size > rest_.size()) {
      FailShort(what, size);
      return {};
    }
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  // Unsigned, as protobuf's uint32. 0 after an error.
  uint32_t ReadVarint(std::string_view what);

  void Fail(std::string_view why);
  void FailLength(int64_t length);
  void FailShort(std::string_view what, uint64_t size);
  // Puts the name of a field, or of one around it, before the error.
  void Name(std::string_view field);

  std::string_view rest_;
  const int16_t version_;
  const bool flexible_;
  const size_t max_elements_;
  size_t elements_ = 0;
  bool named_ = false;
  absl::Status status_;
};

}  // namespace cairn::kafka
