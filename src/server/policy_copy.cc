#include "server/policy_copy.h"

#include <nlohmann/json.hpp>

#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/validate.h"
#include "env/files.h"

namespace cairn::server {
namespace {

using OrderedJson = nlohmann::ordered_json;

// JSON needs at most six bytes for one byte of text.
constexpr uint64_t kMaxCopyBytes =
    6 * (cluster::kMaxAccessModelBytes + cluster::kMaxAccessPolicyBytes) + 1024;

bool IsCopy(const OrderedJson& json) {
  const auto has = [&](const char* key, OrderedJson::value_t type) {
    return json.contains(key) && json[key].type() == type;
  };
  return json.is_object() && has("version", OrderedJson::value_t::number_unsigned) &&
         has("model", OrderedJson::value_t::string) && has("policy", OrderedJson::value_t::string);
}

}  // namespace

absl::StatusOr<std::optional<cluster::AccessPolicy>> ReadPolicyCopy(env::FileSystem& fs,
                                                                    const std::string& path) {
  const auto text = env::ReadChecksummedFile(fs, path, kMaxCopyBytes);
  if (absl::IsNotFound(text.status())) return std::nullopt;
  CAIRN_RETURN_IF_ERROR(text.status());
  const OrderedJson json = base::ParseOrderedJson(*text);
  if (!IsCopy(json)) {
    return absl::DataLossError(
        base::StrCat(path,
                     ": not a JSON object with version, model and policy; delete the file to use "
                     "--acl-policy-file until the node receives the cluster's policy"));
  }
  return cluster::AccessPolicy{
      .version = json["version"], .model = json["model"], .policy = json["policy"]};
}

absl::Status WritePolicyCopy(env::FileSystem& fs, const std::string& path,
                             const cluster::AccessPolicy& policy) {
  const OrderedJson json = {
      {"version", policy.version}, {"model", policy.model}, {"policy", policy.policy}};
  return env::ReplaceChecksummedFile(fs, path, base::DumpJson(json, {.indent = 2}) + "\n");
}

}  // namespace cairn::server
