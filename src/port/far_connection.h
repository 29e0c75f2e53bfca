// FarConnection: a connection that belongs to one loop, for whoever lives on another one.
//
// A client may say which protocol it speaks only behind the handshake, and be on the wrong loop by
// then. Bytes are copied once more on their way: for small requests.
#pragma once

#include <memory>
#include <string>

#include "env/executor.h"
#include "env/network.h"

namespace cairn::port {

// As env::Connection, used on `here`.
class FarConnection final : public env::Connection {
 public:
  // `connection` belongs to `home`, which this is called on. Both executors outlive what is posted.
  FarConnection(std::unique_ptr<env::Connection> connection, env::Executor& home,
                env::Executor& here);
  ~FarConnection() override { Close(); }

  void Read(std::span<char> into, ReadCallback done) override;
  using env::Connection::Write;
  void Write(std::vector<env::Slice> data, WriteCallback done) override;
  void Close() override;
  const std::string& peer_address() const override { return peer_; }
  uint64_t DeliveredBytes() override;
  std::optional<int> ReleaseDescriptor() override { return std::nullopt; }

 private:
  struct Home;
  struct Here;

  env::Executor& home_executor_;
  env::Executor& here_executor_;
  const std::string peer_;
  // Shared with what is on its way between the loops, each used on its own.
  std::shared_ptr<Home> home_;
  std::shared_ptr<Here> here_;
};

}  // namespace cairn::port
