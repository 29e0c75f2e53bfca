# The part calls. Sourced by main.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # the files of this directory share their variables

# calls_of MODE: "calls a second, microseconds of the server's processor for each".
calls_of() {
  local what=(produce --mode "$1") seen rate
  if [[ $1 == kafka ]]; then
    small_requests 64
    return
  fi
  [[ $1 != read ]] || what=(consume --mode stream --records 500000)
  seen=$(bench "${what[@]}" --server-pid "$server")
  rate=$(number records_per_second <<<"$seen")
  echo "$rate $(calc "$(number server cores <<<"$seen") / $rate * 1e6")"
}

# KiB that the server has more with 1,000 connections that have made a call, for each.
idle_connection() {
  local before i fd preface=$'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n' fds=()
  before=$(awk '/^VmRSS:/ { print $2 }' "/proc/$server/status")
  for ((i = 0; i < 1000; ++i)); do
    exec {fd}<>"/dev/tcp/${address%:*}/${address##*:}"
    fds+=("$fd")
    # Empty settings, and GET /livez with headers that are in no table.
    printf '%s\0\0\0\4\0\0\0\0\0\0\0\15\1\5\0\0\0\1\202\206\4\6/livez\1\1x' "$preface" >&"$fd"
  done
  sleep 2
  calc "($(awk '/^VmRSS:/ { print $2 }' "/proc/$server/status") - $before) / 1000"
  for fd in "${fds[@]}"; do exec {fd}>&-; done
}

# measure_calls_of NAME [FLAG...]: those of a node with these flags, and of one of the other program.
measure_calls_of() {
  local name=$1 mode i turn own_address own_server other_address turns=(own) modes=(empty unary stream read)
  local -A title=([empty]="empty calls" [unary]="unary Produce" [stream]="ProduceStream" [read]="ConsumeStream"
    [kafka]="Kafka's Produce, 64 at a time")
  shift
  (($# > 0)) || modes+=(kafka) # its client has no TLS
  if [[ -n $beside ]]; then
    cairn=$beside start_node "other-$name" "$@"
    "$cairn" topic create small --partitions 1 >/dev/null
    other=$server other_address=$address turns=(own other other own)
  fi
  start_node "own-$name" "$@"
  "$cairn" topic create small --partitions 1 >/dev/null
  own_address=$address own_server=$server
  for mode in "${modes[@]}"; do
    rm -f "$scratch"/{own,other}-calls
    for ((i = 0; i < runs; i++)); do
      for turn in "${turns[@]}"; do
        if [[ $turn == own ]]; then
          server=$own_server CAIRN_ADDR=$own_address
        else
          server=$other CAIRN_ADDR=$other_address
        fi
        calls_of "$mode" >>"$scratch/$turn-calls"
      done
    done
    server=$own_server
    print_calls "${title[$mode]}, $name"
  done
  CAIRN_ADDR=$own_address
  [[ -z $other ]] || kill "$other"
  other=
}

# Medians of what was measured, and ours by those of the other program.
print_calls() {
  local own_rate own_cost
  own_rate=$(awk '{ print $1 }' "$scratch/own-calls" | median)
  own_cost=$(awk '{ print $2 }' "$scratch/own-calls" | median)
  row "$1" "$(thousands "$own_rate")" "calls/s" ""
  row "  processor of the server" "$(printf %.1f "$own_cost")" "us each" ""
  [[ -n $beside ]] || return 0
  row "  calls / the other's" \
    "$(rounded "$(calc "$own_rate / $(awk '{ print $1 }' "$scratch/other-calls" | median)")")" "" ""
  row "  processor / the other's" \
    "$(rounded "$(calc "$own_cost / $(awk '{ print $2 }' "$scratch/other-calls" | median)")")" "" ""
}

measure_calls() {
  local certs=$scratch/certs tls
  measure_calls_of "in clear"
  row "an idle connection of HTTP/2" "$(printf %.1f "$(idle_connection)")" "KiB" "< 16"
  stop_node
  make_certificates
  mapfile -t tls < <(tls_flags)
  export CAIRN_TLS_CA_FILE=$certs/ca.pem CAIRN_TLS_CERT_FILE=$certs/alice.pem CAIRN_TLS_KEY_FILE=$certs/alice-key.pem
  measure_calls_of "by TLS" "${tls[@]}"
  unset CAIRN_TLS_CA_FILE CAIRN_TLS_CERT_FILE CAIRN_TLS_KEY_FILE
  stop_node
}
