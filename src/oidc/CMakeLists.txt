# Bearer tokens of OpenID Connect providers. cjose stops here.
pkg_check_modules(cairn_cjose REQUIRED IMPORTED_TARGET cjose)
cairn_layer(oidc EXCEPTIONS JOINS otel
  COLD issuers.cc jwt.cc provider.cc tokens.cc
  DEPENDS cairn::security cairn::telemetry cairn::env cairn::env_http cairn::json yaml-cpp PkgConfig::cairn_cjose)
cairn_test(oidc SOURCES tokens_test.cc DEPENDS cairn::env_testing cairn::env_sim)
