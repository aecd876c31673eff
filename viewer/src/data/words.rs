//! Generates the viewer's text for lanes, blocks, arrows and events: labels, tooltips and details. Text is generated on
//! demand, because only a few items are visible at a time.
//!
//! No function here scans the whole trace. Each looks up what it needs in the analyzer's precomputed facts. All
//! returned strings are safe to display, because text from the trace is escaped and clipped.

mod copied;
mod event;
mod labels;

mod messages;
mod prose;
mod related;

#[cfg(test)]
mod tests;
mod things;
mod time;
mod tooltips;

pub use peerscope_report::words::event_text;
pub(crate) use peerscope_report::words::{fault, names};
use peerscope_trace::read::ProblemKind;

pub use self::copied::event_as_text;
pub(crate) use self::event::own_fields;
pub use self::event::{event_fields, event_head};
pub use self::labels::block_labels;
pub(crate) use self::messages::leg_caption;
pub use self::messages::{leg_cut, leg_exit, leg_tooltip, rpc_fate, rpc_of_event, rpc_steps};
pub use self::prose::{plain, prose};
pub use self::related::{related, tie_tooltip};

pub use self::time::{duration, moment, on_clock};
pub(crate) use self::time::{event_time, moment_in, on_clock_in, rough_duration};
pub use self::tooltips::block_tooltip;

/// The label of a problem. A trace without an end is called truncated, as in reports.
pub(crate) fn problem(kind: ProblemKind) -> &'static str {
    match kind {
        ProblemKind::CutOff => ProblemKind::Truncated.name(),
        // Such as what a log cannot show, or a field with the wrong type.
        ProblemKind::Unexpected => "not checked",
        _ => kind.name(),
    }
}
