// For tests: a server whose ACL rules decide, and its super user `admin`.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "server/every_protocol_testing.h"

namespace cairn::server {

class AclRulesFixture : public EveryProtocolFixture {
 protected:
  using AdminStub = v1::Admin::Stub;

  void SetUp() override {
    StartServer();
    super_user_ = v1::Admin::NewStub(ChannelOf("admin"));
  }
  ServerConfig Config() override {
    ServerConfig config = EveryProtocolFixture::Config();
    config.acl_model_file = config.acl_policy_file = "";
    config.acl_rules = true;
    return config;
  }

  template <typename Request, typename Response>
  static absl::StatusOr<Response> CallAdmin(AdminStub& stub,
                                            grpc::Status (AdminStub::*method)(grpc::ClientContext*,
                                                                              const Request&,
                                                                              Response*),
                                            const Request& request) {
    grpc::ClientContext context;
    SetDeadline(context);
    Response response;
    const grpc::Status status = (stub.*method)(&context, request, &response);
    if (!status.ok()) return api::FromGrpcStatus(status);
    return response;
  }

  // Each rule is "allow|deny USER OPERATION RESOURCE [NAME]". Returns when the rules decide.
  void AddRules(const std::vector<std::string>& rules) {
    v1::ChangeAclsRequest request;
    // The node's rules change together, so the effect of this one shows that of the others.
    const std::string witness = "witness-" + std::to_string(++witnesses_);
    std::vector<std::string> all = rules;
    all.push_back("allow " + witness + " describe cluster");
    for (const std::string& rule : all) {
      const std::vector<std::string> words = absl::StrSplit(rule, ' ');
      v1::Acl& acl = *request.add_add();
      acl.set_deny(words.at(0) == "deny");
      acl.set_principal("User:" + words.at(1));
      acl.set_operation(words.at(2));
      acl.set_resource(words.at(3));
      acl.set_name(words.size() > 4 ? words[4] : "kafka-cluster");
    }
    ASSERT_EQ(CallAdmin(*super_user_, &AdminStub::ChangeAcls, request).status(), absl::OkStatus());
    const auto stub = v1::Admin::NewStub(ChannelOf(witness));
    ASSERT_TRUE(Await(
        [&] { return CallAdmin(*stub, &AdminStub::ListUsers, v1::ListUsersRequest()).ok(); }));
  }

  void AddTopic(const std::string& name) {
    v1::CreateTopicRequest request;
    request.set_name(name);
    ASSERT_EQ(CallAdmin(*super_user_, &AdminStub::CreateTopic, request).status(), absl::OkStatus());
  }
  static absl::StatusOr<v1::DescribeTopicResponse> DescribeAs(AdminStub& stub,
                                                              const std::string& name) {
    v1::DescribeTopicRequest request;
    request.set_name(name);
    return CallAdmin(stub, &AdminStub::DescribeTopic, request);
  }
  static absl::Status DeleteAs(AdminStub& stub, const std::string& name) {
    v1::DeleteTopicRequest request;
    request.set_name(name);
    return CallAdmin(stub, &AdminStub::DeleteTopic, request).status();
  }

  std::unique_ptr<AdminStub> super_user_;

 private:
  int witnesses_ = 0;
};

}  // namespace cairn::server
