#include "kafka_rpc/call.h"

#include "base/status_macros.h"
#include "kafka_rpc/served.h"

namespace cairn::kafka_rpc {

absl::Status Call::ReadHeader() {
  body_ = std::string_view(frame_).substr(kafka::kLengthBytes);
  CAIRN_ASSIGN_OR_RETURN(header_, kafka::TakeRequestHeader(body_));
  operation_ = &OperationOf(header_.key);
  return absl::OkStatus();
}

void Call::NoteRefused(std::string_view about, const kafka::Refusal& refusal) const {
  if (!kafka::IsForGood(refusal.code)) return;
  owner_->observer().OnRefused({.api = header_.key,
                                .code = static_cast<int16_t>(refusal.code),
                                .about = about,
                                .why = refusal.why,
                                .client_id = header_.client_id.value_or(""),
                                .peer = client_->address(),
                                .subject = client_->subject()});
}

void Call::Finish(std::vector<env::Slice> answer) {
  auto finish = [self = shared_from_this(), answer = std::move(answer)]() mutable {
    self->answer_ = std::move(answer);
    self->answered_ = true;
    self->Forget();
    self->owner_->OnAnswered(self);
  };
  if (loop_.IsCurrent()) return finish();
  loop_.Relay(std::move(finish));
}

void Call::Refuse(std::string why) {
  if (loop_.IsCurrent()) return owner_->Refuse(why);
  loop_.Post([self = shared_from_this(), why = std::move(why)] { self->owner_->Refuse(why); });
}

void Call::AllowNext() {
  if (!std::exchange(holds_next_, false)) return;
  owner_->OnNextAllowed();
}

}  // namespace cairn::kafka_rpc
