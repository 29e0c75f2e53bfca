#include "env/missing_mount.h"

#include <gtest/gtest.h>

namespace cairn::env {
namespace {

constexpr char kFstab[] =
    "# <file system> <mount point> <type> <options> <dump> <pass>\n"
    "UUID=1  /            ext4  errors=remount-ro  0  1\n"
    "UUID=2  none         swap  sw                 0  0\n"
    "UUID=3  /mnt/backup/ ext4  nofail             0  2\n"
    "UUID=4  /mnt/usb\\040disk exfat noauto,user   0  0\n";
constexpr char kMounted[] =
    "22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n"
    "30 22 8:3 / /mnt/backup rw shared:2 - ext4 /dev/sdb1 rw\n";
constexpr char kRootOnly[] = "22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n";

TEST(MissingMountTest, ADiskOfFstabHasToBeMounted) {
  EXPECT_EQ(FindMissingMount("/mnt/backup", kFstab, kRootOnly), "/mnt/backup");
  EXPECT_EQ(FindMissingMount("/mnt/backup/cairn", kFstab, kRootOnly), "/mnt/backup");
  EXPECT_EQ(FindMissingMount("/mnt/backup/cairn", kFstab, kMounted), std::nullopt);
  EXPECT_EQ(FindMissingMount("/mnt/usb disk/cairn", kFstab, kMounted), "/mnt/usb disk");
}

TEST(MissingMountTest, AWritableDirectoryOfASystemdServiceIsNoDisk) {
  const std::string onto_itself = "40 22 8:1 /mnt/backup /mnt/backup rw - ext4 /dev/sda1 rw\n";
  EXPECT_EQ(FindMissingMount("/mnt/backup", kFstab, kRootOnly + onto_itself), "/mnt/backup");
  EXPECT_EQ(FindMissingMount("/mnt/backup", kFstab, kMounted + onto_itself), std::nullopt);
  EXPECT_EQ(FindMissingMount("/mnt/backup", "/mnt/backup /mnt/backup none bind,nosuid 0 0\n",
                             kRootOnly + onto_itself),
            std::nullopt);
}

TEST(MissingMountTest, AMountedDiskNeedsNoneAboveIt) {
  const std::string unused = "/dev/sr0 /mnt iso9660 noauto 0 0\n";
  EXPECT_EQ(FindMissingMount("/mnt/backup/cairn", unused + kFstab, kMounted), std::nullopt);
}

TEST(MissingMountTest, OtherDirectoriesAreNobodysBusiness) {
  for (const char* path : {"/mnt/backup2", "/mnt", "/var/backups", "/"}) {
    EXPECT_EQ(FindMissingMount(path, kFstab, kRootOnly), std::nullopt) << path;
  }
  EXPECT_EQ(FindMissingMount("/mnt/backup", "", kRootOnly), std::nullopt);
}

}  // namespace
}  // namespace cairn::env
