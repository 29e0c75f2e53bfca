// SuperUsers: the principals that ACLs and connection quotas do not apply to. A value.
#pragma once

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "security/caller.h"
#include "security/principal.h"

namespace cairn::security {

class SuperUsers {
 public:
  SuperUsers() = default;
  // A name counts as Principal::Parse reads it, and also literally, as earlier releases read it.
  explicit SuperUsers(const std::vector<std::string>& names) {
    for (const std::string& name : names) {
      principals_.insert({Principal::Parse(name).text(), Principal::Literal(name).text()});
    }
  }

  bool Contains(const std::string& subject, const Principals& others = nullptr) const {
    return principals_.contains(Principal::User(subject).text()) ||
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
