#include "mirror/notes.h"

#include "base/strings.h"

namespace cairn::mirror {
namespace {

constexpr int64_t kRepeatFailureMs = 60'000;
// Bounds the memory. Beyond it, old lines may be logged again.
constexpr size_t kMaxRememberedLines = 100'000;

}  // namespace

void Notes::Once(const std::string& line) {
  const base::MutexLock lock(mutex_);
  if (logged_.size() >= kMaxRememberedLines) logged_.clear();
  if (logged_.insert(line).second) context_.note(line);
}

void Notes::Retrying(const std::string& subject, const absl::Status& error) {
  if (context_.stop().is_set()) return;
  const base::MutexLock lock(mutex_);
  last_failure_ = About(subject, error);
  if (failed_at_ms_.size() >= kMaxRememberedLines) failed_at_ms_.clear();
  const int64_t now_ms = context_.NowMs();
  const auto [entry, is_new] = failed_at_ms_.try_emplace(std::string(error.message()), now_ms);
  if (!is_new && now_ms - entry->second < kRepeatFailureMs) return;
  entry->second = now_ms;
  context_.note(base::StrCat(last_failure_.message(), " (retrying)"));
}

absl::Status Notes::last_failure() const {
  const base::MutexLock lock(mutex_);
  return last_failure_;
}

}  // namespace cairn::mirror
