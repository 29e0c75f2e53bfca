#include "archive/listed_chain.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "archive/chain_end.h"
#include "archive/object_names.h"
#include "base/strings.h"
#include "env/list_all.h"

namespace cairn::archive {
namespace {

class Listing : public std::enable_shared_from_this<Listing> {
 public:
  Listing(env::ObjectStore& store, std::string folder, int links, ListedChainDone done)
      : store_(store), links_(links), done_(std::move(done)) {
    chain_.parts.push_back({.folder = std::move(folder)});
  }

  void List() {
    env::ListAll(
        store_, folder(), "",
        [this](const env::ObjectInfo& object) {
          const auto first = ParseObjectName(folder(), object.name);
          if (first) chain_.objects.push_back({.first = *first, .size_bytes = object.size_bytes});
          return true;
        },
        [self = shared_from_this()](const absl::Status& listed) {
          listed.ok() ? self->LookForLink() : self->done_(listed);
        });
  }

 private:
  const std::string& folder() const { return chain_.parts.front().folder; }

  void LookForLink() {
    if (chain_.objects.empty() || !IsRestoredFolder(folder())) return done_(std::move(chain_));
    const env::ObjectInfo first = chain_.InfoOf(chain_.objects.front());
    ReadTail(store_, first,
             [self = shared_from_this(), first](const absl::StatusOr<ObjectTail>& tail) {
               if (absl::IsNotFound(tail.status())) return self->LeaveOutFirst();
               if (!tail.ok()) return self->done_(tail.status());
               if (!tail->summary.is_link()) return self->done_(std::move(self->chain_));
               self->Follow(first, tail->summary);
             });
  }

  // Retention has removed it meanwhile. Only the first can be a link.
  void LeaveOutFirst() {
    chain_.objects.erase(chain_.objects.begin());
    done_(std::move(chain_));
  }

  void Follow(const env::ObjectInfo& link, const ObjectSummary& summary) {
    if (links_ >= kMaxLinks) {
      return done_(absl::DataLossError(base::StrCat(link.name, ": too many links to follow")));
    }
    const auto listing = std::make_shared<Listing>(
        store_, summary.origin, links_ + 1,
        [self = shared_from_this(), link, summary](absl::StatusOr<ListedChain> origin) {
          if (!origin.ok()) return self->done_(origin.status());
          self->Join(link, summary, *std::move(origin));
        });
    listing->List();
  }

  // The objects of the origin take the place of the link.
  void Join(const env::ObjectInfo& link, const ObjectSummary& summary, ListedChain origin) {
    const auto parts_before = static_cast<uint32_t>(chain_.parts.size());
    for (ListedChain::Part& part : origin.parts) {
      if (part.end > summary.end.offset) {
        part.end = summary.end.offset;
        part.max_timestamp_ms = summary.end.max_timestamp_ms;
        part.link = link;
      }
      chain_.parts.push_back(std::move(part));
    }
    std::vector<ListedChain::Object> objects;
    for (ListedChain::Object object : origin.objects) {
      if (object.first < summary.first_offset || object.first >= summary.end.offset) continue;
      object.part += parts_before;
      objects.push_back(object);
    }
    objects.insert(objects.end(), chain_.objects.begin() + 1, chain_.objects.end());
    chain_.objects = std::move(objects);
    done_(std::move(chain_));
  }

  env::ObjectStore& store_;
  const int links_;  // that led here
  ListedChainDone done_;
  ListedChain chain_;
};

}  // namespace

env::ObjectInfo ListedChain::InfoOf(const Object& object) const {
  return {.name = ObjectName(PartOf(object).folder, object.first), .size_bytes = object.size_bytes};
}

void ListedChain::DropBefore(Offset start) {
  const auto behind = std::ranges::upper_bound(objects, start, {}, &Object::first);
  if (behind != objects.begin()) objects.erase(objects.begin(), std::prev(behind));
}

void ListedChain::Cut(const Object& object, ChainEnd& end) const {
  const Part& part = PartOf(object);
  if (end.offset <= part.end) return;
  end.offset = part.end;
  end.max_timestamp_ms = std::min(end.max_timestamp_ms, part.max_timestamp_ms);
}

void ListChain(env::ObjectStore& store, std::string folder, ListedChainDone done) {
  std::make_shared<Listing>(store, std::move(folder), 0, std::move(done))->List();
}

void FindLink(env::ObjectStore& store, const std::string& folder, LinkDone done) {
  if (!IsRestoredFolder(folder)) return done(std::nullopt);
  store.List(folder, "", 1,
             [&store, done = std::move(done)](
                 const absl::StatusOr<std::vector<env::ObjectInfo>>& listed) mutable {
               if (!listed.ok()) return done(listed.status());
               if (listed->empty()) return done(std::nullopt);
               ReadTail(store, listed->front(),
                        [done = std::move(done)](absl::StatusOr<ObjectTail> tail) mutable {
                          // Retention has removed it meanwhile. Only the first can be a link.
                          if (absl::IsNotFound(tail.status())) return done(std::nullopt);
                          if (!tail.ok()) return done(tail.status());
                          if (!tail->summary.is_link()) return done(std::nullopt);
                          done(*std::move(tail));
                        });
             });
}

}  // namespace cairn::archive
