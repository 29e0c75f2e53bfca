# Three nodes for several teams, with ACL rules, quotas and single sign-on.
tls: { secretName: cairn-tls }
passwords: { secretName: cairn-admin }
aclRules: { enabled: true, superUsers: [admin, "Group:sso-operators"] }
oidc: { secretName: cairn-oidc }
setup:
  - [acl, allow, "Group:sso-shop's team", all, --topics, "shop-*", --groups, "shop-*"]
  - [quota, set, --topics, "shop-*", --stored-bytes, 500000000000, --partitions, 200]
