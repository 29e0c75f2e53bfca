#include "client/membership.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/support/sync_stream.h>

#include <algorithm>

#include "base/error_info.h"
#include "base/strings.h"
#include "cairn/v1/groups.grpc.pb.h"
#include "client/timeouts.h"

namespace cairn::client {
namespace {

using v1::JoinRequest;
using v1::JoinResponse;

// A stream that lasts this long counts as connected, even if the node had nothing to say.
constexpr auto kMemberFor = std::chrono::seconds(3);
constexpr auto kNodesAge = std::chrono::seconds(1);
// The pause before a failed commit is sent again: coordinators change in about a second.
constexpr auto kCommitPause = std::chrono::milliseconds(200);

absl::Status ReadError(const JoinResponse::Error& error) {
  const auto code = static_cast<absl::StatusCode>(error.code());
  if (code == absl::StatusCode::kOk) return absl::UnknownError(error.message());
  if (error.reason().empty()) return {code, error.message()};
  return base::MakeError(code, error.message(), error.reason());
}

}  // namespace

// One call.
class Membership::Stream {
 public:
  // Waits for the connection. It may be cancelled before.
  void Begin(StreamPlace place) {
    place_ = std::move(place);
    stub_ = v1::Groups::NewStub(place_.channel);
    stream_ = stub_->Join(&context_);
  }

  grpc::ClientReaderWriter<JoinRequest, JoinResponse>* operator->() const { return stream_.get(); }
  void Cancel() { context_.TryCancel(); }

