#include "archive/chain_start.h"

#include <memory>
#include <utility>
#include <vector>

#include "archive/object_names.h"
#include "base/strings.h"

namespace cairn::archive {
namespace {

class StartSearch : public std::enable_shared_from_this<StartSearch> {
 public:
  StartSearch(env::ObjectStore& store, std::string folder, StartDone done)
      : store_(store), folder_(std::move(folder)), done_(std::move(done)) {}

  void List(std::string after) {
    store_.List(
        folder_, std::move(after), env::kMaxListedObjects,
        [self = shared_from_this()](const absl::StatusOr<std::vector<env::ObjectInfo>>& listed) {
          if (!listed.ok()) return self->done_(listed.status());
          for (const env::ObjectInfo& object : *listed) {
            self->start_ = std::max(self->start_, ParseObjectName(self->folder_, object.name));
          }
          if (listed->size() >= env::kMaxListedObjects) return self->List(listed->back().name);
          self->done_(self->start_);
        });
  }

 private:
  env::ObjectStore& store_;
  const std::string folder_;
  StartDone done_;
  std::optional<Offset> start_;
};

}  // namespace

std::string StartFolder(std::string_view chain_folder) {
  return MovedName(chain_folder, kChainsFolder, kStartsFolder);
}

std::optional<StartNote> ParseStartNote(std::string_view name) {
  const std::string object = MovedName(name, kStartsFolder, kChainsFolder);
  const auto place = ParseChainPlace(object);
  if (!place) return std::nullopt;
  const auto start = ParseObjectName(place->folder, object);
  if (!start) return std::nullopt;
  return StartNote{.chain_folder = place->folder, .start = *start};
}

void FindStart(env::ObjectStore& store, const std::string& chain_folder, StartDone done) {
  std::make_shared<StartSearch>(store, StartFolder(chain_folder), std::move(done))->List("");
}

void NoteStart(env::ObjectStore& store, const std::string& chain_folder, Offset start,
               absl::AnyInvocable<void(absl::Status)> done, std::string_view text) {
  std::vector<env::Slice> content;
  if (!text.empty()) content.emplace_back(std::string(text));
  store.Put(ObjectName(StartFolder(chain_folder), start), std::move(content), env::PutMode::kCreate,
            [done = std::move(done)](const absl::StatusOr<env::PutResult>& put) mutable {
              done(absl::IsAlreadyExists(put.status()) ? absl::OkStatus() : put.status());
            });
}

void DropStartNote(env::ObjectStore& store, const std::string& chain_folder, Offset start) {
  // A note that stays does no harm: the highest note counts.
  store.Delete(ObjectName(StartFolder(chain_folder), start), [](const absl::Status& /*status*/) {});
}

}  // namespace cairn::archive
