//! The macros with which a program records events: log lines, Raft state changes, RPCs, test phases and invariants.
//!
//! Each macro names an event kind and its fields, and expands to `__event!` or `__line!`. Those declare a static
//! description of the call site and call a function in [`crate::recording::emit`]. The arguments are evaluated only if
//! the event will be recorded (recording is on and the filter selects the call site), printed, or a `tracing` subscriber listens.

pub(crate) mod dprintf;
mod event;
mod messages;
mod newtypes;
mod peers;

/// The peer of an event: the one given, or the thread's current one.
#[doc(hidden)]
#[macro_export]
macro_rules! __peer {
    () => {
        &$crate::__private::Current
    };
    ($peer:expr) => {
        // The value stays outside the block, whose end would drop its temporaries.
        match $crate::__private::First(&$peer) {
            first => {
                #[allow(unused_imports)]
                use $crate::__private::IsPeer as _;
                first.peerscope_first()
            }
        }
    };
}

/// Records a change of `currentTerm`: `term!(peer, self.current_term)`. Later events of the peer carry this term.
#[macro_export]
macro_rules! term {
    ($peer:expr, $term:expr $(,)? $(; $($own:tt)*)?) => {
        match $crate::__peer!($peer) {
            peer => {
                $crate::__set_term!(peer, $term);
                $crate::__fields!([(peer) TermChange "info" INFO] $(; $($own)*)?)
            }
        }
    };
    ($($invalid:tt)*) => { $crate::__usage!("term!(peer, term)") };
}

/// Records a role change: `role!(peer, "leader")`, or `role!(peer, "leader", term)` to set the term too. The roles are
/// `follower`, `candidate`, `leader`, `precandidate` and `learner`. An enum with `Debug` and such variants works too,
/// even if they carry data. For one without `Debug`, see [`role_of!`](crate::role_of).
#[macro_export]
macro_rules! role {
    ($role:literal $(, $term:expr)? $(,)?) => {
        compile_error!("expected the peer first, as in `role!(peerscope::Current, \"leader\", term)`")
    };
    ($peer:expr, $role:expr $(,)? $(; $($own:tt)*)?) => {{
        #[allow(unused_imports)]
        use $crate::__private::{DebugRole as _, TypedRole as _};
        $crate::__fields!(
            [($peer) Role "info" INFO "role" ((&$crate::__private::Role(&$role)).peerscope_role())] $(; $($own)*)?
        )
    }};
    ($peer:expr, $role:expr, $term:expr $(,)? $(; $($own:tt)*)?) => {
        match $crate::__peer!($peer) {
            peer => {
                $crate::__set_term!(peer, $term);
                $crate::role!(peer, $role $(; $($own)*)?)
            }
        }
    };
    ($($invalid:tt)*) => { $crate::__usage!("role!(peer, role, term)") };
}

/// Records the peer's vote in its current term: `vote!(peer, candidate)`.
#[macro_export]
macro_rules! vote {
    ($peer:expr, $candidate:expr $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!([($peer) Vote "info" INFO "for" ($candidate)] $(; $($own)*)?)
    };
    ($($invalid:tt)*) => { $crate::__usage!("vote!(peer, candidate)") };
}

/// Records entries written to the log: `log_append!(peer, first_index, entries)`, where `entries` yields
/// [`LogEntry`](crate::LogEntry) values. A large batch is split into several events.
#[macro_export]
macro_rules! log_append {
    ($peer:expr, $first:expr, $entries:expr $(,)? $(; $($own:tt)*)?) => {
        $crate::__log_append!(($peer) LogAppend ($first) ($entries) $(; $($own)*)?)
    };
    ($($invalid:tt)*) => { $crate::__usage!("log_append!(peer, first_index, entries)") };
}

/// Records a sequence of log entries, split over as many events as needed.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_append {
    (($peer:expr) $kind:ident $(.$restored:ident)? ($first:expr) $(+ $step:literal)? ($entries:expr) $($own:tt)*) => {
        if $crate::__private::records($crate::__private::Kind::$kind) || $crate::__mirrors!("peerscope::log", DEBUG) {
            if let (peer, Some(first)) = ($crate::__peer!($peer), $crate::__number!({ $first })) {
                $crate::__private::in_pieces(first $(+ $step)?, $entries, |first, entries| {
                    $crate::__fields!(
                        [(peer) $kind $(.$restored)? "debug" DEBUG "first" (first) "entries" (entries)] $($own)*
                    )
                })
            }
        }
    };
}

