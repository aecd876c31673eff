//! Finds the first event at which two simulated runs differ.

use std::borrow::Cow;
use std::hash::{Hash, Hasher};
use std::path::PathBuf;
use std::slice;
use std::sync::LazyLock;

use peerscope_detect::facts::Facts;
use peerscope_format::value::{FromValue, Id, ValueRef};
use peerscope_format::vocabulary::Kind;
use peerscope_report::plumbing::is_recorder_field;
use peerscope_report::report::escape::clip;
use peerscope_report::words;
use peerscope_trace::model::{Event, Trace};
use peerscope_trace::read;
use peerscope_trace::text::duration;
use regex::Regex;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::processes::{Process, process_of};

/// The topic of a line that a Rust logger has printed. Its text can have a process ID or a temporary name.
pub(crate) const PRINTED_TOPIC: &str = "printed";

/// The fields with the number of a task or object, which depends on the tests that ran before.
const IDS: [&str; 14] =
    ["child", "lock", "chan", "cond", "group", "once", "timer", "rpc", "msg", "select", "op", "client", "var", "span"];

/// The most characters that a message quotes of the fields of one event.
const MAX_FIELDS: usize = 200;

/// Rust's simulator gives each event its own nanosecond, so a note that only one run has shifts the events after it.
const TOLERANCE_NS: u64 = 100;

/// Prints can record thousands of events at one instant.
const TOLERANCE_AFTER_EDIT_NS: u64 = 100_000;

/// What two runs must have in common.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Sameness {
    Exact,
    /// The places in the source and the messages can differ.
    AfterEdit,
}

/// Describes the first difference between the traces of two runs, in the test with this ID or else anywhere.
pub fn difference(first: &[PathBuf], second: &[PathBuf], test: Option<&str>) -> Option<String> {
    first_difference(first, second, test, Sameness::Exact)
}

/// The same for runs of two versions of the source. It ignores the places of events, and all `log` events.
pub(crate) fn difference_after_edit(before: &[PathBuf], after: &[PathBuf], test: Option<&str>) -> Option<String> {
    first_difference(before, after, test, Sameness::AfterEdit)
}

fn first_difference(first: &[PathBuf], second: &[PathBuf], test: Option<&str>, sameness: Sameness) -> Option<String> {
    let (mut first, mut second) = (traces(first, test), traces(second, test));
    loop {
        match (first.next(), second.next()) {
            (Some(first), Some(second)) => match between(&first, &second, test, sameness) {
                None => {}
                difference => return difference,
            },
            (None, None) => return None,
            _ => return Some("they recorded different processes".into()),
        }
    }
}

/// The readable traces that have `test`, in an order that is the same in each run.
pub(super) fn traces<'f>(files: &'f [PathBuf], test: Option<&'f str>) -> impl Iterator<Item = Trace> + 'f {
    let mut files: Vec<_> = files.iter().collect();
    files.sort_by_cached_key(|file| {
        let process = Process::read(file.to_path_buf());
        (["directory", "program"].map(|key| process.meta(key).map(str::to_owned)), process.part(), process_of(file))
    });
    let traces = files.into_iter().filter_map(|file| Some(read::read(slice::from_ref(file)).ok()?.0));
    traces.filter(move |trace| {
        let has = |test| trace.tests().ids().any(|id| trace.tests().id(id).to_string() == test);
        trace.sources().iter().all(|source| source.header.meta("simulated").is_some()) && test.is_none_or(has)
    })
}

