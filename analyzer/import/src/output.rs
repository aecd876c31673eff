//! The sink to which an importer writes while it converts a log file.
//!
//! It serializes events as JSON Lines, and adds the trace header, timestamps and line numbers. It also collects notes
//! for the user, and *gaps*: reasons why the file cannot be checked completely.

mod merge;

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use self::merge::Merge;
use crate::origin::Origin;
use crate::print::doubts::Guess;
use crate::rules::Rule;
use crate::time::{self, Clock, DAY, Stamp};

/// The `meta` key for the time of day at `ts` 0, in nanoseconds since midnight as the log prints it. An event has a
/// field of this name if its line has another time than its `ts` gives, or null if the line has none.
pub const TIME_OF_DAY: &str = "time_of_day";

/// Further distinct notes are dropped.
const MAX_NOTES: usize = 20;
/// How much output may wait for the first timestamp, which the header needs.
const MAX_UNTIMED: usize = 1 << 20;
/// How much output may wait for the name of its test.
const MAX_HELD: usize = 8 << 20;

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

/// The destination of a parser.
pub(crate) struct Output {
    pub(crate) rules: Vec<Rule>,
    pub(crate) origin: Origin,
    /// The first lines of the file, the last of which may be truncated.
    pub(crate) preview: String,
    /// The program's exit status, if the lines so far show that it ended. A later timestamp clears it.
    pub(crate) exit: Option<u8>,
    /// How the run was stopped from outside. Its exit status then does not show that it was complete.
    pub(crate) interruption: Option<String>,
    /// Whether `go test` has run tests without announcing them, as it does without `-v`.
    pub(crate) has_unnamed_tests: bool,
    /// Where in `bytes` the events begin that wait for the name of their test.
    held: Option<usize>,
    /// Serialized events that the reader has not taken yet.
    bytes: Vec<u8>,
    /// `None` once it is written.
    header: Option<Value>,
    /// The time that `ts` counts from.
    zero: Option<u64>,
    ts: u64,
    clock: Clock,
    /// Whether most timestamps are times of day, and do not count from the start of the program.
    pub(crate) has_times_of_day: bool,
    /// The time of day at `ts` 0, and that of the latest timestamp.
    of_day_at_zero: Option<u64>,
    of_day: Option<u64>,
    /// The first line whose time is long before that of an earlier line.
    first_step_back: Option<u64>,
    /// The events that wait to be merged by time.
    merge: Option<Merge>,
    /// The number of the line that is being converted, if that is not the latest.
    pub(crate) earlier_line: Option<u64>,
    summary: Summary,
    skipped: Vec<Tally>,
}

impl Output {
    pub(crate) fn new(format: &str, rules: &[Rule]) -> Self {
        Self {
            rules: rules.to_vec(),
            origin: Origin::default(),
            preview: String::new(),
            exit: None,
            interruption: None,
            has_unnamed_tests: false,
            held: None,
            bytes: Vec::new(),
            header: Some(json!({"peerscope": 1, "unit": "ns", "meta": {"imported": format}})),
            zero: None,
            ts: 0,
            clock: Clock::default(),
            has_times_of_day: true,
            of_day_at_zero: None,
            of_day: None,
            first_step_back: None,
            merge: None,
            earlier_line: None,
            summary: Summary::default(),
            skipped: Vec::new(),
        }
    }

    /// The number of the current input line, from 1.
    pub(crate) fn line(&self) -> u64 {
        self.earlier_line.unwrap_or(self.summary.lines)
    }

    /// Keeps all following events back until the end, and then writes them by time.
    pub(crate) fn merge_by_time(&mut self) {
        self.merge = Some(Merge::default());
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
        // The header can no longer change once it is written.
        if self.of_day_at_zero.is_none() && self.header.is_some() {
            self.of_day_at_zero = self.of_day.map(|of_day| (of_day + DAY - self.ts % DAY) % DAY);
        }
    }

    /// Marks `event` as that of a line without a time, so that it is not shown with the time of another.
    pub(crate) fn mark_untimed(&self, event: &mut Map<String, Value>) {
        if self.has_times_of_day {
            event.insert(TIME_OF_DAY.into(), Value::Null);
        }
    }

