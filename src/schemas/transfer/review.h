// What would not work if cairn's registry took over a topic _schemas. Pure.
#pragma once

#include <string>
#include <vector>

#include "schemas/schema_table.h"

namespace cairn::schemas {

struct Review {
  std::string problem;                // blocks all registrations; "": none
  std::vector<std::string> warnings;  // each names its subject
};

// Parses the latest version of each subject.
Review ReviewTable(const SchemaTable& table);

}  // namespace cairn::schemas
