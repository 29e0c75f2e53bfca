#include "http/http_server.h"

#include <algorithm>
#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <future>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "absl/strings/match.h"
#include "base/client_speed.h"
#include "base/strings.h"
#include "env/posix.h"

namespace cairn::http {
namespace {

namespace beast_http = boost::beast::http;

constexpr size_t kReadBytes = 4096;

std::string ToString(boost::beast::string_view text) { return {text.data(), text.size()}; }

bool EqualNoCase(std::string_view a, std::string_view b) {
  return absl::EqualsIgnoreCase(base::AbslView(a), base::AbslView(b));
}

// "http://host:port/path" is what a client sends to a proxy, and a proxy may send it on; the host
// in it counts then, not the header (RFC 9112, section 3.2.2). Else `target` stays.
void TakeAuthority(std::string& target, std::string& host) {
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!EqualNoCase(std::string_view(target).substr(0, scheme.size()), scheme)) continue;
    const size_t end = std::min(target.find_first_of("/?", scheme.size()), target.size());
    host = target.substr(scheme.size(), end - scheme.size());
    target.erase(0, end);
    if (!target.starts_with('/')) target.insert(0, "/");
    return;
  }
}

Request ToRequest(const beast_http::request<beast_http::string_body>& message) {
  Request request;
  request.method = ToString(message.method_string());
  request.path = ToString(message.target());
  request.host = ToString(message[beast_http::field::host]);
  TakeAuthority(request.path, request.host);
  const size_t query = request.path.find('?');
  if (query != std::string::npos) {
    request.query = request.path.substr(query + 1);
    request.path.resize(query);
  }
  request.body = message.body();
  for (const auto& header : message) {
    std::string name = ToString(header.name_string());
    for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    request.headers.emplace_back(std::move(name), ToString(header.value()));
  }
  return request;
}

// gRPC speaks HTTP/2 only; gRPC-Web does not.
bool IsGrpc(const beast_http::request<beast_http::string_body>& message) {
  const std::string type = ToString(message[beast_http::field::content_type]);
  return type.starts_with("application/grpc") && !type.starts_with("application/grpc-web");
}

// Browsers then ask for a name and a password (RFC 7617).
constexpr std::string_view kChallenge = "Basic realm=\"cairn\", charset=\"UTF-8\"";

constexpr std::string_view kGrpcNeedsHttp2 =
    "gRPC requires HTTP/2, but this connection uses HTTP/1.1. Over HTTP/1.1, use content-type "
    "application/json or application/grpc-web.\n";

}  // namespace

// What the sessions share: the routes, the limits, and the list of sessions.
class HttpServer::Shared {
 public:
  Shared(env::Executor& executor_in, RouteTable routes_in, HttpLimits limits_in,
         RefusedCallback on_refused_in, LogIn log_in_in, Users users_in)
      : executor(executor_in),
        routes(std::move(routes_in)),
        limits(limits_in),
        on_refused(std::move(on_refused_in)),
        log_in(std::move(log_in_in)),
        users(std::move(users_in)) {}

  bool ShowsPassword(const Request& request) const {
    return log_in != nullptr && !request.Header("authorization").empty();
  }

  std::optional<base::PoolUser> PoolUserOf(const Request& request) const {
    return users.pool_user ? users.pool_user(request) : base::PoolUser();
  }

  // With the headers that every answer has.
  Response Complete(Response response) const {
    response.headers.emplace_back("Date", HttpDate(env::SystemClock().WallMs()));
    if (response.status == 401 && log_in != nullptr) {
      response.headers.emplace_back("WWW-Authenticate",
                                    users.challenge.empty() ? kChallenge : users.challenge);
    }
    return response;
  }

  // A request that came another way than by a session.
  static void Carry(Shared& shared, const Request& request, RouteTable::Respond respond,
                    RouteTable::Abandon& abandon) {
    request.activity.SetUser(request.subject);
    RouteTable::Outcome outcome = shared.routes.Dispatch(request);
    if (outcome.waiting != nullptr) {
      abandon = (*outcome.waiting)(request, std::move(respond));
    } else if (outcome.slow != nullptr) {
      (*outcome.slow)(request, std::move(respond));
    } else {
      respond(std::move(outcome.response));
    }
  }

  static Response NotLoggedIn(const absl::Status& why, const std::string& content_type) {
    // Too many logins, or a node that does not know the users yet: the password may be right.
    const int status = absl::IsUnauthenticated(why) ? 401 : 503;
    return Refusal(status, content_type, std::string(base::StdView(why.message())));
  }

