#!/bin/sh
# Stands in for `go` or `cargo`. It hands a call that may run tests to peerscope, and waits for the answer.
# It also stands in for `timeout`, because a limit for one run of the tests is too short for a search.
# The names of its variables have a prefix, so that it changes none that the tests inherit.
ps_name=${0##*/}
ps_home=${0%/*}
ps_path=:$PATH:
while case $ps_path in *":$ps_home:"*) true ;; *) false ;; esac; do
  ps_path=${ps_path%%":$ps_home:"*}:${ps_path#*":$ps_home:"}
done
ps_path=${ps_path#:}
ps_path=${ps_path%:}
ps_real=$(PATH=$ps_path; command -v "$ps_name") || { echo "$ps_name: not found" >&2; exit 127; }

case "$ps_name $* " in
  go\ * | cargo\ *) ;;
  *" go test "* | *" cargo test "* | *" cargo nextest "*)
    while :; do
      case $1 in
        -k | -s | --kill-after | --signal) shift 2 ;;
        -*) shift ;;
        *) shift && exec "$@" ;;
      esac
    done
    ;;
  *) exec "$ps_real" "$@" ;;
esac
case " $* " in *" test "* | *" t "* | *" nextest "*) ;; *) exec "$ps_real" "$@" ;; esac

# The search is over. This reaches a part of the wrapper that has moved to another process group.
stop() {
  kill -s INT 0
  kill -s TERM 0
  exit 1
}

# Before macOS 13, `env` may lack -0. Its awk cannot print a null byte either.
variables() {
  env -0 2>/dev/null || awk 'BEGIN { for (name in ENVIRON) printf "%s=%s\036\037", name, ENVIRON[name] }'
}

ps_call=$ps_home/../calls/$$
[ -f "$ps_home/../owner" ] && read -r ps_owner <"$ps_home/../owner" || stop
{ printf '%s\0' "$(pwd -P)" $(($# + 1)) "$ps_name" "$@" && (PATH=$ps_path; variables); } >"$ps_call.new" && mv "$ps_call.new" "$ps_call.call" || exit
ps_pause=0.01
until [ -s "$ps_call.answer" ]; do
  [ -f "$ps_home/../owner" ] && kill -0 "$ps_owner" 2>/dev/null || stop
  sleep $ps_pause
  ps_pause=0.1
done
read -r ps_answer <"$ps_call.answer"
rm "$ps_call.answer"
[ "$ps_answer" != run ] || exec "$ps_real" "$@"
cat "$ps_call.out"
cat "$ps_call.err" >&2
rm "$ps_call.out" "$ps_call.err"
exit "$ps_answer"
