// Whether a client may do something with a consumer group. The policy knows it as `group:ID`, which
// no topic can be called.
#pragma once

#include <string>
#include <string_view>

#include "base/strings.h"
#include "kafka_rpc/call.h"

namespace cairn::kafka_rpc {

inline bool MayGroup(const Call& call, security::Action action, std::string_view group) {
  return call.client().Check(action, base::StrCat("group:", group));
}

// For a request that has waited: whether the client may still consume in the group.
inline bool MayStillConsume(const Call& call, std::string_view group) {
  return call.client().May(security::Action::kConsume, base::StrCat("group:", group));
}

// A client that consumes in a group may see it, even where a rule forbids to describe it.
inline bool MaySeeGroup(const Call& call, std::string_view group) {
  const std::string object = base::StrCat("group:", group);
  const bool by_consuming = !call.client().May(security::Action::kDescribe, object) &&
                            call.client().May(security::Action::kConsume, object);
  return MayGroup(call, by_consuming ? security::Action::kConsume : security::Action::kDescribe,
                  group);
}

}  // namespace cairn::kafka_rpc
