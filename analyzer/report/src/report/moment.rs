//! Parses the positions in a trace that users give with `--at`, and finds the event or finding that they name. A
//! position is an event number (`event:12`), a time (`time:3.5ms`) or a finding (`finding:ID`).

use std::str::FromStr;

use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::text::duration;

use super::Report;
use super::escape::{clip, escape};

/// A moment of a trace, as `--at` names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// Right after the event with this number, as shown in reports.
    Event(u32),
    /// This many nanoseconds after the start of the trace.
    Time(u64),
}

impl FromStr for Moment {
    type Err = String;

    /// Parses `event:N` or `time:T`. T is a number with an optional unit: `12500`, `12500ns`, `12.5us`, `3ms`, `1.5s`.
    ///
    /// # Errors
    /// If the text has neither form. The one-line message shows the expected forms.
    fn from_str(text: &str) -> Result<Self, String> {
        let unknown = || format!("invalid position `{text}`: expected event:N or time:T (such as time:12.5ms)");
        match text.split_once(':') {
            Some(("event", number)) => number.parse().map(Moment::Event).map_err(|_| unknown()),
            Some(("time", time)) => {
                time.parse().ok().or_else(|| duration::parse(time)).map(Moment::Time).ok_or_else(unknown)
            }
            _ => Err(unknown()),
        }
    }
}

impl Moment {
    /// The time that it names, in ns. It can be later than [`Moment::event`].
    pub fn time(self) -> Option<u64> {
        if let Moment::Time(ns) = self { Some(ns) } else { None }
    }

    /// Returns the last event of `trace` at or before this moment.
    ///
    /// # Errors
    /// Returns a one-line message if there is no such event.
    pub fn event(self, trace: &Trace) -> Result<EventId, String> {
        match self {
            Moment::Event(number) if (number as usize) < trace.len() => Ok(EventId(number)),
            Moment::Event(number) => {
                Err(format!("event {number} is out of range: the trace has {}, numbered from 0", trace.len()))
            }
            Moment::Time(time) => {
                let before = trace.events().rev().find(|event| event.ts() <= time);
                before.map(|event| event.id()).ok_or_else(|| "the trace begins after that time".into())
            }
        }
    }
}

/// A moment or a finding, as `--at` names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Position {
    /// `finding:ID`.
    Finding(String),
    /// `event:N` or `time:T`.
    Moment(Moment),
}

/// Longer arguments are clipped in error messages.
const MAX_QUOTE: usize = 80;

impl FromStr for Position {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some(id) = text.strip_prefix("finding:").filter(|id| !id.is_empty()) {
            return Ok(Position::Finding(id.to_owned()));
        }
        // Integer parsing would accept a sign.
        text.parse().ok().filter(|_| !text.contains('+')).map(Position::Moment).ok_or_else(|| {
            let text = escape(text);
            format!(
                "invalid position `{}`: expected finding:ID, event:N or time:T (time:12.5ms)",
                clip(&text, MAX_QUOTE)
            )
        })
    }
}

impl Report {
    /// The position of the finding `id` in [`Report::findings`].
    ///
    /// # Errors
    /// If there is none: one line with the valid ids.
    pub fn position_of(&self, id: &str) -> Result<usize, String> {
        const MAX_LISTED: usize = 12;
        self.findings.iter().position(|finding| finding.id == id).ok_or_else(|| {
            let mut ids: Vec<_> = self.findings.iter().take(MAX_LISTED).map(|finding| finding.id.as_str()).collect();
            ids.extend((self.findings.len() > MAX_LISTED).then_some("…"));
            let id = clip(id, MAX_QUOTE);
            match ids.is_empty() {
                true => format!("unknown finding `{id}`: the trace has no findings"),
                false => format!("unknown finding `{id}`: expected one of {}", ids.join(", ")),
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn a_time_without_a_unit_is_in_ns() {
        let read = |text: &str| text.parse::<Moment>();
        assert_eq!(read("time:12500"), Ok(Moment::Time(12_500)));
        assert_eq!(read("time:12.5us"), read("time:12500ns"));
        assert_eq!(read("time:3ms"), Ok(Moment::Time(3_000_000)));
        assert_eq!(read("time:1.5s"), Ok(Moment::Time(1_500_000_000)));
        assert_eq!(read("event:7"), Ok(Moment::Event(7)));
        for wrong in [
            "",
            "7",
            "event:",
            "event:-1",
            "event:4294967296",
            "time:",
            "time:1day",
            "time:1.2.3s",
            "time:-5",
            "time:4.5",
        ] {
            assert!(read(wrong).is_err_and(|why| why.contains("invalid position")), "{wrong}");
        }
    }

    #[test]
    fn a_moment_is_the_last_event_that_has_happened() {
        let trace = trace_from_jsonl(
            r#"
            {"ts":100,"task":1,"kind":"log","msg":"one"}
            {"ts":200,"task":1,"kind":"log","msg":"two"}
            "#,
        );
        let at = |moment: Moment| moment.event(&trace).map(|event| event.0);
        assert_eq!(at(Moment::Time(199)), Ok(0));
        assert_eq!(at(Moment::Time(u64::MAX)), Ok(1));
        assert_eq!(at(Moment::Event(1)), Ok(1));
        assert_eq!(at(Moment::Time(99)), Err("the trace begins after that time".into()));
        assert_eq!(at(Moment::Event(2)), Err("event 2 is out of range: the trace has 2, numbered from 0".into()));
    }
}
