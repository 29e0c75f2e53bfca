// Lets libprotobuf 3.21 link the files that later releases of protoc accept. Pure functions.
#pragma once

#include <string>

namespace google::protobuf {
class FileDescriptorProto;
class Message;
}  // namespace google::protobuf

namespace cairn::decoding {

// Adds the standard options of later releases to the file that declares them, unless it has them.
void AddNewerOptions(google::protobuf::FileDescriptorProto& descriptor_proto);
// Whether a file needs those declarations in its pool.
bool UsesNewerOptions(const google::protobuf::Message& file);

// The library rejects proto3 fields whose names differ only in case and underscores, even if their
// JSON names differ. This appends a mark to such names, which must be removed from all output.
void MarkSimilarFields(google::protobuf::FileDescriptorProto& file);
void UnmarkFields(google::protobuf::FileDescriptorProto& file);
std::string WithoutFieldMarks(std::string text);

}  // namespace cairn::decoding
