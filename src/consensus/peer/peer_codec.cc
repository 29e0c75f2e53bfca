#include "consensus/peer/peer_codec.h"

#include <map>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/trace_context.h"
#include "consensus/peer/peer_fields.h"

namespace cairn::consensus {
namespace {

// On the wire an entry stands nowhere in particular.
constexpr log::HeaderSeed kWireSeed = 0;

void PutFields(const RequestVote& m, Writer& w) {
  w.Put(m.term).Put(m.last_index).Put(m.last_term).Put(m.disrupt_leader).Put(m.pre_vote);
}
void PutFields(const RequestVoteResult& m, Writer& w) {
  w.Put(m.term).Put(m.granted).Put(m.pre_vote);
}
void PutFields(const AppendEntriesResult& m, Writer& w) {
  w.Put(m.term).Put(m.rejected).Put(m.last_index).Put(m.hint);
}
void PutFields(const TimeoutNow& m, Writer& w) { w.Put(m.term).Put(m.last_index).Put(m.last_term); }
void PutFields(const Probe& m, Writer& w) { w.Put(m.term).Put(m.sequence); }
void PutFields(const ProbeResult& m, Writer& w) { w.Put(m.term).Put(m.sequence); }
void PutFields(const Quiesce& m, Writer& w) { w.Put(m.term).Put(m.last_index); }
void PutFields(const Wake&, Writer&) {}
void PutFields(const Echo& m, Writer& w) { w.Put(m.sent_ms).Put(m.is_reply); }
void PutFields(const NodeHeartbeat& m, Writer& w) { w.Put(m.epoch).Put(m.sequence); }

void TakeFields(Reader& r, RequestVote& m) {
  r.Take(m.term).Take(m.last_index).Take(m.last_term).Take(m.disrupt_leader).Take(m.pre_vote);
}
void TakeFields(Reader& r, RequestVoteResult& m) {
  r.Take(m.term).Take(m.granted).Take(m.pre_vote);
}
void TakeFields(Reader& r, AppendEntriesResult& m) {
  r.Take(m.term).Take(m.rejected).Take(m.last_index).Take(m.hint);
}
void TakeFields(Reader& r, TimeoutNow& m) { r.Take(m.term).Take(m.last_index).Take(m.last_term); }
void TakeFields(Reader& r, Probe& m) { r.Take(m.term).Take(m.sequence); }
void TakeFields(Reader& r, ProbeResult& m) { r.Take(m.term).Take(m.sequence); }
void TakeFields(Reader& r, Quiesce& m) { r.Take(m.term).Take(m.last_index); }
void TakeFields(Reader&, Wake&) {}
void TakeFields(Reader& r, Echo& m) { r.Take(m.sent_ms).Take(m.is_reply); }
void TakeFields(Reader& r, NodeHeartbeat& m) { r.Take(m.epoch).Take(m.sequence); }

FrameType TypeOf(const Message& message) {
  const auto* const append = std::get_if<AppendEntries>(&message);
  if (append != nullptr && append->may_wait) return FrameType::kAppendBacklog;
  return static_cast<FrameType>(static_cast<size_t>(FrameType::kRequestVote) + message.index());
}
static_assert(std::is_same_v<std::variant_alternative_t<2, Message>, AppendEntries> &&
                  std::is_same_v<std::variant_alternative_t<9, Message>, NodeHeartbeat> &&
                  std::variant_size_v<Message> == 12,
              "frame types follow the order of the variant");

// Which entries are traced, behind all headers: nothing when none is.
void PutTraces(const std::vector<log::Entry>& entries, Writer& writer) {
  for (size_t i = 0; i < entries.size(); ++i) {
    if (!entries[i].trace.sampled) continue;
    writer.Put(static_cast<uint16_t>(i));
    base::EncodeTraceContext(entries[i].trace, writer.Extend(base::kTraceContextBytes));
  }
}

absl::Status TakeTraces(Reader& reader, std::vector<log::Entry>& entries) {
  size_t next = 0;
  while (reader.left() > 0) {
    uint16_t position = 0;
    const std::string_view bytes = reader.Take(position).TakeBytes(base::kTraceContextBytes);
    if (reader.failed() || position < next || position >= entries.size()) {
      return Malformed("traces of entries");
    }
    const auto context = base::DecodeTraceContext(bytes);
    if (!context || !context->sampled) return Malformed("a trace's context");
    entries[position].trace = *context;
    next = size_t{position} + 1;
  }
  return absl::OkStatus();
}

template <typename M>
absl::Status Encode(GroupId group, FrameType type, const M& message, env::SliceBuffer& to) {
  Writer writer;
  PutFields(message, writer);
  AppendFrame(type, group, writer.bytes(), 0, 0, to);
  return absl::OkStatus();
}

absl::Status Encode(GroupId group, FrameType type, const AppendEntries& message,
                    env::SliceBuffer& to) {
  size_t body_bytes = 0;
  for (const log::Entry& entry : message.entries) body_bytes += entry.header.body_bytes;
  if (message.entries.size() > kMaxEntriesPerMessage || body_bytes > kMaxMessageBodyBytes) {
    return absl::InvalidArgumentError(base::StrCat(message.entries.size(), " entries of ",
                                                   body_bytes,
                                                   " bytes are over the limit of one message"));
  }
  Writer writer;
  writer.Put(message.term)
      .Put(message.prev_term)
      .Put(message.prev_index)
      .Put(message.commit)
      .Put<uint32_t>(static_cast<uint32_t>(message.entries.size()));
  for (const log::Entry& entry : message.entries) {
    log::EntryHeader header = entry.header;
    header.durable_bytes = 0;  // speaks of a file of ours
    log::EncodeEntryHeader(header, kWireSeed, writer.Extend(log::kEntryHeaderBytes));
  }
  PutTraces(message.entries, writer);
  AppendFrame(type, group, writer.bytes(), body_bytes, 0, to);
  for (const log::Entry& entry : message.entries) {
    if (entry.header.body_bytes == 0) continue;
    to.Append(entry.buffer, entry.body_position, entry.header.body_bytes);
  }
  return absl::OkStatus();
}

absl::Status Encode(GroupId group, FrameType type, const InstallSnapshot& message,
                    env::SliceBuffer& to) {
  if (message.configuration.size() > UINT16_MAX || message.state.size() > kMaxPayloadBytes) {
    return absl::InvalidArgumentError(base::StrCat("a snapshot of ", message.configuration.size(),
                                                   " + ", message.state.size(),
                                                   " bytes is over the limit of one message"));
  }
  Writer writer;
  writer.Put(message.term)
      .Put(message.last_term)
      .Put(message.last_index)
      .Put(message.configuration_index)
      .Put(message.start_offset)
      .PutString(message.configuration, UINT16_MAX);
  AppendFrame(type, group, writer.bytes(), message.state.size(), base::Crc32c(message.state), to);
  to.Append(message.state);
  return absl::OkStatus();
}

absl::StatusOr<Message> DecodeAppendEntries(Frame& frame) {
  AppendEntries message;
  message.may_wait = frame.type == FrameType::kAppendBacklog;
  Reader reader(frame.control);
  reader.Take(message.term)
      .Take(message.prev_term)
      .Take(message.prev_index)
      .Take(message.commit)
      .Take(message.count);
  if (reader.failed() || message.count > kMaxEntriesPerMessage ||
      reader.left() < message.count * log::kEntryHeaderBytes || frame.body_crc != 0) {
    return Malformed("append entries");
  }
  message.entries.reserve(message.count);
  const std::shared_ptr<const std::string> buffer = std::move(frame.buffer);
  size_t position = frame.body_position;
  for (uint32_t i = 0; i < message.count; ++i) {
    const absl::StatusOr<log::EntryHeader> header =
        log::DecodeEntryHeader(reader.TakeBytes(log::kEntryHeaderBytes), kWireSeed);
    if (!header.ok()) return Malformed(base::StdView(header.status().message()));
    if (header->durable_bytes != 0 || header->body_bytes > buffer->size() - position) {
      return Malformed("an entry's header and its body contradict each other");
    }
    log::Entry& entry = message.entries.emplace_back();
    entry.header = *header;
    entry.buffer = buffer;
    entry.body_position = position;
    position += header->body_bytes;
    if (const uint32_t found = base::Crc32c(entry.body()); found != header->body_crc) {
      return absl::DataLossError(
          absl::StrFormat("body of entry %u CRC32C: expected %08x, found %08x",
                          header->index.value(), header->body_crc, found));
    }
  }
  if (position != buffer->size()) return Malformed("trailing bytes after the last entry");
  CAIRN_RETURN_IF_ERROR(TakeTraces(reader, message.entries));
  return Message(std::move(message));
}

absl::StatusOr<Message> DecodeInstallSnapshot(Frame& frame) {
  InstallSnapshot message;
  Reader reader(frame.control);
  reader.Take(message.term)
      .Take(message.last_term)
      .Take(message.last_index)
      .Take(message.configuration_index)
      .Take(message.start_offset)
      .TakeString(message.configuration, UINT16_MAX);
  if (reader.failed() || reader.left() > 0) return Malformed("install snapshot");
  CAIRN_RETURN_IF_ERROR(CheckBody(frame));
  message.state = TakeBody(frame);
  return Message(std::move(message));
}

template <typename M>
absl::StatusOr<Message> Decode(const Frame& frame) {
  M message;
  Reader reader(frame.control);
  TakeFields(reader, message);
  CAIRN_RETURN_IF_ERROR(Complete(reader, frame, "Raft message"));
  return Message(message);
}

}  // namespace

bool IsRaftMessage(FrameType type) {
  return type >= FrameType::kRequestVote && type <= FrameType::kAppendBacklog;
}

uint16_t PeerVersionOf(const Message& message) {
  if (TypeOf(message) >= FrameType::kAppendBacklog) return 6;
  if (TypeOf(message) >= FrameType::kEcho) return 5;
  if (TypeOf(message) >= FrameType::kWake) return 4;
  return TypeOf(message) >= FrameType::kQuiesce ? 3 : 2;
}

std::optional<Message> ForOlderPeer(const Message& message) {
  const auto* const append = std::get_if<AppendEntries>(&message);
  if (append == nullptr) return std::nullopt;
  AppendEntries plain = *append;
  plain.may_wait = false;
  return plain;
}

absl::Status EncodeMessage(GroupId group, const Message& message, env::SliceBuffer& to) {
  return std::visit(
      [&](const auto& m) -> absl::Status { return Encode(group, TypeOf(message), m, to); },
      message);
}

absl::StatusOr<Message> DecodeMessage(Frame frame) {
  switch (frame.type) {
    case FrameType::kRequestVote:
      return Decode<RequestVote>(frame);
    case FrameType::kRequestVoteResult:
      return Decode<RequestVoteResult>(frame);
    case FrameType::kAppendEntries:
    case FrameType::kAppendBacklog:
      return DecodeAppendEntries(frame);
    case FrameType::kAppendEntriesResult:
      return Decode<AppendEntriesResult>(frame);
    case FrameType::kInstallSnapshot:
      return DecodeInstallSnapshot(frame);
    case FrameType::kTimeoutNow:
      return Decode<TimeoutNow>(frame);
    case FrameType::kProbe:
      return Decode<Probe>(frame);
    case FrameType::kProbeResult:
      return Decode<ProbeResult>(frame);
    case FrameType::kQuiesce:
      return Decode<Quiesce>(frame);
    case FrameType::kWake:
      return Decode<Wake>(frame);
    case FrameType::kEcho:
      return Decode<Echo>(frame);
    case FrameType::kNodeHeartbeat:
      return Decode<NodeHeartbeat>(frame);
    default:
      return Malformed("not a Raft message");
  }
}

}  // namespace cairn::consensus
