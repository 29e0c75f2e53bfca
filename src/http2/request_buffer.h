// RequestBuffer: the received bytes of one stream, and the flow-control window that admits more
// (docs/adr/0084).
//
// Belongs to its stream, on the connection's loop. When memory is short, the window stays closed;
// nothing here fails.
//
// Invariant: the buffered bytes and the open window together fit into the stream's shares of
// RequestMemory. Only an initial window is charged late, when bytes wait in it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/client_speed.h"
#include "base/memory_pool.h"

namespace cairn::http2 {

class Stream;

class RequestBuffer {
 public:
  // `stream` owns the buffer.
  RequestBuffer(Stream& stream, size_t initial_window_bytes)
      : stream_(stream),
        initial_window_bytes_(initial_window_bytes),
        window_bytes_(initial_window_bytes) {}

  // For a stream of many messages: its window then grows with its throughput.
  void AllowReadAhead();

  // Valid until the next call of another method.
  std::string_view bytes() const { return std::string_view(storage_).substr(dropped_bytes_); }

  void Append(std::string_view received);
  // Lets the client send a message of `size_bytes` in all, as soon as there is memory for it. Call
  // it again after each Append until the message is complete.
  void Await(size_t size_bytes);
  // Returns memory of `size_bytes` for a service that keeps the first message, which is complete.
  // Null: Stream::OnMemory follows; call it again then.
  std::shared_ptr<base::MemoryPool::Share> Keep(size_t size_bytes);
  // Removes the first message.
  void Drop(size_t size_bytes);
  // Returns all bytes of a request that has ended. The memory of a long one stays charged.
  std::string TakeAll();
  // Drops what has arrived, and all that follows.
  void Discard();

  // Call it every kLookNs. True if an incomplete message has held its memory for too long.
  bool HasStalled();

  // ---- For the connection ----
  bool awaits_upload_memory() const { return awaits_memory_ && awaited_bytes_ > 0; }
  void Grant(base::MemoryPool::Share share);
  // Opens the window as far as the memory covers it.
  void Refill();

 private:
  size_t capacity_bytes() const { return window_bytes_ + message_bytes_; }
  // The buffered bytes and the open window. A window is negative after the client's first
  // settings have reduced it.
  int64_t PromisedBytes() const;
  void ResizeWindow(int64_t promised_bytes);
  size_t WindowForThroughput();
  void RequestMessageMemory();
  void UseMessageMemory();
  void Reallocate(size_t capacity_bytes);
  void Charge();

  Stream& stream_;
  const size_t initial_window_bytes_;

  std::string storage_;
  size_t dropped_bytes_ = 0;  // at the front of storage_
  bool discards_ = false;

  size_t window_bytes_;
  base::MemoryPool::Share window_share_;
  bool reads_ahead_ = false;
  int64_t measured_ns_ = 0;    // when the throughput was last judged
  size_t measured_bytes_ = 0;  // dropped since then
  size_t last_message_bytes_ = 0;

  size_t awaited_bytes_ = 0;  // the size of the incomplete first message; 0: nobody waits for it
  int64_t awaited_since_ns_ = 0;
  size_t message_bytes_ = 0;  // what message_share_ adds to the window
  base::MemoryPool::Share message_share_;
  bool awaits_memory_ = false;
  uint64_t received_bytes_ = 0;
  base::TransferProgress progress_;

  // Several short messages that a service keeps use one share, which only they hold.
  std::weak_ptr<base::MemoryPool::Share> kept_share_;
  size_t kept_room_bytes_ = 0;
};

}  // namespace cairn::http2
