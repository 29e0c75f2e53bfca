// absl::Status and absl::StatusOr, in which the library reports errors.
#pragma once

// Abseil includes <ciso646>, whose #warning would stop an application's build with -Werror.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wcpp"
#include "absl/status/status.h"    // IWYU pragma: export
#include "absl/status/statusor.h"  // IWYU pragma: export
#pragma GCC diagnostic pop
