// What the settings of topics and nodes do in cairn, for DescribeConfigs. Any thread.
#pragma once

#include <string_view>

namespace cairn::kafka_rpc {

// One sentence; "" for an unknown name.
std::string_view ConfigDocumentation(std::string_view name);

}  // namespace cairn::kafka_rpc
