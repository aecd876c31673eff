//! The macro `dprintf!`, and its expansion.

pub(crate) mod author;

/// Logs a line with its peer and term: `dprintf!([level: LEVEL,] [peer,] [topic,] "template", values...)`.
///
/// The line is [printed](crate::print_log), recorded, and passed to a `tracing` subscriber, as far as those are on.
/// Otherwise its values are not evaluated.
///
/// ```
/// use peerscope::dprintf;
/// let (node, from, log) = (peerscope::Peer::new(1), 2, vec![7]);
/// dprintf!("reply from {from}");                       // of the thread's current peer
/// dprintf!(vote, "reply from {}", from);               // with a topic
/// dprintf!(topic: gossip, "reply from {from}");        // with a topic that is no standard one
/// dprintf!(node, vote, "reply from {from:>3}");        // with a peer and a topic
/// dprintf!(level: warn, &node, "no quorum");           // with a level; the default is `debug`
/// dprintf!("appended", from, req.id = 1, ?log, to = %from); // with fields
/// dprintf!("campaigns", term = 3);                     // filed under term 3
/// ```
///
/// The template has the syntax of [`format!`]. In a trace, numbers, booleans and strings keep their types, and other
/// values are formatted once.
///
/// **The peer** is a [`Peer`](crate::Peer), a struct that [`raft_state!`](crate::raft_state) declares, or an id such as
/// `self.me`. The first two may be behind a guard or a pointer. A declared struct also gives the line its exact term.
///
/// **Fields** are the named values that the template does not use. As in `tracing`, `%x` formats with `Display` and
/// `?x` with `Debug`, which is the default, and such fields may also come before the template. Inside a `tracing` span
/// that Peerscope's layer sees, the line has the span's fields too.
///
/// **A value called `term`** is the term of any other line, also if it is the variable in `"{term}"`. It does not change the
/// term of the peer. A field before the template wins, and the template does not see it:
/// `dprintf!(term = self.term, "rejects term {term}")` shows the variable, and is filed under `self.term`.
///
/// **A single word** before the template must be `self`, `peer` or a standard topic: `apply`, `commit`,
/// `config`, `error`, `fault`, `lock`, `log`, `msg`, `persist`, `role`, `rpc`, `snapshot`, `task`, `term`, `timer` or
/// `vote`. Write any other peer as `&node`, and any other topic as `topic: election`.
#[macro_export]
macro_rules! dprintf {
    ($($call:tt)*) => { $crate::__private::dprintf!($crate; $($call)*) };
}

/// The expansion of [`dprintf!`], after the procedural macro has parsed the template.
///
/// - `sources` are the user's expressions, which are evaluated once.
/// - `values` are those in each of their formats, and are formatted at most once.
/// - `message` is followed by the value that it shows as `{term}`, if any.
/// - `fields` begins with `[term]`, unless one of them has that name.
#[doc(hidden)]
#[macro_export]
macro_rules! __line {
    // Items are not hygienic, so the site's name is visible to the user's expressions. A long name avoids collisions.
    (
        ($($peer:expr)?) $topic:literal $level:literal $LEVEL:ident $template:literal
        sources [$(($source:ident ($($source_expr:tt)+)))*]
        values [$(($value:ident $format:literal ($($value_expr:tt)+)))*]
        recorded [$(($name:literal ($($recorded:tt)+)))*]
        message ($($message:tt)+) [$($term_in_message:ident)?]
        fields $term_field:tt [$(($field:ident $field_name:literal))*]
    ) => {{
        static PEERSCOPE_SITE: $crate::__private::Site = $crate::__private::Site::log(
            concat!(file!(), ":", line!()), $level, $topic, $template, &[$($name),*],
        );
        let recording = PEERSCOPE_SITE.is_recorded();
        if recording || PEERSCOPE_SITE.is_printed() || $crate::__mirrors!(module_path!(), $LEVEL) {
            #[allow(unused_imports)]
            use $crate::__private::{FormattedArg as _, TypedArg as _};
            match (&($($peer)?), $(&($($source_expr)+),)*) {
                (peer, $($source,)*) => match ($($($value_expr)+,)*) {
                    ($($value,)*) => match (&*$crate::__author!(peer $($peer)?), $($crate::__once!($value $format),)*) {
                        (peer, $($value,)*) => {
                            if recording {
                                $crate::__private::emit_line(
                                    &PEERSCOPE_SITE, peer, ($($crate::__private::ToArg::to_arg($($recorded)+),)*),
                                );
                            }
                            if PEERSCOPE_SITE.is_printed() {
                                $crate::__private::print_line(
                                    &PEERSCOPE_SITE,
                                    peer,
                                    $crate::__stated_term!(peer $($term_in_message)?),
                                    format_args!($($message)+),
                                    &[$($field_name),*],
                                    ($($crate::__private::ToArg::to_arg($field),)*),
                                );
                            }
                            $crate::__mirror_line!(
                                peer $topic $LEVEL ($($message)+)
                                $term_field ($crate::__stated_term!(peer $($term_in_message)?))
                                $(($field $field_name))*
                            );
                        }
                    },
                },
            }
        }
    }};
}

/// Finds the peer that a line names; `author` explains the references. `$given` refers to the user's expression.
#[doc(hidden)]
#[macro_export]
macro_rules! __author {
    ($nothing:ident) => {{
        let () = $nothing;
        &$crate::__private::Unnamed
    }};
    ($given:ident $expression:expr) => {{
        #[allow(unused_imports)]
        use $crate::__private::NamesPeer as _;
        (&&&&&&&&$crate::__private::Author($given)).peerscope_peer(|id| $crate::peer_id!(id))
    }};
}

/// Returns a reference to a number, a boolean or a string, or else to a `FormatsOnce`. That is a temporary, so the
/// expansion cannot be a block, and the caller imports `TypedArg` and `FormattedArg`.
#[doc(hidden)]
#[macro_export]
macro_rules! __once {
    ($value:ident $format:literal) => {
        &*(&$crate::__private::Named($value)).peerscope_once(format_args!($format, $value))
    };
}

/// The term that a line has from its declared state, or else from its message.
#[doc(hidden)]
#[macro_export]
macro_rules! __stated_term {
    ($peer:ident $($value:ident)?) => {
        $crate::__private::InScope::exact_term($peer)$(.or_else(|| $crate::__private::term_in($value)))?
    };
}
