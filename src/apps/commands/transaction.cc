// cairn transaction list|describe|abort.
#include <cstdint>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "apps/admin_command.h"
#include "apps/flags/number_flag.h"
#include "apps/output/interactive.h"
#include "apps/program.h"
#include "apps/report.h"
#include "base/items.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/transactions.h"

namespace cairn::apps {
namespace {

using TransactionJson = nlohmann::ordered_json;

struct TransactionFlags {
  ClientFlags client;
  std::string id;
  bool open = false;
  int64_t longer_than_ms = -1;
  bool yes = false;

  bool json() const { return client.output == OutputFormat::kJson; }
};

TransactionJson JsonOfTransaction(const TransactionInfo& info) {
  TransactionJson partitions = TransactionJson::array();
  for (const auto& one : info.partitions)
    partitions.push_back({{"topic", one.topic}, {"partition", one.partition}});
  return {{"id", info.id},
          {"state", info.state},
          {"producer_id", info.producer_id},
          {"epoch", info.epoch},
          {"timeout_ms", info.timeout_ms},
          {"open_ms", info.open_ms ? TransactionJson(*info.open_ms) : TransactionJson()},
          {"partitions", partitions},
          {"groups", info.groups}};
}

std::string OpenFor(const TransactionInfo& info) {
  return info.open_ms ? base::StrCat(*info.open_ms / 1000, " s") : "-";
}

absl::Status ListTransactions(TransactionAdmin& admin, const TransactionFlags& flags) {
  std::optional<int64_t> open_ms;
  if (flags.open) open_ms = 0;
  if (flags.longer_than_ms >= 0) open_ms = flags.longer_than_ms;
  CAIRN_ASSIGN_OR_RETURN(const auto all, admin.List(open_ms));
  if (flags.json()) {
    TransactionJson json = TransactionJson::array();
    for (const TransactionInfo& one : all) json.push_back(JsonOfTransaction(one));
    std::cout << base::DumpJson(TransactionJson{{"transactions", json}}) << '\n';
    return absl::OkStatus();
  }
  TextRows rows = {{"ID", "STATE", "PRODUCER", "OPEN FOR"}};
  for (const TransactionInfo& one : all) {
    rows.push_back({Printable(one.id), one.state, std::to_string(one.producer_id), OpenFor(one)});
    if (!PrintsToTerminal()) std::cout << base::JoinItems(rows.back(), "  ") << '\n';
  }
  if (PrintsToTerminal()) std::cout << AlignedTable(rows);
  return absl::OkStatus();
}

absl::Status DescribeTransaction(TransactionAdmin& admin, const TransactionFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const TransactionInfo info, admin.Describe(flags.id));
  if (flags.json()) {
    std::cout << base::DumpJson(JsonOfTransaction(info)) << '\n';
    return absl::OkStatus();
  }
  std::cout << Printable(info.id) << "  " << info.state << "\n  producer   " << info.producer_id
            << ", epoch " << info.epoch << "\n  timeout    "
            << ExactDuration(static_cast<uint64_t>(info.timeout_ms)) << '\n';
  if (info.open_ms) std::cout << "  open for   " << OpenFor(info) << '\n';
  for (const auto& one : info.partitions)
    std::cout << "  partition  " << one.topic << '/' << one.partition << '\n';
  for (const std::string& group : info.groups)
    std::cout << "  group      " << Printable(group) << '\n';
  return absl::OkStatus();
}

absl::Status AbortTransaction(TransactionAdmin& admin, const TransactionFlags& flags) {
  CAIRN_RETURN_IF_ERROR(Confirm(
      base::StrCat("Abort the transaction of ", Printable(flags.id), " and fence its producer"),
      flags.client, flags.yes));
  CAIRN_RETURN_IF_ERROR(admin.Abort(flags.id));
  if (flags.json()) {
    std::cout << base::DumpJson(TransactionJson{{"aborted", flags.id}}) << '\n';
  } else {
    std::cout << "aborted " << Printable(flags.id) << '\n';
  }
  return absl::OkStatus();
}

}  // namespace

void AddTransactionCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* parent = app.add_subcommand("transaction", "Inspect and abort transactions");
  parent->require_subcommand(1);
  const auto add = [&](const char* name, const char* what, auto work) {
    return AddAdminSubcommand<TransactionFlags, TransactionAdmin>(*parent, chosen, name, what,
                                                                  work);
  };
  auto [list, list_flags] =
      add("list", "List transactional ids and their states", ListTransactions);
  list->add_flag("--open", list_flags->open, "List only open transactions");
  AddNumber(*list, "--longer-than", list_flags->longer_than_ms, base::unit::kMilliseconds,
            "List only transactions that have been open for this long, such as 10m")
      ->check(CLI::NonNegativeNumber);

  auto [describe, describe_flags] =
      add("describe", "Show a transaction's state, partitions and groups", DescribeTransaction);
  describe->add_option("ID", describe_flags->id, "Transactional id")->required();

  auto [abort, abort_flags] =
      add("abort", "Abort an open transaction and fence its producer", AbortTransaction);
  abort->add_option("ID", abort_flags->id, "Transactional id")->required();
  AddYesFlag(*abort, abort_flags->yes);
}

}  // namespace cairn::apps
