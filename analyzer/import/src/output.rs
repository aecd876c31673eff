//! The sink to which an importer writes while it converts a log file.
//!
//! It builds the trace from the events, and adds its header, timestamps and line numbers. It also collects notes
//! for the user, and *gaps*: reasons why the file cannot be checked completely.

mod merge;
mod waiting;

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use peerscope_format::header::TraceHeader;
use peerscope_format::json::Builder;
use peerscope_format::value::ValueRef;
use peerscope_format::wire::{Image, Problem};

use self::merge::Merge;
use self::waiting::{Store, Stored};
use crate::event::{Event, Guess};
use crate::origin::Origin;
use crate::record::Record;
use crate::rules::Rule;
use crate::share::is_most;
use crate::time::{self, Clock, DAY, Stamp, UsualZone};
use crate::value::Value;

/// The `meta` key for the time of day at `ts` 0, in nanoseconds since midnight as the log prints it. An event has a
/// field of this name if its line has another time than its `ts` gives, or null if the line has none.
pub const TIME_OF_DAY: &str = "time_of_day";

/// The `meta` key for the day of the year on which a log begins, from 0, if its dates lack the year.
pub const DAY_OF_YEAR: &str = "day_of_year";

/// The `meta` key for the nanoseconds east of UTC, if most dates of a log have a zone.
pub const ZONE: &str = "zone";
/// The same if only some have one. The header's `start` is then in that zone, like those of logs without any.
pub const IMPLIED_ZONE: &str = "implied_zone";

/// Further distinct notes are dropped.
const MAX_NOTES: usize = 20;
/// How much output may wait for the first timestamp, which the header needs.
const MAX_UNTIMED: usize = 1 << 20;
/// How much output may wait for the name of its test.
const MAX_HELD: usize = 8 << 20;

/// The result of an import.
pub struct Imported {
    /// The events.
    pub image: Image,
    /// Events that are invalid.
    pub problems: Vec<Problem>,
    /// What else is known about the file.
    pub summary: Summary,
}

/// The result of an import, besides its events.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// The number of lines read.
    pub lines: u64,
    /// The number of events written.
    pub events: u64,
    /// Information for the user, such as how many lines each rule matched.
    pub notes: Vec<String>,
    /// Reasons why the file could not be checked completely.
    pub gaps: Vec<String>,
    /// The cluster ids or member ids in a server's log. Logs that share one belong to the same cluster.
    pub cluster_ids: BTreeSet<String>,
}

/// A problem, with the line of its first occurrence and the number of occurrences.
struct Tally {
    reason: String,
    first: u64,
    count: u64,
}

/// The times of an event.
#[derive(Clone, Copy)]
struct Times {
    ts: u64,
    /// The time of day of its line, if that does not follow from `ts`.
    printed: Option<u64>,
}

/// The destination of a parser.
pub(crate) struct Output {
    pub(crate) rules: Arc<[Rule]>,
    pub(crate) origin: Origin,
    /// The first lines of the file, the last of which may be truncated.
    pub(crate) preview: String,
    /// The program's exit status, if the lines so far show that it ended. A later timestamp clears it.
    pub(crate) exit: Option<u8>,
    /// How the run was stopped from outside. Its exit status then does not show that it was complete.
    pub(crate) interruption: Option<String>,
    /// Whether `go test` has run tests without announcing them, as it does without `-v`.
    pub(crate) has_unnamed_tests: bool,
    format: &'static str,
    trace: Builder,
    /// The events that wait for the first timestamp or for the name of their test.
    waiting: Vec<(Stored, Times)>,
    store: Store,
    /// Where in `waiting` the events begin that wait for their test.
    held: Option<usize>,
    /// Whether the origin of `ts` is final, so that events need not wait for it.
    has_header: bool,
    /// The time that `ts` counts from.
    zero: Option<u64>,
    ts: u64,
    clock: Clock,
    /// Whether most timestamps are times of day, and do not count from the start of the program.
    has_times_of_day: bool,
    /// The time of day at `ts` 0, and that of the latest timestamp.
    of_day_at_zero: Option<u64>,
    of_day: Option<u64>,
    /// The first line whose time is long before that of an earlier line.
    first_step_back: Option<u64>,
    /// The events that wait to be merged by time.
    merge: Option<Merge>,
    /// How many of those came after a [flush](Self::flush) of later ones.
    late: u64,
    /// The number of the line that is being converted, if that is not the latest.
    pub(crate) earlier_line: Option<u64>,
    summary: Summary,
    skipped: Vec<Tally>,
    /// The events as they were given to `trace`, which normalizes them.
    #[cfg(test)]
    pub(crate) written: Arc<std::sync::Mutex<Vec<serde_json::Value>>>,
}

