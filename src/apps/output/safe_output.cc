#include "apps/output/safe_output.h"

#include <algorithm>
#include <cstddef>

#include "base/printable.h"

namespace cairn::apps {
namespace {

// How many bytes at the end of `text` begin a character of UTF-8 that is not complete.
size_t UnfinishedBytes(const std::string& text) {
  for (size_t back = 1; back <= std::min<size_t>(3, text.size()); ++back) {
    const auto byte = static_cast<unsigned char>(text[text.size() - back]);
    if ((byte & 0xc0) == 0x80) continue;  // goes on with what is before it
    const size_t size = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1;
    return size > back ? back : 0;
  }
  return 0;
}

}  // namespace

SafeOutput::SafeOutput(std::ostream& stream) : stream_(stream), to_(stream.rdbuf(this)) {}

SafeOutput::~SafeOutput() {
  Write(true);
  stream_.rdbuf(to_);
}

bool SafeOutput::Write(bool all) {
  const size_t kept = all ? 0 : UnfinishedBytes(pending_);
  const std::string text =
      base::EscapeControlCharacters(std::string_view(pending_).substr(0, pending_.size() - kept));
  pending_.erase(0, pending_.size() - kept);
  const auto size = static_cast<std::streamsize>(text.size());
  return to_->sputn(text.data(), size) == size;
}

SafeOutput::int_type SafeOutput::overflow(int_type c) {
  if (traits_type::eq_int_type(c, traits_type::eof())) return traits_type::not_eof(c);
  pending_ += traits_type::to_char_type(c);
  return Write(false) ? c : traits_type::eof();
}

std::streamsize SafeOutput::xsputn(const char* text, std::streamsize size) {
  pending_.append(text, static_cast<size_t>(size));
  return Write(false) ? size : 0;
}

int SafeOutput::sync() { return to_->pubsync(); }

}  // namespace cairn::apps
