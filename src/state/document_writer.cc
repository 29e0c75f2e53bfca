// yaml-cpp's emitter leaves names such as `no` and `1e3` unquoted, which other tools then read as a
// boolean or a number. So this file lays out the lines, and quotes with the JSON library.

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "base/json.h"
#include "base/printable.h"
#include "base/quantity.h"
#include "base/strings.h"
#include "state/document.h"

namespace cairn::state {
namespace {

// YAML limits an implicit key to 1,024 characters.
constexpr size_t kMaxImplicitKeyBytes = 1000;

bool IsPlainWord(const std::string& text) {
  constexpr std::array<std::string_view, 9> kReserved = {"y",   "n",    "yes",   "no",  "on",
                                                         "off", "true", "false", "null"};
  const auto is_plain = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
  };
  return !text.empty() && absl::ascii_isalpha(static_cast<unsigned char>(text[0])) &&
         std::ranges::all_of(text, is_plain) &&
         !std::ranges::contains(kReserved, absl::AsciiStrToLower(text));
}

std::string Scalar(const std::string& text) {
  if (IsPlainWord(text)) return text;
  return absl::StrReplaceAll(base::EscapeControlCharacters(base::DumpJson(nlohmann::json(text))),
                             {{"\u2028", "\\u2028"},
                              {"\u2029", "\\u2029"},
                              {"\ufeff", "\\ufeff"},
                              {"\ufffe", "\\ufffe"},
                              {"\uffff", "\\uffff"}});
}

std::string ConfigValue(const std::string& text) {
  int64_t number = 0;
  return absl::SimpleAtoi(text, &number) && base::StrCat(number) == text ? text : Scalar(text);
}

Configs WithRequiredUnits(Configs configs) {
  for (auto& [name, value] : configs) value = base::WithRequiredUnit(name, value);
  return configs;
}

class DocumentWriter {
 public:
  std::string Write(const Document& document) && {
    const ClusterState& state = document.state;
    Entry(0, "format", base::StrCat(document.format));
    if (!document.partial.empty()) Entry(0, "partial", "[" + NamesOf(document.partial) + "]");
    Map("topics", state.topics, &DocumentWriter::Topic);
    Map("users", state.users, &DocumentWriter::User);
    if (state.acls) {
      Entry(0, "acls", state.acls->empty() ? "[]" : "");
      for (const security::AclRule& rule : *state.acls) Acl(rule);
    }
    if (state.quotas) {
      Entry(0, "quotas", state.quotas->empty() ? "[]" : "");
      for (const auto& [entity, limits] : *state.quotas) Quota(entity, limits);
    }
    Map("groups", state.groups, &DocumentWriter::Group);
    Map("offsets", state.offsets, &DocumentWriter::Offsets);
    if (!document.topic_ids.empty()) Values(0, "topic_ids", document.topic_ids);
    if (!document.log_ends.empty()) Entry(0, "log_ends");
    for (const auto& [id, ends] : document.log_ends) {
      Entry(1, id, "[" + absl::StrJoin(ends, ", ") + "]");
    }
    return std::move(text_);
  }

 private:
  void Line(size_t depth, const std::string& line) {
    text_.append(2 * depth, ' ').append(line).push_back('\n');
  }

  void Entry(size_t depth, const std::string& name, const std::string& value = "") {
    std::string key = Scalar(name);
    if (key.size() > kMaxImplicitKeyBytes) Line(depth, "? " + std::exchange(key, ""));
    Line(depth, base::StrCat(key, value.empty() ? ":" : ": ", value));
  }

  template <typename Entries, typename Member>
  void Map(const std::string& section, const std::optional<Entries>& entries, Member write) {
    if (!entries) return;
    Entry(0, section, entries->empty() ? "{}" : "");
    for (const auto& [name, entry] : *entries) (this->*write)(name, entry);
  }

  void Values(size_t depth, const std::string& key, const Configs& values) {
    Entry(depth, key, values.empty() ? "{}" : "");
    for (const auto& [name, value] : values) Entry(depth + 1, name, ConfigValue(value));
  }

