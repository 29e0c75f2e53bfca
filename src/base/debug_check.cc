#include "base/debug_check.h"

#include <cstdlib>
#include <string_view>

namespace cairn::base {
namespace {

bool EnvironmentEnablesDebugChecks() {
  const char* const value = std::getenv("CAIRN_DEBUG_CHECKS");
  return value != nullptr && std::string_view(value) == "1";
}

}  // namespace

std::atomic<bool> debug_checks_enabled{EnvironmentEnablesDebugChecks()};

}  // namespace cairn::base
