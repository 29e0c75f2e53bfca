// Connection: reads the requests of one Kafka client, and writes the responses.
//
// Requests run one at a time and in order, except that up to kMaxUnansweredProduces consecutive
// Produce requests run together. Responses are sent in the order of the requests, and all that are
// ready share one write. At the limits of limits.h, the connection is not read.
//
// Belongs to its loop. Lives in a shared_ptr, because running calls refer to it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/client_speed.h"
#include "base/memory_pool.h"
#include "env/executor.h"
#include "env/network.h"
#include "kafka_rpc/call.h"
#include "kafka_rpc/connection/sasl_login.h"
#include "kafka_rpc/records/fetch_session.h"
#include "kafka_rpc/services.h"
#include "port/user_places.h"

namespace cairn::kafka_rpc {

class Connection final : public CallOwner, public std::enable_shared_from_this<Connection> {
 public:
  // Takes over a client that turns out to use HTTP, on the loop. `received` was read already.
  using HttpHandler =
      std::function<void(std::unique_ptr<env::Connection> socket, std::string received,
                         std::string subject, security::Principals principals)>;

  struct Context {
    env::Executor& loop;
    const Services& services;
    const std::shared_ptr<base::MemoryPool>& budget;
    // It is called once, when the connection has closed.
    std::function<void(const Connection&)> on_closed;
    HttpHandler on_http;  // If it is null, HTTP clients are rejected.
  };

  // `context` outlives it. `place` is kept until the connection is closed.
  Connection(const Context& context, std::unique_ptr<env::Connection> socket,
             const ClientIdentity& client, std::shared_ptr<void> place);

  // `received` was already read from the socket. The client opened it at or after `opened_ns`.
  void Start(std::string received, int64_t opened_ns);

  // Closes the connection when nothing has happened on it for too long.
  void Poll(int64_t now_ns);

  // Begins no more requests; closes when those under way are answered.
  void Drain();
  void Close();

  // The connection's index in the list of its loop, which owns it.
  size_t index = 0;

  // ---- CallOwner ----
  void OnAnswered(const std::shared_ptr<Call>& call) override;
  void OnNextAllowed() override { Advance(); }
  void Refuse(std::string_view why) override;
  FetchSession& fetch_session() override { return *fetch_session_; }
  SaslLogin& login() override { return login_; }
  void LogIn(const security::Login& login) override;
  void EndConnection() override { Drain(); }
  RefusedPartitions& refused() override { return refused_; }
  KafkaObserver& observer() override { return context_.services.observer; }

 private:
  enum class Step {
    kBegun,      // A request has begun.
    kNeedsMore,  // The next step requires `needed_bytes_` unread bytes.
    kWaits,      // The connection waits for responses or memory, or has closed.
  };

  int64_t now_ns() const { return context_.services.clock.MonotonicNs(); }
  std::string_view unread() const {
    return std::string_view(buffer_).substr(begin_, end_ - begin_);
  }
  Step Need(size_t bytes) {
    needed_bytes_ = bytes;
    return Step::kNeedsMore;
  }

  // Begins all requests that have arrived and may begin, and then continues reading.
  void Advance();
  Step ParseRequest();
  // Parses a login token that has no request around it, only its length.
  Step ParseBareToken();
  void OnTokenChecked(const absl::StatusOr<security::SaslExchange::Step>& step);
  // True while this node serves no requests. Then Advance is called again, or the connection is
  // closed.
  bool WaitsForNode(int16_t api);
  // True while a quota pauses the client. Then Advance is called again.
  bool IsPaused();
  // These close the connection unless its client may send requests beyond those of a login.
  bool AdmitsRequest();
  bool AdmitsUser();
  bool MayBegin(int16_t api, size_t frame_bytes) const;
  // Closes the connection if the client seems to wait for a group coordinator that is gone.
  void CheckStuckOffsets(int64_t now);
  // Closes the connection if its transfer has stalled, sooner while others wait for `pool`.
  void CheckProgress(int idle_checks, const base::MemoryPool& pool, std::string_view why);
  // Returns true if the client sent this large request, or the previous one, slowly.
  bool IsUploadSlow() const;
  // Returns false while the request waits for its memory. Then Advance is called again.
  bool ReserveMemory(size_t frame_bytes);
  std::string ExtractFrame(size_t frame_bytes);
  void BeginRequest(std::string frame);
  void ReadMore();
  void OnRead(const absl::StatusOr<size_t>& read);
  void WriteAnswers();
  void CloseWhenDrained();
  void HandOverToHttp();
  template <typename Action>
  void ForEachUnanswered(Action action);

  const Context& context_;
  std::unique_ptr<env::Connection> socket_;       // It is null after Close.
  std::shared_ptr<const ClientIdentity> client_;  // The calls share it.
  std::shared_ptr<void> place_;                   // It is null after Close.
  SaslLogin login_;
  bool is_checking_token_ = false;
  // While this exists, a change of the user's password closes the connection.
  std::shared_ptr<void> logged_in_;
  // Holds the last login, if it used a token.
  std::optional<security::Login> token_;
  port::UserPlaces users_;
  int64_t paused_until_ns_ = 0;  // It is 0 without a pause.
  bool awaits_pause_ = false;
  RefusedPartitions refused_;
  // Pending callbacks share the session.
  const std::shared_ptr<FetchSession> fetch_session_;

  std::string buffer_;
  // The unparsed bytes are [begin_, end_) of `buffer_`.
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t needed_bytes_ = 0;
  // This memory is reserved for the frame at `begin_`.
  base::MemoryPool::Share share_;
  bool waits_for_memory_ = false;
  bool awaits_first_request_ = true;
  bool node_started_ = false;
  bool polls_node_ = false;
  bool reading_ = false;
  bool advancing_ = false;

  std::deque<std::shared_ptr<Call>> unanswered_;  // They are in the order of the requests.
  size_t unanswered_bytes_ = 0;
  std::vector<env::Slice> answers_;  // They have yet to be written.
  size_t answer_bytes_ = 0;          // This includes the write in progress.
  size_t writing_bytes_ = 0;
  bool writing_ = false;
  bool draining_ = false;

  // The time of the first byte, or of the connection until that byte arrives.
  int64_t started_ns_ = 0;
  int64_t read_ns_ = 0;  // This is the time of the last read.
  // The time at which the frame at `begin_` began to arrive, or its wait for memory ended.
  std::optional<int64_t> frame_began_ns_;
  // When AddOffsetsToTxn was answered, until the transaction ends.
  std::optional<int64_t> added_offsets_ns_;
  std::optional<int64_t> checked_offsets_ns_;  // its value when the coordinator was last asked
  int64_t write_began_ns_ = 0;
  int64_t written_ns_ = 0;
  uint64_t read_bytes_ = 0;
  base::TransferProgress upload_;
  base::TransferProgress download_;
  // The speed of the last large request.
  base::ClientSpeed upload_speed_ = base::ClientSpeed::kFast;
};

}  // namespace cairn::kafka_rpc
