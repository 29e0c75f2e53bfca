#include "operations/group_changes.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/share/call_with_retries.h"
#include "groups/share/letter_author.h"
#include "groups/share/share_calls.h"
#include "operations/catalog.h"

namespace cairn::operations {
namespace {

using cluster::kDeadLetterAuthor;
using cluster::kDeadLetterCopies;
using cluster::kDeadLetterTopic;
using cluster::kQueuePaused;
using cluster::kQueueTopics;
using groups::QueueControlCall;

class GroupConfiguring : public std::enable_shared_from_this<GroupConfiguring> {
 public:
  GroupConfiguring(Context context, groups::Coordinators& coordinators,
                   cluster::ConfigureGroup change, absl::AnyInvocable<void(absl::Status)> done)
      : context_(std::move(context)),
        coordinators_(coordinators),
        change_(std::move(change)),
        done_(std::move(done)) {}

  void Start() {
    if (absl::Status valid = Validate(); !valid.ok()) return done_(std::move(valid));
    const bool has_groups = view_->metadata.FindTopic(broker::kGroupsTopic.name) != nullptr;
    const bool needs_topics = MovesLetters() || (DirectsLetters() && context_.guard.Identity());
    if (!has_groups || (!Sets(kQueueTopics) && !needs_topics)) return Authorize({});
    CallWithRetries(
        coordinators_, groups::DescribeCall{group_},
        [self = shared_from_this(), this](const absl::StatusOr<groups::DescribeAnswer>& answer) {
          if (!answer.ok()) return done_(answer.status());
          if (Sets(kQueueTopics) && !answer->queue && answer->state != "Dead")
            return done_(groups::OtherGroupType(group_));
          Authorize(answer->queue.value_or(groups::QueueReport()));
        });
  }

 private:
  // To another value than its default.
  bool Sets(const cluster::GroupSetting& setting) const {
    return change_.settings.contains(std::string(setting.name)) &&
           TextOf(after_, setting) != setting.default_text;
  }
  bool Changes(const cluster::GroupSetting& setting) const {
    return TextOf(before_, setting) != TextOf(after_, setting);
  }
  bool MovesLetters() const { return Sets(kDeadLetterTopic) && Changes(kDeadLetterTopic); }
  bool ChangesAuthors() const {
    return copied_authors_ && TextOf(before_, kDeadLetterAuthor) != *copied_authors_;
  }
  bool DirectsLetters() const {
    return Sets(kDeadLetterTopic) || Sets(kDeadLetterCopies) || ChangesAuthors();
  }

  // A declared queue copies its failed jobs by default. That is stored as a setting, so that it is
  // authorized like one, and so that the queues of earlier releases stay as they are.
  bool BeginsToCopy() const {
    const bool is_unchanged = cluster::LacksCopySetting(before_) && !Changes(kDeadLetterTopic);
    if (!cluster::LacksCopySetting(after_) || is_unchanged) return false;
    // Another user may have named the topic in order to read the jobs there.
    return Sets(kDeadLetterTopic) || TextOf(before_, kDeadLetterCopies) == "true" ||
           context_.guard.May(kProduce, TextOf(after_, kDeadLetterTopic));
  }

  absl::Status Validate() {
    if (auto authors = change_.settings.extract(std::string(kDeadLetterAuthor.name))) {
      copied_authors_ = std::move(authors.mapped());
    }
    if (copied_authors_)
      CAIRN_RETURN_IF_ERROR(groups::NameLetterAuthors(*copied_authors_).status());

    cluster::GroupSettingsTable table = view_->metadata.group_settings;
    CAIRN_RETURN_IF_ERROR(Change(table, change_));
    after_ = cluster::SettingsOfGroup(table, group_);
    if (BeginsToCopy()) {
      change_.settings[std::string(kDeadLetterCopies.name)] = "true";
      after_[std::string(kDeadLetterCopies.name)] = "true";
    }
    // The cluster writes dead letters on behalf of this user.
    if (Sets(kDeadLetterTopic)) {
      CAIRN_RETURN_IF_ERROR(
          context_.guard.Check(kProduce, {.name = TextOf(after_, kDeadLetterTopic)}));
    }
    const std::vector<std::string> former = cluster::DeclaredTopics(before_);
    for (const std::string& topic : cluster::DeclaredTopics(after_)) {
      if (!std::ranges::binary_search(former, topic)) {
        CAIRN_RETURN_IF_ERROR(context_.guard.Require(kUseTopicInGroup, {.name = topic}));
      }
    }
    if (!Sets(kQueueTopics)) return absl::OkStatus();
    if (group_.size() > groups::kMaxShareNameBytes) {
      return absl::InvalidArgumentError(
          base::StrCat("a queue's name has up to ", groups::kMaxShareNameBytes, " bytes"));
    }
    return Require(view_->metadata, cluster::feature::kManagedQueues);
  }

  // Tools repeat unchanged values, which need no permission. They are dropped, because this node
  // may not know of a later change.
  absl::Status KeepLetters(const std::string& unreadable) {
    bool changes = ChangesAuthors();
    for (const cluster::GroupSetting& setting : {kDeadLetterTopic, kDeadLetterCopies}) {
      if (!Sets(setting)) continue;
      changes = changes || Changes(setting);
      change_.settings.erase(std::string(setting.name));
    }
    if (!changes) return absl::OkStatus();

    CAIRN_RETURN_IF_ERROR(context_.guard.Check(kUseTopicInGroup, {.name = unreadable}));
    return absl::UnavailableError("the permissions have just changed; try again");
  }

