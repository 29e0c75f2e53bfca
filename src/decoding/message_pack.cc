#include <cstring>
#include <optional>
#include <string>

#include "base/status_macros.h"
#include "decoding/self_described.h"
#include "decoding/value_text.h"

namespace cairn::decoding {
namespace {

// The kind of an item, regardless of its encoded size.
enum class PackKind {
  kNil,
  kFalse,
  kTrue,
  kUnsigned,
  kSigned,
  kFloat,
  kDouble,
  kText,
  kBytes,
  kExtension,
  kArray,
  kMap
};

struct PackItem {
  PackKind kind;
  uint64_t argument = 0;  // the number, or how many bytes, items or pairs follow
};

// For first bytes from 0xc0 to 0xdf: the kind of the item, and the size of its argument.
struct PackFormat {
  PackKind kind;
  size_t argument_bytes;
  uint64_t argument = 0;  // used when no argument follows
};
constexpr PackFormat kPackFormats[] = {
    {PackKind::kNil, 0},           {PackKind::kNil, 0},          {PackKind::kFalse, 0},
    {PackKind::kTrue, 0},          {PackKind::kBytes, 1},        {PackKind::kBytes, 2},
    {PackKind::kBytes, 4},         {PackKind::kExtension, 1},    {PackKind::kExtension, 2},
    {PackKind::kExtension, 4},     {PackKind::kFloat, 4},        {PackKind::kDouble, 8},
    {PackKind::kUnsigned, 1},      {PackKind::kUnsigned, 2},     {PackKind::kUnsigned, 4},
    {PackKind::kUnsigned, 8},      {PackKind::kSigned, 1},       {PackKind::kSigned, 2},
    {PackKind::kSigned, 4},        {PackKind::kSigned, 8},       {PackKind::kExtension, 0, 1},
    {PackKind::kExtension, 0, 2},  {PackKind::kExtension, 0, 4}, {PackKind::kExtension, 0, 8},
    {PackKind::kExtension, 0, 16}, {PackKind::kText, 1},         {PackKind::kText, 2},
    {PackKind::kText, 4},          {PackKind::kArray, 2},        {PackKind::kArray, 4},
    {PackKind::kMap, 2},           {PackKind::kMap, 4}};
static_assert(sizeof(kPackFormats) / sizeof(PackFormat) == 32);

constexpr uint8_t kNeverUsed = 0xc1;

absl::StatusOr<PackItem> ReadPackItem(ByteReader& bytes) {
  CAIRN_ASSIGN_OR_RETURN(const uint64_t first, bytes.BigEndian(1));
  if (first < 0x80) return PackItem{PackKind::kUnsigned, first};
  if (first < 0x90) return PackItem{PackKind::kMap, first & 15};
  if (first < 0xa0) return PackItem{PackKind::kArray, first & 15};
  if (first < 0xc0) return PackItem{PackKind::kText, first & 31};
  if (first >= 0xe0) return PackItem{PackKind::kSigned, first | ~uint64_t{0xff}};
  if (first == kNeverUsed) return absl::InvalidArgumentError("it is not valid MessagePack");
  const PackFormat& format = kPackFormats[first - 0xc0];
  PackItem item{format.kind, format.argument};
  if (format.argument_bytes == 0) return item;
  CAIRN_ASSIGN_OR_RETURN(item.argument, bytes.BigEndian(format.argument_bytes));
  const size_t above = 64 - 8 * format.argument_bytes;
  if (item.kind == PackKind::kSigned) {
    item.argument = static_cast<uint64_t>(static_cast<int64_t>(item.argument << above) >> above);
  }
  return item;
}

absl::Status WritePackReal(const PackItem& item, JsonText& out) {
  if (item.kind == PackKind::kFloat) {
    const auto bits = static_cast<uint32_t>(item.argument);
    float value = 0;
    std::memcpy(&value, &bits, sizeof(value));
    return out.Real(value);
  }
  double value = 0;
  std::memcpy(&value, &item.argument, sizeof(value));
  return out.Real(value);
}

// The timestamp extension has 32 bits of seconds; 30 of nanoseconds and 34 of seconds; or 32
// and 64.
std::optional<std::string> PackTimeText(std::string_view content) {
  if (content.size() != 4 && content.size() != 8 && content.size() != 12) return std::nullopt;
  ByteReader reader(content);
  uint64_t nanoseconds = content.size() == 12 ? *reader.BigEndian(4) : 0;
  uint64_t seconds = *reader.BigEndian(reader.size());
  if (content.size() == 8) {
    nanoseconds = seconds >> 34;
    seconds &= (uint64_t{1} << 34) - 1;
  }
  if (nanoseconds > 999'999'999) return std::nullopt;
  return TimeText(absl::Seconds(static_cast<int64_t>(seconds)) +
                      absl::Nanoseconds(static_cast<int64_t>(nanoseconds)),
                  TimeForm::kUtc);
}

absl::Status WriteExtension(const PackItem& item, ByteReader& bytes, JsonText& out) {
  CAIRN_ASSIGN_OR_RETURN(const uint64_t type, bytes.BigEndian(1));
  CAIRN_ASSIGN_OR_RETURN(const std::string_view content, bytes.Take(item.argument));
  if (const auto time = type == 0xff ? PackTimeText(content) : std::nullopt) return out.Text(*time);
  CAIRN_RETURN_IF_ERROR(out.Begin('{'));
  CAIRN_RETURN_IF_ERROR(out.Key("type"));
  CAIRN_RETURN_IF_ERROR(out.Integer(static_cast<int8_t>(type)));
  CAIRN_RETURN_IF_ERROR(out.Key("bytes"));
  CAIRN_RETURN_IF_ERROR(out.Bytes(content));
  out.End();
  return absl::OkStatus();
}

// Writes any item except lists, maps and extensions.
absl::Status WritePackScalar(const PackItem& item, ByteReader& bytes, JsonText& out) {
  switch (item.kind) {
    case PackKind::kNil:
      return out.Null();
    case PackKind::kFalse:
    case PackKind::kTrue:
      return out.Bool(item.kind == PackKind::kTrue);
    case PackKind::kUnsigned:
      return out.Unsigned(item.argument);
    case PackKind::kSigned:
      return out.Integer(static_cast<int64_t>(item.argument));
    case PackKind::kFloat:
    case PackKind::kDouble:
      return WritePackReal(item, out);
    case PackKind::kText:
    case PackKind::kBytes: {
      CAIRN_ASSIGN_OR_RETURN(const std::string_view text, bytes.Take(item.argument));
      return item.kind == PackKind::kText ? out.Text(text) : out.Bytes(text);
    }
    default:
      return absl::InvalidArgumentError("it contains a key that is neither a string nor a number");
  }
}

absl::Status WritePackKey(ByteReader& bytes, JsonText& out) {
  JsonText key;
  CAIRN_ASSIGN_OR_RETURN(const PackItem item, ReadPackItem(bytes));
  CAIRN_RETURN_IF_ERROR(WritePackScalar(item, bytes, key));
  return out.KeyOf(key);
}

}  // namespace

absl::Status DecodeMessagePack(ByteReader& bytes, JsonText& out) {
  CAIRN_ASSIGN_OR_RETURN(const PackItem item, ReadPackItem(bytes));
  if (item.kind == PackKind::kExtension) return WriteExtension(item, bytes, out);
  if (item.kind != PackKind::kArray && item.kind != PackKind::kMap)
    return WritePackScalar(item, bytes, out);
  CAIRN_RETURN_IF_ERROR(out.Begin(item.kind == PackKind::kMap ? '{' : '['));
  for (uint64_t i = 0; i < item.argument; ++i) {
    if (item.kind == PackKind::kMap) CAIRN_RETURN_IF_ERROR(WritePackKey(bytes, out));
    CAIRN_RETURN_IF_ERROR(DecodeMessagePack(bytes, out));
  }
  out.End();
  return absl::OkStatus();
}

}  // namespace cairn::decoding
