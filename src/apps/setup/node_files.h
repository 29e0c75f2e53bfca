// Derives the files of each node from the password and the CAs of a cluster's directory. Files and
// settings that the operator has replaced with others stay as they are. Blocking.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "apps/output/command_result.h"
#include "apps/setup/authorities.h"
#include "apps/setup/cluster_directory.h"

namespace cairn::apps {

// Also updates certs/ca.pem, and gives a node whose certificate is revoked a new one. What the
// operator's own files or settings prevent is added to `result`.
absl::Status UpdateNodeFiles(ClusterDirectory& directory, CommandResult& result);

// Whether the node uses the certificate that the directory has under its name.
absl::StatusOr<bool> UsesOwnCertificate(const ClusterDirectory& directory,
                                        const Authorities& authorities, const DefinedNode& node);

}  // namespace cairn::apps
