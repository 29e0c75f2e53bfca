#include "kafka_rpc/connection/connection.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/debug_check.h"
#include "base/response_room.h"
#include "base/strings.h"
#include "env/ownership.h"
#include "kafka/big_endian.h"
#include "kafka_rpc/admission.h"
#include "kafka_rpc/limits.h"
#include "kafka_rpc/throttling.h"
#include "kafka_rpc/topics/cluster_view.h"

namespace cairn::kafka_rpc {
namespace {

constexpr int16_t kProduce = static_cast<int16_t>(kafka::ApiKey::kProduce);
constexpr int16_t kAddOffsetsToTxn = static_cast<int16_t>(kafka::ApiKey::kAddOffsetsToTxn);
constexpr int16_t kEndTxn = static_cast<int16_t>(kafka::ApiKey::kEndTxn);

}  // namespace

Connection::Connection(const Context& context, std::unique_ptr<env::Connection> socket,
                       const ClientIdentity& client, std::shared_ptr<void> place)
    : context_(context),
      socket_(std::move(socket)),
      client_(std::make_shared<const ClientIdentity>(client.WithActivity(port::ClientTable::Add(
          context.services.guards.clients, port::ClientProtocol::kKafka, client.address())))),
      place_(std::move(place)),
      login_(context.services.guards.logins, client_->address()),
      fetch_session_(std::make_shared<FetchSession>(context.loop)) {}

void Connection::Start(std::string received, int64_t opened_ns) {
  origin = context_.services.transactions.NewOrigin(opened_ns);
  buffer_ = std::move(received);
  end_ = buffer_.size();
  client_->activity().SetUser(client_->subject());
  client_->activity().CountReceived(end_);
  started_ns_ = read_ns_ = now_ns();
  Advance();
}

// ---- requests ----

void Connection::Advance() {
  CAIRN_DCHECK_ON(context_.loop);
  // A request that is answered at once leads back here.
  if (reading_ || advancing_) return;

  advancing_ = true;
  Step step = Step::kBegun;
  while (step == Step::kBegun && socket_ != nullptr) step = ParseRequest();
  advancing_ = false;

  if (step == Step::kNeedsMore && socket_ != nullptr) ReadMore();
}

Connection::Step Connection::ParseRequest() {
  if (draining_ || is_checking_token_ || IsPaused()) return Step::kWaits;
  if (login_.takes_bare_tokens()) return ParseBareToken();

  constexpr size_t kPrefixBytes = kafka::kLengthBytes + kafka::kFixedHeaderBytes;
  const std::string_view bytes = unread();
  // With TLS, the port has not inspected the first bytes.
  if (awaits_first_request_ && !bytes.empty() && bytes[0] != 0) {
    const bool is_method = bytes[0] >= 'A' && bytes[0] <= 'Z';
    if (is_method && context_.on_http) {
      HandOverToHttp();
      return Step::kWaits;
    }
    Refuse("the client does not use the Kafka protocol");
    return Step::kWaits;
  }

  if (bytes.size() < kafka::kLengthBytes) return Need(kPrefixBytes);
  const int64_t length = kafka::DecodeLength(bytes);
  size_t limit = awaits_first_request_ ? kMaxFirstFrameBytes : kMaxFrameBytes;
  if (client_->has_to_log_in()) limit = kMaxLoginFrameBytes;
  const bool is_valid_length = length >= static_cast<int64_t>(kafka::kFixedHeaderBytes) &&
                               length <= static_cast<int64_t>(limit);
  if (!is_valid_length) {
    Refuse(base::StrCat("a request of ", length, " bytes; from ", kafka::kFixedHeaderBytes, " to ",
                        limit, " are allowed"));
    return Step::kWaits;
  }

  if (bytes.size() < kPrefixBytes) return Need(kPrefixBytes);
  const size_t frame_bytes = kafka::kLengthBytes + static_cast<size_t>(length);
  const auto api = kafka::LoadBigEndian<int16_t>(bytes.data() + kafka::kLengthBytes);
  if (WaitsForNode(api) || !MayBegin(api, frame_bytes)) return Step::kWaits;

  if (frame_bytes > kSmallRequestBytes && !frame_began_ns_) frame_began_ns_ = now_ns();
  const size_t sample_bytes = std::min(frame_bytes, kSmallRequestBytes);
  if (bytes.size() < sample_bytes) return Need(sample_bytes);
  if (!ReserveMemory(frame_bytes)) return Step::kWaits;
  if (bytes.size() < frame_bytes) return Need(frame_bytes);
  if (frame_began_ns_) {
    upload_speed_ = base::SpeedOf(frame_bytes, now_ns() - *frame_began_ns_);
    frame_began_ns_.reset();
  }

  awaits_first_request_ = false;
  BeginRequest(ExtractFrame(frame_bytes));
  return Step::kBegun;
}

bool Connection::WaitsForNode(int16_t api) {
  if (node_started_) return false;
  const Services& services = context_.services;
  const absl::Status serving = CheckServing(services);
  node_started_ = serving.ok();
  if (node_started_) return false;

  // Some clients take a node that does not answer ApiVersions for an old broker. But after that
  // answer, others report a closed connection as a failed login, and give up.
  const bool asks_versions = api == static_cast<int16_t>(kafka::ApiKey::kApiVersions);
  if (asks_versions && !client_->has_to_log_in()) return false;

  if (services.node.gate().running_ms() >= kNodeStartMs) {
    Refuse(base::StdView(serving.message()));
    return true;
  }
  if (!polls_node_) {
    polls_node_ = true;
    context_.loop.PostAfter(kNodeStartPollNs, [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self == nullptr) return;
      self->polls_node_ = false;
      self->Advance();
    });
  }
  return true;
}

