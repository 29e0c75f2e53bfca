// PassedCalls: requests of Kafka's clients that another node has passed on to this one, because
// only a leader or a coordinator answers them.
//
// The other node has found out who the client is; this one checks what the client may do. The
// answer goes back as the frame that the client gets.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "env/executor.h"
#include "kafka/fields.h"
#include "kafka_rpc/services.h"

namespace cairn::kafka_rpc {

struct PassedRequest {
  std::string_view subject;  // "" where clients show no certificate and no password
  std::string_view address;  // "host:port" of the client
  kafka::Bytes frame;        // with its length
  kafka::Tagged<std::vector<std::string>> principals = {};

  static void Fields(auto& self, auto& v) {
    v("subject", self.subject);
    v("address", self.address);
    v("frame", self.frame);
    v("principals", self.principals, kafka::FieldRule().Tag(0));
  }
};

using PassedDone = absl::AnyInvocable<void(absl::StatusOr<std::string> answer)>;

// Carries out an encoded PassedRequest on `loop`, which outlives its answer, as `services` do. Any
// thread; `done` runs on some thread. Errors: INVALID_ARGUMENT for a malformed request, for which a
// client's connection is closed; UNAVAILABLE when this node stops.
void AnswerPassed(const Services& services, env::Executor& loop, std::string payload,
                  PassedDone done);

}  // namespace cairn::kafka_rpc
