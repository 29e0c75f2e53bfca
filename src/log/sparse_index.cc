#include "log/sparse_index.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <limits>
#include <span>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "log/index_cache.h"
#include "log/index_entry_codec.h"
#include "log/synced_bytes.h"

namespace cairn::log {
namespace {

using base::LoadLittleEndian;
using base::StoreLittleEndian;

// The file: a page with identity and marks, then entries of 32 bytes, none across a page boundary.
constexpr size_t kPageBytes = IndexPage::kBytes;
constexpr size_t kIdentityAt = 0;
constexpr size_t kDurableMarkAt = 512;
constexpr size_t kCloseMarkAt = 1024;
constexpr size_t kClearsAt = 1536;  // how often the close mark was cleared
constexpr size_t kEntriesAt = kPageBytes;
constexpr size_t kEntryBytes = kIndexEntryBytes;
constexpr size_t kIdentityBytes = 32;
constexpr size_t kDurableMarkBytes = 28;
constexpr size_t kCloseMarkBytes = 44;
constexpr char kIndexMagic[8] = {'c', 'a', 'i', 'r', 'n', 'i', 'd', 'x'};
constexpr uint32_t kEntriesInPage = kPageBytes / kEntryBytes;

// The closing CRC of the `size` bytes at `from`. Its seed says where they belong, so that zeros,
// and bytes that were written to the wrong place, do not check.
uint32_t SealOf(const char* from, size_t size, uint32_t seed) {
  return base::ExtendCrc32c(seed, std::string_view(from, size - 4));
}
void Seal(char* from, size_t size, uint32_t seed) {
  StoreLittleEndian<uint32_t>(from + size - 4, SealOf(from, size, seed));
}
bool IsSealed(const char* from, size_t size, uint32_t seed) {
  return LoadLittleEndian<uint32_t>(from + size - 4) == SealOf(from, size, seed);
}

// The identity completes a lost store header: its seed has only what the name of the file and its
// log say.
uint32_t IdentitySeed(const StoreHeader& store) {
  StoreHeader known;
  known.topic_id = store.topic_id;
  known.partition = store.partition;
  known.base_offset = store.base_offset;
  return known.SeedAt(kIdentityAt);
}

void EncodeIdentity(const StoreHeader& store, char* to) {
  std::memcpy(to, kIndexMagic, sizeof(kIndexMagic));
  StoreLittleEndian<uint32_t>(to + 8, store.generation);
  StoreLittleEndian<uint64_t>(to + 12, store.base_offset.value());
  StoreLittleEndian<uint64_t>(to + 20, store.base_index.value());
  Seal(to, kIdentityBytes, IdentitySeed(store));
}

void EncodeDurableMark(const DurableMark& mark, const StoreHeader& store, char* to) {
  StoreLittleEndian<uint32_t>(to, mark.store_bytes);
  StoreLittleEndian<uint32_t>(to + 4, 0);
  StoreLittleEndian<uint64_t>(to + 8, mark.end_offset.value());
  StoreLittleEndian<uint64_t>(to + 16, mark.end_index.value());
  Seal(to, kDurableMarkBytes, store.SeedAt(kDurableMarkAt));
}

std::optional<DurableMark> DecodeDurableMark(const char* page, const StoreHeader& store) {
  const char* from = page + kDurableMarkAt;
  if (!IsSealed(from, kDurableMarkBytes, store.SeedAt(kDurableMarkAt))) return std::nullopt;
  DurableMark mark;
  mark.store_bytes = LoadLittleEndian<uint32_t>(from);
  mark.end_offset = Offset(LoadLittleEndian<uint64_t>(from + 8));
  mark.end_index = Index(LoadLittleEndian<uint64_t>(from + 16));
  return mark;
}

void EncodeCloseMark(const CloseMark& mark, const StoreHeader& store, char* to) {
  StoreLittleEndian<uint32_t>(to, mark.store_bytes);
  StoreLittleEndian<uint32_t>(to + 4, mark.entry_count);
  StoreLittleEndian<uint64_t>(to + 8, mark.end_offset.value());
  StoreLittleEndian<uint64_t>(to + 16, mark.end_index.value());
  StoreLittleEndian<int32_t>(to + 24, mark.last_term.value());
  StoreLittleEndian<uint32_t>(to + 28, mark.sealed ? 1 : 0);
  StoreLittleEndian<int64_t>(to + 32, mark.max_timestamp_ms);
  Seal(to, kCloseMarkBytes, store.SeedAt(kCloseMarkAt));
}

std::optional<CloseMark> DecodeCloseMark(const char* page, const StoreHeader& store) {
  const char* from = page + kCloseMarkAt;
  if (!IsSealed(from, kCloseMarkBytes, store.SeedAt(kCloseMarkAt))) return std::nullopt;
  CloseMark mark;
  mark.store_bytes = LoadLittleEndian<uint32_t>(from);
  mark.entry_count = LoadLittleEndian<uint32_t>(from + 4);
  mark.end_offset = Offset(LoadLittleEndian<uint64_t>(from + 8));
  mark.end_index = Index(LoadLittleEndian<uint64_t>(from + 16));
  mark.last_term = Term(LoadLittleEndian<int32_t>(from + 24));
  mark.sealed = LoadLittleEndian<uint32_t>(from + 28) != 0;
  mark.max_timestamp_ms = LoadLittleEndian<int64_t>(from + 32);
  return mark;
}

}  // namespace

bool EncodeIndexEntry(const IndexEntry& entry, uint32_t i, const StoreHeader& store, char* to) {
  const uint64_t relative_offset = entry.offset - store.base_offset;
  const uint64_t relative_index = entry.index - store.base_index;
  constexpr uint64_t kMax = std::numeric_limits<uint32_t>::max();
  if (relative_offset > kMax || relative_index > kMax) return false;
  StoreLittleEndian<uint32_t>(to, static_cast<uint32_t>(relative_offset));
  StoreLittleEndian<uint32_t>(to + 4, static_cast<uint32_t>(relative_index));
  StoreLittleEndian<uint32_t>(to + 8, entry.position);
  StoreLittleEndian<int32_t>(to + 12, entry.term.value());
  StoreLittleEndian<int64_t>(to + 16, entry.max_timestamp_ms);
  StoreLittleEndian<uint32_t>(to + 24, 0);
  Seal(to, kEntryBytes, store.SeedAt(kEntriesAt + uint64_t{i} * kEntryBytes));
  return true;
}

std::optional<IndexEntry> DecodeIndexEntry(const char* from, uint32_t i, const StoreHeader& store) {
  const uint64_t position = kEntriesAt + uint64_t{i} * kEntryBytes;
  if (!IsSealed(from, kEntryBytes, store.SeedAt(position))) return std::nullopt;
  IndexEntry entry;
  entry.offset = store.base_offset + LoadLittleEndian<uint32_t>(from);
  entry.index = store.base_index + LoadLittleEndian<uint32_t>(from + 4);
  entry.position = LoadLittleEndian<uint32_t>(from + 8);
  entry.term = Term(LoadLittleEndian<int32_t>(from + 12));
  entry.max_timestamp_ms = LoadLittleEndian<int64_t>(from + 16);
  return entry;
}

// Reads entries, a page at a time: the last steps of a search stay within one.
class SparseIndex::PageReader {
 public:
  explicit PageReader(const SparseIndex& index, IndexCache* cache = nullptr)
      : index_(index), cache_(cache), id_(cache == nullptr ? 0 : IdIn(*cache)) {}