bool Connection::IsPaused() {
  if (paused_until_ns_ == 0) return false;
  const int64_t left_ns = paused_until_ns_ - now_ns();
  if (left_ns <= 0) {
    paused_until_ns_ = 0;
    return false;
  }

  if (!awaits_pause_) {
    awaits_pause_ = true;
    client_->activity().NotePause(left_ns);
    context_.loop.PostAfter(left_ns, [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self == nullptr) return;
      self->awaits_pause_ = false;
      self->read_ns_ = self->now_ns();
      self->Advance();
    });
  }
  return true;
}

bool Connection::MayBegin(int16_t api, size_t frame_bytes) const {
  if (answer_bytes_ > kMaxUnwrittenBytes) return false;
  if (unanswered_.empty()) return true;

  const Call& last = *unanswered_.back();
  const bool continues_produces =
      api == kProduce && last.header().key == kProduce && !last.holds_next();
  const bool is_within_limits = unanswered_.size() < kMaxUnansweredProduces &&
                                unanswered_bytes_ + frame_bytes <= kMaxUnansweredBytes;
  return continues_produces && is_within_limits;
}

bool Connection::IsUploadSlow() const {
  if (upload_speed_ == base::ClientSpeed::kSlow) return true;
  return base::SpeedOf(kSmallRequestBytes, now_ns() - *frame_began_ns_) == base::ClientSpeed::kSlow;
}

bool Connection::ReserveMemory(size_t frame_bytes) {
  if (waits_for_memory_) return false;
  if (share_.size_bytes() > 0) return true;

  base::MemoryPool& pool = *context_.budget;
  const base::PoolUser& user = client_->pool_user();
  const bool is_small = !frame_began_ns_.has_value();
  if (is_small) share_ = pool.TryTake(frame_bytes, user);
  if (!share_.empty()) return true;

  auto granted = [self = shared_from_this()](base::MemoryPool::Share share) mutable {
    env::Executor& loop = self->context_.loop;
    loop.Post([self = std::move(self), share = std::move(share)]() mutable {
      if (self->socket_ == nullptr) return;
      self->waits_for_memory_ = false;
      self->share_ = std::move(share);
      if (self->frame_began_ns_) self->frame_began_ns_ = self->now_ns();
      self->Advance();
    });
  };

  // A request gets all its memory at once, so half-read requests never wait for each other.
  if (is_small) {
    share_ = pool.reserve().Take(frame_bytes, std::move(granted), user);
  } else if (IsUploadSlow()) {
    share_ = pool.TakeForSlow(frame_bytes, std::move(granted), user);
  } else {
    share_ = pool.Take(frame_bytes, std::move(granted), user);
  }

  upload_.Restart();
  waits_for_memory_ = share_.size_bytes() == 0;
  return !waits_for_memory_;
}

// A long frame keeps the buffer that was allocated for it. A short frame is copied.
std::string Connection::ExtractFrame(size_t frame_bytes) {
  std::string frame;
  const bool fills_buffer = begin_ == 0 && end_ == frame_bytes;
  if (fills_buffer && frame_bytes > kReadBytes) {
    frame = std::exchange(buffer_, {});
    frame.resize(frame_bytes);
    end_ = 0;
  } else {
    frame = unread().substr(0, frame_bytes);
    begin_ += frame_bytes;
  }
  return frame;
}

