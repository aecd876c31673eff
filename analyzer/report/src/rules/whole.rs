//! Recognizes the values that a recorder has not recorded whole. A rule must find them neither equal nor different.
//!
//! A long text that ends with the digest of its whole, as in `abc[... #0123456789abcdef]`, counts as whole.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, Event, Trace};

use crate::words::field::Scalar;

/// What the recorders write in place of a part that has no digest.
const MARKS: [&str; 3] = ["[... cut]", "[... not read]", "[cut: the event is too large]"];
/// The metadata of a Go trace in which each incomplete attribute of `log/slog` has one of the [`MARKS`].
const MARKS_ALL: &str = "marks_values";
/// The length in bytes at which Go's recorder used to cut a text, and add three dots.
const OLD_GO_LIMIT: usize = 8 << 10;

/// Whether a recorder has left out a part of `text`.
pub(crate) fn has_mark(text: &str) -> bool {
    MARKS.iter().any(|mark| text.contains(mark))
}

/// How each file of a trace shortens values.
pub(super) struct Wholeness(Vec<Recorder>);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Recorder {
    Go,
    /// Release 0.1.4 or earlier.
    OldGo,
    Other,
}

impl Wholeness {
    pub(super) fn of(trace: &Trace) -> Self {
        let mut recorders = Vec::new();
        for source in trace.sources() {
            let is_go = source.header.meta("language").is_some_and(|language| *language == "go".into());
            recorders.push(match source.header.meta(MARKS_ALL) {
                _ if !is_go => Recorder::Other,
                Some(_) => Recorder::Go,
                None => Recorder::OldGo,
            });
        }
        Wholeness(recorders)
    }

    /// `value` is the field `name` of `event`.
    #[inline]
    pub(super) fn is_whole(&self, event: Event<'_>, name: &str, value: &Scalar<'_>) -> bool {
        let Scalar::Text(text) = value else { return true };
        self.is_whole_text(event, name, text)
    }

    fn is_whole_text(&self, event: Event<'_>, name: &str, text: &str) -> bool {
        if text.contains('[') && MARKS.iter().any(|mark| text.contains(mark)) {
            return false;
        }
        let recorder = self.0[event.source().index()];
        if recorder == Recorder::Other {
            // The messages of a Rust lab.
            return !has_number_between(text, "[", " bytes]");
        }
        if recorder == Recorder::OldGo && is_old_text(text) {
            return false;
        }
        let is_own_line = event.kind() == Some(Kind::Log) && !matches!(event.topic(), Some("rpc" | "service"));
        if !is_own_line {
            return !is_summary(name, text);
        }
        // The arguments of `DPrintf` are only described, as all attributes used to be.
        let is_described = name == "msg" || recorder == Recorder::OldGo;
        !(is_described && omits_a_part(text))
    }
}

/// Whether a text was too long or not UTF-8.
fn is_old_text(text: &str) -> bool {
    text.contains(char::REPLACEMENT_CHARACTER) || text.len() >= OLD_GO_LIMIT && text.ends_with("...")
}

/// Whether it is a summary in the contents of a Go RPC or the state of a service. That of a long string is
/// `LENGTH:…TAIL`. That of a whole message leaves out its slices and maps.
fn is_summary(name: &str, text: &str) -> bool {
    let is_tail = text.split_once(":…").is_some_and(|(length, _)| length.parse::<usize>().is_ok());
    let is_message = matches!(name, "request" | "reply" | "command" | "key" | "value");
    is_tail || is_message && text.starts_with(['{', '#']) || text.contains(char::REPLACEMENT_CHARACTER)
}

/// Whether the description of a Go value has `[len 3]`, `[3 bytes]`, `…2 more` or a type such as `<*app.Entry>`.
fn omits_a_part(text: &str) -> bool {
    let is_type = |name: &str| name.starts_with(['*', '[']) || name.contains(['.', '[']) && !name.contains(' ');
    let mut in_angles = text.split('<').skip(1).filter_map(|rest| Some(rest.split_once('>')?.0));
    text.contains(['…', char::REPLACEMENT_CHARACTER])
        || has_number_between(text, "[len ", "]")
        || has_number_between(text, "[", " bytes]")
        || in_angles.any(is_type)
}

fn has_number_between(text: &str, before: &str, after: &str) -> bool {
    text.split(before).skip(1).any(|rest| {
        let end = rest.trim_start_matches(|it: char| it.is_ascii_digit());
        end.len() < rest.len() && end.starts_with(after)
    })
}
