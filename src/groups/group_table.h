// GroupTable: the state in a log of groups: the last record of each group, and its committed
// offsets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "broker/state_log.h"
#include "groups/group_records.h"

namespace cairn::groups {

// Thread-compatible.
class GroupTable final : public broker::StateLog::State {
 public:
  struct Entry {
    std::string stored;  // its last GroupRecord, as written; "": it never had members
    // The last ConsumerRecord of each member, as written. If there is one, this is a KIP-848 group.
    std::map<std::string, std::string> consumers;
    size_t consumer_bytes = 0;                                           // of these
    int64_t committed_ms = 0;                                            // of the last commit
    std::map<std::pair<std::string, int32_t>, CommittedOffset> offsets;  // by topic and partition
    size_t offset_bytes = 0;  // approximate size of the offsets as records
  };

  // Applies the next record. Errors: those of Decode.
  absl::Status Apply(std::string_view record) override;

  const std::map<std::string, Entry>& entries() const { return entries_; }
  const Entry* Find(const std::string& group) const;

  // The approximate size of the whole table as records.
  size_t size_bytes() const override { return size_bytes_; }
  // How many bytes these offsets would add, or 0.
  size_t GrowthBy(const std::string& group, const std::vector<CommittedOffset>& offsets) const;

  // Returns the records of the groups after `after`, in order, until they have `max_bytes`. Sets
  // `after` to the last of these groups, or to "" when none is left.
  std::vector<std::string> RecordsBehind(std::string& after, size_t max_bytes) const override;

 private:
  Entry& Open(const std::string& group);
  void Apply(const GroupRecord& record, std::string_view bytes);
  void Apply(const OffsetsRecord& record, std::string_view bytes);
  void Apply(const GoneRecord& record, std::string_view bytes);
  void Apply(const LeadsRecord& /*record*/, std::string_view /*bytes*/) {}
  void Apply(const ConsumerRecord& record, std::string_view bytes);
  void Apply(const ConsumerGoneRecord& record, std::string_view bytes);
  void ForgetConsumer(Entry& entry, const std::string& id);

  std::map<std::string, Entry> entries_;  // by group
  size_t size_bytes_ = 0;
};

}  // namespace cairn::groups
