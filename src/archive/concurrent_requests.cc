#include "archive/concurrent_requests.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "base/gather.h"

namespace cairn::archive {
namespace {

struct RequestQueue {
  size_t count = 0;
  std::function<void(size_t, RequestDone)> request;
  std::atomic<size_t> next{0};
};

// Makes one request after another until the queue is empty.
void DrainRequests(const std::shared_ptr<RequestQueue>& queue, RequestDone done) {
  const size_t index = queue->next++;
  if (index >= queue->count) return done(absl::OkStatus());
  queue->request(index, [queue, then = std::move(done)](const absl::Status& status) mutable {
    if (status.ok()) return DrainRequests(queue, std::move(then));
    queue->next = queue->count;
    then(status);
  });
}

}  // namespace

void RequestEach(size_t count, std::function<void(size_t, RequestDone)> request, RequestDone done) {
  const auto queue = std::make_shared<RequestQueue>();
  queue->count = count;
  queue->request = std::move(request);
  const base::Gather<absl::Status> all(std::move(done));
  for (size_t i = 0; i < std::min(count, kConcurrentRequests); ++i) {
    DrainRequests(queue, all.Part([](absl::Status& first, const absl::Status& status) {
      first.Update(status);
    }));
  }
}

void GetObjects(env::ObjectStore& store, std::vector<env::ObjectInfo> objects,
                env::ObjectStore::Done<std::vector<std::string>> done) {
  const auto results = std::make_shared<std::vector<absl::StatusOr<std::string>>>(objects.size());
  RequestEach(
      results->size(),
      [&store, results, all = std::move(objects)](size_t i, RequestDone received) {
        store.Get(
            all[i].name, {},
            [results, i, then = std::move(received)](absl::StatusOr<std::string> content) mutable {
              // Only an empty object ends before its first byte. Its parser reports the corruption.
              if (absl::IsOutOfRange(content.status())) content = std::string();
              (*results)[i] = std::move(content);
              then((*results)[i].status());
            });
      },
      // Each result has its own status.
      [results, then = std::move(done)](const absl::Status& /*first_error*/) mutable {
        if (!results->front().ok()) return then(results->front().status());
        std::vector<std::string> contents;
        for (absl::StatusOr<std::string>& result : *results) {
          if (!result.ok()) break;
          contents.push_back(*std::move(result));
        }
        then(std::move(contents));
      });
}

}  // namespace cairn::archive
