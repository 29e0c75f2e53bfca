# Measures one node against its floors. Sourced by scripts/bench, which documents the options and parts.
# shellcheck shell=bash disable=SC2034,SC2154 # the files of this directory share their variables

seconds=3
runs=3
scratch=
beside=
parts=()
while (($# > 0)); do
  case $1 in
    --data-dir | --seconds | --runs | --beside)
      [[ -n ${2:-} ]] || usage_error "$1 takes a value"
      case $1 in
        --data-dir) scratch=$2 ;;
        --seconds) seconds=$2 ;;
        --runs) runs=$2 ;;
        --beside) beside=$(realpath -e "$2") ;;
      esac
      shift
      ;;
    -h | --help) print_help && exit 0 ;;
    log | produce | calls | latency | partitions | consume | tls | telemetry | kafka | compaction | groups | archive \
      | open | idle | headers) parts+=("$1") ;;
    *) usage_error "unknown argument '$1'" ;;
  esac
  shift
done
check_count --runs "$runs"
((${#parts[@]} > 0)) || parts=(log produce calls latency partitions consume tls telemetry kafka compaction groups
  archive open idle headers)

[[ ${parts[*]} == headers ]] || scripts/build release
declare -A programs_of=([log]=log_bench [produce]=rpc_bench [tls]="rpc_bench handshake_bench" [telemetry]=metrics_bench
  [calls]=kafka_request_load [latency]="kafka_request_load cluster_bench" [kafka]=kafka_request_load
  [groups]=kafka_group_load)
targets=()
for part in "${parts[@]}"; do
  for target in ${programs_of[$part]:-}; do targets+=("$target"); done
done
((${#targets[@]} == 0)) || scripts/build test "${targets[@]}"
cairn=$root/build/release/bin/cairn
scratch=$(mktemp -d "${scratch:-$root/build}/bench.XXXXXX")

source scripts/benchmarks/one-node/node.sh
source scripts/benchmarks/one-node/throughput.sh
source scripts/benchmarks/one-node/calls.sh
source scripts/benchmarks/one-node/latency.sh
source scripts/benchmarks/one-node/tls.sh
source scripts/benchmarks/one-node/telemetry.sh
source scripts/benchmarks/one-node/kafka.sh
source scripts/benchmarks/one-node/archive.sh
source scripts/benchmarks/one-node/lifecycle.sh
source scripts/benchmarks/one-node/headers.sh

own=$cairn
for part in "${parts[@]}"; do
  programs=("$own" ${beside:+"$beside" "$own"})
  [[ $part != calls && $part != partitions ]] || programs=("$own")
  for cairn in "${programs[@]}"; do
    say
    say "$part${beside:+, by $cairn}"
    "measure_$part"
    rm -rf "${scratch:?}"/*  # each program starts with empty data directories
  done
done
