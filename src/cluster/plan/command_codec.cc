// Commands as JSON: {"command": "register_node", …}.
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/codec/json_visitors.h"
#include "cluster/plan/command.h"

namespace cairn::cluster {
namespace {

// Sets `command` to the alternative called `name` and reads its fields. Returns false for an
// unknown name.
template <size_t kAlternative = 0>
bool ReadAlternative(std::string_view name, FieldReader& reader, Command& command) {
  if constexpr (kAlternative < std::variant_size_v<Command>) {
    using T = std::variant_alternative_t<kAlternative, Command>;
    if (name != T::kName) return ReadAlternative<kAlternative + 1>(name, reader, command);
    JsonReader visitor(reader);
    T::Fields(command.emplace<T>(), visitor);
    return true;
  } else {
    return false;
  }
}

}  // namespace

std::string_view NameOf(const Command& command) {
  return std::visit([]<typename T>(const T&) { return T::kName; }, command);
}

std::string Encode(const Command& command) {
  Json json = {{"command", NameOf(command)}};
  JsonWriter writer(json);
  std::visit([&]<typename T>(const T& c) { T::Fields(c, writer); }, command);
  return base::DumpJson(json);
}

absl::StatusOr<Command> DecodeCommand(std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(const Json json, ParseObject(text, "the command"));
  absl::Status status;
  FieldReader reader(json, "", status);
  const std::string name = reader.Text("command");
  CAIRN_RETURN_IF_ERROR(status);
  Command command;
  if (!ReadAlternative(name, reader, command)) reader.FailUnknown("command", name);
  reader.Finish();
  if (status.ok()) return command;
  // Adds the command's name to the message.
  return absl::Status(status.code(),
                      base::AbslView(base::StrCat(name, ": ", base::StdView(status.message()))));
}

absl::StatusOr<std::string> EncodeForLog(const Command& command) {
  std::string encoded = Encode(command);
  if (encoded.size() > kMaxCommandBytes) {
    return absl::InvalidArgumentError(base::StrCat("the change takes ", encoded.size(),
                                                   " bytes; the limit is ", kMaxCommandBytes));
  }
  if (const auto decoded = DecodeCommand(encoded); !decoded.ok()) {
    return ImpossibleCommand(decoded.status());
  }
  return encoded;
}

absl::Status ImpossibleCommand(const absl::Status& undecodable) {
  return absl::InvalidArgumentError(
      base::StrCat("impossible command: ", base::StdView(undecodable.message())));
}

}  // namespace cairn::cluster
