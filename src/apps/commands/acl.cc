// cairn acl: checks a model and a policy, and manages the cluster's policy.

#include <CLI/CLI.hpp>
#include <iostream>
#include <iterator>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "apps/admin_command.h"
#include "apps/command.h"
#include "apps/kafka_acls.h"
#include "apps/number_flag.h"
#include "apps/policy_check.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/posix.h"
#include "env/text_file.h"
#include "security/access.h"
#include "security/casbin/limits.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::string_view kNotInUse =
    "the node that responded does not use this policy; start it with --acl-from-cluster";

struct AclFlags {
  std::string subject;
  std::string object;
  std::string action;
  std::string model;  // files
  std::string policy;
  std::optional<uint64_t> expected_version;
  ClientFlags client;
};

void Print(const Json& json) { std::cout << base::DumpJson(json) << '\n'; }

absl::StatusOr<PolicyTexts> ReadTexts(const AclFlags& flags) {
  const auto fs = env::NewPosixFileSystem();
  PolicyTexts texts{.model_name = flags.model, .policy_name = flags.policy};
  CAIRN_ASSIGN_OR_RETURN(texts.model,
                         env::ReadTextFile(*fs, flags.model, security::casbin::kMaxModelBytes));
  CAIRN_ASSIGN_OR_RETURN(texts.policy,
                         env::ReadTextFile(*fs, flags.policy, security::casbin::kMaxPolicyBytes));
  return texts;
}

// The texts of the named files, or the cluster's texts when no files are named.
absl::StatusOr<PolicyTexts> FindTexts(const AclFlags& flags) {
  if (!flags.model.empty()) return ReadTexts(flags);
  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags.client));
  CAIRN_ASSIGN_OR_RETURN(AccessPolicyInfo info, Admin(std::move(client)).GetAccessPolicy());
  if (info.version == 0) {
    return absl::NotFoundError(
        "the cluster has no policy; set one with `cairn acl set`, or specify files with --model "
        "and --policy");
  }
  return PolicyTexts{.model = std::move(info.model),
                     .model_name = "model",
                     .policy = std::move(info.policy),
                     .policy_name = "policy",
                     .followed = true};
}

// Whether a server with this model and policy would allow it; prints why.
absl::StatusOr<bool> Check(const AclFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const PolicyTexts texts, FindTexts(flags));
  CAIRN_ASSIGN_OR_RETURN(
      const PolicyAnswer answer,
      AskPolicy(texts, flags.subject, flags.object, *security::ParseAction(flags.action)));
  if (flags.client.output == OutputFormat::kJson) {
    Json json = {{"allowed", answer.allowed}, {"why", answer.why}};
    if (!answer.warning.empty()) json["warning"] = answer.warning;
    Print(json);
  } else {
    if (!answer.warning.empty()) std::cerr << "warning: " << answer.warning << '\n';
    std::cout << answer.why << '\n';
  }
  return answer.allowed;
}

absl::Status Get(Admin& admin, const AclFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const AccessPolicyInfo info, admin.GetAccessPolicy());
  const auto fs = env::NewPosixFileSystem();
  if (info.version != 0 && !flags.model.empty()) {
    CAIRN_RETURN_IF_ERROR(env::ReplaceFile(*fs, flags.model, info.model));
  }
  if (info.version != 0 && !flags.policy.empty()) {
    CAIRN_RETURN_IF_ERROR(env::ReplaceFile(*fs, flags.policy, info.policy));
  }
  if (flags.client.output == OutputFormat::kJson) {
    Print({{"version", info.version},
           {"model", info.model},
           {"policy", info.policy},
           {"set_ms", info.set_ms},
           {"in_use", info.in_use}});
    return absl::OkStatus();
  }
  if (info.version == 0) {
    std::cout << "the cluster has no policy: each node uses its own policy files\n";
    return absl::OkStatus();
  }
  std::cout << "version " << info.version << ", set " << Rfc3339(info.set_ms) << '\n';
  if (!info.in_use) std::cout << kNotInUse << '\n';
  if (flags.model.empty()) std::cout << "\nmodel:\n" << info.model;
  if (flags.policy.empty()) std::cout << "\npolicy:\n" << info.policy;
  return absl::OkStatus();
}

absl::Status Set(Admin& admin, const AclFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const PolicyTexts texts, ReadTexts(flags));
  CAIRN_ASSIGN_OR_RETURN(const AccessPolicyInfo info,
                         admin.SetAccessPolicy(texts.model, texts.policy, flags.expected_version));
  if (flags.client.output == OutputFormat::kJson) {
    Print({{"version", info.version}, {"in_use", info.in_use}});
    return absl::OkStatus();
  }
  std::cout << "version " << info.version << " of the policy is set\n";
  if (!info.in_use) std::cout << kNotInUse << '\n';
  return absl::OkStatus();
}