fn between(first: &Trace, second: &Trace, test: Option<&str>, sameness: Sameness) -> Option<String> {
    let tolerance_ns = match sameness {
        _ if first.sources().iter().any(|source| source.is_go()) => 0,
        Sameness::Exact => TOLERANCE_NS,
        Sameness::AfterEdit => TOLERANCE_AFTER_EDIT_NS,
    };
    let (mut ones, mut others) = (steps(first, test, sameness), steps(second, test, sameness));
    loop {
        let (one, other) = (ones.next(), others.next());
        match (&one, &other) {
            (Some(one), Some(other)) if one.key == other.key && one.at_ns.abs_diff(other.at_ns) <= tolerance_ns => {}
            // The two times would often look the same when rounded.
            (Some(one), Some(other)) if one.key == other.key => {
                let shift = duration::format(one.at_ns.abs_diff(other.at_ns));
                let direction = if other.at_ns > one.at_ns { "later" } else { "earlier" };
                return Some(format!("the replay {}, {shift} {direction} than the first run", other.words()));
            }
            // The words for an event leave out some of its fields.
            (Some(one), Some(other)) if one.summary() == other.summary() => {
                let ones = one.fields_unlike(other);
                let others = other.fields_unlike(one);
                return Some(format!("the first run {} with {ones}, but the replay has it with {others}", one.words()));
            }
            // A test that never ends is stopped later if it starts earlier.
            (None, _) if other.is_none() || test.is_some() && !has_ended(second, test) => return None,
            _ => {
                let [one, other] = [one, other].map(|step| step.map_or("has no more events".into(), |it| it.words()));
                return Some(format!("the first run {one}, but the replay {other}"));
            }
        }
    }
}

fn is_of(event: Event<'_>, test: Option<&str>) -> bool {
    test.is_none_or(|test| event.test().is_some_and(|id| event.trace().tests().id(id).to_string() == test))
}

fn has_ended(trace: &Trace, test: Option<&str>) -> bool {
    trace.events_of(&[Kind::TestEnd]).any(|end| is_of(end, test))
}

pub(super) struct Step<'t> {
    event: Event<'t>,
    /// Since the start of the test.
    at_ns: u64,
    /// A hash that is equal for the same event of two runs.
    pub(super) key: u64,
}

impl Step<'_> {
    pub(super) fn words(&self) -> String {
        format!("has {} (#{}, after {})", self.summary(), self.event.id().0, duration::format(self.at_ns))
    }

    /// Who does what, and at which line.
    fn summary(&self) -> String {
        let (trace, id) = (self.event.trace(), self.event.id());
        let (author, text) = (words::names::author(trace, id), words::event_text(&Facts::new(trace, &[]), id));
        let src = self.event.src().map(|src| format!(" at {src}")).unwrap_or_default();
        format!("\"{author}: {text}\"{src}")
    }

    /// Its fields as `name=value`, without those that `other` has too.
    fn fields_unlike(&self, other: &Step<'_>) -> String {
        let of_other = other.fields();
        let mut own = self.fields();
        own.retain(|field| !of_other.contains(field));
        if own.is_empty() { "no field of its own".into() } else { clip(&own.join(" "), MAX_FIELDS).into() }
    }

    fn fields(&self) -> Vec<String> {
        let mut fields = Vec::new();
        fields.extend(self.event.term().map(|term| format!("term={term}")));
        fields.extend(self.event.record().fields().map(|(name, _, value)| format!("{name}={value}")));
        fields
    }
}

/// The events to compare. A test's goroutines can outlive it, so it counts only until its end.
pub(super) fn steps<'t>(
    trace: &'t Trace,
    test: Option<&str>,
    sameness: Sameness,
) -> impl Iterator<Item = Step<'t>> + use<'t> {
    let bound = |kind| test.and_then(|_| trace.events_of(&[kind]).find(|event| is_of(*event, test)));
    let (begin, end) = (bound(Kind::TestBegin), bound(Kind::TestEnd));
    let events = trace.events().filter(move |event| {
        begin.is_none_or(|begin| event.test() == begin.test()) && end.is_none_or(|end| event.id() <= end.id())
    });
    let onces: FxHashSet<Id<'_>> = trace.events_of(&[Kind::OnceBegin]).filter_map(|it| it.field("once")).collect();
    // Only the first test to use a global object introduces or initializes it.
    let is_first_use = move |event: &Event<'_>| {
        let kind = event.kind_name();
        kind.ends_with(".new")
            || kind.starts_with("once.")
            || kind.starts_with("lock.") && event.field::<Id<'_>>("lock").is_some_and(|lock| onces.contains(&lock))
    };
    // Only the runs of a search note how they use the clock, so a replay without a schedule has no such events.
    let is_note = |event: &Event<'_>| event.is_search_note() || matches!(event.topic(), Some("clock" | PRINTED_TOPIC));
    let is_print = move |event: &Event<'_>| sameness == Sameness::AfterEdit && event.kind() == Some(Kind::Log);
    let mut numbers = FxHashMap::default();
    events.filter(move |event| !is_first_use(event) && !is_note(event) && !is_print(event)).map(move |event| {
        let at_ns = event.ts().saturating_sub(begin.map_or(0, Event::ts));
        Step { event, at_ns, key: key(event, &mut numbers, sameness) }
    })
}

