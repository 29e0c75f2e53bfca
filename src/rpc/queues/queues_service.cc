#include "rpc/queues/queues_service.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "cluster/plan/settings/share_settings.h"
#include "rpc/message_codec.h"
#include "rpc/queues/queue_codec.h"
#include "rpc/queues/queue_control.h"
#include "rpc/queues/queue_creation.h"

namespace cairn::rpc {
namespace {

// A wait ends after this part of the client's timeout, so that the response still reaches it.
constexpr int64_t kWaitPercentOfTimeout = 80;
// Larger responses are built on a worker, because all queues of a node share one executor.
constexpr size_t kInlineJobBytes = 32 << 10;

// Deletes itself when the call is done.
template <typename Request, typename Response>
class QueueCall final : public CallEvents {
 public:
  QueueCall(const ServiceContext& context, ServerCall& call)
      : context_(context),
        agents_(context.groups.coordinators().share_agents()),
        call_(call),
        report_(context, call) {}

  void Start(std::string_view bytes) {
    Request request;
    const absl::Status parsed = ParseMessage(bytes, request);
    auto read = parsed.ok() ? ReadQueueRequest(context_, report_, request) : parsed;
    if (read.ok())
      names_ = {read->asked.group, read->asked.partitions, SettingsOf(read->asked.group),
                std::move(read->stale_acks)};
    call_.TellTo(*this);
    if (!read.ok()) return Fail(read.status());

    groups::ShareRequest& asked = read->asked;
    if (const int64_t timeout_ms = call_.timeout_ns() / groups::kNsPerMs; timeout_ms > 0) {
      asked.wait_ms = static_cast<int32_t>(
          std::min<int64_t>(asked.wait_ms, timeout_ms * kWaitPercentOfTimeout / 100));
    }
    agents_.Submit(id_, std::move(asked),
                   [this](groups::ShareResult result) { OnResult(std::move(result)); });
  }

  void OnMessage(std::string_view /*message*/) override {}
  void OnNoMessage(const absl::Status& /*why*/) override {}
  void OnWritten(bool /*ok*/) override {}
  void OnCancel() override { agents_.StopFetching(names_.group, id_); }
  void OnDone() override {
    report_.Done(status_, 1, status_.ok() ? 1 : 0);
    delete this;
  }

 private:
  ~QueueCall() = default;

  cluster::GroupSettings SettingsOf(const std::string& group) const {
    const auto view = context_.node.metadata();
    auto settings = cluster::SettingsOfGroup(view->metadata.group_settings, group);
    // A coordinator of 0.8 discards the failed jobs of every undeclared queue.
    if (!Has(view->metadata, cluster::feature::kTimeFailures) &&
        !IsSet(settings, cluster::kQueueTopics)) {
      settings[std::string(cluster::kQueueDiscards.name)] = "true";
    }
    return settings;
  }

  void OnResult(groups::ShareResult result) {
    result_ = std::move(result);
    if (!result_.created) return RespondSoon();
    AddDefaultDeadLetters(context_, report_, names_.group, names_.partitions, [this] {
      names_.settings = SettingsOf(names_.group);
      RespondSoon();
    });
  }

  void RespondSoon() {
    const bool is_large = result_.memory.size_bytes() > kInlineJobBytes;
    if (!is_large || !report_.readers().Submit([this] { Respond(); })) Respond();
  }

  void Respond() {
    groups::ShareResult result = std::move(result_);
    Response response;
    absl::Status written = WriteQueueResponse(names_, result, response);
    // The next call presents new credentials, or learns why it has none.
    if (absl::IsPermissionDenied(written) &&
        absl::IsUnauthenticated(report_.Check(operations::kUseGroup, {.name = names_.group}))) {
      written = absl::UnavailableError("the login has ended during the wait; try again");
    }
    if (!written.ok()) return Fail(std::move(written));
    Message message = ToMessage(response);
    if (!result.memory.empty()) {
      env::HoldUntilSent(message,
                         std::make_shared<base::MemoryPool::Share>(std::move(result.memory)));
    }
    call_.Answer(std::move(message));
  }

  void Fail(absl::Status status) {
    status_ = std::move(status);
    call_.Finish(status_);
  }

  const ServiceContext& context_;
  groups::ShareAgents& agents_;
  const int64_t id_ = agents_.NewId();
  ServerCall& call_;
  CallReport report_;
  QueueNames names_;
  groups::ShareResult result_;
  absl::Status status_;
};

template <typename Request, typename Response>
void AddQueueMethod(Methods& methods, const ServiceContext& context, std::string_view path) {
  methods.Add(path, operations::kUseGroup,
              {.start = [&context](ServerCall& call, std::string_view request) {
                (new QueueCall<Request, Response>(context, call))->Start(request);
              }});
}

}  // namespace

void AddQueueMethods(Methods& methods, const ServiceContext& context) {
  AddQueueMethod<v1::ReceiveRequest, v1::ReceiveResponse>(methods, context,
                                                          "/cairn.v1.Queues/Receive");
  AddQueueMethod<v1::AcknowledgeRequest, v1::AcknowledgeResponse>(methods, context,
                                                                  "/cairn.v1.Queues/Acknowledge");
  AddQueueControlMethods(methods, context);
}

}  // namespace cairn::rpc
