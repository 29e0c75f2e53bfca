#include "archive/chain_verifier.h"

#include <algorithm>

#include "base/strings.h"

namespace cairn::archive {

void ChainVerifier::Find(const std::string& name, std::string_view what) {
  findings_.push_back(base::StrCat(name, ": ", what));
}

void ChainVerifier::NoteError(const std::string& name, const absl::Status& error) {
  const bool is_proof =
      absl::IsDataLoss(error) || absl::IsNotFound(error) || absl::IsOutOfRange(error);
  (is_proof ? findings_ : unchecked_).push_back(base::StrCat(name, ": ", error.message()));
}

void ChainVerifier::TakeEmptyChain(const StartMarker& marker) {
  chains_.push_back({.place = *ParseChainPlace(marker.chain_folder),
                     .first = marker.start,
                     .missing_from = marker.start,
                     .end = marker.start});
  Find(marker.chain_folder, base::StrCat("all records from offset ", marker.start.value(),
                                         " on are missing, and retention did not remove them"));
}

void ChainVerifier::TakeLostOrigin(Offset from, Offset end) {
  VerifiedChain& chain = chains_.back();
  chain.missing_from = from;
  chain.first = end;
  Find(chain.place.folder, base::StrCat("the restored records from offset ", from.value(), " to ",
                                        end.value() - 1, " are missing with their folder"));
}

void ChainVerifier::TakeStart(const StartMarker& marker) {
  Offset& start = starts_[marker.chain_folder];
  start = std::max(start, marker.start);
}

std::optional<Offset> ChainVerifier::LatestStart(const std::string& chain_folder) const {
  if (const auto noted = starts_.find(chain_folder); noted != starts_.end()) return noted->second;
  if (backups_.contains(chain_folder.substr(0, chain_folder.find('/')))) return Offset(0);
  return std::nullopt;
}

void ChainVerifier::Take(const env::ObjectInfo& object, const absl::StatusOr<ObjectTail>& tail) {
  const auto place = ParseChainPlace(object.name);
  const auto first = place ? ParseObjectName(place->folder, object.name) : std::nullopt;
  if (!first) return Find(object.name, "is not an archive object");
  if (chains_.empty() || chains_.back().place != *place) {
    chains_.push_back({.place = *place, .first = *first});
    end_ = {.offset = *first};  // retention may have removed what was before
    unread_ = false;
    if (const auto latest = LatestStart(place->folder); latest && *first > *latest) {
      chains_.back().missing_from = latest;
      Find(object.name, base::StrCat("the records from offset ", latest->value(),
                                     " on are missing, and retention did not remove them"));
    }
  }
  VerifiedChain& chain = chains_.back();
  const bool continues = !unread_ && *first == end_.offset;
  // An unfinished deletion leaves gaps before the start marker.
  const bool follows_expired =
      *first > end_.offset && *first <= LatestStart(place->folder).value_or(Offset());
  // The end of an unreadable object is unknown.
  if (unread_ || follows_expired) {
    end_.offset = *first;
  } else if (*first > end_.offset) {
    Find(object.name, base::StrCat("records from offset ", end_.offset.value(), " on are missing"));
  } else if (*first < end_.offset) {
    Find(object.name, base::StrCat("the object before it ends at offset ", end_.offset.value()));
  }
  ++chain.objects;
  chain.bytes += object.size_bytes;
  if (!tail.ok()) {
    unread_ = true;
    return NoteError(object.name, tail.status());
  }
  unread_ = false;
  const ObjectSummary& summary = tail->summary;
  if (summary.first_offset != *first || summary.chain.topic != place->topic ||
      summary.chain.partition != place->partition ||
      !place->folder.starts_with(summary.chain.cluster.ToString())) {
    Find(object.name, base::StrCat("holds offset ", summary.first_offset.value(), " of ",
                                   summary.chain.topic, " ", summary.chain.partition.value()));
  } else if (continues &&
             std::pair(summary.end.term, summary.first_index) < std::pair(end_.term, end_.index)) {
    // In a later term, indexes go back after an accepted loss.
    Find(object.name, "its entries are older than those before it");
  }
  chain.records += summary.records;
  if (summary.is_skip()) chain.skipped += summary.end.offset - summary.first_offset;
  end_ = summary.end;
  chain.end = end_.offset;
}

}  // namespace cairn::archive
