# Configuration of the node that `systemctl start cairn` runs. `cairn server --help` lists every key:
# --rpc-port is written rpc_port here.

data_dir: /var/lib/cairn  # elsewhere: `systemctl edit cairn`, [Service], ReadWritePaths=THE_FOLDER

# This node serves its own machine only, at 127.0.0.1:8400. For others to reach it, it needs certificates, and an
# address of its own:
#
# bind_addr: 10.0.0.1:8401
# server_tls_cert_file: /etc/cairn/node.pem
# server_tls_key_file: /etc/cairn/node-key.pem
# server_tls_ca_file: /etc/cairn/ca.pem
# peer_tls_cert_file: /etc/cairn/node.pem
# peer_tls_key_file: /etc/cairn/node-key.pem
# peer_tls_ca_file: /etc/cairn/ca.pem

# Clients may log in with a name and a password instead of a certificate. The first user is admin:
#
# passwords: true
# admin_password_file: /etc/cairn/admin.password

# The nodes to join, and how many must meet to form a new cluster:
#
# start_join_addrs: [10.0.0.2:8401, 10.0.0.3:8401]
# bootstrap_expect: 3

# The log goes to the journal. Files in /var/log/cairn are rotated:
#
# log_file: /var/log/cairn/cairn.log
# audit_log: /var/log/cairn/audit.jsonl
