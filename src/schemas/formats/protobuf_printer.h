// Prints a Protobuf file as source text that keeps the indexes of its nested messages.
#pragma once

#include <google/protobuf/descriptor.h>

#include <string>

namespace cairn::schemas {

// A record selects a nested message by its index, which also counts the entry types of maps. So
// each message stands after as many map fields as precede it in the descriptor.
std::string PrintProtoFile(const google::protobuf::FileDescriptor& file);

}  // namespace cairn::schemas
