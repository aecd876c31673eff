#!/bin/sh
# Stands in for `go` or `cargo`. It hands a call that may run tests to peerscope, and waits for the answer.
name=${0##*/}
home=${0%/*}
rest=:$PATH:
while case $rest in *":$home:"*) true ;; *) false ;; esac; do
  rest=${rest%%":$home:"*}:${rest#*":$home:"}
done
rest=${rest#:}
real=$(PATH=${rest%:} command -v "$name") || { echo "$name: not found" >&2; exit 127; }
case " $* " in *" test "* | *" t "* | *" nextest "*) ;; *) exec "$real" "$@" ;; esac

call=$home/../calls/$$
{ printf '%s\0' "$(pwd -P)" $(($# + 1)) "$name" "$@" && PATH=${rest%:} env -0; } >"$call.new" && mv "$call.new" "$call.call" || exit
read -r owner <"$home/../owner"
until [ -s "$call.answer" ]; do
  [ -d "$home" ] && kill -0 "$owner" 2>/dev/null || exit 1
  sleep 0.1
done
read -r answer <"$call.answer"
rm "$call.answer"
[ "$answer" = run ] || exit "$answer"
exec "$real" "$@"
