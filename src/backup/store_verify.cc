#include "backup/store_verify.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "archive/chain_base.h"
#include "archive/chain_end.h"
#include "archive/chain_start.h"
#include "archive/end_note.h"
#include "archive/object_check.h"
#include "archive/object_names.h"
#include "archive/tree_owner.h"
#include "backup/object_sequence.h"
#include "backup/snapshot_objects.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/chain_cut.h"
#include "env/waiting.h"

namespace cairn::backup {
namespace {

constexpr std::string_view kOwnerName = "/cluster.json";

std::string FolderOfObject(const std::string& name) { return name.substr(0, name.rfind('/') + 1); }

bool IsOfTopic(const std::string& name, const std::string& topic) {
  const auto place = archive::ParseChainPlace(name);
  return topic.empty() || (place && place->topic == topic);
}

// One run over a listing. A running cluster deletes objects meanwhile, so an absence counts only
// after the start marker has been read again.
class StoreVerification {
 public:
  StoreVerification(env::ObjectStore& store, std::string topic, bool deep)
      : store_(store), topic_(std::move(topic)), deep_(deep) {}

  absl::StatusOr<archive::ChainVerifier> Run(const std::vector<env::ObjectInfo>& objects) && {
    for (const env::ObjectInfo& object : objects) Classify(object);
    CAIRN_RETURN_IF_ERROR(VerifyChains());
    for (const auto& [chain, marker] : highest_markers_) {
      CAIRN_RETURN_IF_ERROR(VerifyMarker(marker));
    }
    CAIRN_RETURN_IF_ERROR(VerifyEnds());
    return std::move(verifier_);
  }

 private:
  using Tails = std::vector<absl::StatusOr<archive::ObjectTail>>;

  void Classify(const env::ObjectInfo& object) {
    const std::string& name = object.name;
    if (const auto marker = archive::ParseStartMarker(name)) {
      verifier_.TakeStart(*marker);
      if (IsOfTopic(marker->chain_folder, topic_)) highest_markers_[marker->chain_folder] = object;
    }
    if (const std::string chain = archive::ChainOfBaseList(name);
        !chain.empty() && IsOfTopic(chain, topic_)) {
      base_lists_.insert(name);
      VerifyBase(name);
    }
    if (const std::string noted =
            archive::MovedName(name, archive::kEndsFolder, archive::kChainsFolder);
        !noted.empty())
      noted_chains_.insert(noted.substr(0, noted.rfind('/') + 1));
    if (name.ends_with(kOwnerName)) TakeOwner(name);
    const bool is_snapshot = (topic_.empty() && ParseSnapshotName(name)) || IsSchemasObject(name);
    if (deep_ && is_snapshot) VerifySnapshot(name);
    // The cluster has a few other objects beside the chains.
    if (name.contains(archive::kChainsFolder) && IsOfTopic(name, topic_))
      in_chains_.push_back(object);
  }

  // Finds out whether the folder of a cluster is a backup.
  void TakeOwner(const std::string& name) {
    const auto cluster = base::Uuid::Parse(name.substr(0, name.size() - kOwnerName.size()));
    if (!cluster.ok()) return;  // a foreign file
    const auto owner = env::Await<absl::StatusOr<base::Uuid>>([&](auto done) {
      archive::ReadTree(store_, *cluster, archive::TreeOwner::kBackup, std::move(done));
    });
    if (owner.ok()) return verifier_.TakeBackup(*cluster);
    if (!absl::IsFailedPrecondition(owner.status())) verifier_.NoteError(name, owner.status());
  }

  // Reads the list of a base and its parts.
  void VerifyBase(const std::string& list) {
    const auto text = env::GetObject(store_, list);
    if (absl::IsNotFound(text.status())) return;  // a later base has replaced it
    const auto base = text.ok() ? archive::DecodeBase(*text) : text.status();
    const absl::Status whole =
        base.ok() ? CheckBase(store_, archive::ChainOfBaseList(list), *base, deep_) : base.status();
    // The list of a replaced base is deleted before its parts.
    if (whole.ok() || absl::IsNotFound(env::GetObject(store_, list).status())) return;
    verifier_.NoteError(list, whole);
  }

