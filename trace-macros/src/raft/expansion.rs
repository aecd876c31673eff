//! The macros that `raft_state!` expands to, and its compiler errors.

/// The expansion of `raft_state!`, with its type parameters and their bounds.
#[doc(hidden)]
#[macro_export]
macro_rules! __raft_state {
    ([$($parameter:ident)*] $type:ty, $state:ident {
        $($key:ident: $value:expr $(=> |$entry:pat_param| ($term:expr, $command:expr))?),+ $(,)?
    } $($bounds:tt)*) => {
        impl<$($parameter),*> $crate::raft::State for $type where $($bounds)* {
            fn view(&self, visit: &mut dyn FnMut(&$crate::raft::View<'_>)) {
                let $state = self;
                visit(&$crate::__view!(
                    [] (<$crate::raft::View<'_> as ::core::default::Default>::default())
                    $($key ($value $(, $entry, $term, $command)?))+
                ));
            }

            fn __identity(&self, visit: &mut dyn FnMut(&$crate::raft::View<'_>)) {
                let $state = self;
                visit(&$crate::__identity!(
                    (<$crate::raft::View<'_> as ::core::default::Default>::default()) $($key $key ($value))+
                ));
            }
        }
    };
    ($parameters:tt $type:ty, $state:ident $keys:tt $($bounds:tt)*) => {
        $crate::__raft_state!(
            @error $parameters $type,
            "write each key as `term: r.term`, and the log as `log: r.log => |e| (e.term, e.command)`"
            $($bounds)*
        );
    };
    // Without the implementation, each use of the struct would be a further error.
    (@error [$($parameter:ident)*] $type:ty, $message:literal $($bounds:tt)*) => {
        impl<$($parameter),*> $crate::raft::State for $type where $($bounds)* {
            fn view(&self, _: &mut dyn FnMut(&$crate::raft::View<'_>)) {
                ::core::compile_error!($message)
            }

            fn __identity(&self, _: &mut dyn FnMut(&$crate::raft::View<'_>)) {}
        }
    };
}

/// Calls the method of a `View` for each key. The brackets hold `term` once that key has been seen. The first wrong
/// key ends the expansion, so that it causes only one error.
#[doc(hidden)]
#[macro_export]
macro_rules! __view {
    ([$(term)+] ($view:expr)) => { $view };
    ([] $view:tt) => {
        ::core::compile_error!("`raft_state!` needs the key `term`: add `term: r.term`, with the name of your field")
    };

    ($seen:tt ($view:expr) me ($id:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.me($crate::peer_id!($id))) $($rest)*)
    };
    ($seen:tt ($view:expr) peers ($ids:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.peers(&$ids, |id| $crate::peer_id!(id))) $($rest)*)
    };
    ([$($seen:tt)*] ($view:expr) term ($term:expr) $($rest:tt)*) => {
        $crate::__view!([term] ($view.term($crate::__state_value!(number $term))) $($rest)*)
    };
    ($seen:tt ($view:expr) role ($role:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.role(&$role)) $($rest)*)
    };
    ($seen:tt ($view:expr) vote ($vote:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.vote($crate::__read!($crate::__private::AsVote, $vote))) $($rest)*)
    };
    ($seen:tt ($view:expr) log ($log:expr, $entry:pat_param, $term:expr, $command:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.log(&$log, |$entry| $crate::__state_value!(entry $term, $command))) $($rest)*)
    };
    ($seen:tt ($view:expr) first_index ($index:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.first_index($crate::__state_value!(number $index))) $($rest)*)
    };
    ($seen:tt ($view:expr) snapshot ($index:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.snapshot($crate::__state_value!(number $index))) $($rest)*)
    };
    ($seen:tt ($view:expr) snapshot_term ($term:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.snapshot_term($crate::__state_value!(number $term))) $($rest)*)
    };
    ($seen:tt ($view:expr) commit ($index:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.commit($crate::__state_value!(number $index))) $($rest)*)
    };
    ($seen:tt ($view:expr) applied ($index:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.applied($crate::__state_value!(number $index))) $($rest)*)
    };
    ($seen:tt ($view:expr) next ($indexes:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.next($crate::__state_value!(indexes $indexes))) $($rest)*)
    };
    ($seen:tt ($view:expr) matched ($indexes:expr) $($rest:tt)*) => {
        $crate::__view!($seen ($view.matched($crate::__state_value!(indexes $indexes))) $($rest)*)
    };

    ($seen:tt $view:tt $key:ident $value:tt $($rest:tt)*) => { $crate::__wrong_key!($key $value) };
}

