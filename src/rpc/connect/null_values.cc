#include "rpc/connect/null_values.h"

#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>

#include <string_view>
#include <vector>

#include "base/status_macros.h"

namespace cairn::rpc {
namespace {

using google::protobuf::Struct;
using google::protobuf::Value;

// This spares most requests a second parse. Base64 may contain the word, but no such sign.
bool MayHaveNullAfter(std::string_view json, std::string_view signs) {
  for (size_t at = json.find("null"); at != json.npos; at = json.find("null", at + 1)) {
    const size_t before = json.substr(0, at).find_last_not_of(" \t\n\v\f\r");
    if (before != json.npos && signs.find(json[before]) != signs.npos) return true;
  }
  return false;
}

// Protobuf's parser also accepts a single object, and nested lists, for a repeated field.
void CollectObjects(const Value& value, std::vector<const Struct*>& objects) {
  if (value.has_struct_value()) objects.push_back(&value.struct_value());
  for (const Value& item : value.list_value().values()) CollectObjects(item, objects);
}

absl::Status MarkIfNull(const Struct& written, logapi::v1::Record& record) {
  const auto value = written.fields().find("value");
  const bool is_null =
      value != written.fields().end() && value->second.kind_case() == Value::kNullValue;
  if (!is_null) return absl::OkStatus();
  if (record.has_tombstone() && !record.tombstone()) {
    return absl::InvalidArgumentError(
        R"(a record has "value": null and "tombstone": false; write "" for an empty value)");
  }
  record.set_tombstone(true);
  return absl::OkStatus();
}

// `name` is the member that has `value`.
absl::Status CheckItems(const std::string& name, const Value& value) {
  for (const auto& [inner_name, member] : value.struct_value().fields()) {
    CAIRN_RETURN_IF_ERROR(CheckItems(inner_name, member));
  }
  for (const Value& item : value.list_value().values()) {
    if (item.kind_case() == Value::kNullValue) {
      return absl::InvalidArgumentError("the list \"" + name + "\" must not contain null");
    }
    CAIRN_RETURN_IF_ERROR(CheckItems(name, item));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckNoNullItems(const std::string& json) {
  if (!MayHaveNullAfter(json, "[,")) return absl::OkStatus();

  Value document;
  if (!google::protobuf::util::JsonStringToMessage(json, document.mutable_struct_value()).ok()) {
    return absl::InvalidArgumentError(
        "it is unclear whether a list of the request contains null; write each field only once");
  }
  return CheckItems("", document);
}

absl::Status MarkNullValues(const std::string& json, logapi::v1::ProduceRequest& request) {
  if (!MayHaveNullAfter(json, ":")) return absl::OkStatus();

  std::vector<logapi::v1::Record*> records;
  if (request.has_record()) records.push_back(request.mutable_record());
  for (logapi::v1::Record& record : *request.mutable_records()) records.push_back(&record);

  // The same parser accepts the same notations, such as names without quotes.
  Struct document;
  const bool is_parsed = google::protobuf::util::JsonStringToMessage(json, &document).ok();
  std::vector<const Struct*> written;
  for (const char* name : {"record", "records"}) {
    const auto member = document.fields().find(name);
    if (member != document.fields().end()) CollectObjects(member->second, written);
  }
  if (!is_parsed || written.size() != records.size()) {
    return absl::InvalidArgumentError(
        "it is unclear which records of the request are tombstones; write each field only once");
  }

  for (size_t i = 0; i < records.size(); ++i) {
    CAIRN_RETURN_IF_ERROR(MarkIfNull(*written[i], *records[i]));
  }
  return absl::OkStatus();
}

}  // namespace cairn::rpc