 private:
  StreamPlace place_;
  grpc::ClientContext context_;
  std::unique_ptr<v1::Groups::Stub> stub_;
  std::unique_ptr<grpc::ClientReaderWriter<JoinRequest, JoinResponse>> stream_;
};

Membership::Membership(std::shared_ptr<Client> client, const GroupConsumerOptions& options,
                       std::function<void()> on_change)
    : client_(std::move(client)),
      options_(options),
      on_change_(std::move(on_change)),
      thread_([this] { Run(); }) {}

Membership::~Membership() {
  Cancel();
  thread_.join();
}

// ---- the consumer's side ----

Membership::News Membership::Take() {
  const base::MutexLock lock(mutex_);
  has_news_.store(end_.has_value(), std::memory_order_release);
  return std::exchange(news_, {});
}

std::optional<absl::Status> Membership::end() const {
  const base::MutexLock lock(mutex_);
  return end_;
}

void Membership::LetGo() {
  {
    const base::MutexLock lock(mutex_);
    // This answers only a request on the present stream. A new stream asks again.
    has_let_go_ = asked_to_let_go_;
  }
  SendNext();
}

void Membership::Commit(const GroupPlaces& places) {
  {
    const base::MutexLock lock(mutex_);
    refused_ = absl::OkStatus();
    for (const auto& [key, place] : places) to_commit_[key] = place;
    commit_again_ = Clock::time_point::min();
  }
  SendNext();
}

absl::Status Membership::AwaitCommit(std::chrono::milliseconds timeout) {
  const auto deadline = Clock::now() + timeout;
  std::optional<uint64_t> interrupts;
  while (true) {
    {
      const base::MutexLock lock(mutex_);
      if (to_commit_.empty() && committing_.empty()) return refused_;
      if (interrupts.value_or(interrupts_) != interrupts_) return ConsumerCancelled();
      interrupts = interrupts_;
      if (end_) return end_->ok() ? absl::CancelledError("the consumer has left its group") : *end_;
      const auto left = deadline - Clock::now();
      if (left <= left.zero()) {
        return refused_.ok() ? absl::UnavailableError("the offset commit timed out") : refused_;
      }
      changed_.WaitFor(mutex_, std::min<Clock::duration>(left, kCommitPause));
    }
    SendNext();
  }
}

bool Membership::PollCommit() {
  SendNext();
  const base::MutexLock lock(mutex_);
  return !to_commit_.empty() || !committing_.empty();
}

void Membership::Leave(std::chrono::milliseconds timeout) {
  {
    const base::MutexLock lock(write_mutex_);
    {
      const base::MutexLock state(mutex_);
      leaving_ = true;
      if (open_ == nullptr) cancelled_ = true;  // no node hears the leave: the session expires
      changed_.NotifyAll();
    }
    if (writable_ != nullptr) (*writable_)->WritesDone();
  }
  const base::MutexLock lock(mutex_);
  const auto deadline = Clock::now() + timeout;
  while (!end_ && Clock::now() < deadline) changed_.WaitFor(mutex_, deadline - Clock::now());
}

void Membership::InterruptWait() {
  const base::MutexLock lock(mutex_);
  ++interrupts_;
  changed_.NotifyAll();
}

void Membership::Cancel() {
  const base::MutexLock lock(mutex_);
  cancelled_ = true;
  if (open_ != nullptr) open_->Cancel();
  changed_.NotifyAll();
}

// ---- what is sent ----

JoinRequest Membership::OpenRequest() {
  JoinRequest request;
  JoinRequest::Open& open = *request.mutable_open();
  open.set_group(options_.group);
  open.mutable_topics()->Add(options_.topics.begin(), options_.topics.end());
  open.set_instance(options_.instance);
  open.set_client_id(options_.client_id);
  open.set_session_ms(static_cast<int32_t>(options_.session_ms));
  open.set_rebalance_ms(static_cast<int32_t>(options_.rebalance_ms));
  open.set_answers_pings(true);
  const base::MutexLock lock(mutex_);
  open.set_member(member_);
  if (generation_) open.set_generation(*generation_);
  asked_to_let_go_ = false;
  has_let_go_ = false;
  // Unanswered commits are sent again, unless there are newer offsets.
  to_commit_.merge(committing_);
  committing_.clear();
  return request;
}

std::optional<JoinRequest> Membership::NextRequest() {
  if (!committing_.empty()) return std::nullopt;
  JoinRequest request;
  if (!to_commit_.empty() && generation_) {
    if (Clock::now() < commit_again_) return std::nullopt;
    committing_ = std::exchange(to_commit_, {});
    JoinRequest::Commit& commit = *request.mutable_commit();
    commit.set_generation(*generation_);
    for (const auto& [key, place] : committing_) {
      v1::GroupOffset& row = *commit.add_offsets();
      row.set_topic(key.first);
      row.set_partition(key.second);
      row.set_offset(*place.offset);
      row.set_topic_id(place.topic_id);
    }
    return request;
  }
  if (!asked_to_let_go_ || !has_let_go_) return std::nullopt;
  request.mutable_revoked();
  asked_to_let_go_ = false;
  has_let_go_ = false;
  generation_.reset();
  return request;
}

void Membership::SendNext() {
  const base::MutexLock lock(write_mutex_);
  if (writable_ == nullptr) return;
  std::optional<JoinRequest> request;
  {
    const base::MutexLock state(mutex_);
    if (leaving_) return;
    request = NextRequest();
  }
  // The reader of a broken stream notices the break, and opens another stream.
  if (request) (*writable_)->Write(*request);
}

void Membership::SendPong() {
  const base::MutexLock lock(write_mutex_);
  {
    const base::MutexLock state(mutex_);
    if (leaving_) return;
  }
  JoinRequest request;
  request.mutable_pong();
  if (writable_ != nullptr) (*writable_)->Write(request);
}

// ---- what is heard ----

void Membership::Hear(const JoinResponse& response) {
  if (response.has_ping()) SendPong();

  bool news = false;
  {
    const base::MutexLock lock(mutex_);
    switch (response.what_case()) {
      case JoinResponse::kAssigned:
        news = HearAssigned(response.assigned());
        break;
      case JoinResponse::kRevoke:
        news = HearRevoke();
        break;
      case JoinResponse::kCommitted:
        committing_.clear();
        refused_ = absl::OkStatus();
        break;
      case JoinResponse::kError:
        HearRefused(ReadError(response.error()));
        break;
      case JoinResponse::kPing:
      case JoinResponse::WHAT_NOT_SET:  // a message of a later version
        break;
    }
    if (news) has_news_.store(true, std::memory_order_release);
    changed_.NotifyAll();
  }
  if (news) on_change_();
  SendNext();
}

bool Membership::HearAssigned(const JoinResponse::Assigned& assigned) {
  news_.resumed = generation_ == assigned.generation();
  if (!news_.resumed) DropCommits();
  news_.revoked = false;
  auto& partitions = news_.assigned.emplace();
  for (const v1::GroupOffset& one : assigned.partitions()) {
    GroupPlace& place = partitions[{one.topic(), one.partition()}];
    if (one.has_offset()) place.offset = one.offset();
    place.topic_id = one.topic_id();
  }
  member_ = assigned.member();
  generation_ = assigned.generation();
  return true;
}

bool Membership::HearRevoke() {
  asked_to_let_go_ = true;
  news_.revoked = true;
  news_.assigned.reset();  // the consumer has not seen it
  return true;
}

// A commit is retried after a transient error, unless the group waits for the partitions.
void Membership::HearRefused(absl::Status why) {
  if (IsTransient(why) && !has_let_go_) {
    to_commit_.merge(committing_);
    commit_again_ = Clock::now() + kCommitPause;
  }
  committing_.clear();
  refused_ = std::move(why);
}

// Other members have the partitions, or had them meanwhile.
void Membership::DropCommits() {
  if (to_commit_.empty() && committing_.empty()) return;
  to_commit_.clear();
  committing_.clear();
  refused_ =
      base::MakeError(absl::StatusCode::kFailedPrecondition,
                      "the connection was down for longer than the session timeout; uncommitted "
                      "records will be redelivered to the next owner of the partitions",
                      base::reason::kStaleMember);
}

// The group has not heard from the member for longer than the session timeout.
void Membership::LosePartitions() {
  {
    const base::MutexLock lock(mutex_);
    if (!generation_) return;
    generation_.reset();
    DropCommits();
    news_ = {.lost = true, .assigned = {}};
    has_news_.store(true, std::memory_order_release);
    changed_.NotifyAll();
  }
  on_change_();
}

// ---- the thread ----

absl::Status Membership::RunStream(const Broker& broker) {
  const JoinRequest request = OpenRequest();
  Stream stream;
  {
    const base::MutexLock lock(mutex_);
    if (cancelled_) return absl::OkStatus();
    open_ = &stream;
  }
  stream.Begin(client_->impl().brokers().PlaceForStream(broker));
  if (stream->Write(request)) {
    const base::MutexLock lock(write_mutex_);
    writable_ = &stream;
    bool leaves = false;
    {
      const base::MutexLock state(mutex_);
      leaves = leaving_;
    }
    if (leaves) stream->WritesDone();
  }
  SendNext();
  JoinResponse response;
  while (stream->Read(&response)) {
    heard_ = true;
    Hear(response);
  }
  {
    const base::MutexLock lock(write_mutex_);
    writable_ = nullptr;
  }
  absl::Status status = client_->impl().Translate(stream->Finish());
  const base::MutexLock lock(mutex_);
  open_ = nullptr;
  if (absl::IsUnimplemented(status) && status.message().empty()) {
    return absl::UnimplementedError(
        base::StrCat("the broker at ", broker.address,
                     " is too old to support consumer groups for this library; upgrade it"));
  }
  return status;
}

void Membership::End(absl::Status why) {
  {
    const base::MutexLock lock(mutex_);
    end_ = std::move(why);
    has_news_.store(true, std::memory_order_release);
    changed_.NotifyAll();
  }
  on_change_();
}

void Membership::Run() {
  Brokers& brokers = client_->impl().brokers();
  auto alive_at = Clock::now();
  int failures = 0;
  while (true) {
    // Refresh the nodes, so that another node is known when this node fails.
    brokers.RefreshIfOlder(options_.topics.front(), kNodesAge);
    const Broker broker = brokers.Any();
    const auto began = Clock::now();
    heard_ = false;
    const absl::Status ended = RunStream(broker);
    const auto now = Clock::now();
    if (heard_ || now - began >= kMemberFor) {
      alive_at = now;
      failures = 0;
      brokers.Worked(broker.address);
    }
    {
      const base::MutexLock lock(mutex_);
      if (leaving_ || cancelled_) break;
    }
    const bool give_up = options_.reconnect_timeout_ms >= 0 &&
                         now - alive_at >= BoundedTimeout(options_.reconnect_timeout_ms);
    if (!IsTransientForStream(ended) || give_up) {
      return End(ended.ok() ? absl::UnavailableError("the broker keeps closing the stream")
                            : ended);
    }
    brokers.Failed(broker.address, "", -1, ended);
    if (now - alive_at >= std::chrono::milliseconds(options_.session_ms)) LosePartitions();
    const auto resume = now + (failures == 0 && brokers.count() > 1 ? std::chrono::milliseconds(1)
                                                                    : BackOff(failures));
    ++failures;
    const base::MutexLock lock(mutex_);
    while (!cancelled_ && !leaving_ && Clock::now() < resume) {
      changed_.WaitFor(mutex_, resume - Clock::now());
    }
    if (cancelled_ || leaving_) break;
  }
  bool left = false;
  {
    const base::MutexLock lock(mutex_);
    left = leaving_;
  }
  End(left ? absl::OkStatus() : ConsumerCancelled());
}

std::optional<std::pair<std::string, int32_t>> Membership::Identity() const {
  const base::MutexLock lock(mutex_);
  if (!generation_ || news_.lost || (news_.assigned && !news_.resumed)) return std::nullopt;
  return std::pair(member_, *generation_);
}

}  // namespace cairn::client
