# What the tests of the Helm chart share; sourced.
# shellcheck shell=bash
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
chart=packaging/helm/cairn

# What the chart makes of these values, for a Kubernetes of today; a helm that was built like this takes it for an old
# one.
manifest() { helm template cairn "$chart" --kube-version 1.37.0 "$@"; }

# build_tools FOLDER — Helm 4 and kubeconform, in the versions of go.mod, into FOLDER, and Helm 3 into FOLDER/3. FOLDER
# comes first in PATH, or with HELM_MAJOR=3 second. Exits with 77, skipped, where there is no Go that can.
build_tools() {
  local tools
  mkdir -p "$1/3"
  tools=$(cd "$1" && pwd)
  PATH=$tools:$PATH
  [[ ${HELM_MAJOR:-4} != 3 ]] || PATH=$tools/3:$PATH
  command -v go >/dev/null || { echo "go is not there: skipped" && exit 77; }
  go -C tests/helm list -m >/dev/null 2>&1 || {
    echo "$(go version) is too old for tests/helm/go.mod: skipped" && exit 77
  }
  (
    flock 9 # tests that run at the same time share them
    export CGO_ENABLED=0
    go -C tests/helm build -o "$tools/" helm.sh/helm/v4/cmd/helm github.com/yannh/kubeconform/cmd/kubeconform
    go -C tests/helm build -o "$tools/3/" helm.sh/helm/v3/cmd/helm
  ) 9>"$1/.lock"
}

# write_policy FOLDER — model.conf and policy.csv, by which only the operator may do anything.
write_policy() {
  cat >"$1/model.conf" <<'END'
[request_definition]
r = sub, obj, act
[policy_definition]
p = sub, obj, act
[policy_effect]
e = some(where (p.eft == allow))
[matchers]
m = r.sub == p.sub && keyMatch(r.obj, p.obj) && (r.act == p.act || p.act == "any")
END
  echo 'p, operator, *, any' >"$1/policy.csv"
}
