#include "http2/http_stream.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/strings.h"
#include "http2/limits.h"

namespace cairn::http2 {

HttpStream::HttpStream(env::Executor& loop, const HttpHandler& handler, Connection& connection,
                       int32_t id, const RequestHead& head)
    : Stream(connection, id),
      loop_(loop),
      handler_(handler),
      link_(std::make_shared<Link>(Link{this})) {
  const size_t query = head.path.find('?');
  request_.method = head.method;
  request_.path = head.path.substr(0, query);
  if (query != std::string::npos) request_.query = head.path.substr(query + 1);
  request_.host = head.authority;
  request_.headers = head.others;
  request_.headers.emplace_back("content-type", head.content_type);
  request_.headers.emplace_back("grpc-encoding", head.encoding);
  request_.headers.emplace_back("grpc-timeout", head.timeout);
  if (!absl::SimpleAtoi(base::AbslView(request_.Header("content-length")), &expected_bytes_)) {
    expected_bytes_ = 0;
  }
  request_.address = connection.client()->address;
  request_.activity = connection.client()->activity;
  request_.activity.CountRequest();
  const auto& caller = connection.client()->caller;
  if (caller != nullptr && caller->has_certificate()) {
    auto subject = caller->Subject();
    if (!subject.ok()) {
      connection.TellUnbelieved(subject.status());
      Answer(
          {.status = 403, .body = base::StrCat(base::StdView(subject.status().message()), "\n")});
      return;
    }
    request_.subject = *std::move(subject);
    request_.principals = caller->principals();
  }
  if (head.size_bytes > kMaxHeaderBytes) {
    Refuse(431, base::StrCat("the request's header is longer than the limit of ", kMaxHeaderBytes,
                             " bytes"));
  }
}

HttpStream::~HttpStream() { link_->stream = nullptr; }

void HttpStream::OnData(std::string_view bytes) {
  input().Append(bytes);
  if (answered_) return;
  if (refusal_) {
    dropped_bytes_ += bytes.size();
    if (dropped_bytes_ > kMaxDroppedBytes) Answer(*std::move(refusal_));
    return;
  }
  const size_t received = input().bytes().size();
  if (std::max(received, expected_bytes_) > kMaxBodyBytes) {
    return Refuse(413, base::StrCat("the request's body is longer than the limit of ",
                                    kMaxBodyBytes, " bytes"));
  }

  if (expected_bytes_ > 0) return input().Await(expected_bytes_);
  // A body of unknown length gets room for one byte beyond the limit, which shows that it is over.
  if (received >= kMinInitialWindowBytes / 2) input().Await(kMaxBodyBytes + 1);
}

void HttpStream::Refuse(int status, const std::string& why) {
  connection()->TellRefused(why);
  input().Discard();
  refusal_ = http::Refusal(status, request_.Header("content-type"), why);
}

void HttpStream::Poll(int64_t /*unanswered_ns*/) {
  if (input().HasStalled()) Refuse(503, "timed out waiting for the rest of a request");
}

void HttpStream::OnDataEnd() {
  if (answered_) return;
  if (refusal_) return Answer(*std::move(refusal_));
  request_.body = input().TakeAll();
  abandon_ = handler_(request_, [link = link_, &loop = loop_](http::Response response) {
    loop.Post([link, response = std::move(response)]() mutable {
      if (link->stream != nullptr) link->stream->Answer(std::move(response));
    });
  });
}

void HttpStream::OnDismissed(const absl::Status& why) {
  Answer({.status = 401, .body = base::StrCat(base::StdView(why.message()), "\n")});
}

void HttpStream::Answer(http::Response response) {
  abandon_ = nullptr;
  if (connection() == nullptr || std::exchange(answered_, true)) return;
  input().Discard();
  Headers headers = {{":status", base::StrCat(response.status)},
                     {"server", "cairn"},
                     {"content-type", response.content_type},
                     {"content-length", base::StrCat(response.body.size())}};
  std::vector<std::string> names;  // in lower case, as HTTP/2 demands
  names.reserve(response.headers.size());
  bool caching = false;
  for (auto& [name, value] : response.headers) {
    names.push_back(name);
    for (char& c : names.back()) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    caching = caching || names.back() == "cache-control";
    headers.emplace_back(names.back(), std::move(value));
  }
  if (!caching) headers.emplace_back("cache-control", "no-store");
  const bool body = request_.method != "HEAD" && !response.body.empty();
  if (body) {
    env::Slice slice(std::move(response.body));
    slice.Hold(std::move(response.held));
    output().Append(std::move(slice));
  }
  connection()->Respond(*this, headers, body);
  if (body) EndOutput({});
}

void HttpStream::OnClosed() {
  if (abandon_) abandon_();
  delete this;
}

}  // namespace cairn::http2
