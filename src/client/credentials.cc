#include "client/credentials.h"

#include <grpcpp/security/credentials.h>

#include <filesystem>
#include <fstream>
#include <string_view>
#include <system_error>

#include "base/status_macros.h"
#include "base/strings.h"
#include "base/text_encoding.h"
#include "security/tls/certificate_chain.h"
#include "security/tls/tls_context.h"

namespace cairn::client {
namespace {

absl::StatusOr<std::string> ReadPem(const std::string& path, std::string_view what) {
  if (path.empty()) return std::string();

  std::ifstream file(path, std::ios::binary);
  // A stream's iterator would throw for a directory.
  std::string text;
  for (char byte = 0; file.get(byte);) text += byte;
  if (!file.eof()) {
    return absl::NotFoundError(base::StrCat("cannot read the ", what, " file '", path,
                                            "': check the path and its permissions"));
  }
  return base::DecodeText(std::move(text));
}

// A pipe has no second content, and opening it may block.
bool MayReadAgain(const std::string& path) {
  std::error_code error;
  return path.empty() || std::filesystem::is_regular_file(path, error);
}

}  // namespace

absl::StatusOr<std::shared_ptr<Credentials>> Credentials::Load(const TlsFiles& files) {
  if (files.ca_file.empty() && (!files.cert_file.empty() || !files.key_file.empty())) {
    return absl::InvalidArgumentError(
        "a TLS certificate was given without a CA file: also specify the CA that signed the "
        "broker's certificate");
  }
  if (files.cert_file.empty() != files.key_file.empty()) {
    return absl::InvalidArgumentError("a TLS certificate and its key must be specified together");
  }

  std::shared_ptr<Credentials> credentials(new Credentials(files));
  const base::MutexLock lock(credentials->mutex_);
  if (files.ca_file.empty()) {
    credentials->current_ = grpc::InsecureChannelCredentials();
  } else {
    CAIRN_RETURN_IF_ERROR(credentials->Read());
  }
  return credentials;
}

std::shared_ptr<grpc::ChannelCredentials> Credentials::Get() const {
  const base::MutexLock lock(mutex_);
  return current_;
}

uint64_t Credentials::Refresh(Clock::duration age) {
  const base::MutexLock lock(mutex_);
  if (files_.ca_file.empty() || Clock::now() - read_at_ < age) return changes_;

  read_at_ = Clock::now();
  if (MayReadAgain(files_.ca_file) && MayReadAgain(files_.cert_file) &&
      MayReadAgain(files_.key_file)) {
    Read().IgnoreError();  // the previous files may still be valid; otherwise the node says so
  }
  return changes_;
}

absl::Status Credentials::Read() {
  Texts texts;
  CAIRN_ASSIGN_OR_RETURN(texts.authorities, ReadPem(files_.ca_file, "TLS CA"));
  CAIRN_ASSIGN_OR_RETURN(texts.certificate, ReadPem(files_.cert_file, "TLS certificate"));
  CAIRN_ASSIGN_OR_RETURN(texts.key, ReadPem(files_.key_file, "TLS key"));
  const bool is_first = current_ == nullptr;
  if (!is_first && texts == texts_) return absl::OkStatus();

  if (!files_.cert_file.empty()) {
    // gRPC would only say that it has no connection.
    const auto usable = security::TlsContext::Make({.certificate = files_.cert_file,
                                                    .key = files_.key_file,
                                                    .authorities = files_.ca_file,
                                                    .revocations = ""},
                                                   {.certificate = texts.certificate,
                                                    .key = texts.key,
                                                    .authorities = texts.authorities,
                                                    .revocations = ""},
                                                   {.role = security::TlsRole::kClient});
    CAIRN_RETURN_IF_ERROR(usable.status());
  }

  // The file may name an intermediate CA. If it has another form, gRPC reads it as it is. After a
  // change, it may also be half written.
  const auto anchors = security::AsTrustAnchors(texts.authorities);
  if (!is_first) CAIRN_RETURN_IF_ERROR(anchors.status());
  current_ = grpc::SslCredentials({.pem_root_certs = anchors.value_or(texts.authorities),
                                   .pem_private_key = texts.key,
                                   .pem_cert_chain = texts.certificate});
  texts_ = std::move(texts);
  if (!is_first) ++changes_;
  return absl::OkStatus();
}

}  // namespace cairn::client
