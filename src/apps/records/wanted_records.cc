#include "apps/records/wanted_records.h"

#include <utility>

#include "base/status_macros.h"

namespace cairn::apps {

absl::StatusOr<WantedRecords> WantedRecords::Make(std::string_view text, std::string_view field,
                                                  const std::optional<std::string>& key) {
  CAIRN_ASSIGN_OR_RETURN(console::RecordFilter filter, console::RecordFilter::Make(text, field));
  if (key) filter.RequireKey(*key);
  return WantedRecords(std::move(filter));
}

absl::StatusOr<bool> WantedRecords::Has(const ConsumedRecord& record,
                                        const decoding::RecordDecoder& decoder) const {
  if (filter_.takes_all()) return true;
  log::RecordView view{.key = record.key, .value = record.value};
  for (const Header& header : record.headers) view.headers.push_back({header.name, header.value});
  return console::MatchesDecoded(filter_, view, decoder);
}

}  // namespace cairn::apps
