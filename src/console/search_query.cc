#include "console/search_query.h"

#include <array>
#include <limits>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/topic.h"
#include "http/query.h"

namespace cairn::console {
namespace {

constexpr std::array<std::string_view, 11> kSearchParameters = {
    "topic", "partition", "from_ms", "until_ms", "at",   "text",
    "field", "limit",     "cut",     "key",      "order"};

absl::StatusOr<std::map<PartitionId, Offset>> ReadPlaces(const std::string& text) {
  std::map<PartitionId, Offset> at;
  for (const absl::string_view one : absl::StrSplit(text, ',', absl::SkipEmpty())) {
    const std::pair<absl::string_view, absl::string_view> place = absl::StrSplit(one, ':');
    int32_t partition = 0;
    uint64_t offset = 0;
    if (!absl::SimpleAtoi(place.first, &partition) || partition < 0 ||
        !absl::SimpleAtoi(place.second, &offset)) {
      return absl::InvalidArgumentError(
          base::StrCat(R"("at" is what an earlier answer said, as "0:17,1:4", not ")", text, "\""));
    }
    at[PartitionId(partition)] = Offset(offset);
  }
  return at;
}

absl::StatusOr<std::optional<int64_t>> ReadTime(const http::Query& query, std::string_view name) {
  if (query.Find(name) == nullptr) return std::nullopt;
  return query.Number(name, 0, 0, std::numeric_limits<int64_t>::max());
}

std::string_view TextOf(const http::Query& query, std::string_view name) {
  const std::string* text = query.Find(name);
  return text == nullptr ? std::string_view() : *text;
}

}  // namespace

absl::StatusOr<SearchQuery> SearchQuery::Parse(std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(const http::Query query, http::Query::Parse(text, kSearchParameters));
  CAIRN_ASSIGN_OR_RETURN(RecordFilter filter,
                         RecordFilter::Make(TextOf(query, "text"), TextOf(query, "field")));
  if (const std::string* key = query.Find("key")) filter.RequireKey(*key);
  SearchQuery result{.topic = std::string(TextOf(query, "topic")),
                     .partition = {},
                     .from_ms = {},
                     .until_ms = {},
                     .at = {},
                     .filter = std::move(filter)};
  if (result.topic.empty()) {
    return absl::InvalidArgumentError("a topic is required: /search.json?topic=NAME&text=TEXT");
  }
  CAIRN_RETURN_IF_ERROR(broker::ValidateTopicName(result.topic));
  CAIRN_ASSIGN_OR_RETURN(const int64_t partition,
                         query.Number("partition", -1, 0, broker::kMaxPartitionsPerTopic - 1));
  if (partition >= 0) result.partition = PartitionId(static_cast<int32_t>(partition));
  CAIRN_ASSIGN_OR_RETURN(result.from_ms, ReadTime(query, "from_ms"));
  CAIRN_ASSIGN_OR_RETURN(result.until_ms, ReadTime(query, "until_ms"));
  CAIRN_ASSIGN_OR_RETURN(result.at, ReadPlaces(std::string(TextOf(query, "at"))));
  CAIRN_ASSIGN_OR_RETURN(const int64_t limit,
                         query.Number("limit", kRecordsShown, 1, kMaxRecordsShown));
  CAIRN_ASSIGN_OR_RETURN(const int64_t cut, query.Number("cut", kCutBytes, 0, kMaxAnswerBytes));
  const std::string_view order = TextOf(query, "order");
  if (!order.empty() && order != "oldest" && order != "newest") {
    return absl::InvalidArgumentError(R"("order" must be "oldest" or "newest")");
  }
  result.newest_first = order == "newest";
  result.limit = static_cast<size_t>(limit);
  result.cut_bytes = static_cast<size_t>(cut);
  return result;
}

std::string WritePlaces(const std::map<PartitionId, Offset>& at) {
  std::string text;
  for (const auto& [partition, offset] : at) {
    text += base::StrCat(text.empty() ? "" : ",", partition.value(), ":", offset.value());
  }
  return text;
}

}  // namespace cairn::console
