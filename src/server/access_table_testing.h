// For tests: access_table.txt, which lists every operation of every protocol with the rights that
// it takes.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_split.h"

namespace cairn::server {

struct AccessRow {
  std::string operation;   // "log.v1.Log.Produce", "kafka.Fetch", "http./metrics", "node.Join"
  std::string field;       // of the request, with the name of the object; "": the object is "*"
  std::string prefix;      // of that name in the policy: "", or "group:"
  bool somewhere = false;  // a right on any object is enough
  std::set<std::string> actions;  // one is enough
  // Instead of actions, see the head of the file: "anyone", "identity", "any", "node", "member".
  std::string callers;
  std::set<std::string> acls =
      {};  // one is enough: "read", "cluster:alter"; none: `callers` decides

  bool is_of(std::string_view protocol) const { return operation.starts_with(protocol); }
  // Without its protocol.
  std::string name() const { return operation.substr(operation.find('.') + 1); }
  // Whether a caller whose only action is `action`, "" for none, may do this. `own_object`: its
  // right is on the object that is asked for; what is about no object is always its own.
  bool Allows(const std::string& action, bool own_object) const {
    if (callers == "anyone" || callers == "identity") return true;
    if (callers == "any") return !action.empty();
    return actions.contains(action) && (own_object || field.empty());
  }
};

inline std::vector<AccessRow> ReadAccessTable() {
  std::ifstream file(ACCESS_TABLE);
  std::vector<AccessRow> rows;
  for (std::string line; std::getline(file, line);) {
    if (line.empty() || line[0] == '#') continue;
    const std::vector<std::string> words = absl::StrSplit(line, ' ', absl::SkipEmpty());
    AccessRow row{.operation = words.at(0)};
    row.somewhere = words.at(1) == "?";
    if (words[1] != "-" && !row.somewhere) row.field = words[1];
    if (const size_t colon = row.field.find(':'); colon != std::string::npos) {
      row.prefix = row.field.substr(0, colon + 1);
      row.field.erase(0, colon + 1);
    }
    const auto slash = std::ranges::find(words, "/");
    row.actions.insert(words.begin() + 2, slash);
    if (slash != words.end()) row.acls.insert(slash + 1, words.end());
    for (const char* callers : {"anyone", "identity", "any", "node", "member"}) {
      if (row.actions.erase(callers) > 0) row.callers = callers;
    }
    EXPECT_EQ(row.actions.empty(), !row.callers.empty()) << line;
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace cairn::server
