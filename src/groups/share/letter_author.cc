#include "groups/share/letter_author.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/printable.h"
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

}  // namespace

std::string EncodeLetterAuthor(const security::Caller& caller, std::vector<std::string> topics) {
  LetterAuthor author{caller.subject, caller.address, {}, {}};
  if (caller.principals != nullptr) author.principals = *caller.principals;
  const auto text = [&author] { return absl::Base64Escape(kafka::EncodeFields(author)); };

  // A part of the principals could evade a rule that denies.
  if (text().size() > cluster::kMaxGroupValueBytes) author = {};

  for (std::string& topic : topics) {
    author.topics.push_back(std::move(topic));
    if (text().size() <= cluster::kMaxGroupValueBytes) continue;
    author.topics.pop_back();
    break;
  }
  return text();
}

absl::Status CheckLetterAuthor(const cluster::GroupSettings& settings, const std::string& topic,
                               TopicPermission may_read, TopicPermission may_write) {
  if (!IsSet(settings, cluster::kDeadLetterAuthor)) return absl::OkStatus();

  std::string bytes;
  if (!absl::Base64Unescape(TextOf(settings, cluster::kDeadLetterAuthor), &bytes)) bytes.clear();
  const LetterAuthor author = kafka::DecodeFields<LetterAuthor>(bytes).value_or(LetterAuthor());
  const security::Caller caller{
      author.subject, author.address,
      std::make_shared<const std::vector<std::string>>(author.principals)};
  const bool is_known = !caller.address.empty();

  if (is_known ? !may_read(caller, topic) : !std::ranges::contains(author.topics, topic))
    return Denied(author, "read the failed jobs");
  if (is_known && !may_write(caller, std::string(TextOf(settings, cluster::kDeadLetterTopic))))
    return Denied(author, "write to it");
  return absl::OkStatus();
}

}  // namespace cairn::groups