/// Reads the value of a key. It returns from the function at a term or an index that cannot be read, because the rest
/// of the state means nothing without it.
#[doc(hidden)]
#[macro_export]
macro_rules! __state_value {
    (number $number:expr) => {
        match $crate::__number!($number) {
            ::core::option::Option::Some(number) => number,
            ::core::option::Option::None => return,
        }
    };
    (indexes $indexes:expr) => {{
        use $crate::raft::indexes::{Collection as _, Items as _};
        let indexes = $crate::raft::indexes::read(
            (&&$indexes.peerscope_collection()).peerscope_items(),
            |id| $crate::peer_id!(*id),
            |index| $crate::__number!(*index),
        );
        let ::core::option::Option::Some(indexes) = indexes else { return };
        indexes
    }};
    (entry $term:expr, $command:expr) => {{
        #[allow(unused_imports)]
        use $crate::__private::{NoHash as _, content::Describe as _};
        $crate::raft::entry(
            $crate::__private::or_zero($crate::__number!({ $term })),
            &(&&&&$crate::__private::Command(&$command).peerscope_choose()).peerscope_describe(),
        )
    }};
}

/// The error for a key that `raft_state!` does not take. Most are the names that the Raft paper has for the fields.
#[doc(hidden)]
#[macro_export]
macro_rules! __wrong_key {
    (log $value:tt) => {
        ::core::compile_error!(
            "`log` needs the term and the command of an entry: `log: r.log => |e| (e.term, e.command)`"
        )
    };
    (entries $value:tt) => {
        $crate::__wrong_key!(entries, log)
    };
    (logs $value:tt) => {
        $crate::__wrong_key!(logs, log)
    };
    ($key:ident ($value:expr, $($entry:tt)+)) => {
        ::core::compile_error!("only the key `log` of `raft_state!` takes `=> |e| (e.term, e.command)`")
    };
    (id $value:tt) => {
        $crate::__wrong_key!(id, me)
    };
    (members $value:tt) => {
        $crate::__wrong_key!(members, peers)
    };
    (current_term $value:tt) => {
        $crate::__wrong_key!(current_term, term)
    };
    (state $value:tt) => {
        $crate::__wrong_key!(state, role)
    };
    (voted_for $value:tt) => {
        $crate::__wrong_key!(voted_for, vote)
    };
    (commit_index $value:tt) => {
        $crate::__wrong_key!(commit_index, commit)
    };
    (last_applied $value:tt) => {
        $crate::__wrong_key!(last_applied, applied)
    };
    (next_index $value:tt) => {
        $crate::__wrong_key!(next_index, next)
    };
    (match_index $value:tt) => {
        $crate::__wrong_key!(match_index, matched)
    };
    (snapshot_index $value:tt) => {
        $crate::__wrong_key!(snapshot_index, snapshot)
    };
    (last_included_index $value:tt) => {
        $crate::__wrong_key!(last_included_index, snapshot)
    };
    (last_included_term $value:tt) => {
        $crate::__wrong_key!(last_included_term, snapshot_term)
    };
    ($key:ident, $right:ident) => {
        ::core::compile_error!(::core::concat!(
            "`raft_state!` has no key `",
            ::core::stringify!($key),
            "`; write `",
            ::core::stringify!($right),
            "`"
        ))
    };
    ($key:ident $value:tt) => {
        ::core::compile_error!(::core::concat!(
            "`raft_state!` has no key `",
            ::core::stringify!($key),
            "`; its keys are me, peers, term, role, vote, log, ",
            "first_index, snapshot, snapshot_term, commit, applied, next and matched"
        ))
    };
}
