#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <set>
#include <utility>

#include "base/status_macros.h"
#include "schemas/formats/comparison.h"
#include "schemas/formats/protobuf.h"

namespace cairn::schemas {
namespace {

namespace pb = google::protobuf;
using ProtoField = pb::FieldDescriptor;

// One type for each class of types that read each other's bytes.
ProtoField::Type WireClass(const ProtoField& field) {
  switch (field.type()) {
    case ProtoField::TYPE_INT32:
    case ProtoField::TYPE_UINT32:
    case ProtoField::TYPE_UINT64:
    case ProtoField::TYPE_BOOL:
    case ProtoField::TYPE_ENUM:
      return ProtoField::TYPE_INT64;
    case ProtoField::TYPE_SINT32:
      return ProtoField::TYPE_SINT64;
    case ProtoField::TYPE_SFIXED32:
      return ProtoField::TYPE_FIXED32;
    case ProtoField::TYPE_SFIXED64:
      return ProtoField::TYPE_FIXED64;
    case ProtoField::TYPE_STRING:
      return ProtoField::TYPE_BYTES;
    default:
      return field.type();
  }
}

std::string ProtoTypeName(const ProtoField& field) {
  if (field.is_map()) return "a map";
  return field.message_type() != nullptr ? field.message_type()->full_name() : field.type_name();
}

absl::Status CompareProtoTypes(const ProtoField& reader, const ProtoField& writer) {
  if (WireClass(reader) != WireClass(writer) ||
      (reader.message_type() != nullptr && ProtoTypeName(reader) != ProtoTypeName(writer))) {
    return Incompatible(reader.full_name(), ": field ", reader.number(), " is written as ",
                        ProtoTypeName(writer), ", and read as ", ProtoTypeName(reader));
  }
  // Repeated numbers are packed into one value.
  if (reader.is_packable() != writer.is_packable()) {
    return Incompatible(reader.full_name(), ": a number cannot change to or from repeated");
  }
  return absl::OkStatus();
}

absl::Status CheckRequiredFields(const pb::Descriptor& one, const pb::Descriptor& other) {
  for (int i = 0; i < one.field_count(); ++i) {
    const ProtoField* const same = other.FindFieldByNumber(one.field(i)->number());
    if (!one.field(i)->is_required() || (same != nullptr && same->is_required())) continue;
    return Incompatible(one.field(i)->full_name(), ": a required field cannot be added or removed");
  }
  return absl::OkStatus();
}

absl::Status CheckOneof(const pb::OneofDescriptor& reader, const pb::Descriptor& writer) {
  const ProtoField* first = nullptr;
  for (int i = 0; i < reader.field_count(); ++i) {
    const ProtoField* const written = writer.FindFieldByNumber(reader.field(i)->number());
    if (written == nullptr) continue;
    if (first == nullptr) {
      first = written;
    } else if (written->containing_oneof() == nullptr ||
               written->containing_oneof() != first->containing_oneof()) {
      return Incompatible(reader.full_name(), ": the oneof keeps only one of ", first->name(),
                          " and ", written->name(), ", which the writer may set together");
    }
  }
  const pb::OneofDescriptor* const before = writer.FindOneofByName(reader.name());
  for (int i = 0; before != nullptr && i < before->field_count(); ++i) {
    const ProtoField* const read =
        reader.containing_type()->FindFieldByNumber(before->field(i)->number());
    if (read != nullptr && read->containing_oneof() == &reader) continue;
    return Incompatible(reader.full_name(), ": the reader's oneof lacks the field ",
                        before->field(i)->name());
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ProtobufAccepts(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer,
                             Budget& budget) {
  if (reader.package() != writer.package()) {
    return Incompatible("the writer's package is ", Quoted(writer.package()), ", and the reader's ",
                        Quoted(reader.package()));
  }
  using Pair = std::pair<const pb::Descriptor*, const pb::Descriptor*>;
  std::vector<Pair> open;
  for (const pb::Descriptor* written : MessagesOf(writer)) {
    if (written->options().map_entry()) continue;
    open.emplace_back(reader.pool()->FindMessageTypeByName(written->full_name()), written);
    if (open.back().first == nullptr) {
      return Incompatible("the reader lacks the message ", written->full_name());
    }
  }
  std::set<Pair> seen(open.begin(), open.end());
  for (size_t next = 0; next < open.size(); ++next) {
    const auto [read, written] = open[next];
    CAIRN_RETURN_IF_ERROR(budget.Spend(static_cast<size_t>(read->field_count()) + 1));
    CAIRN_RETURN_IF_ERROR(CheckRequiredFields(*read, *written));
    CAIRN_RETURN_IF_ERROR(CheckRequiredFields(*written, *read));
    for (int i = 0; i < read->real_oneof_decl_count(); ++i) {
      CAIRN_RETURN_IF_ERROR(CheckOneof(*read->oneof_decl(i), *written));
    }
    for (int i = 0; i < read->field_count(); ++i) {
      const ProtoField* const before = written->FindFieldByNumber(read->field(i)->number());
      if (before == nullptr) continue;
      CAIRN_RETURN_IF_ERROR(CompareProtoTypes(*read->field(i), *before));
      // These are the entries of maps, and imported messages.
      const Pair types(read->field(i)->message_type(), before->message_type());
      if (types.first != nullptr && seen.insert(types).second) open.push_back(types);
    }
  }
  return absl::OkStatus();
}

}  // namespace cairn::schemas