  void VerifySnapshot(const std::string& name) {
    const auto text = env::GetObject(store_, name);
    if (absl::IsNotFound(text.status())) return;  // it has expired
    const absl::Status sealed = text.ok() ? CheckSnapshotSeal(*text) : text.status();
    if (!sealed.ok()) verifier_.NoteError(name, sealed);
  }

  absl::Status VerifyChains() {
    ObjectSequence sequence(store_, in_chains_,
                            deep_ ? ObjectSequence::Extent::kWhole : ObjectSequence::Extent::kTail);
    for (std::span<const env::ObjectInfo> rest = in_chains_; !rest.empty();) {
      const std::string folder = FolderOfObject(rest.front().name);
      Tails tails;
      while (tails.size() < rest.size() && FolderOfObject(rest[tails.size()].name) == folder) {
        auto& tail = tails.emplace_back(sequence.NextTail());
        if (tail.ok()) *tail = {.index = {}, .producers = {}, .summary = std::move(tail->summary)};
      }
      CAIRN_RETURN_IF_ERROR(VerifyChain(folder, rest.first(tails.size()), tails));
      rest = rest.subspan(tails.size());
    }
    return absl::OkStatus();
  }

  absl::Status VerifyChain(const std::string& folder, std::span<const env::ObjectInfo> objects,
                           const Tails& tails) {
    listed_chains_.insert(folder);
    if (LacksObjects(folder, tails)) {
      CAIRN_ASSIGN_OR_RETURN(const std::optional<Offset> start, ReadMarker(folder));
      if (start) verifier_.TakeStart({folder, *start});
    }

    const auto oldest = archive::ParseObjectName(folder, objects.front().name);
    if (!verifier_.LatestStart(folder) && oldest > Offset()) VerifyOwner(folder);

    const Offset start = verifier_.LatestStart(folder).value_or(Offset());
    for (size_t i = 0; i < objects.size(); ++i) {
      const auto first = archive::ParseObjectName(folder, objects[i].name);
      const bool has_expired = absl::IsNotFound(tails[i].status()) && first && *first < start;
      if (!has_expired) verifier_.Take(objects[i], tails[i]);
    }
    if (oldest && tails.front().ok() && tails.front()->summary.is_link())
      VerifyOrigin(folder, tails.front()->summary.end.offset);
    return absl::OkStatus();
  }

  // A folder without objects and markers is in no listing, so only its link shows the loss.
  void VerifyOrigin(const std::string& folder, Offset link_end) {
    const auto head = env::Await<absl::StatusOr<archive::ListedChain>>(
        [&](auto done) { archive::ListChainHead(store_, folder, std::move(done)); });
    const auto start = head.ok() ? broker::ReadChainStart(store_, *head) : head.status();
    if (absl::IsNotFound(start.status())) return;  // retention has just deleted the link
    if (!start.ok()) return verifier_.NoteError(folder, start.status());
    if (start->lost_until >= link_end) verifier_.TakeLostOrigin(start->offset, link_end);
  }

  // Early releases wrote no markers. A lifecycle rule deletes them, but also the cluster's file.
  void VerifyOwner(const std::string& folder) {
    const std::string name = base::StrCat(folder.substr(0, folder.find('/')), kOwnerName);
    const absl::Status read = env::GetObject(store_, name).status();
    if (absl::IsNotFound(read)) {
      verifier_.Find(folder, base::StrCat("its first objects, its start marker and ", name,
                                          " are missing; look for a lifecycle rule"));
    } else if (!read.ok()) {
      verifier_.NoteError(name, read);
    }
  }

  bool LacksObjects(const std::string& folder, const Tails& tails) const {
    std::optional<Offset> end = verifier_.LatestStart(folder);
    for (const auto& tail : tails) {
      if (!tail.ok() || (end && tail->summary.first_offset > *end)) return true;
      end = tail->summary.end.offset;
    }
    return false;
  }

  absl::Status VerifyEnds() {
    for (const archive::VerifiedChain& chain : std::vector(verifier_.chains())) {
      const std::string& folder = chain.place.folder;
      if (chain.objects == 0 || !noted_chains_.contains(folder)) continue;
      CAIRN_ASSIGN_OR_RETURN(const std::optional<Offset> lost,
                             ReadLostEnd(store_, folder, chain.end));
      if (!lost) continue;
      verifier_.Find(folder, base::StrCat("the newest objects are missing, from offset ",
                                          chain.end.value(), " to ", lost->value() - 1));
    }
    return absl::OkStatus();
  }

