// Keeps what steers a terminal out of what commands print.
//
// Names of groups, topics and clients, errors and reports come from other people, and reach stdout
// and stderr in many places. So main puts a filter between std::cout, std::cerr and their files,
// once. Records that are printed as they are, and the screen of `cairn top`, pass it by: they are
// written to the descriptor.
#pragma once

#include <ostream>
#include <streambuf>
#include <string>

namespace cairn::apps {

// What `stream` is given goes on with escapes instead of control characters (base/printable.h), but
// for newlines and tabs, until this is destroyed. Thread-compatible, as the stream.
class SafeOutput final : public std::streambuf {
 public:
  explicit SafeOutput(std::ostream& stream);
  ~SafeOutput() override;
  SafeOutput(const SafeOutput&) = delete;
  SafeOutput& operator=(const SafeOutput&) = delete;

 protected:
  int_type overflow(int_type c) override;
  std::streamsize xsputn(const char* text, std::streamsize size) override;
  int sync() override;

 private:
  // Writes what has come, but for a character at the end that is not complete; with `all`, that,
  // too.
  bool Write(bool all);

  std::ostream& stream_;
  std::streambuf* const to_;
  std::string pending_;  // up to three bytes between calls
};

}  // namespace cairn::apps
