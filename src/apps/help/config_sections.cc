#include "apps/help/config_sections.h"

#include <algorithm>
#include <utility>

namespace cairn::apps {
namespace {

// A title applies from its key to the next key of this list, in the order of server::ConfigKeys.
constexpr std::pair<std::string_view, std::string_view> kTitleFromKey[] = {
    {"data_dir", "Node"},
    {"bind_addr", "Network"},
    {"start_join_addrs", "Cluster"},
    {"http_hosts", "Network"},
    {"encrypt", "Cluster"},
    {"insecure", "TLS"},
    {"passwords", "Authentication"},
    {"acl_rules", "Authorization and audit"},
    {"health_without_certificate", "TLS"},
    {"no_reflection", "Network"},
    {"no_kafka", "Kafka protocol"},
    {"group_initial_delay_ms", "Groups and transactions"},
    {"max_connections", "Network"},
    {"metrics_max_partitions", "Monitoring"},
    {"record_schemas", "Record decoding"},
    {"otlp_endpoint", "Monitoring"},
    {"archive_url", "Tiered storage"},
    {"shards", "Resources"},
    {"default_partitions", "Topic defaults"},
};

}  // namespace

std::vector<ConfigSection> ConfigSections() {
  std::vector<ConfigSection> sections;
  std::string_view title;
  for (const server::ConfigKey& key : server::ConfigKeys()) {
    for (const auto& [first_key, next_title] : kTitleFromKey) {
      if (key.name == first_key) title = next_title;
    }
    const auto section = std::ranges::find(sections, title, &ConfigSection::title);
    if (section == sections.end()) {
      sections.push_back({.title = title, .keys = {&key}});
    } else {
      section->keys.push_back(&key);
    }
  }
  return sections;
}

}  // namespace cairn::apps
