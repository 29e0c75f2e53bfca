// cairn.v1.Admin: topics, producer ids, the cluster.
#pragma once

#include "cairn/v1/admin.pb.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {

class AdminService final {
 public:
  // `context` outlives the service.
  explicit AdminService(const ServiceContext& context) : context_(context) {}

  // What there is to call.
  void AddTo(Methods& methods);

  void CreateTopic(UnaryCall* call, const v1::CreateTopicRequest* request,
                   v1::CreateTopicResponse* response);
  void ListTopics(UnaryCall* call, const v1::ListTopicsRequest* request,
                  v1::ListTopicsResponse* response);
  void DescribeTopic(UnaryCall* call, const v1::DescribeTopicRequest* request,
                     v1::DescribeTopicResponse* response);
  void AlterTopic(UnaryCall* call, const v1::AlterTopicRequest* request,
                  v1::AlterTopicResponse* response);
  void DeleteTopic(UnaryCall* call, const v1::DeleteTopicRequest* request,
                   v1::DeleteTopicResponse* response);
  void DeleteRecords(UnaryCall* call, const v1::DeleteRecordsRequest* request,
                     v1::DeleteRecordsResponse* response);
  void AllocateProducerId(UnaryCall* call, const v1::AllocateProducerIdRequest* request,
                          v1::AllocateProducerIdResponse* response);
  void DescribeCluster(UnaryCall* call, const v1::DescribeClusterRequest* request,
                       v1::DescribeClusterResponse* response);
  void ExplainCluster(UnaryCall* call, const v1::ExplainClusterRequest* request,
                      v1::ExplainClusterResponse* response);
  void TransferLeadership(UnaryCall* call, const v1::TransferLeadershipRequest* request,
                          v1::TransferLeadershipResponse* response);
  void DrainNode(UnaryCall* call, const v1::DrainNodeRequest* request,
                 v1::DrainNodeResponse* response);
  void ResumeNode(UnaryCall* call, const v1::ResumeNodeRequest* request,
                  v1::ResumeNodeResponse* response);
  void RemoveNode(UnaryCall* call, const v1::RemoveNodeRequest* request,
                  v1::RemoveNodeResponse* response);
  void LeaseStop(UnaryCall* call, const v1::LeaseStopRequest* request,
                 v1::LeaseStopResponse* response);
  void UnpinPartitions(UnaryCall* call, const v1::UnpinPartitionsRequest* request,
                       v1::UnpinPartitionsResponse* response);
  void ConfirmClock(UnaryCall* call, const v1::ConfirmClockRequest* request,
                    v1::ConfirmClockResponse* response);
  void AcceptLoss(UnaryCall* call, const v1::AcceptLossRequest* request,
                  v1::AcceptLossResponse* response);
  void AlterCluster(UnaryCall* call, const v1::AlterClusterRequest* request,
                    v1::AlterClusterResponse* response);
  void DescribeBalance(UnaryCall* call, const v1::DescribeBalanceRequest* request,
                       v1::DescribeBalanceResponse* response);
  void MoveReplica(UnaryCall* call, const v1::MoveReplicaRequest* request,
                   v1::MoveReplicaResponse* response);
  void CancelMove(UnaryCall* call, const v1::CancelMoveRequest* request,
                  v1::CancelMoveResponse* response);
  void DemoteNode(UnaryCall* call, const v1::DemoteNodeRequest* request,
                  v1::DemoteNodeResponse* response);
  void GetAccessPolicy(UnaryCall* call, const v1::GetAccessPolicyRequest* request,
                       v1::GetAccessPolicyResponse* response);
  void SetAccessPolicy(UnaryCall* call, const v1::SetAccessPolicyRequest* request,
                       v1::SetAccessPolicyResponse* response);
  void SetUser(UnaryCall* call, const v1::SetUserRequest* request, v1::SetUserResponse* response);
  void ListUsers(UnaryCall* call, const v1::ListUsersRequest* request,
                 v1::ListUsersResponse* response);
  void DeleteUser(UnaryCall* call, const v1::DeleteUserRequest* request,
                  v1::DeleteUserResponse* response);
  void ListAcls(UnaryCall* call, const v1::ListAclsRequest* request,
                v1::ListAclsResponse* response);
  void ChangeAcls(UnaryCall* call, const v1::ChangeAclsRequest* request,
                  v1::ChangeAclsResponse* response);
  void ListQuotas(UnaryCall* call, const v1::ListQuotasRequest* request,
                  v1::ListQuotasResponse* response);
  void SetQuota(UnaryCall* call, const v1::SetQuotaRequest* request,
                v1::SetQuotaResponse* response);
  void ListMembers(UnaryCall* call, const v1::ListMembersRequest* request,
                   v1::ListMembersResponse* response);
  void ChangeKeys(UnaryCall* call, const v1::ChangeKeysRequest* request,
                  v1::ChangeKeysResponse* response);
  void SendEvent(UnaryCall* call, const v1::SendEventRequest* request,
                 v1::SendEventResponse* response);
  void GetMetrics(UnaryCall* call, const v1::GetMetricsRequest* request,
                  v1::GetMetricsResponse* response);
  void GetDiagnostics(UnaryCall* call, const v1::GetDiagnosticsRequest* request,
                      v1::GetDiagnosticsResponse* response);
  void DescribeArchive(UnaryCall* call, const v1::DescribeArchiveRequest* request,
                       v1::DescribeArchiveResponse* response);
  void RepairArchive(UnaryCall* call, const v1::RepairArchiveRequest* request,
                     v1::RepairArchiveResponse* response);
  void VerifyReplica(UnaryCall* call, const v1::VerifyReplicaRequest* request,
                     v1::VerifyReplicaResponse* response);

 private:
  const ServiceContext& context_;
};

}  // namespace cairn::rpc
