#include "apps/records/topic_output.h"

#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {

TopicOutput::TopicOutput(const ConsumeFlags& flags, const WantedRecords& wanted,
                         const decoding::SchemaSources& schemas, std::shared_ptr<Client> client,
                         std::string topic)
    : flags_(flags),
      wanted_(wanted),
      topic_(std::move(topic)),
      printer_(flags.format, flags.key_separator, flags.annotates_json()),
      requires_decoded_(flags.requires_decoded_output()),
      decoder_(schemas, topic_) {
  if (flags.has_filter())
    search_decoder_.emplace(SearchSchemasOf(schemas, std::move(client)), topic_);
}

absl::StatusOr<bool> TopicOutput::Append(const ConsumedRecord& record, int32_t partition,
                                         int32_t shown_partition, std::string& out) const {
  CAIRN_ASSIGN_OR_RETURN(const bool matches, Matches(record, partition));
  if (!matches) return false;

  CAIRN_RETURN_IF_ERROR(CheckFetched(AwaitSchemas(flags_, decoder_, record)));
  const size_t size_before = out.size();
  const std::string_view shown_topic = flags_.topics.size() > 1 ? topic_ : std::string_view();
  std::string failure;
  printer_.Append(record, shown_topic, shown_partition, decoder_, out,
                  requires_decoded_ ? &failure : nullptr);
  if (failure.empty()) return true;

  out.resize(size_before);
  return Undecoded("print", record, partition, failure);
}

absl::StatusOr<bool> TopicOutput::Matches(const ConsumedRecord& record, int32_t partition) const {
  if (!search_decoder_) return true;

  CAIRN_RETURN_IF_ERROR(CheckFetched(AwaitSearchSchemas(flags_, *search_decoder_, record)));
  const absl::StatusOr<bool> matches = wanted_.Has(record, *search_decoder_);
  if (matches.ok()) return *matches;
  if (flags_.allow_undecoded) return false;
  return Undecoded("search", record, partition, base::StdView(matches.status().message()));
}

// An outage stays an error, because it would affect records that can be decoded.
absl::Status TopicOutput::CheckFetched(absl::Status fetched) const {
  if (flags_.allow_undecoded && absl::IsPermissionDenied(fetched)) return absl::OkStatus();
  return fetched;
}

absl::Status TopicOutput::Undecoded(std::string_view verb, const ConsumedRecord& record,
                                    int32_t partition, std::string_view why) const {
  return absl::FailedPreconditionError(
      base::StrCat("cannot ", verb, " the record at offset ", record.offset, " of ", topic_, "/",
                   partition, ", because ", why,
                   ". Provide its schema with --schema-registry-url or --record-schemas, or add "
                   "--allow-undecoded to ",
                   verb, " the stored bytes of such records"));
}

}  // namespace cairn::apps
