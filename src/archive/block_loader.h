// BlockLoader: the part of a ChainReader that finds objects and downloads them into the cache.
//
// A block is either a byte range of a large object, or a run of small objects that are downloaded
// concurrently. The loader keeps only the pages of the chain's listing that its readers are in.
//
// Runs on the reader's loop. After each response from the store it calls ChainReader::Work, which
// calls Load again for the offsets that are still wanted.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "archive/chain_reader.h"
#include "archive/listed_chain.h"
#include "archive/opened_object.h"

namespace cairn::archive {

class ChainReader::BlockLoader {
 public:
  // `reader` owns the loader.
  explicit BlockLoader(ChainReader& reader) : reader_(reader) {}

  // Makes the next request that is needed to bring offset `from` into the cache.
  void Load(Offset from, Need need);

 private:
  struct Page {
    Offset listed_for;
    ListedChain chain;
  };
  struct Run {
    Offset first;
    Offset end;        // the start of the next listed object
    Offset chain_end;  // as ListedChain::Part::end
    std::vector<env::ObjectInfo> objects = {};
    size_t bytes = 0;
  };

  // Keeps the reader alive for a callback.
  std::shared_ptr<BlockLoader> Self() { return {reader_.shared_from_this(), this}; }
  env::ObjectStore& store() const { return *reader_.dependencies_.store; }
  BlockCache& cache() const { return *reader_.dependencies_.cache; }
  bool IsCached(Offset offset) const { return cache().Find(reader_.id_, offset) != nullptr; }
  bool IsLoading(Offset offset) const;

  const Page* CachedPage(Offset offset) const;
  void List(Offset from);
  bool WasArchived(Offset offset) const;
  // `object` is the last one before `from`, but does not contain it.
  void ReportGap(const ListedChain& chain, const ListedChain::Object& object, Offset from);
  // Reads the start markers, to tell whether retention has deleted the absent offset `from`. If
  // not, it reports that `missing` is lost.
  void ReportAbsent(const ListedChain& chain, Offset from, std::string missing);

  // A run of just `object` if that is large, or if nobody reads sequentially there.
  Run PlanRun(const ListedChain& chain, const ListedChain::Object& object) const;
  void ReadRun(const Run& run, Offset from, Need need);
  void AddRun(const Run& run, std::vector<std::string> contents, BlockCache::Room room);
  // Reads the tail of the run's first object.
  void Open(const Run& run, Offset from);
  void ReadBlock(const std::shared_ptr<const OpenedObject>& object, Offset from, Need need);
  void OnError(Offset first, Offset end, const absl::Status& error);

  // Returns no room if the download must wait, or is not worth its memory.
  BlockCache::Room TakeRoom(Offset from, size_t bytes, Need need);
  void ExpirePinsWhileWaiting();
  // Discards what is known about the chain, because objects have been deleted.
  void Invalidate();

  ChainReader& reader_;
  std::deque<Page> pages_;  // newest first
  bool is_listing_ = false;
  std::map<Offset, std::shared_ptr<const OpenedObject>> opened_;  // shared with requests
  std::map<Offset, Offset> loading_;  // the ranges that wait for a response
  bool awaits_room_ = false;
  bool expires_pins_ = false;    // a timer is set
  BlockCache::Room granted_;     // for the next awaited block
  std::set<Offset> read_again_;  // blocks whose first download was corrupt
};

}  // namespace cairn::archive
