// The headings of the server's settings, in `cairn server --help` and in the configuration page.
#pragma once

#include <string_view>
#include <vector>

#include "server/server_config.h"

namespace cairn::apps {

struct ConfigSection {
  std::string_view title;
  std::vector<const server::ConfigKey*> keys;
};

// Each key of server::ConfigKeys is in exactly one section.
std::vector<ConfigSection> ConfigSections();

}  // namespace cairn::apps
