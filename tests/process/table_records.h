// Records for a compacted topic, as `cairn produce --jsonl` takes them.
#pragma once

#include <string>

namespace cairn::testing {

// Ten values for the key "kept" and for "gone", which is then deleted.
inline std::string TableRecords(const std::string& mark) {
  std::string lines;
  for (int i = 0; i < 10; ++i) {
    for (const char* const key : {"kept", "gone"}) {
      lines +=
          std::string(R"({"key":")") + key + R"(","value":")" + mark + std::to_string(i) + "\"}\n";
    }
  }
  return lines + R"({"key":"gone","value":null})" + "\n";
}

}  // namespace cairn::testing
