// What commands print about their work: rates for people and JSON for programs, progress on a
// terminal.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace cairn::apps {

// "1,234,567".
std::string WithCommas(uint64_t number);
// "1.2 MB": powers of 1000, three digits.
std::string HumanBytes(double bytes);
// "950 us", "1.20 ms", "2.50 s": three digits.
std::string HumanSeconds(double seconds);
// "1.5 M": powers of 1000, three digits.
std::string HumanCount(double count);

// Settings, without rounding, in the largest unit that divides them: "30 days", "90 seconds".
std::string ExactDuration(uint64_t ms);
// "10 GB", "64 MiB", "1,234 bytes".
std::string ExactBytes(uint64_t bytes);

// "2026-11-22T10:00:00.123Z".
std::string Rfc3339(int64_t timestamp_ms);

// "[=======>            ]  37%  TEXT": how much of a work is done, from 0 to 1.
std::string ProgressBar(double done, const std::string& text);

// Seconds since its construction.
class Stopwatch {
 public:
  double seconds() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - start_).count();
  }

 private:
  std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
};

// One line on stderr, rewritten a few times a second, only when stderr is a terminal. Longer lines
// are cut: what wraps could not be rewritten.
class Progress {
 public:
  Progress();
  ~Progress();  // wipes the line
  // Whether it is time to show something again: check before formatting it.
  bool due();
  void Show(const std::string& text);

 private:
  const bool on_terminal_;
  bool shown_ = false;
  std::chrono::steady_clock::time_point last_;
};

// Text that somebody else chose, for a terminal: without the characters that steer one.
std::string Printable(std::string_view text);
// An error in which such text may be: as it is, but without those characters and in one line, so
// that no name looks like a message of ours.
std::string OneLine(std::string_view text);

}  // namespace cairn::apps
