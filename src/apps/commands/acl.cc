// cairn acl: checks permissions, and manages the cluster's policy. acl_rule_commands.cc has the
// commands for ACL rules.

#include <CLI/CLI.hpp>
#include <iostream>
#include <iterator>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "apps/access/acl_rules.h"
#include "apps/access/kafka_acls.h"
#include "apps/access/policy_check.h"
#include "apps/access/remaining_access.h"
#include "apps/admin_command.h"
#include "apps/command.h"
#include "apps/commands/acl_rule_commands.h"
#include "apps/flags/number_flag.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/text_encoding.h"
#include "env/files.h"
#include "env/host_port.h"
#include "env/posix.h"
#include "env/text_file.h"
#include "security/access.h"
#include "security/casbin/ip_address.h"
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
  std::string host = "0.0.0.0";
  std::vector<std::string> principals;
  bool apply = false;
  Unenforced unenforced = Unenforced::kReject;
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

// A node of an earlier release does not know the call, and has no rules.
absl::StatusOr<AclsInfo> FindAcls(Admin& admin) {
  auto info = admin.ListAcls();
  if (absl::IsUnimplemented(info.status())) return AclsInfo();
  return info;
}

absl::StatusOr<PolicyTexts> FindTexts(Admin& admin) {
  CAIRN_ASSIGN_OR_RETURN(AccessPolicyInfo info, admin.GetAccessPolicy());
  if (info.version == 0) {
    return absl::NotFoundError(
        "the cluster has no policy; set one with `cairn acl set`, or specify files with --model "
        "and --policy");
  }
  if (!info.in_use) {
    return absl::FailedPreconditionError(
        base::StrCat(kNotInUse, ", or specify its files with --model and --policy"));
  }
  return PolicyTexts{.model = std::move(info.model),
                     .model_name = "model",
                     .policy = std::move(info.policy),
                     .policy_name = "policy",
                     .followed = true};
}

// "Denied" for a pattern, a list or a mistyped object would pass for a withdrawal.
absl::Status CheckIsOneResource(const std::string& object) {
  const security::Resource resource = security::ParsePolicyObject(object);
  const bool is_topic = resource.kind == security::AclResource::kTopic;
  const bool is_pattern = object != "*" && object.ends_with('*');
  const bool has_separator = is_topic && object.find_first_of(",: ") != std::string::npos;
  if (!is_pattern && !has_separator) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "name one topic, group:NAME, transaction:NAME, or * for the cluster; for a prefix, see the "
      "rules in `cairn acl list --user NAME`");
}

// By the named files, or else by the cluster's ACL rules or policy.
absl::StatusOr<PolicyAnswer> Decide(const AclFlags& flags) {
  const AccessQuestion question{.object = flags.object, .action = flags.action};
  if (!flags.model.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const PolicyTexts texts, ReadTexts(flags));
    return AskPolicy(texts, flags.subject, question);
  }
  if (!security::casbin::ParseIp(flags.host))
    return absl::InvalidArgumentError("--host must be an IP address");
  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags.client));
  Admin admin(std::move(client));
  CAIRN_ASSIGN_OR_RETURN(const AclsInfo acls, FindAcls(admin));
  WarnOfOtherNodes(admin);
  if (acls.in_use) {
    CAIRN_RETURN_IF_ERROR(CheckIsOneResource(flags.object));
    std::vector<security::Principal> others;
    others.reserve(flags.principals.size());
    for (const std::string& typed : flags.principals)
      others.push_back(security::Principal::Parse(typed));
    security::Caller caller = CallerNamed(security::Principal::Parse(flags.subject), others);
    caller.address = env::FormatHostPort(flags.host, 1);
    CAIRN_ASSIGN_OR_RETURN(PolicyAnswer answer, AskAcls(acls, caller, question));
    const bool names_client = flags.host != AclFlags().host || !others.empty();
    if (answer.allowed || names_client || !answer.warning.empty()) return answer;

    CAIRN_ASSIGN_OR_RETURN(
        answer.warning, FindOtherWayIn(acls, security::Principal::Parse(flags.subject), question));
    return answer;
  }
  CAIRN_ASSIGN_OR_RETURN(const PolicyTexts texts, FindTexts(admin));
  return AskPolicy(texts, flags.subject, question);
}

// Whether a server with this model and policy would allow it; prints why.
absl::StatusOr<bool> Check(const AclFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const PolicyAnswer answer, Decide(flags));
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

// The built-in model and the rows that the rules become. It has no version.
absl::StatusOr<AccessPolicyInfo> PolicyOfAcls(const AclsInfo& acls) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<security::AclRule> rules, FromApi(acls.acls));
  AccessPolicyInfo info{.model = std::string(security::AclModel()), .in_use = true};
  for (const security::AclRule& rule : rules) {
    for (const std::string& row : security::PolicyRowsOf(rule)) info.policy += row + "\n";
  }
  return info;
}

