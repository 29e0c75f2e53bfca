#include "process/power_disk.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <linux/major.h>
#include <linux/types.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <array>
#include <filesystem>

#include "process/await.h"
#include "process/child_process.h"

namespace cairn::testing {
namespace {

// Of fs/ext4/ext4.h, and the same for XFS: not in the headers for programs. The journal is not
// written out before.
constexpr unsigned long kExt4Shutdown = _IOR('X', 125, __u32);
constexpr __u32 kWithoutFlush = 2;

constexpr size_t kPieceBytes = 64 << 10;

// From now on the mounts of this thread and its children are seen by nobody else: a namespace that
// somebody makes meanwhile would hold them, and what lost its power with them.
bool KeepMountsToOurselves() {
  static const bool kDone =
      unshare(CLONE_NEWNS) == 0 && mount("none", "/", nullptr, MS_REC | MS_SLAVE, nullptr) == 0;
  return kDone;
}

}  // namespace

PowerDisk::PowerDisk(std::string image, std::string path, uint64_t size_bytes, DiskFormat format)
    : image_(std::move(image)), path_(std::move(path)), size_bytes_(size_bytes), format_(format) {
  std::filesystem::create_directories(path_);
  // Root in a container lacks the capability too.
  if (KeepMountsToOurselves()) Replace();
}

PowerDisk::~PowerDisk() {
  if (mounted_) Unmount();
}

void PowerDisk::Mount() {
  mounted_ = RunCommand({"mount", "-o", "loop", image_, path_}).exit_code == 0;
}

void PowerDisk::Unmount() {
  // The file system may be held for a moment after the last process that used it. Until it has
  // ended, a mount would bring back the one that lost its power.
  EXPECT_TRUE(Await([&] { return umount2(path_.c_str(), 0) == 0; })) << path_ << " is in use";
  EXPECT_TRUE(Await([&] {
    return RunCommand({"losetup", "--associated", image_}).out.empty();
  })) << image_
      << " is in use";
  mounted_ = false;
}

// A process in another mount namespace can delete the mount point, which detaches the disk. A node
// then creates the directory again, on the file system of the machine.
int PowerDisk::OpenRoot() const {
  const int directory = open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return -1;
  struct stat root = {};
  struct stat parent = {};
  if (mounted_ && fstat(directory, &root) == 0 && fstatat(directory, "..", &parent, 0) == 0 &&
      major(root.st_dev) == LOOP_MAJOR && root.st_dev != parent.st_dev) {
    return directory;
  }
  close(directory);
  return -1;
}

void PowerDisk::CutPower() {
  const int directory = OpenRoot();
  ASSERT_GE(directory, 0) << "this would shut down the file system of the machine";
  __u32 how = kWithoutFlush;
  EXPECT_EQ(ioctl(directory, kExt4Shutdown, &how), 0);
  close(directory);
  Unmount();
  Mount();
  EXPECT_TRUE(mounted_) << path_;
}

void PowerDisk::Replace() {
  if (mounted_) Unmount();
  WriteWholeFile(image_, "");
  std::filesystem::resize_file(image_, size_bytes_);
  const FinishedProcess made = format_ == DiskFormat::kXfs
                                   ? RunCommand({"mkfs.xfs", "-q", image_})
                                   : RunCommand({"mkfs.ext4", "-q", "-m", "0", image_});
  EXPECT_EQ(made.exit_code, 0) << made.err;
  Mount();
}

void PowerDisk::Fill() {
  const int directory = OpenRoot();
  ASSERT_GE(directory, 0) << "this would fill the disk of the machine";
  const int file = openat(directory, "filler", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  close(directory);
  EXPECT_GE(file, 0);
  const std::array<char, kPieceBytes> piece = {};
  for (size_t bytes = kPieceBytes; bytes > 0;) {
    if (write(file, piece.data(), bytes) <= 0) bytes /= 2;
  }
  close(file);
}

void PowerDisk::Free() { std::filesystem::remove(path_ + "/filler"); }

}  // namespace cairn::testing
