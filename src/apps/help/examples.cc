// The examples in the help texts, the man page and the command reference.
#include <CLI/CLI.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_split.h"
#include "apps/manual.h"
#include "apps/program.h"
#include "apps/usage.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

constexpr std::string_view kExamplesHeading = "Examples:\n";

// Each line belongs to the command that it runs.
constexpr char kExampleLines[] = R"sh(
cairn server --data-dir /var/lib/cairn
cairn server --config-file /etc/cairn/cairn.yaml
echo 'hello, world' | cairn produce greetings
echo '{"id":17}' | cairn produce orders -k order-17 -H source=shop
cairn produce prices --key-separator : -f prices.txt
cairn produce copy --jsonl --keep-partitions -f export.jsonl
cairn consume orders --from -10 -f
cairn consume orders --from 2h --until 1h --field customer.id --find 42
cairn consume prices -k SKU-1 -o json
cairn consume orders -g billing -n 100
cairn consume mails --queue mailers -f --exec ./send-mail
cairn topic create orders -p 6 --retention-ms 30d
cairn topic create prices --cleanup-policy compact -c delete.retention.ms=1h
cairn topic alter orders --retention-bytes 10GB
cairn topic delete-records orders --before 7d
cairn topic list --profile prod
cairn topic describe orders
cairn topic verify orders
cairn topic delete orders --dry-run
cairn group set mailers --lock 5m --deliveries 10 --dead-letters failed-mails
cairn group reset billing --topic orders --to 1h --dry-run
cairn group reset billing --topic orders:2 --to 1042
cairn group list
cairn group describe billing
cairn group delete billing
cairn queue create mailers --topics mails --deliveries 10
cairn queue redrive mailers --dry-run
cairn queue redrive mailers --since 2h --reason 'exit status 7'
cairn queue list
cairn queue describe mailers
cairn queue set mailers --retry-delay 30s
cairn queue pause mailers
cairn queue resume mailers
cairn queue purge mailers
cairn queue delete mailers
cairn schema register orders-value order.avsc
cairn schema register orders-value order.proto --reference customer.proto=customer:1
cairn schema list orders-
cairn schema versions orders-value
cairn schema get orders-value 2
cairn schema check orders-value order.avsc
cairn schema delete orders-value 1
cairn schema compatibility orders-value --set FULL
cairn schema mode --set READONLY
cairn schema import https://registry.example:8081
cairn schema verify
cairn transaction list --longer-than 10m
cairn transaction describe payments-1
cairn transaction abort payments-1
cairn cluster init node-1 node-2 node-3 --name prod
cairn cluster update prod --renew --deploy ./deploy
cairn cluster health --wait --nodes 3
cairn cluster status --topic orders
cairn cluster why
cairn cluster may-stop node-2 --lease 10m
cairn cluster transfer orders 0 --to node-2
cairn cluster drain node-4 --wait
cairn cluster resume node-4
cairn cluster remove node-4
cairn cluster confirm-clock node-2
cairn cluster set --grace-ms 15m
cairn cluster balance pause
cairn cluster moves
cairn cluster move orders 0 --from node-1 --to node-4
cairn cluster unpin orders
cairn cluster demote node-2
cairn cluster accept-loss orders --without 4,5 --dry-run
cairn cluster recover --data-dir /var/lib/cairn --lost 2,3 --dry-run
cairn cluster members
cairn cluster keys list
cairn cluster keys install "$NEW_KEY"
cairn cluster keys use "$NEW_KEY"
cairn cluster keys remove "$OLD_KEY"
cairn cluster keygen
cairn cluster event deploy v2
cairn backup s3://backups/prod --verify
cairn restore --from s3://backups/prod --list
cairn restore --from s3://backups/prod --topic orders --as orders-old --at 90m
cairn export --only topics,acls,quotas >cluster.yaml
cairn export --from kafka-1:9092 >kafka.yaml
cairn apply cluster.yaml --delete --dry-run
cairn mirror run --from kafka-1:9092 orders 'billing.*'
cairn mirror run --from kafka-1:9093 --from-tls --from-user mirror --from-password-file pw
cairn mirror status
cairn mirror verify orders
cairn mirror promote orders
cairn mirror back orders
cairn top --sort lag
cairn debug bundle --file incident.tar.gz
cairn log dump /var/lib/cairn --records
cairn log verify /var/lib/cairn
cairn certs init
cairn certs issue node-1 --node --host node-1.example
cairn certs renew node-1
cairn certs revoke alice
cairn archive status orders
cairn archive flush orders
cairn archive repair orders 0 52000
cairn archive check --archive-url s3://archive/prod
cairn archive verify --archive-url s3://archive/prod --deep
cairn archive accept orders --archive-url s3://archive/prod
cairn archive prune --archive-url s3://archive/prod --dry-run
cairn archive inherit 0f6e3a52-7c1d-4f0a-9a7e-3a1b5c2d4e6f --archive-url s3://archive/prod
cairn acl allow shop all --topics 'shop-*' --groups 'shop-*'
cairn acl allow Group:analysts read --topics shop-orders
cairn acl deny '*' write --topics shop-ledger --host 10.2.0.0/16
cairn acl remove allow shop all --groups 'shop-*'
cairn acl list --topic shop-orders
cairn acl check shop shop-orders write
cairn acl from-kafka acls.txt --apply
cairn acl get
cairn acl set --model model.conf --policy policy.csv
cairn user set alice
cairn user list
cairn user delete alice
cairn quota set --user bulk --produce-rate 10MB --connections 100
cairn quota set --topics 'bulk-*' --stored-bytes 500GB --partitions 200
cairn quota set --groups 'bulk-*' --group-bytes 16MB
cairn quota remove --user bulk --produce-rate
cairn quota list
cairn client list --by-application
cairn client list --topic orders --sort sent
cairn client list --cross-zone
cairn bench produce --partitions 6 --seconds 30
cairn bench consume --topic orders
cairn bench latency --mode kafka
cairn profile set prod --addr node-1:8400,node-2:8400 --tls-ca-file ca.pem --user alice
cairn profile use prod
cairn profile list
cairn profile delete prod
cairn version
cairn help topic create
source <(cairn completion bash)
cairn docs man >cairn.1
cairn docs commands
cairn docs metrics
cairn docs config
cairn docs completion zsh >_cairn
cairn sim --seeds 10
)sh";

}  // namespace

