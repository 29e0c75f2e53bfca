// JsonPatterns: the compiled regular expressions of JSON Schemas. Thread-safe.
#pragma once

#include <re2/re2.h>

#include <map>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "schemas/formats/parsed_schema.h"

namespace cairn::schemas {

class JsonPatterns {
 public:
  // nullopt: RE2 does not support the pattern, or the budget is spent. `pattern` is a part of a
  // schema that outlives this object.
  std::optional<bool> Matches(const std::string& pattern, const std::string& text, Budget& budget) {
    constexpr size_t kCompilationSteps = 2'000;
    constexpr size_t kBytesPerStep = 64;
    constexpr int64_t kPatternBytes = 128 << 10;
    const base::MutexLock lock(mutex_);
    if (!budget.Spend(compiled_.contains(&pattern) ? 1 : kCompilationSteps).ok())
      return std::nullopt;
    RE2::Options options(RE2::Quiet);
    options.set_max_mem(kPatternBytes);
    const RE2& expression = compiled_.try_emplace(&pattern, pattern, options).first->second;
    if (!expression.ok() ||
        !budget.Spend(static_cast<size_t>(expression.ProgramSize()) * text.size() / kBytesPerStep)
             .ok())
      return std::nullopt;
    return RE2::PartialMatch(text, expression);
  }

 private:
  base::Mutex mutex_;
  std::map<const std::string*, RE2> compiled_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::schemas
