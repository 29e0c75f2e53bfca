# The part latency. Sourced by main.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # the files of this directory share their variables

# latency_to_floor QUANTILE: of a request, to (p50: the floor and an empty call; p99: the floor).
latency_to_floor() {
  local empty produce floor
  { read -r empty && read -r produce; } < <(bench latency --floor --data-dir "$scratch")
  floor=$(number floor latency_ms "$1" <<<"$produce")
  [[ $1 == p50 ]] && floor=$(calc "$floor + $(number latency_ms p50 <<<"$empty")")
  calc "$(number latency_ms "$1" <<<"$produce") / $floor"
}

# Sets `other` and `redis`, its address. It syncs each write before it answers, and never rewrites its file.
start_redis() {
  local port
  port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
  mkdir -p "$scratch/redis"
  # Debian's redis-tools has the server under this name; the package redis-server would start a service.
  (exec -a redis-server redis-check-rdb --bind 127.0.0.1 --port "$port" --dir "$scratch/redis" --save '' \
    --appendonly yes --appendfsync always --auto-aof-rewrite-percentage 0) >"$scratch/redis.log" &
  other=$!
  until [[ $(redis-cli -p "$port" ping 2>/dev/null) == PONG ]]; do
    kill -0 "$other" 2>/dev/null || { cat "$scratch/redis.log" >&2 && die "Redis did not start"; }
    sleep 0.05
  done
  redis=127.0.0.1:$port
}

# One line of figures, all measured within some seconds of each other.
single_records() {
  local append overwrite
  append=$(load 2 append "$scratch/floor" - 1)
  overwrite=$(load 2 overwrite "$scratch/floor" - 1)
  echo "$append $overwrite $((append < overwrite ? append : overwrite))" \
    "$(load 2 kafka "$address" default 1) $(load 2 redis "$redis" default 1) $(load 2 kafka "$leader" default 1)" \
    "$(load 1 kafka "$address" default 64) $(load 1 redis "$redis" default 64)" \
    "$(load 4 kafka "$address" default 64 1024 5000) $(load 4 redis "$redis" default 64 1024 5000)"
}

# The same thin client for cairn and Redis.
measure_single_records() {
  local leader redis end figures cluster
  start_redis
  mkfifo "$scratch/end"
  : >"$scratch/cluster"
  CAIRN_TEST_BINARY=$cairn TMPDIR=$scratch build/test/bin/cluster_bench serve <"$scratch/end" >"$scratch/cluster" \
    2>>"$scratch/log" &
  cluster=$!
  exec {end}>"$scratch/end"
  until read -r leader _ <"$scratch/cluster"; do
    kill -0 "$cluster" 2>/dev/null || { cat "$scratch/log" >&2 && die "the cluster did not start"; }
    sleep 0.05
  done
  figures=$(for ((i = 0; i < runs; i++)); do single_records; done)
  exec {end}>&-
  kill "$other"
  wait "$cluster" "$other"
  other=
  rm -r "$scratch/end" "$scratch/redis"
  of() { awk "{ print $1 }" <<<"$figures" | median; }
  # shellcheck disable=SC2016 # the fields of awk
  {
    row "bare disk, p50 of an append" "$(of '$1')" "us" ""
    row "bare disk, p50 of a write over zeros" "$(of '$2')" "us" ""
    row "one in flight, p50" "$(of '$4')" "us" ""
    row "  / the better of the disk's two" "$(rounded "$(of '$4 / $3')")" "" "<= 1.3"
    row "  / Redis" "$(rounded "$(of '$4 / $5')")" "" ""
    row "one in flight on three nodes, p50" "$(of '$6')" "us" ""
    row "  / the better of the disk's two" "$(rounded "$(of '$6 / $3')")" "" "<= 2.2"
    row "64 in flight" "$(thousands "$(of '$7')")" "records/s" ""
    row "  / Redis" "$(rounded "$(of '$7 / $8')")" "" ">= 1"
    row "5,000/s of 1 KiB, p99.9" "$(of '$9')" "us" ""
    row "  / Redis" "$(rounded "$(of '$9 / $10')")" "" "<= 1"
  }
}

measure_latency() {
  scripts/install-dependencies --all
  start_node node
  row "one at a time, p50 / (bare append + empty call)" "$(rounded "$(ratio_of latency_to_floor p50)")" "" "<= 1.5"
  row "one at a time, p99 / bare append" "$(rounded "$(ratio_of latency_to_floor p99)")" "" "<= 3"
  measure_single_records
  stop_node
}
