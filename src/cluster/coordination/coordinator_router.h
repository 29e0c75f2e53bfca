// CoordinatorRouter: takes typed calls to the coordinators of an internal topic. A key belongs to
// one partition, and the leader of that partition runs the coordinator for it.
//
// A call is a PeerCall whose answer has a kafka::ErrorCode `error`. Call() requires KeyOf(request)
// of it, and CallAll() requires Merge(all, one). coordinated_topic.h is the receiving side.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/gather.h"
#include "broker/internal_topic.h"
#include "broker/topic_setting_table.h"
#include "cluster/node/node.h"
#include "cluster/plan/commands/features.h"
#include "env/scope.h"
#include "kafka/error_code.h"

namespace cairn::cluster {

struct CoordinatorAddress {
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  NodeId node;
  std::string address;  // "host:port"
};

// Thread-safe. Callbacks run on any thread, possibly within the call.
class CoordinatorRouter {
 public:
  // The referents outlive the router.
  struct Options {
    broker::InternalTopic topic;
    broker::TopicSettingsChange settings;
    Node& node;
    env::Executor& executor;
    // The first Locate commits the level of this feature. While a node lacks it, no key has a
    // coordinator, and `on_disabled` gets the cause.
    std::optional<Feature> feature = std::nullopt;
    std::function<void(const absl::Status& why)> on_disabled = nullptr;
    // Rewrites the error of a call that the named node did not answer. May be empty.
    std::function<absl::Status(std::string_view node, const absl::Status& why)> explain = nullptr;
  };
  explicit CoordinatorRouter(Options options)
      : routing_(std::move(options)), scope_(routing_.executor) {}

  // True once the topic exists and its feature is enabled.
  bool exists() const;

  // Finds the key's coordinator. Enables the feature and creates the topic if necessary.
  void Locate(std::string_view key, absl::AnyInvocable<void(CoordinatorAddress)> done);

  // 0 stands for a partition without a known leader, also while the topic does not exist.
  NodeId LeaderOf(std::string_view key) const;
  // The leaders for `keys`; for none, those of all partitions.
  std::set<NodeId> Leaders(std::span<const std::string> keys = {}) const;
  std::vector<int32_t> LedPartitions() const;

  // Calls the coordinator of the request's key. If there is none, the answer has an error code.
  // Errors: as CallNode.
  template <typename Method>
  void Call(typename Method::Request request, PeerDone<Method> done,
            int64_t timeout_ns = Method::kTimeoutNs) {
    const std::string key = Method::KeyOf(request);
    Locate(key, [this, timeout_ns, asked = std::move(request),
                 then = std::move(done)](const CoordinatorAddress& found) mutable {
      if (found.error != kafka::ErrorCode::kNone) return then(Refusal<Method>(found.error));
      CallNode<Method>(found.node, std::move(asked), std::move(then), timeout_ns);
    });
  }

  // Errors: those of Node::CallPeer, as Options::explain rewrites them.
  template <typename Method>
  void CallNode(NodeId to, typename Method::Request request, PeerDone<Method> done,
                int64_t timeout_ns = Method::kTimeoutNs) {
    routing_.node.CallPeer<Method>(
        to, std::move(request),
        [explain = Explainer(to), then = std::move(done)](typename Method::Result result) mutable {
          if (!result.ok()) return then(explain(result.status()));
          then(std::move(result));
        },
        timeout_ns);
  }

  // Calls each of Leaders(keys) once, and merges the answers. If one is missing, `all` has an error
  // code, and `unanswered` is the error of that call, if it was made.
  template <typename Method>
  using AllDone = absl::AnyInvocable<void(typename Method::Answer all, absl::Status unanswered)>;
  template <typename Method>
  void CallAll(std::span<const std::string> keys, const typename Method::Request& request,
               AllDone<Method> done) {
    constexpr auto kMissing = kafka::ErrorCode::kCoordinatorNotAvailable;
    if (!exists()) return done({}, absl::OkStatus());
    const std::set<NodeId> leaders = Leaders(keys);
    if (leaders.contains(NodeId())) return done(Refusal<Method>(kMissing), absl::OkStatus());
    using Merged = std::pair<typename Method::Answer, absl::Status>;
    const base::Gather<Merged> gather([then = std::move(done)](Merged&& merged) mutable {
      then(std::move(merged.first), std::move(merged.second));
    });
    for (const NodeId leader : leaders) {
      CallNode<Method>(leader, request, gather.Part([](Merged& all, typename Method::Result one) {
        all.second.Update(one.status());
        Add<Method>(all.first, one.ok() ? *std::move(one) : Refusal<Method>(kMissing));
      }));
    }
  }

 protected:
  template <typename Method>
  static typename Method::Answer Refusal(kafka::ErrorCode error) {
    typename Method::Answer answer;
    answer.error = error;
    return answer;
  }
  template <typename Method>
  static void Add(typename Method::Answer& all, typename Method::Answer one) {
    if (one.error != kafka::ErrorCode::kNone) all.error = one.error;
    Method::Merge(all, std::move(one));
  }

  GroupLeadership LeadershipOf(int32_t partition) const;
  // Proposes the topic's own settings if it has others.
  void RestoreSettings() const;

  const Options routing_;
  env::Scope scope_;

 private:
  absl::Status CheckMayEnable() const;
  void CreateAndLocate(int32_t partition, absl::AnyInvocable<void(CoordinatorAddress)> done);
  // The result may outlive the router and the node.
  absl::AnyInvocable<absl::Status(const absl::Status&)> Explainer(NodeId to) const;
};

}  // namespace cairn::cluster
