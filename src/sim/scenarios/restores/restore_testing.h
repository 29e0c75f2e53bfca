// The surroundings of a restore in a simulated cluster. The calls block by running the simulation,
// and go through machine 0.
#pragma once

#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/status_macros.h"
#include "broker/topic_configs.h"
#include "broker/topic_setting_table.h"
#include "decoding/registry_http.h"
#include "env/random_uuid.h"
#include "env/sim/sim_object_store.h"
#include "groups/share/call_with_retries.h"
#include "kafka/subscription.h"
#include "restore/target.h"
#include "restore/topic_settings.h"
#include "sim/clients/backup_client.h"
#include "sim/clients/permit_all.h"
#include "sim/workload.h"

namespace cairn::sim {

// A view of a store whose calls end before they return. Other users of the store wait as usual.
class ImmediateStore final : public env::ObjectStore {
 public:
  explicit ImmediateStore(env::SimObjectStore& store) : store_(store) {}

  void Put(std::string name, std::vector<env::Slice> content, env::PutMode mode,
           Done<env::PutResult> done) override {
    AtOnce([&] { store_.Put(std::move(name), std::move(content), mode, std::move(done)); });
  }
  void Get(std::string name, env::ByteRange range, Done<std::string> done) override {
    AtOnce([&] { store_.Get(std::move(name), range, std::move(done)); });
  }
  void List(std::string prefix, std::string after, size_t limit,
            Done<std::vector<env::ObjectInfo>> done) override {
    AtOnce([&] { store_.List(std::move(prefix), std::move(after), limit, std::move(done)); });
  }
  void Delete(std::string name, DeleteDone done) override {
    AtOnce([&] { store_.Delete(std::move(name), std::move(done)); });
  }

 private:
  // A callback may make the next call.
  void AtOnce(const std::function<void()>& call) {
    ++depth_;
    store_.AnswerAtOnce(true);
    call();
    --depth_;
    store_.AnswerAtOnce(depth_ > 0);
  }

  env::SimObjectStore& store_;
  int depth_ = 0;
};

class SimRestore final : public restore::Host, public restore::Target {
 public:
  // `groups` are those whose offsets ReadState returns.
  SimRestore(SimCluster& cluster, Workload& workload, env::SimObjectStore& store,
             std::vector<std::string> groups)
      : cluster_(cluster), workload_(workload), groups_(std::move(groups)), store_(store) {}

  // After this many steps, all further ones fail without an effect, as if the process had ended.
  void KillAfter(int64_t steps) { steps_left_ = steps; }

