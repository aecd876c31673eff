//! The first step in comparing passing and failing runs: reduces each trace to counts of *behaviors*, per test.
//!
//! A behavior describes something that a run did, without timestamps or ids. Examples are an event at a source line, a
//! Raft role change, or two source lines that one task reached in succession.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt::{Arguments, Write};

use peerscope_detect::facts::Facts;
use peerscope_detect::finding::Severity;
use peerscope_format::print::SECTION_FIELD;
use peerscope_format::shape::Slot;
use peerscope_format::value::ValueRef;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, LineId, PeerId, TestId};
use rustc_hash::FxHashMap;

use crate::report::Report;
use crate::report::escape::clip;

/// Bounds memory when a program writes unique text into every event.
const MAX_BEHAVIORS: usize = 200_000;
const MAX_TEXT: usize = 80;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Class {
    /// An error finding, a panic or a nonzero exit status.
    Failure,
    /// An event at a source line, with its method, outcome and flags.
    Action,
    /// The circumstances of an action, or an action that depends on the schedule. These vary more between runs.
    Detail,
    /// Two consecutive source lines of one task.
    Path,
}

pub(super) struct Behavior {
    pub(super) class: Class,
    pub(super) src: Option<String>,
    pub(super) what: String,
    /// The first message of a log line.
    pub(super) message: Option<String>,
    /// The action that this refines; for a path, the preceding action.
    pub(super) parent: Option<usize>,
    /// Behaviors with one theme that occur in the same runs are probably one incident, like the two ends of a message.
    pub(super) theme: Option<String>,
    /// Whether it is the test harness that acts: outside any peer, or by stopping one.
    pub(super) is_tester: bool,
}

/// The occurrences of one behavior in one test of one run.
#[derive(Clone, Copy)]
pub(super) struct Sample {
    pub(super) run: u32,
    pub(super) count: u32,
    pub(super) event: u32,
    /// The positions of the first and last occurrence among the test's events.
    pub(super) first: u32,
    pub(super) last: u32,
}

#[derive(Default)]
pub(super) struct Test {
    /// The runs that contain it, in ascending order.
    pub(super) runs: Vec<u32>,
    /// By behavior, ordered by run.
    pub(super) samples: BTreeMap<usize, Vec<Sample>>,
}

/// The behaviors of all runs. The good runs come first.
#[derive(Default)]
pub(super) struct Corpus {
    pub(super) good_runs: usize,
    pub(super) paths: Vec<String>,
    pub(super) behaviors: Vec<Behavior>,
    pub(super) tests: BTreeMap<Option<String>, Test>,
    pub(super) notes: Vec<String>,
    by_test: bool,
    ignore_lines: bool,
    ids: FxHashMap<String, usize>,
}

impl Corpus {
    pub(super) fn new(good_runs: usize, by_test: bool, ignore_lines: bool) -> Corpus {
        Corpus { good_runs, by_test, ignore_lines, ..Corpus::default() }
    }

    pub(super) fn is_good(&self, run: u32) -> bool {
        (run as usize) < self.good_runs
    }

    pub(super) fn is_shared(&self, test: &Test) -> bool {
        test.runs.iter().any(|run| self.is_good(*run)) && !test.runs.iter().all(|run| self.is_good(*run))
    }

    pub(super) fn has_disjoint_tests(&self) -> bool {
        let mut named = self.tests.iter().filter(|(name, _)| name.is_some()).peekable();
        named.peek().is_some() && !named.any(|(_, test)| self.is_shared(test))
    }

    pub(super) fn add(&mut self, path: String, facts: &Facts<'_>, report: &Report) {
        let (trace, run) = (facts.trace(), self.paths.len() as u32);
        // Replies need not repeat the method.
        let mut methods = Vec::new();
        for rpc in facts.rpcs().all() {
            let events = rpc.replies.iter().chain(&rpc.return_).chain(rpc.used);
            methods.extend(events.filter_map(|event| Some((*event, rpc.method?))));
        }
        methods.sort();
        let mut methods = methods.into_iter().peekable();
        let mut scan = Scan { corpus: self, tests: BTreeMap::new(), key: String::new(), state: State::default() };
        scan.tests.entry(None).or_default();
        for event in trace.events() {
            scan.event(event, methods.next_if(|(id, _)| *id <= event.id()).map(|(_, method)| method));
        }
        for finding in report.findings.iter().filter(|finding| finding.severity == Severity::Error) {
            if let Some(witness) = finding.witnesses.last() {
                let event = trace.event(EventId(witness.event));
                scan.count(event, Class::Failure, None, None, format_args!("{}", finding.detector));
            }
        }
        for (test, counts) in scan.tests {
            let test = self.tests.entry(test.map(|test| trace.tests().id(test).to_string())).or_default();
            test.runs.push(run);
            for (behavior, sample) in counts.samples {
                test.samples.entry(behavior).or_default().push(sample);
            }
        }
        if self.behaviors.len() >= MAX_BEHAVIORS {
            self.notes.push(format!("{path}: only the first {MAX_BEHAVIORS} distinct behaviors were compared"));
        }
        self.paths.push(path);
    }
}

