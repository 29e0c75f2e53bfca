#include "apps/commands/acl_rule_commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <string>

#include "apps/access/acl_rules.h"
#include "apps/access/remaining_access.h"
#include "apps/admin_command.h"
#include "apps/output/interactive.h"
#include "apps/report.h"
#include "apps/usage.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "security/caller.h"

namespace cairn::apps {
namespace {

using security::AclRule;

struct AclRuleFlags {
  AclWords words;
  std::string permission;  // of the rule to remove
  std::string topic;       // to list the rules for
  Unenforced unenforced = Unenforced::kReject;
  ClientFlags client;
};

std::vector<Acl> AllToApi(const std::vector<AclRule>& rules) {
  std::vector<Acl> acls;
  std::ranges::transform(rules, std::back_inserter(acls), ToApi);
  return acls;
}

// `verb` begins each line of a change; it is "" for a list.
void PrintAclRules(const std::vector<AclRule>& rules, std::string_view verb, bool in_use,
                   OutputFormat output) {
  auto list = nlohmann::ordered_json::array();
  TextRows rows = {{"PRINCIPAL", "PERMISSION", "OPERATION", "RESOURCE", "NAME", "HOST"}};
  for (const AclRule& rule : rules) {
    const Acl acl = ToApi(rule);
    list.push_back({{"principal", acl.principal},
                    {"deny", acl.deny},
                    {"operation", acl.operation},
                    {"resource", acl.resource},
                    {"name", acl.name},
                    {"prefixed", acl.prefixed},
                    {"host", acl.host}});
    rows.push_back({acl.principal, acl.deny ? "deny" : "allow", acl.operation, acl.resource,
                    rule.ShownName(), acl.host});
  }
  if (output == OutputFormat::kJson) {
    std::cout << base::DumpJson(nlohmann::ordered_json{{"acls", list}, {"in_use", in_use}}) << '\n';
    return;
  }
  if (verb.empty() && PrintsToTerminal()) {
    std::cout << AlignedTable(rows);
  } else {
    for (const AclRule& rule : rules) std::cout << verb << Describe(rule) << '\n';
  }
  if (!in_use) {
    std::cerr << "the node that responded does not use ACL rules; start it with --acl-rules\n";
  }
}

// Only a warning: the user may be created later, or log in with a certificate or a token.
void WarnOfUnknownUser(Admin& admin, std::string_view principal) {
  constexpr std::string_view kUserPrefix = "User:";
  if (!principal.starts_with(kUserPrefix) || principal.find_first_of("*=") != std::string::npos)
    return;
  const std::string name(principal.substr(kUserPrefix.size()));
  const auto info = admin.ListUsers();
  if (!info.ok() || !info->in_use) return;  // the name cannot be checked
  std::vector<std::string> names = {"admin"};
  for (const UserInfo& user : info->users) names.push_back(user.name);
  const std::string nearest = Nearest(name, names);
  if (nearest == name) return;
  std::cerr << "warning: no user with a password is named " << Printable(name)
            << (nearest.empty() ? "" : "; did you mean '" + Printable(nearest) + "'?") << '\n';
}

absl::Status AddRules(Admin& admin, const AclRuleFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<AclRule> rules, RulesOf(flags.words));
  CAIRN_RETURN_IF_ERROR(AddAclRules(admin, rules, flags.unenforced, flags.client.output));
  if (flags.client.output == OutputFormat::kText && !rules.empty())
    WarnOfUnknownUser(admin, rules.front().principal);
  if (flags.words.deny) WarnOfRemainingAccess(admin, rules);
  return absl::OkStatus();
}

// A mistyped rule must not look like a revoked permission, so each rule has to exist.
absl::StatusOr<std::vector<AclRule>> FindRules(const AclWords& words,
                                               const std::vector<AclRule>& stored) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<AclRule> rules, RulesOf(words));
  for (AclRule& rule : rules) {
    if (words.literal_stars && rule.HasLiteralStar() && !std::ranges::contains(stored, rule))
      rule.prefixed = true;
    if (std::ranges::contains(stored, rule)) continue;
    return absl::NotFoundError(base::StrCat("there is no rule \"", Describe(rule),
                                            "\", so nothing was removed; see `cairn acl list`"));
  }
  return rules;
}

absl::Status RemoveRules(Admin& admin, const AclRuleFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const AclsInfo info, admin.ListAcls());
  CAIRN_ASSIGN_OR_RETURN(const std::vector<AclRule> stored, FromApi(info.acls));
  AclWords words = flags.words;
  words.deny = flags.permission == "deny";
  // Earlier releases and other clients store the words literally.
  words.literal = true;
  words.literal = FindRules(words, stored).ok();
  CAIRN_ASSIGN_OR_RETURN(const std::vector<AclRule> rules, FindRules(words, stored));
  CAIRN_ASSIGN_OR_RETURN(const bool in_use, admin.ChangeAcls({}, AllToApi(rules)));
  PrintAclRules(rules, "removed: ", in_use, flags.client.output);
  if (!words.deny) WarnOfRemainingAccess(admin, rules);
  return absl::OkStatus();
}

