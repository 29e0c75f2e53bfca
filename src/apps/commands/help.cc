// cairn help [COMMAND...], and the examples in the help texts.

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "apps/command.h"
#include "apps/usage.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

// By command; one example on each line.
constexpr std::pair<const char*, const char*> kHelpExamples[] = {
    {"produce",
     "echo 'hello, world' | cairn produce greetings\n"
     "echo '{\"id\":17}' | cairn produce orders -k order-17 -H source=shop\n"
     "cairn produce prices --key-separator : -f prices.txt"},
    {"consume",
     "cairn consume orders --from -10 -f\n"
     "cairn consume orders --from 2h --until 1h --field customer.id --find 42\n"
     "cairn consume prices -k SKU-1 -o json\n"
     "cairn consume orders -g billing -n 100\n"
     "cairn consume mails --queue mailers -f --exec ./send-mail"},
    {"topic create",
     "cairn topic create orders -p 6 --retention-ms 30d\n"
     "cairn topic create prices --cleanup-policy compact -c delete.retention.ms=3600000"},
    {"topic alter", "cairn topic alter orders --retention-bytes 10GB"},
    {"topic delete-records", "cairn topic delete-records orders --before 7d"},
    {"queue create", "cairn queue create mailers --topics mails --deliveries 10"},
    {"queue redrive",
     "cairn queue redrive mailers --dry-run\n"
     "cairn queue redrive mailers --since 2h --reason 'exit status 7'"},
    {"group set", "cairn group set mailers --lock 5m --deliveries 10 --dead-letters failed-mails"},
    {"group reset",
     "cairn group reset billing --topic orders --to 1h --dry-run\n"
     "cairn group reset billing --topic orders:2 --to 1042"},
    {"transaction list", "cairn transaction list --longer-than 10m"},
    {"export",
     "cairn export --only topics,acls,quotas >cluster.yaml\n"
     "cairn export --from kafka-1:9092 >kafka.yaml"},
    {"apply", "cairn apply cluster.yaml --delete --dry-run"},
    {"mirror run",
     "cairn mirror run --from kafka-1:9092 orders 'billing.*'\n"
     "cairn mirror run --from kafka-1:9093 --from-tls --from-user mirror --from-password-file pw"},
    {"acl allow",
     "cairn acl allow shop all --topics 'shop-*' --groups 'shop-*'\n"
     "cairn acl allow Group:analysts read --topics shop-orders"},
    {"acl deny", "cairn acl deny '*' write --topics shop-ledger --host 10.2.0.0/16"},
    {"acl remove", "cairn acl remove allow shop all --groups 'shop-*'"},
    {"schema register",
     "cairn schema register orders-value order.avsc\n"
     "cairn schema register orders-value order.proto --reference customer.proto=customer:1"},
    {"quota set",
     "cairn quota set --user bulk --produce-rate 10MB --connections 100\n"
     "cairn quota set --topics 'bulk-*' --stored-bytes 500GB --partitions 200\n"
     "cairn quota set --groups 'bulk-*' --group-bytes 16MB"},
    {"profile set",
     "cairn profile set prod --addr node-1:8400,node-2:8400 --tls-ca-file ca.pem --user alice\n"
     "cairn topic list --profile prod"},
    {"completion", "source <(cairn completion bash)"},
};

}  // namespace

void AddHelpCommand(CLI::App& app, Chosen& chosen) {
  static constexpr OutputFormat kText = OutputFormat::kText;
  CLI::App* help = app.add_subcommand("help", "Print the help of a command");
  auto words = std::make_shared<std::vector<std::string>>();
  help->add_option("COMMAND", *words, "A command, such as topic create");
  OnChosen(*help, chosen, kText, [&app, &chosen, words] {
    const auto [command, used] = FindCommand(app, *words);
    if (used < words->size()) {
      return Fail(chosen, absl::InvalidArgumentError(UnknownCommand(*command, (*words)[used])));
    }
    std::cout << HelpOf(*command);
    return kDone;
  });
}

void AddExamples(CLI::App& app) {
  for (const auto& [path, examples] : kHelpExamples) {
    CLI::App* command = &app;
    for (const absl::string_view word : absl::StrSplit(path, ' '))
      command = command->get_subcommand(std::string(word));
    // A command without a footer of its own has inherited that of the program.
    std::string footer =
        command->get_footer() == app.get_footer() ? "" : command->get_footer() + "\n\n";
    footer += "Examples:\n";
    for (const absl::string_view line : absl::StrSplit(examples, '\n'))
      footer += base::StrCat("\n    ", base::StdView(line));
    command->footer(footer);
  }
}

}  // namespace cairn::apps
