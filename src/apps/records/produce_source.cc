#include "apps/records/produce_source.h"

#include "apps/records/encoding_hint.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {

absl::StatusOr<bool> ProduceSource::NextPart(std::string_view& text) {
  CAIRN_ASSIGN_OR_RETURN(const bool more, options_.raw_bytes > 0
                                              ? reader_.NextBlock(options_.raw_bytes, text)
                                              : reader_.NextLine(text));
  if (!more) return false;
  ++position_;
  bytes_ += text.size();
  if (options_.raw_bytes > 0) return true;
  ++bytes_;
  if (position_ == 1) CAIRN_RETURN_IF_ERROR(LookAtFirstLine(text));
  // A byte order mark begins the next of several joined files, which has its own line ends.
  constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";
  if (position_ > 1 && text.starts_with(kUtf8Mark)) {
    text.remove_prefix(kUtf8Mark.size());
    ends_lines_as_windows_ = ends_lines_as_windows_ || text.ends_with('\r');
  }
  if (StripsReturn() && text.ends_with('\r')) text.remove_suffix(1);
  return true;
}

bool ProduceSource::StripsReturn() const {
  // To JSON it is white space in any case.
  if (options_.is_json()) return true;
  if (options_.line_endings == LineEndings::kAuto) return ends_lines_as_windows_;
  return options_.line_endings == LineEndings::kCrLf;
}

absl::Status ProduceSource::LookAtFirstLine(std::string_view text) {
  const bool ends_with_return = text.ends_with('\r');
  ends_lines_as_windows_ = ends_with_return && reader_.has_newline();
  if (options_.is_json()) return absl::OkStatus();
  if (IsWideText(text)) {
    return absl::DataLossError(base::StrCat("line 1 of the input has no byte order mark",
                                            EncodingHint(text), "; for binary data use --raw"));
  }
  // The whole file would be one record.
  if (ends_with_return && !reader_.has_newline() && text.find('\r') + 1 < text.size()) {
    return absl::DataLossError(
        "the input uses carriage returns as line endings: convert them, for example with `tr '\\r' "
        "'\\n"
        "'`; for binary data use --raw");
  }
  return absl::OkStatus();
}

std::string ProduceSource::Conversion() const {
  const bool decoded = reader_.encoding() != base::TextEncoding::kUtf8;
  const bool ends = ends_lines_as_windows_ && StripsReturn() && !options_.is_json();
  return base::StrCat(decoded ? base::NameOf(reader_.encoding()) : "", decoded && ends ? ", " : "",
                      ends ? "with Windows line endings" : "");
}

absl::Status ProduceSource::Skip(uint64_t count) {
  std::string_view text;
  while (position_ < count) {
    CAIRN_ASSIGN_OR_RETURN(const bool more, NextPart(text));
    if (!more) {
      return absl::OutOfRangeError(
          base::StrCat("the input has only ", position_, " ", part(), "s, but --skip is ", count));
    }
  }
  return absl::OkStatus();
}

// Where each record has a key or is JSON, an empty line is none: editors leave some at the end.
bool ProduceSource::IsBlank(std::string_view text) const {
  const std::string& separator = options_.key_separator;
  if (!options_.is_json() && (separator.empty() || text.contains(separator))) {
    return false;
  }
  return text.find_first_not_of(" \t\r") == std::string_view::npos;
}

absl::StatusOr<bool> ProduceSource::Next(Record& record) {
  std::string_view text;
  do {
    CAIRN_ASSIGN_OR_RETURN(const bool more, NextPart(text));
    if (!more) return false;
  } while (IsBlank(text));
  text_ = text;
  if (options_.raw_bytes > 0) {
    record.value = text;
    return true;
  }
  if (options_.line_endings == LineEndings::kAuto && !StripsReturn() && text.ends_with('\r')) {
    return absl::DataLossError(
        base::StrCat("line ", position_,
                     " of the input ends with a carriage return, but the input does not begin with "
                     "a Windows line ending; add --line-endings crlf to remove it, or "
                     "--line-endings lf to store it as part of the record"));
  }
  if (const absl::Status read = ReadLine(text, record); !read.ok()) {
    return absl::DataLossError(base::StrCat("line ", position_, " of the input",
                                            base::StdView(read.message()), EncodingHint(text)));
  }
  return true;
}

absl::Status ProduceSource::ReadLine(std::string_view text, Record& record) {
  if (options_.is_json()) {
    const absl::Status parsed =
        options_.jsonl ? json_.Parse(text, options_.encoded)
                       : json_.ParseAsValue(text, options_.key_field, options_.encoded);
    if (!parsed.ok()) {
      return absl::DataLossError(base::StrCat(": ", base::StdView(parsed.message())));
    }
    record = json_.record();
    return absl::OkStatus();
  }
  record.value = text;
  if (!options_.key_separator.empty()) {
    const size_t at = text.find(options_.key_separator);
    if (at == std::string_view::npos) {
      return absl::DataLossError(
          base::StrCat(" has no key separator '", options_.key_separator, "'"));
    }
    record.key = text.substr(0, at);
    record.value = text.substr(at + options_.key_separator.size());
    // This is how `cairn consume` prints null. Without a schema, the bytes are taken as they are.
    const bool has_schema = options_.encoded.key || options_.encoded.value;
    if (options_.encoded.key && record.key->empty()) record.key.reset();
    if (has_schema && record.value->empty()) record.value.reset();
  }
  return absl::OkStatus();
}

}  // namespace cairn::apps
