#include "cluster/peers/contacts.h"

#include <algorithm>
#include <utility>

namespace cairn::cluster {
namespace {

// The sender of an older report has restarted, and has not caught up.
constexpr int64_t kContactsFreshMs = 3 * ContactTable::kRepeatMs;

}  // namespace

NodeId Contacts::RelayFor(NodeId node) const {
  for (const auto& [sender, report] : reports) {
    if (sender != node && std::ranges::binary_search(report.heard, node)) return sender;
  }
  return {};
}

bool Contacts::LacksMetadata(NodeId node) const {
  return std::ranges::any_of(reports, [node](const auto& report) {
    const auto& nodes = report.second.lacking_metadata;
    return nodes.has_value() && std::ranges::contains(*nodes, node);
  });
}

NodeId Contacts::ReportedController(Term least) const {
  NodeId controller;
  for (const auto& [sender, report] : reports) {
    if (report.controller == NodeId() || report.term < least) continue;
    controller = report.controller;
    least = report.term;
  }
  return controller;
}

bool Contacts::MayLead(NodeId node, const consensus::Configuration& configuration) const {
  const auto found = reports.find(node);
  if (found == reports.end()) return !are_expected;
  if (found->second.has_slow_disk.value_or(false)) return false;

  const auto is_heard_voter = [&heard = found->second.heard](const consensus::Member& member) {
    return member.role == consensus::MemberRole::kVoter &&
           std::ranges::binary_search(heard, member.node);
  };
  const auto heard_voters = std::ranges::count_if(configuration.members(), is_heard_voter);
  return static_cast<size_t>(heard_voters) > configuration.voter_count() / 2;
}

bool ContactTable::Take(NodeId from, ContactReport report, int64_t now_ms) {
  std::ranges::sort(report.heard);
  taken_ms_[from] = now_ms;

  const auto known = latest_.reports.find(from);
  if (known != latest_.reports.end() && known->second == report) return false;
  latest_.reports[from] = std::move(report);
  published_.reset();
  return true;
}

std::shared_ptr<const Contacts> ContactTable::Refresh(const std::set<NodeId>& heard,
                                                      bool are_expected, int64_t now_ms) {
  std::erase_if(taken_ms_, [&](const auto& taken) {
    return !heard.contains(taken.first) || now_ms - taken.second > kContactsFreshMs;
  });
  const size_t dropped = std::erase_if(
      latest_.reports, [this](const auto& report) { return !taken_ms_.contains(report.first); });

  if (published_ == nullptr || dropped > 0 || latest_.are_expected != are_expected) {
    latest_.are_expected = are_expected;
    published_ = std::make_shared<const Contacts>(latest_);
  }
  return published_;
}

}  // namespace cairn::cluster
