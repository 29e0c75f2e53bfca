// The calls for a cluster's state that Admin does not offer. Not in the installed library.
//
// Thread-safe. Every call blocks for at most the client's timeout, and has the errors of Admin.
// Group ids are in the form of base::EscapeName.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cairn/admin.h"
#include "client/client_impl.h"

namespace cairn::client {

template <typename Items>
struct Listing {
  Items items = {};
  bool incomplete = false;  // the caller may not see the others
};

absl::StatusOr<Listing<std::vector<std::string>>> ListGroupIds(const Client::Impl& client);

// Errors of the calls below: also UNIMPLEMENTED from a server before 0.5.

using SettingsByGroup = std::map<std::string, std::map<std::string, std::string>>;
absl::StatusOr<Listing<SettingsByGroup>> ListGroupSettings(const Client::Impl& client);

// As Admin::ListUsers, with the keys in UserInfo::salts.
absl::StatusOr<UsersInfo> ExportVerifiers(const Client::Impl& client);

}  // namespace cairn::client
