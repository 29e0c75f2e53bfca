# Shared by the scripts here; sourced, never run. Sets `sources`, that of the clients, and `work`, a directory that
# goes with the script; ends the servers that were started.
# shellcheck shell=bash

set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../node_programs.sh"
sources=$(cd "$(dirname "${BASH_SOURCE[0]}")/clients" && pwd)
export PYTHONPATH=${sources%/kafka/clients}/lib PYTHONDONTWRITEBYTECODE=1 # the harness
work=$(mktemp -d)
servers=()
stop_servers() {
  ((${#servers[@]} == 0)) && return
  kill "${servers[@]}" 2>/dev/null || true
  # A client may never end when its brokers stop first: kcat waits for its group. A node has to end by itself.
  local pid deadline=$((SECONDS + 20))
  for pid in "${servers[@]}"; do
    while grep -qx "$pid" <<<"$(jobs -pr)" && [[ ! /proc/$pid/exe -ef ${cairn:-} ]]; do
      ((SECONDS < deadline)) || kill -KILL "$pid" 2>/dev/null || true
      sleep 0.05
    done
  done
  wait "${servers[@]}" 2>/dev/null || true
  servers=()
}
trap 'stop_servers; rm -rf "$work"' EXIT

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# start_node NAME FLAG... - a node of $cairn. Sets $address and $gossip, its addresses.
start_node() {
  local name=$1 log=$work/$1.log
  shift
  "$cairn" server --data-dir "$work/$name" --rpc-port "${CAIRN_RPC_PORT:-0}" --bind-addr 127.0.0.1:0 \
    --node-name "$name" --log-format json --log-file "$log" "$@" >/dev/null &
  servers+=($!)
  until address=$(sed -n '/"msg":"serving"/ s/.*"address":"\([^"]*\)".*/\1/p' "$log" 2>/dev/null) &&
    [[ -n $address ]]; do
    kill -0 "${servers[-1]}" 2>/dev/null || { cat "$log" >&2 && fail "the server ended"; }
    sleep 0.05
  done
  # shellcheck disable=SC2034 # for the caller
  gossip=$(sed -n '/"msg":"serving"/ s/.*"gossip_address":"\([^"]*\)".*/\1/p' "$log")
}

# install_clients MANAGER SCRATCH_DIRECTORY - what the clients of one language need, into a directory of the
# manager's name, once for each state of its list. Scripts that run at the same time share it.
install_clients() {
  local manager=$1 directory list
  mkdir -p "$2"
  directory=$(realpath "$2")/$1  # Maven takes a relative one from its own folder
  case $manager in
    npm) list=node/package-lock.json ;;
    python3) list=python/requirements.txt ;;
    go) list=go/go.sum ;;
    go-tests) list=go-tests/go.sum ;;
    mvn) list=java/pom.xml ;;
    connect) list=connect/pom.xml ;; # by Maven, too
    avro | mirrormaker | flink | kafka-tests | streams-tests) list=$manager/pom.xml ;;
    make) list=librdkafka/package-lock.json ;;
  esac
  mkdir -p "$directory"
  (
    flock 9
    # The installers for Go and Node.js detect changes themselves, including those of the programs.
    [[ $manager == go || $manager == npm ]] || ! cmp -s "$sources/$list" "$directory/.installed" || exit 0
    case $manager in
      npm) install_node_programs "$sources/node" "$directory" ;;
      python3) python3 -m venv --clear "$directory" && "$directory/bin/pip" install -r "$sources/$list" ;;
      go) (cd "$sources/go" && go build -o "$directory/" ./franz ./sarama ./conformance ./copy ./queues) ;;
      go-tests)
        cd "$sources/go-tests" && go test -c -vet=off -o "$directory/franz-go" github.com/twmb/franz-go/pkg/kgo &&
          go test -c -vet=off -o "$directory/kafka-go" github.com/segmentio/kafka-go &&
          go test -c -vet=off -tags functional -o "$directory/sarama" github.com/IBM/sarama
        ;;
      mvn | avro | connect | mirrormaker | flink | kafka-tests | streams-tests)
        rm -f "$directory"/*.jar # other versions would stay on the class path
        mvn -B -f "$sources/$list" dependency:copy-dependencies "-DoutputDirectory=$directory"
        ;;
      make)
        cp "$sources"/librdkafka/package*.json "$directory"
        cd "$directory" && npm ci --no-audit --no-fund --ignore-scripts
        cd node_modules/@confluentinc/kafka-javascript/deps/librdkafka
        # GCC rejects an unused template of Debian's RapidJSON, without which two tests are skipped.
        CXXFLAGS=-Wno-template-body ./configure --disable-curl && make -j "$(nproc)" libs && make -C tests test-runner
        ;;
    esac >"$directory.log" 2>&1 || { tail -n 30 "$directory.log" >&2 && exit 1; }
    cp "$sources/$list" "$directory/.installed"
  ) 9>"$directory.lock"
}
