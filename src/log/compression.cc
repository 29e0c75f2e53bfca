#include "log/compression.h"

#include <lz4frame.h>
#include <zstd.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "log/gzip.h"
#include "log/snappy_codec.h"

namespace cairn::log {
namespace {

// Level 1: 810 MB/s at a ratio of 7.6 on JSON here; higher levels cost more than the disk they
// save.
constexpr int kZstdLevel = 1;
// Output grows by at most this much at a time, so that a small input cannot reserve the whole
// limit.
constexpr size_t kOutputStep = 1 << 20;

absl::Status Unsupported(Codec codec) {
  return absl::UnimplementedError(
      base::StrCat("codec ", CodecName(codec), " is not supported; use none, lz4 or zstd"));
}

absl::Status TooLarge(uint64_t limit_bytes) {
  return absl::ResourceExhaustedError(
      base::StrCat("the decompressed records are over the limit of ", limit_bytes, " bytes"));
}

absl::Status NotOfCodec(Codec codec, std::string_view why) {
  return absl::DataLossError(base::StrCat("not ", CodecName(codec), " data: ", why));
}

absl::StatusOr<std::string> CompressLz4(std::string_view data) {
  LZ4F_preferences_t preferences = LZ4F_INIT_PREFERENCES;
  preferences.frameInfo.contentSize = data.size();
  preferences.frameInfo.blockMode = LZ4F_blockIndependent;  // see portable_frames.h
  std::string out(LZ4F_compressFrameBound(data.size(), &preferences), '\0');
  const size_t size =
      LZ4F_compressFrame(out.data(), out.size(), data.data(), data.size(), &preferences);
  if (LZ4F_isError(size)) return absl::InternalError(LZ4F_getErrorName(size));
  out.resize(size);
  return out;
}

absl::StatusOr<std::string> CompressZstd(std::string_view data) {
  std::string out(ZSTD_compressBound(data.size()), '\0');
  const size_t size = ZSTD_compress(out.data(), out.size(), data.data(), data.size(), kZstdLevel);
  if (ZSTD_isError(size)) return absl::InternalError(ZSTD_getErrorName(size));
  out.resize(size);
  return out;
}

// Calls `step(out, out_room, out_used)` until it says that the last frame ended, growing `out` up
// to the limit.
template <typename Step>
absl::StatusOr<std::string> GrowingOutput(size_t input_bytes, uint64_t limit_bytes, Step step) {
  std::string out;
  size_t used = 0;
  out.resize(std::min<uint64_t>(limit_bytes + 1, std::min(input_bytes * 4 + 64, kOutputStep)));
  while (true) {
    size_t produced = 0;
    CAIRN_ASSIGN_OR_RETURN(const bool ended, step(out.data() + used, out.size() - used, produced));
    used += produced;
    if (used > limit_bytes) return TooLarge(limit_bytes);
    if (ended) {
      out.resize(used);
      return out;
    }
    if (used == out.size()) {
      out.resize(
          std::min<uint64_t>(limit_bytes + 1, out.size() + std::min(out.size(), kOutputStep)));
    }
  }
}

absl::StatusOr<std::string> DecompressLz4(std::string_view data, uint64_t limit_bytes) {
  LZ4F_dctx* raw = nullptr;
  if (LZ4F_isError(LZ4F_createDecompressionContext(&raw, LZ4F_VERSION))) {
    return absl::ResourceExhaustedError("no memory for an lz4 context");
  }
  const std::unique_ptr<LZ4F_dctx, decltype(&LZ4F_freeDecompressionContext)> context(
      raw, LZ4F_freeDecompressionContext);
  std::string_view rest = data;
  return GrowingOutput(data.size(), limit_bytes,
                       [&](char* to, size_t room, size_t& produced) -> absl::StatusOr<bool> {
                         size_t taken = rest.size();
                         produced = room;
                         const size_t hint = LZ4F_decompress(context.get(), to, &produced,
                                                             rest.data(), &taken, nullptr);
                         if (LZ4F_isError(hint))
                           return NotOfCodec(Codec::kLz4, LZ4F_getErrorName(hint));
                         rest.remove_prefix(taken);
                         if (hint != 0 && produced == 0 && taken == 0) {
                           return NotOfCodec(Codec::kLz4, "the frame is truncated");
                         }
                         return hint == 0 && rest.empty();
                       });
}

absl::StatusOr<std::string> DecompressZstd(std::string_view data, uint64_t limit_bytes) {
  // Kept per thread: making one (160 KiB) costs more than decompressing a small batch.
  thread_local const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(),
                                                                                  ZSTD_freeDCtx);
  if (context == nullptr) return absl::ResourceExhaustedError("no memory for a zstd context");
  ZSTD_DCtx_reset(context.get(), ZSTD_reset_session_only);
  ZSTD_inBuffer input{data.data(), data.size(), 0};
  return GrowingOutput(data.size(), limit_bytes,
                       [&](char* to, size_t room, size_t& produced) -> absl::StatusOr<bool> {
                         ZSTD_outBuffer output{to, room, 0};
                         const size_t before = input.pos;
                         const size_t hint = ZSTD_decompressStream(context.get(), &output, &input);
                         produced = output.pos;
                         if (ZSTD_isError(hint))
                           return NotOfCodec(Codec::kZstd, ZSTD_getErrorName(hint));
                         if (hint != 0 && produced == 0 && input.pos == before) {
                           return NotOfCodec(Codec::kZstd, "the frame is truncated");
                         }
                         return hint == 0 && input.pos == input.size;
                       });
}

}  // namespace

