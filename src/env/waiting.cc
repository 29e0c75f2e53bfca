#include "env/waiting.h"

#include "base/status_macros.h"
#include "env/list_all.h"

namespace cairn::env {

absl::StatusOr<std::string> GetObject(ObjectStore& store, const std::string& name) {
  return Await<absl::StatusOr<std::string>>(
      [&](auto done) { store.Get(name, {}, std::move(done)); });
}

absl::StatusOr<std::vector<ObjectInfo>> ListObjects(ObjectStore& store, const std::string& prefix,
                                                    const std::string& after) {
  std::vector<ObjectInfo> all;
  const auto add = [&all](const ObjectInfo& object) {
    all.push_back(object);
    return true;
  };
  CAIRN_RETURN_IF_ERROR(
      Await<absl::Status>([&](auto done) { ListAll(store, prefix, after, add, std::move(done)); }));
  return all;
}

}  // namespace cairn::env
