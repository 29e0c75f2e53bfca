#include "rpc/refusals.h"

#include <algorithm>
#include <array>
#include <future>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/strings.h"
#include "http2/grpc_wire.h"
#include "rpc/limits.h"

namespace cairn::rpc {
namespace {

constexpr size_t kPrefaceBytes = 24;     // RFC 9113 section 3.4
constexpr size_t kFrameHeaderBytes = 9;  // section 4.1: length, type, flags, stream
constexpr uint8_t kHeadersFrame = 1;     // section 6.2
constexpr uint8_t kSettingsFrame = 4;    // section 6.5
constexpr uint8_t kGoAwayFrame = 7;      // section 6.8
constexpr uint8_t kAck = 1;
constexpr uint8_t kEndStreamAndHeaders = 1 | 4;
constexpr char kStatus200 = '\x88';    // RFC 7541 appendix A, entry 8
constexpr int kResourceExhausted = 8;  // of gRPC
constexpr int kUnavailable = 14;

std::string BigEndian(uint32_t value, int bytes) {
  std::string out;
  for (int shift = (bytes - 1) * 8; shift >= 0; shift -= 8) {
    out += static_cast<char>(value >> shift & 0xff);
  }
  return out;
}

std::string Frame(uint8_t type, uint8_t flags, uint32_t stream, const std::string& payload) {
  return base::StrCat(BigEndian(static_cast<uint32_t>(payload.size()), 3),
                      std::string(1, static_cast<char>(type)),
                      std::string(1, static_cast<char>(flags)), BigEndian(stream, 4), payload);
}

// A text without Huffman's code: its length with a prefix of 7 bits (RFC 7541 sections 5.1, 5.2).
std::string HpackText(std::string_view text) {
  std::string out;
  size_t rest = text.size();
  if (rest < 127) {
    out += static_cast<char>(rest);
  } else {
    out += '\x7f';
    for (rest -= 127; rest >= 128; rest /= 128) out += static_cast<char>(rest % 128 + 128);
    out += static_cast<char>(rest);
  }
  return out.append(text);
}

// A header that is in no table, and gets into none (section 6.2.2).
std::string HpackHeader(std::string_view name, std::string_view value) {
  return base::StrCat(std::string(1, '\0'), HpackText(name), HpackText(value));
}

std::string RefusalOfRequest(const port::Refusal& refusal) {
  const bool no_room = refusal.kind == port::Refusal::Kind::kNoRoom;
  return base::StrCat("HTTP/1.1 ", no_room ? "503 Service Unavailable" : "400 Bad Request",
                      "\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: ",
                      refusal.why.size() + 1, "\r\nConnection: close\r\n\r\n", refusal.why, "\n");
}

}  // namespace

std::string RefusalOfCall(uint32_t stream, const port::Refusal& refusal) {
  const int code = refusal.kind == port::Refusal::Kind::kNoRoom ? kResourceExhausted : kUnavailable;
  const std::string headers =
      base::StrCat(std::string(1, kStatus200), HpackHeader("content-type", "application/grpc"),
                   HpackHeader("grpc-status", base::StrCat(code)),
                   HpackHeader("grpc-message", http2::PercentEncoded(refusal.why)));
  return base::StrCat(Frame(kHeadersFrame, kEndStreamAndHeaders, stream, headers),
                      Frame(kGoAwayFrame, 0, 0, BigEndian(stream, 4) + BigEndian(0, 4)));
}

struct Refusals::Shared {
  env::Executor& executor;
  std::unordered_map<Talk*, std::shared_ptr<Talk>> talks = {};
  bool stopped = false;
};

// One connection: says what there is to say, and waits until the client has read it and gone.
class Refusals::Talk : public std::enable_shared_from_this<Talk> {
 public:
  Talk(std::shared_ptr<Shared> shared, std::unique_ptr<env::Connection> connection,
       port::Refusal refusal)
      : shared_(std::move(shared)),
        connection_(std::move(connection)),
        refusal_(std::move(refusal)) {}

  void Start(port::Protocol protocol, const std::string& first_bytes) {
    timer_ = shared_->executor.PostAfter(kRefusalTimeoutNs, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Close();
    });
    is_http1_ = protocol == port::Protocol::kHttp;
    Send(is_http1_ ? RefusalOfRequest(refusal_) : Frame(kSettingsFrame, 0, 0, ""));
    Take(first_bytes);
    Read();
  }

