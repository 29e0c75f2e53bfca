#include "archive/chain_start.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "archive/object_names.h"
#include "base/strings.h"
#include "env/list_all.h"

namespace cairn::archive {

std::string StartFolder(std::string_view chain_folder) {
  return MovedName(chain_folder, kChainsFolder, kStartsFolder);
}

std::optional<StartMarker> ParseStartMarker(std::string_view name) {
  const std::string object = MovedName(name, kStartsFolder, kChainsFolder);
  const auto place = ParseChainPlace(object);
  if (!place) return std::nullopt;
  const auto start = ParseObjectName(place->folder, object);
  if (!start) return std::nullopt;
  return StartMarker{.chain_folder = place->folder, .start = *start};
}

void FindStart(env::ObjectStore& store, const std::string& chain_folder, StartDone done) {
  const std::string folder = StartFolder(chain_folder);
  const auto start = std::make_shared<std::optional<Offset>>();
  env::ListAll(
      store, folder, "",
      [folder, start](const env::ObjectInfo& object) {
        *start = std::max(*start, ParseObjectName(folder, object.name));
        return true;
      },
      [start, then = std::move(done)](const absl::Status& listed) mutable {
        listed.ok() ? then(*start) : then(listed);
      });
}

void PutStartMarker(env::ObjectStore& store, const std::string& chain_folder, Offset start,
                    absl::AnyInvocable<void(absl::Status)> done, std::string_view text) {
  std::vector<env::Slice> content;
  if (!text.empty()) content.emplace_back(std::string(text));
  store.Put(ObjectName(StartFolder(chain_folder), start), std::move(content), env::PutMode::kCreate,
            [done = std::move(done)](const absl::StatusOr<env::PutResult>& put) mutable {
              done(absl::IsAlreadyExists(put.status()) ? absl::OkStatus() : put.status());
            });
}

void DeleteStartMarker(env::ObjectStore& store, const std::string& chain_folder, Offset start) {
  // A failure is harmless, because only the highest marker applies.
  store.Delete(ObjectName(StartFolder(chain_folder), start), [](const absl::Status& /*status*/) {});
}

}  // namespace cairn::archive
