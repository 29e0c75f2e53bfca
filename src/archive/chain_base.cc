#include "archive/chain_base.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "archive/json_members.h"
#include "archive/object_names.h"
#include "archive/object_tail.h"
#include "base/crc32c.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/list_all.h"

namespace cairn::archive {
namespace {

constexpr std::string_view kBaseWords = "the list of a base";

class BaseSearch : public std::enable_shared_from_this<BaseSearch> {
 public:
  BaseSearch(env::ObjectStore& store, std::string folder,
             absl::AnyInvocable<void(absl::StatusOr<FoundBases>)> done)
      : store_(store), folder_(std::move(folder)), done_(std::move(done)) {}

  void List() {
    env::ListAll(
        store_, folder_, "",
        [this](const env::ObjectInfo& object) {
          (ParseObjectName(folder_, object.name) ? lists_ : parts_).push_back(object.name);
          return true;
        },
        [self = shared_from_this()](const absl::Status& listed) {
          listed.ok() ? self->ReadList(0) : self->done_(listed);
        });
  }

 private:
  void ReadList(size_t number) {
    if (number == lists_.size()) return Finish();
    store_.Get(lists_[number], {},
               [self = shared_from_this(), number](const absl::StatusOr<std::string>& text) {
                 // The leader may have removed an old base meanwhile.
                 if (absl::IsNotFound(text.status())) return self->ReadList(number + 1);
                 if (!text.ok()) return self->done_(text.status());
                 auto base = DecodeBase(*text);
                 if (!base.ok()) {
                   return self->done_(absl::Status(
                       base.status().code(), base::StrCat(self->lists_[number], ": ",
                                                          base::StdView(base.status().message()))));
                 }
                 self->found_.bases.push_back(*std::move(base));
                 self->ReadList(number + 1);
               });
  }

  // Parts after the newest list may belong to a base that is being written.
  void Finish() {
    for (std::string& name : parts_) {
      const auto holds = [&](const ChainBase& base) {
        return name.starts_with(folder_ + base.parts_folder);
      };
      if (found_.bases.empty() || std::ranges::any_of(found_.bases, holds)) continue;
      if (name < ObjectName(folder_, found_.bases.back().end + 1)) {
        found_.strays.push_back(std::move(name));
      }
    }
    done_(std::move(found_));
  }

  env::ObjectStore& store_;
  const std::string folder_;
  absl::AnyInvocable<void(absl::StatusOr<FoundBases>)> done_;
  std::vector<std::string> lists_;
  std::vector<std::string> parts_;
  FoundBases found_;
};

}  // namespace

ChainBase ChainBase::Begin(Offset least_end, const base::Uuid& id) {
  return {.parts_folder = base::StrCat(ObjectName("", least_end), ".", id.ToString(), "/")};
}

std::string ChainBase::AddPart(std::string_view chain_folder, const BuiltObject& object) {
  parts.push_back({.first = object.summary.first_offset, .size_bytes = object.size_bytes});
  end = object.summary.end.offset;
  return InfoOf(chain_folder, parts.back()).name;
}

env::ObjectInfo ChainBase::InfoOf(std::string_view chain_folder, const Part& part) const {
  return {.name = ObjectName(BaseFolder(chain_folder) + parts_folder, part.first),
          .size_bytes = part.size_bytes};
}

std::string BaseFolder(std::string_view chain_folder) {
  return MovedName(chain_folder, kChainsFolder, kBasesFolder);
}

std::string ChainOfBaseList(std::string_view name) {
  const std::string moved = MovedName(name, kBasesFolder, kChainsFolder);
  const auto place = ParseChainPlace(moved);
  return place && ParseObjectName(place->folder, moved) ? place->folder : "";
}

std::string BaseListName(std::string_view chain_folder, Offset end) {
  return ObjectName(BaseFolder(chain_folder), end);
}

// With a checksum, because a wrong digit here would restore a part of the topic.
std::string EncodeBase(const ChainBase& base) {
  Json parts = Json::array();
  for (const ChainBase::Part& part : base.parts) {
    parts.push_back({{"first_offset", part.first.value()}, {"bytes", part.size_bytes}});
  }
  Json json = {{"format", kObjectFormatVersion}, {"folder", base.parts_folder},
               {"parts", std::move(parts)},      {"end_offset", base.end.value()},
               {"records", base.records},        {"as_of_ms", base.as_of_ms},
               {"written_ms", base.written_ms},  {"chain_bytes", base.chain_bytes}};
  const uint32_t crc = base::Crc32c(base::DumpJson(json));
  json["crc"] = crc;
  return base::DumpJson(json);
}

absl::StatusOr<ChainBase> DecodeBase(std::string_view text) {
  Json json = base::ParseOrderedJson(text);
  if (!json.is_object())
    return absl::DataLossError(base::StrCat(kBaseWords, " is not a JSON object"));
  MemberReader reader(json, kBaseWords);
  const auto crc = reader.Integer<uint32_t>("crc");
  json.erase("crc");
  reader.Expect(base::Crc32c(base::DumpJson(json)) == crc, "crc");
  const auto format = reader.Integer<uint16_t>("format");
  CAIRN_RETURN_IF_ERROR(reader.status());
  if (format != kObjectFormatVersion) {
    return absl::UnimplementedError(base::StrCat(kBaseWords, " has format ", format,
                                                 "; this version of cairn supports format ",
                                                 kObjectFormatVersion));
  }
  ChainBase base{.parts_folder = reader.Text("folder"),
                 .end = Offset(reader.Integer<uint64_t>("end_offset")),
                 .records = reader.Integer<uint64_t>("records"),
                 .as_of_ms = reader.Integer<int64_t>("as_of_ms"),
                 .written_ms = reader.Integer<int64_t>("written_ms"),
                 .chain_bytes = reader.Integer<uint64_t>("chain_bytes")};
  const auto parts = json.find("parts");
  reader.Expect(parts != json.end() && parts->is_array() && !parts->empty(), "parts");
  CAIRN_RETURN_IF_ERROR(reader.status());
  for (const Json& one : *parts) {
    MemberReader part(one, kBaseWords);
    base.parts.push_back({.first = Offset(part.Integer<uint64_t>("first_offset")),
                          .size_bytes = part.Integer<uint64_t>("bytes")});
    CAIRN_RETURN_IF_ERROR(part.status());
  }
  return base;
}

void PutBase(env::ObjectStore& store, std::string_view chain_folder, const ChainBase& base,
             absl::AnyInvocable<void(absl::Status)> done) {
  std::vector<env::Slice> content;
  content.emplace_back(EncodeBase(base));
  store.Put(BaseListName(chain_folder, base.end), std::move(content), env::PutMode::kCreate,
            [done = std::move(done)](const absl::StatusOr<env::PutResult>& put) mutable {
              done(put.status());
            });
}

void FindBases(env::ObjectStore& store, std::string_view chain_folder,
               absl::AnyInvocable<void(absl::StatusOr<FoundBases>)> done) {
  std::make_shared<BaseSearch>(store, BaseFolder(chain_folder), std::move(done))->List();
}

}  // namespace cairn::archive