  void Close() {
    const auto self = shared_from_this();
    if (connection_ == nullptr) return;
    shared_->executor.Cancel(timer_);
    connection_.reset();  // completes what is pending with CANCELLED
    shared_->talks.erase(this);
  }

 private:
  void Read() {
    if (connection_ == nullptr) return;
    connection_->Read(buffer_, [self = shared_from_this()](const absl::StatusOr<size_t>& size) {
      if (self->connection_ == nullptr) return;
      if (!size.ok() || *size == 0) return self->Close();
      self->Take({self->buffer_.data(), *size});
      self->Read();
    });
  }

  void Take(std::string_view bytes) {
    if (is_http1_) return TakeRequest(bytes);
    TakeFrames(bytes);
  }

  // Up to the end of the request's head: a connection that is closed before it was read is reset,
  // and the client may lose what it was told.
  void TakeRequest(std::string_view bytes) {
    header_.append(bytes);
    received_ = received_ || header_.contains("\r\n\r\n");
    header_.erase(0, header_.size() - std::min<size_t>(header_.size(), 3));
    if (received_ && !sending_) Close();
  }

  // Goes from frame to frame until the first call.
  void TakeFrames(std::string_view bytes) {
    while (!bytes.empty() && !received_) {
      const size_t skipped = std::min(skip_, bytes.size());
      skip_ -= skipped;
      bytes.remove_prefix(skipped);
      const size_t more = std::min(kFrameHeaderBytes - header_.size(), bytes.size());
      header_.append(bytes.substr(0, more));
      bytes.remove_prefix(more);
      if (header_.size() == kFrameHeaderBytes) TakeHeader();
    }
  }

  void TakeHeader() {
    const auto number = [this](size_t at, size_t bytes) {
      uint32_t value = 0;
      for (size_t i = 0; i < bytes; ++i) value = value << 8 | static_cast<uint8_t>(header_[at + i]);
      return value;
    };
    skip_ = number(0, 3);
    const uint32_t type = number(3, 1);
    const uint32_t flags = number(4, 1);
    const uint32_t stream = number(5, 4);
    header_.clear();
    if (type == kSettingsFrame && (flags & kAck) == 0) Send(Frame(kSettingsFrame, kAck, 0, ""));
    if (type == kHeadersFrame) {
      received_ = true;
      Send(RefusalOfCall(stream, refusal_));
    }
  }

  void Send(const std::string& bytes) {
    unsent_ += bytes;
    if (!sending_) Flush();
  }
  void Flush() {
    sending_ = !unsent_.empty();
    if (!sending_) {
      if (is_http1_ && received_) Close();
      return;
    }
    connection_->Write(std::exchange(unsent_, ""),
                       [self = shared_from_this()](const absl::Status& sent) {
                         if (self->connection_ == nullptr) return;
                         if (!sent.ok()) return self->Close();
                         self->Flush();
                       });
  }

  const std::shared_ptr<Shared> shared_;
  std::unique_ptr<env::Connection> connection_;  // null: closed
  const port::Refusal refusal_;
  env::Executor::TimerId timer_ = 0;
  std::array<char, 1024> buffer_;
  size_t skip_ = kPrefaceBytes;  // before the next frame
  std::string header_;           // of the next frame, as far as it has come
  bool is_http1_ = false;
  bool received_ = false;  // all that is asked for; what comes behind it is not looked at
  std::string unsent_;
  bool sending_ = false;
};

Refusals::Refusals(env::Executor& executor) : shared_(new Shared{.executor = executor}) {}

void Refusals::Tell(port::Protocol protocol, std::unique_ptr<env::Connection> connection,
                    const std::string& first_bytes, const port::Refusal& refusal) {
  if (shared_->stopped || shared_->talks.size() >= kMaxRefusals) return;
  auto talk = std::make_shared<Talk>(shared_, std::move(connection), refusal);
  shared_->talks.emplace(talk.get(), talk);
  talk->Start(protocol, first_bytes);
}

void Refusals::Stop() {
  std::promise<void> stopped;
  shared_->executor.Post([this, &stopped] {
    shared_->stopped = true;
    while (!shared_->talks.empty()) {
      const std::shared_ptr<Talk> talk = shared_->talks.begin()->second;
      talk->Close();
    }
    stopped.set_value();
  });
  stopped.get_future().wait();
}

}  // namespace cairn::rpc
