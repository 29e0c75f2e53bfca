// An HTTP server on loopback that gives the answers that a test has scripted.
#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <deque>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "base/strings.h"

namespace cairn::env {

inline std::string Answer(std::string_view status, std::string_view body,
                          std::string_view headers = "") {
  return base::StrCat("HTTP/1.1 ", status, "\r\nConnection: close\r\n", headers,
                      "Content-Length: ", body.size(), "\r\n\r\n", body);
}

inline std::string Error(std::string_view status, std::string_view code) {
  return Answer(status, base::StrCat("<Error><Code>", code, "</Code></Error>"));
}

// Gives one answer after the other, each on a connection of its own, and keeps the requests.
class ScriptedServer {
 public:
  explicit ScriptedServer(std::deque<std::string> answers) : answers_(std::move(answers)) {
    listener_ = socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    EXPECT_EQ(bind(listener_, reinterpret_cast<sockaddr*>(&address), size), 0);
    EXPECT_EQ(listen(listener_, 8), 0);
    EXPECT_EQ(getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    port_ = ntohs(address.sin_port);
    thread_ = std::thread([this] { Serve(); });
  }
  ~ScriptedServer() {
    shutdown(listener_, SHUT_RDWR);
    thread_.join();
    close(listener_);
  }
  ScriptedServer(const ScriptedServer&) = delete;
  ScriptedServer& operator=(const ScriptedServer&) = delete;

  std::string url() const { return base::StrCat("http://127.0.0.1:", port_); }
  std::vector<std::string> requests() const {
    const base::MutexLock lock(mutex_);
    return requests_;
  }

 private:
  void Serve() {
    for (int client = 0; (client = accept(listener_, nullptr, nullptr)) >= 0; close(client)) {
      std::string request;
      char byte = 0;
      while (!request.ends_with("\r\n\r\n") && recv(client, &byte, 1, 0) == 1) request += byte;
      constexpr std::string_view kLength = "Content-Length: ";
      const size_t field = request.find(kLength);
      size_t left =
          field == std::string::npos ? 0 : std::stoul(request.substr(field + kLength.size()));
      for (; left > 0 && recv(client, &byte, 1, 0) == 1; --left) request += byte;
      const base::MutexLock lock(mutex_);
      requests_.push_back(std::move(request));
      const std::string answer =
          answers_.empty() ? Error("500 No", "Unexpected") : answers_.front();
      if (!answers_.empty()) answers_.pop_front();
      EXPECT_EQ(send(client, answer.data(), answer.size(), MSG_NOSIGNAL),
                static_cast<ssize_t>(answer.size()));
      shutdown(client, SHUT_WR);
      // Closed while something is unread, the connection would lose the answer.
      while (recv(client, &byte, 1, 0) == 1) continue;
    }
  }

  int listener_ = -1;
  uint16_t port_ = 0;
  mutable base::Mutex mutex_;
  std::deque<std::string> answers_ CAIRN_GUARDED_BY(mutex_);
  std::vector<std::string> requests_ CAIRN_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace cairn::env
