// ClientQuotas: the rates and the connections of the clients of one node.
//
// A rate is a token bucket that may go into debt, so the largest batch always passes. The protocols
// pause the client for the time that Charge returns. Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "cluster/plan/settings/quota.h"
#include "cluster/quota/quota_counters.h"
#include "env/clock.h"
#include "security/principal.h"

namespace cairn::cluster {

// Below the 30 s after which Kafka clients give up a request. The rest of the debt stays.
inline constexpr int64_t kMaxPauseNs = 20'000'000'000;
// At this limit the buckets without debt are dropped. If all have debt, new clients share one.
inline constexpr size_t kMaxTokenBuckets = 100'000;

struct QuotaClient {
  std::string_view user;  // "": the client has not authenticated
  std::string_view client_id = {};
  // A quota for the full name of a certificate takes precedence over one for its common name.
  security::Principals principals = nullptr;
};

class ClientQuotas {
 public:
  // The referents outlive it.
  ClientQuotas(const env::Clock& clock, QuotaCounters& counters);

  void SetTable(const QuotaTable& table);

  // False while there is no rate. Costs one atomic load.
  bool has_rates() const { return has_rates_.load(std::memory_order_relaxed); }

  // Takes bytes, requests or partitions from the client's bucket. Returns how long the client must
  // pause, which is 0 without debt.
  int64_t Charge(QuotaKey key, const QuotaClient& client, double amount);
  // Returns an amount that was charged for work that was not done.
  void Refund(QuotaKey key, const QuotaClient& client, double amount);
  int64_t PauseNs(QuotaKey key, const QuotaClient& client) { return Charge(key, client, 0); }

  // ---- reads: a client in debt gets no records, however many connections it opens ----

  struct ReadAllowance {
    int64_t pause_ns = 0;  // not 0: the client is in debt, and may read nothing
    size_t max_bytes = SIZE_MAX;
  };
  // Call it before records are read.
  ReadAllowance AllowRead(const QuotaClient& client);

  enum class InDebt : uint8_t { kCharge, kRefuse };
  struct ReadCharge {
    bool refused = false;  // nothing was charged, and the records must not be sent
    // Longer than the debt if other readers of the bucket were refused, so that they come first.
    int64_t pause_ns = 0;
  };
  ReadCharge ChargeRead(const QuotaClient& client, size_t bytes, InDebt in_debt);

  // Counts a connection of the user until the result is destroyed, which may be after this object.
  // Errors: QuotaExceeded.
  absl::StatusOr<std::shared_ptr<void>> Connect(const std::string& user,
                                                const security::Principals& principals = nullptr);
  size_t ConnectionsOf(const std::string& user) const;

 private:
  // A part of the name is "" where the clients that differ in it share the bucket.
  using BucketName = std::tuple<QuotaKey, std::string, std::string>;
  struct Rate {
    double per_second = 0;
    double burst = 0;
    BucketName bucket;
  };
  struct Bucket {
    double tokens = 0;
    int64_t filled_ns = 0;
    double per_second = 0;
    uint32_t refused_reads = 0;  // since the last read

    // The time that it takes to earn `amount`, up to kMaxPauseNs.
    int64_t PauseFor(double amount) const;
    int64_t DebtNs() const { return tokens >= 0 ? 0 : PauseFor(-tokens); }
  };
  struct Connections;

  std::optional<Rate> RateOf(QuotaKey key, const QuotaClient& client) const CAIRN_REQUIRES(mutex_);
  int64_t Take(QuotaKey key, Bucket& bucket, double amount) CAIRN_REQUIRES(mutex_);
  Bucket& BucketOf(Rate& rate, int64_t now_ns) CAIRN_REQUIRES(mutex_);

  const env::Clock& clock_;
  QuotaCounters& counters_;
  std::atomic<bool> has_rates_{false};
  mutable base::Mutex mutex_;
  QuotaTable table_ CAIRN_GUARDED_BY(mutex_);
  int64_t entities_with_rates_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::map<BucketName, Bucket> buckets_ CAIRN_GUARDED_BY(mutex_);
  int64_t next_sweep_ns_ CAIRN_GUARDED_BY(mutex_) = 0;
  const std::shared_ptr<Connections> connections_;  // shared with the open connections
};

}  // namespace cairn::cluster
