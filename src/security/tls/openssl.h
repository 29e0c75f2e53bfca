// What the TLS code shares of OpenSSL: owners for its objects, and its errors as text.
//
// Only .cc files and tests of this folder include it: OpenSSL's headers go no further.
#pragma once

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace cairn::security {

template <auto kFree>
struct Freed {
  template <typename T>
  void operator()(T* object) const {
    kFree(object);
  }
};
using BioPtr = std::unique_ptr<BIO, Freed<BIO_free_all>>;
using KeyPtr = std::unique_ptr<EVP_PKEY, Freed<EVP_PKEY_free>>;
using CertificatePtr = std::unique_ptr<X509, Freed<X509_free>>;
using SslPtr = std::unique_ptr<SSL, Freed<SSL_free>>;
using StoreCheckPtr = std::unique_ptr<X509_STORE_CTX, Freed<X509_STORE_CTX_free>>;
inline void FreeChain(STACK_OF(X509) * chain) { sk_X509_pop_free(chain, X509_free); }
using ChainPtr = std::unique_ptr<STACK_OF(X509), Freed<FreeChain>>;

// The oldest error of this thread's queue, which is emptied: "certificate has expired"; "unknown
// error" when there is none.
std::string TakeOpensslError();
// Why nothing in PEM form was read from `file_text`, where `wanted` ("CERTIFICATE") should have
// been: OpenSSL's error, or what the file is instead, and how to convert it. Nothing of a key is in
// it. Empties the queue, too.
std::string WhyNoPem(std::string_view file_text, std::string_view wanted);

// The common name that it ends with, which is the one that tools show; "" when there is none, or it
// has control characters.
std::string CommonNameOf(const X509_NAME* name);
// The same; without one, the whole name, as in "O=Example,C=NL".
std::string NameOf(const X509_NAME* name);
// A text of ASN.1 as UTF-8; "" when it has control characters, which no sane authority signs.
std::string TextOf(const ASN1_STRING* text);
// Since 1970; 0 for what is no time.
int64_t SecondsOf(const ASN1_TIME* time);

// Whether `host` is an IP address, as certificates tell them from names.
bool IsAddress(const std::string& host);
// Whether the certificate is valid for this host name or IP address.
bool NamesHost(X509* certificate, const std::string& host);

}  // namespace cairn::security