  // Anybody can write a file that names another author. So the letters need the caller's
  // permissions, too, unless it could grant itself those of any user.
  absl::StatusOr<std::optional<std::string>> ChooseAuthors(std::vector<std::string> topics) const {
    const std::optional<security::Caller> caller = context_.guard.Identity();
    if (!caller) return copied_authors_;
    if (!copied_authors_)
      return std::optional(groups::EncodeLetterAuthor(*caller, std::move(topics)));
    if (context_.guard.May(kChangeAcls, "")) return copied_authors_;

    CAIRN_ASSIGN_OR_RETURN(std::string authors,
                           groups::AddLetterAuthor(*copied_authors_, *caller, std::move(topics)));
    return std::optional(std::move(authors));
  }

  absl::Status AuthorizeLetters(const groups::QueueReport& queue) {
    const std::vector<std::string> declared = cluster::DeclaredTopics(after_);
    std::set<std::string> topics(declared.begin(), declared.end());
    for (const groups::QueuePartition& one : queue.partitions) topics.insert(one.topic);
    for (const std::string& topic : topics) {
      if (!context_.guard.May(kUseTopicInGroup, topic)) return KeepLetters(topic);
    }
    // The author needs both permissions. A user who only ends or repeats the copying is no author.
    const std::string letters(TextOf(after_, kDeadLetterTopic));
    if (!letters.empty() && !context_.guard.May(kProduce, letters)) {
      const bool begins = Changes(kDeadLetterCopies) && TextOf(after_, kDeadLetterCopies) == "true";
      if (!begins && !ChangesAuthors()) return absl::OkStatus();
      return context_.guard.Check(kProduce, {.name = letters});
    }
    if (!Has(view_->metadata, cluster::feature::kManagedQueues)) return absl::OkStatus();

    CAIRN_ASSIGN_OR_RETURN(std::optional<std::string> authors,
                           ChooseAuthors({topics.begin(), topics.end()}));
    if (authors && authors->contains(',')) {
      CAIRN_RETURN_IF_ERROR(Require(view_->metadata, cluster::feature::kSeveralAuthors));
    }
    change_.settings[std::string(kDeadLetterAuthor.name)] = std::move(authors);
    return absl::OkStatus();
  }

  // cluster::Change knows the topics of a declared queue.
  bool ReadsNewLetterTopic(const groups::QueueReport& queue) const {
    return MovesLetters() && TextOf(after_, kQueueTopics).empty() &&
           std::ranges::contains(queue.partitions, TextOf(after_, kDeadLetterTopic),
                                 &groups::QueuePartition::topic);
  }

  void Authorize(const groups::QueueReport& queue) {
    if (ReadsNewLetterTopic(queue)) {
      return done_(absl::InvalidArgumentError("a queue cannot read its own dead-letter topic"));
    }
    if (absl::Status may = DirectsLetters() ? AuthorizeLetters(queue) : absl::OkStatus(); !may.ok())
      return done_(std::move(may));
    if (!Sets(kQueueTopics) || context_.commit.dry_run) return Commit();
    CallWithRetries(coordinators_, QueueControlCall{.group = group_, .user = context_.commit.user},
                    [self = shared_from_this()](const auto& answer) {
                      answer.ok() ? self->Commit() : self->done_(answer.status());
                    });
  }

  void Commit() {
    context_.node.commands().Run(change_, context_.commit,
                                 [self = shared_from_this()](const auto& result) {
                                   result.ok() ? self->AwaitEffect() : self->done_(result.status());
                                 });
  }

  void AwaitEffect() {
    if (context_.commit.dry_run ||
        !(Sets(kQueueTopics) || Sets(kQueuePaused) || Changes(kQueuePaused)))
      return done_(absl::OkStatus());
    CallWithRetries(
        coordinators_, QueueControlCall{group_, QueueControlCall::Action::kApplySettings},
        [self = shared_from_this()](const auto& answer) {
          self->done_(absl::IsNotFound(answer.status()) ? absl::OkStatus() : answer.status());
        });
  }

  const Context context_;
  groups::Coordinators& coordinators_;
  cluster::ConfigureGroup change_;
  absl::AnyInvocable<void(absl::Status)> done_;
  const std::string group_ = base::UnescapeName(change_.group);
  const std::shared_ptr<const cluster::MetadataView> view_ = context_.node.metadata();
  const cluster::GroupSettings before_ =
      cluster::SettingsOfGroup(view_->metadata.group_settings, group_);
  cluster::GroupSettings after_;
  std::optional<std::string> copied_authors_;  // from an export, a backup or a mirror's source
};

}  // namespace

void ConfigureGroup(const Context& context, groups::Coordinators& coordinators,
                    cluster::ConfigureGroup change, absl::AnyInvocable<void(absl::Status)> done) {
  std::make_shared<GroupConfiguring>(context, coordinators, std::move(change), std::move(done))
      ->Start();
}

}  // namespace cairn::operations
