// GapWriter: advances partitions of a source topic without writing a record. Each empty, aborted
// transaction takes one offset in each of its partitions, and no consumer sees it.
//
// All processes use one transactional id for a topic, so that only one of them can write markers.
// Owned by one thread, which its calls block.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "mirror/source/source_logs.h"

namespace cairn::mirror {

class GapWriter {
 public:
  // The offsets [from, to) of a partition that ends at `from`.
  struct Gap {
    const Route* route = nullptr;
    uint64_t from = 0;
    uint64_t to = 0;
  };

  // `kafka` outlives it.
  GapWriter(KafkaClient& kafka, const std::string& topic)
      : kafka_(kafka), id_("cairn-mirror-" + topic) {}

  const std::string& transactional_id() const { return id_; }

  // Returns when the gaps are in the logs. Returns false, and writes nothing, if a partition ends
  // elsewhere. After an error, a part may be written. Errors: also PERMISSION_DENIED,
  // UNIMPLEMENTED.
  absl::StatusOr<bool> Write(const std::vector<Gap>& gaps);

 private:
  struct Producer {
    std::string coordinator;
    int64_t id = 0;
    int16_t epoch = 0;
  };

  // Ends the transaction of any earlier process.
  absl::StatusOr<Producer> Fence();
  absl::StatusOr<bool> WriteAs(const Producer& producer, const std::vector<Gap>& gaps);
  absl::StatusOr<std::vector<uint64_t>> ReadEnds(const std::vector<Gap>& gaps);

  KafkaClient& kafka_;
  const std::string id_;
  std::optional<Producer> producer_;
};

}  // namespace cairn::mirror
