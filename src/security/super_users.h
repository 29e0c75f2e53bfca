// SuperUsers: the principals that ACLs and connection quotas do not apply to. A value.
#pragma once

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "security/caller.h"

namespace cairn::security {

// "shop" and "User:shop" are both "User:shop"; "Group:billing" stays.
inline std::string PrincipalOf(const std::string& name) {
  return name.starts_with("User:") || name.starts_with("Group:") ? name : "User:" + name;
}

class SuperUsers {
 public:
  SuperUsers() = default;
  explicit SuperUsers(const std::vector<std::string>& names) {
    for (const std::string& name : names) principals_.insert(PrincipalOf(name));
  }

  bool Contains(const std::string& subject, const Principals& others = nullptr) const {
    return principals_.contains("User:" + subject) ||
           (others != nullptr && std::ranges::any_of(*others, [this](const std::string& other) {
              return principals_.contains(other);
            }));
  }
  bool Contains(const Caller& caller) const {
    return Contains(DisplayName(caller), caller.principals);
  }
  const std::set<std::string>& principals() const { return principals_; }

 private:
  std::set<std::string> principals_;
};

}  // namespace cairn::security
