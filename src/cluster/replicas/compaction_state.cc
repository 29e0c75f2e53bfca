#include "cluster/replicas/compaction_state.h"

#include <algorithm>
#include <charconv>

#include "base/strings.h"
#include "env/files.h"

namespace cairn::cluster {
namespace {

constexpr std::string_view kCompactionFile = "compaction.snapshot";
constexpr std::string_view kCompactionMagic = "cairn compaction 1";
constexpr uint64_t kMaxCompactionFileBytes = 64 << 10;
// A deletion stays up to an eighth longer than it has to.
constexpr int64_t kMarksPerRetention = 8;

// Takes a line that holds `name` and then numbers.
bool TakeLine(std::string_view& text, std::string_view name, std::vector<uint64_t>& numbers) {
  const std::string_view line = text.substr(0, text.find('\n'));
  if (!line.starts_with(name)) return false;
  text.remove_prefix(std::min(text.size(), line.size() + 1));
  numbers.clear();
  const char* at = line.data() + name.size();
  const char* const end = line.data() + line.size();
  while (at != end) {
    uint64_t number = 0;
    const auto [next, error] = std::from_chars(at + 1, end, number);
    if (*at != ' ' || error != std::errc()) return false;
    numbers.push_back(number);
    at = next;
  }
  return true;
}

}  // namespace

bool CompactionState::NoteMark(Offset before, int64_t retention_ms, int64_t age_ms) {
  if (!marks.empty()) {
    const Mark& last = marks.back();
    if (before <= last.before || last.age_ms < retention_ms / kMarksPerRetention) return false;
  }
  marks.push_back({.before = before, .age_ms = age_ms});
  // Of the marks that are old enough, only the newest matters.
  const auto young = std::find_if(marks.begin(), marks.end(),
                                  [&](const Mark& mark) { return mark.age_ms < retention_ms; });
  if (young - marks.begin() > 1) marks.erase(marks.begin(), young - 1);
  return true;
}

void CompactionState::Age(int64_t ms) {
  for (Mark& mark : marks) mark.age_ms += ms;
}

Offset CompactionState::DeletionsBefore(int64_t retention_ms) const {
  Offset before = used_mark;
  for (const Mark& mark : marks) {
    if (mark.age_ms >= retention_ms) before = std::max(before, mark.before);
  }
  return before;
}

std::string Encode(const CompactionState& state) {
  std::string text = base::StrCat(kCompactionMagic, "\ngeneration ", state.generation, "\nclean ",
                                  state.clean.value(), "\n");
  if (state.last_record) text += base::StrCat("last ", state.last_record->value(), "\n");
  text += base::StrCat("used ", state.used_mark.value(), "\n");
  for (const CompactionState::Mark& mark : state.marks) {
    text +=
        base::StrCat("mark ", mark.before.value(), " ", std::max<int64_t>(mark.age_ms, 0), "\n");
  }
  return text;
}

absl::StatusOr<CompactionState> DecodeCompactionState(std::string_view text) {
  const auto wrong = [](std::string_view what) {
    return absl::DataLossError(base::StrCat(kCompactionFile, ": no line \"", what, "\""));
  };

  CompactionState state;
  std::vector<uint64_t> numbers;
  if (!TakeLine(text, kCompactionMagic, numbers)) return wrong(kCompactionMagic);
  if (!TakeLine(text, "generation", numbers) || numbers.size() != 1) return wrong("generation");
  state.generation = static_cast<uint32_t>(numbers[0]);
  if (!TakeLine(text, "clean", numbers) || numbers.size() != 1) return wrong("clean");
  state.clean = Offset(numbers[0]);
  if (TakeLine(text, "last", numbers) && numbers.size() == 1)
    state.last_record = Offset(numbers[0]);
  if (!TakeLine(text, "used", numbers) || numbers.size() != 1) return wrong("used");
  state.used_mark = Offset(numbers[0]);

  while (!text.empty()) {
    if (!TakeLine(text, "mark", numbers) || numbers.size() != 2) return wrong("mark");
    state.marks.push_back(
        {.before = Offset(numbers[0]), .age_ms = static_cast<int64_t>(numbers[1])});
  }
  return state;
}

absl::StatusOr<CompactionState> LoadCompactionState(env::FileSystem& fs,
                                                    const std::string& directory,
                                                    uint32_t generation) {
  const auto text = env::ReadChecksummedFile(fs, env::JoinPath(directory, kCompactionFile),
                                             kMaxCompactionFileBytes);
  const bool absent = absl::IsNotFound(text.status()) || absl::IsDataLoss(text.status());
  if (!text.ok() && !absent) return text.status();
  if (text.ok()) {
    auto state = DecodeCompactionState(*text);
    // A state from before the log was reset is void.
    if (state.ok() && state->generation == generation) return state;
  }
  return CompactionState{.generation = generation};
}

absl::Status StoreCompactionState(env::FileSystem& fs, const std::string& directory,
                                  const CompactionState& state) {
  return env::ReplaceChecksummedFile(fs, env::JoinPath(directory, kCompactionFile), Encode(state));
}

}  // namespace cairn::cluster
