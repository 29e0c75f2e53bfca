// Which store an archive is in, as a URL and some settings say.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "env/object_store.h"
#include "env/random.h"
#include "s3/aws_environment.h"

namespace cairn::archive {

struct StoreSettings {
  std::string url;  // s3://BUCKET/PREFIX or file:///DIR
  // Where these three are empty, the AWS variables and profile apply.
  std::string endpoint;  // of another store than Amazon's: https://HOST[:PORT]
  std::string region;
  std::string credentials_file;
  std::string ca_file;    // "": the system's authorities
  bool insecure = false;  // http:// beyond loopback
  // How long a request is tried again when the store does not answer; 0: as S3Store has it.
  int64_t patience_ms = 0;
};

// All of it outlives the store.
struct StoreDependencies {
  env::Executor* executor;  // where answers are told
  env::FileSystem* fs;
  env::Clock* clock;
  env::Random* random;
  // As of s3::S3Store; a directory has no clock of its own.
  std::function<void(int64_t ahead_ms, int64_t uncertainty_ms)> on_clock = {};
  s3::Variables variables = s3::ProcessVariable;
};

// Asks nothing of the store yet. Errors: INVALID_ARGUMENT naming the setting.
absl::StatusOr<std::unique_ptr<env::ObjectStore>> OpenStore(const StoreSettings& settings,
                                                            const StoreDependencies& dependencies);

}  // namespace cairn::archive
