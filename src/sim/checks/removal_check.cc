#include "sim/checks/removal_check.h"

#include <algorithm>
#include <set>

#include "base/strings.h"
#include "log/batch_thinning.h"

namespace cairn::sim {

void RemovalCheck::Follow(const broker::TopicSettings& settings) {
  for (size_t i = 0; i < cluster_.size(); ++i) {
    has_clock_jumped_ = has_clock_jumped_ || cluster_.machine(i).wall_offset_ms() != 0;
  }
  const Setting now{broker::RetentionOf(settings).ms, broker::IsCompacted(settings)};
  if (!settings_.empty()) {
    Setting& last = settings_.back();
    if (last.retention_ms == now.retention_ms && last.compacts == now.compacts) return;
    last.replaced_ms = world_.now_ms();
  }
  settings_.push_back(now);
}

void RemovalCheck::CheckReplicas(GroupId group) {
  for (const size_t number : cluster_.InService()) {
    Machine& machine = cluster_.machine(number);
    if (!machine.up() || !cluster_.Belongs(machine)) continue;
    const auto hosted = machine.node().host().Find(group);
    if (hosted == nullptr || hosted->replica == nullptr) continue;
    const Machine::Calm calm(machine);
    CheckLog(machine.name(), *hosted->log(), hosted->partition->high_watermark());
  }
}

void RemovalCheck::CheckLog(const std::string& machine, const log::Log& log, Offset committed) {
  if (sent_ms_.empty()) return;
  std::set<Offset> present;
  const auto note = [&present](const log::KeyedRecord& record) { present.insert(record.offset); };
  Offset read = std::max(log.start_offset(), sent_ms_.begin()->first);
  while (read < std::min(committed, log.end_offset())) {
    // History judges the logs that cannot be read.
    const auto entries = log.Read(read, committed, 1 << 20);
    if (!entries.ok() || entries->empty()) break;
    for (const log::Entry& entry : *entries) {
      if (entry.header.kind == log::EntryKind::kBatch && !log::ForEachRecord(entry, note).ok())
        return;
    }
    read = entries->back().header.end_offset();
  }
  std::erase_if(sent_ms_, [&](const auto& record) {
    if (record.first >= read || present.contains(record.first)) return false;
    world_.coverage.Judged("removed-record");
    if (!MayRemove(record.second)) {
      world_.Find(base::StrCat(
          machine, " has removed offset ", record.first.value(), ", sent at ", record.second,
          " ms, under a setting that was replaced before the record became eligible"));
    }
    return true;
  });
}

bool RemovalCheck::MayRemove(int64_t sent_ms) const {
  return std::ranges::any_of(settings_, [&](const Setting& setting) {
    if (!setting.compacts && setting.retention_ms < 0) return false;
    const int64_t age_ms = setting.compacts || has_clock_jumped_ ? 0 : setting.retention_ms;
    return sent_ms + age_ms <= std::min(setting.replaced_ms, world_.now_ms());
  });
}

}  // namespace cairn::sim
