#include "cluster/peers/greeter.h"

#include <sstream>
#include <utility>

#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {

void Greeter::Poll(std::set<std::string> addresses, bool alone) {
  if (alone) addresses.insert(learned_.begin(), learned_.end());
  std::erase_if(tries_, [&](const auto& entry) { return !addresses.contains(entry.first); });
  if (!alone) {
    std::erase_if(addresses, [this](const std::string& address) {
      const auto tried = tries_.find(address);
      return tried != tries_.end() && tried->second >= kMaxTries;
    });
  }
  const int64_t now_ns = dependencies_.clock->MonotonicNs();
  for (const std::string& address : schedule_.TakeDue(addresses, now_ns)) {
    dependencies_.peers->CallAddress<calls::Greeting>(
        address, {},
        scope_.Bind([this, address](const auto& answer) { OnAnswer(address, answer); }));
  }
}

void Greeter::OnAnswer(const std::string& address, const absl::StatusOr<std::string>& answer) {
  int& tries = tries_[address];
  tries = answer.ok() ? kMaxTries : tries + 1;
  schedule_.Answered(address, std::string(base::StdView(answer.status().message())),
                     dependencies_.clock->MonotonicNs());
  if (!answer.ok()) return;
  std::istringstream lines(*answer);
  for (std::string line; learned_.size() < kMaxNodes && std::getline(lines, line);) {
    if (!line.empty() && line.size() <= kMaxAddressBytes) learned_.insert(std::move(line));
  }
}

}  // namespace cairn::cluster
