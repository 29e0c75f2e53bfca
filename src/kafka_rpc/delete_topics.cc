// DeleteTopics: by name, or by the id that a topic of that name had when the client looked.
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "kafka_rpc/handlers.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::DeleteTopicsRequest;
using kafka::DeleteTopicsResponse;
using kafka::ErrorCode;

// One request on its way. Belongs to the call's loop.
class TopicDeletion : public std::enable_shared_from_this<TopicDeletion> {
 public:
  TopicDeletion(const Services& services, CallPtr call, DeleteTopicsRequest request)
      : services_(services), call_(std::move(call)), request_(std::move(request)) {
    for (const std::string_view name : request_.topic_names) {
      response_.topics.push_back({.name = name});
    }
    for (const DeleteTopicsRequest::Topic& topic : request_.topics) {
      response_.topics.push_back({.name = topic.name, .topic_id = topic.topic_id});
    }
  }

  void Start() {
    for (DeleteTopicsResponse::Topic& topic : response_.topics) Delete(topic);
    CountDown();
  }

 private:
  void Delete(DeleteTopicsResponse::Topic& topic) {
    const bool by_id = !topic.name;
    if (by_id && !FindName(topic)) {
      topic.error = Code(ErrorCode::kUnknownTopicId);
      return;
    }
    if (!call_->client().Check(security::Action::kDelete, *topic.name)) {
      topic.error = Code(ErrorCode::kTopicNotPermitted);
      if (by_id) topic.name = std::nullopt;  // which is not theirs to know
      return;
    }
    ++missing_;
    services_.node.DeleteTopic(std::string(*topic.name), [self = shared_from_this(), &topic](
                                                             const absl::Status& deleted) mutable {
      env::Executor& loop = self->call_->loop();
      loop.Post([self = std::move(self), &topic, deleted] {
        topic.error = Code(CodeOf(deleted));
        if (!deleted.ok()) {
          topic.error_text = self->texts_.emplace_back(base::StdView(deleted.message()));
        }
        self->CountDown();
      });
    });
  }

  bool FindName(DeleteTopicsResponse::Topic& topic) {
    const std::string& name =
        texts_.emplace_back(services_.topic_ids.Names()->Find(topic.topic_id));
    if (!name.empty()) topic.name = name;
    return !name.empty();
  }

  void CountDown() {
    if (--missing_ == 0) call_->Answer(response_);
  }

  const Services& services_;
  const CallPtr call_;
  const DeleteTopicsRequest request_;
  DeleteTopicsResponse response_;
  std::deque<std::string> texts_;  // what the response borrows
  size_t missing_ = 1;             // topics; one is Start's
};

}  // namespace

void Handle(const Services& services, const CallPtr& call, kafka::DeleteTopicsRequest request) {
  std::make_shared<TopicDeletion>(services, call, std::move(request))->Start();
}

}  // namespace cairn::kafka_rpc