  template <typename Result, typename Begin>
  absl::StatusOr<Result> Block(Begin begin) {
    const auto result = std::make_shared<std::optional<absl::StatusOr<Result>>>();  // may come late
    begin([result](absl::StatusOr<Result> answer) { *result = std::move(answer); });
    for (int i = 0; i < 3'000 && !*result; ++i) Pause(10);
    return result->value_or(absl::DeadlineExceededError("no answer"));
  }
  template <typename Call>
  absl::StatusOr<typename Call::Answer> Ask(const Call& call) {
    return Block<typename Call::Answer>([&](const auto& done) {
      groups::CallWithRetries(cluster_.machine(0).groups(), call, done);
    });
  }

  // ---- restore::Host ----

  env::ObjectStore& store() override { return store_; }
  int64_t WallMs() override { return world_.clock.WallMs(); }
  void Pause(int64_t duration_ms) override { world_.fabric.RunFor(duration_ms * kMs); }
  base::Uuid NewTopicId() override { return env::RandomUuid(world_.dice); }
  void ForEach(size_t count, const std::string& /*activity*/,
               const std::function<bool(size_t)>& work) override {
    for (size_t i = 0; i < count; ++i) {
      if (!work(i)) return;
    }
  }
  absl::Status Copy(const backup::PartitionCopies& copies,
                    std::vector<std::string>& findings) override {
    backup::CopyProgress progress;
    for (size_t i = 0; i < copies.count; ++i) {
      CAIRN_RETURN_IF_ERROR(Step());
      absl::Status copied = copies.copy(i, progress);
      if (!copied.ok() && !copies.is_finding(copied)) return copied;
      if (!copied.ok()) findings.emplace_back(copied.message());
    }
    return absl::OkStatus();
  }
  void Announce(const std::string& line) override { world_.Note(line); }

  // ---- restore::Target ----

  absl::StatusOr<base::Uuid> FindClusterId() override { return node().cluster_id(); }
  std::string user() const override { return ""; }

  absl::StatusOr<std::vector<TopicInfo>> ListTopics() override {
    std::vector<TopicInfo> topics;
    for (const broker::TopicInfo& topic : node().ListTopics()) topics.push_back(InfoOf(topic));
    return topics;
  }
  absl::StatusOr<TopicInfo> DescribeTopic(const std::string& name) override {
    CAIRN_RETURN_IF_ERROR(Step());
    CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo topic, node().DescribeTopic(name));
    return InfoOf(topic);
  }
  absl::Status CreateTopic(const NewTopic& topic) override {
    CAIRN_RETURN_IF_ERROR(Step());
    CAIRN_ASSIGN_OR_RETURN(const auto change, ChangeOf(topic.settings, {}));
    broker::TopicPast past;
    for (const uint64_t offset : topic.first_offsets) past.first_offsets.emplace_back(offset);
    for (const uint64_t offset : topic.restored_ends) past.restored_ends.emplace_back(offset);
    if (topic.past) {
      CAIRN_ASSIGN_OR_RETURN(past.id, base::Uuid::Parse(topic.past->id));
      past.restored_from = topic.past->restored_from;
    }
    return Block<broker::TopicInfo>([&](const auto& done) {
             node().RestoreTopic(topic.name, past, topic.replication_factor, change, done);
           })
        .status();
  }
  absl::Status AlterTopic(const std::string& name, const TopicSettings& settings) override {
    CAIRN_RETURN_IF_ERROR(Step());
    CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo topic, node().DescribeTopic(name));
    CAIRN_ASSIGN_OR_RETURN(const auto change, ChangeOf(settings, topic.settings));
    return Block<broker::TopicInfo>(
               [&](const auto& done) { node().AlterTopic(name, change, std::nullopt, done); })
        .status();
  }
  std::shared_ptr<backup::PartitionClient> OpenPartition(const std::string& topic,
                                                         int32_t partition) override {
    return std::make_shared<BackupClient>(
        cluster_, workload_, BackupClient::Options{.topic = topic, .partition = partition});
  }

  absl::StatusOr<GroupInfo> DescribeGroup(const std::string& group) override {
    CAIRN_RETURN_IF_ERROR(Step());
    CAIRN_ASSIGN_OR_RETURN(const auto answer, Ask(groups::DescribeCall{group}));
    GroupInfo info{.group = group, .state = answer.state};
    for (const groups::GroupMember& member : answer.group.members) {
      CAIRN_ASSIGN_OR_RETURN(const auto assigned, kafka::DecodeAssignment(member.assignment));
      for (const kafka::TopicPartitions& topic : assigned) {
        for (const int32_t partition : topic.partitions)
          info.partitions.push_back(
              {.topic = topic.topic, .partition = partition, .member = member.id});
      }
    }
    return info;
  }
  absl::StatusOr<state::StateReading> ReadState(const state::Sections& /*sections*/) override {
    CAIRN_RETURN_IF_ERROR(Step());
    state::StateReading read;
    read.state.users.emplace();
    read.state.quotas.emplace();
    read.state.acls.emplace();
    const auto view = node().metadata();
    for (const auto& [principal, rules] : view->metadata.acls.by_principal)
      read.state.acls->insert(rules.begin(), rules.end());

    read.state.offsets.emplace();
    for (const std::string& group : groups_) {
      CAIRN_ASSIGN_OR_RETURN(const auto answer, Ask(groups::ReadOffsetsCall{group}));
      for (const groups::CommittedOffset& one : answer.offsets) {
        const auto topic = node().DescribeTopic(one.topic);
        if (!topic.ok() || topic->id != one.topic_id) continue;
        (*read.state.offsets)[group][{one.topic, one.partition}] = {
            .offset = static_cast<uint64_t>(one.offset), .of_queue = one.of_queue.has_value()};
      }
    }
    return read;
  }
  std::vector<absl::Status> Apply(const state::Plan& plan) override {
    std::vector<absl::Status> results;
    results.reserve(plan.changes.size());
    for (const state::Change& change : plan.changes) {
      const auto* const rule = std::get_if<security::AclRule>(&change.edit);
      results.push_back(rule != nullptr ? AddAcl(*rule)
                                        : Commit(std::get<state::OffsetsEdit>(change.edit)));
    }
    return results;
  }
  schemas::RegistryPost Registry() override {
    return [this](const std::string& target, const nlohmann::json& body) {
      return AskRegistry("POST", target, base::DumpJson(body));
    };
  }

