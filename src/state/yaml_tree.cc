#include "state/yaml_tree.h"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <utility>

#include "base/json_bytes.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::state {
namespace {

constexpr size_t kMaxYamlDepth = 16;          // a valid document has five levels
constexpr size_t kMaxTreeBytes = 512 << 20;   // enough for the largest document without aliases
constexpr size_t kMaxCopiedBytes = 64 << 20;  // for anchors and aliases
constexpr size_t kMaxErrorBytes = 400;        // an error may quote the input

// Only an exception stops the parser. ParseYaml catches it.
[[noreturn]] void StopParser(int line, const std::string& why) {
  YAML::Mark mark;
  mark.line = line - 1;
  throw YAML::ParserException(mark, why);
}

// yaml-cpp may buffer all tokens between two brackets, at 200 times the size of their text. This
// input bounds how far it reads ahead of the nodes that it has reported.
class BoundedInput final : public std::stringbuf {
 public:
  explicit BoundedInput(const std::string& text) : std::stringbuf(text, std::ios::in) {}

  void NoteNode(int line) {
    line_ = line;
    ahead_bytes_ = 0;
  }

 protected:
  std::streamsize xsgetn(char* to, std::streamsize size) override {
    if (ahead_bytes_ > kMaxAheadBytes)
      StopParser(line_, "the next value exceeds 1 MiB; use indentation instead of brackets");
    ahead_bytes_ += size;
    return std::stringbuf::xsgetn(to, size);
  }

 private:
  static constexpr std::streamsize kMaxAheadBytes = 1 << 20;
  int line_ = 1;
  std::streamsize ahead_bytes_ = 0;
};

class TreeBuilder final : public YAML::EventHandler {
 public:
  explicit TreeBuilder(BoundedInput& input) : input_(input) {}

  YamlNode TakeRoot() { return std::exchange(root_, {}); }

  void OnDocumentStart(const YAML::Mark& /*mark*/) override {}
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    Add({.line = mark.line + 1}, anchor);
  }
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    if (!open_.empty() && !open_.back().key) open_.back().is_quoted = tag == "!";
    Add({.kind = Kind::kText, .line = mark.line + 1, .text = value}, anchor);
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end())
      StopParser(mark.line + 1, "an alias cannot be part of its own anchor");
    CountCopy(found->second, mark.line + 1, open_.size());
    Add(found->second, YAML::NullAnchor);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value /*style*/) override {
    Begin({.kind = Kind::kList, .line = mark.line + 1}, anchor);
  }
  void OnMapStart(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value /*style*/) override {
    Begin({.kind = Kind::kMap, .line = mark.line + 1}, anchor);
  }
  void OnSequenceEnd() override { End(); }
  void OnMapEnd() override { End(); }

 private:
  using Kind = YamlNode::Kind;
  struct Collection {
    YamlNode node;
    YAML::anchor_t anchor;
    std::optional<YamlNode> key = {};  // that awaits its value
    bool is_quoted = false;            // that key
    std::set<std::string> keys = {};
    std::vector<YamlNode> merged = {};  // the maps after "<<"
  };

  void CountCopy(const YamlNode& node, int line, size_t depth) {
    copied_bytes_ += sizeof(node) + node.key.size() + node.text.size();
    if (copied_bytes_ > kMaxCopiedBytes || depth > kMaxYamlDepth) {
      StopParser(line, "the aliases expand to too much data");
    }
    for (const YamlNode& item : node.items) CountCopy(item, line, depth + 1);
  }

  void Begin(YamlNode node, YAML::anchor_t anchor) {
    if (open_.size() == kMaxYamlDepth) StopParser(node.line, "the document is nested too deeply");
    open_.push_back({std::move(node), anchor});
  }

  void End() {
    Collection ended = std::move(open_.back());
    open_.pop_back();
    for (YamlNode& merged : ended.merged) {
      if (merged.kind != Kind::kMap) StopParser(merged.line, "<< requires a mapping");
      for (YamlNode& item : merged.items) {
        if (ended.keys.insert(item.key).second) ended.node.items.push_back(std::move(item));
      }
    }
    Add(std::move(ended.node), ended.anchor);
  }

  void Add(YamlNode node, YAML::anchor_t anchor) {
    input_.NoteNode(node.line);
    tree_bytes_ += sizeof(node) + node.text.size();
    if (tree_bytes_ > kMaxTreeBytes) StopParser(node.line, "the document has too many entries");
    if (anchor != YAML::NullAnchor) {
      CountCopy(node, node.line, 0);
      anchors_[anchor] = node;
    }
    if (open_.empty()) {
      root_ = std::move(node);
    } else if (open_.back().node.kind == Kind::kList) {
      open_.back().node.items.push_back(std::move(node));
    } else {
      AddToMap(open_.back(), std::move(node));
    }
  }

  static void AddToMap(Collection& map, YamlNode node) {
    if (!map.key) {
      if (node.kind != Kind::kText) StopParser(node.line, "a key must be text; put it in quotes");
      if (!map.keys.insert(node.text).second) StopParser(node.line, node.text + " appears twice");
      map.key = std::move(node);
      return;
    }
    node.line = map.key->line;
    node.key = std::exchange(map.key, std::nullopt)->text;
    if (node.key != "<<" || map.is_quoted) {
      map.node.items.push_back(std::move(node));
    } else if (node.kind == Kind::kList) {
      map.merged = std::move(node.items);
    } else {
      map.merged.push_back(std::move(node));
    }
  }

  BoundedInput& input_;
  YamlNode root_;
  std::vector<Collection> open_;
  std::map<YAML::anchor_t, YamlNode> anchors_;
  size_t tree_bytes_ = 0;
  size_t copied_bytes_ = 0;
};

