#include "decoding/record_decoder.h"

#include <optional>
#include <utility>

#include "base/strings.h"
#include "decoding/record_format.h"
#include "decoding/schema_registry.h"
#include "env/files.h"
#include "env/posix.h"

namespace cairn::decoding {
namespace {

// Limit of the files in ids/ that one decoder looks for. Each release of a producer adds one at
// most.
constexpr size_t kMaxRegistered = 1'000;

constexpr size_t kIdBytes = base::SchemaTag::kIdBytes;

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

absl::StatusOr<std::shared_ptr<const RecordFormat>> RecordDecoder::Registered(
    Part part, const base::SchemaTag& tag) const {
  const uint32_t id = tag.id;
  if (has_ids_ && !tag.is_guid()) {
    const base::MutexLock lock(mutex_);
    auto known = registered_.find(id);
    if (known == registered_.end() && registered_.size() < kMaxRegistered) {
      const std::string path =
          env::JoinPath(env::JoinPath(sources_.folder, "ids"), base::StrCat(id));
      known = registered_.emplace(id, RecordFormat::Read(path)).first;
    }
    if (known != registered_.end() && known->second != nullptr) return known->second;
  }
  const bool is_possible = tag.is_guid() || (id > 0 && id <= INT32_MAX);
  if (sources_.registry == nullptr || !is_possible) return nullptr;

  using Origin = SchemaRegistry::Origin;
  const bool is_likely = tag.is_guid() || IsLikelyId(id);
  if (sources_.registry->role() == SchemaRegistry::Role::kConfigured)
    return sources_.registry->Find(
        tag, part == Part::kKey && !is_likely ? Origin::kBinaryKey : Origin::kLikelyId);
  if (!is_likely) return nullptr;
  auto found = sources_.registry->Find(tag);
  if (absl::IsNotFound(found.status())) return nullptr;
  return found;
}

absl::Status RecordDecoder::FetchSchema(Part part, std::string_view bytes,
                                        std::string_view header) const {
  auto tag = base::SchemaTag::Read(header);
  if (tag.empty()) {
    tag = base::SchemaTag::Read(bytes);
    // Otherwise the topic's own schema comes first.
    const bool needs_registry = FormatOf(part) == nullptr || (!tag.is_guid() && IsLikelyId(tag.id));
    if (tag.empty() || !needs_registry) return absl::OkStatus();
  }

  const absl::Status found = Registered(part, tag).status();
  // A binary key may happen to name the schema of another user.
  const bool is_answer = found.ok() || absl::IsNotFound(found) || absl::IsInvalidArgument(found) ||
                         (absl::IsPermissionDenied(found) && part == Part::kKey);
  if (is_answer) return absl::OkStatus();
  return {found.code(),
          base::StrCat("cannot fetch the registry schema ", tag.ToString(), ": ", found.message())};
}

std::string RecordDecoder::Failure(std::string_view bytes, std::string_view header,
                                   const DecodedRecord& decoded) {
  if (!decoded.json.empty()) return "";
  if (!decoded.note.empty()) return decoded.note;

  auto tag = base::SchemaTag::Read(header);
  if (tag.empty()) {
    tag = base::SchemaTag::Read(bytes);
    if (tag.size_bytes != kIdBytes || !IsLikelyId(tag.id)) return "";
  }
  return base::StrCat("it names registry schema ", tag.ToString(), ", which is unknown");
}

std::optional<DecodedRecord> RecordDecoder::DecodeWithTag(Part part, std::string_view header,
                                                          std::string_view bytes) const {
  const auto tag = base::SchemaTag::Read(header.empty() ? bytes : header);
  if (header.empty() ? !tag.is_guid() : tag.empty()) return std::nullopt;
  const auto registered = Registered(part, tag);
  const bool is_known = registered.ok() && *registered != nullptr;
  const bool is_unreachable = absl::IsUnavailable(registered.status());
  // Other data may begin with the byte 1, too.
  if (!is_known && !is_unreachable && (header.empty() || sources_.registry == nullptr))
    return std::nullopt;
  DecodedRecord decoded;
  decoded.is_unreachable = is_unreachable;
  if (is_known) {
    // The message indexes of Protobuf follow the tag.
    decoded = (*registered)->DecodeAfterId(base::StrCat(header, bytes).substr(tag.size_bytes));
  } else {
    decoded.note = registered.ok() ? "the registry does not have it"
                                   : std::string(registered.status().message());
  }
  if (decoded.json.empty())
    decoded.note = base::StrCat("registry schema ", tag.ToString(), ": ", decoded.note);
  return decoded;
}

DecodedRecord RecordDecoder::Decode(Part part, std::string_view bytes,
                                    std::string_view header) const {
  if (!may_decode()) return {};
  const RecordFormat* const format = FormatOf(part);
  std::optional<DecodedRecord> tagged;
  if (!header.empty() || format == nullptr) tagged = DecodeWithTag(part, header, bytes);
  DecodedRecord decoded;
  if (tagged && (!tagged->json.empty() || format == nullptr)) {
    decoded = *std::move(tagged);
  } else if (const auto prefix = base::SchemaTag::Read(bytes); prefix.size_bytes == kIdBytes) {
    decoded = DecodeWithId(part, prefix.id, bytes);
  } else if (format != nullptr && !bytes.empty()) {
    decoded = format->Decode(bytes);
  }
  if (sources_.hides_failures && decoded.json.empty() && !decoded.is_unreachable) return {};
  if (sources_.on_note && !decoded.note.empty()) sources_.on_note(decoded);
  return decoded;
}

// Avro has no markers, so a record may fit its schema both with and without a prefix. The note
// tells whenever the choice is a guess.
DecodedRecord RecordDecoder::DecodeWithId(Part part, uint32_t id, std::string_view bytes) const {
  const RecordFormat* const format = FormatOf(part);
  DecodedRecord plain = format != nullptr ? format->Decode(bytes) : DecodedRecord();
  if (!IsLikelyId(id) && !plain.json.empty()) return plain;
  const std::string schema = base::StrCat("registry schema ", id);
  const auto registered = Registered(part, base::SchemaTag::OfId(id));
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
      prefixed.is_unreachable = absl::IsUnavailable(registered.status());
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
