#include "env/sim/sim_file_data.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace cairn::env {
namespace {

void Apply(std::string& content, uint64_t position, std::string_view data) {
  if (content.size() < position + data.size()) content.resize(position + data.size());
  std::memcpy(content.data() + position, data.data(), data.size());
}

}  // namespace

SimFileData::SimFileData() : SimFileData(std::make_shared<std::string>()) {}

SimFileData::SimFileData(std::shared_ptr<std::string> content)
    : current_(content), durable_(std::move(content)) {}

size_t SimFileData::Read(uint64_t position, std::span<char> into) const {
  if (position >= current_->size()) return 0;
  const size_t size = std::min<uint64_t>(into.size(), current_->size() - position);
  std::memcpy(into.data(), current_->data() + position, size);
  return size;
}

void SimFileData::Write(uint64_t position, std::string data, uint64_t sequence) {
  if (data.empty()) return;
  Apply(Own(current_), position, data);
  pending_.push_back({sequence, Change::Kind::kWrite, position,
                      std::make_shared<const std::string>(std::move(data))});
}

void SimFileData::Resize(uint64_t size_bytes, uint64_t sequence) {
  if (size_bytes == size()) return;
  const auto kind = size_bytes > size() ? Change::Kind::kGrow : Change::Kind::kShrink;
  Own(current_).resize(size_bytes);
  pending_.push_back({sequence, kind, size_bytes, nullptr});
}

void SimFileData::Sync() {
  if (!pending_.empty()) {
    std::string& durable = Own(durable_);
    for (const Change& change : pending_) {
      if (change.kind == Change::Kind::kWrite) {
        Apply(durable, change.position, *change.data);
      } else {
        durable.resize(change.position);
      }
    }
    pending_.clear();
  }
}

void SimFileData::FailSync(CrashDice& dice, bool evict_cache) {
  durable_ = Survivors(dice);
  pending_.clear();
  if (evict_cache) {
    std::string& current = Own(current_);
    const size_t known = std::min(current.size(), durable_->size());
    std::memcpy(current.data(), durable_->data(), known);
    std::memset(current.data() + known, 0, current.size() - known);
  }
}

std::shared_ptr<std::string> SimFileData::Survivors(CrashDice& dice) const {
  if (pending_.empty()) return durable_;

  auto survivors = std::make_shared<std::string>(*durable_);
  std::string& content = *survivors;
  uint64_t length = content.size();  // content may be longer: data that waits for its length
  for (size_t i = 0; i < pending_.size(); ++i) {
    const Change& change = pending_[i];
    const bool is_last = i + 1 == pending_.size();
    if (change.kind == Change::Kind::kGrow && change.position > length) {
      length = dice.Extend(length, change.position, change.sequence, is_last);
      continue;
    }
    if (change.kind != Change::Kind::kWrite) {
      // A cut, if only of what an earlier cut would have taken, had that one survived.
      if (!dice.Keep(change.sequence, is_last)) continue;
      length = change.position;
      content.resize(std::min<uint64_t>(content.size(), length));
      continue;
    }
    const uint64_t end = change.position + change.data->size();
    for (uint64_t page = change.position / kPageBytes * kPageBytes;
         dice.destroys_pages() && page < end; page += kPageBytes) {
      Apply(content, page, std::string(kPageBytes, '\0'));
    }
    for (uint64_t at = change.position; at < end;) {
      const uint64_t piece_end = std::min(end, (at / dice.piece_bytes() + 1) * dice.piece_bytes());
      if (dice.Keep(change.sequence, is_last)) {
        Apply(content, at,
              std::string_view(*change.data).substr(at - change.position, piece_end - at));
      }
      at = piece_end;
    }
    if (end > length) length = dice.Extend(length, end, change.sequence, is_last);
  }
  content.resize(length);
  return survivors;
}

void SimFileData::FlipBit(uint64_t bit) {
  const auto flip = [bit](std::string& content) {
    if (bit / 8 >= content.size()) return;
    content[bit / 8] = static_cast<char>(content[bit / 8] ^ (1 << bit % 8));
  };
  flip(Own(current_));
  flip(Own(durable_));
}

std::string& SimFileData::Own(std::shared_ptr<std::string>& bytes) {
  if (bytes.use_count() > 1) bytes = std::make_shared<std::string>(*bytes);
  return *bytes;
}

}  // namespace cairn::env
