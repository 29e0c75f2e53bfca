// PoolUser: whose share of a pool a request uses. A value.
#pragma once

#include <string>

namespace cairn::base {

struct PoolUser {
  std::string name = {};    // "": all anonymous clients together, or the node itself
  bool privileged = false;  // a super user, who may use the reserve

  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("privileged", self.privileged);
  }
};

}  // namespace cairn::base
