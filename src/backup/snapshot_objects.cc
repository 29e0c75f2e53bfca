#include "backup/snapshot_objects.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "base/crc32c.h"
#include "base/strings.h"

namespace cairn::backup {
namespace {

// The first snapshot of each of the last `count` periods is kept.
struct SnapshotTier {
  int64_t period_ms;
  size_t count;
};
constexpr SnapshotTier kSnapshotTiers[] = {{60'000, 60}, {3'600'000, 48}, {86'400'000, 90}};
constexpr size_t kNewestSnapshotsKept = 10;

std::string SnapshotName(const base::Uuid& cluster, uint64_t number, int64_t time_ms) {
  return base::StrCat(SnapshotFolder(cluster), absl::Dec(number, absl::kZeroPad20), "-", time_ms,
                      ".yaml");
}

std::string SealOf(std::string_view document) {
  return base::StrCat("# crc32c ", absl::Hex(base::Crc32c(document), absl::kZeroPad8), "\n");
}

}  // namespace

std::string SnapshotFolder(const base::Uuid& cluster) { return cluster.ToString() + "/state/"; }

SnapshotObject NextSnapshot(const base::Uuid& cluster, const std::vector<SnapshotObject>& existing,
                            int64_t time_ms) {
  const uint64_t number = existing.empty() ? 1 : existing.back().number + 1;
  return {SnapshotName(cluster, number, time_ms), number, time_ms};
}

std::optional<SnapshotObject> ParseSnapshotName(std::string_view name) {
  const auto cluster = base::Uuid::Parse(name.substr(0, name.find('/')));
  const std::string_view file = name.substr(name.rfind('/') + 1);
  const std::string_view time = file.substr(file.find('-') + 1);
  SnapshotObject object{.name = std::string(name)};
  if (!cluster.ok() ||
      !absl::SimpleAtoi(base::AbslView(file.substr(0, file.find('-'))), &object.number) ||
      !absl::SimpleAtoi(base::AbslView(time.substr(0, time.find('.'))), &object.time_ms) ||
      name != SnapshotName(*cluster, object.number, object.time_ms)) {
    return std::nullopt;
  }
  return object;
}

std::string SchemasFolder(const base::Uuid& cluster) { return cluster.ToString() + "/schemas/"; }

bool IsSchemasObject(std::string_view name) {
  const auto cluster = base::Uuid::Parse(name.substr(0, name.find('/')));
  uint64_t number = 0;
  return cluster.ok() && name.starts_with(SchemasFolder(*cluster)) &&
         absl::SimpleAtoi(base::AbslView(name.substr(SchemasFolder(*cluster).size())), &number);
}

std::string SealSnapshot(std::string_view document) {
  return base::StrCat(SealOf(document), document);
}

absl::Status CheckSnapshotSeal(std::string_view content) {
  if (content.starts_with(SealOf(content.substr(content.find('\n') + 1)))) return absl::OkStatus();
  return absl::DataLossError("the snapshot has a wrong checksum");
}

std::vector<SnapshotObject> ExpiredSnapshots(const std::vector<SnapshotObject>& existing) {
  std::vector<bool> kept(existing.size());
  for (const SnapshotTier& tier : kSnapshotTiers) {
    size_t left = tier.count;
    for (size_t end = existing.size(); end > 0 && left > 0; --end) {
      const size_t i = end - 1;
      if (i > 0 &&
          existing[i].time_ms / tier.period_ms == existing[i - 1].time_ms / tier.period_ms) {
        continue;
      }
      kept[i] = true;
      --left;
    }
  }
  std::vector<SnapshotObject> expired;
  for (size_t i = 0; i + kNewestSnapshotsKept < existing.size(); ++i) {
    if (!kept[i]) expired.push_back(existing[i]);
  }
  return expired;
}

}  // namespace cairn::backup
