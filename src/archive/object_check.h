// CheckObject: verifies a whole object, including its summary and index.
#pragma once

#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "archive/object_tail.h"
#include "log/entry.h"

namespace cairn::archive {

// Calls `visit` for each entry after verifying its checksums. The body is valid during the call.
// Errors: DATA_LOSS with the position of the first fault; UNIMPLEMENTED as TailBytes.
absl::StatusOr<ObjectTail> CheckObject(
    std::string_view object,
    absl::FunctionRef<void(const log::EntryHeader&, std::string_view body)> visit =
        [](const log::EntryHeader&, std::string_view) {});

}  // namespace cairn::archive
