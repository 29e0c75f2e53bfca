// TopicOutput: selects and formats the records of one topic for `cairn consume`, with or without a
// group.
//
// Filters and output have a decoder each, because the output may be the stored bytes, as in a pipe,
// whereas filters always match the decoded record. Thread-compatible.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "apps/records/consume_flags.h"
#include "apps/records/record_printer.h"
#include "apps/records/wanted_records.h"
#include "cairn/client.h"
#include "cairn/record.h"
#include "decoding/record_decoder.h"

namespace cairn::apps {

class TopicOutput {
 public:
  // `flags` and `wanted` outlive the object. `schemas` are those of SchemasOf.
  TopicOutput(const ConsumeFlags& flags, const WantedRecords& wanted,
              const decoding::SchemaSources& schemas, std::shared_ptr<Client> client,
              std::string topic);

  // Appends the record to `out`, and returns true, if it is wanted. `shown_partition` is for
  // RecordPrinter::Append. Blocks for the registry. Errors, which leave `out` as it was: those of
  // AwaitSchemas; FAILED_PRECONDITION if the record cannot be searched, or printed as asked for.
  absl::StatusOr<bool> Append(const ConsumedRecord& record, int32_t partition,
                              int32_t shown_partition, std::string& out) const;

 private:
  absl::StatusOr<bool> Matches(const ConsumedRecord& record, int32_t partition) const;
  absl::Status CheckFetched(absl::Status fetched) const;
  // `verb` is "search" or "print".
  absl::Status Undecoded(std::string_view verb, const ConsumedRecord& record, int32_t partition,
                         std::string_view why) const;

  const ConsumeFlags& flags_;
  const WantedRecords& wanted_;
  const std::string topic_;
  const RecordPrinter printer_;
  const bool requires_decoded_;
  const decoding::RecordDecoder decoder_;
  std::optional<decoding::RecordDecoder> search_decoder_;  // if there is a filter
};

}  // namespace cairn::apps
