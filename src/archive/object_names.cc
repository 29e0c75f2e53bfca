#include "archive/object_names.h"

#include <charconv>

#include "absl/strings/str_format.h"
#include "base/strings.h"

namespace cairn::archive {
namespace {

constexpr size_t kOffsetDigits = 20;  // enough for 64 bits, as in segment names

template <typename Number>
std::optional<Number> ParseDigits(std::string_view text) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || text.front() == '-') {
    return std::nullopt;
  }
  return number;
}

}  // namespace

std::string MovedName(std::string_view name, std::string_view from, std::string_view to) {
  const size_t at = name.find(from);
  if (at == std::string_view::npos) return "";
  return base::StrCat(name.substr(0, at), to, name.substr(at + from.size()));
}

std::string TopicFolder(const base::Uuid& cluster, std::string_view topic_directory) {
  return base::StrCat(cluster.ToString(), "/topics/", topic_directory, "/");
}

std::string ChainFolder(const base::Uuid& cluster, std::string_view topic_directory,
                        PartitionId partition) {
  return base::StrCat(TopicFolder(cluster, topic_directory), partition.value(), "/");
}

bool IsTopicFolder(std::string_view folder) {
  return ParseChainPlace(base::StrCat(folder, "0/")).has_value();
}

std::string RestoredDirectory(std::string_view topic, const base::Uuid& id) {
  return base::StrCat(topic, "~", id.ToString());
}

bool IsRestoredFolder(std::string_view chain_folder) {
  const size_t tilde = chain_folder.rfind('~');
  if (tilde == std::string_view::npos) return false;
  const std::string_view suffix = chain_folder.substr(tilde + 1);
  return base::Uuid::Parse(suffix.substr(0, suffix.find('/'))).ok();
}

std::string ObjectName(std::string_view chain_folder, Offset first) {
  return base::StrCat(chain_folder, absl::StrFormat("%020d", first.value()));
}

std::optional<Offset> ParseObjectName(std::string_view chain_folder, std::string_view name) {
  if (!name.starts_with(chain_folder)) return std::nullopt;
  name.remove_prefix(chain_folder.size());
  if (name.size() != kOffsetDigits) return std::nullopt;
  const auto first = ParseDigits<uint64_t>(name);
  if (!first) return std::nullopt;
  return Offset(*first);
}

std::optional<ChainPlace> ParseChainPlace(std::string_view name) {
  // CLUSTER / topics / NAME~NUMBER / PARTITION / OFFSET
  std::string_view parts[4];
  std::string_view rest = name;
  for (std::string_view& part : parts) {
    const size_t slash = rest.find('/');
    if (slash == std::string_view::npos) return std::nullopt;
    part = rest.substr(0, slash);
    rest.remove_prefix(slash + 1);
  }
  const size_t tilde = parts[2].rfind('~');
  if (!base::Uuid::Parse(parts[0]).ok() || parts[1] != "topics" || tilde == 0 ||
      tilde == std::string_view::npos || parts[3].empty() || rest.find('/') != rest.npos) {
    return std::nullopt;
  }
  const auto partition = ParseDigits<int32_t>(parts[3]);
  if (!partition) return std::nullopt;
  return ChainPlace{.folder = std::string(name.substr(0, name.size() - rest.size())),
                    .topic = std::string(parts[2].substr(0, tilde)),
                    .partition = PartitionId(*partition)};
}

}  // namespace cairn::archive
