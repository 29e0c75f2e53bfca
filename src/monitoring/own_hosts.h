// OwnHosts: whether a browser means this node.
//
// Any page may name a host that resolves to 127.0.0.1, and the visitor's browser then takes this
// node for a part of that page ("DNS rebinding"). With TLS the certificate does not fit. Without
// TLS the name in the header Host shows it.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "http/http_message.h"

namespace cairn::monitoring {

// A value.
class OwnHosts {
 public:
  // `names`: what the node is called beside IP addresses and "localhost".
  explicit OwnHosts(const std::set<std::string>& names);

  // `host` is a header Host: "NAME", "NAME:PORT". Errors: PERMISSION_DENIED, with what to open.
  absl::Status Check(std::string_view host) const;
  // The same for browsers alone. Scrapers, whose targets may have any name, are no danger: they
  // show nothing to the page of a stranger.
  absl::Status CheckBrowser(const http::Request& request) const;

 private:
  std::set<std::string, std::less<>> names_;  // in lower case
};

}  // namespace cairn::monitoring
