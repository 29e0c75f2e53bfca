# The part telemetry. Sourced by main.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # the files of this directory share their variables

scrape() {
  exec 3<>"/dev/tcp/${address%:*}/${address##*:}" || return 0
  printf 'GET /metrics HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n' "$address" >&3
  cat <&3 >/dev/null
  exec 3>&-
}

# observed_to_silent LOG_LEVEL BENCH_ARGUMENT...: produce with everything on to produce with everything off. Both nodes
# run, and take turns in the order silent, observed, observed, silent: what drifts in the machine cancels out.
observed_to_silent() {
  local level=$1 silent_address observed_address turn
  local -A records=([silent]=0 [observed]=0)
  shift
  start_node silent --log-level error
  silent=$server silent_address=$address server=
  OTEL_METRIC_EXPORT_INTERVAL=1000 start_node observed --log-level "$level" --log-file "$scratch/observed.log" \
    --otlp-endpoint "$collector" --trace-sampler ratio:0.01
  observed_address=$address
  for turn in silent observed observed silent; do
    if [[ $turn == observed ]]; then
      address=$observed_address
      while sleep 1; do scrape; done &
      scraper=$!
    else
      address=$silent_address
    fi
    records[$turn]=$(calc "${records[$turn]} + $(CAIRN_ADDR=$address bench produce "$@" | number records_per_second)")
    if [[ -n $scraper ]]; then
      kill "$scraper"
      wait "$scraper" 2>/dev/null || true
      scraper=
    fi
  done
  stop_node
  server=$silent silent=
  stop_node
  calc "${records[observed]} / ${records[silent]}"
}

measure_telemetry() {
  local batches=(--record-bytes 1024 --batch-bytes 131072)
  : >"$scratch/collector"
  # Takes whatever comes, and looks at nothing: what a collector costs is not what is measured.
  node -e 'require("http").createServer((q, s) => q.resume().on("end", () => s.end()))
    .listen(0, "127.0.0.1", function () { console.log("http://127.0.0.1:" + this.address().port) })' \
    >"$scratch/collector" &
  taker=$!
  until collector=$(<"$scratch/collector") && [[ -n $collector ]]; do sleep 0.05; done
  row "128 KiB batches, observed / silent" "$(rounded "$(ratio_of observed_to_silent info "${batches[@]}")")" "" \
    ">= 0.95"
  row "unary, 64 in flight, observed / silent" "$(rounded "$(ratio_of observed_to_silent info --mode unary)")" "" \
    ">= 0.95"
  row "  the same, with a line in the log for each call" \
    "$(rounded "$(ratio_of observed_to_silent info,rpc=debug --mode unary)")" "" ""
  kill "$taker"
  row "GET /metrics with 1,000 partitions" \
    "$(build/test/bin/metrics_bench --benchmark_filter=1000 --benchmark_format=csv 2>/dev/null |
    awk -F, 'END { printf "%.1f", $3 }')" "ms" "<= 50"
}
