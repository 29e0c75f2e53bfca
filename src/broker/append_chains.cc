#include "broker/append_chains.h"

#include <utility>

#include "base/error_info.h"

namespace cairn::broker {

absl::Status AppendChains::Check(const log::ChainPosition& position) const {
  if (position.predecessor == 0) return absl::OkStatus();

  for (const auto* period : {&current_, &previous_}) {
    const auto last = period->find(position.chain);
    if (last != period->end() && last->second == position.predecessor) return absl::OkStatus();
  }
  return base::MakeError(absl::StatusCode::kResourceExhausted,
                         "the stream's previous request is not known to be stored; try again",
                         base::reason::kOverloaded);
}

void AppendChains::Note(const log::ChainPosition& position, int64_t now_ns) {
  if (position.number == 0) return;

  if (now_ns - period_start_ns_ >= kRememberNs) {
    previous_ = std::exchange(current_, {});
    period_start_ns_ = now_ns;
  }
  current_[position.chain] = position.number;
}

void AppendChains::Clear() {
  current_.clear();
  previous_.clear();
}

}  // namespace cairn::broker
