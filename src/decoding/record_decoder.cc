#include "decoding/record_decoder.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/avro_schema.h"
#include "decoding/byte_reader.h"
#include "decoding/json_text.h"
#include "decoding/self_described.h"
#include "env/files.h"
#include "env/posix.h"

namespace cairn::decoding {
namespace {

constexpr uint64_t kMaxSchemaBytes = 8 << 20;  // a descriptor file includes its imports
// Limit of the registry schemas that one decoder loads. Each release of a producer adds one at
// most.
constexpr size_t kMaxRegistered = 1'000;
constexpr size_t kMaxMessagePath = 16;  // messages within messages

// Clients of a schema registry write a prefix before each record: 0, and the schema's id.
constexpr size_t kIdBytes = 5;
std::optional<uint32_t> RegisteredId(std::string_view bytes) {
  ByteReader reader(bytes);
  if (bytes.size() < kIdBytes || reader.Peek() != 0) return std::nullopt;
  return static_cast<uint32_t>(*reader.BigEndian(kIdBytes));
}

DecodedRecord Refused(const absl::Status& why) {
  return {.json = "", .note = std::string(base::StdView(why.message()))};
}

// Reads the message indexes that follow the schema's id in Protobuf records. A lone 0 stands for
// the first message.
absl::StatusOr<std::vector<int64_t>> ReadMessagePath(ByteReader& bytes) {
  CAIRN_ASSIGN_OR_RETURN(const int64_t count, bytes.ZigZag());
  if (count == 0) return std::vector<int64_t>{0};
  if (count < 0 || static_cast<uint64_t>(count) > kMaxMessagePath) {
    return absl::InvalidArgumentError("it does not identify its message type");
  }
  std::vector<int64_t> path;
  for (int64_t i = 0; i < count; ++i) {
    CAIRN_ASSIGN_OR_RETURN(path.emplace_back(), bytes.ZigZag());
  }
  return path;
}

}  // namespace

class RecordFormat {
 public:
  // Reads the one file among PATH.avsc, PATH.desc and so on. Returns nullptr if there is none.
  static std::unique_ptr<RecordFormat> Read(const std::string& path) {
    const auto disk = env::NewPosixFileSystem();
    for (const auto& [ending, kind] : kEndings) {
      const std::string name = base::StrCat(path, ending);
      absl::StatusOr<std::string> file = env::ReadFile(*disk, name, kMaxSchemaBytes);
      if (absl::IsNotFound(file.status())) continue;
      auto format = std::make_unique<RecordFormat>(kind);
      const absl::Status read = file.ok() ? format->Take(*file, *disk, path) : file.status();
      if (!read.ok()) format->error_ = base::StrCat(name, ": ", base::StdView(read.message()));
      return format;
    }
    return nullptr;
  }

  enum Kind { kAvro, kProtobuf, kCbor, kMessagePack, kJson };
  explicit RecordFormat(Kind kind) : kind_(kind) {}

  // `behind_id`: a registry's id preceded the bytes.
  DecodedRecord Decode(std::string_view bytes, bool behind_id) const {
    if (!error_.empty()) return {.json = "", .note = error_};
    if (kind_ == kProtobuf) return DecodeMessage(bytes, behind_id);
    if (kind_ == kJson) {
      if (nlohmann::json::accept(bytes)) return {.json = std::string(bytes), .note = ""};
      return {.json = "", .note = "it is not valid JSON"};
    }
    ByteReader reader(bytes);
    JsonText json;
    absl::Status status = kind_ == kAvro   ? avro_->Decode(reader, json)
                          : kind_ == kCbor ? DecodeCbor(reader, json)
                                           : DecodeMessagePack(reader, json);
    if (status.ok() && !reader.empty()) {
      status =
          absl::InvalidArgumentError(base::StrCat("it has ", reader.size(), " trailing bytes"));
    }
    if (!status.ok()) return Refused(status);
    return {.json = std::move(json).Take(), .note = ""};
  }

 private:
  static constexpr std::pair<std::string_view, Kind> kEndings[] = {{".avsc", kAvro},
                                                                   {".desc", kProtobuf},
                                                                   {".cbor", kCbor},
                                                                   {".msgpack", kMessagePack},
                                                                   {".json", kJson}};

  absl::Status Take(const std::string& file, env::FileSystem& disk, const std::string& path) {
    if (kind_ == kAvro) {
      CAIRN_ASSIGN_OR_RETURN(avro_, AvroSchema::Parse(file));
    } else if (kind_ == kProtobuf) {
      absl::StatusOr<std::string> message =
          env::ReadFile(disk, base::StrCat(path, ".message"), kMaxSchemaBytes);
      if (absl::IsNotFound(message.status())) message = std::string();
      CAIRN_RETURN_IF_ERROR(message.status());
      CAIRN_ASSIGN_OR_RETURN(ProtobufSchema schema,
                             ProtobufSchema::Parse(file, base::Trim(*message)));
      protobuf_.emplace(std::move(schema));
    }
    return absl::OkStatus();
  }

  DecodedRecord DecodeMessage(std::string_view bytes, bool behind_id) const {
    if (!behind_id) return protobuf_->Decode(bytes, {});
    ByteReader reader(bytes);
    const absl::StatusOr<std::vector<int64_t>> path = ReadMessagePath(reader);
    if (!path.ok()) return Refused(path.status());
    return protobuf_->Decode(bytes.substr(bytes.size() - reader.size()), *path);
  }

  const Kind kind_;
  std::string error_;  // the fault of its file
  std::optional<AvroSchema> avro_;
  std::optional<ProtobufSchema> protobuf_;
};

RecordDecoder::RecordDecoder(std::string folder, const std::string& topic)
    : folder_(std::move(folder)) {
  if (folder_.empty()) return;
  key_ = RecordFormat::Read(env::JoinPath(env::JoinPath(folder_, "keys"), topic));
  value_ = RecordFormat::Read(env::JoinPath(folder_, topic));
  has_ids_ = env::NewPosixFileSystem()->Stat(env::JoinPath(folder_, "ids")).ok();
}

RecordDecoder::~RecordDecoder() = default;

const RecordFormat* RecordDecoder::Registered(uint32_t id) const {
  const base::MutexLock lock(mutex_);
  const auto known = registered_.find(id);
  if (known != registered_.end()) return known->second.get();
  if (registered_.size() >= kMaxRegistered) return nullptr;
  auto format = RecordFormat::Read(env::JoinPath(env::JoinPath(folder_, "ids"), base::StrCat(id)));
  return registered_.emplace(id, std::move(format)).first->second.get();
}

DecodedRecord RecordDecoder::Decode(const RecordFormat* format, std::string_view bytes) const {
  if (!may_decode() || bytes.empty()) return {};
  const std::optional<uint32_t> id = RegisteredId(bytes);
  const RecordFormat* registered = id && has_ids_ ? Registered(*id) : nullptr;
  if (registered != nullptr) return registered->Decode(bytes.substr(kIdBytes), true);
  if (format == nullptr) return {};
  if (id) {
    DecodedRecord behind_id = format->Decode(bytes.substr(kIdBytes), true);
    if (!behind_id.json.empty()) {
      behind_id.note = base::StrCat("written with registry schema ", *id,
                                    ", and decoded with the topic's schema",
                                    behind_id.note.empty() ? "" : "; ", behind_id.note);
      return behind_id;
    }
  }
  return format->Decode(bytes, false);
}

}  // namespace cairn::decoding
