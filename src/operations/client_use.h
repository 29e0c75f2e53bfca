// Which operations show a topic or a group in the list of clients.
#pragma once

#include <string_view>

#include "operations/catalog.h"
#include "port/client_activity.h"

namespace cairn::operations {

// Call it after `user` was permitted `operation` on `name`.
inline void NoteUse(const port::ClientActivity& activity, std::string_view user,
                    const Operation& operation, std::string_view name) {
  const bool is_topic = operation.permission.resource == security::AclResource::kTopic;
  if (is_topic && operation.rate == Rate::kProducedBytes) {
    activity.NoteUse(user, port::ClientUse::kProduces, name);
  } else if (is_topic &&
             (operation.rate == Rate::kConsumedBytes || &operation == &kUseTopicInGroup)) {
    activity.NoteUse(user, port::ClientUse::kConsumes, name);
  } else if (&operation == &kUseGroup) {
    activity.NoteUse(user, port::ClientUse::kJoinsGroup, name);
  }
}

}  // namespace cairn::operations
