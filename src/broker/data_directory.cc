#include "broker/data_directory.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/random_uuid.h"

namespace cairn::broker {
namespace {

constexpr std::string_view kIdentityFile = "cairn.json";
constexpr uint64_t kMaxSmallFileBytes = 64 << 10;
// Names the journal's format, because 0.4 would take a newer one for damage, and offer to discard
// it.
constexpr std::string_view kJournalRequirement = "journal-2";
constexpr std::string_view kFirstJournalRequirement = "journal";

// Names that an otherwise empty directory may hold: from a file system's root, or from an
// interrupted Open.
bool IsHarmless(const std::string& name) {
  return name == "lost+found" || name == "LOCK" || name.ends_with(".new");
}

// For a directory without an identity, whose content Open would remove.
absl::Status CheckUnused(env::FileSystem& fs, const std::string& path) {
  for (const char* const name : {"controller", "topics", "raft"}) {
    const auto inside = fs.List(env::JoinPath(path, name));
    if (!absl::IsNotFound(inside.status())) CAIRN_RETURN_IF_ERROR(inside.status());
    if (!inside.ok() || inside->empty()) continue;
    return absl::FailedPreconditionError(
        base::StrCat(path, " holds \"", name, "\" but no ", kIdentityFile,
                     "; restore that file. The directory may have the last copy of its records"));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto entries, fs.List(path));
  for (const auto& entry : entries) {
    if (IsHarmless(entry.name) || entry.name == "topics" || entry.name == "raft") continue;
    return absl::FailedPreconditionError(
        base::StrCat(path, " is not empty and not a data directory of cairn (it holds \"",
                     entry.name, "\" but no ", kIdentityFile, "); give an empty or new directory"));
  }
  return absl::OkStatus();
}

// A disk may have been mounted over the directory. A file that cannot be read is replaced.
absl::Status CheckIsOwn(env::FileSystem& fs, const std::string& path, const base::Uuid& node) {
  const auto content = env::ReadChecksummedFile(fs, env::JoinPath(path, kIdentityFile),
                                                kMaxSmallFileBytes, env::CorruptCopy::kLeave);
  const auto stored = base::ParseJson(content.value_or(""));
  if (!stored.is_object() || !stored.contains("node_id") || !stored.contains("node_uuid") ||
      stored["node_uuid"] == node.ToString()) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(base::StrCat(
      path, " now belongs to another node; was a disk mounted there after this node had started?"));
}

}  // namespace

absl::StatusOr<std::unique_ptr<DataDirectory>> DataDirectory::Open(env::FileSystem& fs,
                                                                   env::Random& random,
                                                                   const std::string& path) {
  CAIRN_RETURN_IF_ERROR(env::CreateDirs(fs, path));
  std::unique_ptr<DataDirectory> directory(new DataDirectory(fs, path));
  const auto identity = fs.Stat(env::JoinPath(path, kIdentityFile));
  if (absl::IsNotFound(identity.status())) {
    CAIRN_RETURN_IF_ERROR(CheckUnused(fs, path));
  } else {
    CAIRN_RETURN_IF_ERROR(identity.status());
  }
  auto file_lock = fs.Lock(env::JoinPath(path, "LOCK"));
  if (absl::IsFailedPrecondition(file_lock.status())) {
    return absl::FailedPreconditionError(base::StrCat(
        "the data directory ", path, " is in use (", base::StdView(file_lock.status().message()),
        "); stop that process or use another --data-dir"));
  }
  CAIRN_ASSIGN_OR_RETURN(directory->lock_, std::move(file_lock));
  CAIRN_RETURN_IF_ERROR(directory->LoadIdentity(random));
  // Remove the files of a cluster that the node has left, or of an interrupted Open.
  if (!directory->identity().has_joined()) {
    for (const char* const name : {"controller", "topics", "raft"}) {
      CAIRN_RETURN_IF_ERROR(env::RemoveTree(fs, env::JoinPath(path, name)));
    }
    directory->journal_files_ = 0;
  } else if (absl::IsNotFound(fs.Stat(directory->stable_path()).status())) {
    return absl::DataLossError(base::StrCat(directory->stable_path(), " is missing; restore it"));
  }
  directory->journal_ = std::make_unique<log::Journal>(
      fs, random,
      log::Journal::Options{
          .directory = env::JoinPath(path, log::kJournalDirectory),
          .node = directory->identity_.node_uuid,
          .files = directory->journal_files_,
          .save_files = std::bind_front(&DataDirectory::SaveJournalFiles, directory.get())});
  CAIRN_RETURN_IF_ERROR(env::CreateDirs(fs, directory->stable_path()));
  return directory;
}

absl::Status DataDirectory::LoadIdentity(env::Random& random) {
  const std::string file = env::JoinPath(path_, kIdentityFile);
  const auto content = env::ReadChecksummedFile(fs_, file, kMaxSmallFileBytes);
  if (absl::IsNotFound(content.status())) {
    is_new_ = true;
    identity_.node_uuid = env::RandomUuid(random);
    return SaveIdentity();
  }
  return content.ok() ? ParseIdentity(*content) : content.status();
}

absl::StatusOr<uint32_t> DataDirectory::JournalFilesOf(env::FileSystem& fs,
                                                       const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(const std::string content,
                         env::ReadChecksummedFile(fs, env::JoinPath(path, kIdentityFile),
                                                  kMaxSmallFileBytes, env::CorruptCopy::kLeave));
  DataDirectory directory(fs, path);
  CAIRN_RETURN_IF_ERROR(directory.ParseIdentity(content));
  return directory.journal_files_;
}

absl::Status DataDirectory::ParseIdentity(std::string_view content) {
  const std::string file = env::JoinPath(path_, kIdentityFile);
  const auto identity = base::ParseJson(content);
  if (!identity.is_object() || !identity.contains("format") ||
      !identity["format"].is_number_integer()) {
    return absl::DataLossError(base::StrCat(file, " has no format version"));
  }
  if (const int format = identity["format"].get<int>();
      format != kDataFormatVersion && format != kDataFormatWithFeatures) {
    return absl::UnimplementedError(
        base::StrCat(path_, " has data format ", format, "; this version of cairn supports format ",
                     kDataFormatVersion, " and ", kDataFormatWithFeatures,
                     ". Use the version of cairn that wrote it, or a newer one"));
  }
  for (const auto& feature : identity.value("requires", nlohmann::json::array())) {
    const std::string name = feature.is_string() ? feature.get<std::string>() : "";
    if (name == kJournalRequirement || name == kFirstJournalRequirement) {
      if (!identity.contains("journal_files") || !identity["journal_files"].is_number_unsigned()) {
        return absl::DataLossError(base::StrCat(file, " has no journal_files"));
      }
      journal_files_ = identity["journal_files"].get<uint32_t>();
      continue;
    }
    if (name != kTransactionsRequirement && name != kLevel8Requirement &&
        name != kLevel9Requirement) {
      return absl::UnimplementedError(
          base::StrCat(path_, " requires the feature ", base::DumpJson(feature),
                       ". Use the version of cairn that wrote it, or a newer one"));
    }
    required_.insert(name);
  }
  if (!identity.contains("node_uuid") || !identity["node_uuid"].is_string()) {
    return absl::DataLossError(base::StrCat(file, " has no node_uuid"));
  }
  CAIRN_ASSIGN_OR_RETURN(identity_.node_uuid,
                         base::Uuid::Parse(identity["node_uuid"].get<std::string>()));
  if (!identity.contains("node_id")) {
    if (!identity.contains("awaited_cluster_id")) return absl::OkStatus();
    if (!identity["awaited_cluster_id"].is_string()) {
      return absl::DataLossError(
          base::StrCat(file, " has an awaited_cluster_id of the wrong type"));
    }
    CAIRN_ASSIGN_OR_RETURN(identity_.awaited,
                           base::Uuid::Parse(identity["awaited_cluster_id"].get<std::string>()));
    return absl::OkStatus();
  }
  if (!identity["node_id"].is_number_integer() || !identity.contains("cluster_id") ||
      !identity["cluster_id"].is_string()) {
    return absl::DataLossError(base::StrCat(file, " has a node_id without a cluster_id"));
  }
  CAIRN_ASSIGN_OR_RETURN(identity_.cluster_id,
                         base::Uuid::Parse(identity["cluster_id"].get<std::string>()));
  identity_.node = NodeId(identity["node_id"].get<int32_t>());
  identity_.has_cofounders = identity.contains("has_cofounders");
  return absl::OkStatus();
}

absl::Status DataDirectory::SaveIdentity() const {
  if (identity_.has_joined()) CAIRN_RETURN_IF_ERROR(CheckIsOwn(fs_, path_, identity_.node_uuid));
  nlohmann::ordered_json identity = {{"format", kDataFormatVersion},
                                     {"node_uuid", identity_.node_uuid.ToString()}};
  std::set<std::string> required = required_;
  if (journal_files_ > 0) {
    required.emplace(kJournalRequirement);
    identity["journal_files"] = journal_files_;
  }
  if (!required.empty()) {
    identity["format"] = kDataFormatWithFeatures;
    identity["requires"] = required;
  }
  if (identity_.has_joined()) {
    identity["cluster_id"] = identity_.cluster_id.ToString();
    identity["node_id"] = identity_.node.value();
    if (identity_.has_cofounders) identity["has_cofounders"] = true;
  } else if (!identity_.awaited.is_nil()) {
    identity["awaited_cluster_id"] = identity_.awaited.ToString();
  }
  return env::ReplaceChecksummedFile(fs_, env::JoinPath(path_, kIdentityFile),
                                     base::DumpJson(identity) + "\n");
}

absl::Status DataDirectory::Join(const base::Uuid& cluster_id, NodeId node) {
  if (identity_.has_joined()) {
    if (identity_.cluster_id == cluster_id && identity_.node == node) return absl::OkStatus();
    return absl::FailedPreconditionError(base::StrCat(
        path_, " belongs to node ", identity_.node.value(), " of cluster ",
        identity_.cluster_id.ToString(), ", not to node ", node.value(), " of cluster ",
        cluster_id.ToString(), "; use another --data-dir, or join the cluster it belongs to"));
  }
  return ChangeIdentity({.node_uuid = identity_.node_uuid, .cluster_id = cluster_id, .node = node});
}

absl::Status DataDirectory::JoinWithCofounders(const base::Uuid& cluster_id, NodeId node) {
  if (identity_.has_joined()) return Join(cluster_id, node);
  return ChangeIdentity({.node_uuid = identity_.node_uuid,
                         .cluster_id = cluster_id,
                         .node = node,
                         .has_cofounders = true});
}

absl::Status DataDirectory::Await(const base::Uuid& cluster_id) {
  if (identity_.has_joined() || identity_.awaited == cluster_id) return absl::OkStatus();
  return ChangeIdentity({.node_uuid = identity_.node_uuid, .awaited = cluster_id});
}

absl::Status DataDirectory::Leave(const base::Uuid& awaited, const base::Uuid& node_uuid) {
  // The other cluster may be older.
  required_.erase(std::string(kLevel8Requirement));
  required_.erase(std::string(kLevel9Requirement));
  return ChangeIdentity({.node_uuid = node_uuid, .awaited = awaited});
}

absl::Status DataDirectory::Require(std::string_view feature) {
  const auto [added, is_new] = required_.emplace(feature);
  if (!is_new) return absl::OkStatus();
  absl::Status saved = SaveIdentity();
  if (!saved.ok()) required_.erase(added);
  return saved;
}

absl::Status DataDirectory::SaveJournalFiles(uint32_t files) {
  const uint32_t before = std::exchange(journal_files_, files);
  absl::Status saved = SaveIdentity();
  if (!saved.ok()) journal_files_ = before;
  return saved;
}

absl::Status DataDirectory::ChangeIdentity(const Identity& identity) {
  // Other threads read the UUID while the node joins, so an unchanged one is not written.
  const auto assign = [this](const Identity& from) {
    if (identity_.node_uuid != from.node_uuid) identity_.node_uuid = from.node_uuid;
    identity_.cluster_id = from.cluster_id;
    identity_.node = from.node;
    identity_.awaited = from.awaited;
    identity_.has_cofounders = from.has_cofounders;
  };
  const Identity before = identity_;
  assign(identity);
  const absl::Status saved = SaveIdentity();
  if (!saved.ok()) assign(before);
  return saved;
}

std::string DataDirectory::stable_path() const { return env::JoinPath(path_, "raft"); }

}  // namespace cairn::broker
