// The routes that delete. A soft deletion hides a version, and its ID stays readable. Only then can
// a permanent deletion remove it.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <span>

#include "base/status_macros.h"
#include "schemas/api/routes.h"

namespace cairn::schemas {
namespace {

// A softly deleted schema still needs its references to be readable.
absl::Status CheckUnreferenced(const Call& call, std::span<const Version> versions) {
  const auto remains = [&](const auto& use) {
    const auto& [subject, number] = use;
    if (subject->first == call.request.subject &&
        std::ranges::binary_search(versions, number, {}, &Version::number)) {
      return false;
    }
    return call.request.Flag("permanent") || !subject->second.Find(number)->deleted;
  };
  for (const Version& version : versions) {
    for (const int32_t id : call.table.Referrers(call.request.subject, version.number)) {
      if (std::ranges::none_of(call.table.Find(id)->uses, remains)) continue;
      return ApiError(ApiCode::kReferenced, "Schema ", id, " refers to version ", version.number,
                      " of ", Quoted(call.request.subject));
    }
  }
  return absl::OkStatus();
}

void ErasePermanently(Call& call, std::span<const Version> versions) {
  // Compaction must not free the highest ID.
  call.PutLastId(call.table.last_id(), call.table.applied_gaps());
  for (const Version& version : versions) {
    call.Put({KeyType::kSchema, call.request.subject, version.number}, nullptr);
  }
  if (versions.size() == call.table.FindSubject(call.request.subject)->versions.size()) {
    call.Put({KeyType::kDeleteSubject, call.request.subject}, nullptr);
    for (const KeyType type : {KeyType::kConfig, KeyType::kMode}) {
      if (call.table.FindSetting(type, call.request.subject) == nullptr) continue;
      call.Put({type, call.request.subject}, nullptr);
    }
  }
}

}  // namespace

Reply DeleteSubject(Call& call) {
  const std::string& subject = call.request.subject;
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Version> all, call.Versions(Deleted::kIncluded));
  CAIRN_RETURN_IF_ERROR(call.CheckNotReadOnly());
  const bool permanent = call.request.Flag("permanent");
  const auto live = call.Versions(Deleted::kHidden);
  if (permanent == live.ok()) {
    return ApiError(permanent ? ApiCode::kSubjectNotDeleted : ApiCode::kSubjectDeleted, "Subject ",
                    Quoted(subject),
                    permanent ? " must be soft-deleted before it is deleted permanently"
                              : " is already soft-deleted");
  }
  const std::vector<Version>& versions = permanent ? all : *live;
  CAIRN_RETURN_IF_ERROR(CheckUnreferenced(call, versions));
  if (permanent) {
    ErasePermanently(call, versions);
  } else {
    call.Put({KeyType::kDeleteSubject, subject},
             {{"subject", subject}, {"version", all.back().number}});
  }
  nlohmann::json numbers;
  for (const Version& version : versions) numbers.push_back(version.number);
  return JsonReply(numbers);
}

Reply DeleteVersion(Call& call) {
  const bool permanent = call.request.Flag("permanent");
  auto found = call.FindVersion(Deleted::kHidden);
  if (permanent || !found.ok()) found = call.FindVersion(Deleted::kIncluded);
  CAIRN_ASSIGN_OR_RETURN(Version version, found);
  CAIRN_RETURN_IF_ERROR(call.CheckNotReadOnly());
  if (permanent != version.deleted) {
    return ApiError(permanent ? ApiCode::kVersionNotDeleted : ApiCode::kVersionDeleted, "Version ",
                    version.number, " of ", Quoted(call.request.subject),
                    permanent ? " must be soft-deleted before it is deleted permanently"
                              : " is already soft-deleted");
  }
  CAIRN_RETURN_IF_ERROR(CheckUnreferenced(call, {&version, 1}));
  if (permanent) {
    ErasePermanently(call, {&version, 1});
  } else {
    version.deleted = true;
    call.PutVersion(version, *call.table.Find(version.id));
  }
  return JsonReply(version.number);
}

}  // namespace cairn::schemas