// Finds what yaml-cpp would misread, or report without its cause.
absl::Status CheckYamlLines(std::string_view text) {
  const bool is_json = base::Trim(text).starts_with('{');
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (!base::IsUtf8(line) ||
        line.find_first_of(std::string_view("\0\4", 2)) != std::string_view::npos) {
      return ErrorAtLine(number, "this is not Unicode text; save the file as UTF-8");
    }
    const size_t start = line.find_first_not_of(" \t");
    if (is_json || start == std::string_view::npos || line[start] == '#') continue;
    if (line.starts_with("```")) return ErrorAtLine(number, "remove the Markdown code fence");
    if (line.find(":\u00a0") < line.find_first_of("\"'#")) {
      return ErrorAtLine(number, "replace the no-break space after the colon with a space");
    }
    if (line.find('\t') < start || line.substr(start).starts_with("\u00a0")) {
      return ErrorAtLine(number, "indent with spaces, not with tabs or no-break spaces");
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ErrorAtLine(int line, std::string_view why) {
  return absl::InvalidArgumentError(
      base::StrCat("line ", line, ": ", base::Printable(why.substr(0, kMaxErrorBytes))));
}

absl::StatusOr<YamlNode> ParseYaml(std::string_view text) {
  CAIRN_RETURN_IF_ERROR(CheckYamlLines(text));
  try {
    // yaml-cpp accepts an unclosed quote if only white space follows it.
    BoundedInput bytes(base::StrCat(text, "\n#"));
    std::istream input(&bytes);
    YAML::Parser parser(input);
    TreeBuilder builder(bytes);
    parser.HandleNextDocument(builder);
    YamlNode root = builder.TakeRoot();
    parser.HandleNextDocument(builder);
    if (const YamlNode next = builder.TakeRoot(); next.kind != YamlNode::Kind::kNull || parser) {
      return ErrorAtLine(next.line, "the file must contain a single YAML document");
    }
    return root;
  } catch (const YAML::Exception& error) {
    const auto last =
        static_cast<int>(std::ranges::count(text, '\n')) + (text.ends_with('\n') ? 0 : 1);
    const bool is_alias = error.msg == YAML::ErrorMsg::ALIAS_NOT_FOUND;
    return ErrorAtLine(std::clamp(error.mark.line + 1, 1, last),
                       is_alias ? "put * in quotes" : error.msg);
  }
}

}  // namespace cairn::state
