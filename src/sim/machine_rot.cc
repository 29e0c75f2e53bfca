// Bits of a machine's disk that flip, and whether they were mended.
#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "env/files.h"
#include "log/store_header.h"
#include "sim/machine.h"

namespace cairn::sim {
namespace {

constexpr uint64_t kLeastRottenBytes = 2000;

}  // namespace

bool Machine::Rot(Rotting what, std::string_view path_part) {
  if (!works()) return false;
  struct Candidate {
    std::string path;
    uint64_t from;
    uint64_t size;
  };
  std::vector<Candidate> candidates;
  const auto consider = [&](const std::string& path, uint64_t from, uint64_t least) {
    const auto info = fs_->Stat(path);
    if (info.ok() && info->size_bytes >= least && path.contains(path_part)) {
      candidates.push_back({path, from, info->size_bytes});
    }
  };
  if (what == Rotting::kAnything) {
    for (const std::string_view name : {"cairn.json", "controller/metadata.snapshot"}) {
      consider(env::JoinPath(options_.broker.data_dir, name), 0, 1);
    }
  }
  for (const auto& replica : Replicas()) {
    const auto log = replica->log();
    const auto names = fs_->List(log->options().directory);
    if (!names.ok()) continue;
    std::vector<std::string> stores;
    for (const auto& entry : *names) {
      if (entry.name.ends_with(".store")) stores.push_back(entry.name);
    }
    std::sort(stores.begin(), stores.end());
    const bool all_committed = replica->committed_here() + 1 == log->end_index();
    if (what != Rotting::kAnything) {
      stores.resize(log->segment_count() < 2 ? 0 : std::min<size_t>(1, stores.size()));
    } else if (!all_committed && !stores.empty()) {
      stores.pop_back();
    }
    // Of an entry: the header block has two copies of what it says, and room to spare.
    for (const std::string& name : stores) {
      consider(env::JoinPath(log->options().directory, name), log::kStoreHeaderBytes,
               kLeastRottenBytes);
    }
  }
  if (candidates.empty()) return false;
  const Candidate& chosen = candidates[dice_.Below(candidates.size())];
  const uint64_t end =
      what == Rotting::kFirstEntry ? chosen.from + log::kEntryHeaderBytes : chosen.size;
  constexpr uint64_t kWithinFirstBatch = 1'500;
  const uint64_t byte =
      chosen.from +
      (what == Rotting::kFirstBatch ? kWithinFirstBatch : dice_.Below(end - chosen.from));
  if (!fs_->FlipBit(chosen.path, byte * 8 + dice_.Below(8)).ok()) return false;
  flipped_.push_back({chosen.path, byte, Around(chosen.path, byte)});
  rotten_ = true;
  ++flips_;
  world_.Note(base::StrCat(name(), " rots: ", chosen.path, " at byte ", byte));
  return true;
}

// Not the byte alone: a repaired header says other things of what was durable, and with them has
// another checksum, of which a byte may well be the flipped one.
std::string Machine::Around(const std::string& path, uint64_t byte) {
  const Calm calm(*this);
  const auto file = fs_->Open(path, env::OpenMode::kReadOnly);
  if (!file.ok()) return "";
  std::string found(2 * log::kEntryHeaderBytes, '\0');
  const uint64_t from = byte - std::min<uint64_t>(byte, log::kEntryHeaderBytes);
  const auto got = (*file)->ReadAt(from, {found.data(), found.size()});
  found.resize(got.ok() && from + *got > byte ? *got : 0);
  return found;
}

bool Machine::RotRemains() {
  std::erase_if(flipped_,
                [this](const FlippedBit& bit) { return Around(bit.path, bit.byte) != bit.around; });
  return !flipped_.empty();
}

}  // namespace cairn::sim