  env::Executor& executor;
  RouteTable routes;
  const HttpLimits limits;
  const RefusedCallback on_refused;
  const LogIn log_in;
  const Users users;
  const std::shared_ptr<base::SharedPool> connections =
      base::SharedPool::New("connections for HTTP/1.1", limits.connections);
  const std::shared_ptr<base::SharedPool> bodies =
      base::SharedPool::New("bytes of concurrent large requests", limits.all_body_bytes);
  // Slow bodies count here, too, so that they leave a quarter to the others.
  const std::shared_ptr<base::SharedPool> slow_bodies =
      base::SharedPool::New("bytes of concurrent slow requests", limits.all_body_bytes / 4 * 3);
  const std::shared_ptr<base::SharedPool> long_polls =
      base::SharedPool::New("waiting workers over HTTP/1.1", limits.long_polls);
  uint64_t last_session = 0;
  std::map<uint64_t, Session*> unclaimed;  // by their numbers
  bool stopped = false;
  std::unordered_map<Session*, std::shared_ptr<Session>> sessions;
};

// One connection: read a request, answer it, and again.
class HttpServer::Session : public std::enable_shared_from_this<Session> {
 public:
  Session(std::shared_ptr<Shared> shared, std::unique_ptr<env::Connection> connection,
          std::string bytes, std::string subject, security::Principals principals)
      : shared_(std::move(shared)),
        connection_(std::move(connection)),
        subject_(std::move(subject)),
        principals_(std::move(principals)),
        unparsed_(std::move(bytes)) {}

  void Start() {
    activity_.CountReceived(unparsed_.size());
    shared_->unclaimed.emplace(number_, this);
    if (shared_->unclaimed.size() > shared_->limits.unclaimed_connections) {
      shared_->unclaimed.begin()->second->GiveWay();
    }
    NextRequest();
  }

  void Close() {
    const auto self = shared_from_this();
    shared_->executor.Cancel(timer_);
    body_.reset();
    long_poll_.reset();
    claim_.reset();
    shared_->unclaimed.erase(number_);
    connection_.reset();  // completes what is pending with CANCELLED
    users_.Release();
    activity_.Close();
    shared_->sessions.erase(this);
    if (auto abandon = std::exchange(abandon_, nullptr)) abandon();
  }

 private:
  // What the bytes that arrive are for.
  enum class State {
    kRequest,    // they are parsed
    kWaiting,    // they are kept; read all the same, to see when the client goes
    kAnswering,  // they are kept
    kLingering,  // they are the rest of a request that was refused, and are dropped
  };

  struct LargeBody {
    base::PoolUser user;
    uint64_t bytes;
    base::SharedPool::Lease lease;
    base::SharedPool::Lease slow_lease;  // null until the first check of its progress
  };

  void GiveWay() {
    if (state_ != State::kRequest) return Close();
    shared_->unclaimed.erase(number_);
    Refuse(503, base::StrCat("too many new connections for HTTP/1.1: the limit is ",
                             shared_->limits.unclaimed_connections));
  }

  void NextRequest() {
    state_ = State::kRequest;
    body_.reset();
    header_seen_ = watches_body_ = false;
    parser_.emplace();
    parser_->header_limit(shared_->limits.header_bytes);
    parser_->body_limit(shared_->limits.body_bytes);
    parser_->eager(true);
    StartTimer(shared_->limits.request_timeout_ns);
    Parse();
  }

