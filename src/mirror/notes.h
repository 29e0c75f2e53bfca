// Notes: the log of a long-running command, without a line for every retry. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "base/mutex.h"
#include "mirror/context.h"

namespace cairn::mirror {

class Notes {
 public:
  explicit Notes(const Context& context) : context_(context) {}

  void Always(const std::string& line) const { context_.note(line); }
  // Drops a line that was logged before.
  void Once(const std::string& line);
  // Logs a failure that will be retried, unless any subject has had the same one within a minute.
  void Retrying(const std::string& subject, const absl::Status& error);
  // The last failure that Retrying was given; OK if none.
  absl::Status last_failure() const;

 private:
  const Context& context_;
  mutable base::Mutex mutex_;
  std::set<std::string> logged_ CAIRN_GUARDED_BY(mutex_);
  std::map<std::string, int64_t> failed_at_ms_ CAIRN_GUARDED_BY(mutex_);  // by message
  absl::Status last_failure_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::mirror
