#include "decoding/proto_files.h"

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <set>

#include "absl/strings/escaping.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/built_in_protos.h"
#include "decoding/newer_protos.h"

namespace cairn::decoding {
namespace {

namespace pb = google::protobuf;

constexpr int kMaxProtoNesting = 31;  // the library links no deeper messages
// Each field stores its full name.
constexpr size_t kMaxProtoNameBytes = 1024;
// The library compares each reserved range with all ranges and fields of its message, and each
// option with the earlier ones.
constexpr int64_t kMaxProtoComparisons = 1'000'000;

// Keeps the first error of the parser or of the linker.
class ProtoErrors final : public pb::io::ErrorCollector, public pb::DescriptorPool::ErrorCollector {
 public:
  void AddError(int line, pb::io::ColumnNumber column, const std::string& what) override {
    if (!status.ok()) return;
    status = absl::InvalidArgumentError(
        base::StrCat("line ", line + 1, ", column ", column + 1, ": ", what));
  }
  void AddError(const std::string& /*file*/, const std::string& element, const pb::Message* of,
                ErrorLocation where, const std::string& what) override {
    if (!status.ok()) return;
    int line = 0;
    int column = 0;
    if (where == IMPORT ? locations.FindImport(of, element, &line, &column)
                        : locations.Find(of, where, &line, &column)) {
      return AddError(line, column, what);
    }
    status = absl::InvalidArgumentError(base::StrCat(element, ": ", what));
  }

  pb::compiler::SourceLocationTable locations;
  absl::Status status;
};

// Ends soon after the first error. The parser would continue, and keep each broken field.
class ProtoSource final : public pb::io::ZeroCopyInputStream {
 public:
  ProtoSource(const std::string& text, const ProtoErrors& errors)
      : input_(text.data(), static_cast<int>(text.size()), kBlockBytes), errors_(errors) {}

  bool Next(const void** data, int* size) override {
    return errors_.status.ok() && input_.Next(data, size);
  }
  void BackUp(int count) override { input_.BackUp(count); }
  bool Skip(int count) override { return input_.Skip(count); }
  int64_t ByteCount() const override { return input_.ByteCount(); }

 private:
  static constexpr int kBlockBytes = 256;

  pb::io::ArrayInputStream input_;
  const ProtoErrors& errors_;
};

// The parser invents a distinct name for each optional field of a message, which takes cubic time
// if their own names are equal.
void CheckOptionalFields(const std::string& text, ProtoErrors& errors) {
  ProtoSource input(text, errors);
  pb::io::Tokenizer scanner(&input, &errors);
  std::vector<std::set<std::string>> names(1);  // of each open block
  const auto ends_statement = [](const std::string& token) {
    return token == ";" || token == "{" || token == "}";
  };
  for (bool awaits_name = false; scanner.Next();) {
    const std::string& token = scanner.current().text;
    const auto& previous = scanner.previous();
    if (token == "{") names.emplace_back();
    if (token == "}" && names.size() > 1) names.pop_back();
    if (token == "=" && awaits_name && !names.back().insert(previous.text).second) {
      errors.AddError(previous.line, previous.column,
                      "\"" + previous.text + "\" is already defined.");
    }
    if (token == "=" || ends_statement(token)) awaits_name = false;
    if (token == "optional" && ends_statement(previous.text)) awaits_name = true;
  }
}

void CheckProtoTokens(const std::string& text, ProtoErrors& errors) {
  ProtoSource input(text, errors);
  pb::io::Tokenizer scanner(&input, &errors);
  int braces = 0;
  int angles = 0;  // options may nest messages with them
  int dots = 0;
  for (bool first = true; errors.status.ok() && scanner.Next(); first = false) {
    const auto& token = scanner.current();
    if (first && token.text == "edition") {
      errors.AddError(token.line, token.column, "Protobuf editions are not supported");
    }
    braces = std::max(braces + (token.text == "{") - (token.text == "}"), 0);
    angles = std::max(angles + (token.text == "<") - (token.text == ">"), 0);
    if (token.text == ".") ++dots;
    if (token.text == "=" || token.text == ";" || token.text == "]" || token.text == "{") dots = 0;
    if (std::max({braces, angles, dots}) <= kMaxProtoNesting) continue;
    errors.AddError(token.line, token.column,
                    base::StrCat("its messages are nested too deeply; the limit is ",
                                 kMaxProtoNesting, " levels"));
  }
}

// Visits all parts of a FileDescriptorProto.
class ProtoLimits {
 public:
  ProtoLimits(ProtoErrors& errors, bool is_source) : errors_(errors), is_source_(is_source) {}

