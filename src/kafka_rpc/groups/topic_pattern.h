// The regular expressions with which members subscribe to topics.
#pragma once

#include <string>
#include <string_view>

namespace cairn::kafka_rpc {

// Converts the syntax of RE2/J, which Kafka uses, to that of RE2. Versions of RE2 before 2023 know
// a named group only as `(?P<name>...)`, and not as `(?<name>...)`. An invalid expression stays
// invalid.
std::string ToRe2Syntax(std::string_view pattern);

}  // namespace cairn::kafka_rpc