  void StartTimer(int64_t delay_ns) {
    shared_->executor.Cancel(timer_);
    timer_ = shared_->executor.PostAfter(delay_ns, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Close();
    });
  }

  enum class Transfer : uint8_t { kBody, kAnswer };

  // Closes the connection once the transfer has stalled for its timeout.
  void Watch(Transfer transfer) {
    const HttpLimits& limits = shared_->limits;
    const int64_t timeout_ns =
        transfer == Transfer::kBody ? limits.request_timeout_ns : limits.write_timeout_ns;
    shared_->executor.Cancel(timer_);
    timer_ = shared_->executor.PostAfter(timeout_ns / base::TransferProgress::kStalledChecks,
                                         [weak = weak_from_this(), transfer] {
                                           const auto self = weak.lock();
                                           if (self != nullptr && self->connection_ != nullptr)
                                             self->CheckProgress(transfer);
                                         });
  }

  void CheckProgress(Transfer transfer) {
    const int idle_checks = transfer == Transfer::kBody
                                ? upload_.Check(read_bytes_)
                                : download_.Check(connection_->DeliveredBytes());
    if (idle_checks >= base::TransferProgress::kStalledChecks) return Close();
    if (state_ == State::kRequest && body_ && body_->slow_lease == nullptr) {
      auto lease = shared_->slow_bodies->Take(body_->user, body_->bytes);
      if (!lease.ok()) return Refuse(503, std::string(lease.status().message()));
      body_->slow_lease = *std::move(lease);
    }
    Watch(transfer);
  }

  void Parse() {
    while (!unparsed_.empty() && !parser_->is_done()) {
      boost::beast::error_code error;
      const size_t used = parser_->put(boost::asio::buffer(unparsed_), error);
      unparsed_.erase(0, used);
      if (error == beast_http::error::need_more) {
        // A header that never ends would otherwise be collected here.
        if (unparsed_.size() > shared_->limits.header_bytes)
          error = beast_http::error::header_limit;
        else
          break;
      }
      if (error) return RefuseMessage(error);
      if (parser_->is_header_done() && !std::exchange(header_seen_, true) && !WantsBody()) return;
    }
    if (parser_->is_done()) return Dispatch();
    if (header_seen_ && !std::exchange(watches_body_, true)) {
      upload_.Restart();
      Watch(Transfer::kBody);
    }
    Read();
  }

  // Looks at a request before its body has come. False when it is answered already, or goes on
  // later.
  bool WantsBody() {
    // A stream of requests has no end yet.
    if (IsGrpc(parser_->get())) {
      AnswerAndLeave({.status = 505, .body = std::string(kGrpcNeedsHttp2)});
      return false;
    }
    const HttpLimits& limits = shared_->limits;
    const uint64_t size =
        parser_->chunked() ? limits.body_bytes : parser_->content_length().value_or(0);
    if (size <= limits.free_body_bytes) return InvitesBody();
    Identify([this, size](const absl::StatusOr<Request>& known) {
      if (!known.ok()) return AnswerAndLeave(Shared::NotLoggedIn(known.status(), ContentType()));
      // Clients without a name must not take the memory of users.
      const auto user =
          shared_->PoolUserOf(*known).value_or(base::PoolUser{.name = security::kAnonymous});
      auto lease = shared_->bodies->Take(user, size);
      if (!lease.ok()) return Refuse(503, std::string(lease.status().message()));
      body_ = LargeBody{user, size, *std::move(lease), nullptr};
      state_ = State::kRequest;
      if (InvitesBody()) Parse();
    });
    return false;
  }

  // False when the request continues later.
  bool InvitesBody() {
    const auto& message = parser_->get();
    if (parser_->is_done() || message.version() < 11 ||
        !EqualNoCase(ToString(message[beast_http::field::expect]), "100-continue")) {
      return true;
    }
    // The client waits for a word before it sends the body (RFC 9110, section 10.1.1).
    state_ = State::kAnswering;
    connection_->Write("HTTP/1.1 100 Continue\r\n\r\n",
                       [self = shared_from_this()](const absl::Status& written) {
                         if (self->connection_ == nullptr) return;
                         if (!written.ok()) return self->Close();
                         self->state_ = State::kRequest;
                         self->Parse();
                       });
    return false;
  }

  std::string ContentType() const {
    return ToString(parser_->get()[beast_http::field::content_type]);
  }

  void Read() {
    if (std::exchange(reading_, true)) return;
    connection_->Read(buffer_, [self = shared_from_this()](absl::StatusOr<size_t> read) {
      self->reading_ = false;
      if (self->connection_ == nullptr) return;
      self->OnRead(read.ok() ? *read : 0);
    });
  }

  void OnRead(size_t bytes) {
    if (bytes == 0) {
      // An answer that is on its way may still arrive; the next read finds the end again.
      if (state_ != State::kAnswering) Close();
      return;
    }
    activity_.CountReceived(bytes);
    if (state_ == State::kLingering) return Read();
    unparsed_.append(buffer_.data(), bytes);
    read_bytes_ += bytes;
    if (state_ == State::kRequest) return Parse();
    // Requests behind the one that waits, up to a limit: a client that sends more is not missed
    // before its time is over.
    if (state_ == State::kWaiting && unparsed_.size() < shared_->limits.header_bytes) Read();
  }

  void RefuseMessage(const boost::beast::error_code& error) {
    if (error == beast_http::error::header_limit) {
      return Refuse(431, base::StrCat("the request's header is longer than the limit of ",
                                      shared_->limits.header_bytes, " bytes"));
    }
    if (error == beast_http::error::body_limit) {
      return Refuse(413, base::StrCat("the request's body is longer than the limit of ",
                                      shared_->limits.body_bytes, " bytes"));
    }
    Answer({.status = 400, .body = "Bad request: " + error.message() + ".\n"}, false, false);
  }

  // At one of our limits.
  void Refuse(int status, const std::string& why) {
    if (shared_->on_refused) shared_->on_refused(connection_->peer_address(), why);
    AnswerAndLeave(Refusal(status, ContentType(), why));
  }

  // Calls `then` with the request and its sender, unless the connection closes first.
  void Identify(std::function<void(const absl::StatusOr<Request>&)> then) {
    Request request = ToRequest(parser_->get());
    request.subject = subject_;
    request.principals = principals_;
    request.address = connection_->peer_address();
    request.activity = activity_;
    if (!shared_->ShowsPassword(request)) return then(std::move(request));
    state_ = State::kAnswering;
    // A failed login is delayed, and the connection may have been idle for most of its time.
    StartTimer(shared_->limits.wait_timeout_ns);
    shared_->log_in(std::move(request), [weak = weak_from_this(), shared = shared_,
                                         then = std::move(then)](absl::StatusOr<Request> known) {
      shared->executor.Post([weak, then, known = std::move(known)] {
        const auto self = weak.lock();
        if (self != nullptr && self->connection_ != nullptr) then(known);
      });
    });
  }

  void Dispatch() {
    activity_.CountRequest();
    activity_.SetUserAgent(ToString(parser_->get()[beast_http::field::user_agent]));
    Identify([this](const absl::StatusOr<Request>& known) {
      if (known.ok()) return Carry(*known);
      const auto& message = parser_->get();
      Answer(Shared::NotLoggedIn(known.status(), ContentType()), message.keep_alive(),
             message.method() == beast_http::verb::head);
    });
  }

  // The connection counts for its first user.
  absl::Status ClaimConnection(const Request& request) {
    const auto user = claim_ == nullptr ? shared_->PoolUserOf(request) : std::nullopt;
    if (!user) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(claim_, shared_->connections->Take(*user));
    shared_->unclaimed.erase(number_);
    return absl::OkStatus();
  }

  void Carry(const Request& request) {
    activity_.SetUser(request.subject);
    // Probes have no identity, and are always served.
    if (!request.subject.empty()) {
      const absl::Status admitted =
          users_.Admit(shared_->users.admit, request.subject, request.principals);
      if (!admitted.ok()) return Refuse(429, std::string(admitted.message()));
    }
    if (const absl::Status claimed = ClaimConnection(request); !claimed.ok()) {
      return Refuse(503, std::string(claimed.message()));
    }
    const auto& message = parser_->get();
    const bool head_only = request.method == "HEAD";
    RouteTable::Outcome outcome = shared_->routes.Dispatch(request);
    if (outcome.is_long_poll) {
      auto lease = shared_->long_polls->Take(
          shared_->PoolUserOf(request).value_or(base::PoolUser{.name = security::kAnonymous}));
      if (!lease.ok()) {
        claim_.reset();
        return Refuse(503, std::string(lease.status().message()));
      }
      long_poll_ = *std::move(lease);
    }
    if (outcome.waiting != nullptr) {
      state_ = State::kWaiting;
      StartTimer(shared_->limits.wait_timeout_ns);
      abandon_ = (*outcome.waiting)(request, AnswerLater(head_only));
      return Read();
    }
    if (outcome.slow != nullptr) {
      state_ = State::kAnswering;
      StartTimer(shared_->limits.wait_timeout_ns);
      return (*outcome.slow)(request, AnswerLater(head_only));
    }
    Answer(outcome.response, message.keep_alive(), head_only);
  }

  RouteTable::Respond AnswerLater(bool head_only) {
    return [weak = weak_from_this(), shared = shared_, head_only](Response response) {
      shared->executor.Post([weak, head_only, response = std::move(response)] {
        const auto self = weak.lock();
        if (self == nullptr || self->connection_ == nullptr) return;
        self->abandon_ = nullptr;
        self->Answer(response, self->parser_->get().keep_alive(), head_only);
      });
    };
  }

  void Answer(const Response& response, bool keep_alive, bool head_only) {
    if (shared_->users.is_isolated && shared_->users.is_isolated()) keep_alive = false;
    Send(response, keep_alive, head_only, [self = shared_from_this(), keep_alive] {
      if (!keep_alive) return self->Close();
      self->NextRequest();
    });
  }

  // The last answer, to a client that may still be sending.
  void AnswerAndLeave(const Response& response) {
    Send(response, false, false, [self = shared_from_this()] {
      self->state_ = State::kLingering;
      self->StartTimer(self->shared_->limits.linger_ns);
      self->Read();
    });
  }

  void Send(const Response& response, bool keep_alive, bool head_only, std::function<void()> then) {
    state_ = State::kAnswering;
    long_poll_.reset();
    download_.Restart();
    Watch(Transfer::kAnswer);
    std::string bytes = Serialize(shared_->Complete(response), keep_alive, head_only);
    activity_.CountSent(bytes.size());
    connection_->Write(std::move(bytes), [self = shared_from_this(), then = std::move(then),
                                          held = response.held](const absl::Status& sent) {
      if (self->connection_ == nullptr) return;
      if (!sent.ok()) return self->Close();
      then();
    });
  }

  const std::shared_ptr<Shared> shared_;
  std::unique_ptr<env::Connection> connection_;
  const std::string subject_;
  const security::Principals principals_;
  const port::ClientActivity activity_ = port::ClientTable::Add(
      shared_->users.clients, port::ClientProtocol::kHttp, connection_->peer_address());
  port::UserPlaces users_;
  std::string unparsed_;
  std::array<char, kReadBytes> buffer_;
  std::optional<beast_http::request_parser<beast_http::string_body>> parser_;
  env::Executor::TimerId timer_ = 0;
  State state_ = State::kRequest;
  bool reading_ = false;
  bool header_seen_ = false;  // of the request that is read
  const uint64_t number_ = ++shared_->last_session;
  base::SharedPool::Lease claim_;  // null while it is unclaimed
  base::SharedPool::Lease long_poll_;
  std::optional<LargeBody> body_;
  bool watches_body_ = false;
  uint64_t read_bytes_ = 0;
  base::TransferProgress upload_;
  base::TransferProgress download_;
  RouteTable::Abandon abandon_;  // while somebody waits for what it stands for
};

