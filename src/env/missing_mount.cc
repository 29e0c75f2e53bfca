#include "env/missing_mount.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <sstream>
#include <system_error>
#include <vector>

#include "base/strings.h"

namespace cairn::env {
namespace {

constexpr size_t kMountPointInFstab = 1;
constexpr size_t kMountPointInMountinfo = 4;

// Both files write a space as \040, and the like.
std::string Unescaped(std::string_view field) {
  std::string plain;
  while (!field.empty()) {
    const auto is_octal = [](char digit) { return digit >= '0' && digit <= '7'; };
    if (field.size() >= 4 && field.front() == '\\' &&
        std::ranges::all_of(field.substr(1, 3), is_octal)) {
      plain += static_cast<char>((field[1] - '0') * 64 + (field[2] - '0') * 8 + (field[3] - '0'));
      field.remove_prefix(4);
    } else {
      plain += field.front();
      field.remove_prefix(1);
    }
  }
  return plain;
}

// The field with that number of each line that is no comment.
std::set<std::string> FieldsOf(std::string_view text, size_t number) {
  std::set<std::string> fields;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    const std::vector<std::string> found{std::istream_iterator<std::string>(words), {}};
    if (found.size() <= number || found.front().starts_with('#')) continue;
    std::string field = Unescaped(found[number]);
    while (field.size() > 1 && field.ends_with('/')) field.pop_back();
    fields.insert(std::move(field));
  }
  return fields;
}

std::string TextOf(const std::string& file) {
  const std::ifstream in(file);
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

}  // namespace

std::optional<std::string> FindMissingMount(std::string_view path, std::string_view fstab,
                                            std::string_view mountinfo) {
  const std::set<std::string> mounted = FieldsOf(mountinfo, kMountPointInMountinfo);
  for (const std::string& point : FieldsOf(fstab, kMountPointInFstab)) {
    if (!point.starts_with('/') || point == "/" || mounted.contains(point)) continue;
    if (path == point || path.starts_with(point + "/")) return point;
  }
  return std::nullopt;
}

absl::Status CheckMounted(const std::string& path, const MountFiles& files) {
  const std::string mountinfo = TextOf(files.mountinfo);
  if (mountinfo.empty()) return absl::OkStatus();
  std::error_code error;
  const std::filesystem::path real = std::filesystem::weakly_canonical(path, error);
  const auto missing =
      FindMissingMount(error ? path : real.string(), TextOf(files.fstab), mountinfo);
  if (!missing) return absl::OkStatus();
  return absl::FailedPreconditionError(
      base::StrCat("the disk of ", *missing, " is not mounted, although ", files.fstab,
                   " lists it; ", path, " would be created on another disk"));
}

}  // namespace cairn::env
