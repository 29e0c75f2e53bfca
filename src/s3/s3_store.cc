#include "s3/s3_store.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/backoff.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "s3/answers.h"
#include "s3/bucket_url.h"
#include "s3/digest.h"
#include "s3/refusal.h"

namespace cairn::s3 {
namespace {

using env::ByteRange;
using env::ObjectInfo;
using env::PutMode;
using env::PutResult;

constexpr size_t kThreads = 4;
constexpr size_t kMaxQueued = 10'000;
constexpr int64_t kFirstPauseMs = 200;
constexpr int64_t kLongestPauseMs = 60'000;
constexpr size_t kMaxObjectBytes = 128 << 20;
constexpr size_t kMaxListBytes = 8 << 20;  // a thousand names of a kibibyte, escaped
constexpr size_t kMaxErrorBytes = 64 << 10;

// Somebody else writes the same name: so often the store is asked who has won. It answers by then,
// unless it means that the name is taken.
constexpr int kMaxContendedTries = 5;
// One after the other, without a name: a store that has removed many objects may list such pages.
constexpr int kMaxEmptyPages = 10'000;

// "PUT s3://bucket/a: 403 InvalidAccessKeyId: the key is unknown".
absl::Status ToStatus(const Refusal& refusal, const std::string& what, const HttpAnswer& answer,
                      const ErrorAnswer& error) {
  const std::string region = BucketRegionOf(answer);
  const bool elsewhere =
      !region.empty() && (error.code == "PermanentRedirect" || answer.status == 301 ||
                          error.code == "AuthorizationHeaderMalformed");
  return {refusal.code,
          base::StrCat(what, ": ", answer.status, error.code.empty() ? "" : " ", error.code,
                       error.message.empty() ? "" : ": ", error.message,
                       elsewhere ? "; the bucket is in the region " : "", elsewhere ? region : "")};
}

}  // namespace

// A transfer that is given back for the next request, with its connection.
class S3Store::Borrowed {
 public:
  explicit Borrowed(S3Store& store) : store_(store) {
    const base::MutexLock lock(store_.mutex_);
    if (!store_.idle_.empty()) {
      transfer_ = std::move(store_.idle_.back());
      store_.idle_.pop_back();
    } else {
      transfer_ = std::make_unique<HttpTransfer>(HttpTransfer::Options{
          .region = store_.options_.region, .ca_file = store_.options_.ca_file});
    }
  }
  ~Borrowed() {
    if (transfer_ == nullptr) return;
    const base::MutexLock lock(store_.mutex_);
    store_.idle_.push_back(std::move(transfer_));
  }
  Borrowed(const Borrowed&) = delete;
  Borrowed& operator=(const Borrowed&) = delete;

  HttpTransfer* operator->() { return transfer_.get(); }
  // Closes its connection.
  void Discard() { transfer_.reset(); }

