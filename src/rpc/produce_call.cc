#include "rpc/produce_call.h"

#include <memory>
#include <utility>

#include "rpc/append_call.h"
#include "rpc/message_codec.h"
#include "rpc/produce_codec.h"
#include "rpc/produce_partition.h"

namespace cairn::rpc {
namespace {

// Deletes itself in OnDone, which cannot come before the append's answer.
class ProduceCall final : public CallEvents {
 public:
  ProduceCall(const ServiceContext& context, ServerCall& call)
      : context_(context), call_(call), report_(context, call) {
    call.TellTo(*this);
  }

  void Start(std::string_view bytes) {
    logapi::v1::ProduceRequest request;
    if (absl::Status parsed = ParseMessage(bytes, request); !parsed.ok()) {
      return End(std::move(parsed));
    }
    Append(request);
  }

  void OnMessage(std::string_view /*message*/) override {}
  void OnNoMessage(const absl::Status& /*why*/) override {}
  void OnWritten(bool /*ok*/) override {}
  void OnCancel() override {}  // what was begun is carried out
  void OnDone() override {
    report_.Done(status_, 1, status_.ok() ? 1 : 0);
    delete this;
  }

 private:
  void Append(logapi::v1::ProduceRequest& request) {
    const std::string_view topic = TopicName(request.topic());
    report_.SetPartition(topic, request.partition());
    if (absl::Status may = report_.Check(operations::kProduce, {request.topic()}); !may.ok()) {
      return End(std::move(may));
    }
    const absl::StatusOr<PartitionId> id = PartitionOf(context_, request);
    if (!id.ok()) return End(id.status());
    partition_id_ = *id;
    if (id->value() != request.partition()) report_.SetPartition(topic, id->value());
    auto found = context_.broker.FindPartition(topic, partition_id_);
    if (!found.ok()) return End(found.status());
    partition_ = *std::move(found);
    if (absl::Status may = AuthorizeAppend(context_.node, report_, AppendOf(request)); !may.ok()) {
      return End(std::move(may));
    }
    if (operations::IsReadyToAppend(context_.node)) return Store(request);
    DeferAppend(context_, [this, deferred = std::move(request)](absl::Status ready) mutable {
      ready.ok() ? Store(deferred) : End(std::move(ready));
    });
  }

  void Store(logapi::v1::ProduceRequest& request) {
    auto input = ReadProduceRequest(request, context_.clock.WallMs());
    if (!input.ok()) return End(input.status());
    if (report_.span().sampled()) {
      report_.SetRecords(input->batch.record_count);
      input->batch.trace = report_.span().context;
    }
    input->batch.sender = report_.pool_user();
    partition_->Produce(std::move(input->batch), input->expected_offset,
                        [this](absl::StatusOr<broker::ProduceResult> result) {
                          if (!result.ok()) return End(result.status());
                          logapi::v1::ProduceResponse response;
                          WriteProduceResponse(*result, partition_id_, response);
                          call_.Answer(ToMessage(response));
                        });
  }

  void End(absl::Status status) {
    status_ = std::move(status);
    call_.Finish(status_);
  }

  const ServiceContext& context_;
  ServerCall& call_;
  CallReport report_;
  std::shared_ptr<broker::Partition> partition_;  // until it has answered
  PartitionId partition_id_;
  absl::Status status_;
};

}  // namespace

void StartProduce(const ServiceContext& context, ServerCall& call, std::string_view request) {
  (new ProduceCall(context, call))->Start(request);
}

}  // namespace cairn::rpc
