// MirrorWriter: appends batches to many partitions of mirror topics, each at its expected offset,
// over one stream per node. Not in the installed library.
//
// It never retries. After an error the batch may be stored or not, so the caller reads the
// partition's end again. Owned by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/client_impl.h"
#include "log/stored_batch.h"

namespace cairn::client {

class MirrorWriter {
 public:
  struct Answer {
    std::string topic;
    int32_t partition = 0;
    uint64_t offset = 0;
    uint64_t end_offset = 0;
    uint32_t records = 0;
    size_t bytes = 0;
    absl::Status status = {};
  };

  // `client` outlives the writer.
  explicit MirrorWriter(const Client::Impl& client);
  // Batches without an answer may be stored or not.
  ~MirrorWriter();

  // Sends a batch whose codec the API knows. Blocks while too much is in flight. Every call leads
  // to exactly one Answer.
  void Append(const std::string& topic, const std::string& topic_id, int32_t partition,
              log::StoredBatch batch);
  // The answers that have arrived since the last call.
  std::vector<Answer> TakeAnswers();
  // Waits until every batch has its answer.
  void Flush();

 private:
  class NodeStream;

  const Client::Impl& client_;
  std::map<std::string, std::unique_ptr<NodeStream>> streams_;  // by address
  std::vector<Answer> answers_;                                 // of streams that were replaced
};

}  // namespace cairn::client
