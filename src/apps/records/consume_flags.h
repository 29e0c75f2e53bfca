// What `cairn consume` was asked for.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "apps/command.h"
#include "cairn/consumer.h"
#include "decoding/record_decoder.h"
#include "decoding/registry_http.h"

namespace cairn::apps {

struct ConsumeFlags {
  ClientFlags client;
  std::vector<std::string> topics;  // several with a group or a queue
  int32_t partition = -1;
  std::string from = "earliest";
  std::string until;
  std::string group;
  std::string queue;
  std::string exec;
  uint32_t concurrency = 1;
  uint32_t time_limit_ms = 3'600'000;
  uint64_t count = std::numeric_limits<uint64_t>::max();
  bool follow = false;
  bool linearizable = false;
  std::string isolation = "committed";
  std::optional<std::string> key;
  std::string find;
  std::string field;
  std::string format = "value";
  std::string key_separator;
  bool decode = false;
  bool allow_undecoded = false;
  std::string record_schemas;
  decoding::RegistryOptions registry;
  std::string traceparent;

  // Such output may be encoded again.
  bool annotates_json() const { return decode && exec.empty(); }
  bool has_filter() const { return key || !find.empty() || !field.empty(); }
  // The user has asked for decoded lines, among which stored bytes would be a wrong result. A line
  // of --format json has both, or says why not.
  bool requires_decoded_output() const {
    const bool asks = decode || !record_schemas.empty() || !registry.url.empty();
    return asks && format == "value" && !allow_undecoded;
  }
  Isolation chosen_isolation() const {
    return isolation == "uncommitted" ? Isolation::kUncommitted : Isolation::kCommitted;
  }
};

// The schemas for output: those that the flags name, or those of the cluster. Their decoders print
// each distinct note to stderr once.
decoding::SchemaSources SchemasOf(const ConsumeFlags& flags, std::shared_ptr<Client> client);

// The schemas for filters. They are those of `output`, and the cluster's if that has no registry.
decoding::SchemaSources SearchSchemasOf(decoding::SchemaSources output,
                                        std::shared_ptr<Client> client);

// As AwaitSchemas, for the parts of a record that the filters look at.
absl::Status AwaitSearchSchemas(const ConsumeFlags& flags, const decoding::RecordDecoder& decoder,
                                const ConsumedRecord& record);

// Fetches the schemas of a record, unless the command may print it undecoded. During an outage of
// the registry it waits up to --timeout; a reader with --follow waits forever. Errors: those of
// RecordDecoder::FetchValueSchema; CANCELLED after an interrupt.
absl::Status AwaitSchemas(const ConsumeFlags& flags, const decoding::RecordDecoder& decoder,
                          const ConsumedRecord& record);

// As a member of flags.group, until its partitions are read, --count records are printed or an
// interrupt comes; what was printed is then committed.
absl::Status ConsumeInGroup(const ConsumeFlags& flags);

// As a worker of flags.queue, until no job is available, --count jobs are done or an interrupt
// comes.
absl::Status ConsumeQueue(const ConsumeFlags& flags);

}  // namespace cairn::apps