 private:
  S3Store& store_;
  std::unique_ptr<HttpTransfer> transfer_;
};

S3Store::S3Store(const Dependencies& dependencies, S3Options options)
    : dependencies_(dependencies),
      options_(std::move(options)),
      base_url_(BucketUrl(options_.endpoint, options_.region, options_.bucket)),
      writers_("cairn-s3-write", kThreads, kMaxQueued),
      readers_("cairn-s3-read", kThreads, kMaxQueued) {}

S3Store::~S3Store() {
  const base::MutexLock lock(mutex_);
  stopping_ = true;
  stops_.NotifyAll();
}

template <typename Result, typename Work, typename Callback>
void S3Store::Run(env::WorkerPool& workers, Work work, Callback done) {
  // Shared with the job, which is lost when there are too many.
  const auto callback = std::make_shared<Callback>(std::move(done));
  const auto answer = [executor = dependencies_.executor, callback](Result result) {
    executor->Post(
        [callback, result = std::move(result)]() mutable { (*callback)(std::move(result)); });
  };
  if (workers.Submit([work = std::move(work), answer]() mutable { answer(work()); })) return;
  answer(absl::UnavailableError("too many requests are waiting for the store"));
}

std::string S3Store::KeyOf(const std::string& name) const {
  return options_.prefix.empty() ? name : base::StrCat(options_.prefix, "/", name);
}

std::string S3Store::UrlOf(const std::string& key) const {
  return base_url_ + EscapeForUrl(key, /*keep_slashes=*/true);
}

std::string S3Store::Named(std::string_view method, const std::string& name) const {
  return base::StrCat(method, " s3://", options_.bucket, "/", KeyOf(name));
}

void S3Store::Put(std::string name, std::vector<env::Slice> content, PutMode mode,
                  Done<PutResult> done) {
  Run<absl::StatusOr<PutResult>>(
      writers_,
      [this, name = std::move(name), content = std::move(content),
       mode]() -> absl::StatusOr<PutResult> {
        CAIRN_RETURN_IF_ERROR(env::ValidateObjectName(name));
        HttpRequest request{.method = "PUT",
                            .url = UrlOf(KeyOf(name)),
                            .headers = {{kContentSha256Header, Sha256Hex(content)}},
                            .content = &content,
                            .max_answer_bytes = kMaxErrorBytes};
        if (mode == PutMode::kCreate) request.headers["if-none-match"] = "*";
        // Buckets with a default retention (Object Lock) refuse an upload without it.
        if (const auto md5 = Md5Base64(content)) request.headers["content-md5"] = *md5;
        CAIRN_ASSIGN_OR_RETURN(const HttpAnswer answer,
                               Ask(request, Named("PUT", name), options_.write_patience_ms));
        return PutResult{.versioned = IsVersioned(answer)};
      },
      std::move(done));
}

void S3Store::Get(std::string name, ByteRange range, Done<std::string> done) {
  Run<absl::StatusOr<std::string>>(
      readers_,
      [this, name = std::move(name), range]() -> absl::StatusOr<std::string> {
        CAIRN_RETURN_IF_ERROR(env::ValidateObjectName(name));
        if (range.size_bytes == 0) return std::string();
        HttpRequest request{
            .method = "GET", .url = UrlOf(KeyOf(name)), .max_answer_bytes = kMaxObjectBytes};
        if (!range.is_whole()) {
          const uint64_t left = UINT64_MAX - range.first;
          const std::string last =
              range.size_bytes > left ? "" : base::StrCat(range.first + range.size_bytes - 1);
          request.range = base::StrCat(range.first, "-", last);
        }
        CAIRN_ASSIGN_OR_RETURN(HttpAnswer answer,
                               Ask(request, Named("GET", name), options_.read_patience_ms));
        return std::move(answer.body);
      },
      std::move(done));
}

void S3Store::List(std::string prefix, std::string after, size_t limit,
                   Done<std::vector<ObjectInfo>> done) {
  Run<absl::StatusOr<std::vector<ObjectInfo>>>(
      readers_,
      [this, prefix = std::move(prefix), after = std::move(after), limit] {
        return ListAll(prefix, after, std::min(limit, env::kMaxListedObjects));
      },
      std::move(done));
}

absl::StatusOr<std::vector<ObjectInfo>> S3Store::ListAll(const std::string& prefix,
                                                         const std::string& after, size_t limit) {
  const std::string own = KeyOf("");
  const std::string passed = after.empty() ? "" : KeyOf(after);
  // Where the next page begins, as it is asked for.
  std::string behind = after.empty() ? "" : "&start-after=" + EscapeForUrl(passed, false);
  std::string token;
  std::vector<ObjectInfo> found;
  int empty_pages = 0;
  // A store may end a page before it is full, or send one without names that is not the last.
  for (bool more = true; more && found.size() < limit;) {
    // In the order of their names, as they are signed.
    const std::string query =
        base::StrCat(token.empty() ? "?" : "?continuation-token=", EscapeForUrl(token, false),
                     token.empty() ? "" : "&", "list-type=2&max-keys=", limit - found.size(),
                     "&prefix=", EscapeForUrl(own + prefix, false), behind);
    CAIRN_ASSIGN_OR_RETURN(
        const HttpAnswer answer,
        Ask({.method = "GET", .url = base_url_ + query, .max_answer_bytes = kMaxListBytes},
            Named("LIST", prefix), options_.read_patience_ms));
    CAIRN_ASSIGN_OR_RETURN(ListAnswer list, ParseList(answer.body));
    more = list.is_truncated;
    empty_pages = list.objects.empty() ? empty_pages + 1 : 0;
    if (more && list.objects.empty() &&
        (list.next_token.empty() || empty_pages >= kMaxEmptyPages)) {
      return absl::InternalError(base::StrCat(
          Named("LIST", prefix), ": the store reports more objects but does not list them"));
    }
    for (ObjectInfo& object : list.objects) {
      if (!object.name.starts_with(own)) {
        return absl::InternalError(base::StrCat(
            Named("LIST", prefix), ": the store listed objects that were not requested"));
      }
      behind = "&start-after=" + EscapeForUrl(object.name, false);
      // SeaweedFS lists that name, too, when the bucket keeps versions.
      if (object.name == passed) continue;
      object.name.erase(0, own.size());
      found.push_back(std::move(object));
    }
    token = std::move(list.next_token);
    if (!token.empty()) behind.clear();
  }
  return found;
}

void S3Store::Delete(std::string name, DeleteDone done) {
  Run<absl::Status>(
      readers_,
      [this, name = std::move(name)]() -> absl::Status {
        CAIRN_RETURN_IF_ERROR(env::ValidateObjectName(name));
        const auto answer =
            Ask({.method = "DELETE", .url = UrlOf(KeyOf(name)), .max_answer_bytes = kMaxErrorBytes},
                Named("DELETE", name), options_.read_patience_ms);
        return absl::IsNotFound(answer.status()) ? absl::OkStatus() : answer.status();
      },
      std::move(done));
}

absl::StatusOr<HttpAnswer> S3Store::Ask(const HttpRequest& request, const std::string& what,
                                        int64_t patience_ms) {
  const int64_t began_ms = dependencies_.clock->MonotonicNs() / 1'000'000;
  const bool creates = request.headers.contains("if-none-match");
  base::Backoff backoff_ms(kFirstPauseMs, kLongestPauseMs);
  int contended = 0;
  while (true) {
    const absl::StatusOr<Credentials> credentials = options_.credentials(stopping_);
    if (!credentials.ok() && !absl::IsUnavailable(credentials.status()))
      return credentials.status();
    Borrowed transfer(*this);
    const int64_t asked_ms = dependencies_.clock->MonotonicNs() / 1'000'000;
    absl::StatusOr<HttpAnswer> answer =
        credentials.ok() ? transfer->Perform(request, *credentials, NowSeconds(), stopping_)
                         : credentials.status();
    if (answer.ok() && answer->date_s != 0 && dependencies_.on_clock) {
      dependencies_.on_clock(answer->date_s * 1000 - dependencies_.clock->WallMs(),
                             dependencies_.clock->MonotonicNs() / 1'000'000 - asked_ms + 1000);
    }
    // Who refuses an upload may not have read it, and take the rest of it for the next request.
    const bool refused = answer.ok() && answer->status >= 300;
    if (!answer.ok() || (refused && request.content != nullptr)) transfer.Discard();
    absl::Status failure;
    if (!answer.ok()) {
      failure = {answer.status().code(),
                 base::StrCat(what, ": ", base::StdView(answer.status().message()))};
      if (!absl::IsUnavailable(failure)) return failure;
    } else {
      if (answer->status >= 200 && answer->status < 300) return answer;
      const ErrorAnswer error = ParseError(answer->body);
      if (CorrectClock(*answer, error.code)) continue;
      const Refusal refusal = JudgeRefusal(answer->status, error.code, creates);
      failure = ToStatus(refusal, what, *answer, error);
      if (refusal.passes == Passes::kNever) return failure;
      if (refusal.passes == Passes::kAtOnce && ++contended >= kMaxContendedTries) return failure;
    }
    const int64_t waited_ms = dependencies_.clock->MonotonicNs() / 1'000'000 - began_ms;
    const int64_t pause_ms = backoff_ms.Next();
    // Up to a half longer, so that not all come back at once.
    const auto jitter =
        static_cast<int64_t>(dependencies_.random->Next() % static_cast<uint64_t>(pause_ms / 2));
    if (waited_ms + pause_ms > patience_ms || !Sleep(pause_ms + jitter)) return failure;
  }
}

bool S3Store::CorrectClock(const HttpAnswer& answer, std::string_view code) {
  if (code != "RequestTimeTooSkewed" || answer.date_s == 0) return false;
  const int64_t error_s = answer.date_s - dependencies_.clock->WallMs() / 1000;
  // The same error again is not mended by trying again.
  return std::abs(clock_error_s_.exchange(error_s) - error_s) > 1;
}

bool S3Store::Sleep(int64_t duration_ms) {
  const int64_t end_ms = dependencies_.clock->MonotonicNs() / 1'000'000 + duration_ms;
  const base::MutexLock lock(mutex_);
  while (!stopping_) {
    const int64_t left_ms = end_ms - dependencies_.clock->MonotonicNs() / 1'000'000;
    if (left_ms <= 0) return true;
    stops_.WaitFor(mutex_, std::chrono::milliseconds(left_ms));
  }
  return false;
}

}  // namespace cairn::s3
