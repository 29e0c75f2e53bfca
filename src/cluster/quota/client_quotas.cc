#include "cluster/quota/client_quotas.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace cairn::cluster {
namespace {

constexpr double kNsPerSecond = 1e9;
// Each request counts as 0.1 ms of a thread's time.
constexpr double kRequestsPerPercent = 100;
constexpr double kMutationBurstSeconds = 10;

// The user names of a client, from the most specific one.
std::vector<std::string> QuotaUsersOf(std::string_view user, const security::Principals& others) {
  std::vector<std::string> names;
  if (others != nullptr) {
    for (const std::string& text : *others) {
      const auto other = security::Principal::FromText(text);
      if (other && other->type() == security::Principal::Type::kUser && other->name() != user) {
        names.push_back(other->name());
      }
    }
  }
  names.emplace_back(user.empty() ? security::kAnonymous : user);
  return names;
}

}  // namespace

struct ClientQuotas::Connections {
  base::Mutex mutex;
  std::map<std::string, size_t> by_user CAIRN_GUARDED_BY(mutex);
};

ClientQuotas::ClientQuotas(const env::Clock& clock, QuotaCounters& counters)
    : clock_(clock), counters_(counters), connections_(std::make_shared<Connections>()) {}

void ClientQuotas::SetTable(const QuotaTable& table) {
  const base::MutexLock lock(mutex_);
  const auto rates = [](const QuotaLimits* limits) {
    return limits != nullptr && IsRate(limits->begin()->first) ? 1 : 0;
  };
  int64_t added = 0;
  QuotaTable::ForEachDifference(
      table_, table, [&](const QuotaEntity&, const QuotaLimits* before, const QuotaLimits* after) {
        added += rates(after) - rates(before);
      });
  table_ = table;
  entities_with_rates_ += added;
  has_rates_ = entities_with_rates_ > 0;
  if (!has_rates()) buckets_.clear();
}

// Kafka's order of precedence (KIP-55): the user, the default user, no user; and within each, the
// client id, the default client id, none.
std::optional<ClientQuotas::Rate> ClientQuotas::RateOf(QuotaKey key,
                                                       const QuotaClient& client) const {
  using Names = std::array<std::optional<std::string>, 3>;
  const std::vector<std::string> users = QuotaUsersOf(client.user, client.principals);
  const std::string client_id(client.client_id.substr(0, kMaxQuotaNameBytes + 1));
  for (size_t i = 0; i < users.size() + 2; ++i) {
    const std::string& user = users[std::min(i, users.size() - 1)];
    std::optional<std::string> by_user;
    if (i <= users.size()) by_user = i < users.size() ? user : "";
    for (const auto& by_id : Names{client_id, "", std::nullopt}) {
      const auto limit = FindLimit(table_, {.user = by_user, .client_id = by_id}, key);
      if (!limit) continue;
      const double rate = *limit * (key == QuotaKey::kRequestPercentage ? kRequestsPerPercent : 1);
      return Rate{
          .per_second = rate,
          .burst = rate * (key == QuotaKey::kControllerMutationRate ? kMutationBurstSeconds : 1),
          .bucket = {key, by_user ? user : "", by_id ? "=" + client_id : ""}};
    }
  }
  return std::nullopt;
}

ClientQuotas::Bucket& ClientQuotas::BucketOf(Rate& rate, int64_t now_ns) {
  const auto tokens_now = [now_ns](const Bucket& bucket) {
    return bucket.tokens +
           static_cast<double>(now_ns - bucket.filled_ns) / kNsPerSecond * bucket.per_second;
  };
  if (buckets_.size() >= kMaxTokenBuckets && !buckets_.contains(rate.bucket)) {
    if (now_ns >= next_sweep_ns_) {
      next_sweep_ns_ = now_ns + static_cast<int64_t>(kNsPerSecond);
      std::erase_if(buckets_, [&](const auto& one) { return tokens_now(one.second) >= 0; });
    }
    if (buckets_.size() >= kMaxTokenBuckets) std::get<2>(rate.bucket).clear();
  }
  const auto [entry, is_new] = buckets_.try_emplace(rate.bucket);
  Bucket& bucket = entry->second;
  const double tokens = is_new ? rate.burst : std::min(tokens_now(bucket), rate.burst);
  bucket = {.tokens = tokens,
            .filled_ns = now_ns,
            .per_second = rate.per_second,
            .refused_reads = tokens < rate.burst ? bucket.refused_reads : 0};
  return bucket;
}

