#include "cluster/membership/formation.h"

#include <utility>

#include "base/gather.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kFormationPollNs = 300'000'000;
// A founder uses only votes in their first half, which leaves it time to become a member.
constexpr int64_t kFormationVoteNs = 10'000'000'000;
// Other nodes name these addresses.
constexpr size_t kMaxLearnedAddresses = 1'000;
constexpr size_t kMaxLearnedAddressBytes = 300;

}  // namespace

void Formation::Start() {
  scope_.Post([this] { scope_.After(dependencies_.listen_ns, [this] { Poll(); }); });
}

FormAnswer Formation::Answer(const FormRequest& request) {
  if (scope_.stopped()) return {.node = dependencies_.node, .knows_cluster = true};
  Learn(request.address);
  FormAnswer answer{.node = dependencies_.node,
                    .expect = dependencies_.expect,
                    .votes = request.wants_vote && VoteFor(request.node),
                    .addresses = {learned_.begin(), learned_.end()}};
  if (dependencies_.security != 0) answer.security.emplace(dependencies_.security);
  return answer;
}

void Formation::Learn(const std::string& address) {
  if (learned_.size() < kMaxLearnedAddresses && address.size() <= kMaxLearnedAddressBytes) {
    learned_.insert(address);
  }
}

bool Formation::VoteFor(const base::Uuid& node) {
  const int64_t now_ns = dependencies_.clock->MonotonicNs();
  if (node != vote_ && now_ns < vote_ends_ns_) return false;
  vote_ = node;
  vote_ends_ns_ = now_ns + kFormationVoteNs;
  return true;
}

void Formation::Poll() {
  std::set<std::string> addresses = learned_;
  for (std::string& address : dependencies_.addresses()) addresses.insert(std::move(address));
  addresses.erase(dependencies_.address);
  Ask(addresses, /*wants_vote=*/false);
}

void Formation::Ask(const std::set<std::string>& addresses, bool wants_vote) {
  const base::Gather<Answers> round(
      scope_.Bind([this, wants_vote](const Answers& answers) { OnAnswers(answers, wants_vote); }));
  for (const std::string& address : addresses) {
    dependencies_.peers->CallAddress<calls::Form>(
        address,
        {.node = dependencies_.node, .address = dependencies_.address, .wants_vote = wants_vote},
        round.Part(
            [address = std::string(address)](Answers& answers, absl::StatusOr<FormAnswer> answer) {
              if (answer.ok()) answers[address] = *std::move(answer);
            }));
  }
}

void Formation::OnAnswers(const Answers& answers, bool wanted_vote) {
  const base::Uuid& self = dependencies_.node;
  std::set<base::Uuid> nodes = {self};
  std::set<std::string> addresses;
  std::string mismatch;
  for (const auto& [address, answer] : answers) {
    for (const std::string& other : answer.addresses) Learn(other);
    if (answer.knows_cluster) return Wait(base::StrCat(address, " knows an existing cluster"));
    if (answer.expect != dependencies_.expect) {
      mismatch = base::StrCat("; ", address, " does not count, because its bootstrap_expect is ",
                              answer.expect);
    } else if (const SecurityMode mode = answer.security.value_or(0);
               mode != dependencies_.security) {
      // The node with the least security could found the cluster.
      mismatch = base::StrCat("; ", address, " does not count, because its security is ",
                              SecurityText(mode), ", and that of this node is ",
                              SecurityText(dependencies_.security));
    } else if (answer.votes || !wanted_vote) {
      const bool is_new = nodes.insert(answer.node).second;
      if (is_new) addresses.insert(address);
    }
  }

  if (nodes.size() < dependencies_.expect) {
    return Wait(
        base::StrCat(nodes.size(), " of ", dependencies_.expect, " nodes have met", mismatch));
  }
  if (!wanted_vote) {
    if (*nodes.begin() == self && VoteFor(self)) return Ask(addresses, /*wants_vote=*/true);
    return Wait("another node is about to form it");
  }

  const bool is_late = dependencies_.clock->MonotonicNs() > vote_ends_ns_ - kFormationVoteNs / 2;
  if (vote_ != self || is_late) {
    return Wait("the votes of the other nodes came too late");
  }
  Stop();
  dependencies_.found();
}

void Formation::Wait(const std::string& why) {
  if (waits_for_ != why) {
    waits_for_ = why;
    dependencies_.on_wait(why);
  }
  scope_.After(kFormationPollNs, [this] { Poll(); });
}

}  // namespace cairn::cluster
