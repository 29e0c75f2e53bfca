// Parts of a JSON text as they are written. The parser sorts members and rounds numbers, which
// would change a key. Pure functions; the results are views into `text`, which must be valid JSON.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace cairn::apps {

// The member `name` of an object, or the item of an array with that index; "" if there is none. As
// in the parser, the last of several members with one name counts.
std::string_view MemberAsWritten(std::string_view text, const std::string& name);

// `value` is a part of `root`, which is the parsed `text`.
std::string_view ValueAsWritten(std::string_view text, const nlohmann::json& root,
                                const nlohmann::json& value);

}  // namespace cairn::apps
