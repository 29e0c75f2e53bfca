#include "kafka_rpc/gateway/passed_calls.h"

#include <memory>
#include <utility>

#include "base/strings.h"
#include "kafka/field_codec.h"
#include "kafka_rpc/admission.h"
#include "kafka_rpc/connection/sasl_login.h"
#include "kafka_rpc/records/fetch_session.h"
#include "kafka_rpc/served.h"

namespace cairn::kafka_rpc {
namespace {

// Stands for the connection, which the other node has. One call each.
class PassedCall final : public CallOwner {
 public:
  PassedCall(const Services& services, env::Executor& loop, std::string address, PassedDone done)
      : services_(services),
        done_(std::move(done)),
        login_(nullptr, std::move(address)),
        fetch_session_(std::make_shared<FetchSession>(loop)) {}
  ~PassedCall() override { Finish(absl::UnavailableError("this node is stopping")); }
  PassedCall(const PassedCall&) = delete;
  PassedCall& operator=(const PassedCall&) = delete;

  void OnAnswered(const std::shared_ptr<Call>& call) override {
    std::string frame;
    for (const env::Slice& slice : call->TakeAnswer()) frame += slice.view();
    Finish(std::move(frame));
  }
  void Refuse(std::string_view why) override {
    Finish(absl::InvalidArgumentError(base::AbslView(why)));
  }
  KafkaObserver& observer() override { return services_.observer; }

  // No request that is passed on needs these.
  void OnNextAllowed() override {}
  void LogIn(const security::Login& /*login*/) override {}
  void EndConnection() override {}
  FetchSession& fetch_session() override { return *fetch_session_; }
  SaslLogin& login() override { return login_; }
  RefusedPartitions& refused() override { return refused_; }

 private:
  void Finish(absl::StatusOr<std::string> answer) {
    if (auto done = std::exchange(done_, nullptr)) done(std::move(answer));
  }

  const Services& services_;
  PassedDone done_;
  SaslLogin login_;
  const std::shared_ptr<FetchSession> fetch_session_;  // shared as it is by connections
  RefusedPartitions refused_;
};

}  // namespace

void AnswerPassed(const Services& services, env::Executor& loop, std::string payload,
                  PassedDone done) {
  loop.Post([&services, &loop, payload = std::move(payload), done = std::move(done)]() mutable {
    const auto request = kafka::DecodeFields<PassedRequest>(payload);
    if (!request.ok()) return done(request.status());
    if (request->frame.view.size() < kafka::kLengthBytes) {
      return done(absl::InvalidArgumentError("a request without its length"));
    }
    if (absl::Status serving = CheckServing(services); !serving.ok()) {
      return done(std::move(serving));
    }
    const auto client = std::make_shared<const ClientIdentity>(
        ClientIdentity(services.guards, std::string(request->address))
            .WithUser(std::string(request->subject),
                      request->principals
                          ? std::make_shared<const std::vector<std::string>>(*request->principals)
                          : nullptr));
    const auto call =
        std::make_shared<Call>(std::string(request->frame.view), base::MemoryPool::Share(),
                               std::make_shared<PassedCall>(
                                   services, loop, std::string(request->address), std::move(done)),
                               client, loop, services.clock.MonotonicNs());
    if (const absl::Status read = call->ReadHeader(); !read.ok()) {
      return call->Refuse(std::string(base::StdView(read.message())));
    }
    if (!IsPassedOn(call->header().key)) {
      return call->Refuse(
          base::StrCat("requests of API ", call->header().key, " are not forwarded between nodes"));
    }
    Dispatch(services, call);
  });
}

}  // namespace cairn::kafka_rpc
