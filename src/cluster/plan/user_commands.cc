#include "cluster/plan/user_commands.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/codec_parts.h"

namespace cairn::cluster {
namespace {

using security::ScramHash;
using Passwords = std::map<ScramHash, security::PasswordRecord>;

absl::Status UnknownUser(std::string_view name) {
  return base::MakeError(absl::StatusCode::kNotFound,
                         base::StrCat("there is no user \"", name, "\""),
                         base::reason::kUnknownUser, {{"user", std::string(name)}});
}

std::string ReadBytes(FieldReader& reader, const char* key) {
  std::string bytes;
  if (!absl::Base64Unescape(reader.Text(key), &bytes)) reader.Fail(key, "is not valid base64");
  return bytes;
}

Json ToJson(const Passwords& passwords) {
  Json list = Json::array();
  for (const auto& [hash, record] : passwords) {
    list.push_back({{"mechanism", security::MechanismOf(hash)},
                    {"iterations", record.iterations},
                    {"salt", absl::Base64Escape(record.salt)},
                    {"stored_key", absl::Base64Escape(record.stored_key)},
                    {"server_key", absl::Base64Escape(record.server_key)},
                    {"set_ms", record.set_ms}});
  }
  return list;
}

std::optional<ScramHash> ReadHash(FieldReader& reader) {
  const std::string mechanism = reader.Text("mechanism");
  const auto hash = security::ParseScramHash(mechanism);
  if (reader.ok() && !hash) reader.FailUnknown("mechanism", mechanism);
  return hash;
}

Passwords ReadPasswords(FieldReader& reader) {
  Passwords passwords;
  for (const auto& [element, path] : reader.Array("passwords", std::size(security::kScramHashes))) {
    FieldReader one = reader.Element(*element, path);
    const auto hash = ReadHash(one);
    security::PasswordRecord record;
    record.iterations = static_cast<int32_t>(one.Integer("iterations", 1, INT32_MAX));
    record.salt = ReadBytes(one, "salt");
    record.stored_key = ReadBytes(one, "stored_key");
    record.server_key = ReadBytes(one, "server_key");
    record.set_ms = one.Integer("set_ms", 0, kAnyTimeMs);
    one.Finish();
    if (hash) passwords.emplace(*hash, std::move(record));
  }
  return passwords;
}

}  // namespace

absl::Status Change(security::UserTable& table, const SetUser& command) {
  CAIRN_RETURN_IF_ERROR(security::ValidateUserName(command.name));
  if (command.passwords.empty()) return absl::InvalidArgumentError("a user needs a password");
  for (const auto& [hash, record] : command.passwords) {
    CAIRN_RETURN_IF_ERROR(security::ValidateRecord(hash, record));
  }
  const auto old = table.users.find(command.name);
  if (old == table.users.end() && table.users.size() >= security::kMaxUsers) {
    return absl::ResourceExhaustedError(base::StrCat("the cluster has ", table.users.size(),
                                                     " users; the limit is ", security::kMaxUsers));
  }
  security::User user;
  if (command.keeps_others && old != table.users.end()) user.passwords = old->second.passwords;
  for (const auto& [hash, record] : command.passwords) {
    user.passwords[hash] = record;
    user.passwords[hash].set_ms = command.time_ms;
  }
  user.changed = ++table.changes;
  if (table.decoy_key.empty()) table.decoy_key = command.decoy_key;
  table.users.Set(command.name, std::move(user));
  return absl::OkStatus();
}

absl::Status Change(security::UserTable& table, const DeleteUser& command) {
  const auto old = table.users.find(command.name);
  if (old == table.users.end()) return UnknownUser(command.name);
  security::User user = old->second;
  if (command.only && user.passwords.erase(*command.only) == 0) return UnknownUser(command.name);
  user.changed = ++table.changes;
  if (command.only && !user.passwords.empty()) {
    table.users.Set(command.name, std::move(user));
  } else {
    table.users.erase(command.name);
  }
  return absl::OkStatus();
}

void Write(const SetUser& command, Json& json) {
  json["name"] = command.name;
  json["passwords"] = ToJson(command.passwords);
  if (command.keeps_others) json["keeps_others"] = 1;
  json["decoy_key"] = absl::Base64Escape(command.decoy_key);
  json["time_ms"] = command.time_ms;
}

void Read(FieldReader& reader, SetUser& command) {
  command.name = reader.Text("name");
  command.passwords = ReadPasswords(reader);
  command.keeps_others = reader.Has("keeps_others") && reader.Integer("keeps_others", 1, 1) == 1;
  command.decoy_key = ReadBytes(reader, "decoy_key");
  command.time_ms = reader.Integer("time_ms", 0, kAnyTimeMs);
}

void Write(const DeleteUser& command, Json& json) {
  json["name"] = command.name;
  if (command.only) json["mechanism"] = security::MechanismOf(*command.only);
}

void Read(FieldReader& reader, DeleteUser& command) {
  command.name = reader.Text("name");
  if (reader.Has("mechanism")) command.only = ReadHash(reader);
}

Json ToJson(const security::UserTable& table) {
  Json list = Json::array();
  for (const auto& [name, user] : table.users) {
    list.push_back(
        {{"name", name}, {"changed", user.changed}, {"passwords", ToJson(user.passwords)}});
  }
  return {{"changes", table.changes},
          {"decoy_key", absl::Base64Escape(table.decoy_key)},
          {"list", std::move(list)}};
}

security::UserTable ReadUsers(FieldReader reader) {
  security::UserTable table;
  table.changes = static_cast<uint64_t>(reader.Integer("changes", 1, INT64_MAX));
  table.decoy_key = ReadBytes(reader, "decoy_key");
  for (const auto& [element, path] : reader.Array("list", security::kMaxUsers)) {
    FieldReader one = reader.Element(*element, path);
    const std::string name = one.Text("name");
    security::User user;
    user.changed = static_cast<uint64_t>(one.Integer("changed", 1, INT64_MAX));
    user.passwords = ReadPasswords(one);
    one.Finish();
    if (one.ok() && !security::ValidateUserName(name).ok())
      one.Fail("name", "is not a valid user name");
    if (one.ok() && user.passwords.empty()) one.Fail("passwords", "is empty");
    if (one.ok() && table.users.contains(name)) one.Fail("name", "is duplicated");
    for (const auto& [hash, record] : user.passwords) {
      if (one.ok() && !security::ValidateRecord(hash, record).ok()) {
        one.Fail("passwords", "has an invalid credential");
      }
    }
    if (one.ok()) table.users.Set(name, std::move(user));
  }
  reader.Finish();
  return table;
}

}  // namespace cairn::cluster