  // A marker promises a base, or at least the chain's last object.
  absl::Status VerifyMarker(const env::ObjectInfo& object) {
    const archive::StartMarker marker = *archive::ParseStartMarker(object.name);
    const bool follows_base = object.size_bytes > 0;
    const std::string promised = follows_base
                                     ? archive::BaseListName(marker.chain_folder, marker.start)
                                     : marker.chain_folder;
    if (base_lists_.contains(promised) || listed_chains_.contains(promised))
      return absl::OkStatus();

    CAIRN_ASSIGN_OR_RETURN(const auto present, env::ListObjects(store_, promised, ""));
    if (follows_base ? std::ranges::contains(present, promised, &env::ObjectInfo::name)
                     : !present.empty()) {
      return absl::OkStatus();
    }
    CAIRN_ASSIGN_OR_RETURN(const std::optional<Offset> start, ReadMarker(marker.chain_folder));
    if (start != marker.start) return absl::OkStatus();

    if (follows_base) {
      verifier_.Find(promised, "this base is missing, and the records it held are lost");
    } else {
      verifier_.TakeEmptyChain(marker);
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::optional<Offset>> ReadMarker(const std::string& folder) {
    if (!archive::ParseChainPlace(folder)) return std::nullopt;
    return env::Await<absl::StatusOr<std::optional<Offset>>>(
        [&](auto done) { archive::FindStart(store_, folder, std::move(done)); });
  }

  env::ObjectStore& store_;
  const std::string topic_;
  const bool deep_;
  archive::ChainVerifier verifier_;
  std::vector<env::ObjectInfo> in_chains_;
  std::set<std::string> listed_chains_;
  std::set<std::string> noted_chains_;  // those with an end note
  std::set<std::string> base_lists_;
  std::map<std::string, env::ObjectInfo> highest_markers_;  // by chain
};

}  // namespace

absl::StatusOr<std::optional<Offset>> ReadLostEnd(env::ObjectStore& store,
                                                  const std::string& chain_folder, Offset end) {
  return env::Await<absl::StatusOr<std::optional<Offset>>>(
      [&](auto done) { archive::FindLostEnd(store, chain_folder, end, std::move(done)); });
}

absl::Status CheckBase(env::ObjectStore& store, const std::string& chain_folder,
                       const archive::ChainBase& base, bool deep) {
  for (size_t i = 0; i < base.parts.size(); ++i) {
    const env::ObjectInfo part = base.InfoOf(chain_folder, base.parts[i]);
    const auto tail = ReadObject(store, part, deep);
    if (absl::IsNotFound(tail.status()) || absl::IsDataLoss(tail.status())) {
      return absl::DataLossError(
          base::StrCat("its part ", part.name, ": ", base::StdView(tail.status().message())));
    }
    CAIRN_RETURN_IF_ERROR(tail.status());
    const Offset end = i + 1 < base.parts.size() ? base.parts[i + 1].first : base.end;
    if (tail->summary.first_offset != base.parts[i].first || tail->summary.end.offset != end) {
      return absl::DataLossError(base::StrCat("its part ", part.name, " holds other offsets"));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<archive::ObjectTail> ReadObject(env::ObjectStore& store,
                                               const env::ObjectInfo& object, bool deep) {
  if (!deep) {
    return env::Await<absl::StatusOr<archive::ObjectTail>>(
        [&](auto done) { archive::ReadTail(store, object, std::move(done)); });
  }
  CAIRN_ASSIGN_OR_RETURN(const std::string content, env::GetObject(store, object.name));
  return archive::CheckObject(content);
}

absl::StatusOr<archive::ChainVerifier> VerifyStore(env::ObjectStore& store,
                                                   const std::string& prefix,
                                                   const std::string& topic, bool deep) {
  CAIRN_ASSIGN_OR_RETURN(const auto objects, env::ListObjects(store, prefix, ""));
  return VerifyObjects(store, objects, topic, deep);
}

absl::StatusOr<archive::ChainVerifier> VerifyObjects(env::ObjectStore& store,
                                                     const std::vector<env::ObjectInfo>& objects,
                                                     const std::string& topic, bool deep) {
  return StoreVerification(store, topic, deep).Run(objects);
}

}  // namespace cairn::backup
