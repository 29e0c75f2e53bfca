#include "decoding/retyped_fields.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

namespace cairn::decoding {
namespace {

// Visits each pair of types once, without recursion, because types can refer to each other.
template <typename Type>
class TypePairs {
 public:
  struct Pair {
    const Type* writer;
    const Type* reader;
    std::string field;
  };

  void Add(Pair pair) {
    if (seen_.emplace(pair.writer, pair.reader).second) open_.push_back(std::move(pair));
  }
  std::optional<Pair> Next() {
    if (open_.empty()) return std::nullopt;
    Pair pair = std::move(open_.back());
    open_.pop_back();
    return pair;
  }

 private:
  std::set<std::pair<const Type*, const Type*>> seen_;
  std::vector<Pair> open_;
};

std::vector<const AvroType*> BranchesOf(const AvroType& type) {
  return type.kind == AvroType::Kind::kUnion ? type.of : std::vector{&type};
}

bool IsBase64Type(const AvroType* type) {
  const bool is_binary =
      type->kind == AvroType::Kind::kBytes || type->kind == AvroType::Kind::kFixed;
  return is_binary && !type->scale && !type->is_uuid;
}

bool IsTextType(const AvroType* type) {
  return type->kind == AvroType::Kind::kString || type->kind == AvroType::Kind::kEnum ||
         type->scale || type->is_uuid;
}

// A wrapped branch names its type. For a bare string, the encoder prefers text to base64.
bool IsRetyped(const AvroType& writer, const AvroType& reader) {
  const std::vector<const AvroType*> read = BranchesOf(reader);
  const bool reads_text = std::ranges::any_of(read, IsTextType);
  const bool reads_base64 = std::ranges::any_of(read, IsBase64Type);
  return std::ranges::any_of(BranchesOf(writer), [&](const AvroType* branch) {
    if (writer.kind == AvroType::Kind::kUnion && IsWrappedBranch(*branch, writer)) return false;
    return IsBase64Type(branch) ? reads_text : IsTextType(branch) && reads_base64 && !reads_text;
  });
}

void AddAvroMembers(const AvroType& writer, const AvroType& reader, const std::string& field,
                    TypePairs<AvroType>& pairs) {
  if (writer.kind == AvroType::Kind::kArray || writer.kind == AvroType::Kind::kMap)
    pairs.Add({writer.of.front(), reader.of.front(), field});
  if (writer.kind != AvroType::Kind::kRecord) return;

  for (size_t i = 0; i < writer.names.size(); ++i) {
    const auto same = std::ranges::find(reader.names, writer.names[i]);
    if (same == reader.names.end()) continue;
    pairs.Add({writer.of[i], reader.of[static_cast<size_t>(same - reader.names.begin())],
               writer.names[i]});
  }
}

}  // namespace

std::optional<std::string> FindRetypedField(const AvroType& writer, const AvroType& reader) {
  TypePairs<AvroType> pairs;
  pairs.Add({&writer, &reader, ""});
  while (const auto pair = pairs.Next()) {
    if (IsRetyped(*pair->writer, *pair->reader)) return pair->field;

    for (const AvroType* written : BranchesOf(*pair->writer)) {
      const bool is_named = pair->writer != written && IsWrappedBranch(*written, *pair->writer);
      for (const AvroType* read : BranchesOf(*pair->reader)) {
        const bool may_match =
            written->kind == read->kind && (!is_named || written->name == read->name);
        if (may_match) AddAvroMembers(*written, *read, pair->field, pairs);
      }
    }
  }
  return std::nullopt;
}

std::optional<std::string> FindRetypedField(const google::protobuf::Descriptor& writer,
                                            const google::protobuf::Descriptor& reader) {
  using Field = google::protobuf::FieldDescriptor;
  TypePairs<google::protobuf::Descriptor> pairs;
  pairs.Add({&writer, &reader, ""});
  while (const auto pair = pairs.Next()) {
    for (int i = 0; i < pair->writer->field_count(); ++i) {
      const Field* const written = pair->writer->field(i);
      const Field* const read = pair->reader->FindFieldByName(written->name());
      if (read == nullptr || read->cpp_type() != written->cpp_type()) continue;

      if (written->cpp_type() == Field::CPPTYPE_STRING && written->type() != read->type())
        return written->full_name();
      if (written->message_type() != nullptr)
        pairs.Add({written->message_type(), read->message_type(), ""});
    }
  }
  return std::nullopt;
}

}  // namespace cairn::decoding