/// Records the state that a restarted peer read from disk: `restored!(peer, term, vote, entries)`. `vote` is an
/// `Option`, and `entries` is the whole log from index 1. The state counts as persisted, not as a new vote or append.
///
/// With snapshots, use `restored!(peer, term, vote, (last_index, last_term), entries)` and pass the entries after
/// `last_index`, which is 0 if there is no snapshot.
#[macro_export]
macro_rules! restored {
    ($peer:expr, $term:expr, $vote:expr, $entries:expr $(,)?) => {
        match $crate::__peer!($peer) {
            peer => {
                $crate::__restored!((peer) ($term) ($vote));
                $crate::__log_append!((peer) LogAppend.restored (1_u64) ($entries))
            }
        }
    };
    ($peer:expr, $term:expr, $vote:expr, ($last_index:expr, $last_term:expr), $entries:expr $(,)?) => {
        match $crate::__peer!($peer) {
            peer => {
                $crate::__restored!((peer) ($term) ($vote));
                if ($crate::__private::records($crate::__private::Kind::Snapshot)
                    || $crate::__mirrors!($crate::__private::Kind::Snapshot.target(), DEBUG))
                    && $crate::__number!($last_index).is_some_and(|index| index > 0)
                {
                    $crate::__event!(
                        (peer) Snapshot.restored "debug" DEBUG
                        "last_index" ($last_index) "last_term" ($last_term) "how" ("installed")
                    );
                }
                $crate::__log_append!((peer) LogAppend.restored ($last_index) + 1 ($entries))
            }
        }
    };
    ($($invalid:tt)*) => { $crate::__usage!("restored!(peer, term, vote, entries)") };
}

/// Records the term and the vote that a restarted peer read from disk.
#[doc(hidden)]
#[macro_export]
macro_rules! __restored {
    (($peer:expr) ($term:expr) ($vote:expr)) => {
        let term = $term;
        $crate::__set_term!($peer, term);
        $crate::__event!(($peer) TermChange.restored "info" INFO);
        if $crate::__private::records($crate::__private::Kind::Vote) || $crate::__mirrors!("peerscope::vote", INFO) {
            match $vote {
                Some(vote) => $crate::__event!(($peer) Vote.restored "info" INFO "for" (vote)),
                None if $crate::__number!(term).is_some_and(|term| term > 0) => {
                    $crate::__event!(($peer) Vote.restored "info" INFO "for" (-1_i64))
                }
                None => {}
            }
        }
    };
}

/// Records that the peer deleted a log entry and all entries after it: `log_truncate!(peer, index)`.
#[macro_export]
macro_rules! log_truncate {
    ($peer:expr, $from:expr $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!([($peer) LogTruncate "debug" DEBUG "from" ($from)] $(; $($own)*)?)
    };
    ($($invalid:tt)*) => { $crate::__usage!("log_truncate!(peer, index)") };
}

/// Records a change of `commitIndex`: `commit!(peer, index)`.
#[macro_export]
macro_rules! commit {
    ($peer:expr, $index:expr $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!([($peer) Commit "debug" DEBUG "index" ($index)] $(; $($own)*)?)
    };
    ($($invalid:tt)*) => { $crate::__usage!("commit!(peer, index)") };
}

/// Records an entry applied to the state machine: `apply!(peer, index, entry_term, digest)`.
#[macro_export]
macro_rules! apply {
    ($peer:expr, $index:expr, $term:expr, $digest:expr $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!(
            [($peer) Apply "debug" DEBUG "index" ($index) "entry_term" ($term) "digest" ($digest)] $(; $($own)*)?
        )
    };
    ($($invalid:tt)*) => { $crate::__usage!("apply!(peer, index, entry_term, digest)") };
}

/// Records that state is now durable: `persist!(peer, term, vote, last_index)`, where `vote` is an `Option`.
/// Pass the values that were written to disk: `None` means that the saved state has no vote.
#[macro_export]
macro_rules! persist {
    ($peer:expr, $term:expr, $vote:expr, $last_index:expr $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!(
            [($peer) Persist "debug" DEBUG "durable_term" ($term) "vote" ($vote) "last_index" ($last_index)]
            $(; $($own)*)?
        )
    };
    ($($invalid:tt)*) => { $crate::__usage!("persist!(peer, term, vote, last_index)") };
}