void Connection::BeginRequest(std::string frame) {
  const size_t frame_bytes = frame.size();
  const auto call = std::make_shared<Call>(std::move(frame), std::exchange(share_, {}),
                                           shared_from_this(), client_, context_.loop, now_ns());
  if (const absl::Status read = call->ReadHeader(); !read.ok()) {
    return Refuse(base::StrCat("invalid request header: ", base::StdView(read.message())));
  }
  client_->activity().CountRequest(call->header().client_id.value_or(""));

  if (call->operation().admission != operations::Admission::kAnyone) {
    if (!AdmitsRequest()) return;
    Charge(context_.services, *call, {.requests = 1, .received_bytes = frame_bytes});
    paused_until_ns_ = std::max(paused_until_ns_, call->paused_until_ns());
  }

  CAIRN_DCHECK(unanswered_.empty() || call->header().key == kProduce,
               "only Produce requests run together");
  CAIRN_DCHECK(!unanswered_.empty() || unanswered_bytes_ == 0,
               "an answered request holds no bytes");
  unanswered_.push_back(call);
  unanswered_bytes_ += frame_bytes;
  Dispatch(context_.services, call);
}

bool Connection::AdmitsRequest() {
  const Services& services = context_.services;
  if (client_->has_to_log_in()) {
    Refuse(
        "the client sent a request before it authenticated; it needs a user name and "
        "password (SASL), or a certificate");
  } else if (token_ && !services.guards.logins->Check(*token_).ok()) {
    Refuse("the client's token has expired or was withdrawn, and it has not authenticated again");
  }
  return socket_ != nullptr && AdmitsUser();
}

bool Connection::AdmitsUser() {
  const absl::Status admitted =
      users_.Admit(context_.services.guards.admit_user, client_->subject(), client_->principals());
  if (!admitted.ok()) Refuse(base::StdView(admitted.message()));
  return admitted.ok();
}

Connection::Step Connection::ParseBareToken() {
  const std::string_view bytes = unread();
  if (bytes.size() < kafka::kLengthBytes) return Need(kafka::kLengthBytes);

  const int64_t length = kafka::DecodeLength(bytes);
  if (length < 0 || length > static_cast<int64_t>(security::kMaxSaslTokenBytes)) {
    Refuse(base::StrCat("a login with a token of ", length, " bytes"));
    return Step::kWaits;
  }

  const size_t end = kafka::kLengthBytes + static_cast<size_t>(length);
  if (bytes.size() < end) return Need(end);
  const std::string token(bytes.substr(kafka::kLengthBytes, end - kafka::kLengthBytes));
  begin_ += end;
  is_checking_token_ = true;

  const auto exchange = login_.exchange();
  exchange->Take(token, [self = shared_from_this(),
                         exchange](absl::StatusOr<security::SaslExchange::Step> step) {
    self->context_.loop.Post([self, step = std::move(step)] { self->OnTokenChecked(step); });
  });
  return Step::kWaits;
}

void Connection::OnTokenChecked(const absl::StatusOr<security::SaslExchange::Step>& step) {
  if (socket_ == nullptr) return;
  is_checking_token_ = false;
  // A bare token has no response that could carry an error.
  if (!step.ok()) return Refuse(base::StdView(step.status().message()));
  if (step->login) LogIn(*step->login);

  std::string answer;
  kafka::AppendBigEndian(answer, static_cast<int32_t>(step->token.size()));
  answer += step->token;
  answer_bytes_ += answer.size();
  answers_.emplace_back(std::move(answer));
  WriteAnswers();
  Advance();
}

void Connection::LogIn(const security::Login& login) {
  const bool by_token = login.expires_ms != 0;
  const bool changes_identity = token_ && (!by_token || login.user != token_->user);
  if (changes_identity) {
    return Refuse("the client authenticated again as another user, or with another mechanism");
  }

  login_.End(by_token ? SaslLogin::Again::kAllowed : SaslLogin::Again::kNever);
  client_ = std::make_shared<const ClientIdentity>(client_->WithUser(login.user, login.principals));
  client_->activity().SetUser(login.user);
  if (!AdmitsUser()) return;

  if (by_token) {
    token_ = login;
    return;
  }
  logged_in_ = login_.users().Watch(
      login, client_->address(),
      [weak = weak_from_this(), &loop = context_.loop](const absl::Status& why) {
        loop.Post([weak, why] {
          if (const auto self = weak.lock()) self->Refuse(base::StdView(why.message()));
        });
      });
}