  // `owner` is the nearest part that has a name, and `name` its full name.
  void Check(const pb::Message& part, const pb::Message* owner, std::string name) {
    const pb::Reflection& reflection = *part.GetReflection();
    const auto fail = [&](const std::string& why) {
      errors_.AddError("", name.substr(0, kMaxProtoNameBytes), owner, ProtoErrors::NAME, why);
    };
    std::vector<const pb::FieldDescriptor*> fields;
    reflection.ListFields(part, &fields);
    int64_t compared = 0;
    int64_t items = 0;
    for (const pb::FieldDescriptor* field : fields) {
      if (field->is_repeated()) {
        const bool is_option = field->name() == "uninterpreted_option";
        if (is_option && !is_source_) fail("the descriptor has an option that is not compiled");
        const int size = reflection.FieldSize(part, field);
        items += size;
        if (is_option || field->name().ends_with("_range")) compared += size;
      } else if (field->name() == "name" || field->name() == "package") {
        name += (name.empty() ? "" : ".") + reflection.GetString(part, field);
        owner = &part;
      }
    }
    if (name.size() > kMaxProtoNameBytes) {
      fail(base::StrCat("a full name is longer than ", kMaxProtoNameBytes, " bytes"));
    }
    comparisons_ += compared * items;
    if (comparisons_ > kMaxProtoComparisons) fail("there are too many reserved ranges or options");
    for (const pb::FieldDescriptor* field : fields) {
      if (field->message_type() == nullptr || !errors_.status.ok()) continue;
      if (!field->is_repeated()) Check(reflection.GetMessage(part, field), owner, name);
      for (int i = 0; field->is_repeated() && i < reflection.FieldSize(part, field); ++i) {
        Check(reflection.GetRepeatedMessage(part, field, i), owner, name);
      }
    }
  }

