// The part of Registry that decides on the schema IDs of produced batches.
#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "schemas/api/references.h"
#include "schemas/registry.h"

namespace cairn::schemas {
namespace {

// The later batches of the partition wait that long, too.
constexpr int64_t kConfirmTimeoutNs = 2'000'000'000;
constexpr size_t kMaxRecordNameBytes = 16 << 20;  // the cache is emptied at this size

// Producers repeat a batch after this error, in order.
absl::Status CannotValidate(const absl::Status& why) {
  return base::MakeError(absl::StatusCode::kUnavailable,
                         base::StrCat("cannot validate a schema ID: ", why.message()),
                         base::reason::kNotLeader);
}

}  // namespace

bool Registry::Allows(std::string_view topic, const broker::SchemaUse& use) const {
  using broker::SubjectStrategy;
  const std::string prefix =
      use.strategy == SubjectStrategy::kRecordName ? "" : base::StrCat(topic, "-");
  return follower_.View([&](const SchemaTable& table) {
    if (use.strategy == SubjectStrategy::kTopicName) {
      return table.IsVersionOf(prefix + (use.is_key ? "key" : "value"), use.tag);
    }
    const StoredSchema* const schema = table.Find(use.tag);
    const base::MutexLock lock(mutex_);
    const auto names = schema != nullptr ? record_names_.find(schema->guid) : record_names_.end();
    return names != record_names_.end() &&
           std::ranges::any_of(names->second, [&](const std::string& name) {
             return table.IsVersionOf(prefix + name, use.tag);
           });
  });
}

void Registry::DropAllowed(std::string_view topic, std::vector<broker::SchemaUse>& uses) {
  std::erase_if(uses, [&](const broker::SchemaUse& use) {
    const StoredSchema* const schema = follower_.table().Find(use.tag);
    if (schema != nullptr && use.strategy != broker::SubjectStrategy::kTopicName) {
      LearnRecordNames(*schema);
    }
    return Allows(topic, use);
  });
}

void Registry::LearnRecordNames(const Schema& schema) {
  if (const base::MutexLock lock(mutex_); record_names_.contains(schema.guid)) return;
  Budget budget;
  const Parsed parsed = ParseWithReferences(follower_.table(), schema, budget);
  // A schema that cannot be parsed has no record name, so its records are rejected.
  std::vector<std::string> names =
      parsed.ok() ? (*parsed)->RecordNames() : std::vector<std::string>();
  const base::MutexLock lock(mutex_);
  if (record_name_bytes_ > kMaxRecordNameBytes) {
    record_names_.clear();
    record_name_bytes_ = 0;
  }
  record_name_bytes_ += sizeof(decltype(record_names_)::value_type);
  for (const std::string& name : names) record_name_bytes_ += sizeof(std::string) + name.size();
  record_names_[schema.guid] = std::move(names);
}

void Registry::Confirm(std::string topic, std::vector<broker::SchemaUse> uses,
                       absl::AnyInvocable<void(absl::Status)> done) {
  // No registration can help a record without an ID, so its partition need not wait.
  const auto has_tag = [](const broker::SchemaUse& use) { return !use.tag.empty(); };
  if (std::ranges::none_of(uses, has_tag)) {
    ++rejected_batches_;
    return done(broker::InvalidSchemaIds(topic, uses));
  }
  scope_.Post(
      [this, name = std::move(topic), open = std::move(uses), then = std::move(done)]() mutable {
        DropAllowed(name, open);
        if (open.empty()) return then(absl::OkStatus());
        if (const absl::Status failure = follower_.FailureFor(kConfirmTimeoutNs); !failure.ok()) {
          return then(CannotValidate(failure));
        }
        follower_.CatchUp(Follower::Needs::kRecords, NowNs() + kConfirmTimeoutNs,
                          [this, name, unknown = std::move(open),
                           respond = std::move(then)](const absl::Status& current) mutable {
                            if (!current.ok()) return respond(CannotValidate(current));
                            DropAllowed(name, unknown);
                            if (unknown.empty()) return respond(absl::OkStatus());
                            ++rejected_batches_;
                            respond(broker::InvalidSchemaIds(name, unknown));
                          });
      });
}

}  // namespace cairn::schemas