#[derive(Default)]
struct Counts {
    position: u32,
    samples: FxHashMap<usize, Sample>,
}

type Incarnation = (Option<PeerId>, u64);

#[derive(Default)]
struct State<'t> {
    roles: FxHashMap<Incarnation, &'t str>,
    /// The last value of each counter, by its name.
    counters: FxHashMap<(Incarnation, String), i128>,
    /// Each task's last source line and action.
    previous: FxHashMap<LineId, (&'t str, usize)>,
    /// Each task's last wait on a condition variable.
    cond_waits: FxHashMap<Option<LineId>, Option<&'t str>>,
}

/// One pass over a run.
struct Scan<'c, 't> {
    corpus: &'c mut Corpus,
    tests: BTreeMap<Option<TestId>, Counts>,
    key: String,
    state: State<'t>,
}

impl<'t> Scan<'_, 't> {
    fn counts(&mut self, event: Event<'_>) -> &mut Counts {
        self.tests.entry(event.test().filter(|_| self.corpus.by_test)).or_default()
    }

    fn event(&mut self, event: Event<'t>, method: Option<&str>) -> Option<()> {
        self.counts(event).position += 1;
        let kind = event.kind();
        if matches!(kind, Some(Kind::ProcessEnd | Kind::TaskEnd))
            && let Some(how) = text(event, "how")
            && (how.starts_with("panic") || how.starts_with("exit ") && how != "exit 0")
        {
            self.count(event, Class::Failure, None, None, format_args!("{}", clip(how.split(':').next()?, MAX_TEXT)));
        }
        if kind.is_some_and(is_ignored) {
            return None;
        }
        let ignore_lines = self.corpus.ignore_lines;
        let src = event.src().map(|src| src.rsplit_once(':').filter(|_| ignore_lines).map_or(src, |(file, _)| file));
        let line = src.filter(|_| !ignore_lines);
        let peer = (event.peer(), event.incarnation());
        let what = describe(event, method, line.is_some());
        if kind == Some(Kind::CondWait) {
            self.state.cond_waits.insert(event.line(), src);
        }
        let is_waiting = matches!(kind, Some(Kind::CondWait | Kind::CondWake | Kind::LockAcquire | Kind::LockRelease))
            && self.state.cond_waits.get(&event.line()) == Some(&src);
        let class = if is_waiting || kind == Some(Kind::Sleep) { Class::Detail } else { Class::Action };
        let action = self.count(event, class, src, None, format_args!("{what}"))?;
        if kind == Some(Kind::Role) {
            let role = text(event, "role")?;
            if let Some(old) = self.state.roles.insert(peer, role) {
                self.count(event, Class::Action, src, None, format_args!("role {old:.MAX_TEXT$} -> {role:.MAX_TEXT$}"));
            }
        } else if let Some(&role) = self.state.roles.get(&peer) {
            let id =
                self.count(event, Class::Detail, src, Some(action), format_args!("{what} as {role:.MAX_TEXT$}"))?;
            clip(role, MAX_TEXT).as_ref().clone_into(self.corpus.behaviors[id].theme.get_or_insert_default());
        }
        for (name, slot, value) in fields(event) {
            let is_data = matches!(slot, Slot::Extra) || name == "value";
            let change = self.change(event, name, value);
            let mut detail = |text: Arguments<'_>| self.count(event, Class::Detail, src, Some(action), text);
            match (value, change) {
                (ValueRef::I64(..0), _) if is_data => detail(format_args!("{what} {name} < 0")),
                (ValueRef::Text(word), _) if is_data && is_word(word) => detail(format_args!("{what} {name}={word}")),
                (_, Some(change)) => detail(format_args!("{what}: {name} {change}")),
                _ => None,
            };
        }
        let (previous, parent) = self.state.previous.insert(event.line()?, (line?, action))?;
        if Some(previous) != line {
            self.count(event, Class::Path, src, Some(parent), format_args!("{what} directly after {previous:.200}"));
        }
        Some(())
    }

    /// The direction in which a field that holds a counter has moved.
    fn change(&mut self, event: Event<'_>, name: &str, value: ValueRef<'_>) -> Option<&'static str> {
        let new = match value {
            ValueRef::U64(number) => i128::from(number),
            ValueRef::I64(number) => i128::from(number),
            _ => return None,
        };
        let counter = match (event.kind()?, name) {
            (Kind::Commit | Kind::Apply, "index") | (Kind::Snapshot, "last_index") => event.kind_name().to_owned(),
            (Kind::Progress, "next" | "match") => format!("{name} {}", field(event, "of")?),
            (Kind::VarWrite, "value") => format!("{} {}", event.source().0, field(event, "var")?),
            _ => return None,
        };
        let old = self.state.counters.insert(((event.peer(), event.incarnation()), counter), new)?;
        Some(match new.cmp(&old) {
            Ordering::Less => "decreases",
            Ordering::Equal => "is unchanged",
            Ordering::Greater => "increases",
        })
    }

    /// Counts one occurrence and returns the behavior's id.
    fn count(
        &mut self,
        event: Event<'_>,
        class: Class,
        src: Option<&str>,
        parent: Option<usize>,
        what: Arguments<'_>,
    ) -> Option<usize> {
        self.key.clear();
        write!(self.key, "{}\0{what}", src.unwrap_or_default()).ok()?;
        let Corpus { ids, behaviors, .. } = &mut *self.corpus;
        let id = ids.get(&self.key).copied().unwrap_or(behaviors.len());
        if id == behaviors.len() {
            if id >= MAX_BEHAVIORS && class != Class::Failure {
                return None;
            }
            let is_log_line = event.kind() == Some(Kind::Log) && src.is_some() && src == event.src();
            let message = text(event, "msg").filter(|_| is_log_line).map(|text| clip(text.trim(), MAX_TEXT).into());
            let is_tester =
                event.peer().is_none() && !event.trace().peers().is_empty() || event.kind() == Some(Kind::PeerStop);
            let (src, what) = (src.map(str::to_owned), what.to_string());
            let is_message = what.starts_with("rpc.") || what.starts_with("msg.");
            let theme = what.split_once(' ').filter(|_| is_message).map(|(_, content)| content.to_owned());
            behaviors.push(Behavior { class, theme, src, what, message, parent, is_tester });
            ids.insert(self.key.clone(), id);
        }
        let run = self.corpus.paths.len() as u32;
        let Counts { position, samples } = self.counts(event);
        let sample =
            samples.entry(id).or_insert(Sample { run, count: 0, event: event.id().0, first: *position, last: 0 });
        sample.count += 1;
        sample.last = *position;
        Some(id)
    }
}

