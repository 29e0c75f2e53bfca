// UserPlaces: the users that have used one connection, each counted against its connection quota.
//
// Belongs to the connection's loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/status_macros.h"
#include "security/principal.h"

namespace cairn::port {

// Counts a connection of `user` until the result is destroyed. Thread-safe. Errors:
// RESOURCE_EXHAUSTED.
using AdmitUser = std::function<absl::StatusOr<std::shared_ptr<void>>(
    const std::string& user, const security::Principals& principals)>;

class UserPlaces {
 public:
  // An empty `admit` admits everybody.
  absl::Status Admit(const AdmitUser& admit, const std::string& user,
                     const security::Principals& principals) {
    if (!admit || places_.contains(user)) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<void> place, admit(user, principals));
    if (places_.size() >= kMaxUsers) places_.erase(places_.begin());
    places_.emplace(user, std::move(place));
    return absl::OkStatus();
  }
  void Release() { places_.clear(); }

 private:
  // Of one connection. Only a proxy has more than one.
  static constexpr size_t kMaxUsers = 64;

  std::map<std::string, std::shared_ptr<void>> places_;
};

}  // namespace cairn::port
