// The rows of ListClients: one node's connections as messages, and their filtering, sums and order.
// Pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/admin.pb.h"
#include "port/client_table.h"

namespace cairn::rpc {

inline constexpr size_t kDefaultListedClients = 1'000;
// gRPC clients accept 4 MiB by default.
inline constexpr size_t kMaxClientListBytes = 3 << 20;

// A client ID without the UUID and the number that libraries add for each instance.
std::string_view ApplicationOf(std::string_view client_id);

struct ListingNode {
  int32_t id = 0;
  std::string rack;  // may be empty
};

// One node's part of the response. Sums are limited only by size, because the limit applies to
// those of all nodes.
v1::ListClientsResponse SelectClients(const v1::ListClientsRequest& request,
                                      const ListingNode& node,
                                      const std::vector<port::ClientRow>& rows);

// Combines the parts of all nodes.
v1::ListClientsResponse MergeClients(const v1::ListClientsRequest& request,
                                     std::vector<v1::ListClientsResponse> parts);

}  // namespace cairn::rpc
