#include "port/client_table.h"

#include <algorithm>
#include <utility>

namespace cairn::port {
namespace {

// A connection that is younger has no meaningful rate.
constexpr int64_t kShortestRateNs = 1'000'000'000;

void Assign(std::string& to, std::string_view text) {
  text = text.substr(0, kMaxClientTextBytes);
  if (to != text) to = text;
}

// Moves or adds `name` to the end. Returns whether another name had to give way.
bool Remember(std::vector<std::string>& names, std::string_view name) {
  name = name.substr(0, kMaxClientTextBytes);
  if (const auto found = std::ranges::find(names, name); found != names.end()) {
    std::rotate(found, found + 1, names.end());
    return false;
  }
  if (names.size() < kMaxNamesOfClient) {
    names.emplace_back(name);
    return false;
  }
  names.front() = name;
  std::rotate(names.begin(), names.begin() + 1, names.end());
  return true;
}

}  // namespace

class ClientEntry {
 public:
  ClientEntry(ClientTable& table, ClientProtocol protocol, std::string address)
      : table_(table),
        opened_ns_(table.clock_.MonotonicNs()),
        row_{.protocol = protocol, .address = std::move(address)},
        zone_(&table.zones_.Find(row_.address, "")),
        interval_ns_(opened_ns_),
        active_ns_(opened_ns_) {}

  void CountRequest(std::string_view client_id) {
    const base::MutexLock lock(mutex_);
    Assign(row_.client_id, client_id);
    ++Active().requests;
    is_answer_due_ = true;
  }

  void CountReceived(size_t size_bytes) {
    const base::MutexLock lock(mutex_);
    Current(now_ns()).received_bytes += size_bytes;
    unsettled_bytes_ += size_bytes;
    if (!row_.produces_to.empty()) SettleReceived();
  }

  void CountSent(size_t size_bytes) {
    const base::MutexLock lock(mutex_);
    // A stream of records has no further requests, and keepalive frames are no activity.
    const bool is_data = size_bytes > kLargestKeepaliveBytes;
    (is_data ? Active() : Current(now_ns())).sent_bytes += size_bytes;
    zone_->sent_bytes[RoleIndex(/*prefers_producer=*/false)] += size_bytes;
    if (is_answer_due_) SettleReceived();
  }

  void NotePause(int64_t pause_ns) {
    const base::MutexLock lock(mutex_);
    const int64_t now = now_ns();
    Current(now);
    paused_until_ns_ = std::max(paused_until_ns_, now + pause_ns);
  }

  template <typename Change>
  void Set(Change change) {
    const base::MutexLock lock(mutex_);
    change(row_);
  }

  void SetUser(std::string_view user) {
    const base::MutexLock lock(mutex_);
    ChangeUser(user);
  }

  void SetRack(std::string_view rack) {
    const base::MutexLock lock(mutex_);
    if (row_.rack == rack.substr(0, kMaxClientTextBytes)) return;
    Assign(row_.rack, rack);
    zone_ = &table_.zones_.Find(row_.address, rack);
  }

  void NoteUse(std::string_view user, ClientUse use, std::string_view name) {
    const base::MutexLock lock(mutex_);
    ChangeUser(user);
    std::vector<std::string>& names = use == ClientUse::kProduces   ? row_.produces_to
                                      : use == ClientUse::kConsumes ? row_.consumes_from
                                                                    : row_.groups;
    if (Remember(names, name)) row_.has_more_names = true;
  }

  ClientRow Describe() {
    const base::MutexLock lock(mutex_);
    const int64_t now = now_ns();
    Current(now);
    ClientRow row = row_;
    row.zone = zone_->name;
    row.age_ns = now - opened_ns_;
    row.idle_ns = now - active_ns_;

    const int64_t covered_ns = std::min(row.age_ns, now - interval_ns_ + kClientRateIntervalNs);
    const auto span_ns = static_cast<double>(std::max(covered_ns, kShortestRateNs));
    const auto rate = [&](uint64_t Counts::*count) CAIRN_REQUIRES(mutex_) {
      return static_cast<double>(previous_.*count + current_.*count) * 1e9 / span_ns;
    };
    row.requests_per_s = rate(&Counts::requests);
    row.received_bytes_per_s = rate(&Counts::received_bytes);
    row.sent_bytes_per_s = rate(&Counts::sent_bytes);
    row.throttled_share = std::min(rate(&Counts::paused_ns) / 1e9, 1.0);
    return row;
  }

  void Close() {
    {
      const base::MutexLock lock(mutex_);
      SettleReceived();
    }
    const base::MutexLock lock(table_.mutex_);
    table_.entries_.erase(this);
  }

 private:
  // An HTTP/2 ping and its acknowledgement.
  static constexpr size_t kLargestKeepaliveBytes = 34;

  struct Counts {
    uint64_t requests = 0;
    uint64_t received_bytes = 0;
    uint64_t sent_bytes = 0;
    uint64_t paused_ns = 0;
  };

  int64_t now_ns() const { return table_.clock_.MonotonicNs(); }

  // Adds the part of the pause that lies in [begin_ns, end_ns), and was not counted yet.
  void CountPause(Counts& to, int64_t begin_ns, int64_t end_ns) const CAIRN_REQUIRES(mutex_) {
    const int64_t paused_ns = std::min(end_ns, paused_until_ns_) - std::max(begin_ns, counted_ns_);
    if (paused_ns > 0) to.paused_ns += static_cast<uint64_t>(paused_ns);
  }