void AddCheck(CLI::App& acl, Chosen& chosen) {
  CLI::App* check =
      acl.add_subcommand("check",
                         "Check whether the policy allows an action, and show the deciding rule. "
                         "With --model and --policy, checks local files instead of the cluster's "
                         "policy. Exits with status 3 if the action is denied");
  auto flags = std::make_shared<AclFlags>();
  const auto names = security::ActionNames();
  check->add_option("SUBJECT", flags->subject, "User name, or common name of a client certificate")
      ->required();
  check->add_option("OBJECT", flags->object, "Topic name, group:NAME, or * for the cluster")
      ->required();
  check
      ->add_option("ACTION", flags->action,
                   "produce, consume, create, delete, alter, describe or cluster")
      ->required()
      ->check(CLI::IsMember(std::vector<std::string>(names.begin(), names.end())));
  CLI::Option* model =
      check->add_option("--model", flags->model, "Casbin model file")->type_name("FILE");
  CLI::Option* policy =
      check->add_option("--policy", flags->policy, "Casbin policy file")->type_name("FILE");
  model->needs(policy);
  policy->needs(model);
  AddClientFlags(*check, flags->client);
  OnChosen(*check, chosen, flags->client.output, [&chosen, flags] {
    const absl::StatusOr<bool> allowed = Check(*flags);
    if (!allowed.ok()) return Fail(chosen, allowed.status());
    return *allowed ? kDone : kDenied;
  });
}

// Prints Kafka's rules as rows of a policy. Rules that cannot be converted go to stderr.
absl::StatusOr<bool> FromKafka(const AclFlags& flags) {
  std::string list;
  if (flags.policy.empty()) {
    list.assign(std::istreambuf_iterator<char>(std::cin), {});
  } else {
    CAIRN_ASSIGN_OR_RETURN(list, env::ReadFile(*env::NewPosixFileSystem(), flags.policy,
                                               security::casbin::kMaxPolicyBytes));
  }
  const TranslatedAcls translated = TranslateKafkaAcls(list);
  if (flags.client.output == OutputFormat::kJson) {
    Print({{"rows", translated.rows}, {"problems", translated.problems}});
  } else {
    for (const std::string& row : translated.rows) std::cout << row << '\n';
    for (const std::string& problem : translated.problems) {
      std::cerr << "left out: " << problem << '\n';
    }
  }
  return translated.problems.empty();
}

void AddFromKafka(CLI::App& acl, Chosen& chosen) {
  CLI::App* from_kafka = acl.add_subcommand(
      "from-kafka",
      "Convert the output of `kafka-acls --list` to policy rules for the Casbin model in the "
      "manual. Reports and skips ACLs that the model cannot express, and then exits with status 1");
  auto flags = std::make_shared<AclFlags>();
  from_kafka->add_option("FILE", flags->policy,
                         "File containing the output of kafka-acls (default: stdin)");
  AddOutputFlag(*from_kafka, flags->client.output);
  OnChosen(*from_kafka, chosen, flags->client.output, [&chosen, flags] {
    const absl::StatusOr<bool> whole = FromKafka(*flags);
    if (!whole.ok()) return Fail(chosen, whole.status());
    return *whole ? kDone : kFailed;
  });
}

}  // namespace

void AddAclCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* acl = app.add_subcommand("acl", "Show, check and set the access control policy (ACLs)");
  acl->require_subcommand(1);
  AddCheck(*acl, chosen);
  AddFromKafka(*acl, chosen);

  auto [get, get_flags] = AddAdminSubcommand<AclFlags>(
      *acl, chosen, "get", "Show the cluster's policy, or write it to files", Get);
  get->add_option("--model", get_flags->model, "Write the model to this file")->type_name("FILE");
  get->add_option("--policy", get_flags->policy, "Write the policy to this file")
      ->type_name("FILE");

  auto [set, set_flags] = AddAdminSubcommand<AclFlags>(
      *acl, chosen, "set",
      "Set the cluster-wide policy, which applies to all nodes started with --acl-from-cluster",
      Set);
  set->add_option("--model", set_flags->model, "Casbin model file")->required()->type_name("FILE");
  set->add_option("--policy", set_flags->policy, "Casbin policy file")
      ->required()
      ->type_name("FILE");
  AddNumber(*set, "--expected-version", set_flags->expected_version,
            "Fail unless the current policy has this version, as shown by `cairn acl get`. Use 0 "
            "if no policy is set")
      ->type_name("N");
}

}  // namespace cairn::apps
