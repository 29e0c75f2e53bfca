#include "apps/records/record_reader.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>

#include "apps/interrupt.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

constexpr size_t kReadBytes = 256 << 10;

}  // namespace

RecordReader::RecordReader(int fd, LineContent content) : fd_(fd), content_(content) {
  buffer_.resize(2 * kReadBytes);
}

absl::StatusOr<size_t> RecordReader::Read(char* to, size_t size) {
  while (WaitReadable(fd_)) {
    const ssize_t got = read(fd_, to, size);
    if (got > 0) return static_cast<size_t>(got);
    if (got == 0) break;
    if (errno != EINTR && errno != EAGAIN) {
      return absl::ErrnoToStatus(errno, "cannot read the input");
    }
  }
  at_end_ = true;
  return 0;
}

absl::StatusOr<bool> RecordReader::Fill() {
  if (at_end_) return false;
  if (begin_ > 0) {
    std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
  }
  if (buffer_.size() - end_ < kReadBytes) buffer_.resize(buffer_.size() * 2);
  if (encoding_ == base::TextEncoding::kUtf8) {
    CAIRN_ASSIGN_OR_RETURN(const size_t got, Read(buffer_.data() + end_, kReadBytes));
    end_ += got;
    return got > 0;
  }
  const size_t before = encoded_.size();
  encoded_.resize(before + kReadBytes);
  const absl::StatusOr<size_t> got = Read(encoded_.data() + before, kReadBytes);
  encoded_.resize(before + got.value_or(0));
  CAIRN_RETURN_IF_ERROR(got.status());
  if (*got == 0 && !encoded_.empty() && !Interrupted()) {
    return absl::DataLossError(
        base::StrCat("the input ends in the middle of a ", base::NameOf(encoding_), " character"));
  }
  CAIRN_RETURN_IF_ERROR(Decode());
  return *got > 0;
}

absl::Status RecordReader::Decode() {
  std::string text;
  const absl::StatusOr<size_t> taken = base::AppendAsUtf8(encoding_, encoded_, text);
  if (!taken.ok()) {
    return absl::DataLossError(base::StrCat("the input starts as ", base::NameOf(encoding_),
                                            " but continues in another encoding"));
  }
  encoded_.erase(0, *taken);
  if (buffer_.size() - end_ < text.size()) buffer_.resize(end_ + text.size());
  std::memcpy(buffer_.data() + end_, text.data(), text.size());
  end_ += text.size();
  return absl::OkStatus();
}

// Zeros in its first two bytes take a look at two more.
bool RecordReader::TellsEncoding(std::string_view start) const {
  if (at_end_ || content_ == LineContent::kAnything) return true;
  return start.size() >= 4 || (start.size() >= 2 && start[0] != '\0' && start[1] != '\0');
}

absl::Status RecordReader::FindEncoding() {
  knows_encoding_ = true;
  std::string_view start;
  std::optional<base::ByteOrderMark> mark;
  while (true) {
    start = std::string_view(buffer_).substr(begin_, end_ - begin_);
    mark = base::FindByteOrderMark(start, at_end_);
    if (mark && (mark->size_bytes > 0 || TellsEncoding(start))) break;
    CAIRN_RETURN_IF_ERROR(Fill().status());
  }
  begin_ += mark->size_bytes;
  if (mark->size_bytes > 0) {
    encoding_ = mark->encoding;
  } else if (content_ == LineContent::kText) {
    encoding_ = base::EncodingByZeros(start);
  }
  if (encoding_ == base::TextEncoding::kUtf8) return absl::OkStatus();
  encoded_ = buffer_.substr(begin_, end_ - begin_);
  begin_ = end_ = 0;
  return Decode();
}

absl::StatusOr<bool> RecordReader::NextLine(std::string_view& line) {
  if (!knows_encoding_) CAIRN_RETURN_IF_ERROR(FindEncoding());
  size_t searched = 0;
  while (true) {
    const char* from = buffer_.data() + begin_;
    const void* newline = std::memchr(from + searched, '\n', end_ - begin_ - searched);
    if (newline != nullptr) {
      line = std::string_view(from, static_cast<size_t>(static_cast<const char*>(newline) - from));
      begin_ += line.size() + 1;
      has_newline_ = true;
      return true;
    }
    searched = end_ - begin_;
    if (searched > kMaxLineBytes) {
      return absl::ResourceExhaustedError(
          base::StrCat("a line is longer than ", kMaxLineBytes,
                       " bytes; is this a binary file? Use --raw BYTES"));
    }
    CAIRN_ASSIGN_OR_RETURN(const bool more, Fill());
    if (more) continue;
    if (Interrupted() || begin_ == end_) return false;
    line = std::string_view(buffer_.data() + begin_, end_ - begin_);
    begin_ = end_;
    return true;
  }
}

absl::StatusOr<bool> RecordReader::NextBlock(size_t size, std::string_view& block) {
  while (end_ - begin_ < size) {
    CAIRN_ASSIGN_OR_RETURN(const bool more, Fill());
    if (!more) break;
  }
  const size_t take = std::min(size, end_ - begin_);
  if (take == 0 || Interrupted()) return false;
  block = std::string_view(buffer_.data() + begin_, take);
  begin_ += take;
  return true;
}

}  // namespace cairn::apps
