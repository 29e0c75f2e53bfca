#include "console/groups_endpoint.h"

#include <array>
#include <string_view>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/node/reports.h"
#include "console/json_answer.h"
#include "groups/groups_topic.h"
#include "http/query.h"
#include "monitoring/group_report.h"

namespace cairn::console {
namespace {

constexpr std::array<std::string_view, 1> kGroupsParameters = {"group"};

}  // namespace

void GroupsEndpoint::AddTo(const monitoring::GuardedRoutes& routes) {
  routes.AddSlow(
      "/groups.json", operations::kDescribeGroup,
      [self = shared_from_this()](const http::Request& request, http::RouteTable::Respond respond) {
        const auto group = self->Admit(request);
        if (!group.ok()) return respond(JsonError(group.status()));
        self->Ask(*group, request, std::move(respond));
      });
}

absl::StatusOr<std::string> GroupsEndpoint::Admit(const http::Request& request) const {
  CAIRN_RETURN_IF_ERROR(dependencies_.guard.CheckIdentity(request));
  if (dependencies_.own_hosts != nullptr) {
    CAIRN_RETURN_IF_ERROR(dependencies_.own_hosts->Check(request.host));
  }
  CAIRN_ASSIGN_OR_RETURN(const http::Query query,
                         http::Query::Parse(request.query, kGroupsParameters));
  const std::string* group = query.Find("group");
  if (group == nullptr || group->empty()) {
    return absl::InvalidArgumentError("a group is required: ?group=NAME");
  }

  CAIRN_RETURN_IF_ERROR(dependencies_.guard.Check(request, operations::kDescribeGroup, *group));
  if (stopped_) return ShuttingDown();
  return *group;
}

absl::StatusOr<NodeId> GroupsEndpoint::CoordinatorOf(const std::string& group) const {
  if (!dependencies_.groups->exists())
    return absl::NotFoundError("there is no such consumer group");
  const NodeId leader = dependencies_.groups->LeaderOf(group);
  if (leader.value() != 0) return leader;
  return base::MakeError(absl::StatusCode::kUnavailable, "this group currently has no coordinator",
                         base::reason::kNotLeader);
}

void GroupsEndpoint::Ask(const std::string& group, const http::Request& request,
                         http::RouteTable::Respond respond) const {
  const auto coordinator = CoordinatorOf(group);
  if (!coordinator.ok()) return respond(JsonError(coordinator.status()));
  auto answer = [self = shared_from_this(), request,
                 respond = std::move(respond)](absl::StatusOr<std::string> json) mutable {
    // An older node answers with its diagnostics, which this caller may not see.
    if (json.ok() && !monitoring::IsGroupReport(*json)) {
      json = absl::UnimplementedError(
          "the group's coordinator runs a version that does not support this request");
    }
    if (!json.ok()) return respond(JsonError(json.status()));
    const monitoring::HttpGuard& guard = self->dependencies_.guard;
    respond(JsonAnswer(monitoring::HideTopics(*json,
                                              [&](const std::string& topic) {
                                                return guard.May(request,
                                                                 operations::kDescribeTopic, topic);
                                              }) +
                       "\n"));
  };
  if (*coordinator == dependencies_.node->id()) {
    return monitoring::ReportGroup(*dependencies_.groups, *dependencies_.node, group,
                                   std::move(answer));
  }
  auto inquiry = monitoring::InquiryAboutGroup(group);
  if (!inquiry.ok()) return answer(inquiry.status());
  dependencies_.node->reports().Ask(*coordinator, *std::move(inquiry), std::move(answer));
}

}  // namespace cairn::console