/// Records an outgoing request: `rpc_send!(peer, rpc, "Method", to)`, then optional fields as `name = value`
/// (`msg_term`, `last_index`, `last_term`, `prev_index`, `prev_term`, `count`, `leader_commit`). Your own fields follow
/// a semicolon, as in [`event!`](crate::event): `rpc_send!(peer, rpc, "Prepare", to; txn = txn)`.
///
/// The id must be unique in the run: use one counter for all peers, or `format!("{me}-{count}")`. Send it in the
/// message, because both ends record it.
///
/// ```
/// # let (caller, callee, granted) = (peerscope::Peer::new(0), peerscope::Peer::new(1), true);
/// let rpc = 7_u64;
/// peerscope::rpc_send!(caller, rpc, "RequestVote", 1, msg_term = 3); // before it goes out
/// peerscope::rpc_recv!(callee, rpc, "RequestVote", 0, msg_term = 3); // the handler, before it acquires its lock
/// peerscope::rpc_reply!(callee, rpc, granted = granted);             // the handler, before it replies
/// peerscope::rpc_return!(caller, rpc, "ok", granted = granted);      // or "timeout", "dropped", "error"
/// peerscope::reply_used!(caller, "count the vote");                   // where the reply is acted on
/// ```
#[macro_export]
macro_rules! rpc_send {
    ($peer:expr, $rpc:expr, $method:expr, $to:expr $(, $name:ident = $value:expr)* $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!(
            [($peer) RpcSend "debug" DEBUG "rpc" ($rpc) "method" ($method) "to" ($to)]
            $($name = $value),* $(; $($own)*)?
        )
    };
    ($($invalid:tt)*) => { $crate::__usage!("rpc_send!(peer, id, method, to, name = value, ...)") };
}

/// Records the start of a handler: `rpc_recv!(peer, rpc, "Method", from)`, then optional fields as in [`rpc_send!`].
#[macro_export]
macro_rules! rpc_recv {
    ($peer:expr, $rpc:expr, $method:expr, $from:expr $(, $name:ident = $value:expr)* $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!(
            [($peer) RpcRecv "debug" DEBUG "rpc" ($rpc) "method" ($method) "from" ($from)]
            $($name = $value),* $(; $($own)*)?
        )
    };
    ($($invalid:tt)*) => { $crate::__usage!("rpc_recv!(peer, id, method, from, name = value, ...)") };
}

/// Records a handler's reply: `rpc_reply!(peer, rpc)`, then optional fields (`msg_term`, `granted`, `success`,
/// `index`).
#[macro_export]
macro_rules! rpc_reply {
    ($peer:expr, $rpc:expr $(, $name:ident = $value:expr)* $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!([($peer) RpcReply "debug" DEBUG "rpc" ($rpc)] $($name = $value),* $(; $($own)*)?)
    };
    ($($invalid:tt)*) => { $crate::__usage!("rpc_reply!(peer, id, name = value, ...)") };
}

/// Records a call's outcome (`ok`, `timeout`, `error` or `dropped`): `rpc_return!(peer, rpc, "ok")`, then optional
/// fields as in [`rpc_reply!`]. The thread remembers the RPC for [`reply_used!`](crate::reply_used).
#[macro_export]
macro_rules! rpc_return {
    ($peer:expr, $rpc:expr, $outcome:expr $(, $name:ident = $value:expr)* $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!(
            [($peer) RpcReturn "debug" DEBUG "rpc" ($crate::__private::remember_reply($rpc)) "outcome" ($outcome)]
            $($name = $value),* $(; $($own)*)?
        )
    };
    ($($invalid:tt)*) => { $crate::__usage!("rpc_return!(peer, id, outcome, name = value, ...)") };
}

/// Records that the caller acts on a reply, for example by counting a vote: `reply_used!(peer, rpc, "count vote")`.
/// Without `rpc`, it refers to the RPC that returned last *on this thread*. Do not use it for stepping down on a higher
/// term.
///
/// On a thread pool, another future's reply can return in between. The short form is therefore recorded as `inferred`,
/// and the analyzer reports a coverage gap where it could mean another reply. Pass the id to close that gap.
#[macro_export]
macro_rules! reply_used {
    ($peer:expr, $purpose:expr $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!(
            [($peer) ReplyUsed "debug" DEBUG "rpc" ($crate::__private::last_reply()) "purpose" ($purpose) "inferred" (true)]
            $(; $($own)*)?
        )
    };
    ($peer:expr, $rpc:expr, $purpose:expr $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!([($peer) ReplyUsed "debug" DEBUG "rpc" ($rpc) "purpose" ($purpose)] $(; $($own)*)?)
    };
    ($($invalid:tt)*) => { $crate::__usage!("reply_used!(peer, id, purpose)") };
}

