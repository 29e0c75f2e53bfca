cairn_layer(security EXCEPTIONS JOINS json
  SOURCES access.cc access_acls.cc acl/acl_enforcer.cc acl/acl_rule.cc acl/acl_table.cc users/oauth_bearer.cc
          audit_log.cc caller.cc identity_error.cc open_connections.cc permission.cc principal.cc
          casbin/bind.cc casbin/decision_cache.cc casbin/effect.cc casbin/enforcer.cc casbin/evaluator.cc casbin/function.cc
          casbin/glob.cc casbin/ip_address.cc casbin/key_pattern.cc casbin/lexer.cc casbin/model.cc casbin/model_file.cc
          casbin/pattern.cc casbin/policy.cc casbin/policy_file.cc casbin/role_graph.cc casbin/rule_index.cc
          casbin/subject_hierarchy.cc casbin/syntax.cc casbin/value.cc
          tls/certificate_authority.cc tls/certificate_chain.cc tls/chain_revocation.cc tls/distinguished_name.cc tls/node_rule.cc tls/own_certificate.cc tls/openssl.cc tls/peer_certificate.cc tls/refusal.cc tls/revocation_lists.cc tls/revoked_serials.cc
          tls/tls_acceptor.cc tls/tls_connection.cc tls/tls_context.cc tls/tls_identity.cc tls/trust_anchors.cc
          tls/waiting_connection.cc
          users/authorization.cc users/current_users.cc users/logins.cc users/password.cc users/password_file.cc users/sasl.cc users/scram.cc users/scram_client.cc users/user.cc
  DEPENDS cairn::base cairn::env OpenSSL::SSL OpenSSL::Crypto absl::flat_hash_map absl::hash absl::time cairn::json PkgConfig::cairn_re2)
cairn_test(security
  SOURCES acl/acl_enforcer_test.cc access_test.cc audit_log_test.cc users/scram_client_test.cc
          casbin/enforcer_test.cc casbin/expression_test.cc casbin/functions_test.cc casbin/model_test.cc
          tls/certificate_authority_test.cc tls/certificate_chain_test.cc tls/chain_revocation_test.cc tls/distinguished_name_test.cc tls/node_rule_test.cc tls/tls_connection_test.cc tls/tls_context_test.cc
          principal_test.cc users/logins_test.cc users/password_file_test.cc users/password_test.cc users/sasl_test.cc
  DEPENDS cairn::env_testing)
cairn_benchmark(casbin_bench casbin/casbin_bench.cc cairn::security)
