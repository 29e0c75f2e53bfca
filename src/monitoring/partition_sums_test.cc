#include "monitoring/partition_sums.h"

#include <gtest/gtest.h>

namespace cairn::monitoring {
namespace {

TEST(PartitionSumsTest, KeepsTheNamedTopicsAndMetricsAndSumsTheRestExactly) {
  EXPECT_EQ(SumPartitions(R"(# HELP up
up 1
in{topic="a",partition="0"} 1
in{topic="b",partition="0"} 123456789012
in{topic="c",partition="1"} 3
size{topic="c",partition="1"} 9
)",
                          {.topics = {"a"}, .metrics = {"size"}}),
            R"(up 1
in{topic="a",partition="0"} 1
size{topic="c",partition="1"} 9
in{topic="",partitions="2"} 123456789015
)");
}

TEST(PartitionSumsTest, ALagIsUnknownIfACommittedPartitionHasNone) {
  EXPECT_EQ(SumPartitions(R"(cairn_group_members{group="x\",partition="} 2
cairn_group_committed_offset{group="topic=",topic="a",partition="0"} 1
cairn_group_committed_offset{group="topic=",topic="a",partition="1"} 2
cairn_group_lag_records{group="topic=",topic="a",partition="0"} 5
cairn_group_lag_records{group="topic=",topic="b",partition="0"} 7
)",
                          {}),
            R"(cairn_group_members{group="x\",partition="} 2
cairn_group_committed_offset{group="topic=",topic="a",partitions="2"} 3
cairn_group_lag_records{group="topic=",topic="a",partitions="2"} NaN
cairn_group_lag_records{group="topic=",topic="b",partitions="1"} 7
)");
}

}  // namespace
}  // namespace cairn::monitoring
