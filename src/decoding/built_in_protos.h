// The Protobuf files that a schema may import without a reference, because the serializers of a
// registry do not register them: google/type/* and confluent/*. libprotobuf has google/protobuf/*.
#pragma once

#include <string>
#include <string_view>

namespace cairn::decoding {

// Source text with the names, numbers and types of the file's fields; "" for an unknown name.
std::string BuiltInProto(std::string_view name);

}  // namespace cairn::decoding
