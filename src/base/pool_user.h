// PoolUser: whose share of a pool a request uses. A value.
#pragma once

#include <string>

namespace cairn::base {

struct PoolUser {
  std::string name = {};    // "": all anonymous clients together, or the node itself
  bool privileged = false;  // a super user, who may use the reserve

  template <typename Self, typename Visitor>
  static void Fields(Self& self, Visitor& v) {
    v("name", self.name);
    v("privileged", self.privileged);
  }
};

}  // namespace cairn::base
