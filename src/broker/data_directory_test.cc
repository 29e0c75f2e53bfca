#include "broker/data_directory.h"

#include <gtest/gtest.h>

#include "base/status_testing.h"
#include "env/files.h"
#include "env/sim/sim_file_system.h"
#include "env/sim/sim_random.h"

namespace cairn::broker {
namespace {

TEST(DataDirectoryTest, KeepsTheIdentityOfADiskThatIsMountedOverIt) {
  env::SimFileSystem fs(1);
  env::SimRandom random(1);
  const auto running = DataDirectory::Open(fs, random, "/data");
  const auto disk = DataDirectory::Open(fs, random, "/disk");
  ASSERT_OK(running);
  ASSERT_OK(disk);
  ASSERT_OK((*running)->Join(base::Uuid::FromRandom(1, 1), NodeId(1)));
  ASSERT_OK((*disk)->Join(base::Uuid::FromRandom(2, 2), NodeId(1)));
  ASSERT_OK((*running)->Require("first"));

  ASSERT_OK(fs.Rename("/disk/cairn.json", "/data/cairn.json"));
  const auto before = env::ReadFile(fs, "/data/cairn.json", 1 << 20);
  ASSERT_OK(before);
  EXPECT_TRUE(absl::IsFailedPrecondition((*running)->Require("second")));
  EXPECT_EQ(env::ReadFile(fs, "/data/cairn.json", 1 << 20), before);
}

}  // namespace
}  // namespace cairn::broker