/// Records the start of a test phase: `phase!(test, "disconnect leader {leader}")`.
#[macro_export]
macro_rules! phase {
    ($test:expr, $($name:tt)+) => {
        $crate::__event!(($test) TestPhase "info" INFO "name" ($crate::__private::Formatted::new(format_args!($($name)+))))
    };
}

/// Records an injected fault: `fault!(test, "disconnect", [1])`, optionally followed by a detail value.
#[macro_export]
macro_rules! fault {
    ($scope:expr, $what:expr, $peers:expr $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!([($scope) Fault "info" INFO "what" ($what) "peers" ($peers)] $(; $($own)*)?)
    };
    ($scope:expr, $what:expr, $peers:expr, $detail:expr $(,)? $(; $($own:tt)*)?) => {
        $crate::__fields!(
            [($scope) Fault "info" INFO "what" ($what) "peers" ($peers) "detail" ($detail)] $(; $($own)*)?
        )
    };
    ($($invalid:tt)*) => { $crate::__usage!("fault!(test, what, peers)") };
}

/// Records an invariant check and returns its result: `invariant!([peer,] "name", holds, values...)`.
///
/// Call it where the state must be consistent: after acquiring its lock, or before releasing it. The values (variables,
/// or `name = value`) are reported if the check fails.
///
/// ```
/// let bank = peerscope::sync::Mutex::new([100, 100]);
/// let accounts = bank.lock().unwrap();
/// let [alice, bob] = *accounts;
/// peerscope::invariant!("no money is made or lost", alice + bob == 200, alice, bob);
/// ```
#[macro_export]
macro_rules! invariant {
    ($name:literal, $holds:expr $(, $value:ident $(= $expr:expr)?)* $(,)?) => {
        $crate::__invariant!(($crate::Current) ($name) ($holds) [$(($value $(= $expr)?))*])
    };
    ($peer:expr, $name:expr, $holds:expr $(, $value:ident $(= $expr:expr)?)* $(,)?) => {
        $crate::__invariant!(($peer) ($name) ($holds) [$(($value $(= $expr)?))*])
    };
    ($($invalid:tt)*) => { $crate::__usage!("invariant!(\"name\", condition, values...)") };
}

/// Suppresses a detector's findings at the next statement: `allow!("detector", "reason")`. Reports count suppressed
/// findings.
///
/// ```
/// # use peerscope::sync::Mutex;
/// # let disk = Mutex::new(());
/// let _disk = disk.lock();
/// peerscope::allow!("lock-held-across-sleep", "simulates a slow disk");
/// peerscope::thread::sleep(std::time::Duration::from_micros(10));
/// ```
#[macro_export]
macro_rules! allow {
    ($detector:literal, $why:literal $(,)?) => {
        $crate::__event!(($crate::Current) Allow "debug" DEBUG "detector" ($detector) "why" ($why))
    };
}

/// The expansion of [`invariant!`]: one event, at level `warn` if the invariant is violated and `debug` otherwise.
#[doc(hidden)]
#[macro_export]
macro_rules! __invariant {
    (@value $value:ident) => { $crate::__private::Shown::new(&$value) };
    (@value $value:ident = $expr:expr) => { $crate::__private::Shown::new(&$expr) };
    (@event ($peer:expr) ($name:expr) ($holds:expr) $($values:tt)*) => {{
        let holds: bool = $holds;
        if holds {
            $crate::__event!(($peer) Invariant "debug" DEBUG "name" ($name) "holds" (holds) $($values)*);
        } else {
            let _urgent = $crate::__private::violation();
            $crate::__event!(($peer) Invariant "warn" WARN "name" ($name) "holds" (holds) $($values)*);
        }
        holds
    }};
    ($peer:tt $name:tt $holds:tt []) => { $crate::__invariant!(@event $peer $name $holds) };
    ($peer:tt $name:tt $holds:tt [$(($value:ident $($expr:tt)*))+]) => {
        $crate::__invariant!(@event $peer $name $holds "values" ($crate::__private::Values([
            $((stringify!($value), $crate::__invariant!(@value $value $($expr)*))),+
        ])))
    };
}
