// docs/ops: the alert rules, the runbook and the dashboard match the existing metrics.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <yaml-cpp/yaml.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <regex>
#include <set>
#include <string>

#include "env/temporary_directory_testing.h"
#include "telemetry/duties.h"
#include "telemetry/metric_table.h"

namespace cairn::monitoring {
namespace {

std::string ReadOpsFile(const std::string& name) {
  std::ifstream file(OPS_DIRECTORY "/" + name);
  EXPECT_TRUE(file.good()) << name;
  return {std::istreambuf_iterator<char>(file), {}};
}

// The metric names that the text may use. A histogram has the names of its series.
std::set<std::string> KnownNames() {
  std::set<std::string> names;
  for (const telemetry::MetricSpec& metric : telemetry::MetricTable()) {
    const std::string name(metric.name);
    names.insert(name);
    if (metric.kind != telemetry::MetricKind::kHistogram) continue;
    for (const char* suffix : {"_bucket", "_sum", "_count"}) names.insert(name + suffix);
  }
  return names;
}

void ExpectOnlyKnownMetrics(const std::string& text) {
  const std::set<std::string> known = KnownNames();
  const std::regex name("cairn_[a-z_]+");
  int found = 0;
  for (std::sregex_iterator it(text.begin(), text.end(), name), end; it != end; ++it, ++found) {
    EXPECT_TRUE(known.contains(it->str())) << it->str() << " is no metric";
  }
  EXPECT_GT(found, 0);
}

std::set<std::string> AlertNames() {
  std::set<std::string> names;
  for (const YAML::Node& group : YAML::Load(ReadOpsFile("alerts.yml"))["groups"]) {
    for (const YAML::Node& rule : group["rules"]) names.insert(rule["alert"].as<std::string>());
  }
  return names;
}

// Expects that promtool accepts it.
void ExpectPromtoolAgrees(const std::string& arguments) {
  env::TemporaryDirectory directory;
  const std::string said_file = directory.path() + "/said";
  const std::string command = "promtool " + arguments + " > " + said_file + " 2>&1";
  const int status = std::system(command.c_str());
  std::ifstream said(said_file);
  EXPECT_EQ(status, 0) << said.rdbuf();
}

TEST(OpsFilesTest, PrometheusTakesTheAlertRules) {
  ExpectPromtoolAgrees("check rules " OPS_DIRECTORY "/alerts.yml");
}

TEST(OpsFilesTest, AlertsFireWhenTheyShouldAndNotOtherwise) {
  ExpectPromtoolAgrees("test rules " SOURCE_DIRECTORY "/src/monitoring/alerts_test.yml");
}

TEST(OpsFilesTest, AlertsRunbookAndDashboardNameMetricsOfTheTable) {
  for (const char* file : {"alerts.yml", "runbook.md", "grafana-dashboard.json"}) {
    SCOPED_TRACE(file);
    ExpectOnlyKnownMetrics(ReadOpsFile(file));
  }
}

TEST(OpsFilesTest, TheRunbookHasASectionForEachAlertAndForNothingElse) {
  std::set<std::string> sections;
  const std::string runbook = ReadOpsFile("runbook.md");
  const std::regex heading("\n## (Cairn[A-Za-z]+)\n");
  for (std::sregex_iterator it(runbook.begin(), runbook.end(), heading), end; it != end; ++it) {
    sections.insert((*it)[1].str());
  }
  EXPECT_EQ(sections, AlertNames());
  for (size_t at = runbook.find("\n## "); at != std::string::npos;) {
    const size_t end = runbook.find("\n## ", at + 1);
    const std::string section = runbook.substr(at, end - at);
    at = end;
    if (section.find("## Cairn") != 1 && section.find("**Means:**") == std::string::npos) continue;
    for (const char* part : {"**Means:**", "**Look at:**", "**Do:**"}) {
      EXPECT_NE(section.find(part), std::string::npos) << part << section;
    }
  }
}

// The console finds the section of a line by the words that are quoted behind "Messages".
TEST(OpsFilesTest, WhatTheRunbookQuotesIsWhatTheProgramSays) {
  std::string program;
  for (const auto& file : std::filesystem::recursive_directory_iterator(SOURCE_DIRECTORY "/src")) {
    const std::string name = file.path().string();
    if (name.ends_with("_test.cc") || !(name.ends_with(".cc") || name.ends_with(".h"))) continue;
    std::ifstream text(name);
    program.append(std::istreambuf_iterator<char>(text), {});
  }
  std::ifstream page(SOURCE_DIRECTORY "/src/console/page/overview.js");
  program.append(std::istreambuf_iterator<char>(page), {});
  // The table of duties composes these messages.
  for (size_t duty = 0; duty < telemetry::kDutyCount; ++duty) {
    const std::string name(telemetry::NameOf(static_cast<telemetry::Duty>(duty)));
    program += "background duty \"" + name + "\"";
  }
  const std::string runbook = ReadOpsFile("runbook.md");
  const std::regex told("\n\\*\\*Messages:\\*\\*([^\n]*)");
  const std::regex quoted("`([^`]+)`");
  int words = 0;
  for (std::sregex_iterator line(runbook.begin(), runbook.end(), told), end; line != end; ++line) {
    const std::string list = (*line)[1];
    for (std::sregex_iterator it(list.begin(), list.end(), quoted); it != end; ++it, ++words) {
      const std::string word = (*it)[1];
      EXPECT_NE(program.find(word), std::string::npos) << word;
    }
  }
  EXPECT_GT(words, 30);
}

// Each needs a test that checks it from outside, as an operator does.
TEST(OpsFilesTest, EachMetricIsMovedByATest) {
  std::string tests;
  for (const char* folder : {SOURCE_DIRECTORY "/src/server", SOURCE_DIRECTORY "/src/monitoring",
                             SOURCE_DIRECTORY "/src/rpc", SOURCE_DIRECTORY "/src/kafka_rpc",
                             SOURCE_DIRECTORY "/src/console", SOURCE_DIRECTORY "/src/client",
                             SOURCE_DIRECTORY "/tests/process", SOURCE_DIRECTORY "/tests/schemas",
                             SOURCE_DIRECTORY "/tests/tenants", SOURCE_DIRECTORY "/tests/queues",
                             SOURCE_DIRECTORY "/tests/grpc"}) {
    for (const auto& file : std::filesystem::recursive_directory_iterator(folder)) {
      if (!file.path().stem().string().ends_with("_test")) continue;
      std::ifstream text(file.path());
      tests.append(std::istreambuf_iterator<char>(text), {});
    }
  }
  const std::regex word("[a-z0-9_]+");
  const std::set<std::string> words(std::sregex_token_iterator(tests.begin(), tests.end(), word),
                                    std::sregex_token_iterator{});
  for (const telemetry::MetricSpec& metric : telemetry::MetricTable()) {
    const std::string name(metric.name);
    EXPECT_TRUE(words.contains(name) || words.contains(name + "_sum") ||
                words.contains(name + "_count"))
        << name;
  }
}

TEST(OpsFilesTest, EachAlertPointsToItsSection) {
  for (const YAML::Node& group : YAML::Load(ReadOpsFile("alerts.yml"))["groups"]) {
    for (const YAML::Node& rule : group["rules"]) {
      std::string anchor = rule["alert"].as<std::string>();
      for (char& letter : anchor) letter = static_cast<char>(std::tolower(letter));
      EXPECT_EQ(rule["annotations"]["runbook"].as<std::string>(), "docs/ops/runbook.md#" + anchor);
      const std::string severity = rule["labels"]["severity"].as<std::string>();
      EXPECT_TRUE(severity == "critical" || severity == "warning") << severity;
    }
  }
}

TEST(OpsFilesTest, TheDashboardIsJsonWhosePanelsAllAskForSomething) {
  const auto dashboard = nlohmann::json::parse(ReadOpsFile("grafana-dashboard.json"));
  EXPECT_FALSE(dashboard.at("panels").empty());
  std::set<int> ids;
  for (const auto& panel : dashboard.at("panels")) {
    EXPECT_TRUE(ids.insert(panel.at("id").get<int>()).second) << panel.at("title");
    EXPECT_FALSE(panel.at("targets").empty()) << panel.at("title");
    for (const auto& target : panel.at("targets")) {
      EXPECT_THAT(target.at("expr").get<std::string>(), testing::HasSubstr("cairn_"));
    }
  }
}

}  // namespace
}  // namespace cairn::monitoring
