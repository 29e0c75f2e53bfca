// The transactions with pending offsets in the groups that a node coordinates.
#pragma once

#include <algorithm>
#include <iterator>
#include <vector>

#include "cluster/peers/peer_call.h"
#include "groups/group_records.h"
#include "kafka/error_code.h"

namespace cairn::groups {

struct PendingTransactions {
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::vector<TransactionEndRecord> aborts = {};  // the marker that would abort each

  static void Fields(auto& self, auto& v) {
    v("error", self.error);
    v("aborts", self.aborts);
  }
};

// A node asks only itself.
struct PendingTransactionsCall
    : cluster::PeerCall<36, cluster::NoPayload, PendingTransactions, 10'000> {
  static void Merge(PendingTransactions& all, PendingTransactions one) {
    std::ranges::move(one.aborts, std::back_inserter(all.aborts));
  }
};

}  // namespace cairn::groups