void Connection::ReadMore() {
  if (begin_ > 0) {
    buffer_.erase(0, begin_);
    end_ -= begin_;
    begin_ = 0;
  }

  // A long frame gets a buffer of its size, so that nothing of the next one is in it.
  const size_t wanted = std::max(needed_bytes_, kReadBytes);
  if (buffer_.size() < wanted) buffer_.resize(wanted);

  reading_ = true;
  socket_->Read(
      std::span<char>(buffer_).subspan(end_),
      [self = shared_from_this()](const absl::StatusOr<size_t>& read) { self->OnRead(read); });
}

void Connection::OnRead(const absl::StatusOr<size_t>& read) {
  reading_ = false;
  if (socket_ == nullptr) return;
  if (absl::IsUnauthenticated(read.status())) return Refuse(base::StdView(read.status().message()));
  if (!read.ok() || *read == 0) return Close();

  read_ns_ = now_ns();
  if (awaits_first_request_ && end_ == 0) started_ns_ = read_ns_;
  end_ += *read;
  read_bytes_ += *read;
  client_->activity().CountReceived(*read);
  Advance();
}

// ---- answers ----

void Connection::OnAnswered(const std::shared_ptr<Call>& call) {
  CAIRN_DCHECK_ON(context_.loop);
  CAIRN_DCHECK(call->answered(), "a call reports its answer");
  if (socket_ == nullptr) return;

  paused_until_ns_ = std::max(paused_until_ns_, call->paused_until_ns());
  const kafka::RequestHeader& header = call->header();
  if (header.key == kAddOffsetsToTxn && may_be_librdkafka) added_offsets_ns_ = now_ns();
  if (header.key == kEndTxn) added_offsets_ns_.reset();

  context_.services.observer.OnRequest({.api = header.key,
                                        .version = header.version,
                                        .client_id = header.client_id.value_or(""),
                                        .peer = client_->address(),
                                        .subject = client_->subject(),
                                        .duration_ns = now_ns() - call->start_ns()});
  while (!unanswered_.empty() && unanswered_.front()->answered()) {
    unanswered_bytes_ -= unanswered_.front()->size_bytes();
    for (env::Slice& slice : unanswered_.front()->TakeAnswer()) {
      answer_bytes_ += slice.size();
      answers_.push_back(std::move(slice));
    }
    unanswered_.pop_front();
  }
  WriteAnswers();

  CloseWhenDrained();
  Advance();
}

void Connection::WriteAnswers() {
  if (socket_ == nullptr || writing_ || answers_.empty()) return;

  writing_ = true;
  writing_bytes_ = answer_bytes_;
  client_->activity().CountSent(writing_bytes_);

  write_began_ns_ = now_ns();
  download_.Restart();
  socket_->Write(
      std::exchange(answers_, {}), [self = shared_from_this()](const absl::Status& written) {
        self->writing_ = false;
        if (self->socket_ == nullptr) return;
        if (!written.ok()) return self->Close();

        self->answer_bytes_ -= self->writing_bytes_;
        self->written_ns_ = self->now_ns();
        if (self->writing_bytes_ > 2 * base::kSmallResponseBytes) {
          self->fetch_session_->set_speed(
              base::SpeedOf(self->writing_bytes_, self->written_ns_ - self->write_began_ns_));
        }

        self->WriteAnswers();
        self->CloseWhenDrained();
        self->Advance();
      });
}

// ---- the end ----

template <typename Action>
void Connection::ForEachUnanswered(Action action) {
  if (unanswered_.empty()) return;
  // Iterate over a copy, because an answer changes `unanswered_`.
  for (const auto& call : std::deque<std::shared_ptr<Call>>(unanswered_)) action(*call);
}

