// What the frames between nodes say, as values and as bytes. docs/formats/peer.md has the bytes.
//
// Decoding is strict: a frame that Encode would not have written is an error, but for the
// handshake, where a newer version may say more than we understand. Pure functions, any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "base/uuid.h"
#include "consensus/peer/disk_mark.h"
#include "consensus/peer/peer_frame.h"
#include "consensus/raft/raft_message.h"
#include "env/slice.h"

namespace cairn::consensus {

// The versions of the protocol that this program speaks; see docs/formats/peer.md.
inline constexpr uint16_t kPeerVersionMin = 2;
inline constexpr uint16_t kPeerVersionMax = 8;
inline constexpr uint16_t kPeerVersionWithLanes = 4;
inline constexpr uint16_t kPeerVersionWithLevel8 = 7;
inline constexpr uint16_t kPeerVersionWithLevel9 = 8;
// The lowest version that has this message.
uint16_t PeerVersionOf(const Message& message);
// The form of `message` for a peer whose version is lower than that; nullopt: there is none.
std::optional<Message> ForOlderPeer(const Message& message);

// Whoever sends more at once (8192 headers of 80 bytes) splits the message.
inline constexpr size_t kMaxEntriesPerMessage = 8192;
// All entries of one message; a message of one entry of the largest size is within it.
inline constexpr size_t kMaxMessageBodyBytes = 64u << 20;
// The state of a group's machine in an InstallSnapshot, and the payload of a call.
inline constexpr size_t kMaxPayloadBytes = 64u << 20;
inline constexpr size_t kMaxPeerNameBytes = 255;
inline constexpr size_t kMaxPeerAddressBytes = 300;
// Of an error on the wire. What is longer is cut by the sender.
inline constexpr size_t kMaxErrorTextBytes = 4096;
inline constexpr size_t kMaxErrorFields = 32;

// Who a node is.
struct PeerIdentity {
  base::Uuid cluster;    // nil: of none yet
  base::Uuid node_uuid;  // kept in its data directory
  NodeId node;           // 0: not registered yet
  std::string name;
  std::string address;  // where others reach it, "host:port"
  // The process that speaks: two with one node_uuid use copies of one data directory. Nil: of a
  // program that does not say.
  base::Uuid run;
  int64_t run_started_ms = 0;  // wall clock
  // Of its cluster, or of the one that it is to join (docs/adr/0090); "": none.
  std::string cluster_identity = {};

  friend bool operator==(const PeerIdentity&, const PeerIdentity&) = default;
};

// How a node has met a peer.
struct Meeting {
  std::string dialled = {};  // the address at which it found the peer; "": the peer has called
  // As in the caller's Hello.
  NodeId target = {};
  std::string target_name = {};
};

// What a connection is for.
enum class PeerPurpose : uint8_t {
  kPeer = 1,   // Raft messages and calls of a registered node; a newer one takes its place
  kCalls = 2,  // calls alone, of anybody
};

// The dialler's first frame.
struct Hello {
  uint16_t version_min = kPeerVersionMin;
  uint16_t version_max = kPeerVersionMax;
  PeerPurpose purpose = PeerPurpose::kPeer;
  PeerIdentity from;
  NodeId target;                 // the node that it means to reach; 0: any node
  std::string target_name = {};  // "": unknown, or the dialler is older than 0.8
  DiskMark target_mark = {};     // the last one that the sender has heard from the target

  friend bool operator==(const Hello&, const Hello&) = default;
};

// The answer of the node that was reached.
struct Welcome {
  uint16_t version = kPeerVersionMax;
  PeerIdentity from;
  DiskMark dialler_mark = {};  // the last one that the sender has heard from the dialler

  friend bool operator==(const Welcome&, const Welcome&) = default;
};

enum class RefusalReason : uint8_t {
  kOther = 0,  // and what a newer version calls something else
  kWrongVersion = 1,
  kWrongCluster = 2,
  kWrongTarget = 3,
  kNotAllowed = 4,
  kOverloaded = 5,
  kRemoved = 6,  // the cluster has removed the node, for ever
};

// The other answer; the connection ends behind it.
struct Refusal {
  RefusalReason reason = RefusalReason::kOther;
  std::string text;
  // Who refuses; the original, if it is a copy that is refused; without a node_uuid: of a program
  // that does not say.
  PeerIdentity from;

  friend bool operator==(const Refusal&, const Refusal&) = default;
};

// A call: `method` and `payload` mean something to the layers above only.
struct Request {
  uint64_t id = 0;
  uint16_t method = 0;
  std::string payload;

  friend bool operator==(const Request&, const Request&) = default;
};

// The answer to the request with this id: a payload, or an error with its code, its text and the
// ErrorInfo it carries (base/error_info.h).
struct Response {
  uint64_t id = 0;
  absl::StatusOr<std::string> result = "";
};

void EncodeHello(const Hello& hello, env::SliceBuffer& to);
void EncodeWelcome(const Welcome& welcome, env::SliceBuffer& to);
void EncodeRefusal(const Refusal& refusal, env::SliceBuffer& to);
void EncodePing(env::SliceBuffer& to);

// Nothing is appended on an error: INVALID_ARGUMENT for a message over the limits above. Bodies of
// entries are not copied, but for small ones.
absl::Status EncodeMessage(GroupId group, const Message& message, env::SliceBuffer& to);

// The checksum is the payload's CRC32C, so that it is made outside of locks. The payload is within
// kMaxPayloadBytes.
void EncodeRequest(uint64_t id, uint16_t method, std::shared_ptr<const std::string> payload,
                   uint32_t payload_crc, env::SliceBuffer& to);
void EncodeResponse(uint64_t id, std::shared_ptr<const std::string> payload, uint32_t payload_crc,
                    env::SliceBuffer& to);
void EncodeErrorResponse(uint64_t id, const absl::Status& error, env::SliceBuffer& to);

bool IsRaftMessage(FrameType type);

// Each is given a frame of its own type. Errors: INVALID_ARGUMENT for what Encode does not write,
// DATA_LOSS for a body whose CRC does not hold. Messages and requests take over the frame's buffer.
absl::StatusOr<Hello> DecodeHello(const Frame& frame);
absl::StatusOr<Welcome> DecodeWelcome(const Frame& frame);
absl::StatusOr<Refusal> DecodeRefusal(const Frame& frame);
absl::Status DecodePing(const Frame& frame);
absl::StatusOr<Message> DecodeMessage(Frame frame);
absl::StatusOr<Request> DecodeRequest(Frame frame);
absl::StatusOr<Response> DecodeResponse(Frame frame);

}  // namespace cairn::consensus
