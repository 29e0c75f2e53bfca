#include "kafka/messages.h"

#include <utility>

#include "base/strings.h"
#include "kafka/big_endian.h"
#include "kafka/message_codec.h"
#include "kafka/reader.h"
#include "kafka/writer.h"

namespace cairn::kafka {
namespace {

struct ClientId {
  std::optional<std::string_view> client_id;

  static void Fields(auto& self, auto& v) { v("client_id", self.client_id); }
};

// `header` has kLengthBytes at its beginning, which the length of all that follows takes.
std::vector<env::Slice> Frame(std::string header, env::SliceBuffer body) {
  StoreBigEndian(header.data(),
                 static_cast<int32_t>(header.size() - kLengthBytes + body.size_bytes()));
  std::vector<env::Slice> rest = body.Take();
  std::vector<env::Slice> slices;
  slices.reserve(1 + rest.size());
  slices.emplace_back(std::move(header));
  for (env::Slice& slice : rest) slices.push_back(std::move(slice));
  return slices;
}

}  // namespace

int32_t DecodeLength(std::string_view four_bytes) {
  return LoadBigEndian<int32_t>(four_bytes.data());
}

absl::StatusOr<RequestHeader> TakeRequestHeader(std::string_view& frame) {
  if (frame.size() < kFixedHeaderBytes) {
    return absl::InvalidArgumentError(
        base::StrCat("a request of ", frame.size(), " bytes has no header"));
  }
  RequestHeader header{.key = LoadBigEndian<int16_t>(frame.data()),
                       .version = LoadBigEndian<int16_t>(frame.data() + 2),
                       .correlation = LoadBigEndian<int32_t>(frame.data() + 4)};
  frame.remove_prefix(kFixedHeaderBytes);
  const Api* api = FindApi(header.key);
  // The client's id never has the flexible form, so that its place does not depend on the version.
  Reader reader(frame, header.version, false);
  ClientId id;
  reader.ReadStruct(id);
  if (api == nullptr || !api->Has(header.version)) {
    if (reader.status().ok()) header.client_id = id.client_id;
    return header;
  }
  if (header.version >= api->first_flexible) reader.SkipTags();
  if (!reader.status().ok()) return reader.status();
  header.client_id = id.client_id;
  frame = reader.rest();
  return header;
}

std::vector<env::Slice> FrameAnswer(const RequestHeader& request, env::SliceBuffer body) {
  std::string header(kLengthBytes, '\0');
  AppendBigEndian(header, request.correlation);
  // Clients read the answer to ApiVersions before they know which versions the broker has.
  const auto key = static_cast<ApiKey>(request.key);
  if (key != ApiKey::kApiVersions && IsFlexible(key, request.version)) header += '\0';
  return Frame(std::move(header), std::move(body));
}

std::vector<env::Slice> FrameRequest(const RequestHeader& request, env::SliceBuffer body) {
  std::string header(kLengthBytes, '\0');
  AppendBigEndian(header, request.key);
  AppendBigEndian(header, request.version);
  AppendBigEndian(header, request.correlation);
  env::SliceBuffer id;
  Writer(id, request.version, false).WriteStruct(ClientId{request.client_id});
  for (const env::Slice& slice : id.Take()) header += slice.view();
  if (IsFlexible(static_cast<ApiKey>(request.key), request.version)) header += '\0';
  return Frame(std::move(header), std::move(body));
}

#define CAIRN_KAFKA_BROKER(Name)                                           \
  template absl::Status Decode(std::string_view, int16_t, Name##Request&); \
  template void Encode(const Name##Response&, int16_t, env::SliceBuffer&);
#define CAIRN_KAFKA_MERGING_BROKER(Name) \
  CAIRN_KAFKA_BROKER(Name)               \
  template absl::Status Decode(std::string_view, int16_t, Name##Response&);

CAIRN_KAFKA_APIS(CAIRN_KAFKA_BROKER, CAIRN_KAFKA_MERGING_BROKER)

#undef CAIRN_KAFKA_MERGING_BROKER
#undef CAIRN_KAFKA_BROKER

}  // namespace cairn::kafka
