// ACL rules decide all Kafka requests. The clients of the other workloads are permitted, so any
// authorization error of theirs is a finding. Two clients are denied, and must never succeed.
// Meanwhile permissions are revoked, and no restart may bring one back.
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/strings.h"
#include "cluster/plan/command.h"
#include "operations/catalog.h"
#include "sim/clients/kafka_client.h"
#include "sim/workloads/feature_workload.h"

namespace cairn::sim {
namespace {

constexpr int64_t kAclLookMs = 100;
constexpr int64_t kAclSpreadMs = 30'000;

security::AclRule TopicDenial(const std::string& user, security::AclOperation operation) {
  return {.name = std::string(kKeptTopic),
          .principal = "User:" + user,
          .operation = operation,
          .deny = true};
}

// May describe the topic, but neither write nor read it.
class DeniedClient final : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;

  void Act() override {
    if (target().topic.empty() && !SetTarget(kKeptTopic)) return ActIn(100, 500);
    if (!routed()) return Route();
    if (world_.Chance(500)) {
      const log::Batch batch = MakeBatch();
      cluster_.history().Refused(target().group, batch, absl::PermissionDeniedError(name_));
      return SendBatch(batch, 5'000, [this](const kafka::ProduceResponse* response) {
        Judge("Produce", response);
      });
    }
    kafka::FetchRequest request;
    request.topics.push_back(
        {.name = target().topic,
         .topic_id = target().topic_id,
         .partitions = {{.partition = target().partition, .max_bytes = 1'000}}});
    Send<kafka::FetchResponse>(
        request, [this](const kafka::FetchResponse* response) { Judge("Fetch", response); });
  }

 private:
  template <typename Response>
  void Judge(std::string_view api, const Response* response) {
    if (response == nullptr) return RouteFailed();
    const int16_t error = response->topics.at(0).partitions.at(0).error;
    if (error == 0) return Fail(base::StrCat(api, " succeeded without the permission"));
    if (error == static_cast<int16_t>(kafka::ErrorCode::kTopicNotPermitted)) {
      world_.coverage.Judged("acl-denial");
    } else {
      ExpectRetriable(api, error);
    }
    Reroute();
    ActIn(50, 800);
  }
};

class AclWorkload final : public FeatureWorkload {
 public:
  explicit AclWorkload(const RunParts& run) : FeatureWorkload(run) { world_.uses_acls = true; }

  void Configure() override {
    using security::AclResource;
    cluster::ChangeAcls change;
    for (const AclResource resource :
         {AclResource::kTopic, AclResource::kGroup, AclResource::kTransactionalId}) {
      change.add.push_back({.resource = resource, .name = "*", .principal = "User:*"});
    }
    for (const KafkaRoute route : kKafkaRoutes) {
      change.add.push_back(
          TopicDenial(NameOnRoute("denied", route), security::AclOperation::kWrite));
      change.add.push_back(
          TopicDenial(NameOnRoute("denied", route), security::AclOperation::kRead));
    }
    cluster_.OrderAndWait(change);
  }

  void Start() override {
    for (const KafkaRoute route : kKafkaRoutes) {
      workload_.Add(
          std::make_shared<DeniedClient>(cluster_, workload_, NameOnRoute("denied", route), route));
    }
    RevokeLater();
    Poll();
  }

  void Check() override {
    world_.Expect(kAclSpreadMs, "a revocation has not reached every node", [this]() -> std::string {
      for (const size_t number : cluster_.InService()) {
        const Machine& machine = cluster_.machine(number);
        if (!Decides(machine) || !Denies(machine, revoked_)) return machine.name();
      }
      return "";
    });
  }

 private:
  struct Life {
    uint64_t boot = 0;
    size_t revoked_before = 0;  // the start
  };

  static std::string FormerUser(size_t number) { return base::StrCat("former-", number); }
  bool Decides(const Machine& machine) const {
    return machine.up() && cluster_.Belongs(machine) && !machine.access().awaits_rules();
  }
  static bool Denies(const Machine& machine, size_t user) {
    return user == 0 ||
           !machine.access().May({.subject = FormerUser(user)}, operations::kConsume.permission,
                                 {.name = kKeptTopic});
  }

  void RevokeLater() {
    faults_.Later(200, 3'000, [this] {
      cluster_.Order(cluster::ChangeAcls{.add = {TopicDenial(FormerUser(revoked_ + 1),
                                                             security::AclOperation::kAll)}},
                     [this] {
                       ++revoked_;
                       RevokeLater();
                     });
    });
  }

  // A running node may lag. A starting node must wait for the rules that were committed by then.
  void Poll() {
    for (const size_t number : cluster_.InService()) {
      const Machine& machine = cluster_.machine(number);
      Life& life = lives_[number];
      if (life.boot != machine.boot_number()) life = {machine.boot_number(), revoked_at_last_look_};
      if (life.revoked_before == 0 || !Decides(machine)) continue;
      world_.coverage.Judged("acl-after-restart");
      if (!Denies(machine, life.revoked_before)) {
        world_.Find(base::StrCat(machine.name(), " permits ", FormerUser(life.revoked_before),
                                 ", who was denied before the node started"));
      }
      life.revoked_before = 0;
    }
    revoked_at_last_look_ = revoked_;
    world_.After(kAclLookMs, [this] { Poll(); });
  }

  size_t revoked_ = 0;  // the denials of the users from 1 to this number are acknowledged
  size_t revoked_at_last_look_ = 0;
  std::map<size_t, Life> lives_;  // by machine
};

}  // namespace

std::unique_ptr<FeatureWorkload> NewAclWorkload(const RunParts& run) {
  return std::make_unique<AclWorkload>(run);
}

}  // namespace cairn::sim
