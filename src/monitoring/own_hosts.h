// OwnHosts: checks that a browser's request is meant for this node.
//
// Any web page can use a host name that resolves to 127.0.0.1, and the visitor's browser then
// treats this node as a part of that page ("DNS rebinding"). With TLS, the certificate does not
// match. Without TLS, the Host header reveals it.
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
  // `names`: the node's host names, beside IP addresses and "localhost".
  explicit OwnHosts(const std::set<std::string>& names);

  // `host` is a Host header: "NAME" or "NAME:PORT". Errors: PERMISSION_DENIED, with the address to
  // open instead.
  absl::Status Check(std::string_view host) const;
  // The same, for browsers only. Scrapers may use any name, because they show nothing to a foreign
  // page.
  absl::Status CheckBrowser(const http::Request& request) const;

 private:
  std::set<std::string, std::less<>> names_;  // in lower case
};

}  // namespace cairn::monitoring
