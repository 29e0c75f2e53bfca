// Converts v1::QuotaEntity from and to the structs of the server and of the client library, which
// have the same four optional members.
#pragma once

#include "cairn/v1/admin.pb.h"

namespace cairn::api {

template <typename Entity>
Entity ReadQuotaEntity(const v1::QuotaEntity& from) {
  Entity entity;
  if (from.has_user()) entity.user = from.user();
  if (from.has_client_id()) entity.client_id = from.client_id();
  if (from.has_topics()) entity.topics = from.topics();
  if (from.has_groups()) entity.groups = from.groups();
  return entity;
}

template <typename Entity>
void WriteQuotaEntity(const Entity& entity, v1::QuotaEntity& to) {
  if (entity.user) to.set_user(*entity.user);
  if (entity.client_id) to.set_client_id(*entity.client_id);
  if (entity.topics) to.set_topics(*entity.topics);
  if (entity.groups) to.set_groups(*entity.groups);
}

}  // namespace cairn::api
