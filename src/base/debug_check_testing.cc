// Linked into every test program. Switches the debug checks on for it and for the processes that it
// starts, unless the environment already has a value.
#include <cstdio>
#include <cstdlib>

namespace {

// The priority runs this before the static initializer that reads the variable.
[[gnu::constructor(101)]] void EnableDebugChecksByDefault() {
  if (setenv("CAIRN_DEBUG_CHECKS", "1", /*replace=*/0) == 0) return;
  std::perror("cannot set CAIRN_DEBUG_CHECKS");
  std::abort();
}

}  // namespace
