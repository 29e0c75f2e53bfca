// split_chain: rewrites a chain with one batch in each object, for `scripts/bench archive-age`.
//
// Reads the objects from standard input, and writes the new ones to standard output. Each object
// follows a line with its first offset and its size.
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "archive/object_builder.h"
#include "archive/object_check.h"
#include "base/status_macros.h"
#include "broker/producer_trail.h"

namespace cairn::backup {
namespace {

absl::Status SplitObject(const std::string& content, archive::ChainEnd& end) {
  CAIRN_ASSIGN_OR_RETURN(const auto tail, archive::DecodeTailIn(content, content.size()));
  const archive::ObjectBuilder::Writer writer{tail.summary.written_by, tail.summary.written_ms};
  std::optional<archive::ObjectBuilder> builder;
  const auto add = [&](const log::EntryHeader& header, std::string_view body) {
    if (!builder)
      builder.emplace(tail.summary.chain, end, header.index, end.term, writer,
                      *broker::ContinueProducers(""));
    builder->Add({.header = header, .buffer = std::make_shared<const std::string>(body)});
    if (builder->empty()) return;
    const archive::BuiltObject object = builder->Finish();
    builder.reset();
    end = object.summary.end;
    std::cout << object.summary.first_offset << ' ' << object.size_bytes << '\n';
    for (const env::Slice& slice : object.content) std::cout << slice.view();
  };
  return archive::CheckObject(content, add).status();
}

}  // namespace
}  // namespace cairn::backup

int main() {
  cairn::archive::ChainEnd end;
  for (size_t first = 0, size = 0; std::cin >> first >> size;) {
    std::string content(size, '\0');
    std::cin.ignore().read(content.data(), static_cast<std::streamsize>(size));
    if (const absl::Status status = cairn::backup::SplitObject(content, end); !status.ok()) {
      std::cerr << "the object at offset " << first << ": " << status << '\n';
      return 1;
    }
  }
}
