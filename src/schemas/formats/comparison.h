// What the compatibility checks and the encoders of all formats share. Thread-compatible.
#pragma once

#include <cstddef>
#include <map>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/strings.h"

namespace cairn::schemas {

template <typename... Parts>
absl::Status Incompatible(const Parts&... parts) {
  return absl::FailedPreconditionError(base::StrCat(parts...));
}

// Puts one more step in front of the path of an incompatibility: "/customer/name: cause".
inline absl::Status Within(std::string_view step, const absl::Status& status) {
  constexpr size_t kMaxStepBytes = 100;
  constexpr size_t kMaxMessageBytes = 1000;
  const std::string_view rest = base::StdView(status.message());
  if (!absl::IsFailedPrecondition(status) || rest.size() > kMaxMessageBytes) return status;
  return Incompatible("/", step.substr(0, kMaxStepBytes), rest.starts_with('/') ? "" : ": ", rest);
}

// Remembers the verdict on each pair of a reader's and a writer's type. A pair that is being
// compared is assumed to be compatible, so that the comparison of recursive types ends.
template <typename Pair>
class Verdicts {
 public:
  absl::Status Decide(const Pair& pair, absl::FunctionRef<absl::Status()> compare) {
    const auto [verdict, is_new] = verdicts_.try_emplace(pair);
    if (!is_new) return verdict->second;
    const size_t before = compatible_.size();
    verdict->second = compare();
    if (verdict->second.ok()) {
      compatible_.push_back(verdict);
    } else {
      // These may have relied on the assumption.
      for (; compatible_.size() > before; compatible_.pop_back()) {
        verdicts_.erase(compatible_.back());
      }
    }
    return verdict->second;
  }

 private:
  std::map<Pair, absl::Status> verdicts_;
  std::vector<typename std::map<Pair, absl::Status>::iterator> compatible_;
};

}  // namespace cairn::schemas
