// cairn sim: a simulated cluster under faults, by seed.

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>

#include "absl/strings/str_format.h"
#include "apps/command.h"
#include "apps/flags/number_flag.h"
#include "sim/sim_run.h"

namespace cairn::apps {
namespace {

constexpr double kMsPerHour = 3'600'000;

struct SimFlags {
  OutputFormat output = OutputFormat::kText;
  sim::SimOptions options{.nodes = 0, .workloads = {}};
  uint64_t seeds = 1;
  double hours = 0.05;
  std::string faults = "all";
  std::string workloads;
  bool backups = false;
  bool transfers = false;
};

void Print(const sim::SimOptions& options, const sim::SimResult& result, OutputFormat output) {
  if (output == OutputFormat::kJson) {
    std::cout << sim::ToJson(options, result) << std::endl;
    return;
  }
  std::cout << absl::StrFormat(
                   "seed %d: %s, %.0f s simulated, %d entries committed, %d batches "
                   "acknowledged, %d reads, trace %016x; nodes: %d, workloads: %s",
                   options.seed, result.finding.empty() ? "ok" : "FINDING",
                   static_cast<double>(result.simulated_ms) / 1000, result.commits,
                   result.acknowledged, result.reads, result.trace_hash, options.nodes,
                   options.workloads.ToString())
            << std::endl;
  if (result.finding.empty()) return;
  std::cout << "  " << result.finding << "\n  replay: " << sim::ReplayCommand(options) << std::endl;
}

}  // namespace

void AddSimCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* command = app.add_subcommand("sim",
                                         "Run a simulated cluster under load with injected faults. "
                                         "Exits with status 1 if a guarantee is violated");
  auto flags = std::make_shared<SimFlags>();
  AddNumber(*command, "--seed", flags->options.seed, "First random seed")
      ->type_name("N")
      ->capture_default_str();
  AddNumber(*command, "--seeds", flags->seeds, "Number of seeds to run")
      ->type_name("N")
      ->capture_default_str();
  AddNumber(*command, "--nodes", flags->options.nodes,
            "Number of nodes. By default, the seed chooses it")
      ->type_name("N")
      ->check(CLI::Range(1, 15));
  AcceptUnits(
      command->add_option("--hours", flags->hours, "Simulated hours of fault injection per seed"),
      base::unit::kHours)
      ->type_name("HOURS")
      ->check(CLI::Range(0.0, 1000.0))
      ->capture_default_str();
  command
      ->add_option("--faults", flags->faults,
                   "Faults to inject: all, none, or a comma-separated list")
      ->type_name("KIND,...")
      ->capture_default_str();
  command
      ->add_option("--workloads", flags->workloads,
                   "Workloads to combine: all, or a comma-separated list of clients, compaction, "
                   "transactions, backups, racks, acls, quotas, schemas, queues and archive. By "
                   "default, the seed chooses them")
      ->type_name("NAME,...");
  command->add_flag("--backups", flags->backups, "Add backups to the list of --workloads");
  command->add_flag("--transfers", flags->transfers, "Add transactions to the list of --workloads");
  command->add_flag("--verbose", flags->options.verbose, "Print every event to stderr");
  AddOutputFlag(*command, flags->output);
  OnChosen(*command, chosen, flags->output, [&chosen, flags] {
    const auto faults = sim::FaultSet::Parse(flags->faults);
    if (!faults.ok()) return Fail(chosen, faults.status());
    sim::SimOptions options = flags->options;
    options.faults = *faults;
    if (!flags->workloads.empty()) {
      const auto workloads = sim::WorkloadSet::Parse(flags->workloads);
      if (!workloads.ok()) return Fail(chosen, workloads.status());
      options.workloads = *workloads;
    }
    if (flags->backups) options.workloads.Add(sim::WorkloadKind::kBackups);
    if (flags->transfers) options.workloads.Add(sim::WorkloadKind::kTransactions);
    options.duration_ms = static_cast<int64_t>(flags->hours * kMsPerHour);
    bool found = false;
    for (uint64_t i = 0; i < flags->seeds; ++i, ++options.seed) {
      const sim::SimOptions run = sim::ChooseBySeed(options);
      const sim::SimResult result = sim::RunSim(run);
      found = found || !result.finding.empty();
      Print(run, result, flags->output);
    }
    return found ? kFailed : kDone;
  });
}

}  // namespace cairn::apps