absl::Status Get(Admin& admin, const AclFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const AclsInfo acls, FindAcls(admin));
  CAIRN_ASSIGN_OR_RETURN(const AccessPolicyInfo info,
                         acls.in_use ? PolicyOfAcls(acls) : admin.GetAccessPolicy());
  const bool exists = acls.in_use || info.version != 0;
  const auto fs = env::NewPosixFileSystem();
  if (exists && !flags.model.empty()) {
    CAIRN_RETURN_IF_ERROR(env::ReplaceFile(*fs, flags.model, info.model));
  }
  if (exists && !flags.policy.empty()) {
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
  if (!exists) {
    std::cout << "the cluster has no policy: each node uses its own policy files\n";
    return absl::OkStatus();
  }
  if (acls.in_use) {
    std::cout << "generated from the ACL rules; see `cairn acl list`\n";
  } else {
    std::cout << "version " << info.version << ", set " << Rfc3339(info.set_ms) << '\n';
  }
  if (!info.in_use) std::cout << kNotInUse << '\n';
  if (flags.model.empty()) std::cout << "\nmodel:\n" << info.model;
  if (flags.policy.empty()) std::cout << "\npolicy:\n" << info.policy;
  return absl::OkStatus();
}

absl::Status Set(Admin& admin, const AclFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const PolicyTexts texts, ReadTexts(flags));
  CAIRN_ASSIGN_OR_RETURN(
      const AccessPolicyInfo info,
      admin.SetAccessPolicy(texts.model, texts.policy, flags.expected_version, flags.unenforced));
  WarnOfOtherNodes(admin);
  if (flags.client.output == OutputFormat::kJson) {
    Print({{"version", info.version}, {"in_use", info.in_use}});
    return absl::OkStatus();
  }
  std::cout << "version " << info.version << " of the policy is set\n";
  if (!info.in_use) std::cout << kNotInUse << '\n';
  return absl::OkStatus();
}

void AddCheck(CLI::App& acl, Chosen& chosen) {
  CLI::App* check = acl.add_subcommand(
      "check",
      "Check whether the ACL rules or the policy allow an action, and show the deciding rule. "
      "With --model and --policy, checks local files instead of the cluster's "
      "policy. Exits with status 3 if the action is denied");
  auto flags = std::make_shared<AclFlags>();
  check
      ->add_option(
          "SUBJECT", flags->subject,
          "User name, or common name of a client certificate. With ACL rules, any principal")
      ->required();
  check
      ->add_option("OBJECT", flags->object,
                   "Topic name, group:NAME, transaction:ID, or * for the cluster")
      ->required();
  check
      ->add_option("ACTION", flags->action,
                   "An ACL operation, such as read or alter-configs; an action of a Casbin policy, "
                   "such as consume; or a request, such as DeleteRecords")
      ->required();
  CLI::Option* model =
      check->add_option("--model", flags->model, "Casbin model file")->type_name("FILE");
  CLI::Option* policy =
      check->add_option("--policy", flags->policy, "Casbin policy file")->type_name("FILE");
  check->add_option("--host", flags->host, "The client's IP address, for ACL rules")
      ->type_name("ADDRESS");
  check
      ->add_option(
          "--principal", flags->principals,
          "Another principal of the client, such as Group:NAME, for ACL rules. May be repeated")
      ->type_name("NAME")
      ->allow_extra_args(false);
  model->needs(policy);
  policy->needs(model);
  AddClientFlags(*check, flags->client);
  OnChosen(*check, chosen, flags->client.output, [&chosen, flags] {
    const absl::StatusOr<bool> allowed = Check(*flags);
    if (!allowed.ok()) return Fail(chosen, allowed.status());
    return *allowed ? kDone : kDenied;
  });
}

absl::StatusOr<std::string> ReadKafkaList(const AclFlags& flags) {
  std::string list;
  if (flags.policy.empty()) {
    list.assign(std::istreambuf_iterator<char>(std::cin), {});
  } else {
    CAIRN_ASSIGN_OR_RETURN(list, env::ReadFile(*env::NewPosixFileSystem(), flags.policy,
                                               security::casbin::kMaxPolicyBytes));
  }
  return base::DecodeText(std::move(list));
}

absl::Status ApplyKafkaList(const std::string& list, const AclFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<security::AclRule> rules, ReadKafkaAcls(list));
  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags.client));
  Admin admin(std::move(client));
  return AddAclRules(admin, rules, flags.unenforced, flags.client.output);
}

// Prints Kafka's rules as rows of a policy. Rules that cannot be converted go to stderr.
absl::StatusOr<bool> FromKafka(const AclFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const std::string list, ReadKafkaList(flags));
  if (flags.apply) {
    CAIRN_RETURN_IF_ERROR(ApplyKafkaList(list, flags));
    return true;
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
  from_kafka->add_flag(
      "--apply", flags->apply,
      "Add the ACLs to the cluster's ACL rules, unchanged, instead of converting them");
  AddStageFlag(*from_kafka, flags->unenforced)->needs("--apply");
  AddClientFlags(*from_kafka, flags->client);
  OnChosen(*from_kafka, chosen, flags->client.output, [&chosen, flags] {
    const absl::StatusOr<bool> whole = FromKafka(*flags);
    if (!whole.ok()) return Fail(chosen, whole.status());
    return *whole ? kDone : kFailed;
  });
}

}  // namespace

void AddAclCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* acl =
      app.add_subcommand("acl", "Manage and check permissions: ACL rules, or a Casbin policy");
  acl->require_subcommand(1);
  AddAclRuleCommands(*acl, chosen);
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
  AddStageFlag(*set, set_flags->unenforced);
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
