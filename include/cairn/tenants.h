// ACL rules and quotas, for Admin.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cairn {

// An ACL binding of Apache Kafka.
struct Acl {
  std::string resource = "topic";  // or "group", "transactional-id", "cluster"
  std::string name = {};           // "*": every name; "kafka-cluster" for the cluster
  bool prefixed = false;
  std::string principal = {};     // "User:NAME", "User:*" or "Group:NAME"
  std::string host = "*";         // or an IP address, or a range such as "10.2.0.0/16"
  std::string operation = "all";  // or "read", "write", "describe-configs", ...
  bool deny = false;
};

// What happens to rules that deny, and to a policy, while the nodes do not enforce them.
enum class Unenforced : uint8_t { kReject, kStage };

struct AclsInfo {
  std::vector<Acl> acls = {};
  bool in_use = false;                        // by the node that answered
  std::vector<std::string> super_users = {};  // of that node, as principals
};

// A user, a client id, or both; or topics; or groups.
struct QuotaEntity {
  std::optional<std::string> user = {};       // "": the default for each user
  std::optional<std::string> client_id = {};  // "": the default for each client id
  std::optional<std::string> topics = {};     // a prefix of names; "": all
  std::optional<std::string> groups = {};     // the same
};

// Keys for users and client ids: producer_byte_rate, consumer_byte_rate, request_percentage and
// controller_mutation_rate. For users: connections. For topics: stored_bytes, schema_bytes and
// partitions. For groups: group_bytes.
struct QuotaInfo {
  QuotaEntity entity = {};
  std::string key = {};
  double limit = 0;
  std::optional<uint64_t> used = {};  // unknown for rates and defaults
};

}  // namespace cairn
