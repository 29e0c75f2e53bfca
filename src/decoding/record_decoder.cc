#include "decoding/record_decoder.h"

#include <optional>
#include <utility>

#include "base/strings.h"
#include "decoding/byte_reader.h"
#include "decoding/record_format.h"
#include "decoding/schema_registry.h"
#include "env/files.h"
#include "env/posix.h"

namespace cairn::decoding {
namespace {

// Limit of the files in ids/ that one decoder looks for. Each release of a producer adds one at
// most.
constexpr size_t kMaxRegistered = 1'000;

// Clients of a schema registry write a prefix before each record: 0, and the schema's ID.
constexpr size_t kIdBytes = 5;
std::optional<uint32_t> RegisteredId(std::string_view bytes) {
  ByteReader reader(bytes);
  if (bytes.size() < kIdBytes || reader.Peek() != 0) return std::nullopt;
  return static_cast<uint32_t>(*reader.BigEndian(kIdBytes));
}

// Registries count up from 1 or 100,001. A record that would have another ID probably has no
// prefix, but a first field of 0.
bool IsLikelyId(uint32_t id) { return id > 0 && id < (1U << 24); }

DecodedRecord WithNote(DecodedRecord record, const std::string& note) {
  record.note = base::StrCat(note, record.note.empty() ? "" : "; ", record.note);
  return record;
}

}  // namespace

RecordDecoder::RecordDecoder(SchemaSources sources, const std::string& topic)
    : sources_(std::move(sources)) {
  const std::string& folder = sources_.folder;
  if (folder.empty()) return;
  key_ = RecordFormat::Read(env::JoinPath(env::JoinPath(folder, "keys"), topic));
  value_ = RecordFormat::Read(env::JoinPath(folder, topic));
  has_ids_ = env::NewPosixFileSystem()->Stat(env::JoinPath(folder, "ids")).ok();
}

RecordDecoder::~RecordDecoder() = default;

absl::StatusOr<std::shared_ptr<const RecordFormat>> RecordDecoder::Registered(uint32_t id) const {
  if (has_ids_) {
    const base::MutexLock lock(mutex_);
    auto known = registered_.find(id);
    if (known == registered_.end() && registered_.size() < kMaxRegistered) {
      const std::string path =
          env::JoinPath(env::JoinPath(sources_.folder, "ids"), base::StrCat(id));
      known = registered_.emplace(id, RecordFormat::Read(path)).first;
    }
    if (known != registered_.end() && known->second != nullptr) return known->second;
  }
  if (sources_.registry == nullptr || id == 0) return nullptr;
  return sources_.registry->Find(id);
}

DecodedRecord RecordDecoder::Decode(const RecordFormat* format, std::string_view bytes) const {
  if (!may_decode() || bytes.empty()) return {};
  const std::optional<uint32_t> id = RegisteredId(bytes);
  if (!id && format == nullptr) return {};
  DecodedRecord decoded = id ? DecodeWithId(*id, format, bytes) : format->Decode(bytes);
  if (sources_.on_note && !decoded.note.empty()) sources_.on_note(decoded);
  return decoded;
}

// Avro has no markers, so a record may fit its schema both with and without a prefix. The note
// tells whenever the choice is a guess.
DecodedRecord RecordDecoder::DecodeWithId(uint32_t id, const RecordFormat* format,
                                          std::string_view bytes) const {
  DecodedRecord plain = format != nullptr ? format->Decode(bytes) : DecodedRecord();
  if (!IsLikelyId(id) && !plain.json.empty()) return plain;
  const std::string schema = base::StrCat("registry schema ", id);
  const auto registered = Registered(id);
  DecodedRecord prefixed;
  if (registered.ok() && *registered != nullptr) {
    prefixed = (*registered)->DecodeAfterId(bytes.substr(kIdBytes));
    if (!prefixed.json.empty()) {
      return plain.json.empty()
                 ? prefixed
                 : WithNote(prefixed,
                            base::StrCat("decoded with ", schema,
                                         ", but it also fits the topic's schema without a prefix"));
    }
    prefixed.note = base::StrCat(schema, ": ", prefixed.note);
  } else {
    if (format != nullptr) prefixed = format->DecodeAfterId(bytes.substr(kIdBytes));
    if (!prefixed.json.empty()) {
      prefixed =
          WithNote(prefixed,
                   base::StrCat("written with ", schema, ", and decoded with the topic's schema",
                                plain.json.empty() ? "" : ", which also fits it without a prefix"));
      if (registered.ok()) return prefixed;
      return WithNote(prefixed, std::string(base::StdView(registered.status().message())));
    }
    if (!registered.ok()) {
      prefixed.note = base::StrCat(schema, ": ", base::StdView(registered.status().message()));
    } else if (format != nullptr && prefixed.note != plain.note) {
      prefixed.note = base::StrCat("it names ", schema,
                                   ", and does not fit the topic's schema: ", prefixed.note);
    }
  }
  if (plain.json.empty()) return format != nullptr && !IsLikelyId(id) ? plain : prefixed;
  return WithNote(
      plain, base::StrCat("decoded without a prefix; the values are wrong if it was written with ",
                          schema));
}

}  // namespace cairn::decoding
