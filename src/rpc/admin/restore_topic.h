// Creates a topic that begins above offset 0: what `cairn restore` asks for.
#pragma once

#include "broker/broker.h"
#include "cairn/v1/admin.pb.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// `done` runs once, on some thread; `context` and `request` live until then. Errors: as of
// broker::Broker::RestoreTopic; of this node's archive, when the topic's past is there.
void StartRestoreTopic(const ServiceContext& context, const v1::CreateTopicRequest& request,
                       broker::Broker::TopicCallback done);

}  // namespace cairn::rpc
