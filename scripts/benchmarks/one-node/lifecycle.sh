# The parts open and idle. Sourced by main.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # the files of this directory share their variables

# Prints row $2 with the time from start to "listening".
measure_start() { # NODE NAME ASKED
  local begin
  begin=$(date +%s%N)
  start_node "$1"
  row "$2" "$((($(date +%s%N) - begin) / 1000000))" "ms" "$3"
}

# Prints row $3 with the median time from start to ready. Before each start, the signal stops the node if it runs.
measure_ready() { # SIGNAL NODE NAME
  local i begin times=()
  for ((i = 0; i < runs; i++)); do
    stop_node "$1"
    begin=$(date +%s%N)
    start_node "$2"
    until_ready
    times+=("$((($(date +%s%N) - begin) / 1000000))")
  done
  row "$3" "$(printf '%s\n' "${times[@]}" | median)" "ms" "<= 60000"
}

measure_open() {
  start_node big
  "$cairn" bench produce --records 4194304 --record-bytes 1024 --batch-bytes 1048576 --keep >/dev/null
  stop_node KILL
  measure_start big "open after kill -9, 4 GiB" "<= 2000"
  stop_node
  measure_start big "open after a clean stop, 4 GiB" "<= 200"
  stop_node
  rm -rf "$scratch/big"

  local i begin
  start_node many
  for ((i = 0; i < 10; i++)); do "$cairn" topic create "many-$i" --partitions 1000 >/dev/null; done
  until_ready
  begin=$(date +%s%N)
  stop_node
  row "stop with 10,000 partitions" "$((($(date +%s%N) - begin) / 1000000))" "ms" "<= 10000"
  measure_ready TERM many "10,000 partitions usable after a clean stop"
  measure_ready KILL many "10,000 partitions usable after kill -9"
  stop_node
  rm -rf "$scratch/many"
}

percent_of_a_core() { # of the node, for 10 s
  local ticks
  ticks=$(awk '{ print $14 + $15 }' "/proc/$server/stat")
  sleep 10
  awk -v before="$ticks" -v hz="$(getconf CLK_TCK)" '{ printf "%.2f\n", ($14 + $15 - before) / hz * 10 }' \
    "/proc/$server/stat"
}

resident_mib() { awk '/^VmRSS:/ { printf "%.1f\n", $2 / 1024 }' "/proc/$server/status"; }

measure_idle() {
  start_node idle
  row "idle node: processor" "$(ratio_of percent_of_a_core)" "% of a core" "< 1"
  row "idle node: resident" "$(resident_mib)" "MiB" "< 60"
  "$cairn" topic create many --partitions 1000 >/dev/null
  sleep "$settle_seconds"
  row "1,000 idle partitions: processor" "$(ratio_of percent_of_a_core)" "% of a core" ""
  row "1,000 idle partitions: resident" "$(resident_mib)" "MiB" "< 200"
  stop_node
  start_node idle
  sleep "$settle_seconds"
  row "1,000 idle partitions, after a restart: resident" "$(resident_mib)" "MiB" "< 200"
  stop_node
}