absl::Status ListRules(Admin& admin, const AclRuleFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const AclsInfo info, admin.ListAcls());
  CAIRN_ASSIGN_OR_RETURN(std::vector<AclRule> rules, FromApi(info.acls));
  const std::vector<std::string> principals =
      AllPrincipalsOf(security::CallerNamed(security::Principal::Parse(flags.words.principal),
                                            {security::Principal::Literal(flags.words.principal)}));
  std::erase_if(rules, [&](const AclRule& rule) {
    return (!flags.words.principal.empty() && !std::ranges::contains(principals, rule.principal)) ||
           (!flags.topic.empty() &&
            (rule.resource != security::AclResource::kTopic || !rule.Covers(flags.topic)));
  });
  PrintAclRules(rules, "", info.in_use, flags.client.output);
  return absl::OkStatus();
}

void AddRuleWords(CLI::App& command, AclWords& words) {
  command
      .add_option("PRINCIPAL", words.principal,
                  "A user name, a certificate's full name, * for all users, or Group:NAME for a "
                  "group of a token")
      ->required();
  command
      .add_option("OPERATIONS", words.operations,
                  "Comma-separated: all, read, write, create, delete, alter, describe, "
                  "describe-configs, alter-configs")
      ->required();
  const auto add_names = [&command](const char* flag, std::vector<std::string>& names,
                                    const char* what) {
    command
        .add_option(
            flag, names,
            base::StrCat(what, ", or a prefix that ends with *. Comma-separated, or repeated"))
        ->type_name("NAME")
        ->allow_extra_args(false);
  };
  add_names("--topics", words.topics, "A topic");
  command.get_option("--topics")->delimiter(',');
  add_names("--groups", words.groups, "A consumer group");
  add_names("--transactions", words.transactions, "A transactional id");
  command.add_flag("--cluster", words.cluster, "The cluster itself");
  command
      .add_option("--host", words.hosts,
                  "Only clients at this IP address or range. May be repeated")
      ->type_name("ADDRESS")
      ->allow_extra_args(false);
}

}  // namespace

absl::Status AddAclRules(Admin& admin, const std::vector<AclRule>& rules, Unenforced unenforced,
                         OutputFormat output) {
  CAIRN_ASSIGN_OR_RETURN(const bool in_use, admin.ChangeAcls(AllToApi(rules), {}, unenforced));
  PrintAclRules(rules, "added: ", in_use, output);
  return absl::OkStatus();
}

CLI::Option* AddStageFlag(CLI::App& command, Unenforced& unenforced) {
  return command.add_flag_callback(
      "--stage", [&unenforced] { unenforced = Unenforced::kStage; },
      "Store restrictions that the nodes do not enforce yet, to prepare their restart");
}

void AddAclRuleCommands(CLI::App& acl, Chosen& chosen) {
  const auto allow = AddAdminSubcommand<AclRuleFlags>(
      acl, chosen, "allow", "Add ACL rules that allow operations", AddRules);
  AddRuleWords(*allow.first, allow.second->words);

  const auto deny = AddAdminSubcommand<AclRuleFlags>(
      acl, chosen, "deny", "Add ACL rules that deny operations, whatever other rules allow",
      AddRules);
  deny.second->words.deny = true;
  AddRuleWords(*deny.first, deny.second->words);
  AddStageFlag(*deny.first, deny.second->unenforced);

  const auto remove = AddAdminSubcommand<AclRuleFlags>(
      acl, chosen, "remove", "Remove ACL rules, named by the words that added them", RemoveRules);
  remove.first->add_option("PERMISSION", remove.second->permission, "allow or deny")
      ->required()
      ->check(CLI::IsMember({"allow", "deny"}));
  AddRuleWords(*remove.first, remove.second->words);
  remove.first->add_flag("--literal", remove.second->words.literal_stars,
                         "Every * is part of the stored name or prefix");

  const auto list = AddAdminSubcommand<AclRuleFlags>(acl, chosen, "list", "List the ACL rules",
                                                     ListRules, "--login-user");
  list.first
      ->add_option("--user", list.second->words.principal, "Only the rules that apply to this user")
      ->type_name("NAME");
  list.first->add_option("--topic", list.second->topic, "Only the rules that apply to this topic")
      ->type_name("NAME");
}

}  // namespace cairn::apps
