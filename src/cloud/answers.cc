#include "cloud/answers.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::cloud {
namespace {

constexpr size_t kMaxTextBytes = 200;

// Takes what is between the next <name> and its end, and moves `xml` behind it.
std::optional<std::string_view> Take(std::string_view& xml, std::string_view name) {
  const std::string open = base::StrCat("<", name, ">");
  const std::string close = base::StrCat("</", name, ">");
  const size_t begin = xml.find(open);
  if (begin == std::string_view::npos) return std::nullopt;
  const size_t end = xml.find(close, begin + open.size());
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view inside = xml.substr(begin + open.size(), end - begin - open.size());
  xml.remove_prefix(end + close.size());
  return inside;
}

std::string Unescape(std::string_view text) {
  constexpr std::array<std::pair<std::string_view, char>, 5> kEntities = {
      {{"&amp;", '&'}, {"&lt;", '<'}, {"&gt;", '>'}, {"&quot;", '"'}, {"&apos;", '\''}}};
  std::string plain;
  while (!text.empty()) {
    const auto* const entity = std::ranges::find_if(
        kEntities, [&](const auto& known) { return text.starts_with(known.first); });
    const bool known = entity != kEntities.end();
    plain += known ? entity->second : text.front();
    text.remove_prefix(known ? entity->first.size() : 1);
  }
  return plain;
}

absl::StatusOr<std::vector<env::ObjectInfo>> TakeObjects(std::string_view xml,
                                                         std::string_view element,
                                                         std::string_view key_element,
                                                         std::string_view size_element) {
  std::vector<env::ObjectInfo> objects;
  while (auto contents = Take(xml, element)) {
    std::string_view inside = *contents;
    const auto key = Take(inside, key_element);
    inside = *contents;
    const auto size = Take(inside, size_element);
    env::ObjectInfo object;
    const char* const end = size ? size->data() + size->size() : nullptr;
    if (!key || !size ||
        std::from_chars(size->data(), end, object.size_bytes) != std::from_chars_result{end, {}}) {
      return absl::InternalError("the store lists an object without its name or size");
    }
    object.name = Unescape(*key);
    objects.push_back(std::move(object));
  }
  return objects;
}

}  // namespace

std::string PrintableText(std::string_view text) {
  std::string plain = Unescape(text.substr(0, kMaxTextBytes));
  for (char& letter : plain) {
    if (letter < ' ' || letter > '~') letter = '?';
  }
  return plain;
}

absl::StatusOr<ListAnswer> ParseList(std::string_view xml) {
  if (!xml.contains("<ListBucketResult")) {
    return absl::InternalError("the store returned an invalid listing");
  }
  ListAnswer answer;
  std::string_view rest = xml;
  answer.is_truncated = Take(rest, "IsTruncated") == "true";
  rest = xml;
  answer.next_token = Unescape(Take(rest, "NextContinuationToken").value_or(""));
  CAIRN_ASSIGN_OR_RETURN(answer.objects, TakeObjects(xml, "Contents", "Key", "Size"));
  return answer;
}

absl::StatusOr<ListAnswer> ParseBlobList(std::string_view xml) {
  if (!xml.contains("</EnumerationResults>")) {
    return absl::InternalError("the store returned an invalid listing");
  }
  if (xml.contains("<ResourceType>")) {
    return absl::UnimplementedError(
        "the storage account has a hierarchical namespace (Data Lake Storage), which lists in "
        "another order; use an account without one");
  }
  ListAnswer answer;
  answer.next_token = ElementText(xml, "NextMarker");
  answer.is_truncated = !answer.next_token.empty();
  answer.may_start_early = true;
  CAIRN_ASSIGN_OR_RETURN(answer.objects, TakeObjects(xml, "Blob", "Name", "Content-Length"));
  return answer;
}

std::string ElementText(std::string_view xml, std::string_view name) {
  return Unescape(base::Trim(Take(xml, name).value_or("")));
}

ErrorAnswer ParseError(std::string_view xml) {
  std::string_view rest = xml;
  const std::string_view code = Take(rest, "Code").value_or("");
  rest = xml;
  return {.code = PrintableText(code),
          .message = PrintableText(Take(rest, "Message").value_or(""))};
}

}  // namespace cairn::cloud
