#include "archive/sole_writer.h"

#include <utility>

#include "base/strings.h"

namespace cairn::archive {

using env::ObjectInfo;
using env::PutMode;
using env::PutResult;

void SoleWriter::Put(std::string name, std::vector<env::Slice> content, PutMode mode,
                     Done<PutResult> done) {
  if (mode == PutMode::kReplace) {
    return store_.Put(std::move(name), std::move(content), mode, std::move(done));
  }
  if (!conditional_) return CreateIfAbsent(std::move(name), std::move(content), std::move(done));
  // Shared: it may have to be sent again.
  std::vector<env::Slice> kept;
  kept.reserve(content.size());
  for (env::Slice& slice : content) kept.push_back(slice.Part(0, slice.size()));
  std::string copy = name;
  store_.Put(std::move(copy), std::move(content), mode,
             [this, name = std::move(name), kept = std::move(kept),
              done = std::move(done)](absl::StatusOr<PutResult> put) mutable {
               if (!absl::IsUnimplemented(put.status())) return done(std::move(put));
               conditional_ = false;
               CreateIfAbsent(std::move(name), std::move(kept), std::move(done));
             });
}

void SoleWriter::CreateIfAbsent(std::string name, std::vector<env::Slice> content,
                                Done<PutResult> done) {
  std::string prefix = name;
  store_.List(
      std::move(prefix), "", 1,
      [this, name = std::move(name), content = std::move(content),
       done = std::move(done)](const absl::StatusOr<std::vector<ObjectInfo>>& found) mutable {
        if (!found.ok()) return done(found.status());
        if (!found->empty() && found->front().name == name) {
          return done(absl::AlreadyExistsError(base::StrCat(name, ": the object already exists")));
        }
        store_.Put(std::move(name), std::move(content), PutMode::kReplace, std::move(done));
      });
}

}  // namespace cairn::archive
