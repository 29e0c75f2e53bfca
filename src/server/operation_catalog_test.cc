// The catalog of operations: it is complete, and the manual shows it.
#include <gtest/gtest.h>

#include <array>
#include <fstream>
#include <iterator>
#include <regex>
#include <string>

#include "base/strings.h"
#include "kafka_rpc/served.h"
#include "operations/catalog.h"

namespace cairn::operations {
namespace {

std::string ContentOf(const char* path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

std::string AsCode(std::string_view word) { return base::StrCat("`", word, "`"); }

// The cells for the resource, the policy and the ACL rules.
std::string PermissionCells(const Operation& operation) {
  if (operation.admission == Admission::kAnyone) return "| none | none";
  if (operation.admission == Admission::kAnyPermission) return "| any | any";
  if (&operation == &kDiscover) return "| an identity | an identity";
  const security::Permission& needed = operation.permission;
  std::string policy = needed.acls_only ? "none" : AsCode(ToString(needed.action));
  if (needed.or_action) policy += " or " + AsCode(ToString(*needed.or_action));
  std::string acl = needed.acl == security::AclOperation::kUnspecified
                        ? "a super user"
                        : AsCode(ToString(needed.acl));
  if (needed.or_acl != security::AclOperation::kUnspecified)
    acl += " or " + AsCode(ToString(needed.or_acl));
  if (needed.or_on_cluster != security::AclOperation::kUnspecified) {
    acl += ", or " + AsCode(ToString(needed.or_on_cluster)) + " on the cluster";
  }
  if (needed.denial_is_final) acl += "; a denial of the first is final";
  const std::string_view each =
      operation.admission == Admission::kAuthenticated ? "each listed " : "";
  return base::StrCat(each, ToString(needed.resource), " | ", policy, " | ", acl);
}

std::string KafkaRequestsOf(const Operation& operation) {
  std::string names;
  for (const kafka_rpc::ServedApi& api : kafka_rpc::ServedApis()) {
    const auto key = static_cast<int16_t>(api.key);
    if (&kafka_rpc::OperationOf(key) != &operation) continue;
    names += base::StrCat(names.empty() ? "" : ", ", kafka::FindApi(key)->name);
  }
  return names;
}

TEST(CatalogTest, IsTheTableOfTheManual) {
  constexpr std::array kRateNames = {"exempt", "", "produced bytes", "consumed bytes", "mutations"};
  std::string table =
      "| Operation | Resource | Policy | ACL rules | Change | Rate quota | Kafka requests |\n"
      "|---|---|---|---|---|---|---|\n";
  for (const Operation* operation : AllOperations()) {
    table += base::StrCat("| ", operation->name, " | ", PermissionCells(*operation), " | ",
                          operation->audit == Audit::kDecision ? "" : "yes", " | ");
    table += base::StrCat(kRateNames.at(static_cast<size_t>(operation->rate)), " | ",
                          KafkaRequestsOf(*operation), " |\n");
  }
  EXPECT_NE(ContentOf(OPS_DIRECTORY "/permissions.md").find(table), std::string::npos)
      << "permissions.md must contain:\n"
      << table;
}

TEST(CatalogTest, ListsEveryDeclaration) {
  const std::string header = ContentOf(SOURCE_DIRECTORY "/src/operations/catalog.h");
  const std::regex declaration("inline constexpr Operation k");
  EXPECT_EQ(std::distance(std::sregex_iterator(header.begin(), header.end(), declaration),
                          std::sregex_iterator()),
            std::ssize(AllOperations()));
}

TEST(CatalogTest, FindsAnOperationByItsActionOrItsName) {
  using security::AclOperation;
  using security::AclResource;
  EXPECT_EQ(FindOperation("create", AclResource::kTopic)->permission.or_on_cluster,
            AclOperation::kCreate);
  EXPECT_EQ(FindOperation("consume", AclResource::kGroup)->permission.acl, AclOperation::kRead);
  EXPECT_EQ(FindOperation("describeconfigs", AclResource::kTopic)->permission.acl,
            AclOperation::kDescribeConfigs);
  EXPECT_FALSE(FindOperation("DrainNode", AclResource::kTopic));
  EXPECT_FALSE(FindOperation("LogIn", AclResource::kCluster));
}

}  // namespace
}  // namespace cairn::operations
