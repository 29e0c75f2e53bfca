// The parts of the codec that only tests use: the client's side of each call, and Describe.

#include <cstdint>
#include <string>
#include <string_view>

#include "kafka/describer.h"
#include "kafka/message_codec.h"

namespace cairn::kafka {

template <typename Message>
std::string Describe(const Message& message, int16_t version) {
  return Describer(version).Describe(message);
}

// messages.cc has Decode for the answers of these APIs.
#define CAIRN_KAFKA_MERGED_CLIENT(Name)                                   \
  template void Encode(const Name##Request&, int16_t, env::SliceBuffer&); \
  template std::string Describe(const Name##Request&, int16_t);           \
  template std::string Describe(const Name##Response&, int16_t);
#define CAIRN_KAFKA_CLIENT(Name)  \
  CAIRN_KAFKA_MERGED_CLIENT(Name) \
  template absl::Status Decode(std::string_view, int16_t, Name##Response&);

CAIRN_KAFKA_APIS(CAIRN_KAFKA_CLIENT, CAIRN_KAFKA_MERGED_CLIENT)

#undef CAIRN_KAFKA_CLIENT
#undef CAIRN_KAFKA_MERGED_CLIENT

}  // namespace cairn::kafka
