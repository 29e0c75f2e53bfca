# tests/tenants/run has the tests with Keycloak and with Kafka's own authorizer.
cairn_script_test(tenants/acls-and-quotas-on-three-nodes
  COMMAND tests/lib/own_network python3 -B tests/tenants/teams_test.py $<TARGET_FILE:cairn>
  LABELS tenants cluster TIMEOUT 900)
cairn_script_test(tenants/names-of-certificates
  COMMAND tests/lib/own_network python3 -B tests/tenants/certificates_test.py $<TARGET_FILE:cairn>
  LABELS tenants TIMEOUT 600)
cairn_script_test(tenants/one-team-exhausts-each-pool
  COMMAND tests/lib/own_network python3 -B tests/tenants/pools_test.py $<TARGET_FILE:cairn>
  LABELS tenants TIMEOUT 900)
cairn_script_test(tenants/the-list-of-clients
  COMMAND tests/lib/own_network python3 -B tests/tenants/clients_test.py $<TARGET_FILE:cairn>
  LABELS tenants TIMEOUT 600)
cairn_script_test(tenants/aws-identity-and-endpoint
  COMMAND tests/lib/own_network python3 -B tests/tenants/aws_test.py $<TARGET_FILE:cairn>
  LABELS tenants TIMEOUT 600)

add_executable(acl_agent EXCLUDE_FROM_ALL acl_agent.cc)
target_link_libraries(acl_agent PRIVATE cairn::security)
