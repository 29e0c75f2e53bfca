// The format of docs/formats/archive.md: builder, tail, summary and check.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "archive/object_builder.h"
#include "archive/object_check.h"
#include "archive/object_names.h"
#include "archive/object_testing.h"
#include "base/crc32c.h"
#include "log/index_entry_codec.h"

namespace cairn::archive {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

constexpr ObjectBuilder::Writer kWriter{.node = NodeId(2), .now_ms = 5'000};

ObjectBuilder NewBuilder(const ChainEnd& end = {}) {
  return {TestChain(), end, end.index, end.term, kWriter, std::make_unique<CountingTrail>("")};
}

log::Entry Barrier(Offset next, Index index, Term term) {
  return log::MakeControlEntry(log::EntryKind::kBarrier, "", index, term, next, 900);
}

// A barrier, two batches, and a barrier that is left for the next object.
BuiltObject SmallObject() {
  ObjectBuilder builder = NewBuilder();
  EXPECT_TRUE(builder.Add(Barrier(Offset(0), Index(1), Term(1))));
  EXPECT_TRUE(builder.empty());
  EXPECT_TRUE(builder.Add(TestBatch(Offset(0), Index(2), Term(1), 2, "v")));
  EXPECT_TRUE(builder.Add(TestBatch(Offset(2), Index(3), Term(2), 1, "v")));
  EXPECT_TRUE(builder.Add(Barrier(Offset(3), Index(4), Term(3))));
  return builder.Finish();
}

TEST(ObjectTest, GoldenBytes) {
  const std::string object = Content(SmallObject());
  const auto tail_bytes = TailBytes(object.substr(object.size() - kTrailerBytes), object.size());
  ASSERT_TRUE(tail_bytes.ok()) << tail_bytes.status();
  // One entry of the index and two bytes of CountingTrail stand before the summary.
  const std::string summary =
      object.substr(object.size() - *tail_bytes + log::kIndexEntryBytes + 2);
  EXPECT_EQ(
      summary.substr(0, summary.size() - kTrailerBytes),
      R"({"cluster":"01000000-0000-4000-8200-000000000000","topic":"orders",)"
      R"("topic_id":"03000000-0000-4000-8400-000000000000","partition":0,)"
      R"("first_offset":0,"end_offset":3,"first_index":1,"end_index":4,"last_term":2,)"
      R"("last_body_crc":470974557,"records":3,"max_timestamp_ms":1002,)"
      R"("chain_max_timestamp_ms":1002,"chain_bytes":1294,"written_ms":5000,"written_by":2})");
  EXPECT_EQ(absl::BytesToHexString(object.substr(object.size() - kTrailerBytes)),
            "636169726e617263"  // magic
            "01000000"          // format, flags
            "0e050000"          // store: 1294 bytes
            "20000000"          // index
            "02000000"          // producers
            "5f010000"          // summary
            "1ba96b0f");        // CRC
  EXPECT_EQ(base::Crc32c(object), 3376561081);
}

TEST(ObjectTest, HoldsTheEntriesUpToTheLastBatch) {
  const BuiltObject built = SmallObject();
  const std::string object = Content(built);
  EXPECT_EQ(object.size(), built.size_bytes);
  std::vector<uint64_t> indexes;
  const auto tail = CheckObject(object, [&](const log::EntryHeader& header, std::string_view) {
    indexes.push_back(header.index.value());
  });
  ASSERT_TRUE(tail.ok()) << tail.status();
  EXPECT_THAT(indexes, ElementsAre(1, 2, 3));
  EXPECT_EQ(tail->summary, built.summary);
  EXPECT_EQ(tail->summary.end.offset, Offset(3));
  EXPECT_EQ(tail->summary.end.index, Index(4));
  EXPECT_EQ(tail->producers, "pp");
}

TEST(ObjectTest, EveryDamagedByteIsFound) {
  const std::string object = Content(SmallObject());
  // The block before has everything twice.
  for (size_t at = log::kStoreHeaderBytes; at < object.size(); ++at) {
    std::string damaged = object;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x10);
    EXPECT_FALSE(CheckObject(damaged).ok()) << "byte " << at;
  }
  for (size_t size = 0; size < object.size(); ++size) {
    EXPECT_FALSE(CheckObject(std::string_view(object).substr(0, size)).ok()) << size << " bytes";
  }
}

TEST(ObjectTest, DistinguishesANewerFormatFromCorruption) {
  std::string object = Content(SmallObject());
  object[object.size() - kTrailerBytes + 8] = kTransactionalObjectFormat + 1;
  EXPECT_EQ(CheckObject(object).status().code(), absl::StatusCode::kUnimplemented);
}

TEST(ObjectTest, IsFullBeforeItIsTooLarge) {
  ObjectBuilder builder = NewBuilder();
  const std::string value(16 << 20, 'x');
  Index index(1);
  while (builder.Add(TestBatch(Offset(index.value() - 1), index, Term(1), 1, value))) ++index;
  EXPECT_EQ(index, Index(4));
  const BuiltObject built = builder.Finish();
  EXPECT_LE(built.size_bytes, kObjectBytes);
  const auto tail = CheckObject(Content(built));
  ASSERT_TRUE(tail.ok()) << tail.status();
  EXPECT_EQ(tail->index.size(), 3u);
}

TEST(ObjectTest, AnEntryThatIsTooLargeIsAnObjectByItself) {
  ObjectBuilder builder = NewBuilder();
  const std::string value((64 << 20) - 100, 'x');
  EXPECT_TRUE(builder.Add(TestBatch(Offset(0), Index(1), Term(1), 1, value)));
  EXPECT_FALSE(builder.Add(TestBatch(Offset(1), Index(2), Term(1), 1, "x")));
}

TEST(ObjectTest, ASkipHasNoEntries) {
  const ChainEnd end{
      .offset = Offset(3), .index = Index(4), .term = Term(2), .max_timestamp_ms = 7};
  const ChainEnd start{.offset = Offset(9), .index = Index(12), .term = Term(5)};
  const auto tail = CheckObject(Content(BuildSkip(TestChain(), end, start, kWriter, "p")));
  ASSERT_TRUE(tail.ok()) << tail.status();
  EXPECT_TRUE(tail->summary.is_skip());
  EXPECT_EQ(tail->summary.first_offset, Offset(3));
  EXPECT_EQ(tail->summary.end.offset, Offset(9));
  EXPECT_EQ(tail->summary.end.max_timestamp_ms, 7);
  EXPECT_EQ(tail->producers, "p");
}

TEST(ObjectTest, ASummaryNamesWhatIsWrong) {
  const std::string text = EncodeSummary(SmallObject().summary);
  ASSERT_TRUE(DecodeSummary(text).ok());
  std::string wrong = text;
  wrong.replace(wrong.find("\"end_offset\":3"), 14, "\"end_offset\":0");
  EXPECT_THAT(DecodeSummary(wrong).status().message(), HasSubstr("end_offset"));
  EXPECT_FALSE(DecodeSummary("[]").ok());
  EXPECT_FALSE(DecodeSummary("{").ok());
}

TEST(ObjectNamesTest, AreReadBackAndSortAsTheirOffsets) {
  const std::string folder = ChainFolder(TestChain().cluster, "orders~12", PartitionId(3));
  EXPECT_THAT(folder, testing::EndsWith("/topics/orders~12/3/"));
  const std::string name = ObjectName(folder, Offset(99));
  EXPECT_LT(name, ObjectName(folder, Offset(100)));
  EXPECT_EQ(ParseObjectName(folder, name), Offset(99));
  EXPECT_EQ(ParseObjectName(folder, ObjectName(folder, Offset(UINT64_MAX))), Offset(UINT64_MAX));
  EXPECT_EQ(ParseObjectName(folder, folder + "0000000000000000009x"), std::nullopt);
  EXPECT_EQ(ParseObjectName(folder, folder + "99"), std::nullopt);
  EXPECT_EQ(ParseChainPlace(name), (ChainPlace{folder, "orders", PartitionId(3)}));
  EXPECT_EQ(ParseChainPlace("check/1/a"), std::nullopt);
  EXPECT_EQ(ParseChainPlace(folder + "x/y"), std::nullopt);
}

}  // namespace
}  // namespace cairn::archive
