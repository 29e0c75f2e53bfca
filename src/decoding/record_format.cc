#include "decoding/record_format.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_format.h"
#include "base/bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/text_encoding.h"
#include "decoding/byte_reader.h"
#include "decoding/json_text.h"
#include "decoding/retyped_fields.h"
#include "decoding/self_described.h"
#include "env/files.h"
#include "env/posix.h"
#include "env/text_file.h"

namespace cairn::decoding {
namespace {

constexpr size_t kMaxMessagePath = 16;  // messages within messages
// Avro's single-object encoding: a marker, and the schema's fingerprint in eight bytes.
constexpr std::string_view kSingleObjectMarker = "\xc3\x01";
constexpr size_t kSingleObjectBytes = 10;

constexpr std::pair<std::string_view, RecordFormat::Kind> kSchemaEndings[] = {
    {".avsc", RecordFormat::Kind::kAvro},
    {".desc", RecordFormat::Kind::kProtobuf},
    {".cbor", RecordFormat::Kind::kCbor},
    {".msgpack", RecordFormat::Kind::kMessagePack},
    {".json", RecordFormat::Kind::kJson}};

DecodedRecord Refused(const absl::Status& why) {
  return {.json = "", .note = std::string(base::StdView(why.message()))};
}

// Reads the message indexes that follow the schema's ID in Protobuf records. A lone 0 stands for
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

std::unique_ptr<RecordFormat> RecordFormat::Read(const std::string& path) {
  const auto disk = env::NewPosixFileSystem();
  for (const auto& [ending, kind] : kSchemaEndings) {
    const std::string name = base::StrCat(path, ending);
    absl::StatusOr<std::string> file = env::ReadFile(*disk, name, kMaxSchemaBytes);
    if (absl::IsNotFound(file.status())) continue;
    auto format = std::make_unique<RecordFormat>(kind);
    const absl::Status read =
        file.ok() ? format->Load(*std::move(file), *disk, path) : file.status();
    if (!read.ok()) format->error_ = base::StrCat(name, ": ", base::StdView(read.message()));
    return format;
  }
  return nullptr;
}

absl::Status RecordFormat::Load(std::string file, env::FileSystem& disk, const std::string& path) {
  if (kind_ == Kind::kAvro) {
    CAIRN_ASSIGN_OR_RETURN(const std::string text, base::DecodeText(std::move(file)));
    CAIRN_ASSIGN_OR_RETURN(avro_, AvroSchema::Parse(text));
    fingerprint_ = avro_->Fingerprint();
  } else if (kind_ == Kind::kProtobuf) {
    absl::StatusOr<std::string> message =
        env::ReadTextFile(disk, base::StrCat(path, ".message"), kMaxSchemaBytes);
    if (absl::IsNotFound(message.status())) message = std::string();
    CAIRN_RETURN_IF_ERROR(message.status());
    CAIRN_ASSIGN_OR_RETURN(ProtobufSchema schema,
                           ProtobufSchema::Parse(file, base::Trim(*message)));
    protobuf_.emplace(std::move(schema));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<RecordFormat>> RecordFormat::OfRegistry(
    std::string_view type, const std::vector<NamedSchema>& schemas) {
  if (type == "JSON") return std::make_unique<RecordFormat>(Kind::kJson);
  if (type == "PROTOBUF") {
    CAIRN_ASSIGN_OR_RETURN(ProtobufSchema schema, ProtobufSchema::ParseSources(schemas));
    auto format = std::make_unique<RecordFormat>(Kind::kProtobuf);
    format->protobuf_.emplace(std::move(schema));
    return format;
  }
  if (type != "AVRO")
    return absl::InvalidArgumentError(base::StrCat("its type ", type, " is not supported"));
  std::vector<std::string> references;
  for (size_t i = 0; i + 1 < schemas.size(); ++i) references.push_back(schemas[i].text);
  auto format = std::make_unique<RecordFormat>(Kind::kAvro);
  CAIRN_ASSIGN_OR_RETURN(format->avro_, AvroSchema::Parse(schemas.back().text, references));
  return format;
}

DecodedRecord RecordFormat::Decode(std::string_view bytes) const {
  if (!avro_ || bytes.size() < kSingleObjectBytes || !bytes.starts_with(kSingleObjectMarker)) {
    return DecodeBody(bytes);
  }
  const auto written = base::LoadLittleEndian<uint64_t>(bytes.data() + kSingleObjectMarker.size());
  if (written == fingerprint_) return DecodeBody(bytes.substr(kSingleObjectBytes));
  DecodedRecord plain = DecodeBody(bytes);
  plain.note =
      absl::StrFormat("it %s a single object of another Avro schema, with the fingerprint %016x",
                      plain.json.empty() ? "is" : "may be", written);
  return plain;
}

DecodedRecord RecordFormat::DecodeAfterId(std::string_view bytes) const {
  if (!protobuf_) return DecodeBody(bytes);
  ByteReader reader(bytes);
  const absl::StatusOr<std::vector<int64_t>> path = ReadMessagePath(reader);
  DecodedRecord decoded = path.ok()
                              ? protobuf_->Decode(bytes.substr(bytes.size() - reader.size()), *path)
                              : Refused(path.status());
  if (!decoded.json.empty() || bytes.empty()) return decoded;
  // The serializer for kafkajs writes no message indexes.
  DecodedRecord guessed = protobuf_->Decode(bytes, {});
  if (guessed.json.empty() || !guessed.note.empty()) return decoded;
  guessed.note = "it has no message index, and was decoded as the schema's default message";
  return guessed;
}

std::optional<std::string> RecordFormat::FindMisreadField(const RecordFormat& writer,
                                                          const std::string& message) const {
  if (avro_ && writer.avro_) return FindRetypedField(writer.avro_->root(), avro_->root());
  if (!protobuf_ || !writer.protobuf_) return std::nullopt;

  const auto* const written = writer.protobuf_->FindMessage(message);
  const auto* const read = protobuf_->FindMessage(message);
  if (written == nullptr || read == nullptr) return std::nullopt;
  return FindRetypedField(*written, *read);
}

DecodedRecord RecordFormat::DecodeBody(std::string_view bytes) const {
  if (!error_.empty()) return {.json = "", .note = error_};
  if (kind_ == Kind::kProtobuf) return protobuf_->Decode(bytes, {});
  if (kind_ == Kind::kJson) {
    if (nlohmann::json::accept(bytes)) return {.json = std::string(bytes), .note = ""};
    return {.json = "", .note = "it is not valid JSON"};
  }
  ByteReader reader(bytes);
  JsonText json;
  AvroBranches branches;
  absl::Status status = kind_ == Kind::kAvro   ? avro_->Decode(reader, json, &branches)
                        : kind_ == Kind::kCbor ? DecodeCbor(reader, json)
                                               : DecodeMessagePack(reader, json);
  if (status.ok() && !reader.empty()) {
    status = absl::InvalidArgumentError(base::StrCat("it has ", reader.size(), " trailing bytes"));
  }
  if (!status.ok()) return Refused(status);
  return {.json = std::move(json).Take(),
          .note = "",
          .branches = std::move(branches.json),
          .is_incomplete = !branches.is_complete};
}

}  // namespace cairn::decoding
