#include "server/revocation_warnings.h"

#include "base/strings.h"

namespace cairn::server {
namespace {

constexpr int64_t kMsPerDay = int64_t{24} * 3600 * 1000;

void AddWarnings(std::string_view of, const security::TlsContext* context, int64_t now_ms,
                 std::vector<RevocationWarning>& warnings) {
  if (context == nullptr) return;
  const std::string_view whom = of == "peer" ? "nodes" : "clients";
  for (const security::RevocationList& list : context->revocation_lists()) {
    const std::string of_whom =
        base::StrCat("revocation list of the CA \"", list.authority, "\", used for ", whom, ",");
    constexpr std::string_view kLockedOut = ": all certificates signed by this CA are rejected";
    const int64_t left_ms = list.valid_to_s * 1000 - now_ms;
    if (list.missing()) {
      warnings.push_back({.of = of,
                          .what = base::StrCat("the ", of_whom, " is missing", kLockedOut),
                          .locks_out = true});
    } else if (left_ms <= 0) {
      warnings.push_back({.of = of,
                          .what = base::StrCat("the ", of_whom, " has expired", kLockedOut),
                          .locks_out = true});
    } else if (left_ms < kRevocationWarningDays * kMsPerDay) {
      warnings.push_back({.of = of,
                          .what = base::StrCat("the ", of_whom, " expires in ", left_ms / kMsPerDay,
                                               " days; renew it")});
    }
  }
}

}  // namespace

std::vector<RevocationWarning> RevocationWarnings(const security::TlsIdentity& identity,
                                                  int64_t now_ms) {
  std::vector<RevocationWarning> warnings;
  AddWarnings("server", identity.clients.get(), now_ms, warnings);
  AddWarnings("peer", identity.accept_peer.get(), now_ms, warnings);
  return warnings;
}

absl::Status CheckRevocationLists(const security::TlsIdentity& identity, int64_t now_ms) {
  std::string all;
  for (const RevocationWarning& warning : RevocationWarnings(identity, now_ms)) {
    all += base::StrCat(all.empty() ? "" : "; ", warning.what);
  }
  return all.empty() ? absl::OkStatus() : absl::FailedPreconditionError(all);
}

}  // namespace cairn::server