/// `numbers` renumbers tasks and objects in the order of their appearance.
fn key<'t>(event: Event<'t>, numbers: &mut FxHashMap<(&'t str, Id<'t>), usize>, sameness: Sameness) -> u64 {
    let (trace, mut key) = (event.trace(), Key::default());
    let mut number = |sort, id| {
        let next = numbers.len();
        *numbers.entry((sort, id)).or_insert(next)
    };
    let task = event.task().map(|task| number("child", trace.tasks().id(task)));
    let peer = event.peer().map(|peer| trace.peers().id(peer));
    let src = if sameness == Sameness::Exact { event.src() } else { None };
    (event.kind_name(), src, task, peer, event.term()).hash(&mut key);
    // Messages can hold anything, such as the name of a temporary file. A global object's `seq` spans all tests.
    let fields = event.record().fields().filter(|_| !matches!(event.kind(), None | Some(Kind::Log | Kind::TaskEnd)));
    // Only a rule for one line records the callers of a preemption.
    // A Unix socket usually has a temporary name.
    let is_compared = |name: &str| !matches!(name, "seq" | "why" | "rule" | "caller" | "overtaken_caller" | "listener");
    // The origin of a lost write is a hash of its line.
    let is_place = |name: &str| sameness == Sameness::AfterEdit && matches!(name, "src" | "origin");
    // The digests of older schedules were made without these.
    let is_evidence = |name: &str| is_recorder_field(event, name);
    for (name, _, value) in fields.filter(|(name, ..)| is_compared(name) && !is_place(name) && !is_evidence(name)) {
        name.hash(&mut key);
        match (IDS.contains(&name).then(|| Id::from_value(value)).flatten(), value) {
            // Rust's objects are known by their address. Which address is used again depends on the size of the schedule.
            (Some(_), _)
                if matches!(name, "lock" | "cond" | "chan" | "var") && !trace.source(event.source()).is_go() => {}
            (Some(id), _) => number(name, id).hash(&mut key),
            (None, ValueRef::U64(count)) => count.hash(&mut key),
            (None, ValueRef::Text(text)) => comparable(text, sameness).hash(&mut key),
            (None, other) => comparable(&other.to_string(), sameness).hash(&mut key),
        }
    }
    key.finish()
}

/// Schedules store hashes of these keys, so they must not change with the version of a library.
#[derive(Default)]
struct Key(u64);

impl Hasher for Key {
    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.0 =
                (self.0 ^ u64::from_le_bytes(word)).wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29);
        }
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

fn comparable(text: &str, sameness: Sameness) -> Cow<'_, str> {
    static PLACE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"[\w./-]*\.(go|rs)(:[0-9]+)+").expect("a valid pattern"));
    let text = without_pointers(text);
    let has_place = sameness == Sameness::AfterEdit && (text.contains(".go:") || text.contains(".rs:"));
    if has_place { PLACE.replace_all(&text, "").into_owned().into() } else { text }
}

