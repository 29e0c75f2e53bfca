#include "broker/producer_snapshot.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/bytes.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"

namespace cairn::broker {
namespace {

constexpr std::string_view kFileName = "producers.snapshot";
// 36 MiB for all producers that are remembered or forgotten, and 25 MiB for transactions.
constexpr uint64_t kMaxFileBytes = 64 << 20;
// Followed by the length of the producers' part (4), that part, and the transactions' part.
constexpr std::string_view kWithTransactionsMagic = "cairnpar1";
// Followed by the new log's start (8), and the leader's state.
constexpr std::string_view kForResetMagic = "cairnrst1";
constexpr size_t kReplayBytes = 1 << 20;

// Removes the prefix of WriteSnapshotForReset, and returns its offset; 0 if there is none.
Offset TakeResetStart(std::string_view& bytes) {
  constexpr size_t kPrefixBytes = kForResetMagic.size() + sizeof(uint64_t);
  if (!bytes.starts_with(kForResetMagic) || bytes.size() < kPrefixBytes) return {};
  const Offset start(base::LoadLittleEndian<uint64_t>(&bytes[kForResetMagic.size()]));
  bytes.remove_prefix(kPrefixBytes);
  return start;
}

absl::Status ReadBatches(const log::Log& log, int64_t now_ms, LoadedProducers& loaded) {
  Offset from = loaded.end;
  const Offset to = log.end_offset();
  while (from < to) {
    const auto entries = log.ReadAllBatches(from, to, kReplayBytes);
    if (absl::IsDataLoss(entries.status())) {
      const auto info = base::GetErrorInfo(entries.status());
      uint64_t end = 0;
      if (info) {
        const std::string& text = info->metadata.at("end_offset");
        std::from_chars(text.data(), text.data() + text.size(), end);
      }
      if (Offset(end) <= from) return entries.status();
      loaded.states.NoteMissingBatches();
      loaded.transactions.NoteDamage(from, Offset(end));
      from = Offset(end);
      continue;
    }
    if (!entries.ok()) return entries.status();
    if (entries->empty()) break;
    for (const log::Entry& entry : *entries) {
      loaded.batches.push_back(entry.header);
      loaded.transactions.Note(entry, now_ms);
    }
    from = entries->back().header.end_offset();
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status WriteProducerSnapshot(env::FileSystem& fs, const std::string& directory,
                                   std::string_view encoded) {
  return env::ReplaceChecksummedFile(fs, env::JoinPath(directory, kFileName), encoded);
}

absl::Status WriteSnapshotForReset(env::FileSystem& fs, const std::string& directory, Offset start,
                                   std::string_view encoded) {
  std::string bytes(kForResetMagic);
  base::AppendLittleEndian(bytes, start.value());
  bytes += encoded;
  return WriteProducerSnapshot(fs, directory, bytes);
}

std::string EncodeProducerSnapshot(const ProducerStates& states,
                                   const TransactionStates& transactions, Offset end) {
  std::string producers = states.Encode(end);
  if (!transactions.used()) return producers;
  std::string bytes(kWithTransactionsMagic);
  base::AppendLittleEndian(bytes, static_cast<uint32_t>(producers.size()));
  return bytes + producers + transactions.Encode();
}

absl::StatusOr<LoadedProducers> DecodeProducerSnapshot(std::string_view bytes) {
  constexpr size_t kHeaderBytes = kWithTransactionsMagic.size() + sizeof(uint32_t);
  LoadedProducers loaded;
  if (bytes.starts_with(kWithTransactionsMagic) && bytes.size() >= kHeaderBytes) {
    const auto size = base::LoadLittleEndian<uint32_t>(&bytes[kWithTransactionsMagic.size()]);
    bytes.remove_prefix(kHeaderBytes);
    if (size > bytes.size()) return absl::DataLossError("the producer snapshot is truncated");
    CAIRN_ASSIGN_OR_RETURN(loaded.transactions, TransactionStates::Decode(bytes.substr(size)));
    bytes = bytes.substr(0, size);
  }
  CAIRN_ASSIGN_OR_RETURN(ProducerStates::Snapshot snapshot, ProducerStates::Decode(bytes));
  loaded.states = std::move(snapshot.states);
  loaded.end = snapshot.end_offset;
  if (!loaded.transactions.used()) loaded.transactions.SetReadableEnd(loaded.end);
  return loaded;
}

absl::StatusOr<LoadedProducers> LoadProducers(env::FileSystem& fs, const log::Log& log,
                                              int64_t now_ms) {
  LoadedProducers loaded;
  loaded.end = log.start_offset();
  if (loaded.end != Offset()) loaded.states.NoteMissingBatches();  // unless a snapshot has them
  const auto bytes = env::ReadChecksummedFile(fs, env::JoinPath(log.options().directory, kFileName),
                                              kMaxFileBytes);
  if (bytes.ok()) {
    std::string_view encoded = *bytes;
    const bool is_for_this_log = TakeResetStart(encoded) <= log.start_offset();
    auto snapshot = DecodeProducerSnapshot(encoded);
    // A snapshot that ends before the log begins lacks batches, and would reject the next ones.
    const bool reaches_log = snapshot.ok() && snapshot->end >= log.start_offset();
    if (reaches_log && is_for_this_log && snapshot->end <= log.end_offset()) {
      loaded = *std::move(snapshot);
    } else if (reaches_log && log.start_offset() != Offset()) {
      // The replica was catching up after a reset, has failed at one, or has lost its tail. The
      // missing batches may never come, so the snapshot counts only for what precedes the log.
      loaded.states = std::move(snapshot->states);
      loaded.states.KeepProducersBefore(log.start_offset());
    }
  } else if (!absl::IsNotFound(bytes.status()) && !absl::IsDataLoss(bytes.status())) {
    return bytes.status();
  }
  CAIRN_RETURN_IF_ERROR(ReadBatches(log, now_ms, loaded));
  return loaded;
}

}  // namespace cairn::broker
