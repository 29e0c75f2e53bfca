// The payloads of calls::Form.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "kafka/fields.h"

namespace cairn::cluster {

struct FormRequest {
  base::Uuid node;
  std::string address;
  bool wants_vote = false;

  static void Fields(auto& self, auto& v) {
    v("node", self.node);
    v("address", self.address);
    v("wants_vote", self.wants_vote);
  }
};

struct FormAnswer {
  base::Uuid node;
  bool knows_cluster = false;  // it belongs to one, or has met a member
  uint32_t expect = 0;         // its bootstrap_expect
  bool votes = false;
  std::vector<std::string> addresses = {};  // of the other new nodes that it knows
  kafka::Tagged<int32_t> security = {};     // its SecurityMode, unless that is empty

  static void Fields(auto& self, auto& v) {
    v("node", self.node);
    v("knows_cluster", self.knows_cluster);
    v("expect", self.expect);
    v("votes", self.votes);
    v("addresses", self.addresses);
    v("security", self.security, kafka::FieldRule().Tag(0));
  }
};

}  // namespace cairn::cluster
