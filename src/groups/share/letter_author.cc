#include "groups/share/letter_author.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "base/items.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/settings/share_settings.h"
#include "kafka/field_codec.h"

namespace cairn::groups {
namespace {

struct LetterAuthor {
  std::string subject;
  // It is empty if the identity was too long to be stored.
  std::string address;
  std::vector<std::string> principals;
  std::vector<std::string> topics;

  static void Fields(auto& self, auto& v) {
    v("subject", self.subject);
    v("address", self.address);
    v("principals", self.principals);
    v("topics", self.topics);
  }
};

absl::Status Denied(const LetterAuthor& author, std::string_view action) {
  return absl::PermissionDeniedError(
      base::StrCat("the user who set this topic",
                   author.subject.empty() ? "" : ", " + base::Printable(author.subject) + ",",
                   " may not ", action, "; check the topic, and set it again as a user who may"));
}

absl::StatusOr<std::vector<LetterAuthor>> DecodeLetterAuthors(std::string_view text) {
  std::vector<LetterAuthor> authors;
  for (const absl::string_view item : absl::StrSplit(base::AbslView(text), ',')) {
    std::string bytes;
    const bool is_base64 = absl::Base64Unescape(item, &bytes);
    auto author = kafka::DecodeFields<LetterAuthor>(bytes);
    if (!is_base64 || !author.ok()) {
      return absl::InvalidArgumentError(base::StrCat(
          cluster::kDeadLetterAuthor.name,
          " is not a value that a cluster has exported; omit it to use your own permissions"));
    }
    authors.push_back(*std::move(author));
  }
  return authors;
}

// Rules name hosts, but no ports.
bool HasSameIdentity(const LetterAuthor& author, const security::Caller& caller) {
  const auto host_of = [](std::string_view address) {
    return address.substr(0, address.rfind(':'));
  };
  const bool has_same_principals = caller.principals == nullptr
                                       ? author.principals.empty()
                                       : author.principals == *caller.principals;
  return !author.address.empty() && author.subject == caller.subject && has_same_principals &&
         host_of(author.address) == host_of(caller.address);
}

}  // namespace

std::string EncodeLetterAuthor(const security::Caller& caller, std::vector<std::string> topics) {
  LetterAuthor author{caller.subject, caller.address, {}, {}};
  if (caller.principals != nullptr) author.principals = *caller.principals;
  const auto text = [&author] { return absl::Base64Escape(kafka::EncodeFields(author)); };

  // A part of the principals could evade a rule that denies.
  if (text().size() > cluster::kMaxGroupValueBytes) author = {};
  if (!author.address.empty()) return text();

  for (std::string& topic : topics) {
    author.topics.push_back(std::move(topic));
    if (text().size() <= cluster::kMaxGroupValueBytes) continue;
    author.topics.pop_back();
    break;
  }
  return text();
}

absl::StatusOr<std::string> AddLetterAuthor(std::string_view authors,
                                            const security::Caller& caller,
                                            std::vector<std::string> topics) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<LetterAuthor> known, DecodeLetterAuthors(authors));
  const auto is_caller = [&caller](const LetterAuthor& one) {
    return HasSameIdentity(one, caller);
  };
  if (std::ranges::any_of(known, is_caller)) return std::string(authors);

  std::string all = base::StrCat(authors, ",", EncodeLetterAuthor(caller, std::move(topics)));
  if (all.size() <= cluster::kMaxGroupValueBytes) return all;
  return absl::FailedPreconditionError(base::StrCat(
      cluster::kDeadLetterAuthor.name,
      " has no room for this user; copy the queue as a user who may alter the cluster"));
}

absl::StatusOr<std::string> NameLetterAuthors(std::string_view authors) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<LetterAuthor> all, DecodeLetterAuthors(authors));
  std::vector<std::string> names;
  names.reserve(all.size());
  for (const LetterAuthor& author : all) {
    names.push_back(author.subject.empty() ? "an unnamed user" : base::Printable(author.subject));
  }
  return base::JoinItems(names, ", ");
}

absl::Status CheckLetterAuthors(const cluster::GroupSettings& settings, const std::string& topic,
                                TopicPermission may_read, TopicPermission may_write) {
  if (!IsSet(settings, cluster::kDeadLetterAuthor)) return absl::OkStatus();

  CAIRN_ASSIGN_OR_RETURN(const std::vector<LetterAuthor> authors,
                         DecodeLetterAuthors(TextOf(settings, cluster::kDeadLetterAuthor)));
  for (const LetterAuthor& author : authors) {
    const security::Caller caller{
        author.subject, author.address,
        std::make_shared<const std::vector<std::string>>(author.principals)};
    const bool is_known = !caller.address.empty();

    if (is_known ? !may_read(caller, topic) : !std::ranges::contains(author.topics, topic))
      return Denied(author, "read the failed jobs");
    if (is_known && !may_write(caller, TextOf(settings, cluster::kDeadLetterTopic)))
      return Denied(author, "write to it");
  }
  return absl::OkStatus();
}

}  // namespace cairn::groups
