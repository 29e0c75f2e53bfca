#include "apps/records/record_printer.h"

#include <utility>

#include "apps/records/annotated_json.h"
#include "apps/records/record_json.h"
#include "base/json_bytes.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

// `what`: "key" or "value".
void AppendDecoded(std::string_view what, const decoding::DecodedRecord& decoded,
                   std::string& out) {
  for (const auto& [name, text] : {std::pair("_json", &decoded.json),
                                   {"_note", &decoded.note},
                                   {"_message", &decoded.message}}) {
    if (text->empty()) continue;
    out += ',';
    base::AppendJsonBytes(base::StrCat(what, name), *text, out);
  }
  if (!decoded.branches.empty()) out += base::StrCat(",\"", what, "_branches\":", decoded.branches);
  if (decoded.is_incomplete) out += base::StrCat(",\"", what, "_incomplete\":true");
}

// `key` is null if it is not printed.
std::string WhyUndecoded(const ConsumedRecord& record, const decoding::DecodedRecord* key,
                         const decoding::DecodedRecord& value) {
  using decoding::RecordDecoder;
  if (const std::string why = RecordDecoder::ValueFailure(record, value); !why.empty()) {
    return "its value cannot be decoded: " + why;
  }
  if (key == nullptr || RecordDecoder::MayHaveBinaryKey(record)) return "";
  const std::string why = RecordDecoder::KeyFailure(record, *key);
  return why.empty() ? "" : "its key cannot be decoded: " + why;
}

}  // namespace

RecordPrinter::RecordPrinter(std::string_view format, std::string key_separator, bool annotates)
    : format_(format == "json"  ? Format::kJson
              : format == "raw" ? Format::kRaw
                                : Format::kValue),
      key_separator_(std::move(key_separator)),
      annotates_(annotates) {}

void RecordPrinter::Append(const ConsumedRecord& record, std::string_view topic, int32_t partition,
                           const decoding::RecordDecoder& decoder, std::string& out,
                           std::string* failure) const {
  // The usual case in a pipe, where the empty decodings would cost more than the copy.
  if (format_ == Format::kValue && key_separator_.empty() && !decoder.may_decode()) {
    if (record.value) out.append(*record.value);
    out += '\n';
    return;
  }
  decoding::DecodedRecord key;
  decoding::DecodedRecord value;
  if (format_ != Format::kRaw && decoder.may_decode()) {
    if (format_ == Format::kJson || !key_separator_.empty()) key = decoder.KeyOf(record);
    value = decoder.ValueOf(record);
  }
  if (format_ == Format::kJson) {
    const size_t begin = out.size();
    AppendJson(record, partition, out);
    if (decoder.may_decode()) {
      out.resize(out.size() - 2);  // the bracket and the newline
      AppendDecoded("key", key, out);
      AppendDecoded("value", value, out);
      out += "}\n";
    }
    // A topic's name has no character that JSON escapes.
    if (!topic.empty()) out.insert(begin + 1, base::StrCat(R"("topic":")", topic, R"(",)"));
    return;
  }
  if (failure != nullptr)
    *failure = WhyUndecoded(record, key_separator_.empty() ? nullptr : &key, value);
  if (annotates_) {
    key.json = AnnotatedJson(key);
    value.json = AnnotatedJson(value);
  }
  if (!key_separator_.empty()) {
    if (record.key) out.append(key.json.empty() ? *record.key : key.json);
    out.append(key_separator_);
  }
  if (record.value) out.append(value.json.empty() ? *record.value : value.json);
  if (format_ == Format::kValue) out += '\n';
}

}  // namespace cairn::apps