impl Output {
    pub(crate) fn new(format: &'static str, origin: Origin, rules: &[Rule]) -> Self {
        Self {
            rules: rules.into(),
            origin,
            preview: String::new(),
            exit: None,
            interruption: None,
            has_unnamed_tests: false,
            format,
            trace: Builder::default(),
            waiting: Vec::new(),
            store: Store::default(),
            held: None,
            has_header: false,
            zero: None,
            ts: 0,
            clock: Clock::default(),
            has_times_of_day: true,
            of_day_at_zero: None,
            of_day: None,
            first_step_back: None,
            merge: None,
            late: 0,
            earlier_line: None,
            summary: Summary::default(),
            skipped: Vec::new(),
            #[cfg(test)]
            written: Arc::default(),
        }
    }

    /// The number of the current input line, from 1.
    pub(crate) fn line(&self) -> u64 {
        self.earlier_line.unwrap_or(self.summary.lines)
    }

    /// Decides how to treat the times of a file that begins with `records`.
    pub(crate) fn survey_times(&mut self, records: &[Record<'_>], has_tests: bool) {
        let stamps = || records.iter().filter_map(|record| record.time);
        self.has_times_of_day = is_most(stamps().filter(|stamp| stamp.of_day.is_some()).count(), stamps().count());
        let dates = stamps().filter(|stamp| time::is_date(stamp.nanos)).count();
        let zones = Vec::from_iter(stamps().filter_map(|stamp| stamp.zone));
        self.clock.usual_zone = match zones.first() {
            Some(zone) if 2 * zones.len() > dates => UsualZone::East(*zone),
            _ if dates > 0 => UsualZone::Unstated,
            _ => UsualZone::Unknown,
        };
        // The lines of a test must stay between its first and its last.
        if !has_tests && records.iter().any(|record| record.writer.is_some()) {
            self.merge = Some(Merge::default());
        }
    }

    /// Begins a line of `writer`, which is empty if the log names none. Each test may start its own clock.
    pub(crate) fn begin_line(&mut self, writer: &str, stamp: Option<Stamp>, is_in_test: bool) {
        let advance = stamp.and_then(|stamp| self.clock.advance(writer, stamp));
        if let Some(merge) = &mut self.merge {
            merge.enter(writer, self.clock.latest(writer));
        }
        if self.has_times_of_day {
            self.of_day = stamp.map_or_else(|| self.clock.time_of_day(writer), |stamp| stamp.of_day);
        }
        let Some(stamp) = stamp else { return };
        let Some(advance) = advance else { return };
        let is_expected = is_in_test && !time::is_date(stamp.nanos);
        if advance.is_step_back && !is_expected {
            self.first_step_back.get_or_insert(self.line());
        }
        self.exit = None;
        if self.merge.is_none() {
            self.advance_to(advance.time);
        }
    }

    /// Like [`Self::set_time`], but never goes back.
    fn advance_to(&mut self, nanos: u64) {
        let before = self.ts;
        self.set_time(nanos);
        self.ts = self.ts.max(before);
        // Events that have been written rely on the header.
        if self.of_day_at_zero.is_none() && !self.has_header {
            self.of_day_at_zero = self.of_day.map(|of_day| (of_day + DAY - self.ts % DAY) % DAY);
        }
    }

    /// Marks `event` as that of a line without a time, so that it is not shown with the time of another.
    pub(crate) fn mark_untimed(&self, event: &mut Event<'_>) {
        if self.has_times_of_day {
            event.set(TIME_OF_DAY, Value::Null);
        }
    }

    fn write_merged(&mut self) {
        let Some(merge) = self.merge.take() else { return };
        let exit = self.exit;
        let of_day = self.of_day;
        let (events, store) = merge.into_sorted();
        for event in events {
            self.of_day = event.of_day;
            if let Some(time) = event.time {
                self.late += u64::from(self.zero.is_some_and(|zero| time < zero.saturating_add(self.ts)));
                self.advance_to(time);
            }
            self.write(&store.get(&event.stored), self.times());
        }
        self.exit = exit;
        self.of_day = of_day;
    }

    /// Sets the time of the following events, in nanoseconds since the Unix epoch or since the program started.
    pub(crate) fn set_time(&mut self, nanos: u64) {
        let zero = self.zero.unwrap_or_else(|| self.start_clock(nanos));
        self.zero = Some(zero);
        self.ts = nanos.saturating_sub(zero);
        self.exit = None;
    }

    /// Chooses the origin of `ts`, and gives the events so far the time of the `first` timestamp.
    fn start_clock(&mut self, first: u64) -> u64 {
        if time::is_date(first) || self.has_header {
            return first;
        }
        // Without a date in the header, only the times as printed align this file with others.
        self.waiting.iter_mut().for_each(|(_, times)| times.ts = first);
        0
    }

    /// Writes an event. Adds its time, and `line` unless it has that.
    pub(crate) fn event<'e>(&mut self, event: impl Into<Event<'e>>) {
        let mut event = event.into();
        event.set_default("line", Some(self.line()));
        event.remove_time();
        self.summary.events += 1;
        if let Some(merge) = &mut self.merge {
            merge.push(&event, self.of_day);
        } else if self.has_header && self.held.is_none() && self.waiting.is_empty() {
            self.write(&event, self.times());
        } else {
            let stored = self.store.push(&event);
            self.waiting.push((stored, self.times()));
        }
    }

