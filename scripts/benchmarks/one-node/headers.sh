# The part headers. Sourced by main.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # the files of this directory share their variables

# compile_ms FLAG...: processor time of compiling a program that is empty but for these flags.
compile_ms() {
  local TIMEFORMAT='%3U %3S'
  for ((i = 0; i < runs; i++)); do
    { time c++ -std=c++20 -Iinclude "$@" -x c++ -c -o "$scratch/object" - <<<'int main() {}'; } 2>&1 |
      awk '{ print ($1 + $2) * 1000 }'
  done | median
}

measure_headers() {
  echo '#include <cairn/producer.h>' >"$scratch/all.h"
  c++ -std=c++20 -Iinclude -x c++-header "$scratch/all.h" -o "$scratch/all.h.gch"
  row "cairn/producer.h" "$(compile_ms -include cairn/producer.h)" "ms" ""
  row "the part of it that is absl/status/statusor.h" "$(compile_ms -include absl/status/statusor.h)" "ms" ""
  row "cairn/producer.h, precompiled" "$(compile_ms -include "$scratch/all.h")" "ms" "< 1000"
  row "librdkafka/rdkafkacpp.h" "$(compile_ms -include librdkafka/rdkafkacpp.h)" "ms" ""
}
