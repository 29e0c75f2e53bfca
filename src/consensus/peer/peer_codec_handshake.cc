// The frames that open a connection between peers and keep it alive. A part of peer_codec.h.
#include <string_view>

#include "base/status_macros.h"
#include "consensus/peer/peer_codec.h"
#include "consensus/peer/peer_fields.h"

namespace cairn::consensus {
namespace {

void PutIdentity(const PeerIdentity& identity, Writer& writer) {
  writer.Put(identity.cluster)
      .Put(identity.node_uuid)
      .Put(identity.node)
      .PutString(identity.name, kMaxPeerNameBytes)
      .PutString(identity.address, kMaxPeerAddressBytes);
}

void TakeIdentity(Reader& reader, PeerIdentity& identity) {
  reader.Take(identity.cluster)
      .Take(identity.node_uuid)
      .Take(identity.node)
      .TakeString(identity.name, kMaxPeerNameBytes)
      .TakeString(identity.address, kMaxPeerAddressBytes);
}

// The optional parts, each after the ones before. Earlier programs read nothing behind what they
// know.
void PutRun(const PeerIdentity& identity, Writer& writer, std::string_view target_name = "",
            const DiskMark& mark = {}) {
  if (identity.run.is_nil()) return;
  writer.Put(identity.run).Put(identity.run_started_ms);
  if (identity.cluster_identity.empty() && target_name.empty() && mark.counter == 0) return;
  writer.PutString(identity.cluster_identity, kMaxPeerNameBytes)
      .PutString(target_name, kMaxPeerNameBytes);
  if (mark.counter != 0) writer.Put(mark.run).Put(mark.counter);
}

// Returns the name of the target.
std::string TakeRun(Reader& reader, PeerIdentity& identity) {
  constexpr size_t kRunBytes = 24;
  std::string target_name;
  if (reader.left() < kRunBytes) return target_name;
  reader.Take(identity.run).Take(identity.run_started_ms);
  if (reader.left() == 0) return target_name;
  reader.TakeString(identity.cluster_identity, kMaxPeerNameBytes)
      .TakeString(target_name, kMaxPeerNameBytes);
  return target_name;
}

void TakeMark(Reader& reader, DiskMark& mark) {
  constexpr size_t kMarkBytes = 24;
  if (reader.left() >= kMarkBytes) reader.Take(mark.run).Take(mark.counter);
}

// A handshake frame may say more than we understand, but in its control section only.
absl::Status HandshakeComplete(const Reader& reader, const Frame& frame, std::string_view what) {
  if (reader.failed() || !frame.body().empty() || frame.body_crc != 0 || frame.group.value() != 0) {
    return Malformed(what);
  }
  return absl::OkStatus();
}

}  // namespace

void EncodeHello(const Hello& hello, env::SliceBuffer& to) {
  Writer writer;
  writer.Put(hello.version_min)
      .Put(hello.version_max)
      .Put<uint8_t>(static_cast<uint8_t>(hello.purpose))
      .Put(hello.target);
  PutIdentity(hello.from, writer);
  PutRun(hello.from, writer, hello.target_name, hello.target_mark);
  AppendFrame(FrameType::kHello, GroupId(0), writer.bytes(), 0, 0, to);
}

absl::StatusOr<Hello> DecodeHello(const Frame& frame) {
  Hello hello;
  uint8_t purpose = 0;
  Reader reader(frame.control);
  reader.Take(hello.version_min).Take(hello.version_max).Take(purpose).Take(hello.target);
  reader.Require(hello.version_min <= hello.version_max && purpose >= 1 && purpose <= 2);
  hello.purpose = purpose == 1 ? PeerPurpose::kPeer : PeerPurpose::kCalls;
  TakeIdentity(reader, hello.from);
  hello.target_name = TakeRun(reader, hello.from);
  TakeMark(reader, hello.target_mark);
  CAIRN_RETURN_IF_ERROR(HandshakeComplete(reader, frame, "hello"));
  return hello;
}

void EncodeWelcome(const Welcome& welcome, env::SliceBuffer& to) {
  Writer writer;
  writer.Put(welcome.version);
  PutIdentity(welcome.from, writer);
  PutRun(welcome.from, writer, "", welcome.dialler_mark);
  AppendFrame(FrameType::kWelcome, GroupId(0), writer.bytes(), 0, 0, to);
}

absl::StatusOr<Welcome> DecodeWelcome(const Frame& frame) {
  Welcome welcome;
  Reader reader(frame.control);
  reader.Take(welcome.version);
  TakeIdentity(reader, welcome.from);
  TakeRun(reader, welcome.from);
  TakeMark(reader, welcome.dialler_mark);
  CAIRN_RETURN_IF_ERROR(HandshakeComplete(reader, frame, "welcome"));
  return welcome;
}

void EncodeRefusal(const Refusal& refusal, env::SliceBuffer& to) {
  // Leaves room for the fixed fields within the limit of a handshake frame.
  constexpr size_t kMaxText = 1024;
  Writer writer;
  writer.Put<uint8_t>(static_cast<uint8_t>(refusal.reason)).PutString(refusal.text, kMaxText);
  if (!refusal.from.node_uuid.is_nil()) {
    PutIdentity(refusal.from, writer);
    PutRun(refusal.from, writer);
  }
  AppendFrame(FrameType::kRefusal, GroupId(0), writer.bytes(), 0, 0, to);
}

absl::StatusOr<Refusal> DecodeRefusal(const Frame& frame) {
  Refusal refusal;
  uint8_t reason = 0;
  Reader reader(frame.control);
  reader.Take(reason).TakeString(refusal.text, kMaxHandshakeBytes);
  if (reader.left() > 0) TakeIdentity(reader, refusal.from);
  TakeRun(reader, refusal.from);
  CAIRN_RETURN_IF_ERROR(HandshakeComplete(reader, frame, "refusal"));
  if (reason <= static_cast<uint8_t>(RefusalReason::kRemoved)) {
    refusal.reason = static_cast<RefusalReason>(reason);
  }
  return refusal;
}

void EncodePing(env::SliceBuffer& to) { AppendFrame(FrameType::kPing, GroupId(0), {}, 0, 0, to); }

absl::Status DecodePing(const Frame& frame) {
  if (frame.group.value() != 0) return Malformed("ping");
  return Complete(Reader(frame.control), frame, "ping");
}

}  // namespace cairn::consensus
