#include "apps/storage/opened_store.h"

#include <filesystem>
#include <system_error>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {

void AddStoreUrlFlags(CLI::App& command, archive::StoreSettings& store) {
  command
      .add_option("--archive-url", store.url,
                  "Archive location: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX "
                  "or file:///DIR")
      ->envname("CAIRN_ARCHIVE_URL")
      ->type_name("URL")
      ->required();
  AddStoreFlags(command, store);
}

void AddStoreFlags(CLI::App& command, archive::StoreSettings& store) {
  command
      .add_option(
          "--archive-endpoint", store.endpoint,
          "Endpoint of the object store, if it is not the provider's default: https://HOST[:PORT]")
      ->envname("CAIRN_ARCHIVE_ENDPOINT")
      ->type_name("URL");
  command
      .add_option("--archive-region", store.region,
                  "Bucket region (default: AWS_REGION, or us-east-1)")
      ->envname("CAIRN_ARCHIVE_REGION")
      ->type_name("NAME");
  command
      .add_option(
          "--archive-ca-file", store.ca_file,
          "CA certificates for verifying the object store, instead of the system trust store")
      ->envname("CAIRN_ARCHIVE_CA_FILE")
      ->type_name("FILE");
  command
      .add_option("--archive-credentials-file", store.credentials_file,
                  "An AWS credentials file with a [default] profile, a Google credentials file, or "
                  "an Azure connection string")
      ->envname("CAIRN_ARCHIVE_CREDENTIALS_FILE")
      ->type_name("FILE");
  command.add_flag("--insecure", store.insecure,
                   "Allow unencrypted http:// endpoints on other hosts");
}

absl::StatusOr<std::string> StoreUrlOf(const std::string& place) {
  if (place.contains("://")) return place;
  if (!place.contains('/')) {
    return absl::InvalidArgumentError(
        base::StrCat("'", place,
                     "' is not a valid backup location; expected s3://BUCKET/PREFIX or a path "
                     "containing a slash, such as ./",
                     place));
  }
  std::error_code error;
  const std::filesystem::path path = std::filesystem::absolute(place, error);
  if (error) return absl::InvalidArgumentError(base::StrCat(place, ": ", error.message()));
  return "file://" + path.lexically_normal().string();
}

absl::Status OpenedStore::Open(const archive::StoreSettings& settings) {
  CAIRN_ASSIGN_OR_RETURN(store_, archive::OpenStore(settings, {.executor = &loop_,
                                                               .fs = fs_.get(),
                                                               .clock = &env::SystemClock(),
                                                               .random = &env::SystemRandom()}));
  return absl::OkStatus();
}

}  // namespace cairn::apps
