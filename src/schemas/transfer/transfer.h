// Transfer: brings the schemas of another registry into cairn's, for an import, a restore and the
// mirror (docs/adr/0065).
//
// It reserves the source's IDs, and then stores one version at a time, each after its references.
// So it can be interrupted and repeated, and the registry stays in use. Thread-compatible; it
// blocks in `post`.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/transfer/bundle.h"

namespace cairn::schemas {

// The response to a POST to the destination. Errors: as decoding::ReadRegistryResponse.
using RegistryPost = std::function<absl::StatusOr<nlohmann::json>(const std::string& target,
                                                                  const nlohmann::json& body)>;

struct TransferOptions {
  enum class Mode : uint8_t {
    kCompare,  // changes nothing
    kReplace,  // the source's levels and deletions apply; a version whose number is taken fails
    kMerge,    // adds versions; they are soft-deleted if the subject has another history here
    kSaveIds,  // changes no existing subject: its missing IDs go to one with `suffix`
  };
  Mode mode = Mode::kCompare;
  std::string suffix = {};
  int32_t id_gap = 0;  // further IDs to reserve, which the source may have handed out since
  // The destination's subjects are as they should be, so a version that one lacks is added as
  // soft-deleted.
  bool keeps_latest = false;
  // The subjects of the topics get the source's active versions. A subject only gets a warning if
  // it is a record name, or has an active version that the destination registered itself.
  bool follows_deletions = false;
  // The source may also be a destination of this registry's schemas, with a reservation for them.
  bool may_be_mutual = false;
};

// Why versions are not at the destination: ALREADY_EXISTS if their ID names, or may name, another
// schema there; otherwise FAILED_PRECONDITION. Each message names its version.
using TransferFailures = std::map<VersionKey, absl::Status>;

struct TopicToCopy {
  std::string name;
  bool uses_record_names = false;  // its configs name RecordNameStrategy
};
TopicToCopy TopicToCopyOf(const std::string& name,
                          const std::map<std::string, std::string>& configs);

// For a topic with record names whose schemas are read by a user who may not see all subjects.
inline constexpr std::string_view kHiddenRecordNames =
    "it uses RecordNameStrategy, and only the subjects that this user may describe are copied";

enum class SubjectScope : uint8_t { kOfTopics, kAll };
struct TopicVerdicts {
  // The worst failure of each topic that has one, with the codes of TransferFailures.
  std::map<std::string, absl::Status> topics;
  std::vector<std::string> others;  // failures that concern no known topic
  std::vector<std::string> warnings;
};

class Transfer {
 public:
  Transfer(RegistryPost post, TransferOptions options)
      : post_(std::move(post)), options_(std::move(options)) {}

  // `wanted` includes its references. If the destination refuses imports, this only compares. A
  // later call skips the versions that have arrived. Errors: those of `post`, unless they concern
  // one version; UNIMPLEMENTED for a node before 0.6.
  absl::StatusOr<TransferFailures> Run(const Bundle& bundle, const VersionKeys& wanted);
  // The same for the schemas that the records of these topics may use.
  absl::StatusOr<TopicVerdicts> RunFor(const Bundle& bundle, const std::vector<TopicToCopy>& topics,
                                       SubjectScope scope);

  // Whether the destination has this subject of `bundle`, but only deleted versions of it. False
  // for a node before 0.8. Errors: as Run.
  absl::StatusOr<bool> IsDeletedThere(const Bundle& bundle, const std::string& subject) const;

  // Why the last run could not reserve the source's IDs or store schemas; OK if it could.
  const absl::Status& refusal() const { return refusal_; }
  size_t stored() const { return stored_; }

 private:
  struct Arrived {
    int32_t id = 0;
    base::Uuid guid;
    VersionKey here;
  };

  absl::StatusOr<nlohmann::json> Post(const std::string& target, const nlohmann::json& body) const;
  absl::StatusOr<bool> HasSourceMadeRoom(const Bundle& bundle) const;
  absl::Status Reserve(const Bundle& bundle, bool is_whole);
  absl::Status Visit(const Bundle& bundle, const VersionKey& key, size_t depth,
                     TransferFailures& failures);
  absl::StatusOr<VersionKey> Bring(const Bundle& bundle, const VersionKey& key);
  absl::StatusOr<nlohmann::json> Store(const Bundle& bundle, const VersionKey& key,
                                       nlohmann::json body, const nlohmann::json& state);
  // Empty for a node before 0.8, and if the user may not read the subject.
  absl::StatusOr<std::vector<Version>> VersionsThere(const Bundle& bundle,
                                                     const std::string& subject) const;
  // Errors: FAILED_PRECONDITION if the active versions still differ; those of `post`.
  absl::Status FollowTopic(const Bundle& bundle, const TopicToCopy& topic,
                           const VersionKeys& needed, std::vector<std::string>& warnings);
  enum class Users : uint8_t { kOneTopic, kAnyTopic };  // of a subject
  absl::Status FollowDeletions(const Bundle& bundle, const std::string& subject, Users users,
                               std::vector<std::string>& warnings);

  const RegistryPost post_;
  const TransferOptions options_;
  absl::Status refusal_;
  int32_t reserved_ = 0;
  size_t stored_ = 0;
  std::map<VersionKey, Arrived> arrived_;
  std::map<std::string, bool> existed_;  // whether the destination had the subject at first
  std::set<std::string> diverged_;       // subjects with another history at the destination
  VersionKeys taken_guids_;              // their GUIDs name other schemas at the destination
  std::map<VersionKey, VersionKey> moved_references_;  // of active versions; to their keys there
  // The active IDs that each subject has got.
  std::map<std::string, std::optional<std::vector<int32_t>>> followed_;
};

}  // namespace cairn::schemas
