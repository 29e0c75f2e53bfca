// The further names by which ACLs know a caller.
#pragma once

#include <memory>
#include <string>
#include <vector>

namespace cairn::security {

// "User:CN=shop,O=Example" for a certificate, "Group:NAME" for each group of a token. Null: none.
// Immutable, and shared by the requests of a connection.
using Principals = std::shared_ptr<const std::vector<std::string>>;

// The subject of every client of a node that does not authenticate its clients.
inline constexpr char kAnonymous[] = "ANONYMOUS";

}  // namespace cairn::security