absl::StatusOr<std::string> Compress(Codec codec, std::string_view data) {
  switch (codec) {
    case Codec::kNone:
      return std::string(data);
    case Codec::kGzip:
      return CompressGzip(data);
    case Codec::kSnappy:
      return CompressSnappy(data);
    case Codec::kLz4:
      return CompressLz4(data);
    case Codec::kZstd:
      return CompressZstd(data);
    default:
      return Unsupported(codec);
  }
}

absl::StatusOr<std::string> Decompress(Codec codec, std::string_view data, uint64_t limit_bytes) {
  switch (codec) {
    case Codec::kNone:
      if (data.size() > limit_bytes) return TooLarge(limit_bytes);
      return std::string(data);
    case Codec::kGzip:
      return DecompressGzip(data, limit_bytes);
    case Codec::kSnappy:
      return DecompressSnappy(data, limit_bytes);
    case Codec::kLz4:
      return DecompressLz4(data, limit_bytes);
    case Codec::kZstd:
      return DecompressZstd(data, limit_bytes);
    default:
      return Unsupported(codec);
  }
}

std::string CodecName(Codec codec) {
  switch (codec) {
    case Codec::kNone:
      return "none";
    case Codec::kGzip:
      return "gzip";
    case Codec::kSnappy:
      return "snappy";
    case Codec::kLz4:
      return "lz4";
    case Codec::kZstd:
      return "zstd";
  }
  return base::StrCat("codec-", static_cast<int>(codec));
}

absl::StatusOr<Codec> ParseCodec(std::string_view name) {
  for (const Codec codec : {Codec::kNone, Codec::kLz4, Codec::kZstd}) {
    if (name == CodecName(codec)) return codec;
  }
  return absl::InvalidArgumentError(
      base::StrCat("unknown codec \"", name, "\"; use none, lz4 or zstd"));
}

absl::Status CompressBatch(Batch& batch, Codec codec) {
  if (codec == Codec::kNone || batch.codec != Codec::kNone) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(std::string packed, Compress(codec, batch.records));
  if (packed.size() >= batch.records.size()) return absl::OkStatus();
  batch.records = std::move(packed);
  batch.codec = codec;
  return absl::OkStatus();
}

}  // namespace cairn::log
