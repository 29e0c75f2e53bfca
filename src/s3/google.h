// Google Cloud Storage, through its JSON API. Errors: INVALID_ARGUMENT that names the setting.
#pragma once

#include <memory>

#include "s3/access_token.h"
#include "s3/store_protocol.h"

namespace cairn::s3 {

// Application Default Credentials. Sends no request.
absl::StatusOr<CredentialSource> FindGoogleCredentials(const CloudSettings& settings);

absl::StatusOr<std::unique_ptr<const StoreProtocol>> NewGoogleProtocol(
    const CloudSettings& settings);

}  // namespace cairn::s3