    fn write_merged(&mut self) {
        let Some(merge) = self.merge.take() else { return };
        let exit = self.exit;
        let of_day = self.of_day;
        for event in merge.into_sorted() {
            self.of_day = event.of_day;
            if let Some(time) = event.time {
                self.advance_to(time);
            }
            // Adding the times to the text is much faster than parsing it again.
            self.bytes.extend(event.json.strip_suffix(b"}").unwrap_or(&event.json));
            if let Some(printed) = self.other_time_of_day() {
                self.bytes.extend(format!(",\"{TIME_OF_DAY}\":{printed}").bytes());
            }
            self.bytes.extend(format!(",\"ts\":{}}}\n", self.ts).bytes());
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
        if time::is_date(first) || self.header.is_none() {
            return first;
        }
        // Without a date in the header, only the times as printed align this file with others.
        let held = self.held.map(|start| self.bytes.split_off(start));
        let earlier = std::mem::take(&mut self.bytes);
        self.rewrite(&earlier, |event| event["ts"] = first.into());
        if let Some(held) = held {
            self.hold();
            self.rewrite(&held, |event| event["ts"] = first.into());
        }
        0
    }

    /// Writes an event, a JSON object. Adds `ts` and `line` unless it has them.
    pub(crate) fn event(&mut self, mut event: Value) {
        let Some(fields) = event.as_object_mut() else { return };
        fields.entry("line").or_insert(self.line().into());
        self.summary.events += 1;
        if let Some(merge) = &mut self.merge {
            fields.remove("ts");
            let of_day = if fields.contains_key(TIME_OF_DAY) { None } else { self.of_day };
            let mut json = Vec::new();
            write_json(&mut json, &event);
            return merge.push(json, of_day);
        }
        fields.entry("ts").or_insert(self.ts.into());
        if let Some(printed) = self.other_time_of_day() {
            fields.entry(TIME_OF_DAY).or_insert(printed.into());
        }
        write_line(&mut self.bytes, &event);
    }

    /// The time of day of the current line, if it does not follow from `ts`.
    fn other_time_of_day(&self) -> Option<u64> {
        let by_ts = (self.of_day_at_zero? + self.ts % DAY) % DAY;
        self.of_day.filter(|printed| *printed != by_ts)
    }

    /// Keeps the following events back until [`Self::release`], because their test is not known yet.
    pub(crate) fn hold(&mut self) {
        self.held = Some(self.bytes.len());
    }

    /// Assigns the held events to `test`, except those that name a test or end one.
    pub(crate) fn release(&mut self, test: Option<&str>) {
        let (Some(start), Some(test)) = (self.held.take(), test) else { return };
        let held = self.bytes.split_off(start);
        self.rewrite(&held, |event| {
            if event["test"].is_null() && event["kind"] != "test.end" {
                event["test"] = test.into();
            }
        });
    }

    /// Writes the serialized `events` again, after applying `change` to each.
    fn rewrite(&mut self, events: &[u8], change: impl Fn(&mut Value)) {
        for line in events.split_inclusive(|byte| *byte == b'\n') {
            let Ok(mut event) = serde_json::from_slice::<Value>(line) else {
                self.bytes.extend(line);
                continue;
            };
            change(&mut event);
            write_line(&mut self.bytes, &event);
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
        self.event(json!({"kind": "lost", "events": 1, "why": "invalid record"}));
    }

    /// Adds to [`Summary::cluster_ids`].
    pub(crate) fn cluster_id(&mut self, id: &str) {
        self.summary.cluster_ids.insert(id.to_owned());
    }

    pub(crate) fn next_line(&mut self) {
        self.summary.lines += 1;
    }

    /// Moves the output that is ready to `buffer`.
    pub(crate) fn drain(&mut self, buffer: &mut Vec<u8>, at_end: bool) {
        if at_end || self.merge.as_ref().is_some_and(Merge::is_full) {
            self.write_merged();
        }
        if let Some(status) = self.exit.take_if(|_| at_end && self.interruption.is_none()) {
            let mut end = json!({"kind": "process.end", "how": format!("exit {status}")});
            if self.has_unnamed_tests {
                end[Guess::FIELD] = Guess::Test.name().into();
            }
            self.event(end);
        }
        let ready = at_end || self.zero.is_some() || self.bytes.len() > MAX_UNTIMED;
        if let Some(mut header) = self.header.take_if(|_| ready) {
            if let Some(zero) = self.zero.filter(|&zero| time::is_date(zero)) {
                header["start"] = time::rfc3339(zero).into();
            }
            if let Some(of_day) = self.of_day_at_zero {
                header["meta"][TIME_OF_DAY] = of_day.into();
            }
            write_line(buffer, &header);
        }
        self.held.take_if(|_| at_end || self.bytes.len() > MAX_HELD);
        if self.header.is_none() && self.held.is_none() {
            buffer.append(&mut self.bytes);
        }
    }

    pub(crate) fn into_summary(mut self) -> Summary {
        if let Some(line) = self.first_step_back {
            let note = format!(
                "line {line}: the time goes backwards, so later lines are not in the order of their times; if this log \
                 joins several files, pass them separately"
            );
            self.summary.notes.insert(0, note);
        }
        self.summary.gaps.extend(self.skipped.iter().map(|Tally { reason, first, count }| match count {
            1 => format!("line {first}: {reason}"),
            _ => format!("line {first} and {} more: {reason}", count - 1),
        }));
        self.summary
    }
}

fn write_json(bytes: &mut Vec<u8>, value: &Value) {
    serde_json::to_writer(bytes, value).expect("a JSON value can be written to memory");
}

fn write_line(bytes: &mut Vec<u8>, value: &Value) {
    write_json(bytes, value);
    bytes.push(b'\n');
}
