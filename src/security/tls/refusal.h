// Why a certificate was refused, in words that name what has to be mended.
//
// Only .cc files of this folder include it: OpenSSL's headers go no further.
#pragma once

#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

#include <string>

namespace cairn::security {

// A certificate that was refused.
struct Refusal {
  std::string subject;  // its common name
  std::string why;
};

// Of a check that has failed.
std::string WhyRefused(X509_STORE_CTX* check);

// What OpenSSL omits for a chain that it has verified. Sets the error of `check` if it fails.
bool PassesOwnChecks(X509_STORE_CTX* check);

// For SSL_CTX_set_verify: adds PassesOwnChecks, and notes the refusal for a handshake that asked
// for it.
int NoteRefusal(int accepted, X509_STORE_CTX* check);
// `refusal` outlives `ssl`, or the next call.
void NoteRefusalsIn(SSL* ssl, Refusal* refusal);

}  // namespace cairn::security
