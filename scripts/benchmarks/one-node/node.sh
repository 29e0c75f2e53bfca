# Starts and stops the node, and cleans up. Also the helpers that several parts use. Sourced by main.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # the files of this directory share their variables

server=
address=
# start_node NAME [FLAG...]: starts a node on $scratch/NAME and sets `server` and `address`.
start_node() {
  : >"$scratch/out"
  "$cairn" server --data-dir "$scratch/$1" --rpc-port 0 --bind-addr 127.0.0.1:0 \
    "${@:2}" >"$scratch/out" 2>>"$scratch/log" &
  server=$!
  while ! address=$(sed -n 's/^listening on //p' "$scratch/out") || [[ -z $address ]]; do
    kill -0 "$server" 2>/dev/null || { cat "$scratch/log" >&2 && die "the node did not start (its log is above)"; }
    sleep 0.005
  done
  export CAIRN_ADDR=$address
}
stop_node() { # [SIGNAL]
  [[ -n $server ]] || return 0
  kill "-${1:-TERM}" "$server" 2>/dev/null && wait "$server" 2>/dev/null || true
  server=
}
kafka=
taker=
scraper=
silent=
other=
store=
# shellcheck disable=SC2046 # one word for each process
cleanup() {
  stop_node
  kill ${kafka:+"$kafka"} ${taker:+"$taker"} ${scraper:+"$scraper"} ${silent:+"$silent"} ${other:+"$other"} \
    2>/dev/null || true
  [[ ! -f $store/pids ]] || kill -KILL $(cat "$store/pids") 2>/dev/null || true
  rm -rf "$scratch" ${store:+"$store"}
}
trap cleanup EXIT

until_ready() {
  until curl -s "http://$address/readyz" | grep -qv '^not'; do sleep 0.1; done
}

server_ticks() { awk '{ print $14 + $15 }' "/proc/$server/stat"; }

# load FIGURE KIND PLACE TOPIC CONNECTIONS [BYTES [PER_SECOND]]: one figure of tests/kafka/request_load.cc; 1 is the
# rate,
# 2 the p50, 3 the p99 and 4 the p99.9.
load() { build/test/bin/kafka_request_load "${@:2:4}" "$seconds" "${@:6}" | cut -d ' ' -f "$1"; }

# small_requests CONNECTIONS: "requests a second, microseconds of the server's processor for each".
small_requests() {
  local before rate
  before=$(server_ticks)
  rate=$(load 1 kafka "$CAIRN_ADDR" small "$1")
  echo "$rate $(calc "($(server_ticks) - $before) / $(getconf CLK_TCK) * 1e6 / ($rate * $seconds)")"
}

tls_flags() {
  local side
  for side in server peer; do
    printf '%s\n' "--$side-tls-cert-file" "$scratch/certs/node.pem" \
      "--$side-tls-key-file" "$scratch/certs/node-key.pem" "--$side-tls-ca-file" "$scratch/certs/ca.pem"
  done
}

make_certificates() {
  local certs=$scratch/certs
  [[ ! -e $certs ]] || return 0
  "$cairn" certs init --dir "$certs" >/dev/null
  "$cairn" certs issue node --node --dir "$certs" >/dev/null
  "$cairn" certs issue alice --dir "$certs" >/dev/null
}

# start_kafka [SETTING=VALUE...]: starts Apache Kafka and sets `kafka`, its process, and `kafka_address`; neither
# without
# Java or Maven.
start_kafka() {
  local port=$((20000 + RANDOM % 10000))
  kafka_address=
  command -v java mvn >/dev/null || { say "there is no Java or no Maven: no figures beside Apache Kafka" && return 0; }
  bash -c 'source tests/kafka/common.sh && install_clients mvn build/kafka-clients'
  tests/kafka/apache_kafka build/kafka-clients/mvn "$scratch/kafka" $port "$@" >"$scratch/kafka-says" &
  kafka=$!
  until grep -q ready "$scratch/kafka-says"; do
    kill -0 "$kafka" 2>/dev/null || { cat "$scratch"/kafka/*.log >&2 && die "Apache Kafka ended"; }
    sleep 0.1
  done
  kafka_address=127.0.0.1:$port
}

stop_kafka() {
  [[ -z $kafka ]] || { kill "$kafka" && wait "$kafka"; } 2>/dev/null || true
  kafka=
  rm -rf "$scratch/kafka"
}
