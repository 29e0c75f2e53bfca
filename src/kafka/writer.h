// Writer: a message's struct to its bytes. A visitor of fields.h.
#pragma once

#include <concepts>
#include <cstdint>
#include <cstring>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "base/check.h"
#include "base/strong_int.h"
#include "base/uuid.h"
#include "env/slice.h"
#include "kafka/big_endian.h"
#include "kafka/fields.h"
#include "kafka/record_batch.h"

namespace cairn::kafka {

// Thread-compatible. A null in a version that has none is written as an empty value.
class Writer {
 public:
  // Appends to `out`, which outlives it. `flexible` as for Reader.
  Writer(env::SliceBuffer& out, int16_t version, bool flexible)
      : out_(out), version_(version), flexible_(flexible) {}

  template <typename T>
  void WriteStruct(const T& value) {
    T::Fields(value, *this);
    if (flexible_) WriteTags(value);
  }

  // Called by Fields.
  template <typename T>
  void operator()(std::string_view /*name*/, const T& field, FieldRule rule = {}) {
    if (!rule.In(version_)) return;
    if constexpr (kIsTagged<T>) {
      // WriteTags has them.
    } else if constexpr (kIsOptional<T>) {
      if (field.has_value()) {
        if constexpr (Fielded<typename T::value_type>) Write(int8_t{1});
        Write(*field);
      } else if (version_ >= rule.nullable_since) {
        WriteNull<typename T::value_type>();
      } else {
        Write(typename T::value_type());
      }
    } else {
      Write(field);
    }
  }

 private:
  // Counts the tags that a struct has, then writes them.
  struct TagWriter {
    template <typename T>
    void operator()(std::string_view /*name*/, const T& field, FieldRule rule = {}) {
      if constexpr (kIsTagged<T>) {
        if (!rule.In(writer.version_) || !field.has_value()) return;
        ++count;
        if (!counted) return;
        env::SliceBuffer value;
        Writer(value, writer.version_, true).Write(*field);
        writer.WriteVarint(static_cast<uint32_t>(rule.tag));
        writer.WriteVarint(static_cast<uint32_t>(value.size_bytes()));
        for (const env::Slice& slice : value.Take()) writer.out_.Append(slice.view());
      }
    }
    Writer& writer;
    bool counted = false;
    uint32_t count = 0;
  };

  template <typename T>
  void WriteTags(const T& value) {
    TagWriter tags{*this};
    T::Fields(value, tags);
    WriteVarint(tags.count);
    if (tags.count == 0) return;
    tags.counted = true;
    T::Fields(value, tags);
  }

  template <std::integral T>
  void Write(T value) {
    StoreBigEndian(out_.Extend(sizeof(T)), value);
  }
  void Write(bool value) { Write(static_cast<int8_t>(value)); }
  template <typename T>
  requires std::is_enum_v<T>
  void Write(T value) { Write(static_cast<std::underlying_type_t<T>>(value)); }
  template <typename Tag, typename Rep>
  void Write(const base::StrongInt<Tag, Rep>& value) {
    Write(value.value());
  }
  void Write(const base::Uuid& value) {
    std::memcpy(out_.Extend(value.bytes().size()), value.bytes().data(), value.bytes().size());
  }
  void Write(std::string_view value) {
    // An error message may quote a text of the request that already had the largest length.
    if (!flexible_) value = value.substr(0, std::numeric_limits<int16_t>::max());
    WriteLength<int16_t>(value.size());
    out_.Append(value);
  }
  void Write(const std::string& value) { Write(std::string_view(value)); }
  void Write(const Bytes& value) {
    WriteLength<int32_t>(value.view.size());
    out_.Append(value.view);
  }
  void Write(const Batches& value) {
    size_t size = value.received.size();
    for (const log::Entry& entry : value.entries)
      size += kBatchHeaderBytes + entry.header.body_bytes;
    WriteLength<int32_t>(size);
    out_.Append(value.received);
    for (const log::Entry& entry : value.entries) {
      EncodeBatchHeader(entry.header, out_.Extend(kBatchHeaderBytes));
      out_.Append(entry.buffer, entry.body_position, entry.header.body_bytes);
    }
  }
  template <typename T>
  requires kIsArray<T>
  void Write(const T& value) {
    WriteLength<int32_t>(value.size());
    for (const auto& element : value) Write(element);
  }
  template <typename T>
  requires std::is_class_v<T> &&(!kIsArray<T>)void Write(const T& value) { WriteStruct(value); }

  template <typename T>
  void WriteNull() {
    if constexpr (Fielded<T>) return Write(int8_t{-1});
    if (flexible_) return WriteVarint(0);
    if constexpr (std::same_as<T, std::string_view>) {
      Write(int16_t{-1});
    } else {
      Write(int32_t{-1});
    }
  }

  template <typename Old>
  void WriteLength(size_t length) {
    const auto longest =
        flexible_ ? std::numeric_limits<int32_t>::max() : int32_t{std::numeric_limits<Old>::max()};
    CAIRN_CHECK(length <= static_cast<size_t>(longest),
                "whoever answers keeps within what the protocol can say");
    if (flexible_) return WriteVarint(static_cast<uint32_t>(length) + 1);
    Write(static_cast<Old>(length));
  }

  void WriteVarint(uint32_t value) {
    char bytes[5];
    size_t size = 0;
    while (value >= 0x80) {
      bytes[size++] = static_cast<char>(value | 0x80);
      value >>= 7;
    }
    bytes[size++] = static_cast<char>(value);
    out_.Append(std::string_view(bytes, size));
  }

  env::SliceBuffer& out_;
  const int16_t version_;
  const bool flexible_;
};

}  // namespace cairn::kafka
