# The parts log, partitions, produce and consume. Sourced by main.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # the files of this directory share their variables

measure_log() { build/test/bin/log_bench --dir "$scratch"; }

measure_partitions() {
  local only=()
  ((EUID == 0)) || only=(--limits 0 --disks host)
  scripts/bench iops --data-dir "$scratch" --systems "$cairn" ${beside:+"$beside"} kafka "${only[@]}"
}

unary_to_empty() {
  local empty unary
  empty=$(bench produce --mode empty | number records_per_second)
  unary=$(bench produce --mode unary | number records_per_second)
  calc "$unary / $empty"
}

# The same client at cairn and at a server that answers at once: what gRPC itself takes.
stream_to_bare() {
  build/test/bin/rpc_bench --seconds "$seconds" --only "produce stream 100 B x64" --data-dir "$scratch/rpc" |
    awk '/^bare / { bare = $7 } /^cairn/ { cairn = $7 } END { print cairn / bare }'
  rm -rf "$scratch/rpc"
}

large_batches_to_disk() {
  local both
  both=$(bench produce --record-bytes 1024 --batch-bytes 1048576 --floor --data-dir "$scratch")
  calc "$(number bytes_per_second <<<"$both") / $(number floor bytes_per_second <<<"$both")"
}

many_partitions_to_one() {
  local one many
  one=$(bench produce --batch-bytes 4096 | number records_per_second)
  many=$(bench produce --batch-bytes 4096 --partitions 64 | number records_per_second)
  calc "$many / $one"
}

measure_produce() {
  start_node node
  row "client library, 100 B records" "$(thousands "$(rate produce)")" "records/s" ">= 1.5 M"
  row "one ProduceStream, 64 in flight" "$(thousands "$(rate produce --mode stream)")" "records/s" ">= 100 k"
  row "  the same / a gRPC server that only answers" "$(rounded "$(ratio_of stream_to_bare)")" "" ""
  row "unary, 64 in flight / empty unary" "$(rounded "$(ratio_of unary_to_empty)")" "" ">= 0.60"
  row "1 MiB batches / bare 1 MiB fdatasync" "$(rounded "$(ratio_of large_batches_to_disk)")" "" ">= 0.70"
  row "64 partitions in turn / one, 4 KiB batches" "$(rounded "$(ratio_of many_partitions_to_one)")" "" ">= 0.50"
  stop_node
}

consume_to_pipe() {
  local begin
  begin=$(date +%s%N)
  "$cairn" consume lines | cat >/dev/null
  calc "$1 / ($(date +%s%N) - $begin) * 1e9"
}

measure_consume() {
  local records=3000000
  start_node node
  row "client library, 100 B records" "$(thousands "$(rate consume)")" "records/s" ">= 5 M"
  "$cairn" topic create lines >/dev/null
  head -c $((records * 75)) /dev/zero | base64 -w 100 | "$cairn" produce lines >/dev/null
  row "cairn consume to a pipe" "$(thousands "$(ratio_of consume_to_pipe $records)")" "lines/s" ">= 1 M"
  "$cairn" topic delete lines >/dev/null
  stop_node
}
