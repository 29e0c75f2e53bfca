#include "cluster/quota/shared_pools.h"

#include <algorithm>
#include <cmath>

#include "base/printable.h"
#include "base/strings.h"

namespace cairn::cluster {

std::shared_ptr<void> SharedPools::Add(std::string name, std::shared_ptr<const base::Pool> pool) {
  auto entry = std::make_shared<Entry>(Entry{std::move(name), std::move(pool)});
  const base::MutexLock lock(mutex_);
  std::erase_if(entries_, [](const auto& one) { return one.expired(); });
  entries_.push_back(entry);
  return entry;
}

std::map<std::string, base::PoolUsage> SharedPools::Usage() const {
  std::map<std::string, base::PoolUsage> all;
  const base::MutexLock lock(mutex_);
  for (const auto& listed : entries_) {
    const auto entry = listed.lock();
    if (entry == nullptr) continue;
    base::PoolUsage usage = entry->pool->Usage();
    base::PoolUsage& highest = all[entry->name];
    highest.used_ratio = usage.used_ratio = std::max(usage.used_ratio, highest.used_ratio);
    if (usage.share_ratio > highest.share_ratio) highest = std::move(usage);
  }
  return all;
}

std::vector<std::string> SharedPools::Poll() {
  const auto all = Usage();
  std::vector<std::string> lines;
  const base::MutexLock lock(mutex_);
  auto before = std::exchange(full_looks_, {});
  for (const auto& [name, usage] : all) {
    if (std::max(usage.used_ratio, usage.share_ratio) < kAlmostFull) continue;
    const int looks = full_looks_[name] = std::min(before[name] + 1, kLooksBeforeReport);
    if (looks < kLooksBeforeReport) continue;
    std::string& line = lines.emplace_back(base::StrCat(
        "its shared pool ", name, " is ", std::lround(100 * usage.used_ratio), " % full"));
    if (usage.top_user.empty()) continue;
    line += base::StrCat(", and user ", base::Printable(usage.top_user), " has used ",
                         std::lround(100 * usage.share_ratio), " % of its share");
  }
  return lines;
}

}  // namespace cairn::cluster
