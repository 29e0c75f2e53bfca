# Installs the gRPC test clients into $scratch. Sourced, never run; sets `sources` and `API`.
# shellcheck shell=bash disable=SC2154

set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../node_programs.sh"
sources=$(cd "$(dirname "${BASH_SOURCE[0]}")/clients" && pwd)
API=$(realpath "$sources/../../../api")
export API

# build_go DIRECTORY CLIENT - there, with what protoc makes of the API.
build_go() {
  local module=cairn/grpc-clients options
  cp -R "$sources/go/." "$1"
  cd "$1"
  go build -o bin/ google.golang.org/protobuf/cmd/protoc-gen-go google.golang.org/grpc/cmd/protoc-gen-go-grpc \
    connectrpc.com/connect/v2/cmd/protoc-gen-connect-go
  options=module=$module,Mlog/v1/log.proto=$module/logv1
  PATH=$1/bin:$PATH protoc -I "$API" log/v1/log.proto --go_out=. "--go_opt=$options" \
    --go-grpc_out=. "--go-grpc_opt=$options" --connect-go_out=. "--connect-go_opt=$options"
  case $2 in
    grpc-go) go build -o bin/ ./grpc ./ledger ./file ;;
    connect-go) go build -o bin/ ./connect ;;
    grpcurl) go build -o bin/ github.com/fullstorydev/grpcurl/cmd/grpcurl ;;
  esac
}

# install_client MANAGER CLIENT - what it needs, into a directory of the manager's name, which others share.
install_client() {
  local manager=$1 directory=$scratch/$1
  mkdir -p "$directory"
  (
    flock 9
    case $manager in
      python3)
        cmp -s "$sources/python/requirements.txt" "$directory/.installed" && exit
        python3 -m venv --clear "$directory"
        "$directory/bin/pip" install -r "$sources/python/requirements.txt"
        cp "$sources/python/requirements.txt" "$directory/.installed"
        ;;
      go) build_go "$directory" "$2" ;;
      npm) install_node_programs "$sources/node" "$directory" ;;
      cargo) cargo build --locked --manifest-path "$sources/rust/Cargo.toml" --target-dir "$directory" ;;
      mvn)
        cat "$sources"/java/* "$API/log/v1/log.proto" | cmp -s - "$directory/.installed" && exit
        cp "$sources"/java/* "$directory"
        cd "$directory"
        rm -rf target # other versions would stay on the class path
        mvn -B "-Dapi=$API" -DoutputDirectory=target/jars compile dependency:copy-dependencies
        cat "$sources"/java/* "$API/log/v1/log.proto" >.installed
        ;;
    esac
  ) 9>"$directory.lock" >"$directory.log" 2>&1
}
