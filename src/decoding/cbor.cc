#include <cmath>
#include <cstring>
#include <limits>
#include <optional>
#include <string>

#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/self_described.h"
#include "decoding/value_text.h"

namespace cairn::decoding {
namespace {

// The upper three bits of an item's first byte.
enum CborMajor : uint8_t {
  kCborUnsigned,
  kCborNegative,
  kCborBytes,
  kCborText,
  kCborArray,
  kCborMap,
  kCborTag,
  kCborSimple
};

constexpr uint8_t kBreak = 0xff;  // ends an item of indefinite length

struct CborHead {
  CborMajor major;
  uint8_t info;                      // the lower five bits
  std::optional<uint64_t> argument;  // nullopt: indefinite length
};

absl::StatusOr<CborHead> ReadCborHead(ByteReader& bytes) {
  CAIRN_ASSIGN_OR_RETURN(const uint64_t first, bytes.BigEndian(1));
  CborHead head{.major = static_cast<CborMajor>(first >> 5),
                .info = static_cast<uint8_t>(first & 31),
                .argument = first & 31};
  if (head.info >= 24 && head.info <= 27) {
    CAIRN_ASSIGN_OR_RETURN(head.argument, bytes.BigEndian(size_t{1} << (head.info - 24)));
  } else if (head.info == 31 && head.major >= kCborBytes && head.major <= kCborMap) {
    head.argument = std::nullopt;
  } else if (head.info > 27) {
    return absl::InvalidArgumentError("it is not valid CBOR");
  }
  return head;
}

// IEEE 754, binary16 (RFC 8949, appendix D).
double HalfOf(uint64_t bits) {
  const auto exponent = static_cast<int>(bits >> 10 & 31);
  const auto mantissa = static_cast<double>(bits & 1023);
  const double value = exponent == 0    ? std::ldexp(mantissa, -24)
                       : exponent != 31 ? std::ldexp(mantissa + 1024, exponent - 25)
                       : mantissa == 0  ? std::numeric_limits<double>::infinity()
                                        : std::numeric_limits<double>::quiet_NaN();
  return (bits & 0x8000) != 0 ? -value : value;
}

absl::Status WriteCborSimple(const CborHead& head, JsonText& out) {
  switch (head.info) {
    case 20:
    case 21:
      return out.Bool(head.info == 21);
    case 22:  // null
    case 23:  // undefined
      return out.Null();
    case 25:
      return out.Real(HalfOf(*head.argument));
    case 26: {
      const auto bits = static_cast<uint32_t>(*head.argument);
      float value = 0;
      std::memcpy(&value, &bits, sizeof(value));
      return out.Real(value);
    }
    case 27: {
      double value = 0;
      std::memcpy(&value, &*head.argument, sizeof(value));
      return out.Real(value);
    }
    default:  // unassigned simple values
      return out.Wrap("simple", [&] { return out.Unsigned(*head.argument); });
  }
}

// Reads a string with a length, or in pieces up to a break.
absl::StatusOr<std::string> ReadCborString(const CborHead& head, ByteReader& bytes) {
  std::string text;
  if (head.argument) {
    CAIRN_ASSIGN_OR_RETURN(text, bytes.Take(*head.argument));
    return text;
  }
  while (!bytes.empty() && bytes.Peek() != kBreak) {
    CAIRN_ASSIGN_OR_RETURN(const CborHead piece, ReadCborHead(bytes));
    if (piece.major != head.major || !piece.argument) {
      return absl::InvalidArgumentError("it is not valid CBOR");
    }
    CAIRN_ASSIGN_OR_RETURN(const std::string_view part, bytes.Take(*piece.argument));
    text += part;
  }
  CAIRN_RETURN_IF_ERROR(bytes.Take(1).status());
  return text;
}

absl::Status WriteCborKey(ByteReader& bytes, JsonText& out) {
  JsonText key;
  const auto major = static_cast<CborMajor>(bytes.empty() ? 0 : bytes.Peek() >> 5);
  if (major == kCborArray || major == kCborMap || major == kCborTag) {
    return absl::InvalidArgumentError("it contains a key that is neither a string nor a number");
  }
  CAIRN_RETURN_IF_ERROR(DecodeCbor(bytes, key));
  return out.KeyOf(key);
}

// From IANA's registry of CBOR tags.
enum CborTag : uint16_t {
  kTagTimeText = 0,
  kTagEpochTime = 1,
  kTagBignum = 2,
  kTagNegativeBignum = 3,
  kTagStringReference = 25,
  kTagStringTable = 256,
  kTagSelfDescribed = 55799,
};

// Reads the number after the tag for epoch times. nullopt: it is no such time, and nothing is read.
std::optional<std::string> TakeCborTime(ByteReader& bytes) {
  const auto major = static_cast<CborMajor>(bytes.empty() ? kCborTag : bytes.Peek() >> 5);
  if (major != kCborUnsigned && major != kCborNegative && major != kCborSimple) return std::nullopt;
  ByteReader rest = bytes;
  JsonText number;
  absl::Duration since;
  // The digits are parsed, because the binary fraction of 0.1 s is not exact.
  if (!DecodeCbor(rest, number).ok() || !absl::ParseDuration(number.text() + "s", &since)) {
    return std::nullopt;
  }
  std::optional<std::string> text = TimeText(since, TimeForm::kUtc);
  if (text) bytes = rest;
  return text;
}

absl::Status WriteCborTagged(uint64_t tag, ByteReader& bytes, JsonText& out) {
  if (tag == kTagStringReference) {
    return absl::InvalidArgumentError(
        "it uses CBOR string references (tag 25), which are not supported");
  }
  if (const auto time = tag == kTagEpochTime ? TakeCborTime(bytes) : std::nullopt)
    return out.Text(*time);
  if ((tag == kTagBignum || tag == kTagNegativeBignum) && !bytes.empty() &&
      bytes.Peek() >> 5 == kCborBytes) {
    CAIRN_ASSIGN_OR_RETURN(const CborHead head, ReadCborHead(bytes));
    CAIRN_ASSIGN_OR_RETURN(const std::string magnitude, ReadCborString(head, bytes));
    const bool negative = tag == kTagNegativeBignum;
    CAIRN_ASSIGN_OR_RETURN(const std::string digits, DigitsOf(magnitude, negative ? 1 : 0));
    // As a string, because most JSON parsers would round it.
    return out.Text(negative ? "-" + digits : digits);
  }
  CAIRN_RETURN_IF_ERROR(out.Begin('{'));
  CAIRN_RETURN_IF_ERROR(out.Key("tag"));
  CAIRN_RETURN_IF_ERROR(out.Unsigned(tag));
  CAIRN_RETURN_IF_ERROR(out.Key("value"));
  CAIRN_RETURN_IF_ERROR(DecodeCbor(bytes, out));
  out.End();
  return absl::OkStatus();
}

}  // namespace

absl::Status DecodeCbor(ByteReader& bytes, JsonText& out) {
  CAIRN_ASSIGN_OR_RETURN(CborHead head, ReadCborHead(bytes));
  while (head.major == kCborTag) {
    const uint64_t tag = *head.argument;
    // These add nothing to the meaning of their value.
    if (tag != kTagTimeText && tag != kTagStringTable && tag != kTagSelfDescribed) {
      return WriteCborTagged(tag, bytes, out);
    }
    CAIRN_ASSIGN_OR_RETURN(head, ReadCborHead(bytes));
  }
  switch (head.major) {
    case kCborUnsigned:
      return out.Unsigned(*head.argument);
    case kCborNegative:
      // The smallest negative number needs 65 bits.
      if (*head.argument == std::numeric_limits<uint64_t>::max()) {
        return out.Literal("-18446744073709551616");
      }
      return out.Literal(base::StrCat("-", *head.argument + 1));
    case kCborBytes:
    case kCborText: {
      CAIRN_ASSIGN_OR_RETURN(const std::string text, ReadCborString(head, bytes));
      return head.major == kCborText ? out.Text(text) : out.Bytes(text);
    }
    case kCborArray:
    case kCborMap:
      break;
    default:
      return WriteCborSimple(head, out);
  }
  CAIRN_RETURN_IF_ERROR(out.Begin(head.major == kCborMap ? '{' : '['));
  for (uint64_t i = 0; head.argument ? i < *head.argument : bytes.empty() || bytes.Peek() != kBreak;
       ++i) {
    if (head.major == kCborMap) CAIRN_RETURN_IF_ERROR(WriteCborKey(bytes, out));
    CAIRN_RETURN_IF_ERROR(DecodeCbor(bytes, out));
  }
  if (!head.argument) CAIRN_RETURN_IF_ERROR(bytes.Take(1).status());
  out.End();
  return absl::OkStatus();
}

}  // namespace cairn::decoding
