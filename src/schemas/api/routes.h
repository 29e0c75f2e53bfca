// The routes of the REST API, each with its operation and its handler. Any thread.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "schemas/api/call.h"

namespace cairn::schemas {

// Every route begins with one of these.
inline constexpr std::array<std::string_view, 7> kApiRoots = {
    "/associations", "/compatibility", "/config", "/contexts", "/mode", "/schemas", "/subjects"};

struct Route {
  std::string_view method;
  std::string_view path;  // S stands for the subject, N for the item, and * for any rest
  const operations::Operation& operation;
  Reply (*handle)(Call& call);
  // A successful response stays right forever, so it needs no current table.
  bool is_immutable = false;
};

// Finds the route, and checks the permission for the whole request. The caller has checked the
// client's identity. Errors: for ToResponse.
absl::StatusOr<ApiRequest> AdmitRequest(const http::Request& request,
                                        const operations::Guard& guard);

// ---- reads.cc ----
Reply ListSubjects(Call& call);
Reply ListVersions(Call& call);
Reply ListSchemas(Call& call);
Reply GetVersion(Call& call);
Reply GetVersionText(Call& call);
Reply EncodeWithVersion(Call& call);
Reply ListReferrers(Call& call);
Reply GetSchema(Call& call);
Reply GetSchemaText(Call& call);
Reply ListSubjectsOfSchema(Call& call);
Reply ListVersionsOfSchema(Call& call);

// ---- registration.cc ----
Reply Register(Call& call);
Reply LookUp(Call& call);
Reply TestCompatibility(Call& call);

// ---- transfer.cc ----
Reply CompareForeign(Call& call);
Reply ImportForeign(Call& call);

// ---- deletion.cc ----
Reply DeleteSubject(Call& call);
Reply DeleteVersion(Call& call);

// ---- settings.cc: compatibility levels and modes ----
bool IsCompatibilityLevel(std::string_view name);
Reply GetSetting(Call& call);
Reply PutSetting(Call& call);
Reply DeleteSetting(Call& call);

}  // namespace cairn::schemas
