# The part archive. Sourced by main.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # the files of this directory share their variables

archived_to_plain() {
  local plain archived
  start_node plain
  plain=$(bench produce | number records_per_second)
  stop_node
  start_node archived --archive-url "file://$store" --archive-delay-ms 1000
  archived=$(bench produce | number records_per_second)
  stop_node
  rm -rf "$scratch/plain" "$scratch/archived" "${store:?}"/*
  calc "$archived / $plain"
}

records_a_second() { # TOPIC RECORDS
  local begin
  begin=$(date +%s%N)
  "$cairn" consume "$1" >/dev/null
  calc "$2 / ($(date +%s%N) - $begin) * 1e9"
}

logs_bytes() {
  curl -sS "http://$address/metrics" | awk '/^cairn_partition_size_bytes/ { sum += $2 } END { print sum }'
}

metric() { curl -sS "http://$address/metrics" | awk -v name="$1" '$1 == name { print $2 }'; }

old_to_new() { calc "$(records_a_second old "$1") / $(records_a_second new "$1")"; }

# The store is in memory where that is possible: a bucket does not share the node's disk.
measure_archive() {
  local records=5000000 topic begin puts put='cairn_archive_requests_total{operation="put",outcome="OK"}'
  store=$(mktemp -d /dev/shm/cairn-store.XXXXXX 2>/dev/null || mktemp -d "$scratch/store.XXXXXX")
  row "produce with an archive / without" "$(rounded "$(ratio_of archived_to_plain)")" "" ">= 0.95"
  start_node tiers --archive-url "file://$store" --retention-interval-ms 100 --archive-cache-bytes 16777216
  for topic in old new; do "$cairn" topic create $topic --segment-bytes 8388608 >/dev/null; done
  until grep -rqsF '"new"' "$store"; do sleep 0.2; done # the store is tried first, and told of the topics
  puts=$(metric "$put")
  for topic in old new; do
    seq "$records" | "$cairn" produce $topic >/dev/null
  done
  "$cairn" archive flush >/dev/null
  until [[ $(metric cairn_archive_pending_bytes) == 0 ]]; do sleep 0.2; done # the metrics are of a second ago
  row "requests that write one GiB to the archive" \
    "$(rounded "$(calc "($(metric "$put") - $puts) / $(metric cairn_archive_written_bytes_total) * 1073741824")")" "" \
      "16"
  row "  its bytes / those of the logs" \
    "$(rounded "$(calc "$(metric cairn_archive_written_bytes_total) / $(logs_bytes)")")" "" ""
  "$cairn" topic alter old --local-retention-bytes 0B >/dev/null
  until [[ $("$cairn" archive status old --output json | number log_start) -gt $((records * 9 / 10)) ]]; do
    sleep 0.2
  done
  row "old records from the archive" "$(thousands "$(records_a_second old $records)")" "records/s" ""
  row "  the same / from the disk" "$(rounded "$(ratio_of old_to_new $records)")" "" ""
  stop_node
  rm -rf "${store:?}"/* "$scratch/tiers"

  start_node lost --archive-url "file://$store"
  "$cairn" topic create wide --partitions 1000 >/dev/null
  seq -f "%.0f:x" 20000 | "$cairn" produce wide --key-separator : >/dev/null
  "$cairn" archive flush >/dev/null
  stop_node KILL
  start_node heir --archive-url "file://$store"
  until_ready
  begin=$(date +%s%N)
  "$cairn" restore --from "$store" >/dev/null
  row "a lost cluster's 1,000 partitions are there again" "$((($(date +%s%N) - begin) / 1000000))" "ms" "<= 60000"
  stop_node
  rm -rf "$store" "$scratch/lost" "$scratch/heir"
  store=
  measure_hanging_bucket
}

consumer_p99() { bench latency --mode kafka | number latency_ms p99; }

# Only where there is Ceph's gateway: it can be stopped in the middle.
measure_hanging_bucket() {
  command -v radosgw >/dev/null || return 0
  local port=18580 quiet=() hanging=() readers=() i
  store=$(mktemp -d /dev/shm/cairn-store.XXXXXX)
  tests/archive/s3_server "$store" "$port" >/dev/null
  curl -sSf -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -u K-cairn:S-secret \
    -H "x-amz-content-sha256: $(sha256sum </dev/null | cut -c 1-64)" "http://127.0.0.1:$port/bench"
  AWS_ACCESS_KEY_ID=K-cairn AWS_SECRET_ACCESS_KEY=S-secret start_node bucket --archive-url s3://bench/a \
    --archive-endpoint "http://127.0.0.1:$port" --retention-interval-ms 100 --archive-cache-bytes 4194304
  "$cairn" topic create old --segment-bytes 8388608 >/dev/null
  seq 3000000 | "$cairn" produce old >/dev/null
  "$cairn" archive flush >/dev/null
  "$cairn" topic alter old --local-retention-bytes 0B >/dev/null
  until [[ $("$cairn" archive status old --output json | number log_start) -gt 2000000 ]]; do sleep 0.2; done
  for ((i = 0; i < runs; i++)); do
    quiet+=("$(consumer_p99)")
    kill -STOP "$(tail -n 1 "$store/pids")"
    while ((${#readers[@]} < 50)); do
      "$cairn" consume old --from 1000000 --timeout 600 >/dev/null 2>&1 &
      readers+=($!)
    done
    sleep 1
    hanging+=("$(consumer_p99)")
    kill "${readers[@]}" 2>/dev/null || true
    wait "${readers[@]}" 2>/dev/null || true
    readers=()
    kill -CONT "$(tail -n 1 "$store/pids")"
  done
  row "producer to consumer, p99, beside 50 readers of a hanging bucket / without" \
    "$(rounded "$(calc "$(printf '%s\n' "${hanging[@]}" | median) / $(printf '%s\n' "${quiet[@]}" | median)")")" "" \
      "<= 1.10"
  stop_node
  # shellcheck disable=SC2046 # one word for each process
  kill $(cat "$store/pids") 2>/dev/null || true
  rm -rf "$store" "$scratch/bucket"
  store=
}
