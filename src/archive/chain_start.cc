#include "archive/chain_start.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "archive/concurrent_requests.h"
#include "archive/object_names.h"
#include "base/strings.h"
#include "env/list_all.h"

namespace cairn::archive {
namespace {

struct FoundMarker {
  std::optional<Offset> start;  // absent: the folder has no marker
  bool follows_base = false;
};

void FindHighestMarker(env::ObjectStore& store, const std::string& chain_folder,
                       env::ObjectStore::Done<FoundMarker> done) {
  const std::string folder = StartFolder(chain_folder);
  const auto highest = std::make_shared<FoundMarker>();
  env::ListAll(
      store, folder, "",
      [folder, highest](const env::ObjectInfo& object) {
        const std::optional<Offset> start = ParseObjectName(folder, object.name);
        if (start > highest->start) *highest = {start, object.size_bytes > 0};
        return true;
      },
      [highest, then = std::move(done)](const absl::Status& listed) mutable {
        listed.ok() ? then(*highest) : then(listed);
      });
}

// `first` is the offset of the first object, or kNoEnd.
ChainStart CombineMarkers(const std::vector<ListedChain::Part>& parts,
                          const std::vector<FoundMarker>& markers, Offset first) {
  ChainStart start;
  if (parts.empty()) return start;
  for (size_t i = 0; i < parts.size(); ++i) {
    const Offset marked = std::min(markers[i].start.value_or(Offset()), parts[i].end);
    start.offset = std::max({start.offset, marked, parts[i].begin});
  }

  // The last parts hold the oldest records.
  size_t holder = parts.size() - 1;
  while (holder > 0 && parts[holder].end <= start.offset) --holder;
  start.is_marked = markers[holder].start.has_value();
  start.follows_base = markers[holder].follows_base && start.offset > Offset();

  // A restored partition needs no object after its link.
  if (first == ListedChain::kNoEnd && parts.size() > 1) first = parts[1].end;
  if (first <= start.offset) return start;
  // Retention moves the marker of a restored partition before it empties the linked folder.
  const bool is_origin_empty = holder > 0 && first >= parts[holder].end;
  if (start.is_marked || is_origin_empty) {
    start.lost_until = first;
  } else if (first != ListedChain::kNoEnd) {
    start.offset = first;
  }
  return start;
}

}  // namespace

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
  FindHighestMarker(store, chain_folder,
                    [then = std::move(done)](const absl::StatusOr<FoundMarker>& marker) mutable {
                      marker.ok() ? then(marker->start) : then(marker.status());
                    });
}

void FindChainStart(env::ObjectStore& store, const ListedChain& chain, ChainStartDone done) {
  const Offset first = chain.objects.empty() ? ListedChain::kNoEnd : chain.objects.front().first;
  const auto markers = std::make_shared<std::vector<FoundMarker>>(chain.parts.size());
  const auto find = [&store, markers, parts = chain.parts](size_t i, RequestDone found) {
    FindHighestMarker(
        store, parts[i].folder,
        [markers, i, then = std::move(found)](const absl::StatusOr<FoundMarker>& marker) mutable {
          if (marker.ok()) (*markers)[i] = *marker;
          then(marker.status());
        });
  };
  RequestEach(chain.parts.size(), find,
              [markers, first, parts = chain.parts,
               then = std::move(done)](const absl::Status& status) mutable {
                status.ok() ? then(CombineMarkers(parts, *markers, first)) : then(status);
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