    fn write(&mut self, event: &Event<'_>, Times { ts, printed }: Times) {
        let printed = if event.has(TIME_OF_DAY) { None } else { printed };
        #[cfg(test)]
        self.written.lock().unwrap().push(event.clone().with("ts", ts).to_json(printed.map(|it| (TIME_OF_DAY, it))));
        self.trace.scalar("ts", ValueRef::U64(ts));
        event.write_to(&mut self.trace);
        if let Some(printed) = printed {
            self.trace.scalar(TIME_OF_DAY, ValueRef::U64(printed));
        }
        self.trace.end_event(event.get("line").and_then(Value::as_u64).unwrap_or(self.line()));
    }

    /// The times of the current line.
    fn times(&self) -> Times {
        let by_ts = self.of_day_at_zero.map(|at_zero| (at_zero + self.ts % DAY) % DAY);
        let printed = self.of_day.filter(|printed| by_ts.is_some_and(|by_ts| *printed != by_ts));
        Times { ts: self.ts, printed }
    }

    /// Keeps the following events back until [`Self::release`], because their test is not known yet.
    pub(crate) fn hold(&mut self) {
        self.held = Some(self.waiting.len());
    }

    /// Assigns the held events to `test`, except those that name a test or end one.
    pub(crate) fn release(&mut self, test: Option<&str>) {
        let (Some(start), Some(test)) = (self.held.take(), test) else { return };
        let before = std::mem::take(&mut self.store);
        for (at, (stored, _)) in self.waiting.iter_mut().enumerate() {
            let mut event = before.get(stored);
            let has_test = event.get("test").is_some_and(|test| *test != Value::Null);
            if at >= start && !has_test && !event.is("test.end") {
                event.set("test", test);
            }
            *stored = self.store.push(&event);
        }
    }

    /// Adds to [`Summary::notes`].
    pub(crate) fn note(&mut self, note: impl Into<String>) {
        self.summary.notes.push(note.into());
    }

    /// Adds to [`Summary::gaps`], unless it is there already.
    pub(crate) fn gap(&mut self, gap: impl Into<String>) {
        let gap = gap.into();
        if self.summary.gaps.len() < MAX_NOTES && !self.summary.gaps.contains(&gap) {
            self.summary.gaps.push(gap);
        }
    }

