#include "groups/share/letter_author.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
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

absl::Status CheckLetterAuthor(
    const cluster::GroupSettings& settings, const std::string& topic,
    absl::FunctionRef<bool(const security::Caller&, const std::string&)> may_read) {
  if (!IsSet(settings, cluster::kDeadLetterAuthor)) return absl::OkStatus();

  std::string bytes;
  if (!absl::Base64Unescape(TextOf(settings, cluster::kDeadLetterAuthor), &bytes)) bytes.clear();
  if (const auto author = kafka::DecodeFields<LetterAuthor>(bytes); author.ok()) {
    const security::Caller caller{
        author->subject, author->address,
        std::make_shared<const std::vector<std::string>>(author->principals)};
    const bool was_checked = std::ranges::count(author->topics, topic) > 0;
    if (was_checked) return absl::OkStatus();
    if (!caller.address.empty() && may_read(caller, topic)) return absl::OkStatus();
  }

  return absl::PermissionDeniedError(
      "the user who set this topic may not read the failed jobs; check the topic, and set it again "
      "as a user who may");
}

}  // namespace cairn::groups
