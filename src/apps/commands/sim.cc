// cairn sim: a simulated cluster under faults, by seed.

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>

#include "absl/strings/str_format.h"
#include "apps/command.h"
#include "apps/number_flag.h"
#include "sim/sim_run.h"

namespace cairn::apps {
namespace {

constexpr double kMsPerHour = 3'600'000;

struct SimFlags {
  OutputFormat output = OutputFormat::kText;
  sim::SimOptions options;
  uint64_t seeds = 1;
  double hours = 0.05;
  std::string faults = "all";
};

void Print(const sim::SimOptions& options, const sim::SimResult& result, OutputFormat output) {
  if (output == OutputFormat::kJson) {
    std::cout << sim::ToJson(options, result) << std::endl;
    return;
  }
  std::cout << absl::StrFormat(
                   "seed %d: %s, %.0f s simulated, %d entries committed, %d batches "
                   "acknowledged, %d reads, trace %016x",
                   options.seed, result.finding.empty() ? "ok" : "FINDING",
                   static_cast<double>(result.simulated_ms) / 1000, result.commits,
                   result.acknowledged, result.reads, result.trace_hash)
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
  AddNumber(*command, "--nodes", flags->options.nodes, "Number of nodes")
      ->type_name("N")
      ->check(CLI::Range(1, 15))
      ->capture_default_str();
  command->add_option("--hours", flags->hours, "Simulated hours of fault injection per seed")
      ->type_name("HOURS")
      ->check(CLI::Range(0.0, 1000.0))
      ->capture_default_str();
  command
      ->add_option("--faults", flags->faults,
                   "Faults to inject: all, none, or a comma-separated list")
      ->type_name("KIND,...")
      ->capture_default_str();
  command->add_flag("--backups", flags->options.backups,
                    "Back up and restore a compacted topic instead of running the usual clients");
  command->add_flag("--transfers", flags->options.transfers,
                    "Run transactional clients instead of the usual ones");
  command->add_flag("--verbose", flags->options.verbose, "Print every event to stderr");
  AddOutputFlag(*command, flags->output);
  OnChosen(*command, chosen, flags->output, [&chosen, flags] {
    const auto faults = sim::FaultSet::Parse(flags->faults);
    if (!faults.ok()) return Fail(chosen, faults.status());
    sim::SimOptions options = flags->options;
    options.faults = *faults;
    options.duration_ms = static_cast<int64_t>(flags->hours * kMsPerHour);
    bool found = false;
    for (uint64_t i = 0; i < flags->seeds; ++i, ++options.seed) {
      const sim::SimResult result = sim::RunSim(options);
      found = found || !result.finding.empty();
      Print(options, result, flags->output);
    }
    return found ? kFailed : kDone;
  });
}

}  // namespace cairn::apps
