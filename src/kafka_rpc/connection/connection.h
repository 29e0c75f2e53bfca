// Connection: frames in, answers out, of one client.
//
// Requests are carried out one at a time, in their order, but for runs of Produce, of which up to
// kMaxUnansweredProduces are under way. Answers go out in the order of the requests, as many as are
// ready in one write. At the limits of limits.h the connection is not read.
//
// Belongs to its loop. Lives in a shared_ptr: calls that are under way know it.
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
    // Told once, when the connection has closed.
    std::function<void(const Connection&)> on_closed;
    HttpHandler on_http;  // null: such clients are refused
  };

  // `context` outlives it. `place` is kept until the connection is closed.
  Connection(const Context& context, std::unique_ptr<env::Connection> socket, ClientIdentity client,
             std::shared_ptr<void> place);

  // `received` was read of the socket already. The client opened it at or after `opened_ns`.
  void Start(std::string received, int64_t opened_ns);

  // Closes the connection when nothing has happened on it for too long.
  void Poll(int64_t now_ns);

  // Begins no more requests; closes when those under way are answered.
  void Drain();
  void Close();

  size_t index = 0;  // among the connections of its loop, which keep it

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
    kTaken,      // a request was begun
    kNeedsMore,  // needed_bytes_ have to be there for the next
    kWaits,      // for answers, memory, or nothing any more
  };

  int64_t now_ns() const { return context_.services.clock.MonotonicNs(); }
  std::string_view unread() const {
    return std::string_view(buffer_).substr(begin_, end_ - begin_);
  }
  Step Need(size_t bytes) {
    needed_bytes_ = bytes;
    return Step::kNeedsMore;
  }

  // Begins all requests that are there and may begin, then reads on.
  void Advance();
  Step TakeRequest();
  // A token of a login that is no request: its length and its bytes.
  Step TakeToken();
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
  bool TakeMemory(size_t frame_bytes);
  std::string TakeFrame(size_t frame_bytes);
  void Begin(std::string frame);
  void ReadMore();
  void OnRead(const absl::StatusOr<size_t>& read);
  void WriteAnswers();
  void CloseWhenDrained();
  void HandOverToHttp();
  template <typename Do>
  void ForEachUnanswered(Do what);

  const Context& context_;
  std::unique_ptr<env::Connection> socket_;       // null once closed
  std::shared_ptr<const ClientIdentity> client_;  // shared with the calls
  std::shared_ptr<void> place_;                   // null once closed
  SaslLogin login_;
  bool checks_token_ = false;             // of TakeToken
  std::shared_ptr<void> logged_in_;       // ends the connection with the user's password
  std::optional<security::Login> token_;  // of the last login, if it used a token
  port::UserPlaces users_;
  int64_t paused_until_ns_ = 0;  // 0: not paused
  bool awaits_pause_ = false;
  RefusedPartitions refused_;
  const std::shared_ptr<FetchSession> fetch_session_;  // shared with callbacks on their way

  std::string buffer_;
  size_t begin_ = 0;  // what was read and not taken: [begin_, end_) of buffer_
  size_t end_ = 0;
  size_t needed_bytes_ = 0;
  base::MemoryPool::Share share_;  // of the frame at begin_
  bool waits_for_memory_ = false;
  bool first_ = true;
  bool node_started_ = false;
  bool polls_node_ = false;
  bool reading_ = false;
  bool advancing_ = false;

  std::deque<std::shared_ptr<Call>> unanswered_;  // in the order of the requests
  size_t unanswered_bytes_ = 0;
  std::vector<env::Slice> answers_;  // to be written
  size_t answer_bytes_ = 0;          // of these, and of what is being written
  size_t writing_bytes_ = 0;
  bool writing_ = false;
  bool draining_ = false;

  int64_t started_ns_ = 0;  // when the first byte arrived; until then, the connection
  int64_t read_ns_ = 0;     // when something was read last
  // Since when the frame at begin_ is being read, without its wait for memory.
  std::optional<int64_t> frame_began_ns_;
  // When AddOffsetsToTxn was answered, until the transaction ends.
  std::optional<int64_t> added_offsets_ns_;
  int64_t write_began_ns_ = 0;
  int64_t written_ns_ = 0;
  uint64_t read_bytes_ = 0;
  base::TransferProgress upload_;
  base::TransferProgress download_;
  base::ClientSpeed upload_speed_ = base::ClientSpeed::kFast;  // of the last large request
};

}  // namespace cairn::kafka_rpc