int64_t ClientQuotas::Charge(QuotaKey key, const QuotaClient& client, double amount) {
  if (!has_rates()) return 0;
  const base::MutexLock lock(mutex_);
  std::optional<Rate> rate = RateOf(key, client);
  if (!rate) return 0;
  return Take(key, BucketOf(*rate, clock_.MonotonicNs()), amount);
}

int64_t ClientQuotas::Bucket::PauseFor(double amount) const {
  return static_cast<int64_t>(
      std::min(amount / per_second * kNsPerSecond, static_cast<double>(kMaxPauseNs)));
}

int64_t ClientQuotas::Take(QuotaKey key, Bucket& bucket, double amount) {
  bucket.tokens -= amount;
  if (bucket.tokens < 0) counters_.AddPause(key, bucket.PauseFor(std::min(amount, -bucket.tokens)));
  return bucket.DebtNs();
}

void ClientQuotas::Refund(QuotaKey key, const QuotaClient& client, double amount) {
  const base::MutexLock lock(mutex_);
  if (std::optional<Rate> rate = RateOf(key, client)) {
    BucketOf(*rate, clock_.MonotonicNs()).tokens += amount;
  }
}

ClientQuotas::ReadAllowance ClientQuotas::AllowRead(const QuotaClient& client) {
  if (!has_rates()) return {};
  const base::MutexLock lock(mutex_);
  std::optional<Rate> rate = RateOf(QuotaKey::kConsumerByteRate, client);
  if (!rate) return {};
  Bucket& bucket = BucketOf(*rate, clock_.MonotonicNs());
  const int64_t pause_ns = bucket.DebtNs();
  if (pause_ns > 0) ++bucket.refused_reads;
  return {.pause_ns = pause_ns,
          .max_bytes = static_cast<size_t>(std::clamp(rate->burst, 1.0, double{UINT32_MAX}))};
}

ClientQuotas::ReadCharge ClientQuotas::ChargeRead(const QuotaClient& client, size_t bytes,
                                                  InDebt in_debt) {
  if (!has_rates() || bytes == 0) return {};
  const base::MutexLock lock(mutex_);
  std::optional<Rate> rate = RateOf(QuotaKey::kConsumerByteRate, client);
  if (!rate) return {};
  Bucket& bucket = BucketOf(*rate, clock_.MonotonicNs());
  if (in_debt == InDebt::kRefuse && bucket.DebtNs() > 0) {
    ++bucket.refused_reads;
    return {.refused = true, .pause_ns = bucket.DebtNs()};
  }
  if (Take(QuotaKey::kConsumerByteRate, bucket, static_cast<double>(bytes)) == 0) return {};
  const double turns = 1.0 + bucket.refused_reads;
  bucket.refused_reads = 0;
  return {.pause_ns = bucket.PauseFor(-bucket.tokens * turns)};
}

// A connection counts under each name, because a quota may be set for any of them later.
absl::StatusOr<std::shared_ptr<void>> ClientQuotas::Connect(
    const std::string& user, const security::Principals& principals) {
  const std::vector<std::string> names = QuotaUsersOf(user, principals);
  std::string limited;
  std::optional<double> limit;
  {
    const base::MutexLock lock(mutex_);
    for (size_t i = 0; !limit && i < names.size(); ++i) {
      limited = names[i];
      limit = FindLimit(table_, {.user = limited}, QuotaKey::kConnections);
    }
    if (!limit) limit = FindLimit(table_, {.user = ""}, QuotaKey::kConnections);
  }

  const base::MutexLock lock(connections_->mutex);
  const auto count = connections_->by_user.find(limited);
  const bool is_at_limit =
      limit && count != connections_->by_user.end() && static_cast<double>(count->second) >= *limit;
  if (is_at_limit) {
    counters_.AddRejection(QuotaKey::kConnections);
    return QuotaExceeded({.user = limited}, QuotaKey::kConnections, *limit);
  }

  for (const std::string& name : names) ++connections_->by_user[name];
  return std::shared_ptr<void>(nullptr, [connections = connections_, names](void* /*unused*/) {
    const base::MutexLock leaving(connections->mutex);
    for (const std::string& name : names) {
      auto& open = connections->by_user[name];
      --open;
      if (open == 0) connections->by_user.erase(name);
    }
  });
}

size_t ClientQuotas::ConnectionsOf(const std::string& user) const {
  const base::MutexLock lock(connections_->mutex);
  const auto count = connections_->by_user.find(user);
  return count == connections_->by_user.end() ? 0 : count->second;
}

}  // namespace cairn::cluster
