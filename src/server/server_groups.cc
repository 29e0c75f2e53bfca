#include "server/server_groups.h"

#include <string>
#include <utility>

#include "base/strings.h"
#include "env/posix.h"
#include "groups/group_service.h"
#include "groups/share/share_agents.h"
#include "monitoring/node_events.h"
#include "operations/catalog.h"
#include "operations/guard.h"

namespace cairn::server {

ServerGroups::ServerGroups(const ServerConfig& config, cluster::Node& node, env::EventLoop& loop,
                           const std::vector<cluster::CoordinatorExecutors>& shards,
                           monitoring::Logger& logger, const Queues& queues)
    : coordinators_(
          {.node = node,
           .executor = loop,
           .reader = *shards.front().reader,
           .clock = node.clock(),
           .random = env::SystemRandom(),
           .on_failure =
               [&logger](int32_t partition, const absl::Status& why) {
                 logger.Log(monitoring::LogModule::kServer, monitoring::LogLevel::kError,
                            "consumer groups cannot be read",
                            {{"topic", std::string(broker::kGroupsTopic.name)},
                             {"partition", int64_t{partition}},
                             {"error", std::string(base::StdView(why.message()))}});
               },
           .shards = shards},
          {.group = {.initial_delay_ms = config.group_initial_delay_ms},
           .offsets_retention_ms = config.group_offsets_retention_ms,
           .min_session_ms = config.group_min_session_timeout_ms,
           .max_session_ms = config.group_max_session_timeout_ms,
           .schedule_memory = base::MemoryPool::New(queues.schedule_bytes),
           .may_read =
               [access = queues.access](const security::Caller& caller, const std::string& topic) {
                 return IsPermitted(access, caller, operations::kUseTopicInGroup, {.name = topic});
               },
           .may_write =
               [access = queues.access](const security::Caller& caller, const std::string& topic) {
                 return IsPermitted(access, caller, operations::kProduce, {.name = topic});
               }}),
      client_(node, coordinators_, loop),
      transactions_({.node = node,
                     .groups = client_,
                     .executor = loop,
                     .reader = *shards.front().reader,
                     .events =
                         [&logger](cluster::EventLevel level, const std::string& event,
                                   const cluster::EventFields& fields) {
                           monitoring::LogEvent(logger, monitoring::LogModule::kServer, level,
                                                event, fields);
                         },
                     .shards = shards},
                    {.max_timeout_ms = config.transaction_max_timeout_ms,
                     .id_retention_ms = config.transactional_id_retention_ms}) {
  coordinators_.WatchDeadLetters();
}

ServerGroups::~ServerGroups() { coordinators_.share_agents().EndReads(); }

void ServerGroups::Stop() {
  transactions_.Stop();
  coordinators_.Stop();
}

void ServerGroups::AddMethods(cluster::Peers& peers, const std::atomic<ServerGroups*>& here) {
  groups::ServeGroupCalls(peers, [&here] {
    ServerGroups* const started = here;
    return started == nullptr ? nullptr : &started->coordinators_;
  });
}

}  // namespace cairn::server