  void Topic(const std::string& name, const TopicState& topic) {
    Entry(1, name);
    if (topic.partitions > 0) Entry(2, "partitions", base::StrCat(topic.partitions));
    if (topic.replication_factor > 0) {
      Entry(2, "replication_factor", base::StrCat(topic.replication_factor));
    }
    if (!topic.configs.empty()) Values(2, "configs", WithRequiredUnits(topic.configs));
  }

  void User(const std::string& name, const Verifiers& verifiers) {
    if (!HasKeys(verifiers)) return Entry(1, name, "{}");
    Entry(1, name);
    for (const auto& [hash, record] : verifiers) {
      Entry(2, std::string(security::MechanismOf(hash)));
      Entry(3, "iterations", base::StrCat(record.iterations));
      Entry(3, "salt", Scalar(absl::Base64Escape(record.salt)));
      Entry(3, "stored_key", Scalar(absl::Base64Escape(record.stored_key)));
      Entry(3, "server_key", Scalar(absl::Base64Escape(record.server_key)));
    }
  }

  void Acl(const security::AclRule& rule) {
    Line(1, base::StrCat("- {principal: ", Scalar(rule.principal),
                         rule.deny ? ", deny: " : ", allow: ", ToString(rule.operation),
                         ", resource: ", ToString(rule.resource),
                         rule.prefixed ? ", prefix: " : ", name: ", Scalar(rule.name),
                         rule.host == "*" ? "" : ", host: " + Scalar(rule.host), "}"));
  }

  void Quota(const cluster::QuotaEntity& entity, const cluster::QuotaLimits& limits) {
    std::vector<std::string> fields;
    if (entity.user) fields.push_back("user: " + Scalar(*entity.user));
    if (entity.client_id) fields.push_back("client_id: " + Scalar(*entity.client_id));
    if (entity.topics) fields.push_back("topic_prefix: " + Scalar(*entity.topics));
    if (entity.groups) fields.push_back("group_prefix: " + Scalar(*entity.groups));
    for (const auto& [key, limit] : limits) {
      std::string text = LimitText(limit);
      // Three decimals, as in 1.125, are ambiguous for the reader.
      if (!base::ParseQuantity(text, base::unit::kNumber).ok()) text += '0';
      fields.push_back(base::StrCat(ToString(key), ": ", text));
    }
    Line(1, "- {" + absl::StrJoin(fields, ", ") + "}");
  }

  void Group(const std::string& name, const Configs& settings) { Values(1, name, settings); }

  void Start(int32_t partition, const GroupOffset& start) {
    constexpr size_t kRangeLineBytes = 200;
    if (start.finished.size() > finished_room_)
      Line(3, "# too many finished ranges: these jobs will be repeated");
    if (start.finished.empty() || start.finished.size() > finished_room_)
      return Line(3, base::StrCat(partition, ": {start: ", start.offset, "}"));
    finished_room_ -= start.finished.size();
    Line(3, base::StrCat(partition, ":"));
    Line(4, base::StrCat("start: ", start.offset));
    Line(4, "finished:");
    for (size_t at = 0; at < start.finished.size();) {
      const size_t end =
          std::min(start.finished.find(' ', at + kRangeLineBytes), start.finished.size());
      Line(5, "- " + Scalar(start.finished.substr(at, end - at)));
      at = end + 1;
    }
  }

  void Offsets(const std::string& group, const GroupOffsets& offsets) {
    Entry(1, group);
    std::string_view topic;
    for (const auto& [place, committed] : offsets) {
      if (std::exchange(topic, place.first) != place.first) Entry(2, place.first);
      if (committed.of_queue) {
        Start(place.second, committed);
        continue;
      }
      Line(3, committed.metadata.empty()
                  ? base::StrCat(place.second, ": ", committed.offset)
                  : base::StrCat(place.second, ": {offset: ", committed.offset,
                                 ", metadata: ", Scalar(committed.metadata), "}"));
    }
  }

  std::string text_;
  // A document must stay readable. Without its ranges, a queue only repeats jobs.
  size_t finished_room_ = kMaxDocumentBytes / 2;
};

}  // namespace

std::string NamesOf(const Sections& sections) {
  return absl::StrJoin(sections, ", ", [](std::string* text, Section section) {
    text->append(kSectionNames.at(static_cast<size_t>(section)));
  });
}

std::string WriteDocument(const Document& document) { return DocumentWriter().Write(document); }

}  // namespace cairn::state
