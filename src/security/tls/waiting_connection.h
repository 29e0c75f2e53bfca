// WaitingConnection: a connection in a queue, which notices when its peer gives up.
//
// It reads ahead until its owner's first Read, and then returns the same bytes as the connection
// below would have. Belongs to that connection's executor.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "env/executor.h"
#include "env/network.h"

namespace cairn::security {

class WaitingConnection final : public env::Connection {
 public:
  // `on_left` runs if the stream ends or breaks before the first Read or Close. It may destroy
  // this object.
  WaitingConnection(std::unique_ptr<env::Connection> below, env::Executor& executor,
                    absl::AnyInvocable<void()> on_left);
  ~WaitingConnection() override { Close(); }

  void Read(std::span<char> into, ReadCallback done) override;
  using env::Connection::Write;
  void Write(std::vector<env::Slice> data, WriteCallback done) override;
  void Close() override;
  const std::string& peer_address() const override { return below_->peer_address(); }
  int64_t opened_ns() const override { return below_->opened_ns(); }
  uint64_t DeliveredBytes() override { return below_->DeliveredBytes(); }
  // The descriptor would lack the bytes that were read ahead.
  std::optional<int> ReleaseDescriptor() override { return std::nullopt; }

 private:
  struct Ahead;

  void ReadAhead();

  const std::unique_ptr<env::Connection> below_;
  env::Executor& executor_;
  const std::shared_ptr<Ahead> ahead_;  // shared with the read below, which may end last
};

}  // namespace cairn::security