  // nullopt when the entry is damaged or cannot be read.
  std::optional<IndexEntry> At(uint32_t i) {
    const uint32_t number = i / kEntriesInPage;
    const size_t end = size_t{i % kEntriesInPage + 1} * kEntryBytes;
    if (number_ != number) Load(number, end);
    if (end > page_->valid_bytes && cache_ != nullptr && status_.ok()) Load(number, end);
    if (end > page_->valid_bytes) return std::nullopt;
    return DecodeIndexEntry(page_->bytes.data() + end - kEntryBytes, i, index_.store_);
  }
  const absl::Status& status() const { return status_; }  // of reading the last entry's page

 private:
  IndexCache::IndexId IdIn(IndexCache& cache) const {
    IndexCache::IndexId id = index_.cache_id_.load();
    if (id != 0) return id;
    const IndexCache::IndexId fresh = cache.NewId();
    return index_.cache_id_.compare_exchange_strong(id, fresh) ? fresh : id;
  }

  void Load(uint32_t number, size_t needed_bytes) {
    number_ = number;
    status_ = absl::OkStatus();
    if (cache_ == nullptr) return Read(number, kPageBytes);
    page_ = cache_->Find(id_, number);
    if (page_ != nullptr && page_->valid_bytes >= needed_bytes) return;
    // Bytes after the counted entries may still change, so they are not cached.
    const size_t counted_bytes = size_t{index_.entry_count()} * kEntryBytes;
    Read(number,
         std::min(kPageBytes, counted_bytes - std::min(counted_bytes, number * kPageBytes)));
    if (status_.ok()) cache_->Add(id_, number, page_);
  }

