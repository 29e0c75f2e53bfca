// cairn.v1.Groups: consumer groups, wherever they are coordinated.
#pragma once

#include "cairn/v1/groups.pb.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {

class GroupsService final {
 public:
  // `context` outlives the service.
  explicit GroupsService(const ServiceContext& context) : context_(context) {}

  // What there is to call.
  void AddTo(Methods& methods);

  void CommitOffsets(UnaryCall* call, const v1::CommitOffsetsRequest* request,
                     v1::CommitOffsetsResponse* response);
  void FetchOffsets(UnaryCall* call, const v1::FetchOffsetsRequest* request,
                    v1::FetchOffsetsResponse* response);
  void ListGroups(UnaryCall* call, const v1::ListGroupsRequest* request,
                  v1::ListGroupsResponse* response);
  void DescribeGroup(UnaryCall* call, const v1::DescribeGroupRequest* request,
                     v1::DescribeGroupResponse* response);
  void ResetOffsets(UnaryCall* call, const v1::ResetOffsetsRequest* request,
                    v1::ResetOffsetsResponse* response);
  void DeleteGroup(UnaryCall* call, const v1::DeleteGroupRequest* request,
                   v1::DeleteGroupResponse* response);
  void ListGroupSettings(UnaryCall* call, const v1::ListGroupSettingsRequest* request,
                         v1::ListGroupSettingsResponse* response);
  void AlterGroupSettings(UnaryCall* call, const v1::AlterGroupSettingsRequest* request,
                          v1::AlterGroupSettingsResponse* response);

 private:
  const ServiceContext& context_;
};

}  // namespace cairn::rpc
