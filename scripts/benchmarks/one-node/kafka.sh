# The parts kafka, groups and compaction. Sourced by main.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # the files of this directory share their variables

# kafka_to OTHER BENCH_ARGUMENT...: cairn's rate by librdkafka, to that of Apache Kafka or the mock broker.
kafka_to() {
  local other=(--addr "$kafka_address")
  [[ $1 == mock ]] && other=(--topic mock --kafka-setting test.mock.num.brokers=1)
  shift
  calc "$(bench "$@" --mode kafka | number records_per_second) / $(bench "$@" --mode kafka "${other[@]}" 2>/dev/null |
    number records_per_second)"
}

from_producer_to_consumer() {
  local both empty
  both=$(bench latency --mode kafka --floor --data-dir "$scratch")
  empty=$(bench produce --mode empty --in-flight 1)
  calc "$(number latency_ms p50 <<<"$both") /
    ($(number floor latency_ms p50 <<<"$both") + $(number latency_ms p50 <<<"$empty"))"
}

cost_of_small_requests() { small_requests "$1" | cut -d ' ' -f 2; }

small_to_grpc() {
  calc "$(load 1 kafka "$address" small 64) /
    $(bench produce --mode unary | number records_per_second)"
}

measure_kafka() {
  local peers=() other large=(--record-bytes 1000)
  start_kafka
  start_node node
  peers=(${kafka_address:+Kafka} mock)
  row "librdkafka, produce 100 B records" "$(thousands "$(rate produce --mode kafka)")" "records/s" ""
  for other in "${peers[@]}"; do
    row "  the same / $other" "$(rounded "$(ratio_of kafka_to "$other" produce)")" "" \
      "$([[ $other == mock ]] && echo ">= 0.50" || echo ">= 1.50")"
  done
  row "librdkafka, produce 1,000 B records" "$(thousands "$(rate produce --mode kafka "${large[@]}")")" "records/s" ""
  for other in "${peers[@]}"; do
    row "  the same / $other" "$(rounded "$(ratio_of kafka_to "$other" produce "${large[@]}")")" "" \
      "$([[ $other == mock ]] && echo ">= 0.50" || echo ">= 1.00")"
  done
  row "librdkafka, consume 100 B records" "$(thousands "$(rate consume --mode kafka --records 3000000)")" "records/s" \
    ">= 1 M"
  [[ -z $kafka_address ]] ||
    row "  the same / Kafka" "$(rounded "$(ratio_of kafka_to Kafka consume --records 3000000)")" "" ">= 1.00"
  row "producer to consumer, p50 / (bare append + empty call)" "$(rounded "$(ratio_of from_producer_to_consumer)")" \
    "" "<= 2"
  stop_kafka
  # As it comes, it answers before anything is on the disk.
  start_kafka log.flush.interval.messages=1
  if [[ -n $kafka_address ]]; then
    row "produce 100 B records / Kafka that syncs first, too" "$(rounded "$(ratio_of kafka_to Kafka produce)")" "" ""
    row "  the same with 1,000 B" "$(rounded "$(ratio_of kafka_to Kafka produce "${large[@]}")")" "" ""
  fi
  stop_kafka
  "$cairn" topic create small --partitions 1 >/dev/null
  row "requests of one record, 64 at a time / gRPC's" "$(rounded "$(ratio_of small_to_grpc)")" "" ">= 5"
  row "  1,024 at a time, on disk: processor" "$(rounded "$(ratio_of cost_of_small_requests 1024)")" "us each" "< 10"
  stop_node
  if [[ -w /dev/shm ]]; then
    local disk=$scratch
    scratch=$(mktemp -d /dev/shm/cairn-bench.XXXXXX)
    start_node memory
    "$cairn" topic create small --partitions 1 >/dev/null
    row "  64 at a time, in memory: processor" "$(rounded "$(ratio_of cost_of_small_requests 64)")" "us each" "< 10"
    stop_node
    rm -rf "$scratch"
    scratch=$disk
  fi
}

# Members, their nodes and this shell need a descriptor for each connection.
measure_groups() {
  local members=10000 before line load
  ulimit -n "$(ulimit -Hn)"
  start_node groups --group-initial-delay-ms 0 --max-connections $((2 * members)) \
    --max-connections-per-address $((2 * members))
  "$cairn" topic create empty --partitions 100 >/dev/null
  exec {load}< <(build/test/bin/kafka_group_load members "$address" $members 10)
  read -r line <&"$load" || die "the members did not join"
  before=$(server_ticks)
  read -r line <&"$load"
  row "10,000 members of groups without data: processor" \
    "$(rounded "$(calc "($(server_ticks) - $before) / $(getconf CLK_TCK) * 10")")" "% of a core" "< 25"
  row "  their requests" "$(thousands "$line")" "requests/s" ""
  exec {load}<&-
  stop_node
}

# compacted ADDRESS: one JSON object.
compacted() {
  java -cp 'build/kafka-clients/mvn/*' tests/kafka/CompactedTopic.java "$1" 20000000 1000000 2>>"$scratch/log"
}

measure_compaction() {
  local ours=() kafkas=()
  for ((i = 0; i < runs; i++)); do
    start_kafka log.cleaner.backoff.ms=100
    [[ -n $kafka_address ]] || return 0
    kafkas+=("$(compacted "$kafka_address")")
    stop_kafka
    start_node compaction --compaction-rate-mib 10000
    ours+=("$(compacted "$address")")
    stop_node
    rm -rf "$scratch/compaction"
  done
  # figure KEY... <<<OBJECTS: the median.
  figure() { while read -r run; do number "$@" <<<"$run"; done | median; }
  quotients() {
    while read -r run; do calc "$(number "${@:1:2}" <<<"$run") / $(number "${@:3}" <<<"$run")"; done | median
  }
  local our kafka_s
  our=$(printf '%s\n' "${ours[@]}") kafka_s=$(printf '%s\n' "${kafkas[@]}")
  row "a pass over 2 GB" "$(rounded "$(figure pass_seconds <<<"$our")")" "s" ""
  row "  the same / Kafka" \
    "$(rounded "$(calc "$(figure pass_seconds <<<"$our") / $(figure pass_seconds <<<"$kafka_s")")")" "" "<= 1.00"
  row "p99 of a producer beside the pass / without" "$(rounded "$(quotients p99_ms beside p99_ms alone <<<"$our")")" \
    "" "<= 1.50"
  row "  the same of Kafka" "$(rounded "$(quotients p99_ms beside p99_ms alone <<<"$kafka_s")")" "" ""
  row "reading what is left / as many records never compacted" \
    "$(rounded "$(quotients read_per_second compacted read_per_second plain <<<"$our")")" "" ">= 0.80"
  row "  the same of Kafka" "$(rounded "$(quotients read_per_second compacted read_per_second plain <<<"$kafka_s")")" \
    "" ""
}
