// Two schemas, separated by a form feed, in each format. A stored text must parse again and accept
// itself, and no comparison may crash or hang. The second is also encoded as a value of the first.
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "base/check.h"
#include "schemas/formats/parsed_schema.h"

namespace {

using cairn::schemas::Budget;
using cairn::schemas::Parsed;
using cairn::schemas::SchemaType;

void Exercise(SchemaType type, const std::string& first, const std::string& second) {
  const Parsed reader = ParseSchema(type, first, {});
  if (!reader.ok()) return;
  const Parsed stored = ParseSchema(type, (*reader)->text, {});
  CAIRN_CHECK(stored.ok(), "a stored text can be parsed");
  CAIRN_CHECK((*stored)->Identity() == (*reader)->Identity(), "a stored text is the same schema");
  CAIRN_CHECK(ParseSchema(type, (*reader)->NormalizedText(), {}).ok(), "so is its normal form");
  EncodeRecord(**reader, 1, second, "").IgnoreError();
  Budget budget;
  // In Avro, an alias may equal the name of another field.
  CAIRN_CHECK(!absl::IsFailedPrecondition((*reader)->Accepts(**stored, budget)) ||
                  type == SchemaType::kAvro,
              "a schema reads its own data");
  for (const Parsed& writer :
       {ParseSchema(type, second, {}), ParseSchema(type, second, {{"a", first}})}) {
    if (!writer.ok()) continue;
    (*reader)->Accepts(**writer, budget).IgnoreError();
    (*writer)->Accepts(**reader, budget).IgnoreError();
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  const size_t split = input.find('\f');
  for (const SchemaType type : {SchemaType::kAvro, SchemaType::kProtobuf, SchemaType::kJson}) {
    Exercise(type, input.substr(0, split), input.substr(split + 1));
  }
  Exercise(SchemaType::kProtobuf, absl::Base64Escape(input), "");
  return 0;
}
