#include "archive/log_object.h"

#include <utility>

#include "base/status_macros.h"

namespace cairn::archive {
namespace {

// The size of one read from the log.
constexpr size_t kLogReadBytes = 4 << 20;

}  // namespace

std::unique_ptr<ObjectBuilder> BeginObject(const ChainIdentity& chain, const ChainEnd& end,
                                           const log::Log& log, const ObjectBuilder::Writer& writer,
                                           std::unique_ptr<ProducerTrail> producers) {
  const log::LogStart first = log.first();
  const bool gap = first.index > end.index;
  return std::make_unique<ObjectBuilder>(chain, end, gap ? first.index : end.index,
                                         gap ? first.term : end.term, writer, std::move(producers));
}

absl::StatusOr<Filling> FillObject(ObjectBuilder& builder, const CommittedLog& committed,
                                   std::optional<Offset> end) {
  const Index limit = committed.end_index;
  if (builder.next() >= limit) return Filling::kEnded;
  CAIRN_ASSIGN_OR_RETURN(auto entries,
                         committed.log->ReadByIndex(builder.next(), limit, kLogReadBytes));
  const Offset last = std::min(committed.end_offset, end.value_or(committed.end_offset));
  for (log::Entry& entry : entries) {
    if (entry.header.end_offset() > last) return Filling::kEnded;
    if (log::IsAborted(entry.header, committed.aborted)) {
      entry.header.attributes |= log::kHiddenAttribute;
    }
    if (!builder.Add(entry)) return Filling::kFull;
  }
  return builder.next() < limit ? Filling::kIncomplete : Filling::kEnded;
}

}  // namespace cairn::archive
