// For tests: a node that is its cluster, served to Kafka's clients on a free port, and a client
// that speaks the protocol by hand.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/strings.h"
#include "cluster/node/health_check.h"
#include "cluster/node/node.h"
#include "consensus/peer/peer_transport.h"
#include "env/event_loop.h"
#include "env/lmdb_store.h"
#include "env/posix.h"
#include "env/raw_client_testing.h"
#include "env/temporary_directory_testing.h"
#include "groups/group_client.h"
#include "groups/group_service.h"
#include "kafka/messages.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/kafka_server.h"
#include "transactions/transaction_service.h"

namespace cairn::kafka_rpc {

class CollectingObserver final : public KafkaObserver {
 public:
  void OnRequest(const RequestOutcome& /*outcome*/) override {}
  void OnUnsupported(const RequestOutcome& outcome) override {
    const base::MutexLock lock(mutex_);
    unsupported_.emplace_back(outcome.api, outcome.version);
  }
  void OnRefused(const RefusedPart& refused) override {
    const base::MutexLock lock(mutex_);
    refused_.push_back(base::StrCat(refused.about, ": ", refused.why));
  }
  void OnClosed(std::string_view /*peer*/, std::string_view why) override {
    const base::MutexLock lock(mutex_);
    closed_.emplace_back(why);
  }
  std::vector<std::pair<int, int>> unsupported() {
    const base::MutexLock lock(mutex_);
    return unsupported_;
  }
  std::vector<std::string> refused() {
    const base::MutexLock lock(mutex_);
    return refused_;
  }
  std::vector<std::string> closed() {
    const base::MutexLock lock(mutex_);
    return closed_;
  }

 private:
  base::Mutex mutex_;
  std::vector<std::pair<int, int>> unsupported_ CAIRN_GUARDED_BY(mutex_);
  std::vector<std::string> refused_ CAIRN_GUARDED_BY(mutex_);
  std::vector<std::string> closed_ CAIRN_GUARDED_BY(mutex_);
};

// A decoded answer borrows from `bytes`.
template <typename Response>
struct Answered {
  std::string bytes;
  Response response;

  const Response* operator->() const { return &response; }
};

// One connection.
class TestClient {
 public:
  explicit TestClient(const std::string& address) : socket_(address) {}

  template <typename Request>
  void Send(const Request& request, int16_t version) {
    env::SliceBuffer body;
    kafka::Encode(request, version, body);
    const kafka::RequestHeader header{.key = static_cast<int16_t>(Request::kApi),
                                      .version = version,
                                      .correlation = ++sent_,
                                      .client_id = std::string_view("test")};
    std::string frame;
    for (const env::Slice& slice : kafka::FrameRequest(header, std::move(body))) {
      frame += slice.view();
    }
    socket_.Send(frame);
  }

  // Sends a request unchanged. Its correlation id must be the next in turn.
  void SendRaw(std::string_view frame) {
    ++sent_;
    socket_.Send(frame);
  }

  // The next answer, which must belong to the next request.
  template <typename Response>
  std::unique_ptr<Answered<Response>> Receive(int16_t version) {
    auto answer = std::make_unique<Answered<Response>>();
    answer->bytes = ReceiveFrame();
    std::string_view rest = answer->bytes;
    EXPECT_GE(rest.size(), 4u) << "the connection was closed";
    if (rest.size() < 4) return answer;
    EXPECT_EQ(kafka::DecodeLength(rest), ++received_) << "correlation";
    rest.remove_prefix(4);
    if (Response::kApi != kafka::ApiKey::kApiVersions &&
        kafka::IsFlexible(Response::kApi, version)) {
      rest.remove_prefix(1);
    }
    const absl::Status read = kafka::Decode(rest, version, answer->response);
    EXPECT_TRUE(read.ok()) << read;
    return answer;
  }

  template <typename Response, typename Request>
  std::unique_ptr<Answered<Response>> Call(const Request& request, int16_t version) {
    Send(request, version);
    return Receive<Response>(version);
  }

  // Without its length; "" when the connection has ended.
  std::string ReceiveFrame() {
    while (buffer_.size() < 4 ||
           buffer_.size() < 4 + static_cast<size_t>(kafka::DecodeLength(buffer_))) {
      const std::string more = socket_.Receive();
      if (more.empty()) return "";
      buffer_ += more;
    }
    const auto length = static_cast<size_t>(kafka::DecodeLength(buffer_));
    std::string frame = buffer_.substr(4, length);
    buffer_.erase(0, 4 + length);
    return frame;
  }

  env::RawClient& socket() { return socket_; }

 private:
  env::RawClient socket_;
  std::string buffer_;
  int32_t sent_ = 0;
  int32_t received_ = 0;
};

class KafkaServerTest : public testing::Test {
 protected:
  KafkaServerTest() {
    listener_ = network_.Listen("127.0.0.1:0").value();
    address_ = listener_->local_address();
    cluster::NodeOptions options;
    options.description = {.name = "node-1", .rpc_address = address_, .rack = "", .version = "1"};
    options.broker.data_dir = directory_.Join("data");
    cluster::Node::Dependencies dependencies;
    dependencies.fs = fs_.get();
    dependencies.clock = &env::SystemClock();
    dependencies.random = &env::SystemRandom();
    dependencies.shards = {{.loop = &shard_, .disk = &disk_}};
    dependencies.network = &network_;
    dependencies.dialer = &dialer_;
    dependencies.open_store = env::OpenLmdbStore;
    node_ = cluster::Node::Open(std::move(dependencies), std::move(options)).value();
    while (!node_->health().Readiness().ok()) std::this_thread::yield();
    Serve();
    network_.Post([this] { AcceptNext(); });
  }