fn without_pointers(text: &str) -> Cow<'_, str> {
    static POINTER: LazyLock<Regex> = LazyLock::new(|| Regex::new("0x[0-9a-f]{6,}").expect("a valid pattern"));
    if text.contains("0x") { POINTER.replace_all(text, "0x") } else { text.into() }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::model::Trace;
    use peerscope_trace::testing::trace_from_jsonl;

    use super::Sameness;

    fn between(first: &Trace, second: &Trace, test: Option<&str>) -> Option<String> {
        super::between(first, second, test, Sameness::Exact)
    }

    #[test]
    fn an_edit_may_move_lines_and_add_prints_but_change_nothing_else() {
        let run = |line: u32, print: &str, ts: u32, length: u32| {
            let start =
                format!(r#"{{"ts":1,"task":1,"kind":"task.begin","name":"f@a.rs:{line}","src":"a.rs:{line}"}}"#);
            trace_from_jsonl(&format!(
                "{start}\n{print}\n{{\"ts\":{ts},\"task\":1,\"kind\":\"sleep\",\"for\":{length}}}"
            ))
        };
        let print = r#"{"ts":2,"task":2,"kind":"log","msg":"m"}"#;
        let difference = |after| super::between(&run(5, "", 3, 1), &after, None, Sameness::AfterEdit);
        assert_eq!(difference(run(9, print, 3, 1)), None);
        assert!(difference(run(9, print, 3, 2)).unwrap().contains("but the replay has"));
        assert!(difference(run(9, print, 2_000_003, 1)).unwrap().ends_with("2 ms later than the first run"));
    }

    #[test]
    fn a_lock_at_another_address_makes_no_difference() {
        let run = |lock: u32, line: u32| {
            let second = format!(r#"{{"ts":2,"task":1,"kind":"lock.acquire","lock":{lock},"src":"a.rs:{line}"}}"#);
            trace_from_jsonl(&[r#"{"ts":1,"task":1,"kind":"lock.release","lock":1}"#, &second].join("\n"))
        };
        assert_eq!(between(&run(1, 5), &run(2, 5), None), None);
        assert!(between(&run(1, 5), &run(1, 6), None).is_some());
    }

    #[test]
    fn the_steps_of_a_tester_may_have_other_numbers_in_another_process() {
        let run = |entered: u32, exited: u32| {
            trace_from_jsonl(&format!(
                r#"{{"ts":1,"kind":"span.enter","span":{entered},"name":"one"}}
                {{"ts":2,"kind":"span.exit","span":{exited},"name":"one"}}"#
            ))
        };
        assert_eq!(between(&run(100_000_001, 100_000_001), &run(1, 1), None), None);
        assert!(between(&run(1, 2), &run(1, 1), None).is_some());
    }

    #[test]
    fn two_events_with_the_same_words_are_told_apart() {
        let run = |ts: u32, reason: &str| {
            trace_from_jsonl(&format!(r#"{{"ts":{ts},"task":1,"kind":"sleep","for":5,"reason":"{reason}"}}"#))
        };
        let in_field = between(&run(1, "a"), &run(1, "b"), None).unwrap();
        assert!(in_field.ends_with(" with reason=a, but the replay has it with reason=b"), "{in_field}");
        let in_time = between(&run(1_000_000_000, "a"), &run(1_000_000_200, "a"), None).unwrap();
        assert!(in_time.ends_with(", 200 ns later than the first run"), "{in_time}");
    }

    #[test]
    fn only_the_shift_by_a_few_notes_is_tolerated() {
        let run = |ts: u32| trace_from_jsonl(&format!(r#"{{"ts":{ts},"task":1,"kind":"sleep"}}"#));
        assert_eq!([5001, 6000].map(|ts| between(&run(5000), &run(ts), None).is_some()), [false, true]);
    }

    #[test]
    fn the_notes_of_a_search_make_no_difference() {
        let run = |topic: &str| {
            let note = format!(r#"{{"ts":1,"task":1,"kind":"log","msg":"m","topic":"{topic}"}}"#);
            trace_from_jsonl(&format!(
                "{}\n{}",
                if topic.is_empty() { "" } else { &note },
                r#"{"ts":2,"task":1,"kind":"sleep"}"#
            ))
        };
        for topic in ["clock", "choice", "arrival", "overtake"] {
            assert_eq!(between(&run(topic), &run(""), None), None, "{topic}");
        }
        assert!(between(&run("test"), &run(""), None).is_some());
    }
}
