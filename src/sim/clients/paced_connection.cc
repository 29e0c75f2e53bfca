#include "sim/clients/paced_connection.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace cairn::sim {
namespace {

// A slow client moves 20 kB/s in each direction.
constexpr size_t kPacedBytes = 1'000;
constexpr int64_t kPaceStepMs = 50;

class PacedConnection final : public env::Connection {
 public:
  PacedConnection(World& world, std::string host, std::unique_ptr<env::Connection> socket)
      : link_(std::make_shared<Link>(Link{world, std::move(host), std::move(socket)})) {}
  ~PacedConnection() override { link_->socket->Close(); }

  void Read(std::span<char> into, ReadCallback done) override {
    if (link_->pace() == ClientPace::kFull) return link_->socket->Read(into, std::move(done));
    Step(link_, [into, then = std::move(done)](const SharedLink& link) mutable {
      link->socket->Read(into.first(std::min(into.size(), kPacedBytes)), std::move(then));
    });
  }
  void Write(std::vector<env::Slice> data, WriteCallback done) override {
    if (link_->pace() == ClientPace::kFull)
      return link_->socket->Write(std::move(data), std::move(done));
    std::string bytes;
    for (const env::Slice& slice : data) bytes += slice.view();
    const size_t first = std::min((bytes.size() + 1) / 2, kPacedBytes);
    WritePiece(link_, bytes, first, std::move(done));
  }
  void Close() override { link_->socket->Close(); }
  const std::string& peer_address() const override { return link_->socket->peer_address(); }
  std::optional<int> ReleaseDescriptor() override { return std::nullopt; }

 private:
  struct Link {
    World& world;
    std::string host;
    std::unique_ptr<env::Connection> socket;

    ClientPace pace() const {
      const auto found = world.paces.find(host);
      return found == world.paces.end() ? ClientPace::kFull : found->second;
    }
  };
  using SharedLink = std::shared_ptr<Link>;  // with the pending steps

  // Calls `next` after a pause, which lasts while the client is stalled.
  static void Step(const SharedLink& link, absl::AnyInvocable<void(const SharedLink&)> next) {
    link->world.After(kPaceStepMs, [link, then = std::move(next)]() mutable {
      link->pace() == ClientPace::kStalled ? Step(link, std::move(then)) : then(link);
    });
  }

  static void WritePiece(const SharedLink& link, const std::string& bytes, size_t size,
                         WriteCallback done) {
    link->socket->Write(
        bytes.substr(0, size), [link, rest = bytes.substr(size),
                                then = std::move(done)](const absl::Status& status) mutable {
          if (!status.ok() || rest.empty()) return then(status);
          if (link->pace() == ClientPace::kCut) {
            link->world.coverage.Reached("request-cut");
            link->socket->Close();
            return then(absl::UnavailableError("the connection was cut"));
          }
          Step(link, [rest, last = std::move(then)](const SharedLink& same) mutable {
            const size_t most = same->pace() == ClientPace::kFull ? SIZE_MAX : kPacedBytes;
            WritePiece(same, rest, std::min(rest.size(), most), std::move(last));
          });
        });
  }

  const SharedLink link_;
};

}  // namespace

std::unique_ptr<env::Connection> WithPace(World& world, std::string host,
                                          std::unique_ptr<env::Connection> socket) {
  return std::make_unique<PacedConnection>(world, std::move(host), std::move(socket));
}

}  // namespace cairn::sim