void Connection::Poll(int64_t now) {
  CAIRN_DCHECK_ON(context_.loop);
  ForEachUnanswered([now](Call& call) { call.Poll(now); });
  CheckStuckOffsets(now);

  if (socket_ == nullptr) return;
  if (token_ && token_->is_withdrawn()) {
    return Refuse("the signing key or issuer of the client's token was removed or changed");
  }

  fetch_session_->Tick();
  if (polls_node_) return;

  const bool awaits_first_bytes = awaits_first_request_ && end_ == 0;
  const bool is_reading_first_request =
      awaits_first_request_ && end_ < kSmallRequestBytes && !waits_for_memory_;
  const bool is_idle = unanswered_.empty() && !waits_for_memory_;
  if (awaits_first_bytes) {
    if (now - started_ns_ > kIdleNs) Close();
  } else if (is_reading_first_request) {
    if (now - started_ns_ > kFirstRequestNs) Refuse("no first request in time");
  } else if (client_->has_to_log_in() && now - started_ns_ > kLoginNs) {
    Refuse("no login in time");
  } else if (writing_) {
    const int idle_checks = download_.Check(socket_->DeliveredBytes());
    const std::string_view why = "the client is not reading";
    CheckProgress(idle_checks, context_.services.node.response_memory(), why);
    if (!share_.empty()) CheckProgress(idle_checks, *context_.budget, why);
  } else if (!share_.empty() && reading_) {
    CheckProgress(upload_.Check(read_bytes_), *context_.budget, "timed out reading a request");
  } else if (is_idle && now - std::max(read_ns_, written_ns_) > kIdleNs) {
    Close();
  }
}

// After AddOffsetsToTxn, librdkafka sends the offsets to the group coordinator that it remembers.
// If that node has left the list of brokers, it waits until any of its connections changes.
void Connection::CheckStuckOffsets(int64_t now) {
  if (!added_offsets_ns_ || now - *added_offsets_ns_ < kStuckOffsetsNs) return;
  if (!unanswered_.empty() || writing_ || !HasLostBroker(context_.services)) return;
  if (std::exchange(checked_offsets_ns_, added_offsets_ns_) == added_offsets_ns_) return;

  // A producer whose offsets have arrived is merely slow.
  auto on_answer = [weak = weak_from_this(), added_ns = added_offsets_ns_](bool have_arrived) {
    const auto self = weak.lock();
    if (self == nullptr || have_arrived || self->added_offsets_ns_ != added_ns) return;
    if (!self->unanswered_.empty() || self->writing_) return self->checked_offsets_ns_.reset();
    self->Refuse(
        "a transactional producer may be waiting for a group coordinator that has stopped");
  };
  context_.services.transactions.CheckOffsetsArrived(
      offsets_transaction, [&loop = context_.loop, then = std::move(on_answer)](bool have_arrived) {
        loop.Post([then, have_arrived] { then(have_arrived); });
      });
}

void Connection::CheckProgress(int idle_checks, const base::MemoryPool& pool,
                               std::string_view why) {
  if (idle_checks * kLookNs > kIdleNs) return Refuse(why);
  const bool is_stalled = idle_checks > base::TransferProgress::kStalledChecks;
  if (is_stalled && pool.short_of_bytes(client_->pool_user())) {
    Refuse(base::StrCat(why, " while others wait for memory"));
  }
}

void Connection::Drain() {
  draining_ = true;
  ForEachUnanswered([](Call& call) { call.Drain(); });
  CloseWhenDrained();
}

void Connection::CloseWhenDrained() {
  const bool is_drained = unanswered_.empty() && !writing_ && answers_.empty();
  if (draining_ && is_drained) Close();
}

void Connection::Refuse(std::string_view why) {
  if (socket_ == nullptr) return;
  if (!why.empty()) context_.services.observer.OnClosed(client_->address(), why);
  Close();
}

void Connection::HandOverToHttp() {
  const auto self = shared_from_this();
  // The handover is posted, because this may be a callback of the socket.
  context_.loop.Post(
      [this, self, socket = std::move(socket_), received = std::string(unread())]() mutable {
        context_.on_http(std::move(socket), std::move(received), client_->subject(),
                         client_->principals());
      });
  place_.reset();
  client_->activity().Close();
  context_.on_closed(*self);
}

void Connection::Close() {
  CAIRN_DCHECK_ON(context_.loop);
  if (socket_ == nullptr) return;
  const auto self = shared_from_this();

  socket_->Close();
  // The socket is destroyed later, because this may be one of its callbacks.
  context_.loop.Post([socket = std::move(socket_)] {});

  const auto abandoned = std::exchange(unanswered_, {});
  for (const auto& call : abandoned) call->Abandon();
  fetch_session_->Stop();
  if (share_session) share_session->Abandon(context_.services.groups.share_agents());

  answers_.clear();
  share_.Release();
  place_.reset();
  logged_in_.reset();
  client_->activity().Close();
  users_.Release();
  context_.on_closed(*self);
}

}  // namespace cairn::kafka_rpc
