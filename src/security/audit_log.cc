#include "security/audit_log.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/time/time.h"
#include "base/json.h"
#include "base/status_macros.h"

namespace cairn::security {
namespace {

using Json = nlohmann::ordered_json;

std::string Rfc3339(int64_t time_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(time_ms),
                          absl::UTCTimeZone());
}

// ASCII only, so that a peer's name can neither end the line nor steer the reader's terminal.
void AppendLine(const Json& json, std::string& text) {
  text += base::DumpJson(json, {.ascii_only = true});
  text += '\n';
}

void AppendDropped(int64_t time_ms, uint64_t count, std::string& text) {
  AppendLine({{"time", Rfc3339(time_ms)}, {"dropped", count}}, text);
}

void AppendRecord(const AuditRecord& record, std::string& text) {
  Json json = {{"time", Rfc3339(record.time_ms)},
               {"subject", record.subject},
               {"address", record.address},
               {"action", record.action},
               {"object", record.object}};
  if (!record.operation.empty()) json["operation"] = record.operation;
  if (!record.user.empty()) json["user"] = record.user;
  json["allowed"] = record.allowed;
  json["rule"] = record.rule;
  AppendLine(json, text);
}

void Shorten(std::string& text) {
  if (text.size() <= kMaxAuditTextBytes) return;
  text.resize(kMaxAuditTextBytes);
  text += "...";
}

}  // namespace

absl::StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(env::FileSystem& fs,
                                                         env::Executor& executor,
                                                         AuditLogOptions options, OnError on_error,
                                                         std::function<void()> on_recovery) {
  if (options.path.empty()) return absl::InvalidArgumentError("an audit log needs a path");
  if (options.max_queued == 0) {
    return absl::InvalidArgumentError("the audit log queue must hold at least one record");
  }
  std::unique_ptr<env::LineSink> sink = env::NewFileSink(fs, std::move(options.path));
  CAIRN_RETURN_IF_ERROR(sink->Open());
  return std::unique_ptr<AuditLog>(new AuditLog(options.which, executor, std::move(sink),
                                                {.max_queued = options.max_queued,
                                                 .sync = options.sync,
                                                 .append_dropped = AppendDropped,
                                                 .on_error = std::move(on_error),
                                                 .on_recovery = std::move(on_recovery)}));
}

void AuditLog::Record(AuditRecord record) {
  if (record.allowed && which_ == AuditedDecisions::kDenials) return;
  for (std::string* text : {&record.subject, &record.address, &record.action, &record.object,
                            &record.operation, &record.rule, &record.user}) {
    Shorten(*text);
  }
  const int64_t time_ms = record.time_ms;
  lines_.Add(time_ms,
             [record = std::move(record)](std::string& text) { AppendRecord(record, text); });
}

}  // namespace cairn::security
