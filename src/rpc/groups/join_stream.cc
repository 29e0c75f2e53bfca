#include "rpc/groups/join_stream.h"

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/status_codec.h"
#include "base/debug_check.h"
#include "base/error_info.h"
#include "base/escaped_name.h"
#include "groups/group_client.h"
#include "groups/member_session.h"
#include "rpc/groups/group_codec.h"
#include "rpc/stepped_stream.h"
#include "rpc/stream_call.h"

namespace cairn::rpc {
namespace {

using groups::MemberSession;
using v1::JoinRequest;
using v1::JoinResponse;

// What the stream can start.
struct JoinWork {
  bool read = false;
  bool write = false;
  std::optional<MemberSession::Leaving> leave;
  std::optional<absl::Status> finish;
  bool none() const { return !read && !write && !leave && !finish; }
};

// The stream belongs to a MemberSession, which decides what is said. A request is read when the one
// before is answered, so there are never more than a few responses to write.
class JoinStream final
    : public SteppedStream<JoinStream, JoinWork, StreamCall<JoinRequest, JoinResponse>>,
      public groups::MemberListener {
 public:
  JoinStream(const ServiceContext& context, ServerCall& call)
      : SteppedStream(context.streams, call),
        context_(context),
        peer_(call.peer()),
        caller_(call.caller()),
        report_(context, call) {}

  void Start() {
    Register();
    Advance([] {});
  }

  void OnReadDone(bool ok) override {
    if (ok) return Accept();
    // The client leaves, or is gone. In the second case OnCancel tells.
    Advance([this]() CAIRN_REQUIRES(mutex_) {
      reading_ = false;
      reads_done_ = true;
    });
  }
  void Recheck() override {
    std::optional<JoinRequest::Open> open;
    {
      const base::MutexLock lock(mutex_);
      open = open_;
    }
    if (!open) return;
    if (absl::Status may = Check(*open); !may.ok()) EndWith(std::move(may));
  }

  void OnDone() override {
    absl::Status status;
    uint64_t requests = 0;
    uint64_t responses = 0;
    {
      const base::MutexLock lock(mutex_);
      status = final_status_;
      requests = requests_;
      responses = responses_;
    }
    report_.Done(status, requests, responses);
    Deregister();
  }

  // ---- MemberListener ----
  void OnAssigned(const groups::MemberShare& share) override {
    JoinResponse response;
    JoinResponse::Assigned& assigned = *response.mutable_assigned();
    assigned.set_generation(share.generation);
    assigned.set_member(share.member);
    for (const groups::CommittedOffset& one : share.partitions) {
      WriteGroupOffset(one, *assigned.add_partitions());
    }
    Tell(std::move(response));
  }
  void OnRevoke() override {
    JoinResponse response;
    response.mutable_revoke();
    Tell(std::move(response));
  }
  void OnPing() override {
    JoinResponse response;
    response.mutable_ping();
    Advance([&]() CAIRN_REQUIRES(mutex_) {
      // A client that sends pongs and reads nothing must not make the queue grow.
      if (to_write_.empty() || !to_write_.back().has_ping())
        to_write_.push_back(std::move(response));
    });
  }
  void OnEnd(absl::Status why) override { EndWith(std::move(why)); }

 private:
  void Tell(JoinResponse response) {
    Advance([&]() CAIRN_REQUIRES(mutex_) { to_write_.push_back(std::move(response)); });
  }
  void EndWith(absl::Status why) {
    Advance([&]() CAIRN_REQUIRES(mutex_) {
      if (!end_status_) end_status_ = std::move(why);
    });
  }
  void OnLeft() {
    Advance([this]() CAIRN_REQUIRES(mutex_) {
      CAIRN_DCHECK(leaving_ && !left_, "a member leaves once");
      left_ = true;
    });
  }
  void ReadOn() {
    Advance([this]() CAIRN_REQUIRES(mutex_) { reading_ = false; });
  }

  absl::Status Check(const JoinRequest::Open& open) const {
    absl::Status may =
        report_.Check(operations::kUseGroup, {.name = base::UnescapeName(open.group())});
    for (int i = 0; may.ok() && i < open.topics_size(); ++i) {
      may = report_.Check(operations::kUseTopicInGroup, {.name = open.topics(i)});
    }
    return may;
  }

  // Takes the request that was read into request_, which belongs to it until ReadOn.
  void Accept() {
    {
      const base::MutexLock lock(mutex_);
      CAIRN_DCHECK(reading_, "a member has one request at a time");
      ++requests_;
    }
    if (session_ == nullptr) {
      absl::Status opened = Open();
      return opened.ok() ? ReadOn() : EndWith(std::move(opened));
    }
    switch (request_.what_case()) {
      case JoinRequest::kRevoked:
        session_->Revoked();
        return ReadOn();
      case JoinRequest::kPong:
        session_->Pong();
        return ReadOn();
      case JoinRequest::kCommit:
        return Commit();
      default:
        return EndWith(absl::InvalidArgumentError(
            "after `open`, a member may send only `commit`, `revoked` or `pong`"));
    }
  }

  absl::Status Open() {
    if (!request_.has_open()) {
      return absl::InvalidArgumentError("a member's first message must be `open`");
    }
    const JoinRequest::Open& open = request_.open();
    const uint64_t security_version = report_.guard().security_version();
    absl::Status may =
        report_.Check(operations::kUseGroup, {.name = base::UnescapeName(open.group())});
    if (!may.ok()) return may;
    auto options = ReadMemberOptions(context_, report_, open);
    if (!options.ok()) return options.status();
    options->client_host = HostOfPeer(peer_);
    report_.Opened();
    {
      const base::MutexLock lock(mutex_);
      // A shutdown or a disconnect may have finished the stream, and nothing would stop a session.
      if (finished_) return final_status_;
      open_ = open;
      session_ = context_.groups.NewMember(*std::move(options));
    }
    // A Recheck since the first check has found no `open_` yet.
    if (report_.guard().security_version() != security_version) may = Check(open);
    if (may.ok()) session_->Start(shared_from_this());
    return may;
  }

  void Commit() {
    const JoinRequest::Commit& commit = request_.commit();
    auto offsets = ReadGroupOffsets(context_, report_, commit.offsets());
    if (!offsets.ok()) return OnCommitted(offsets.status());
    session_->Commit(
        commit.generation(), *std::move(offsets),
        [self = shared_from_this()](const absl::Status& status) { self->OnCommitted(status); });
  }

  void OnCommitted(const absl::Status& status) {
    JoinResponse response;
    if (status.ok()) {
      response.mutable_committed();
    } else {
      JoinResponse::Error& error = *response.mutable_error();
      error.set_code(status.raw_code());
      error.set_message(std::string(base::StdView(status.message())));
      if (const auto info = base::GetErrorInfo(status)) error.set_reason(info->reason);
    }
    Tell(std::move(response));
    ReadOn();
  }

  void Perform(JoinWork& work) override {
    if (work.read) StartRead(&request_);
    if (work.write) StartWrite(response_);
    if (work.leave) {
      session_->Stop(*work.leave, [self = shared_from_this()] { self->OnLeft(); });
    }
    if (work.finish) Finish(*work.finish);
  }

  JoinWork NextWork() override CAIRN_REQUIRES(mutex_) {
    JoinWork work;
    if (finished_) return work;
    const bool ends = broken_ || draining_ || end_status_ || (reads_done_ && !reading_);
    if (ends && session_ != nullptr && !std::exchange(leaving_, true)) {
      // A client that is sent elsewhere, or needs a new token or certificate, continues as the same
      // member.
      const bool reopens = (draining_ && !broken_ && !end_status_) || NeedsNewCredentials();
      work.leave = reopens ? MemberSession::Leaving::kMayComeBack : MemberSession::Leaving::kAtOnce;
    }
    if (!writing_ && !to_write_.empty() && !broken_) {
      response_ = std::move(to_write_.front());
      to_write_.pop_front();
      writing_ = true;
      ++responses_;
      work.write = true;
    }
    if (ends && !writing_ && (session_ == nullptr || left_)) {
      finished_ = true;
      final_status_ = EndStatus();
      work.finish = final_status_;
      return work;
    }
    if (!ends && !reading_) {
      reading_ = true;
      work.read = true;
    }
    return work;
  }

  // The transport then cancels the call, as if the client had gone.
  bool NeedsNewCredentials() const {
    if (caller_ == nullptr) return false;
    if (caller_->has_certificate()) return !caller_->Subject().ok();
    return base::HasReason(caller_->CheckExpiry(), base::reason::kTokenExpired);
  }

  absl::Status EndStatus() const CAIRN_REQUIRES(mutex_) {
    if (broken_) return absl::CancelledError("the client disconnected");
    if (end_status_) return *end_status_;
    if (!draining_) return absl::OkStatus();
    return base::MakeError(absl::StatusCode::kUnavailable, "the broker is shutting down",
                           base::reason::kShuttingDown);
  }

  const ServiceContext& context_;
  const std::string peer_;
  const std::shared_ptr<const http2::Caller> caller_;  // shared with the call
  CallReport report_;
  JoinRequest request_;    // of the one pending read
  JoinResponse response_;  // of the one pending write
  // Set once, by the first request, before anything looks at it without the mutex.
  std::shared_ptr<MemberSession> session_;

  std::optional<JoinRequest::Open> open_ CAIRN_GUARDED_BY(mutex_);
  std::deque<JoinResponse> to_write_ CAIRN_GUARDED_BY(mutex_);
  std::optional<absl::Status> end_status_ CAIRN_GUARDED_BY(mutex_);
  bool reading_ CAIRN_GUARDED_BY(mutex_) = false;  // or its request being carried out
  bool reads_done_ CAIRN_GUARDED_BY(mutex_) = false;
  bool leaving_ CAIRN_GUARDED_BY(mutex_) = false;
  bool left_ CAIRN_GUARDED_BY(mutex_) = false;
  uint64_t requests_ CAIRN_GUARDED_BY(mutex_) = 0;
  uint64_t responses_ CAIRN_GUARDED_BY(mutex_) = 0;
};

}  // namespace

void StartJoinStream(const ServiceContext& context, ServerCall& call) {
  std::make_shared<JoinStream>(context, call)->Start();  // keeps itself alive until OnDone
}

}  // namespace cairn::rpc
