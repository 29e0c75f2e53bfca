// Checks a whole chain against all revocation lists of a file.
//
// OpenSSL checks that the leaf's CA has a current list. Its own check of a chain would require one
// of every CA, and it takes the newest list for complete, even if that is a delta (RFC 5280 section
// 5.2.4). Only .cc files and tests of this folder include this header.
#pragma once

#include <openssl/x509_vfy.h>

#include <memory>
#include <vector>

#include "security/tls/openssl.h"

namespace cairn::security {

using RevocationListPtr = std::unique_ptr<X509_CRL, Freed<X509_CRL_free>>;

bool IsDeltaList(const X509_CRL* list);
// Whether `full` is a full list with everything that `delta` leaves out (RFC 5280, section 5.2.4).
bool IsBaseOf(const X509_CRL* full, const X509_CRL* delta);

// `store` owns the lists from now on. Call it once, before the store is shared.
void KeepRevocationLists(X509_STORE* store, std::vector<RevocationListPtr> lists);

// Returns false, and sets the error of `check`, if any list that its store keeps revokes any
// certificate of its verified chain. Thread-safe for different checks.
bool CheckChainIsNotRevoked(X509_STORE_CTX* check);

}  // namespace cairn::security
