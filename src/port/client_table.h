// ClientTable: the open client connections of all protocols on this node, and what each one does.
//
// The servers write to it through ClientActivity, and `cairn client list` reads it. Each connection
// has a lock of its own, so a listing delays no request for longer than one row takes. Rates are
// kept while counting, so an idle connection costs nothing. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/mutex.h"
#include "env/clock.h"
#include "port/client_activity.h"
#include "port/zone_traffic.h"

namespace cairn::port {

// Clients choose these texts, so they are cut. Names of topics are never longer.
inline constexpr size_t kMaxClientTextBytes = 255;
// Of topics, and of groups. The least recently used one gives way.
inline constexpr size_t kMaxNamesOfClient = 16;
// Rates cover the current interval and the one before it.
inline constexpr int64_t kClientRateIntervalNs = 5'000'000'000;

// One connection at one moment. The texts are the client's, and may hold any bytes.
struct ClientRow {
  ClientProtocol protocol = ClientProtocol::kKafka;
  std::string address;
  std::string user = {};
  std::string client_id = {};
  std::string software = {};
  std::string software_version = {};
  std::string rack = {};  // as the client names it
  std::string zone = {};  // as ZoneTraffic counts it
  std::vector<std::string> produces_to = {};
  std::vector<std::string> consumes_from = {};
  std::vector<std::string> groups = {};
  bool has_more_names = false;
  int64_t age_ns = 0;
  int64_t idle_ns = 0;
  double requests_per_s = 0;
  double received_bytes_per_s = 0;
  double sent_bytes_per_s = 0;
  double throttled_share = 0;  // of the time, from 0 to 1
};

// Outlives every use of its connections' handles.
class ClientTable {
 public:
  ClientTable(const env::Clock& clock, std::vector<RackNetwork> networks,
              ZoneTraffic::IsNodeRack is_node_rack)
      : clock_(clock), zones_(std::move(networks), std::move(is_node_rack)) {}

  // `table` may be null. The connection is listed until ClientActivity::Close.
  static ClientActivity Add(ClientTable* table, ClientProtocol protocol, std::string address);

  std::vector<ClientRow> List() const;
  const ZoneTraffic& zones() const { return zones_; }

 private:
  friend class ClientEntry;

  const env::Clock& clock_;
  ZoneTraffic zones_;
  mutable base::Mutex mutex_;
  std::unordered_map<const ClientEntry*, std::shared_ptr<ClientEntry>> entries_
      CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::port