  Counts& Current(int64_t now) CAIRN_REQUIRES(mutex_) {
    const int64_t passed = (now - interval_ns_) / kClientRateIntervalNs;
    if (passed > 0) {
      previous_ = passed == 1 ? current_ : Counts();
      current_ = Counts();
      interval_ns_ += passed * kClientRateIntervalNs;
      CountPause(previous_, interval_ns_ - kClientRateIntervalNs, interval_ns_);
    }
    CountPause(current_, interval_ns_, now);
    counted_ns_ = now;
    return current_;
  }

  Counts& Active() CAIRN_REQUIRES(mutex_) {
    active_ns_ = now_ns();
    return Current(active_ns_);
  }

  // The direction decides for a connection that both produces and consumes.
  size_t RoleIndex(bool prefers_producer) const CAIRN_REQUIRES(mutex_) {
    const bool produces = !row_.produces_to.empty();
    const bool consumes = !row_.consumes_from.empty();
    ClientRole role = consumes ? ClientRole::kConsumer : ClientRole::kOther;
    if (produces && (prefers_producer || !consumes)) role = ClientRole::kProducer;
    return static_cast<size_t>(role);
  }

  // A connection's first records arrive before it is known to be a producer's, so its bytes count
  // for a zone only with the response.
  void SettleReceived() CAIRN_REQUIRES(mutex_) {
    zone_->received_bytes[RoleIndex(/*prefers_producer=*/true)] += unsettled_bytes_;
    unsettled_bytes_ = 0;
    is_answer_due_ = false;
  }

  // A user who may list only its own connections must not see the names of another.
  void ChangeUser(std::string_view user) CAIRN_REQUIRES(mutex_) {
    if (row_.user == user) return;
    row_.user = user;
    row_.produces_to.clear();
    row_.consumes_from.clear();
    row_.groups.clear();
    row_.has_more_names = false;
  }

  ClientTable& table_;
  const int64_t opened_ns_;
  base::Mutex mutex_;
  ClientRow row_ CAIRN_GUARDED_BY(mutex_);  // without the zone, times and rates
  ZoneTraffic::Zone* zone_ CAIRN_GUARDED_BY(mutex_);
  uint64_t unsettled_bytes_ CAIRN_GUARDED_BY(mutex_) = 0;
  bool is_answer_due_ CAIRN_GUARDED_BY(mutex_) = false;
  Counts previous_ CAIRN_GUARDED_BY(mutex_);
  Counts current_ CAIRN_GUARDED_BY(mutex_);
  int64_t interval_ns_ CAIRN_GUARDED_BY(mutex_);  // when the current interval began
  int64_t active_ns_ CAIRN_GUARDED_BY(mutex_);
  int64_t paused_until_ns_ CAIRN_GUARDED_BY(mutex_) = 0;
  int64_t counted_ns_ CAIRN_GUARDED_BY(mutex_) = 0;  // pauses are counted up to this time
};

ClientActivity ClientTable::Add(ClientTable* table, ClientProtocol protocol, std::string address) {
  if (table == nullptr) return {};
  auto entry = std::make_shared<ClientEntry>(*table, protocol, std::move(address));
  const base::MutexLock lock(table->mutex_);
  table->entries_.emplace(entry.get(), entry);
  return ClientActivity(std::move(entry));
}

std::vector<ClientRow> ClientTable::List() const {
  std::vector<std::shared_ptr<ClientEntry>> open;
  {
    const base::MutexLock lock(mutex_);
    open.reserve(entries_.size());
    for (const auto& [key, entry] : entries_) open.push_back(entry);
  }

  std::vector<ClientRow> rows;
  rows.reserve(open.size());
  for (const auto& entry : open) rows.push_back(entry->Describe());
  return rows;
}

// ---- ClientActivity ----

void ClientActivity::CountRequest(std::string_view client_id) const {
  if (entry_ != nullptr) entry_->CountRequest(client_id);
}

void ClientActivity::CountReceived(size_t size_bytes) const {
  if (entry_ != nullptr) entry_->CountReceived(size_bytes);
}

void ClientActivity::CountSent(size_t size_bytes) const {
  if (entry_ != nullptr) entry_->CountSent(size_bytes);
}

void ClientActivity::NotePause(int64_t pause_ns) const {
  if (entry_ != nullptr && pause_ns > 0) entry_->NotePause(pause_ns);
}

void ClientActivity::SetProtocol(ClientProtocol protocol) const {
  if (entry_ != nullptr) entry_->Set([protocol](ClientRow& row) { row.protocol = protocol; });
}

void ClientActivity::SetUser(std::string_view user) const {
  if (entry_ != nullptr) entry_->SetUser(user);
}

void ClientActivity::SetSoftware(std::string_view name, std::string_view version) const {
  if (entry_ == nullptr) return;
  entry_->Set([name, version](ClientRow& row) {
    Assign(row.software, name);
    Assign(row.software_version, version);
  });
}

void ClientActivity::SetUserAgent(std::string_view agent) const {
  const std::string_view product = agent.substr(0, agent.find(' '));
  const size_t slash = std::min(product.find('/'), product.size());
  SetSoftware(product.substr(0, slash), product.substr(std::min(slash + 1, product.size())));
}

void ClientActivity::SetRack(std::string_view rack) const {
  if (entry_ != nullptr) entry_->SetRack(rack);
}

void ClientActivity::NoteUse(std::string_view user, ClientUse use, std::string_view name) const {
  if (entry_ != nullptr) entry_->NoteUse(user, use, name);
}

void ClientActivity::Close() const {
  if (entry_ != nullptr) entry_->Close();
}

}  // namespace cairn::port
