// Latch: a std::latch whose wait ThreadSanitizer can see.
#pragma once

#include <latch>

namespace cairn::base {

class Latch : public std::latch {
 public:
  using std::latch::latch;

  // The last load of std::latch::wait happens inside libstdc++, which is not instrumented.
  void Wait() const {
    while (!try_wait()) wait();
  }

 private:
  using std::latch::wait;
};

}  // namespace cairn::base