HttpServer::HttpServer(env::Executor& executor, RouteTable routes, HttpLimits limits,
                       RefusedCallback on_refused, LogIn log_in, Users users)
    : shared_(std::make_shared<Shared>(executor, std::move(routes), limits, std::move(on_refused),
                                       std::move(log_in), std::move(users))) {}

HttpServer::~HttpServer() = default;

std::shared_ptr<const base::Pool> HttpServer::connections() const { return shared_->connections; }
std::shared_ptr<const base::Pool> HttpServer::bodies() const { return shared_->bodies; }
std::shared_ptr<const base::Pool> HttpServer::long_polls() const { return shared_->long_polls; }

void HttpServer::Serve(std::unique_ptr<env::Connection> connection, std::string first_bytes,
                       std::string subject, security::Principals principals) {
  if (shared_->stopped) return;
  auto session = std::make_shared<Session>(shared_, std::move(connection), std::move(first_bytes),
                                           std::move(subject), std::move(principals));
  shared_->sessions.emplace(session.get(), session);
  session->Start();
}

std::function<void()> HttpServer::Ask(Request request, RouteTable::Respond respond) {
  const auto abandon = std::make_shared<RouteTable::Abandon>();  // the executor's
  auto complete = [shared = shared_, answer = std::move(respond)](Response response) mutable {
    answer(shared->Complete(std::move(response)));
  };
  shared_->executor.Post([shared = shared_, abandon, request = std::move(request),
                          respond = RouteTable::Respond(std::move(complete))]() mutable {
    if (shared->stopped) return;
    if (!shared->ShowsPassword(request)) {
      return Shared::Carry(*shared, request, std::move(respond), *abandon);
    }
    std::string type(request.Header("content-type"));
    shared->log_in(
        std::move(request), [shared, abandon, respond = std::move(respond),
                             type = std::move(type)](absl::StatusOr<Request> known) mutable {
          shared->executor.Post([shared, abandon, respond = std::move(respond),
                                 type = std::move(type), known = std::move(known)]() mutable {
            if (shared->stopped) return;
            if (!known.ok()) return respond(Shared::NotLoggedIn(known.status(), type));
            Shared::Carry(*shared, *known, std::move(respond), *abandon);
          });
        });
  });
  return [shared = shared_, abandon] {
    shared->executor.Post([abandon] {
      if (auto stop = std::exchange(*abandon, nullptr)) stop();
    });
  };
}

void HttpServer::Stop() {
  std::promise<void> done;
  shared_->executor.Post([this, &done] {
    shared_->stopped = true;
    while (!shared_->sessions.empty()) shared_->sessions.begin()->second->Close();
    done.set_value();
  });
  done.get_future().wait();
}

}  // namespace cairn::http
