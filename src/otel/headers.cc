#include "otel/headers.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "base/strings.h"

namespace cairn::otel {
namespace {

// gRPC sets these itself, as it does those that begin with "grpc-".
constexpr auto kGrpcHeaders =
    std::to_array<std::string_view>({"content-type", "content-length", "te", "connection"});

bool IsHeaderName(std::string_view name, bool is_for_grpc) {
  const std::string_view others = is_for_grpc ? "-_." : "-_.!#$%&'*+^`|~";
  return !name.empty() && std::ranges::all_of(name, [others](char one) {
    return absl::ascii_isalnum(static_cast<unsigned char>(one)) || others.contains(one);
  });
}

// Checks the bytes as they are written, and those that a percent sign encodes.
bool IsHeaderValue(std::string_view value, bool is_for_grpc) {
  const auto is_valid = [is_for_grpc](unsigned byte) {
    return (byte >= ' ' && byte <= '~') || (!is_for_grpc && (byte == '\t' || byte >= 0x80));
  };
  for (size_t i = 0; i < value.size(); ++i) {
    unsigned byte = static_cast<unsigned char>(value[i]);
    if (byte == '%' && value.size() - i > 2) {
      const char* const digits = value.data() + i + 1;
      if (std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) byte = '%';
    }
    if (!is_valid(byte)) return false;
  }
  return true;
}

// "" if the header can be sent.
std::string_view HeaderProblem(std::string_view name, std::string_view value, bool is_for_grpc) {
  if (!IsHeaderName(name, is_for_grpc)) return "is not NAME=VALUE with a valid name";
  if (is_for_grpc) {
    const bool is_own = std::ranges::contains(kGrpcHeaders, name);
    if (is_own || name.starts_with("grpc-")) return "has a name that gRPC reserves";
    const bool is_binary = name.ends_with("-bin") && name != "-bin";
    if (is_binary) return "";
  }
  return IsHeaderValue(value, is_for_grpc) ? "" : "has an invalid character in its value";
}

}  // namespace

Headers ParseHeaders(std::string_view list, bool is_for_grpc, std::vector<std::string>& problems) {
  Headers headers;
  int number = 0;
  for (absl::string_view item : absl::StrSplit(base::AbslView(list), ',', absl::SkipWhitespace())) {
    ++number;
    const size_t equals = item.find('=');
    const bool is_pair = equals != absl::string_view::npos;
    const std::string name =
        is_pair ? absl::AsciiStrToLower(absl::StripAsciiWhitespace(item.substr(0, equals))) : "";
    const std::string value(is_pair ? absl::StripAsciiWhitespace(item.substr(equals + 1)) : "");

    const std::string_view problem = HeaderProblem(name, value, is_for_grpc);
    if (problem.empty()) {
      headers.emplace(name, value);
    } else {
      problems.push_back(base::StrCat("header ", number, " is ignored: it ", problem));
    }
  }
  return headers;
}

}  // namespace cairn::otel
