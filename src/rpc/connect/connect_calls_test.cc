#include "rpc/connect/connect_calls.h"

#include <gmock/gmock.h>

#include <future>
#include <map>
#include <string>
#include <utility>

#include "log/v1/log.pb.h"

namespace cairn::rpc {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

// Timers that run when the test says so. Only they are used.
class ManualTimers final : public env::Executor {
 public:
  void Post(Task /*task*/) override { FAIL() << "nothing is posted"; }
  TimerId PostAfter(int64_t delay_ns, Task task) override {
    const base::MutexLock lock(mutex_);
    timers_.emplace(++last_, std::pair(delay_ns, std::move(task)));
    return last_;
  }
  void Cancel(TimerId timer) override {
    const base::MutexLock lock(mutex_);
    timers_.erase(timer);
  }

  std::vector<int64_t> delays_ns() {
    const base::MutexLock lock(mutex_);
    std::vector<int64_t> delays;
    delays.reserve(timers_.size());
    for (const auto& [id, timer] : timers_) delays.push_back(timer.first);
    return delays;
  }
  void RunFirst() {
    Task task;
    {
      const base::MutexLock lock(mutex_);
      task = std::move(timers_.begin()->second.second);
      timers_.erase(timers_.begin());
    }
    task();
  }

 private:
  base::Mutex mutex_;
  TimerId last_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::map<TimerId, std::pair<int64_t, Task>> timers_ CAIRN_GUARDED_BY(mutex_);
};

// A service that answers when the test does, and hears how its call ends.
class Service final : public CallEvents {
 public:
  void OnMessage(std::string_view /*message*/) override {}
  void OnNoMessage(const absl::Status& /*why*/) override {}
  void OnWritten(bool /*ok*/) override {}
  void OnCancel() override {}
  void OnDone() override { done.set_value(); }

  std::promise<ServerCall*> begun;
  std::promise<void> done;
};

class ConnectCallsTest : public testing::Test {
 protected:
  ConnectCallsTest() {
    methods_.Add("/log.v1.Log/Produce", {.start = [this](ServerCall& call, std::string_view) {
                   call.TellTo(service_);
                   service_.begun.set_value(&call);
                 }});
  }

  std::future<http::Response> Ask(const std::string& type, const std::string& body,
                                  http::Headers headers) {
    headers.emplace_back("content-type", type);
    auto response = std::make_shared<std::promise<http::Response>>();
    calls_.Carry({.method = "POST",
                  .path = "/log.v1.Log/Produce",
                  .body = body,
                  .headers = std::move(headers)},
                 [response](http::Response answer) { response->set_value(std::move(answer)); });
    return response->get_future();
  }
  // The service's word, late or not.
  void End(ServerCall* call) {
    call->Answer({});
    service_.done.get_future().wait();
  }

  MethodTable methods_;
  Service service_;
  ManualTimers timers_;
  env::WorkerPool workers_{"workers", 1, 16};
  cluster::SharedPools pools_{security::SuperUsers()};
  Readers readers_{pools_, workers_};
  ConnectCalls calls_{methods_, nullptr, readers_, timers_};
};

TEST_F(ConnectCallsTest, AClientIsToldThatItsTimeIsOverAndTheCallGoesOn) {
  auto answer = Ask("application/json", "{}", {{"connect-timeout-ms", "1500"}});
  ServerCall* const call = service_.begun.get_future().get();
  EXPECT_THAT(timers_.delays_ns(), testing::ElementsAre(1'500'000'000));
  timers_.RunFirst();
  const http::Response response = answer.get();
  EXPECT_EQ(response.status, 504);
  EXPECT_THAT(response.body, HasSubstr(R"("code":"deadline_exceeded")"));
  End(call);
}

TEST_F(ConnectCallsTest, AnAnswerInTimeEndsTheDeadline) {
  auto answer = Ask("application/json", "{}", {{"connect-timeout-ms", "9999999999"}});
  End(service_.begun.get_future().get());
  EXPECT_EQ(answer.get().status, 200);
  EXPECT_THAT(timers_.delays_ns(), IsEmpty());
}

TEST_F(ConnectCallsTest, ACallWithoutTimeIsNotBegun) {
  EXPECT_EQ(Ask("application/json", "{}", {{"connect-timeout-ms", "0"}}).get().status, 504);
  workers_.Stop();
  EXPECT_EQ(service_.begun.get_future().wait_for(std::chrono::seconds(0)),
            std::future_status::timeout);
}

TEST_F(ConnectCallsTest, ATimeoutThatIsNoneIsAnInvalidArgument) {
  for (const char* bad : {"1s", "-1", "1.5", "12345678901", " 5"}) {
    const http::Response response =
        Ask("application/proto", "", {{"connect-timeout-ms", bad}}).get();
    EXPECT_EQ(response.status, 400) << bad;
    EXPECT_THAT(response.body, HasSubstr(R"("code":"invalid_argument")"));
  }
}

TEST_F(ConnectCallsTest, GrpcWebSaysItAsGrpcDoes) {
  auto answer = Ask("application/grpc-web+proto", std::string(5, '\0'), {{"grpc-timeout", "2S"}});
  ServerCall* const call = service_.begun.get_future().get();
  EXPECT_THAT(timers_.delays_ns(), testing::ElementsAre(2'000'000'000));
  timers_.RunFirst();
  EXPECT_THAT(answer.get().body, HasSubstr("grpc-status:4\r\n"));
  End(call);
}

}  // namespace
}  // namespace cairn::rpc
