#include "env/missing_mount.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <sstream>
#include <system_error>
#include <vector>

#include "base/strings.h"

namespace cairn::env {
namespace {

constexpr size_t kMountPointInFstab = 1;
constexpr size_t kDeviceInMountinfo = 2;
constexpr size_t kRootInMountinfo = 3;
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

using Row = std::vector<std::string>;

// The lines that are no comments and have a mount point in that field, by their mount points.
std::multimap<std::string, Row> RowsOf(std::string_view text, size_t point_field) {
  std::multimap<std::string, Row> rows;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    Row row{std::istream_iterator<std::string>(words), {}};
    if (row.size() <= point_field || row.front().starts_with('#')) continue;
    std::string point = Unescaped(row[point_field]);
    while (point.size() > 1 && point.ends_with('/')) point.pop_back();
    rows.emplace(std::move(point), std::move(row));
  }
  return rows;
}

// systemd mounts each writable directory of a service onto itself.
bool IsMountedOntoItself(const std::string& point, const Row& mount,
                         const std::multimap<std::string, Row>& mounts) {
  return std::ranges::any_of(mounts, [&](const auto& outer) {
    const std::string prefix = outer.first == "/" ? "" : outer.first;
    if (!point.starts_with(prefix + "/")) return false;
    const std::string root = Unescaped(outer.second[kRootInMountinfo]);
    return outer.second[kDeviceInMountinfo] == mount[kDeviceInMountinfo] &&
           (root == "/" ? "" : root) + point.substr(prefix.size()) ==
               Unescaped(mount[kRootInMountinfo]);
  });
}

// A bind mount or a subvolume may be meant to show the directory that is already there.
bool MayMountOntoItself(const Row& listed) {
  return std::any_of(listed.begin() + kMountPointInFstab + 1, listed.end(),
                     [](const auto& field) { return field == "btrfs" || field.contains("bind"); });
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
  const auto mounts = RowsOf(mountinfo, kMountPointInMountinfo);
  const auto entries = RowsOf(fstab, kMountPointInFstab);
  std::optional<std::string> missing;
  // The innermost mount point comes last, and decides.
  for (const auto& listed : entries) {
    const std::string& point = listed.first;
    const bool holds_path = path == point || path.starts_with(point + "/");
    if (!point.starts_with('/') || point == "/" || !holds_path) continue;

    const auto [first, end] = mounts.equal_range(point);
    const bool is_mounted = std::any_of(first, end, [&](const auto& mount) {
      return MayMountOntoItself(listed.second) || !IsMountedOntoItself(point, mount.second, mounts);
    });
    missing = is_mounted ? std::nullopt : std::optional(point);
  }
  return missing;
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