 private:
  ProtoErrors& errors_;
  const bool is_source_;
  int64_t comparisons_ = 0;
};

bool ParseProtoDescriptor(const std::string& text, pb::FileDescriptorProto& file) {
  std::string serialized;
  return absl::Base64Unescape(text, &serialized) && !serialized.empty() &&
         file.ParseFromString(serialized) && (file.has_name() || file.message_type_size() > 0);
}

void ParseProtoFile(const std::string& text, pb::FileDescriptorProto& file, ProtoErrors& errors) {
  const bool is_source = !ParseProtoDescriptor(text, file);
  if (is_source) {
    CheckProtoTokens(text, errors);
    CheckOptionalFields(text, errors);
    if (!errors.status.ok()) return;
    ProtoSource input(text, errors);
    pb::io::Tokenizer tokenizer(&input, &errors);
    pb::compiler::Parser parser;
    parser.RecordErrorsTo(&errors);
    parser.RecordSourceLocationsTo(&errors.locations);
    file.Clear();
    if (!parser.Parse(&tokenizer, &file)) errors.AddError(0, 0, "it is not a .proto file");
  } else if (file.syntax() == "editions") {
    errors.status = absl::InvalidArgumentError("Protobuf editions are not supported");
  }
  file.clear_source_code_info();
  file.clear_name();
  file.clear_weak_dependency();  // the linker would replace missing files by empty ones
  if (errors.status.ok()) ProtoLimits(errors, is_source).Check(file, &file, "");
}

const pb::FileDescriptor* LibraryProto(const std::string& name) {
  if (!name.starts_with("google/protobuf/")) return nullptr;
  return pb::DescriptorPool::generated_pool()->FindFileByName(name);
}

// Serializers register the file that defines Protobuf's options like any other import.
bool DefinesOptions(const pb::FileDescriptorProto& file) {
  return file.package() == "google.protobuf" &&
         std::ranges::any_of(file.message_type(), [](const pb::DescriptorProto& message) {
           return message.name() == "FieldOptions";
         });
}

// Visits all parts of a FileDescriptorProto.
void ClearOptions(pb::Message& part) {
  const pb::Reflection& reflection = *part.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(part, &fields);
  for (const pb::FieldDescriptor* field : fields) {
    if (field->name() == "options") reflection.ClearField(&part, field);
    if (field->message_type() == nullptr || !field->is_repeated()) continue;
    for (int i = 0; i < reflection.FieldSize(part, field); ++i) {
      ClearOptions(*reflection.MutableRepeatedMessage(&part, field, i));
    }
  }
}

absl::StatusOr<const pb::FileDescriptor*> LinkProtoFile(const NamedSchema& source,
                                                        pb::DescriptorPool& pool) {
  pb::FileDescriptorProto file;
  ProtoErrors errors;
  const std::string options_file(pb::FileDescriptorProto::descriptor()->file()->name());
  if (const pb::FileDescriptor* const known = LibraryProto(source.name)) {
    known->CopyTo(&file);
    if (source.name == options_file) AddNewerOptions(file);
  } else {
    ParseProtoFile(source.text, file, errors);
    CAIRN_RETURN_IF_ERROR(errors.status);
    file.set_name(source.name);
    MarkSimilarFields(file);
    // A newer version of that file uses its own options, which the library does not know.
    if (DefinesOptions(file) && UsesNewerOptions(file)) ClearOptions(file);
    if (pool.FindFileByName(options_file) == nullptr && UsesNewerOptions(file)) {
      CAIRN_RETURN_IF_ERROR(LinkProtoFile({.name = options_file, .text = ""}, pool).status());
    }
  }
  for (const std::string& name : file.dependency()) {
    if (pool.FindFileByName(name) != nullptr) continue;
    const NamedSchema built_in{.name = name, .text = BuiltInProto(name)};
    if (built_in.text.empty() && LibraryProto(name) == nullptr) continue;
    CAIRN_RETURN_IF_ERROR(LinkProtoFile(built_in, pool).status());
  }
  const pb::FileDescriptor* const linked = pool.BuildFileCollectingErrors(file, &errors);
  if (linked != nullptr) return linked;
  errors.AddError(0, 0, "it cannot be linked");
  return absl::InvalidArgumentError(WithoutFieldMarks(std::string(errors.status.message())));
}

}  // namespace

bool IsProtoDescriptor(const std::string& text) {
  const pb::LogSilencer silence;
  pb::FileDescriptorProto file;
  return ParseProtoDescriptor(text, file);
}

absl::StatusOr<const pb::FileDescriptor*> LinkProtoFiles(const std::vector<NamedSchema>& files,
                                                         pb::DescriptorPool& pool) {
  // The library would write its remarks on a user's file to stderr.
  const pb::LogSilencer silence;
  if (files.empty()) return absl::InvalidArgumentError("there is no file");
  for (size_t i = 0; i + 1 < files.size(); ++i) {
    if (pool.FindFileByName(files[i].name) != nullptr) continue;
    if (const absl::Status linked = LinkProtoFile(files[i], pool).status(); !linked.ok()) {
      return absl::InvalidArgumentError(base::StrCat(files[i].name, ": ", linked.message()));
    }
  }
  return LinkProtoFile(files.back(), pool);
}

}  // namespace cairn::decoding
