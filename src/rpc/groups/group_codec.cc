#include "rpc/groups/group_codec.h"

#include <algorithm>
#include <limits>

#include "absl/strings/str_replace.h"
#include "base/escaped_name.h"
#include "base/json_bytes.h"
#include "base/offset_spans.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "groups/limits.h"

namespace cairn::rpc {
namespace {

absl::Status CheckLength(std::string_view field, std::string_view text) {
  if (text.size() <= groups::kMaxNameBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(base::StrCat(
      "`", field, "` has ", text.size(), " bytes; up to ", groups::kMaxNameBytes, " are allowed"));
}

// A time that the client may leave out.
absl::StatusOr<int32_t> ReadMs(std::string_view field, int32_t value, int32_t least, int32_t most,
                               int32_t otherwise) {
  if (value == 0) return otherwise;
  if (value >= least && value <= most) return value;
  return absl::InvalidArgumentError(base::StrCat("`", field, "` is ", value, "; expected ", least,
                                                 " to ", most, ", or 0 for ", otherwise));
}

absl::Status CheckOffsetType(const cluster::Metadata& metadata, const v1::GroupOffset& one,
                             const v1::GroupOffset& first) {
  if (one.queue() != first.queue()) {
    return absl::InvalidArgumentError("start offsets of a queue are mixed with committed offsets");
  }
  if (one.has_finished() && (!one.queue() || !base::ParseSpans(one.finished()))) {
    return absl::InvalidArgumentError(
        "`finished` requires `queue`, and ranges such as \"5+3 1+2\"");
  }
  return one.queue() ? Require(metadata, cluster::feature::kShareGroups) : absl::OkStatus();
}

}  // namespace

absl::Status CheckGroupName(std::string_view group) {
  if (group.empty()) return absl::InvalidArgumentError("`group` is empty; name the group");
  return CheckLength("group", base::UnescapeName(group));
}

std::string AsText(std::string_view bytes) {
  std::string text(bytes);
  if (!base::IsUtf8(bytes)) {
    std::replace_if(
        text.begin(), text.end(), [](char byte) { return (byte & 0x80) != 0; }, '?');
  }
  return text;
}

std::string HostOfPeer(std::string_view peer) {
  const size_t scheme = peer.find(':');
  const size_t port = peer.rfind(':');
  if (scheme == port) return std::string(peer);
  // "ipv4:127.0.0.1:5000", "ipv6:%5B::1%5D:5000"
  return "/" + absl::StrReplaceAll(base::AbslView(peer.substr(scheme + 1, port - scheme - 1)),
                                   {{"%5B", ""}, {"%5D", ""}, {"[", ""}, {"]", ""}});
}

absl::StatusOr<std::vector<groups::CommittedOffset>> ReadGroupOffsets(const ServiceContext& context,
                                                                      const CallReport& report,
                                                                      const GroupOffsets& offsets) {
  const auto view = context.node.metadata();
  std::vector<groups::CommittedOffset> read;
  read.reserve(static_cast<size_t>(offsets.size()));
  std::string_view allowed;
  for (const v1::GroupOffset& one : offsets) {
    if (one.topic().empty())
      return absl::InvalidArgumentError("an offset names no `topic`; name it");
    if (one.topic() != allowed) {
      CAIRN_RETURN_IF_ERROR(report.Check(operations::kUseTopicInGroup, {.name = one.topic()}));
      allowed = one.topic();
    }
    const cluster::Topic* topic = view->metadata.FindTopic(one.topic());
    if (topic == nullptr || one.partition() < 0 ||
        static_cast<size_t>(one.partition()) >= topic->partitions.size()) {
      // It says what there is.
      CAIRN_RETURN_IF_ERROR(
          context.broker.FindPartition(one.topic(), PartitionId(one.partition())).status());
      return absl::UnavailableError("the topic has just been created; try again");
    }
    // The topic that it was read from is gone: there is nothing left to go on in.
    if (!one.topic_id().empty() && one.topic_id() != topic->id.ToString()) continue;
    if (!one.has_offset() || one.offset() > uint64_t{std::numeric_limits<int64_t>::max()}) {
      return absl::InvalidArgumentError(base::StrCat(
          "the `offset` of ", one.topic(), "/", one.partition(),
          " is missing or too large; it must be the offset of the next record to read"));
    }
    if (one.metadata().size() > groups::kMaxOffsetMetadataBytes) {
      return absl::InvalidArgumentError(base::StrCat(
          "the `metadata` of ", one.topic(), "/", one.partition(), " has ", one.metadata().size(),
          " bytes; up to ", groups::kMaxOffsetMetadataBytes, " are stored"));
    }
    read.push_back({.topic = one.topic(),
                    .topic_id = topic->id,
                    .partition = one.partition(),
                    .offset = static_cast<int64_t>(one.offset()),
                    .metadata = one.metadata()});
    CAIRN_RETURN_IF_ERROR(CheckOffsetType(view->metadata, one, offsets[0]));
    if (one.queue()) read.back().of_queue.emplace(true);
    if (one.has_finished()) read.back().finished.emplace(one.finished());
    const broker::SharedMirror& mirror = topic->settings.mirror;
    if (!one.copied() || !mirror || mirror->epoch == 0) continue;
    read.back().origin.emplace(groups::OffsetOrigin{.mirror_epoch = mirror->epoch, .copied = true});
    if (one.has_replaces()) read.back().replaces.emplace(one.replaces());
  }
  return read;
}

void ReadConfirmedGroupOffsets(
    const ServiceContext& context, const CallReport& report, const GroupOffsets& offsets,
    absl::AnyInvocable<void(absl::StatusOr<std::vector<groups::CommittedOffset>>)> done) {
  auto read = ReadGroupOffsets(context, report, offsets);
  if (!read.ok() || std::ssize(*read) == offsets.size()) return done(std::move(read));

  context.groups.ConfirmMetadata([&context, &offsets, kept = *std::move(read),
                                  then = std::move(done)](const absl::Status& confirmed) mutable {
    if (!confirmed.ok()) return then(confirmed);
    const auto view = context.node.metadata();
    const auto current = std::ranges::count_if(offsets, [&view](const v1::GroupOffset& one) {
      const cluster::Topic* const topic = view->metadata.FindTopic(one.topic());
      return one.topic_id().empty() || (topic != nullptr && topic->id.ToString() == one.topic_id());
    });
    if (current == std::ssize(kept)) return then(std::move(kept));
    then(absl::UnavailableError("a topic has just been created again; try again"));
  });
}

void WriteGroupOffset(const groups::CommittedOffset& from, v1::GroupOffset& to) {
  to.set_topic(from.topic);
  to.set_partition(from.partition);
  if (from.offset >= 0) to.set_offset(static_cast<uint64_t>(from.offset));
  to.set_metadata(AsText(from.metadata));
  if (!from.topic_id.is_nil()) to.set_topic_id(from.topic_id.ToString());
  to.set_queue(from.of_queue.value_or(false));
  if (from.finished) to.set_finished(*from.finished);
  if (!from.origin) return;
  to.set_mirror_epoch(from.origin->mirror_epoch);
  to.set_copied(from.origin->copied);
}

absl::StatusOr<groups::MemberOptions> ReadMemberOptions(const ServiceContext& context,
                                                        const CallReport& report,
                                                        const v1::JoinRequest::Open& open) {
  CAIRN_RETURN_IF_ERROR(CheckGroupName(open.group()));
  CAIRN_RETURN_IF_ERROR(CheckLength("instance", open.instance()));
  CAIRN_RETURN_IF_ERROR(CheckLength("client_id", open.client_id()));
  CAIRN_RETURN_IF_ERROR(CheckLength("member", open.member()));
  if (open.topics().empty() || open.topics_size() > groups::kMaxTopics) {
    return absl::InvalidArgumentError(base::StrCat("`topics` has ", open.topics_size(),
                                                   " names; expected 1 to ", groups::kMaxTopics));
  }
  for (const std::string& topic : open.topics()) {
    if (topic.empty()) return absl::InvalidArgumentError("a name in `topics` is empty");
    CAIRN_RETURN_IF_ERROR(report.Check(operations::kUseTopicInGroup, {.name = topic}));
    CAIRN_RETURN_IF_ERROR(context.broker.DescribeTopic(topic).status());
  }
  groups::MemberOptions options{.group = base::UnescapeName(open.group()),
                                .topics = {open.topics().begin(), open.topics().end()},
                                .instance = open.instance(),
                                .client_id = open.client_id().empty() ? "cairn" : open.client_id(),
                                .member = open.member(),
                                .user = report.pool_user(),
                                .answers_pings = open.answers_pings()};
  const int32_t least_ms = context.groups.coordinators().options().min_session_ms;
  const int32_t most_ms = context.groups.coordinators().options().max_session_ms;
  // Released clients send their default explicitly, so narrower bounds must not reject them.
  CAIRN_ASSIGN_OR_RETURN(
      const int32_t session_ms,
      ReadMs("session_ms", open.session_ms(), std::min(least_ms, groups::kMinSessionMs),
             std::max(most_ms, groups::kMaxSessionMs), options.session_ms));
  options.session_ms = std::clamp(session_ms, least_ms, most_ms);
  CAIRN_ASSIGN_OR_RETURN(options.rebalance_ms, ReadMs("rebalance_ms", open.rebalance_ms(), 1,
                                                      groups::kMaxSessionMs, options.rebalance_ms));
  if (open.has_generation()) options.generation = open.generation();
  return options;
}

}  // namespace cairn::rpc