  ~KafkaServerTest() override {
    std::promise<void> closed;
    network_.Post([&] {
      listener_.reset();
      closed.set_value();
    });
    closed.get_future().wait();
    transactions_->Stop();
    groups_->Stop();
    server_->Stop(5000);
    node_->Stop();
    server_.reset();
  }

  // Acts as a node that has just begun to lead everything: it knows only the stored state.
  void StartAnew() {
    groups_->Stop();
    server_->Stop(5000);
    Serve();
  }

  void CreateTopic(const std::string& name, int32_t partitions = 1,
                   const broker::TopicSettingsChange& settings = {}) {
    std::promise<absl::Status> made;
    node_->CreateTopic(
        name, partitions, 0, settings,
        [&](const absl::StatusOr<broker::TopicInfo>& topic) { made.set_value(topic.status()); });
    ASSERT_TRUE(made.get_future().get().ok());
  }

  // Another topic with the same name.
  void Recreate(const std::string& name) {
    std::promise<absl::Status> deleted;
    node_->DeleteTopic(name, [&](const absl::Status& status) { deleted.set_value(status); });
    ASSERT_TRUE(deleted.get_future().get().ok());
    CreateTopic(name);
  }

  // Waits until `condition` holds; the test's own time limit catches a hang.
  static void Await(const std::function<bool()>& condition) {
    while (!condition()) std::this_thread::yield();
  }

  // Asks for the coordinator until there is one: the first question makes the topic of groups.
  void AwaitCoordinator(const std::string& group) {
    TestClient client(address_);
    kafka::FindCoordinatorRequest request;
    request.keys = {group};
    Await([&] {
      const auto found = client.Call<kafka::FindCoordinatorResponse>(request, 4);
      const auto& only = (*found)->coordinators[0];
      if (only.error != 0) return false;
      EXPECT_EQ(std::string(only.host) + ":" + std::to_string(only.port), address_);
      return true;
    });
  }

  CollectingObserver observer_;
  std::string address_;
  env::EventLoop disk_{"test-disk"};
  std::unique_ptr<cluster::Node> node_;
  env::EventLoop groups_loop_{"test-groups"};
  std::unique_ptr<groups::Coordinators> groups_;
  std::unique_ptr<transactions::TransactionService> transactions_;
  std::unique_ptr<KafkaServer> server_;

 private:
  // Leads to the coordinators that run at the moment.
  class GroupRoute final : public groups::CallRoute {
   public:
    explicit GroupRoute(KafkaServerTest& test) : test_(test) {}
    void Carry(groups::AnyPendingCall pending, int64_t timeout_ns) override {
      groups::GroupClient(*test_.node_, *test_.groups_, test_.groups_loop_)
          .Carry(std::move(pending), timeout_ns);
    }

   private:
    KafkaServerTest& test_;
  };

  void Serve() {
    groups_ = std::make_unique<groups::Coordinators>(
        groups::Coordinators::Dependencies{.node = *node_,
                                           .executor = groups_loop_,
                                           .reader = disk_,
                                           .clock = env::SystemClock(),
                                           .random = env::SystemRandom(),
                                           .on_failure =
                                               [](int32_t partition, const absl::Status& why) {
                                                 ADD_FAILURE() << partition << " " << why;
                                               }},
        groups::CoordinatorOptions{.group = {.initial_delay_ms = 0}});
    if (transactions_ == nullptr) {
      groups::ServeGroupCalls(node_->peers(), [this] { return groups_.get(); });
      transactions_ = std::make_unique<transactions::TransactionService>(
          transactions::TransactionService::Dependencies{.node = *node_,
                                                         .groups = group_route_,
                                                         .executor = groups_loop_,
                                                         .reader = disk_,
                                                         .events = nullptr},
          transactions::TransactionOptions());
    }
    server_ = std::make_unique<KafkaServer>(*node_, *groups_, *transactions_, env::SystemClock(),
                                            observer_, KafkaServerOptions{.loops = 2});
  }

  void AcceptNext() {
    listener_->Accept([this](absl::StatusOr<std::unique_ptr<env::Connection>> accepted) {
      if (!accepted.ok()) return;
      server_->Take(*std::move(accepted), "");
      AcceptNext();
    });
  }

  GroupRoute group_route_{*this};
  env::TemporaryDirectory directory_;
  std::unique_ptr<env::FileSystem> fs_ = env::NewPosixFileSystem();
  std::unique_ptr<env::Listener> listener_;
  env::EventLoop shard_{"test-shard"};
  env::EventLoop network_{"test-net"};
  consensus::PlainDialer dialer_{network_};
};

}  // namespace cairn::kafka_rpc