void AddExamples(CLI::App& app) {
  constexpr std::string_view kProgram = "cairn ";
  const std::vector<std::string> lines = absl::StrSplit(kExampleLines, '\n', absl::SkipEmpty());
  for (const std::string& line : lines) {
    const std::vector<std::string> words =
        absl::StrSplit(line.substr(line.find(kProgram) + kProgram.size()), ' ');
    const size_t depth = FindCommand(app, words).second;
    CLI::App* command = &app;
    for (size_t i = 0; i < depth; ++i) command = command->get_subcommand(words[i]);
    // A command without a footer of its own has inherited that of the program.
    std::string footer = command->get_footer() == app.get_footer() ? "" : command->get_footer();
    if (!footer.contains(kExamplesHeading)) {
      footer += base::StrCat(footer.empty() ? "" : "\n\n", kExamplesHeading);
    }
    command->footer(base::StrCat(footer, "\n    ", line));
  }
}

HelpFooter FooterOf(const CLI::App& command) {
  const std::string footer = command.get_footer();
  const size_t heading = footer.find(kExamplesHeading);
  if (heading == std::string::npos) return {.notes = footer, .examples = {}};
  return {.notes = std::string(base::Trim(footer.substr(0, heading))),
          .examples = absl::StrSplit(footer.substr(heading + kExamplesHeading.size()), "\n    ",
                                     absl::SkipEmpty())};
}

}  // namespace cairn::apps
