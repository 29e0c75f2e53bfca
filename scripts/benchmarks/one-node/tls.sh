# The part tls. Sourced by main.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # the files of this directory share their variables

# Produce with certificates to produce without: batches, each node on its own.
secure_to_plain() {
  local plain secure certs=$scratch/certs tls
  start_node node
  plain=$(bench produce --record-bytes 1024 --batch-bytes 131072 | number records_per_second)
  stop_node
  mapfile -t tls < <(tls_flags)
  start_node secure "${tls[@]}"
  secure=$(bench produce --record-bytes 1024 --batch-bytes 131072 --tls-ca-file "$certs/ca.pem" \
    --tls-cert-file "$certs/alice.pem" --tls-key-file "$certs/alice-key.pem" | number records_per_second)
  stop_node
  calc "$secure / $plain"
}

# What TLS takes of a gRPC server that only answers.
bare_secure_to_plain() {
  build/test/bin/rpc_bench --seconds "$seconds" --only "produce stream 1000 x 100 B x8" --data-dir "$scratch/rpc" |
    awk '/^bare-tls / { secure = $9 } /^bare / { plain = $9 } END { print secure / plain }'
  rm -rf "$scratch/rpc"
}

measure_tls() {
  local certs=$scratch/certs tls
  make_certificates
  row "128 KiB batches with certificates / without" "$(rounded "$(ratio_of secure_to_plain)")" "" ">= 0.50"
  row "  the same of a gRPC server that only answers" "$(rounded "$(ratio_of bare_secure_to_plain)")" "" ""
  mapfile -t tls < <(tls_flags)
  start_node secure "${tls[@]}"
  row "TLS handshakes" "$(ratio_of build/test/bin/handshake_bench "$address" "$certs/alice.pem" "$certs/alice-key.pem" \
    "$certs/ca.pem" "$seconds")" "/s" ">= 300"
  stop_node
}
