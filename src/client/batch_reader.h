// BatchReader: the batches of a partition as the broker has stored them, in order, for
// programs that copy a log. Not in the installed library.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "client/client_impl.h"
#include "client/fetch_thread.h"
#include "log/stored_batch.h"

namespace cairn::client {

// Reads ahead, and goes on elsewhere when a broker is lost, as Consumer does. Owned by one thread.
class BatchReader {
 public:
  // From the batch that holds `from` on, up to the end of the log: at least `range`'s.
  BatchReader(std::shared_ptr<Client> client, std::string topic, int32_t partition, uint64_t from,
              const LogRange& range);
  ~BatchReader();

  // The next batch; nullopt at the end. Blocking. Errors: as of Consumer::Next; DATA_LOSS, naming
  // the place, for a batch that is damaged or does not follow the one before it.
  absl::StatusOr<std::optional<log::StoredBatch>> Next();

 private:
  const std::string topic_;
  const int32_t partition_;
  std::optional<uint64_t> next_offset_;
  FetchThread::Response response_;
  int next_batch_ = 0;
  FetchThread fetch_;
};

}  // namespace cairn::client
