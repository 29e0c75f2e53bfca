#include "schemas/formats/protobuf_printer.h"

#include <google/protobuf/descriptor.pb.h>

#include <deque>
#include <string_view>
#include <utility>

namespace cairn::schemas {
namespace {

namespace pb = google::protobuf;

// The library prints one declaration on each line, with two spaces for each level, and a message's
// nested messages before its fields.
class PrintedLines {
 public:
  explicit PrintedLines(std::string_view text) : rest_(text) {}

  bool empty() const { return rest_.empty(); }
  // With its line end.
  std::string_view Peek() const {
    const size_t end = rest_.find('\n');
    return end == std::string_view::npos ? rest_ : rest_.substr(0, end + 1);
  }
  std::string_view Take() {
    const std::string_view line = Peek();
    rest_.remove_prefix(line.size());
    return line;
  }

  // The name of the message that the next line begins at this level, or "".
  std::string MessageName(const std::string& indent) const {
    const std::string before = indent + "message ";
    constexpr std::string_view kAfter = " {\n";
    const std::string_view line = Peek();
    if (!line.starts_with(before) || !line.ends_with(kAfter)) return "";
    return std::string(line.substr(before.size(), line.find(' ', before.size()) - before.size()));
  }

 private:
  std::string_view rest_;
};

// Takes the lines of `message`, and returns them with its nested messages in their places.
std::string ArrangeMessage(const pb::Descriptor& message, const std::string& indent,
                           PrintedLines& lines) {
  const std::string inner = indent + "  ";
  const std::string map_field = inner + "map<";
  const std::string last_line = indent + "}\n";

  std::string text(lines.Take());
  std::deque<std::pair<int, std::string>> waiting;  // each with the number of maps before it
  int printed_maps = 0;
  const auto print_due_messages = [&] {
    for (; !waiting.empty() && waiting.front().first <= printed_maps; waiting.pop_front()) {
      text += waiting.front().second;
    }
  };

  int counted_types = 0;
  int counted_maps = 0;
  while (!lines.empty() && lines.Peek() != last_line) {
    const pb::Descriptor* const nested = message.FindNestedTypeByName(lines.MessageName(inner));
    if (nested != nullptr) {
      for (; counted_types < nested->index(); ++counted_types) {
        if (message.nested_type(counted_types)->options().map_entry()) ++counted_maps;
      }
      waiting.emplace_back(counted_maps, ArrangeMessage(*nested, inner, lines));
      if (counted_maps == 0) print_due_messages();
      continue;
    }

    if (lines.Peek().starts_with(map_field)) {
      print_due_messages();
      ++printed_maps;
    }
    text += lines.Take();
  }

  for (const auto& [maps, nested_text] : waiting) text += nested_text;
  text += lines.Take();
  return text;
}

}  // namespace

std::string PrintProtoFile(const pb::FileDescriptor& file) {
  const std::string printed = file.DebugString();
  std::string text;
  for (PrintedLines lines(printed); !lines.empty();) {
    const pb::Descriptor* const message = file.FindMessageTypeByName(lines.MessageName(""));
    if (message == nullptr) {
      text += lines.Take();
    } else {
      text += ArrangeMessage(*message, "", lines);
    }
  }
  return text;
}

}  // namespace cairn::schemas
