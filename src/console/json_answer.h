// The answers of the console's routes: JSON, with headers that keep a browser from treating it as
// anything else.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "http/http_message.h"

namespace cairn::console {

// The headers of every answer. They forbid foreign resources, scripts and connections, framing,
// type sniffing, and embedding by other origins.
http::Headers ConsoleHeaders(std::string_view other_origin = {});

// 200 with `body`, which is JSON.
http::Response JsonAnswer(std::string body);

// Returns {"error":MESSAGE,"code":"OUT_OF_RANGE","reason":"OFFSET_OUT_OF_RANGE","details":{…}}. The
// last two members need an ErrorInfo in the status. `status` must not be OK.
http::Response JsonError(const absl::Status& status);

// The error for requests that still wait when the node stops.
absl::Status ShuttingDown();

}  // namespace cairn::console
