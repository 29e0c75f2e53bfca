#include "archive/object_summary.h"

#include "archive/json_members.h"
#include "base/json.h"

namespace cairn::archive {

std::string EncodeSummary(const ObjectSummary& summary) {
  Json json = {{"cluster", summary.chain.cluster.ToString()},
               {"topic", summary.chain.topic},
               {"topic_id", summary.chain.topic_id.ToString()},
               {"partition", summary.chain.partition.value()},
               {"first_offset", summary.first_offset.value()},
               {"end_offset", summary.end.offset.value()},
               {"first_index", summary.first_index.value()},
               {"end_index", summary.end.index.value()},
               {"last_term", summary.end.term.value()}};
  if (summary.end.body_crc) json["last_body_crc"] = *summary.end.body_crc;
  json["records"] = summary.records;
  if (summary.max_timestamp_ms) json["max_timestamp_ms"] = *summary.max_timestamp_ms;
  if (summary.end.max_timestamp_ms) {
    json["chain_max_timestamp_ms"] = *summary.end.max_timestamp_ms;
  }
  if (summary.end.log_start != Offset()) json["log_start"] = summary.end.log_start.value();
  if (summary.end.bytes != 0) json["chain_bytes"] = summary.end.bytes;
  if (summary.end.lacks_before != Offset()) json["lacks_before"] = summary.end.lacks_before.value();
  if (summary.complete_at != Offset()) json["complete_at"] = summary.complete_at.value();
  if (summary.covers_ms) json["covers_ms"] = *summary.covers_ms;
  if (summary.transactional) json["transactional"] = 1;
  if (summary.hidden_records > 0) json["hidden_records"] = summary.hidden_records;
  json["written_ms"] = summary.written_ms;
  json["written_by"] = summary.written_by.value();
  if (summary.is_link()) json["origin"] = summary.origin;
  return base::DumpJson(json);
}

absl::StatusOr<ObjectSummary> DecodeSummary(std::string_view text) {
  const Json json = base::ParseOrderedJson(text);
  if (!json.is_object()) return absl::DataLossError("the object's summary is not a JSON object");
  MemberReader reader(json, "the object's summary");
  ObjectSummary summary;
  summary.chain = {.cluster = reader.Id("cluster"),
                   .topic = reader.Text("topic"),
                   .topic_id = reader.Id("topic_id"),
                   .partition = PartitionId(reader.Integer<int32_t>("partition"))};
  summary.first_offset = Offset(reader.Integer<uint64_t>("first_offset"));
  summary.first_index = Index(reader.Integer<uint64_t>("first_index"));
  summary.end = {.offset = Offset(reader.Integer<uint64_t>("end_offset")),
                 .index = Index(reader.Integer<uint64_t>("end_index")),
                 .term = Term(reader.Integer<int32_t>("last_term")),
                 .body_crc = reader.MaybeInteger<uint32_t>("last_body_crc"),
                 .max_timestamp_ms = reader.MaybeInteger<int64_t>("chain_max_timestamp_ms"),
                 .log_start = Offset(reader.MaybeInteger<uint64_t>("log_start").value_or(0)),
                 .bytes = reader.MaybeInteger<uint64_t>("chain_bytes").value_or(0),
                 .lacks_before = Offset(reader.MaybeInteger<uint64_t>("lacks_before").value_or(0))};
  summary.records = reader.Integer<uint64_t>("records");
  summary.max_timestamp_ms = reader.MaybeInteger<int64_t>("max_timestamp_ms");
  summary.complete_at = Offset(reader.MaybeInteger<uint64_t>("complete_at").value_or(0));
  summary.covers_ms = reader.MaybeInteger<int64_t>("covers_ms");
  summary.transactional = reader.MaybeInteger<int32_t>("transactional") == 1;
  summary.hidden_records = reader.MaybeInteger<uint64_t>("hidden_records").value_or(0);
  summary.written_ms = reader.Integer<int64_t>("written_ms");
  summary.written_by = NodeId(reader.Integer<int32_t>("written_by"));
  if (json.contains("origin")) summary.origin = reader.Text("origin");
  // An object is at least one offset long: otherwise the next object would have the same name.
  reader.Expect(summary.end.offset > summary.first_offset, "end_offset");
  reader.Expect(summary.end.index >= summary.first_index, "end_index");
  reader.Expect(
      !summary.has_entries() || summary.records == summary.end.offset - summary.first_offset,
      "records");
  reader.Expect(!summary.has_entries() || !summary.is_link(), "origin");
  if (absl::Status status = reader.status(); !status.ok()) return status;
  return summary;
}

}  // namespace cairn::archive