    /// Reports that the current line could not be converted. Lines with the same reason become one gap.
    pub(crate) fn skip(&mut self, reason: &str) {
        if let Some(tally) = self.skipped.iter_mut().find(|tally| tally.reason == reason) {
            tally.count += 1;
        } else if self.skipped.len() < MAX_NOTES {
            self.skipped.push(Tally { reason: reason.to_owned(), first: self.line(), count: 1 });
        }
    }

    /// Like [`Self::skip`], for a line that may have been an event. It also writes a `lost` event, so that no detector
    /// reports a clean result.
    pub(crate) fn lose(&mut self, reason: &str) {
        self.skip(reason);
        self.event(Event::new("lost").with("events", 1).with("why", "invalid record"));
    }

    /// Adds to [`Summary::cluster_ids`].
    pub(crate) fn cluster_id(&mut self, id: &str) {
        self.summary.cluster_ids.insert(id.to_owned());
    }

    pub(crate) fn next_line(&mut self) {
        self.summary.lines += 1;
    }

    /// Writes the events that need not wait any longer.
    #[inline]
    pub(crate) fn end_line(&mut self) {
        self.has_header |= self.zero.is_some() || self.store.size() > MAX_UNTIMED;
        if self.store.size() > MAX_HELD {
            self.held = None;
        }
        if self.has_header && self.held.is_none() && !self.waiting.is_empty() {
            self.write_waiting();
        }
    }

    fn write_waiting(&mut self) {
        let store = std::mem::take(&mut self.store);
        for (stored, times) in std::mem::take(&mut self.waiting) {
            self.write(&store.get(&stored), times);
        }
    }

    /// Stops waiting for the first timestamp, for the name of a test, and for the lines of other containers.
    pub(crate) fn flush(&mut self) {
        self.write_waiting();
        self.held = self.held.map(|_| 0);
        if self.merge.is_some() {
            self.write_merged();
            self.merge = Some(Merge::default());
        }
    }

    /// Returns the events that have been written since the last call.
    pub(crate) fn take(&mut self) -> io::Result<(Image, Vec<Problem>)> {
        let start = self.zero.filter(|&zero| time::is_date(zero)).map(time::rfc3339);
        let mut header = TraceHeader { start, ..TraceHeader::default() };
        header.meta.push(("imported".to_owned(), self.format.into()));
        header.meta.extend(self.of_day_at_zero.map(|of_day| (TIME_OF_DAY.to_owned(), of_day.into())));
        header.meta.extend(self.clock.first_day().map(|day| (DAY_OF_YEAR.to_owned(), day.into())));
        if let UsualZone::East(zone) = self.clock.usual_zone {
            header.meta.push((ZONE.to_owned(), zone.into()));
        }
        header.meta.extend(self.clock.implied_zone.map(|zone| (IMPLIED_ZONE.to_owned(), zone.into())));
        self.trace.take(header).map_err(io::Error::other)
    }

    pub(crate) fn finish(mut self) -> io::Result<Imported> {
        self.write_waiting();
        self.write_merged();
        if let Some(status) = self.exit
            && self.interruption.is_none()
        {
            let mut end = Event::new("process.end").with("how", format!("exit {status}"));
            if self.has_unnamed_tests {
                Guess::Test.mark(&mut end);
            }
            self.event(end);
            self.write_waiting();
        }
        let (image, problems) = self.take()?;
        Ok(Imported { image, problems, summary: self.into_summary() })
    }

    fn into_summary(mut self) -> Summary {
        if let Some(line) = self.first_step_back {
            let note = format!(
                "line {line}: the time goes backwards, so later lines are not in the order of their times; if this log \
                 joins several files, pass them separately"
            );
            self.summary.notes.insert(0, note);
        }
        if self.late > 0 {
            let late = self.late;
            self.note(format!("lines that arrived after later ones: {late}; to sort all by time, save them to a file"));
        }
        self.summary.gaps.extend(self.skipped.iter().map(|Tally { reason, first, count }| match count {
            1 => format!("line {first}: {reason}"),
            _ => format!("line {first} and {} more: {reason}", count - 1),
        }));
        self.summary
    }
}
