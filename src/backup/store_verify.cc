#include "backup/store_verify.h"

#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "archive/chain_base.h"
#include "archive/chain_end.h"
#include "archive/chain_start.h"
#include "archive/object_check.h"
#include "archive/tree_owner.h"
#include "backup/object_sequence.h"
#include "backup/snapshot_objects.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/waiting.h"

namespace cairn::backup {
namespace {

constexpr std::string_view kOwnerName = "/cluster.json";

// Whether the folder of a cluster is a backup.
absl::Status TakeOwner(env::ObjectStore& store, const std::string& name,
                       archive::ChainVerifier& verifier) {
  const auto cluster = base::Uuid::Parse(name.substr(0, name.size() - kOwnerName.size()));
  if (!cluster.ok()) return absl::OkStatus();  // a foreign file
  const auto owner = env::Await<absl::StatusOr<base::Uuid>>([&](auto done) {
    archive::ReadTree(store, *cluster, archive::TreeOwner::kBackup, std::move(done));
  });
  if (owner.ok()) verifier.TakeBackup(*cluster);
  if (absl::IsDataLoss(owner.status())) {
    verifier.Find(name, base::StdView(owner.status().message()));
    return absl::OkStatus();
  }
  return absl::IsFailedPrecondition(owner.status()) ? absl::OkStatus() : owner.status();
}

// Reads the list of a base and its parts.
absl::Status VerifyBase(env::ObjectStore& store, const std::string& list, bool deep,
                        archive::ChainVerifier& verifier) {
  const auto text = env::GetObject(store, list);
  if (absl::IsNotFound(text.status())) return absl::OkStatus();  // a later base has replaced it
  CAIRN_RETURN_IF_ERROR(text.status());
  const auto base = archive::DecodeBase(*text);
  const absl::Status whole =
      base.ok() ? CheckBase(store, archive::ChainOfBaseList(list), *base, deep) : base.status();
  if (!whole.ok()) verifier.Find(list, base::StdView(whole.message()));
  return absl::OkStatus();
}

absl::Status VerifySnapshot(env::ObjectStore& store, const std::string& name,
                            archive::ChainVerifier& verifier) {
  const auto text = env::GetObject(store, name);
  if (absl::IsNotFound(text.status())) return absl::OkStatus();  // it has expired
  CAIRN_RETURN_IF_ERROR(text.status());
  const absl::Status sealed = CheckSnapshotSeal(*text);
  if (!sealed.ok()) verifier.Find(name, base::StdView(sealed.message()));
  return absl::OkStatus();
}

bool IsOfTopic(const std::string& name, const std::string& topic) {
  const auto place = archive::ParseChainPlace(name);
  return topic.empty() || (place && place->topic == topic);
}

}  // namespace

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
  archive::ChainVerifier verifier;
  std::set<std::string> base_lists;
  std::map<std::string, env::ObjectInfo> highest_markers;  // by chain
  std::vector<env::ObjectInfo> in_chains;
  for (const env::ObjectInfo& object : objects) {
    if (const auto marker = archive::ParseStartMarker(object.name)) {
      verifier.TakeStart(*marker);
      if (IsOfTopic(marker->chain_folder, topic)) highest_markers[marker->chain_folder] = object;
    }
    if (const std::string chain = archive::ChainOfBaseList(object.name);
        !chain.empty() && IsOfTopic(chain, topic)) {
      base_lists.insert(object.name);
      CAIRN_RETURN_IF_ERROR(VerifyBase(store, object.name, deep, verifier));
    }
    if (object.name.ends_with(kOwnerName)) {
      CAIRN_RETURN_IF_ERROR(TakeOwner(store, object.name, verifier));
    }
    if (deep &&
        ((topic.empty() && ParseSnapshotName(object.name)) || IsSchemasObject(object.name))) {
      CAIRN_RETURN_IF_ERROR(VerifySnapshot(store, object.name, verifier));
    }
    // The cluster has a few other objects beside the chains.
    if (object.name.find("/topics/") == std::string::npos) continue;
    if (IsOfTopic(object.name, topic)) in_chains.push_back(object);
  }
  ObjectSequence sequence(store, in_chains,
                          deep ? ObjectSequence::Extent::kWhole : ObjectSequence::Extent::kTail);
  for (const env::ObjectInfo& object : in_chains) verifier.Take(object, sequence.NextTail());
  for (const auto& [chain, marker] : highest_markers) {
    const std::string list =
        archive::BaseListName(chain, archive::ParseStartMarker(marker.name)->start);
    if (marker.size_bytes > 0 && !base_lists.contains(list)) {
      verifier.Find(list, "this base is missing, and the records it held are lost");
    }
  }
  return verifier;
}

}  // namespace cairn::backup