  absl::StatusOr<nlohmann::json> AskRegistry(const std::string& method, const std::string& target,
                                             const std::string& body = "") {
    CAIRN_RETURN_IF_ERROR(Step());
    const http::Request request{.method = method,
                                .path = target,
                                .body = body,
                                .headers = {{"content-type", "application/json"}}};
    CAIRN_ASSIGN_OR_RETURN(const auto response, Block<http::Response>([&](const auto& done) {
                             cluster_.machine(0).schemas().Serve(
                                 request, std::make_unique<PermitAll>(), done);
                           }));
    CAIRN_ASSIGN_OR_RETURN(const std::string text,
                           decoding::ReadRegistryResponse(response.status, response.body));
    return base::ParseJson(text);
  }

  absl::Status Commit(const state::OffsetsEdit& edit) {
    CAIRN_RETURN_IF_ERROR(Step());
    groups::CommitCall call{.group = edit.group};
    for (const auto& [place, committed] : edit.offsets) {
      CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo topic, node().DescribeTopic(place.first));
      call.offsets.push_back(
          {topic.name, topic.id, place.second, static_cast<int64_t>(committed.offset)});
      if (committed.of_queue) call.offsets.back().of_queue.emplace(true);
    }
    return Ask(call).status();
  }

 private:
  cluster::Node& node() const { return cluster_.machine(0).node(); }

  absl::Status AddAcl(const security::AclRule& rule) {
    CAIRN_RETURN_IF_ERROR(Step());
    return Block<cluster::CommandResult>([&](const auto& done) {
             node().commands().Run(cluster::ChangeAcls{.add = {rule}}, done);
           })
        .status();
  }

  // Consumers get time to act between any two steps.
  absl::Status Step() {
    if (steps_left_ == 0) return absl::CancelledError("killed");
    --steps_left_;
    Pause(world_.Between(1, world_.Chance(300) ? 3'000 : 20));
    return absl::OkStatus();
  }

  static TopicInfo InfoOf(const broker::TopicInfo& topic) {
    TopicInfo info{
        .name = topic.name, .id = topic.id.ToString(), .partition_count = topic.partition_count};
    info.restored_from = topic.restored_from;
    info.settings = {.max_record_bytes = topic.settings.max_record_bytes,
                     .max_batch_bytes = topic.settings.max_batch_bytes,
                     .kafka_configs = topic.settings.kept};
    for (int32_t i = 0; i < topic.partition_count; ++i) info.partitions.push_back({.partition = i});
    return info;
  }

  static absl::StatusOr<broker::TopicSettingsChange> ChangeOf(const TopicSettings& settings,
                                                              const broker::TopicSettings& now) {
    broker::TopicConfigChange configs({}, now);
    for (const std::string& name : settings.use_default) configs.Reset(name);
    for (const auto& [name, text] : settings.kafka_configs) {
      if (const auto refusal = configs.Set(name, text))
        return absl::InvalidArgumentError(refusal->why);
    }

    broker::TopicSettingsChange change = configs.change();
    for (const auto& [name, value] : restore::SettingsByName(settings))
      change.*broker::FindTopicSetting(name)->change = value;
    return change;
  }

  SimCluster& cluster_;
  Workload& workload_;
  World& world_ = cluster_.world();
  const std::vector<std::string> groups_;
  ImmediateStore store_;
  int64_t steps_left_ = INT64_MAX;
};

}  // namespace cairn::sim