/// Kinds that are recorded only under contention or on first use, or that repeat what another event shows.
fn is_ignored(kind: Kind) -> bool {
    use Kind::*;
    matches!(kind, LockWait | SemWait | ChanSend | ChanRecv | GroupWait | TaskJoin | TaskPoll | TaskPend | TaskWake)
        || matches!(kind, LockNew | SemNew | CondNew | GroupNew | OnceBegin | OnceEnd | OncePass)
        || matches!(kind, TaskBegin | TaskEnd | SleepEnd | SpanExit | TestBegin | TestEnd | ProcessEnd | Lost)
}

/// The event's kind and those fields that take only a few values.
fn describe(event: Event<'_>, method: Option<&str>, has_line: bool) -> String {
    let mut what = clip(event.kind_name(), MAX_TEXT).into_owned();
    if let Some(method) = method.or_else(|| text(event, "method")) {
        what.extend([" ", &clip(method, MAX_TEXT)]);
    }
    for (name, slot, value) in fields(event) {
        let is_label = match name {
            "outcome" | "role" | "how" | "what" | "purpose" | "why" => true,
            "op" => event.kind() == Some(Kind::OpCall),
            "name" => !has_line || event.kind() == Some(Kind::Invariant),
            "msg" => !has_line && event.kind() == Some(Kind::Log),
            _ => false,
        };
        match (slot, value) {
            (_, ValueRef::Bool(flag)) => what.extend([" ", name, if flag { "=true" } else { "=false" }]),
            (Slot::Own(_), ValueRef::Text(label)) if is_label && label != "ok" => {
                // Words with digits are ids, counts or times.
                for word in clip(label, MAX_TEXT).split_whitespace() {
                    what.extend([" ", if word.bytes().any(|byte| byte.is_ascii_digit()) { "#" } else { word }]);
                }
            }
            _ => {}
        }
    }
    what
}

/// The event's fields, with the entries of maps such as a log line's arguments.
fn fields(event: Event<'_>) -> impl Iterator<Item = (&str, Slot, ValueRef<'_>)> {
    const MAX_FIELDS: usize = 32;
    let all = event.record().fields().flat_map(|(name, slot, value)| {
        let entries = if let ValueRef::Map(map) = value { Some(map.iter()) } else { None };
        let entries = entries.into_iter().flatten().map(|(name, value)| (name, Slot::Extra, value));
        std::iter::once((name, slot, value)).chain(entries)
    });
    // The duration of a section differs in every run.
    all.take(MAX_FIELDS).filter(|(name, ..)| name.len() <= MAX_TEXT && *name != SECTION_FIELD)
}

fn field<'t>(event: Event<'t>, name: &str) -> Option<ValueRef<'t>> {
    event.record().fields().find(|field| field.0 == name).map(|field| field.2)
}

fn text<'t>(event: Event<'t>, name: &str) -> Option<&'t str> {
    if let ValueRef::Text(text) = field(event, name)? { Some(text) } else { None }
}

/// Whether the text looks like the name of a state or an error.
fn is_word(text: &str) -> bool {
    (2..=24).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphabetic() || b"_-".contains(&byte))
}