  void Read(uint32_t number, size_t size_bytes) {
    auto page = std::make_shared<IndexPage>();
    const auto got = index_.file_->ReadAt(kEntriesAt + uint64_t{number} * kPageBytes,
                                          std::span(page->bytes).first(size_bytes));
    page->valid_bytes = got.value_or(0);
    status_ = got.status();
    page_ = std::move(page);
  }

  const SparseIndex& index_;
  IndexCache* const cache_;
  const IndexCache::IndexId id_;
  std::optional<uint32_t> number_;
  std::shared_ptr<const IndexPage> page_;  // shared with the cache
  absl::Status status_;
};

absl::StatusOr<std::unique_ptr<SparseIndex>> SparseIndex::Create(env::FileSystem& fs,
                                                                 std::string path,
                                                                 const StoreHeader& store) {
  if (const absl::Status removed = fs.RemoveFile(path);
      !removed.ok() && !absl::IsNotFound(removed)) {
    return removed;
  }
  CAIRN_ASSIGN_OR_RETURN(auto file, fs.Open(path, env::OpenMode::kCreate));
  std::unique_ptr<SparseIndex> index(new SparseIndex(fs, std::move(path), std::move(file), store));
  const std::string page = index->FirstPage();
  const std::string_view buffers[] = {page};
  CAIRN_RETURN_IF_ERROR(index->file_->WriteBehind(0, buffers));
  return index;
}

absl::StatusOr<std::unique_ptr<SparseIndex>> SparseIndex::Open(env::FileSystem& fs,
                                                               std::string path,
                                                               const StoreHeader& store) {
  CAIRN_ASSIGN_OR_RETURN(auto file, fs.Open(path, env::OpenMode::kReadWrite));
  std::unique_ptr<SparseIndex> index(new SparseIndex(fs, std::move(path), std::move(file), store));
  CAIRN_RETURN_IF_ERROR(index->Load());
  return index;
}

std::unique_ptr<SparseIndex> SparseIndex::None(env::FileSystem& fs, const StoreHeader& store) {
  return std::unique_ptr<SparseIndex>(new SparseIndex(fs, "", nullptr, store));
}

absl::Status SparseIndex::Load() {
  CAIRN_ASSIGN_OR_RETURN(const uint64_t size, file_->Size());
  std::array<char, kPageBytes> page;
  CAIRN_ASSIGN_OR_RETURN(const size_t got, file_->ReadAt(0, page));
  if (got < page.size()) {
    return absl::DataLossError(base::StrCat(path_, " is truncated: ", size, " bytes"));
  }
  char identity[kIdentityBytes];
  EncodeIdentity(store_, identity);
  if (std::memcmp(page.data() + kIdentityAt, identity, kIdentityBytes) != 0) {
    return absl::DataLossError(base::StrCat(path_, " is not the index of its store file"));
  }
  durable_mark_ = DecodeDurableMark(page.data(), store_);
  close_mark_ = DecodeCloseMark(page.data(), store_);
  clears_ = LoadLittleEndian<uint32_t>(page.data() + kClearsAt);
  // With a close mark the entries are as they were left: each is checked when it is used. Without
  // one, only the prefix whose CRCs hold and that ascends is what was written, piece by piece.
  const auto capacity = static_cast<uint32_t>((size - kEntriesAt) / kEntryBytes);
  if (close_mark_ && close_mark_->entry_count <= capacity) {
    count_.store(close_mark_->entry_count, std::memory_order_release);
    return absl::OkStatus();
  }
  ClearCloseMark();
  IndexEntry last;
  PageReader reader(*this);
  for (uint32_t i = 0; i < capacity; ++i) {
    const auto entry = reader.At(i);
    // What is written into a bad sector later fails, too: a new file has others.
    CAIRN_RETURN_IF_ERROR(reader.status());
    if (!entry || (i > 0 && (entry->position <= last.position || entry->index <= last.index ||
                             entry->offset < last.offset))) {
      break;
    }
    last = *entry;
    count_.store(i + 1, std::memory_order_release);
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> ReadSyncedBytes(env::FileSystem& fs, const std::string& index_path,
                                         const StoreHeader& store) {
  const auto file = fs.Open(index_path, env::OpenMode::kReadOnly);
  if (absl::IsNotFound(file.status())) return 0;
  if (!file.ok()) return file.status();
  std::array<char, kPageBytes> page;
  CAIRN_ASSIGN_OR_RETURN(const size_t got, (*file)->ReadAt(0, page));
  char identity[kIdentityBytes];
  EncodeIdentity(store, identity);
  if (got < page.size() || std::memcmp(page.data() + kIdentityAt, identity, kIdentityBytes) != 0) {
    return 0;
  }
  const auto mark = DecodeDurableMark(page.data(), store);
  return mark ? mark->store_bytes : 0;
}

absl::StatusOr<bool> SparseIndex::CompleteHeader(env::FileSystem& fs, const std::string& path,
                                                 StoreHeader& header) {
  const auto file = fs.Open(path, env::OpenMode::kReadOnly);
  if (absl::IsNotFound(file.status())) return false;
  if (!file.ok()) return file.status();
  char identity[kIdentityBytes];
  CAIRN_ASSIGN_OR_RETURN(const size_t got, (*file)->ReadAt(kIdentityAt, identity));
  if (got < kIdentityBytes) return false;
  StoreHeader said = header;
  said.generation = LoadLittleEndian<uint32_t>(identity + 8);
  said.base_index = Index(LoadLittleEndian<uint64_t>(identity + 20));
  char expected[kIdentityBytes];
  EncodeIdentity(said, expected);
  if (std::memcmp(identity, expected, kIdentityBytes) != 0) return false;
  header = said;
  return true;
}

std::string SparseIndex::FirstPage() const {
  std::string page(kPageBytes, '\0');
  EncodeIdentity(store_, page.data() + kIdentityAt);
  if (durable_mark_) EncodeDurableMark(*durable_mark_, store_, page.data() + kDurableMarkAt);
  if (close_mark_) EncodeCloseMark(*close_mark_, store_, page.data() + kCloseMarkAt);
  StoreLittleEndian<uint32_t>(page.data() + kClearsAt, clears_);
  return page;
}

bool SparseIndex::Write(uint64_t position, std::string_view bytes) {
  if (file_ == nullptr || removed_) return false;
  const std::string_view buffers[] = {bytes};
  const bool written = file_->WriteBehind(position, buffers).ok();
  write_failed_ = write_failed_ || !written;
  return written;
}

bool SparseIndex::Append(const IndexEntry& entry) {
  const uint32_t count = count_.load(std::memory_order_relaxed);
  char bytes[kEntryBytes];
  if (!EncodeIndexEntry(entry, count, store_, bytes) ||
      !Write(kEntriesAt + uint64_t{count} * kEntryBytes, {bytes, kEntryBytes})) {
    return false;
  }
  count_.store(count + 1, std::memory_order_release);
  return true;
}

void SparseIndex::TruncateTo(uint32_t count) {
  count_.store(count, std::memory_order_release);
  cache_id_.store(0);
  if (file_ == nullptr || removed_) return;
  const uint64_t end = kEntriesAt + uint64_t{count} * kEntryBytes;
  write_failed_ = write_failed_ || !file_->Truncate(end).ok();
}

void SparseIndex::SetDurableMark(const DurableMark& mark) {
  durable_mark_ = mark;
  char bytes[kDurableMarkBytes];
  EncodeDurableMark(mark, store_, bytes);
  Write(kDurableMarkAt, {bytes, kDurableMarkBytes});
}

void SparseIndex::SetCloseMark(const CloseMark& mark) {
  close_mark_ = mark;
  char bytes[kCloseMarkBytes];
  EncodeCloseMark(mark, store_, bytes);
  Write(kCloseMarkAt, {bytes, kCloseMarkBytes});
}

void SparseIndex::ClearCloseMark() {
  close_mark_.reset();
  // Written also when there is nothing to clear: an earlier, failed sync may have left it cleared
  // in memory and not on disk. The count makes it differ from whatever was there.
  std::string bytes(kClearsAt - kCloseMarkAt + sizeof(clears_), '\0');
  StoreLittleEndian<uint32_t>(bytes.data() + bytes.size() - sizeof(clears_), ++clears_);
  Write(kCloseMarkAt, bytes);
}

absl::Status SparseIndex::Sync() {
  SparseIndex* const self = this;
  return SyncAll(fs_, {&self, 1}).front();
}

std::vector<absl::Status> SparseIndex::SyncAll(env::FileSystem& fs,
                                               std::span<SparseIndex* const> indexes) {
  std::vector<absl::Status> results(indexes.size());
  std::vector<env::File*> files;
  std::vector<size_t> owners;
  for (size_t i = 0; i < indexes.size(); ++i) {
    SparseIndex& index = *indexes[i];
    if (index.file_ == nullptr || index.removed_) continue;
    if (std::exchange(index.write_failed_, false)) {  // it may go well by now
      index.TruncateTo(index.entry_count());
      index.Write(0, index.FirstPage());
    }
    if (index.write_failed_) {
      results[i] = index.Remove();
    } else {
      files.push_back(index.file_.get());
      owners.push_back(i);
    }
  }
  std::vector<absl::Status> synced(files.size());
  fs.SyncAll(files, synced);
  for (size_t i = 0; i < owners.size(); ++i) {
    if (synced[i].ok()) continue;
    indexes[owners[i]]->write_failed_ = true;
    results[owners[i]] = indexes[owners[i]]->Remove();
  }
  return results;
}

// What it says may be too old, or too much. Lookups that are under way still have the open file.
absl::Status SparseIndex::Remove() {
  count_.store(0, std::memory_order_release);
  const absl::Status removed = fs_.RemoveFile(path_);
  if (!removed.ok() && !absl::IsNotFound(removed)) return removed;
  CAIRN_RETURN_IF_ERROR(fs_.SyncDir(env::DirName(path_)));
  removed_ = true;
  return absl::OkStatus();
}

std::optional<IndexEntry> SparseIndex::At(uint32_t i) const { return PageReader(*this).At(i); }

// The last entry for which `before` holds, where `before` holds for a prefix. A damaged entry is
// stepped over downwards: the answer is then further ahead of the target, which costs a longer walk
// and nothing else.
template <typename Before>
std::optional<IndexEntry> SparseIndex::LastWhere(IndexCache* cache, Before before) const {
  PageReader reader(*this, cache);
  uint32_t low = 0;  // entries below are known to be before
  uint32_t high = entry_count();
  std::optional<IndexEntry> best;
  while (low < high) {
    uint32_t middle = low + (high - low) / 2;
    auto entry = reader.At(middle);
    while (!entry && middle > low) entry = reader.At(--middle);
    if (!entry) {
      // Everything in [low, middle] is damaged: look above it only.
      low = low + (high - low) / 2 + 1;
      continue;
    }
    if (before(*entry)) {
      best = entry;
      low = std::max(middle + 1, low + (high - low) / 2 + 1);
    } else {
      high = middle;
    }
  }
  return best;
}

std::optional<IndexEntry> SparseIndex::FloorOffset(Offset offset, IndexCache* cache) const {
  return LastWhere(cache, [offset](const IndexEntry& entry) { return entry.offset <= offset; });
}

std::optional<IndexEntry> SparseIndex::FloorIndex(Index index, IndexCache* cache) const {
  return LastWhere(cache, [index](const IndexEntry& entry) { return entry.index <= index; });
}

std::optional<IndexEntry> SparseIndex::FloorPosition(uint64_t position, IndexCache* cache) const {
  return LastWhere(cache, [position](const IndexEntry& one) { return one.position <= position; });
}

std::optional<IndexEntry> SparseIndex::FloorTimestamp(int64_t timestamp_ms,
                                                      IndexCache* cache) const {
  return LastWhere(cache, [timestamp_ms](const IndexEntry& entry) {
    return entry.max_timestamp_ms < timestamp_ms;
  });
}

}  // namespace cairn::log
