// DataDirectory: the root of a node's files, with its lock and its identity.
//
//   DIR/LOCK         held while a process uses the directory
//   DIR/cairn.json   format version, node UUID and, once it has joined, cluster id and node id, or
//                    the cluster that it waits for; what makes the directory cairn's
//   DIR/raft         the stable store of the Raft groups (LMDB)
//   DIR/controller   the log of group 0 (cluster/metadata/controller.h)
//   DIR/journal      recent small writes, while the node runs and after a crash (log/journal.h)
//   DIR/topics/…     partition replicas (replica_store.h)
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "base/uuid.h"
#include "env/file_system.h"
#include "env/random.h"
#include "log/journal.h"

namespace cairn::broker {

inline constexpr int kDataFormatVersion = 2;
// The format of a directory that lists features in "requires". Releases before 0.4 reject it.
inline constexpr int kDataFormatWithFeatures = 3;
inline constexpr std::string_view kTransactionsRequirement = "transactions";
inline constexpr std::string_view kLevel8Requirement = "level-8";
inline constexpr std::string_view kLevel9Requirement = "level-9";

class DataDirectory {
 public:
  // Creates the directory when it is absent or empty. Blocking.
  // Errors: FAILED_PRECONDITION when another process holds the lock, or the directory holds files
  // but is not a data directory (naming one of them); UNIMPLEMENTED for a format version this
  // program does not know; DATA_LOSS when cairn.json is damaged or `raft` is missing; those of the
  // file system.
  static absl::StatusOr<std::unique_ptr<DataDirectory>> Open(env::FileSystem& fs,
                                                             env::Random& random,
                                                             const std::string& path);

  const std::string& path() const { return path_; }
  // Whether Open created the directory's content.
  bool is_new() const { return is_new_; }
  std::string stable_path() const;

  // The node's identity. Its UUID is drawn when the directory is made and never changes: an empty
  // disk is a new node.
  struct Identity {
    base::Uuid node_uuid;
    base::Uuid cluster_id;        // nil until the node belongs to a cluster
    NodeId node;                  // 0 until then
    base::Uuid awaited;           // until then: the cluster whose members were heard; else nil
    bool has_cofounders = false;  // it has founded the cluster with the votes of other nodes

    bool has_joined() const { return node.value() != 0; }
  };
  const Identity& identity() const { return identity_; }

  // The node belongs to this cluster from now on, under this number. Durable on return. Blocking.
  // Errors: FAILED_PRECONDITION when it belongs to another, naming both.
  absl::Status Join(const base::Uuid& cluster_id, NodeId node);
  // As Join, for the founder of a cluster for which other new nodes have voted.
  absl::Status JoinWithCofounders(const base::Uuid& cluster_id, NodeId node);
  // Notes that the node, which belongs to no cluster yet, has heard members of this cluster.
  // Durable on return. Blocking.
  absl::Status Await(const base::Uuid& cluster_id);
  // The node leaves its cluster and waits for `awaited`, as `node_uuid`. The old cluster's files
  // are removed when the directory is opened again. Durable on return. Blocking.
  absl::Status Leave(const base::Uuid& awaited, const base::Uuid& node_uuid);
  // Keeps versions without this feature from opening the directory. Durable on return. Blocking.
  absl::Status Require(std::string_view feature);
  bool Requires(std::string_view feature) const { return required_.contains(std::string(feature)); }

  log::Journal& journal() { return *journal_; }
  // The number of journal files that the directory at `path` depends on. Only reads.
  static absl::StatusOr<uint32_t> JournalFilesOf(env::FileSystem& fs, const std::string& path);

 private:
  DataDirectory(env::FileSystem& fs, std::string path) : fs_(fs), path_(std::move(path)) {}
  absl::Status LoadIdentity(env::Random& random);
  absl::Status ParseIdentity(std::string_view content);
  absl::Status SaveIdentity() const;
  absl::Status SaveJournalFiles(uint32_t files);
  absl::Status ChangeIdentity(const Identity& identity);

  env::FileSystem& fs_;
  const std::string path_;
  bool is_new_ = false;
  std::unique_ptr<env::FileLock> lock_;
  Identity identity_;
  std::set<std::string> required_;
  uint32_t journal_files_ = 0;
  std::unique_ptr<log::Journal> journal_;
};

}  // namespace cairn::broker
