// What a message of Kafka's protocol says of its fields, and the types they have beside the plain
// ones.
//
// A message is a struct that lists its fields once, for visitors:
//
//   struct HeartbeatRequest {
//     std::string_view group;                    // borrowed from the frame it was read from
//     int32_t generation = -1;                   // the default is what a version without it means
//     std::optional<std::string_view> instance;  // may be null
//
//     static void Fields(auto& self, auto& v) {
//       v("group", self.group);
//       v("generation", self.generation);
//       v("instance", self.instance, Since(3));
//     }
//   };
//
// Reader (bytes to struct), Writer (struct to bytes) and Describer (struct to text) are the
// visitors. The member's type is the type on the wire: integers are big-endian, std::string_view is
// a text (std::string the same, not borrowed), Bytes an octet string, a vector an array, a struct
// its fields in order; std::optional may be null, a struct in flexible versions only.
#pragma once

#include <concepts>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <type_traits>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "log/entry.h"

namespace cairn::kafka {

// In which versions of its message a field is there, and how.
struct FieldRule {
  int16_t since = 0;
  int16_t until = std::numeric_limits<int16_t>::max();  // the last version that has it
  int16_t nullable_since = 0;                           // before, a null is an error
  int16_t tag = -1;                                     // of Tagged fields: their number

  constexpr bool In(int16_t version) const { return version >= since && version <= until; }
  constexpr FieldRule Until(int16_t version) const {
    FieldRule rule = *this;
    rule.until = version;
    return rule;
  }
  constexpr FieldRule Nullable(int16_t version) const {
    FieldRule rule = *this;
    rule.nullable_since = version;
    return rule;
  }
  constexpr FieldRule Tag(int16_t number) const {
    FieldRule rule = *this;
    rule.tag = number;
    return rule;
  }
};
constexpr FieldRule Since(int16_t version) { return {.since = version}; }
constexpr FieldRule Until(int16_t version) { return FieldRule().Until(version); }
constexpr FieldRule Nullable(int16_t version) { return FieldRule().Nullable(version); }

// An octet string; borrowed like a text.
struct Bytes {
  std::string_view view;

  friend bool operator==(const Bytes&, const Bytes&) = default;
};

// Record batches: as they were received, or entries of a log, which are written without copying
// their bodies.
struct Batches {
  std::string_view received;
  std::vector<log::Entry> entries;
};

// A field that travels among the tags behind its struct, with a number, when it has a value.
template <typename T>
class Tagged : public std::optional<T> {
 public:
  using std::optional<T>::optional;
  using std::optional<T>::operator=;
};

// An array of mostly one element, which then takes no allocation.
template <typename T>
using FewOf = absl::InlinedVector<T, 1>;

template <typename T>
inline constexpr bool kIsOptional = false;
template <typename T>
inline constexpr bool kIsOptional<std::optional<T>> = true;

template <typename T>
inline constexpr bool kIsTagged = false;
template <typename T>
inline constexpr bool kIsTagged<Tagged<T>> = true;

template <typename T>
inline constexpr bool kIsArray = false;
template <typename T>
inline constexpr bool kIsArray<std::vector<T>> = true;
template <typename T>
inline constexpr bool kIsArray<FewOf<T>> = true;

// A struct with fields of its own.
template <typename T>
concept Fielded = std::is_class_v<T> && requires(T& value) {
  T::template Fields<T, int>;
};

}  // namespace cairn::kafka
