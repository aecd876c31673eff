# shellcheck shell=bash
# What .ci/go, .ci/go-slow and .ci/go-platforms share: the newest Go, and checks of samples/go-lab.

# shellcheck source=.ci/install.sh
. "$(dirname "$0")/install.sh"

[[ $# == 1 && -f $1 && -x $1 ]] || fail "usage: $0 PATH_TO_PEERSCOPE"
peerscope=$(realpath "$1")
cd "$(dirname "$0")/.."

install_newest_go

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
report="$scratch/report"

mismatch() {
  cat "$report" >&2
  fail "$variant: expected $*"
}

# traced STATUS BUG [GO_TEST_FLAG]...: runs the sample's tests in $form, and checks the exit status.
traced() {
  local expected=$1 bug=$2 status=0 race= directory=.
  shift 2
  local command=(go test -vet=off -timeout 3m "$@")
  if [ "$form" = process-per-peer ]; then
    [[ $1 == -race ]] && race=-race
    directory=..
    command=(make DAEMON="$scratch/raft1d" RACE="$race" RUN="-vet=off -timeout 3m $*" raft1)
  fi
  variant="$form: LAB_BUG=$bug $*"
  echo "$variant"
  (cd $directory && LAB_BUG=$bug TMPDIR=$scratch "$peerscope" test -o "$(mktemp -d -p "$scratch")" -- "${command[@]}") \
    >"$report" 2>&1 || status=$?
  [ "$status" = "$expected" ] || mismatch "exit status $expected, not $status"
}

reports() { grep -Eq -- "$1" "$report" || mismatch "a line that matches: $1"; }

# A pattern for the lines that the source marks for a detector.
marked() { echo "(raft/)?election\.go:($(grep -n "// finding: $1\$" election.go | cut -d: -f1 | paste -sd '|'))\b"; }

first="; (root cause|first):"
root_cause() { reports "$first $1 at $(marked "$1")"; }

modules=("$PWD/analyzer/run/go" "$PWD/samples/go-lab" "$PWD/samples/go-lab/sockets" "$PWD/samples/go-store")
checksums() { find "${modules[@]}" -type f -exec cksum {} + | sort; }
checksums >"$scratch/checksums"

check_sources() { checksums | diff "$scratch/checksums" - || fail "the tests changed source files"; }

# The sample lab in real time, without the race detector. Call it in samples/go-lab/raft.
check_lab() {
  for form in single-process process-per-peer; do
    traced 0 "" -count=1
    reports "^$(cat ./*_test.go | grep -c '^func Test') passed; no errors found"
    traced 1 relock -run TestRelock
    root_cause self-deadlock
    reports "the command was stopped"
    traced 1 stale-votes -run TestStaleVotes
    root_cause stale-reply-acted-on
    reports "error \[leader-without-majority/"
    reports "error \[two-leaders-in-term/"
  done
}
