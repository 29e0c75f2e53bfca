// How a queue's worker finds the nodes of its cluster, against scripted nodes.
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "cairn/queue_consumer.h"
#include "cairn/v1/admin.grpc.pb.h"
#include "cairn/v1/queues.grpc.pb.h"
#include "client/client_impl.h"

namespace cairn::client {
namespace {

// Delivers jobs with a lock of an hour at once, but describes topics only after three failures.
class StartingQueueNode final : public v1::Queues::Service, public v1::Admin::Service {
 public:
  explicit StartingQueueNode(std::string peer) : peer_(std::move(peer)) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(static_cast<v1::Queues::Service*>(this));
    builder.RegisterService(static_cast<v1::Admin::Service*>(this));
    server_ = builder.BuildAndStart();
  }
  ~StartingQueueNode() override { Stop(); }

  void Stop() { server_->Shutdown(std::chrono::system_clock::now()); }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }
  int acknowledgements() const { return acknowledgements_; }

  grpc::Status DescribeTopic(grpc::ServerContext* /*context*/,
                             const v1::DescribeTopicRequest* /*request*/,
                             v1::DescribeTopicResponse* response) override {
    if (++descriptions_ <= 3) return {grpc::StatusCode::UNAVAILABLE, "starting"};
    response->add_nodes()->set_address(peer_);
    return grpc::Status::OK;
  }

  grpc::Status Receive(grpc::ServerContext* /*context*/, const v1::ReceiveRequest* /*request*/,
                       v1::ReceiveResponse* response) override {
    response->add_jobs()->set_topic("t");
    response->set_lock_ms(3'600'000);
    return grpc::Status::OK;
  }

  grpc::Status Acknowledge(grpc::ServerContext* /*context*/, const v1::AcknowledgeRequest* request,
                           v1::AcknowledgeResponse* /*response*/) override {
    acknowledgements_ += request->acknowledgements_size();
    return grpc::Status::OK;
  }

 private:
  const std::string peer_;
  int port_ = 0;
  std::atomic<int> descriptions_ = 0;
  std::atomic<int> acknowledgements_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

TEST(QueueWorkerTest, KeepsLookingForOtherNodesWhileItHoldsAJob) {
  StartingQueueNode other("");
  StartingQueueNode seed(other.address());
  const auto client = Client::Create({.address = seed.address()}).value();
  QueueConsumer consumer(client, {.group = "q", .topics = {"t"}});
  auto jobs = consumer.NextJobs(1, 0).value();
  ASSERT_EQ(jobs.size(), 1U);

  const auto limit = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  while (client->impl().brokers().count() < 2 && std::chrono::steady_clock::now() < limit) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  seed.Stop();

  EXPECT_EQ(jobs.front().Accept(), absl::OkStatus());
  EXPECT_EQ(other.acknowledgements(), 1);
}

}  // namespace
}  // namespace cairn::client
