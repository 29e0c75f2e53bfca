// What a client may send to the server of HTTP/2, cut into reads at random places: calls that begin
// end, and the connection ends within the server's time limits, whatever it says.
#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_network.h"
#include "env/sim/sim_random.h"
#include "http2/client_testing.h"
#include "http2/connections.h"

namespace cairn::http2 {
namespace {

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr size_t kMemoryBytes = 1 << 20;  // of all requests, and what the largest one may take
// The preface and empty settings, so that not every input has to find them.
constexpr std::string_view kBeginning("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0", 33);

// Takes what the server says, and answers nothing.
struct Listener {
  void Read() {
    connection->Read(buffer, [this](absl::StatusOr<size_t> size) {
      ended = !size.ok() || *size == 0;
      if (!ended) Read();
    });
  }

  std::unique_ptr<env::Connection> connection;
  std::array<char, 4096> buffer;
  bool ended = false;
};

void Run(uint64_t seed, std::string_view bytes) {
  env::SimClock clock;
  env::SimExecutor executor(clock);
  env::SimRandom random(seed);
  env::SimNetwork fabric(clock, executor, random, {.max_segment_bytes = seed % 2 ? 7u : 5000u});
  const auto client_host = fabric.AddHost("client", executor);
  const auto server_host = fabric.AddHost("server", executor);
  TestServices services;
  const Application application{
      .methods = services.methods,
      .encode_status =
          [](const absl::Status& status) {
            return WireStatus{status.raw_code(), std::string(status.message()), ""};
          },
      .http =
          [](const http::Request& request, const std::function<void(http::Response)>& respond) {
            respond({.body = request.body});
            return [] {};
          },
      .max_message_bytes = kMemoryBytes,
      .keepalive = {.time_ns = 30 * kSecondNs, .timeout_ns = 30 * kSecondNs}};
  Connections connections(executor, clock, application, RequestMemory(kMemoryBytes));
  auto listener = server_host->Listen("server:1").value();
  listener->Accept([&](absl::StatusOr<std::unique_ptr<env::Connection>> accepted) {
    connections.Serve(*std::move(accepted), nullptr, "", nullptr);
  });
  Listener client;
  client_host->Connect("server:1", [&](absl::StatusOr<std::unique_ptr<env::Connection>> made) {
    client.connection = *std::move(made);
    client.Read();
    std::string sent(seed % 4 < 3 ? kBeginning : "");
    sent += bytes;
    if (!sent.empty()) client.connection->Write(std::move(sent), [](const absl::Status&) {});
  });
  executor.RunFor(120 * kSecondNs);
  CAIRN_CHECK(client.ended, "no client holds a connection for ever");
  client.connection.reset();
  listener.reset();
  services.FinishBusy();
  bool stopped = false;
  connections.Stop(0, [&] { stopped = true; });
  executor.RunFor(kSecondNs);
  CAIRN_CHECK(stopped && fabric.open_streams() == 0, "every call has ended");
}

}  // namespace
}  // namespace cairn::http2

// The first byte: where the reads are cut.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 1) return 0;
  cairn::http2::Run(data[0], {reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
