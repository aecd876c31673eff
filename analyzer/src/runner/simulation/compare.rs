//! Finds the first event at which two simulated runs differ.

use std::borrow::Cow;
use std::hash::{Hash, Hasher};
use std::path::PathBuf;
use std::slice;
use std::sync::LazyLock;

use peerscope_format::value::{FromValue, Id, ValueRef};
use regex::Regex;
use rustc_hash::{FxHashMap, FxHashSet, FxHasher};

use crate::facts::Facts;
use crate::model::{Event, Trace};
use crate::report::duration;
use crate::runner::processes::{Process, process_of};
use crate::vocabulary::Kind;
use crate::{read, words};

/// The topic of a line that a Rust logger has printed. Its text can have a process ID or a temporary name.
pub(crate) const PRINTED_TOPIC: &str = "printed";

/// The fields with the number of a task or object, which depends on the tests that ran before.
const IDS: [&str; 13] =
    ["child", "lock", "chan", "cond", "group", "once", "timer", "rpc", "msg", "select", "op", "client", "var"];

/// Rust's simulator gives each event its own nanosecond, so a note that only one run has shifts the events after it.
const TOLERANCE_NS: u64 = 100;

/// Describes the first difference between the traces of two runs, in the test with this ID or else anywhere.
pub(crate) fn difference(first: &[PathBuf], second: &[PathBuf], test: Option<&str>) -> Option<String> {
    let (mut first, mut second) = (traces(first, test), traces(second, test));
    loop {
        match (first.next(), second.next()) {
            (Some(first), Some(second)) => match between(&first, &second, test) {
                None => {}
                difference => return difference,
            },
            (None, None) => return None,
            _ => return Some("they recorded different processes".into()),
        }
    }
}

/// The readable traces that have `test`, in an order that is the same in each run.
fn traces<'f>(files: &'f [PathBuf], test: Option<&'f str>) -> impl Iterator<Item = Trace> + 'f {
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

fn between(first: &Trace, second: &Trace, test: Option<&str>) -> Option<String> {
    let tolerance_ns = if first.sources().iter().any(|source| source.is_go()) { 0 } else { TOLERANCE_NS };
    let (mut ones, mut others) = (steps(first, test), steps(second, test));
    loop {
        let (one, other) = (ones.next(), others.next());
        match (&one, &other) {
            (Some(one), Some(other)) if one.key == other.key && one.at_ns.abs_diff(other.at_ns) <= tolerance_ns => {}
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

struct Step<'t> {
    event: Event<'t>,
    /// Since the start of the test.
    at_ns: u64,
    /// A hash that is equal for the same event of two runs.
    key: u64,
}

impl Step<'_> {
    fn words(&self) -> String {
        let (trace, id) = (self.event.trace(), self.event.id());
        let (author, text) = (words::names::author(trace, id), words::event_text(&Facts::new(trace, &[]), id));
        let src = self.event.src().map(|src| format!(" at {src}")).unwrap_or_default();
        format!("has \"{author}: {text}\"{src} (#{}, after {})", id.0, duration::format(self.at_ns))
    }
}

/// The events to compare. A test's goroutines can outlive it, so it counts only until its end.
fn steps<'t>(trace: &'t Trace, test: Option<&str>) -> impl Iterator<Item = Step<'t>> + use<'t> {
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
    let mut numbers = FxHashMap::default();
    events.filter(move |event| !is_first_use(event) && !is_note(event)).map(move |event| {
        let at_ns = event.ts().saturating_sub(begin.map_or(0, Event::ts));
        Step { event, at_ns, key: key(event, &mut numbers) }
    })
}

/// `numbers` renumbers tasks and objects in the order of their appearance.
fn key<'t>(event: Event<'t>, numbers: &mut FxHashMap<(&'t str, Id<'t>), usize>) -> u64 {
    let (trace, mut key) = (event.trace(), FxHasher::default());
    let mut number = |sort, id| {
        let next = numbers.len();
        *numbers.entry((sort, id)).or_insert(next)
    };
    let task = event.task().map(|task| number("child", trace.tasks().id(task)));
    let peer = event.peer().map(|peer| trace.peers().id(peer));
    (event.kind_name(), event.src(), task, peer, event.term()).hash(&mut key);
    // Messages can hold anything, such as the name of a temporary file. A global object's `seq` spans all tests.
    let fields = event.record().fields().filter(|_| !matches!(event.kind(), None | Some(Kind::Log | Kind::TaskEnd)));
    // Only a rule for one line records the callers of a preemption.
    // A Unix socket usually has a temporary name.
    let is_compared = |name: &str| !matches!(name, "seq" | "why" | "rule" | "caller" | "overtaken_caller" | "listener");
    for (name, _, value) in fields.filter(|(name, ..)| is_compared(name)) {
        name.hash(&mut key);
        match (IDS.contains(&name).then(|| Id::from_value(value)).flatten(), value) {
            // Rust's objects are known by their address. Which address is used again depends on the size of the schedule.
            (Some(_), _)
                if matches!(name, "lock" | "cond" | "chan" | "var") && !trace.source(event.source()).is_go() => {}
            (Some(id), _) => number(name, id).hash(&mut key),
            (None, ValueRef::U64(count)) => count.hash(&mut key),
            (None, ValueRef::Text(text)) => without_pointers(text).hash(&mut key),
            (None, other) => without_pointers(&other.to_string()).hash(&mut key),
        }
    }
    key.finish()
}

fn without_pointers(text: &str) -> Cow<'_, str> {
    static POINTER: LazyLock<Regex> = LazyLock::new(|| Regex::new("0x[0-9a-f]{6,}").expect("a valid pattern"));
    if text.contains("0x") { POINTER.replace_all(text, "0x") } else { text.into() }
}

#[cfg(test)]
mod tests {
    use super::between;
    use crate::testing::trace_from_jsonl;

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
