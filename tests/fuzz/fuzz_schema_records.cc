// The records of _schemas, one on each line: a key, and after a tab its value.
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "base/items.h"
#include "schemas/schema_table.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cairn::schemas::SchemaTable table;
  for (const std::string_view line :
       cairn::base::ItemsOf({reinterpret_cast<const char*>(data), size}, "\n")) {
    const size_t tab = line.find('\t');
    table.Apply(0, line.substr(0, tab),
                tab == line.npos ? std::nullopt : std::optional(line.substr(tab)));
  }
  size_t versions = 0;
  for (const auto& [name, subject] : table.subjects()) {
    for (const auto& version : subject.versions) {
      CAIRN_CHECK(table.Find(version.id) != nullptr && version.id <= table.last_id(),
                  "each version has its schema");
      ++versions;
    }
  }
  CAIRN_CHECK(versions == table.versions(), "the versions are counted");
  return 0;
}
