// TableHistory: every acknowledged record of one compacted partition. It is the model for a table
// that was restored as of any offset.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/types.h"
#include "sim/checks/last_values.h"

namespace cairn::sim {

class TableHistory {
 public:
  void Written(const std::string& key, const LastValues::Value& value);
  // A committed batch or marker of a transaction. The Ledger judges these.
  void Transactional(const log::EntryHeader& batch);
  // All records before this offset are acknowledged or transactional.
  Offset known_end() const { return known_end_; }
  // The same, and none belongs to an open transaction.
  Offset stable_end() const;

  // Compares `seen` with the table of the records before `end`, which is at most known_end(). A key
  // may be absent if its last record is a tombstone, or lies before `deleted_before`. Returns the
  // first difference, or "".
  std::string Compare(const LastValues::Table& seen, Offset end, Offset deleted_before) const;

 private:
  struct Record {
    std::string key;
    std::optional<uint64_t> value_hash;  // nullopt: a tombstone
  };
  void Advance();

  std::map<Offset, Record> records_;
  std::set<Offset> transactional_;
  std::map<int64_t, Offset> open_;  // the start of each open transaction, by producer
  Offset known_end_;
};

}  // namespace cairn::sim
