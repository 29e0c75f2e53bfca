// Preloaded in the self-contained archive. It stops glibc and OpenSSL from loading the system's
// plug-ins, which were built for other versions of these libraries.
#include <nss.h>
#include <openssl/crypto.h>

#include <cstdio>
#include <cstdlib>

namespace {

[[gnu::constructor]] void IgnoreSystemPlugins() {
  // Both sources are part of glibc itself.
  if (__nss_configure_lookup("hosts", "files dns") != 0 ||
      __nss_configure_lookup("passwd", "files") != 0 ||
      __nss_configure_lookup("services", "files") != 0 ||
      OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr) != 1) {
    std::fputs("cairn: cannot initialise the bundled libraries\n", stderr);
    std::_Exit(1);
  }
}

}  // namespace
