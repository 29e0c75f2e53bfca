// DescribeUserScramCredentials, AlterUserScramCredentials and DescribeClientQuotas: the users of
// the cluster, as Kafka's tools administer them.
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "base/strings.h"
#include "kafka_rpc/handlers.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::AlterUserScramCredentialsRequest;
using kafka::AlterUserScramCredentialsResponse;
using kafka::DescribeUserScramCredentialsRequest;
using kafka::DescribeUserScramCredentialsResponse;
using kafka::ErrorCode;
using kafka::Refusal;
using security::ScramHash;

constexpr std::string_view kNotPermitted = "not permitted to do cluster to *";

std::optional<ScramHash> HashOf(int8_t mechanism) {
  for (const ScramHash hash : security::kScramHashes) {
    if (static_cast<int8_t>(hash) == mechanism) return hash;
  }
  return std::nullopt;
}

DescribeUserScramCredentialsResponse::Result Describe(std::string_view name,
                                                      const security::User& user) {
  DescribeUserScramCredentialsResponse::Result result{.user = name};
  for (const auto& [hash, record] : user.passwords) {
    result.credentials.push_back(
        {.mechanism = static_cast<int8_t>(hash), .iterations = record.iterations});
  }
  return result;
}

// One running AlterUserScramCredentials: it runs the commands in turn, and gives an answer for each
// user. Belongs to the call's loop.
class UserChange : public std::enable_shared_from_this<UserChange> {
 public:
  UserChange(const Services& services, CallPtr call,
             const AlterUserScramCredentialsRequest& request)
      : services_(services), call_(std::move(call)) {
    std::map<std::string_view, Plan> plans;
    for (const auto& deletion : request.deletions) Take(deletion, plans[deletion.name]);
    for (const auto& upsertion : request.upsertions) Take(upsertion, plans[upsertion.name]);
    for (auto& [name, plan] : plans) {
      if (plan.refusal) {
        Answer(name, *std::move(plan.refusal));
        continue;
      }
      for (const ScramHash hash : plan.deleted) {
        commands_.emplace_back(name, cluster::DeleteUser{std::string(name), hash});
      }
      if (!plan.set.passwords.empty()) commands_.emplace_back(name, std::move(plan.set));
    }
  }

  void Next() {
    if (commands_.empty()) return Finish();
    const std::string_view name = commands_.front().first;
    cluster::Command command = std::move(commands_.front().second);
    commands_.pop_front();
    services_.node.commands().Run(
        std::move(command),
        [self = shared_from_this(), name](const absl::StatusOr<cluster::CommandResult>& done) {
          self->call_->loop().Post([self, name, status = done.status()] {
            self->NoteDone(name, status);
            self->Next();
          });
        });
  }

 private:
  struct Plan {
    std::set<ScramHash> deleted;
    cluster::SetUser set;
    std::optional<Refusal> refusal;
  };

  // The mechanism of a change, if it is valid and the request does not name it twice for the user.
  static std::optional<ScramHash> Begin(std::string_view name, int8_t mechanism, Plan& plan) {
    const auto hash = HashOf(mechanism);
    if (name.empty()) {
      plan.refusal = {ErrorCode::kUnacceptableCredential, "the user has no name"};
    } else if (!hash) {
      plan.refusal = {ErrorCode::kUnsupportedMechanism, "unknown mechanism"};
    } else if (plan.deleted.contains(*hash) || plan.set.passwords.contains(*hash)) {
      plan.refusal = {ErrorCode::kDuplicateResource, "a mechanism is listed twice for the user"};
    } else {
      return hash;
    }
    return std::nullopt;
  }

  static void Take(const AlterUserScramCredentialsRequest::Deletion& deletion, Plan& plan) {
    if (const auto hash = Begin(deletion.name, deletion.mechanism, plan)) {
      plan.deleted.insert(*hash);
    }
  }

