// Messages to bytes, bytes to messages: the codec as the rest of the program uses it.
//
// A frame is a length of four bytes, a header, and a message. Requests name their API, version and
// correlation; answers come in the order of the requests and repeat the correlation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "env/slice.h"
#include "kafka/api_table.h"
#include "kafka/messages_acls.h"
#include "kafka/messages_admin.h"
#include "kafka/messages_cluster.h"
#include "kafka/messages_configs.h"
#include "kafka/messages_consume.h"
#include "kafka/messages_consumer_group.h"
#include "kafka/messages_group.h"
#include "kafka/messages_offsets.h"
#include "kafka/messages_partitions.h"
#include "kafka/messages_produce.h"
#include "kafka/messages_reassignments.h"
#include "kafka/messages_share.h"
#include "kafka/messages_share_admin.h"
#include "kafka/messages_transactions.h"
#include "kafka/messages_users.h"

namespace cairn::kafka {

inline constexpr size_t kLengthBytes = 4;
// Key, version and correlation, which every request begins with, whatever its version.
inline constexpr size_t kFixedHeaderBytes = 8;

struct RequestHeader {
  int16_t key = 0;
  int16_t version = 0;
  int32_t correlation = 0;
  std::optional<std::string_view> client_id;
};

// The four bytes at the beginning of a frame: how many follow. Negative when they are no length.
int32_t DecodeLength(std::string_view four_bytes);

// Reads what a request begins with from `frame`, which has no length any more, and removes it. The
// client's id is there also for APIs that are not in the table, so that the log can name the
// client. Errors: INVALID_ARGUMENT naming the field.
absl::StatusOr<RequestHeader> TakeRequestHeader(std::string_view& frame);

// The program has Decode and Encode for the broker's side of each call. Builds with tests have the
// client's side, too (message_codec.h).

// A message of an API, in a version of the table. What it holds borrows from `bytes`; bytes behind
// it are ignored, as Kafka does. Errors: INVALID_ARGUMENT naming the field.
template <typename Message>
absl::Status Decode(std::string_view bytes, int16_t version, Message& message);

// Appends the message, without a header.
template <typename Message>
void Encode(const Message& message, int16_t version, env::SliceBuffer& out);

// The message as one line of text. Only in builds with tests (messages_testing.cc).
template <typename Message>
std::string Describe(const Message& message, int16_t version);

// A whole frame: length, header and `body`, of which nothing is copied that is shared.
std::vector<env::Slice> FrameAnswer(const RequestHeader& request, env::SliceBuffer body);
std::vector<env::Slice> FrameRequest(const RequestHeader& request, env::SliceBuffer body);

}  // namespace cairn::kafka
