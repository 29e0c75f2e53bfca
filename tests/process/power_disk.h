// A file system of a node's own, in an image on a loop device: it loses its power, fills up,
// or is replaced by an empty one. For tests; needs root.
#pragma once

#include <cstdint>
#include <ostream>
#include <string>

namespace cairn::testing {

enum class DiskFormat { kExt4, kXfs };
inline std::ostream& operator<<(std::ostream& to, DiskFormat format) {
  return to << (format == DiskFormat::kExt4 ? "ext4" : "xfs");
}

class PowerDisk {
 public:
  // Makes the file system in `image` and mounts it at `path`, a directory that is made.
  PowerDisk(std::string image, std::string path, uint64_t size_bytes,
            DiskFormat format = DiskFormat::kExt4);
  ~PowerDisk();
  PowerDisk(const PowerDisk&) = delete;
  PowerDisk& operator=(const PowerDisk&) = delete;

  // False where this machine has no loop devices, or the test no rights.
  bool mounted() const { return mounted_; }

  // What was not synced is gone. Whoever used the disk has ended; it is mounted again on return.
  void CutPower();
  // A new, empty disk in its place.
  void Replace();

  // Takes all the space that is left, and gives it back.
  void Fill();
  void Free();

 private:
  void Mount();
  void Unmount();
  // Returns a descriptor of the mount point, or -1 if the disk is not mounted there.
  int OpenRoot() const;

  const std::string image_;
  const std::string path_;
  const uint64_t size_bytes_;
  const DiskFormat format_;
  bool mounted_ = false;
};

}  // namespace cairn::testing