  static void Take(const AlterUserScramCredentialsRequest::Upsertion& upsertion, Plan& plan) {
    const auto hash = Begin(upsertion.name, upsertion.mechanism, plan);
    if (!hash) return;
    security::PasswordRecord record =
        security::RecordOf(*hash, upsertion.salted_password.view, std::string(upsertion.salt.view),
                           upsertion.iterations);
    absl::Status may = security::ValidateUserName(upsertion.name);
    if (may.ok()) may = security::ValidateRecord(*hash, record);
    if (may.ok() && upsertion.salted_password.view.size() != security::SizeOf(*hash)) {
      may = absl::InvalidArgumentError("the salted password has the wrong length");
    }
    if (!may.ok()) {
      plan.refusal = {ErrorCode::kUnacceptableCredential,
                      std::string(base::StdView(may.message()))};
    }
    plan.set.name = upsertion.name;
    plan.set.keeps_others = true;
    plan.set.passwords.emplace(*hash, std::move(record));
  }

  void NoteDone(std::string_view name, const absl::Status& status) {
    if (status.ok()) return Answer(name, {});
    const auto info = base::GetErrorInfo(status);
    const bool unknown = info && info->reason == base::reason::kUnknownUser;
    Answer(name, {unknown ? ErrorCode::kUnknownUser : CodeOf(status),
                  std::string(base::StdView(status.message()))});
  }

  // The first error of a user counts.
  void Answer(std::string_view name, Refusal refusal) {
    const auto [at, is_new] = results_.try_emplace(name, refusal);
    if (!is_new && at->second.code == ErrorCode::kNone) at->second = std::move(refusal);
  }

  void Finish() {
    AlterUserScramCredentialsResponse response;
    for (const auto& [name, refusal] : results_) {
      call_->NoteRefused(name, refusal);
      auto& result = response.results.emplace_back();
      result.user = name;
      result.error = Code(refusal.code);
      if (refusal.code != ErrorCode::kNone) result.error_text = refusal.why;
    }
    call_->Answer(response);
  }

  const Services& services_;
  const CallPtr call_;
  std::deque<std::pair<std::string_view, cluster::Command>> commands_;
  std::map<std::string_view, Refusal> results_;
};

}  // namespace

void Handle(const Services& services, const CallPtr& call,
            const DescribeUserScramCredentialsRequest& request) {
  DescribeUserScramCredentialsResponse response;
  if (!call->client().CheckCluster("ListUsers")) {
    response.error = Code(ErrorCode::kClusterNotPermitted);
    response.error_text = kNotPermitted;
    return call->Answer(response);
  }
  const auto view = services.node.metadata();
  const auto& users = view->metadata.users.users;
  if (!request.users || request.users->empty()) {
    for (const auto& [name, user] : users) response.results.push_back(Describe(name, user));
    return call->Answer(response);
  }
  std::map<std::string_view, int> asked;
  for (const auto& user : *request.users) ++asked[user.name];
  for (const auto& [name, times] : asked) {
    const auto found = users.find(name);
    if (times > 1) {
      response.results.push_back({.user = name,
                                  .error = Code(ErrorCode::kDuplicateResource),
                                  .error_text = "the user is listed twice"});
    } else if (found == users.end()) {
      response.results.push_back({.user = name,
                                  .error = Code(ErrorCode::kUnknownUser),
                                  .error_text = "there is no such user"});
    } else {
      response.results.push_back(Describe(name, found->second));
    }
  }
  call->Answer(response);
}

void Handle(const Services& services, const CallPtr& call,
            const AlterUserScramCredentialsRequest& request) {
  // Each user gets a line in the audit log.
  bool may = true;
  for (const auto& deletion : request.deletions) {
    may = may && call->client().CheckCluster("DeleteUser", deletion.name);
  }
  for (const auto& upsertion : request.upsertions) {
    may = may && call->client().CheckCluster("SetUser", upsertion.name);
  }
  if (request.deletions.empty() && request.upsertions.empty()) {
    may = call->client().CheckCluster("SetUser");
  }
  if (may) return std::make_shared<UserChange>(services, call, request)->Next();
  std::set<std::string_view> names;
  for (const auto& deletion : request.deletions) names.insert(deletion.name);
  for (const auto& upsertion : request.upsertions) names.insert(upsertion.name);
  AlterUserScramCredentialsResponse response;
  for (const std::string_view name : names) {
    response.results.push_back({.user = name,
                                .error = Code(ErrorCode::kClusterNotPermitted),
                                .error_text = kNotPermitted});
  }
  call->Answer(response);
}

}  // namespace cairn::kafka_rpc
