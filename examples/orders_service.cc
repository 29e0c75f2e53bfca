// A service that stores orders: what is POSTed to /orders is answered with 201 once it is on disk,
// and with 503 when the client should come again.
//
// Usage: orders_service PORT [HOST:PORT]

#include <arpa/inet.h>
#include <unistd.h>

#include <csignal>
#include <future>
#include <iostream>
#include <memory>
#include <string>
#include <thread>

#include "cairn/error.h"
#include "cairn/producer.h"

using std::chrono_literals::operator""ms;

// One request of HTTP/1.1: its first line and its body. Empty when the client went away.
struct Request {
  std::string line;
  std::string body;
};
Request Read(int socket) {
  std::string text;
  char buffer[4096];
  size_t head = std::string::npos;
  size_t length = 0;
  while (head == std::string::npos || text.size() < head + 4 + length) {
    const ssize_t got = read(socket, buffer, sizeof buffer);
    if (got <= 0 || text.size() > 1'000'000) return {};
    text.append(buffer, static_cast<size_t>(got));
    if (head != std::string::npos) continue;
    head = text.find("\r\n\r\n");
    if (head == std::string::npos) continue;
    const size_t field = text.find("Content-Length: ");
    if (field < head) length = std::stoul(text.substr(field + 16, 7));
  }
  return {text.substr(0, text.find("\r\n")), text.substr(head + 4, length)};
}

// What the client is told about an order.
std::string Store(cairn::Producer& producer, const std::string& order) {
  std::promise<absl::StatusOr<cairn::Delivery>> promise;
  auto answer = promise.get_future();
  // A callback may own what it needs. A full buffer means that the cluster is away: say so at once.
  const absl::Status taken = producer.ProduceFor(
      {.value = order}, 200ms,
      [promise = std::move(promise)](const auto& stored) mutable { promise.set_value(stored); });
  const absl::StatusOr<cairn::Delivery> stored = taken.ok() ? answer.get() : taken;
  if (stored.ok()) {
    return "201 Created\r\nLocation: /orders/" + std::to_string(stored->partition) + "/" +
           std::to_string(stored->offset);
  }
  std::cerr << stored.status().message() << '\n';
  // Only what is certainly not stored may be sent again without a second look.
  return cairn::OutcomeOf(stored.status()) == cairn::Outcome::kNotStored
             ? "503 Service Unavailable\r\nRetry-After: 1"
             : "504 Gateway Timeout";
}

void Serve(cairn::Producer& producer, int socket) {
  const Request request = Read(socket);
  const bool is_order = request.line.starts_with("POST /orders ");
  const std::string answer = "HTTP/1.1 " +
                             (is_order ? Store(producer, request.body) : "404 Not Found") +
                             "\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
  (void)!write(socket, answer.data(), answer.size());
  close(socket);
}

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  auto client = cairn::Client::Create({.address = argc > 2 ? argv[2] : "127.0.0.1:8400"});
  auto producer = client.ok()
                      ? cairn::Producer::Create(*client, {.topic = "orders", .linger_ms = 0})
                      : client.status();
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  const int on = 1;
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(argc > 1 ? std::stoi(argv[1]) : 0));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (!producer.ok() ||
      bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 ||
      listen(listener, 128) != 0) {
    std::cerr << (producer.ok() ? "the port is taken" : producer.status().ToString()) << '\n';
    return 1;
  }
  while (true) {
    const int accepted = accept(listener, nullptr, nullptr);
    if (accepted >= 0) std::thread(Serve, std::ref(**producer), accepted).detach();
  }
}
