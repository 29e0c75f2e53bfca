// Reads all partitions of a topic in one loop and one thread, without a group.
//
//   auto records = cairn::ReadTopic(client, {.topic = "orders", .start =
//   StartAt::Timestamp(noon)}); for (const cairn::GroupRecord& record : records) Use(record); if
//   (!records.status().ok()) …  // the loop ended early
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string>

#include "cairn/client.h"
#include "cairn/consumer.h"
#include "cairn/export.h"
#include "cairn/record.h"
#include "cairn/status.h"

namespace cairn {

struct ReadTopicOptions {
  std::string topic = {};
  StartAt start = {};  // in each partition; not an offset
  // Go on with what is appended, instead of ending behind what was there at the beginning. This
  // includes added partitions. Records of partition 768 and above arrive up to a second later.
  bool follow = false;
  // How many bytes are fetched ahead of the application, of all partitions together; at least a
  // response of each.
  size_t prefetch_bytes = 32 << 20;
  // As of ConsumerOptions.
  int64_t reconnect_timeout_ms = -1;
  Isolation isolation = Isolation::kCommitted;
};

// Records of one partition come in order, those of different ones as they arrive. Owned by one
// thread at a time; Cancel may come from any.
class CAIRN_EXPORT TopicReader {
 public:
  using Result = Consumer::Result;

  TopicReader(TopicReader&& from) noexcept;
  TopicReader& operator=(TopicReader&& from) noexcept;
  // An error that ended the reading, and that nobody has asked for by status(), goes to the log
  // hook (cairn/log.h).
  ~TopicReader();

  // As Consumer::Next.
  Result Next(GroupRecord& record, int64_t timeout_ms = -1);
  Result Next(GroupRecord& record, std::chrono::milliseconds timeout) {
    return Next(record, timeout.count());
  }
  // OK, or why the reading ended early: as of Consumer::Create and Consumer::status.
  const absl::Status& status() const;
  // Makes Next return kError with CANCELLED, soon. Any thread; not async-signal-safe.
  void Cancel();

  // For loops. A record lives until the next one. There is one position: a second loop goes on
  // where the first has ended.
  class Iterator {
   public:
    using value_type = GroupRecord;
    using difference_type = std::ptrdiff_t;

    explicit Iterator(TopicReader* reader) : reader_(reader) { ++*this; }
    const GroupRecord& operator*() const { return record_; }
    Iterator& operator++() {
      if (reader_->Next(record_) != Result::kRecord) reader_ = nullptr;
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t /*end*/) const { return reader_ == nullptr; }

   private:
    TopicReader* reader_;  // null at the end
    GroupRecord record_;
  };
  Iterator begin() { return Iterator(this); }
  std::default_sentinel_t end() const { return {}; }

 private:
  friend CAIRN_EXPORT TopicReader ReadTopic(std::shared_ptr<Client> client,
                                            ReadTopicOptions options);
  class Impl;
  explicit TopicReader(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

// Looks for the topic, up to the client's timeout_ms. What goes wrong is reported by Next and
// status.
[[nodiscard]] CAIRN_EXPORT TopicReader ReadTopic(std::shared_ptr<Client> client,
                                                 ReadTopicOptions options);

}  // namespace cairn
