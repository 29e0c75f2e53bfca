// ConsoleLog: log lines and one progress line that share stderr. Thread-safe.
#pragma once

#include <functional>
#include <iostream>
#include <optional>
#include <string>

#include "apps/report.h"
#include "base/mutex.h"

namespace cairn::apps {

class ConsoleLog {
 public:
  ConsoleLog() { progress_.emplace(); }

  void Line(const std::string& line) {
    const base::MutexLock lock(mutex_);
    progress_.emplace();  // wipes the progress line
    std::cerr << OneLine(line) + "\n";
  }
  // Calls `text` only on a terminal, a few times a second. `text` may log.
  void ShowProgress(const std::function<std::string()>& text) {
    if (const base::MutexLock lock(mutex_); !progress_->due()) return;
    const std::string line = text();
    const base::MutexLock lock(mutex_);
    progress_->Show(line);
  }
  void EndProgress() {
    const base::MutexLock lock(mutex_);
    progress_.emplace();
  }

 private:
  base::Mutex mutex_;
  std::optional<Progress> progress_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::apps
