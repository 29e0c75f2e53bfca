// Reply: the response to a request whose parts finish at different times, on different threads.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/gather.h"
#include "base/mutex.h"
#include "base/strings.h"
#include "kafka/error_code.h"
#include "kafka_rpc/call.h"
#include "kafka_rpc/refusals.h"

namespace cairn::kafka_rpc {

inline int16_t Code(kafka::ErrorCode code) { return static_cast<int16_t>(code); }

// A response under construction, and the values that it borrows.
template <typename Response>
class Draft {
 public:
  explicit Draft(std::shared_ptr<Call> of) : call(std::move(of)) {}

  // Returns a copy that lives as long as the response. Thread-safe.
  template <typename Value>
  const Value& Keep(Value value) {
    const auto copy = std::make_shared<const Value>(std::move(value));
    const base::MutexLock lock(mutex_);
    kept_.push_back(copy);
    return *copy;
  }

  // Sets the error of a row that has a name, and logs it.
  template <typename Row>
  void Refuse(Row& row, kafka::Refusal refusal) {
    Refuse(row, row.name, std::move(refusal));
  }
  template <typename Row>
  void Refuse(Row& row, std::string_view about, kafka::Refusal refusal) {
    call->NoteRefused(about, refusal);
    row.error = Code(refusal.code);
    row.error_text = Keep(std::move(refusal.why));
  }
  // The same for the outcome of a change to a topic.
  template <typename Row>
  void Refuse(Row& row, const absl::Status& why) {
    Refuse(row, RefusalOfChange(why, kafka::ErrorCode::kTopicNotPermitted));
  }

  const std::shared_ptr<Call> call;
  Response response;

 private:
  base::Mutex mutex_;
  std::vector<std::shared_ptr<const void>> kept_ CAIRN_GUARDED_BY(mutex_);
};

// Answers the call when it is destroyed and its last part has finished. Create all rows before the
// first Part, so that each part can keep a reference to its own row.
template <typename Response>
class Reply : public base::Gather<Draft<Response>> {
 public:
  // `finish` completes the response before it is sent.
  explicit Reply(std::shared_ptr<Call> call, void (*finish)(Draft<Response>&) = nullptr)
      : base::Gather<Draft<Response>>(
            [finish](Draft<Response>&& draft) {
              if (finish != nullptr) finish(draft);
              draft.call->Answer(draft.response);
            },
            std::move(call)) {}
};

}  // namespace cairn::kafka_rpc
