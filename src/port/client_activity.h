// ClientActivity: where the server of a protocol notes what one connection does, for the
// ClientTable.
//
// A cheap handle: its copies refer to the same connection, and may outlive it. A
// default-constructed one ignores everything. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

namespace cairn::port {

class ClientEntry;

enum class ClientProtocol : uint8_t { kKafka, kGrpc, kHttp };
// What a request does with a name that the client is permitted to use.
enum class ClientUse : uint8_t { kProduces, kConsumes, kJoinsGroup };

class ClientActivity {
 public:
  ClientActivity() = default;
  explicit ClientActivity(std::shared_ptr<ClientEntry> entry) : entry_(std::move(entry)) {}

  void CountRequest(std::string_view client_id = {}) const;
  void CountReceived(size_t size_bytes) const;
  void CountSent(size_t size_bytes) const;
  // A quota pauses the client for this long from now.
  void NotePause(int64_t pause_ns) const;

  void SetProtocol(ClientProtocol protocol) const;
  void SetUser(std::string_view user) const;
  void SetSoftware(std::string_view name, std::string_view version) const;
  // Takes the software from the first product of an HTTP User-Agent.
  void SetUserAgent(std::string_view agent) const;
  void SetRack(std::string_view rack) const;
  // Also sets the user, because a proxy's connection carries the requests of several.
  void NoteUse(std::string_view user, ClientUse use, std::string_view name) const;

  // Removes the connection from the table. Idempotent.
  void Close() const;

 private:
  std::shared_ptr<ClientEntry> entry_;  // shared with the table
};

}  // namespace cairn::port
