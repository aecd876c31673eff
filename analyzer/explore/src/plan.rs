//! Rules that delay or preempt tasks, in the form that a recorder executes, and what a trace records of them.

use std::fmt;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};
use peerscope_trace::text::duration;

use super::choices::{self, Choice};
use super::network::Fault;
use super::scenario::{self, Step};

/// The environment variable that names the file of a plan.
pub const VARIABLE: &str = "PEERSCOPE_PLAN";

/// A kind of place where a task can be delayed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Point {
    /// Before acquiring a lock.
    #[default]
    Lock,
    /// After releasing a lock.
    Unlock,
    /// Before a channel operation.
    Channel,
    /// Before an operation on a condition variable, wait group or one-time initialization.
    Sync,
    /// At the start of a task.
    Start,
    /// While a request is in the network.
    Request,
    /// At the entry of an RPC handler.
    Handler,
}

impl Point {
    /// Each point with its name, and the words for what it delays.
    pub(super) const ALL: [(Point, &str, &str); 7] = [
        (Point::Lock, "lock", "the lock acquisition"),
        (Point::Unlock, "unlock", "the code after the unlock"),
        (Point::Channel, "channel", "the channel operation"),
        (Point::Sync, "sync", "the synchronization"),
        (Point::Start, "start", "the task started"),
        (Point::Request, "request", "the request sent"),
        (Point::Handler, "handler", "the handler"),
    ];

    pub(super) fn name(self) -> &'static str {
        Point::ALL[self as usize].1
    }

    pub(super) fn from_name(name: &str) -> Option<Point> {
        Point::ALL.iter().find(|it| it.1 == name).map(|it| it.0)
    }
}

/// Delays some arrivals at a point. A condition that is `None` selects all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rule {
    /// "file:line".
    pub at: Option<String>,
    /// The kind of point there.
    pub point: Point,
    /// The test.
    pub test: Option<String>,
    /// The peer's cluster.
    pub cluster: Option<String>,
    /// The peer.
    pub peer: Option<String>,
    /// The peer's incarnation.
    pub incarnation: Option<u64>,
    /// The arrival, from 1. Each incarnation of a peer counts its own, in each test.
    pub nth: Option<u64>,
    /// The probability of each arrival.
    pub per_million: Option<u64>,
    /// The most delays in one test and process.
    pub limit: Option<u64>,
    /// The length of each delay.
    pub duration_ns: u64,
}

impl Rule {
    /// "the handler at raft.go:528"
    pub(super) fn subject(&self) -> String {
        format!("{} at {}", Point::ALL[self.point as usize].2, self.at.as_deref().unwrap_or("any line"))
    }

    /// " (peer 1, arrival 3)"
    fn conditions(&self, effect: Effect) -> String {
        let conditions = [
            (effect == Effect::DelayTest).then(|| "the test's own goroutine".into()),
            self.peer.as_ref().map(|peer| format!("peer {peer}")),
            self.nth.map(|nth| format!("arrival {nth}")),
            self.per_million.map(|share| format!("{}% of arrivals", share as f64 / 1e4)),
            self.limit.map(|limit| format!("limit {limit}")),
        ];
        let conditions: Vec<_> = conditions.into_iter().flatten().collect();
        if conditions.is_empty() { String::new() } else { format!(" ({})", conditions.join(", ")) }
    }
}

/// "the handler at raft.go:528 is delayed by 700 ms (peer 1, arrival 3)"
impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Injection::from(self.clone()).fmt(f)
    }
}

/// What happens to the arrivals that a rule selects. Each effect numbers the arrivals for itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Effect {
    /// The task sleeps for the rule's duration. In Go, this leaves out a test's own goroutine.
    Delay,
    /// The same for a Go test's own goroutine.
    DelayTest,
    /// The task lets all others go first, while the simulated clock stands still.
    Preempt {
        /// Of several preempted tasks, the one with the lowest rank continues first. `None` draws it for each arrival.
        rank: Option<u64>,
    },
    /// A write to a simulated socket goes wrong. The rule's line is that at which the server listens.
    Network(Fault),
    /// Any task of a simulation sleeps, as on a busy machine. The rule's point is ignored: an arrival is a visit to any
    /// point of its line, a reading of the clock, or the end of a sleep. A duration of 0 only records the arrivals.
    Pause,
    /// The same for all tasks at once.
    Stall,
    /// A simulation makes a choice that depends on `salt`, and not on its seed. The rule's point is ignored.
    Choose {
        /// Which choices these are.
        kind: Choice,
        /// Decides them, together with the line and the number of each arrival.
        salt: u64,
    },
    /// As [`Effect::Preempt`], for a task of tokio. Its thread runs other tasks meanwhile. The rule's point is ignored: an
    /// arrival is a poll of a task that waits at the line or was spawned there, or an operation that is awaited there.
    PreemptTask {
        /// As that of [`Effect::Preempt`].
        rank: Option<u64>,
        /// Whether the test's own future and the tasks of a `LocalSet` are reordered too, and not only tasks that could
        /// run on different threads.
        with_test: bool,
    },
    /// As [`Effect::Pause`], for a spawned task of tokio.
    PauseTask,
    /// The next step of a scenario. The rule is ignored.
    Step(Step),
}

/// A rule with its effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Injection {
    /// Selects the arrivals. The duration of a preemption is 0.
    pub rule: Rule,
    /// What happens to them.
    pub effect: Effect,
}

impl Injection {
    /// Returns the same rule with another effect.
    pub fn with_effect(mut self, effect: Effect) -> Injection {
        self.effect = effect;
        self
    }

    /// Whether it changes only the order of tasks, and spends no time.
    pub fn is_preemption(&self) -> bool {
        matches!(self.effect, Effect::Preempt { .. } | Effect::PreemptTask { .. })
    }

    pub(crate) fn is_pause(&self) -> bool {
        matches!(self.effect, Effect::Pause | Effect::Stall | Effect::PauseTask)
    }

    pub fn is_choice(&self) -> bool {
        matches!(self.effect, Effect::Choose { .. })
    }

    pub fn is_step(&self) -> bool {
        matches!(self.effect, Effect::Step(_))
    }

    /// Whether the seed decides to which arrivals it applies, or their ranks.
    pub fn is_random(&self) -> bool {
        let draws_rank = matches!(self.effect, Effect::Preempt { rank: None } | Effect::PreemptTask { rank: None, .. });
        draws_rank || self.rule.per_million.is_some()
    }

    /// Whether it can make a timer expire.
    pub fn takes_time(&self) -> bool {
        !self.is_preemption() && !self.is_choice() && !self.is_census() && !self.is_step()
    }

    /// Whether it only records the arrivals at which a pause is possible.
    pub fn is_census(&self) -> bool {
        self.effect == Effect::Pause && self.rule.duration_ns == 0
    }

    /// An effect that ignores the point, at every arrival.
    pub fn everywhere(effect: Effect) -> Injection {
        Injection { rule: Rule { point: Point::Sync, ..Rule::default() }, effect }
    }
}

impl From<Rule> for Injection {
    fn from(rule: Rule) -> Injection {
        Injection { rule, effect: Effect::Delay }
    }
}

impl fmt::Display for Injection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (subject, conditions) = (self.rule.subject(), self.rule.conditions(self.effect));
        let (at, duration) = (self.rule.at.as_deref().unwrap_or("any line"), duration::format(self.rule.duration_ns));
        match self.effect {
            Effect::Step(step) => write!(f, "the step `{}` of a scenario", step.action.name()),
            Effect::Pause => write!(f, "the task at {at} pauses for {duration}{conditions}"),
            Effect::PauseTask => write!(f, "the async task at {at} pauses for {duration}{conditions}"),
            Effect::PreemptTask { .. } => write!(f, "other tasks overtake the async task at {at}{conditions}"),
            Effect::Stall => write!(f, "the whole process stalls for {duration} at {at}{conditions}"),
            Effect::Choose { kind, salt } => write!(f, "{} at {at} is drawn from {salt}{conditions}", kind.subject()),
            Effect::Delay | Effect::DelayTest => write!(f, "{subject} is delayed by {duration}{conditions}"),
            Effect::Preempt { .. } => write!(f, "other tasks overtake {subject}{conditions}"),
            Effect::Network(fault) => {
                let what = Fault::ALL[fault as usize].2;
                let duration = if fault.has_duration() { format!(" {duration}") } else { String::new() };
                write!(f, "a write to or from the server at {at} {what}{duration}{conditions}")
            }
        }
    }
}

/// As [`encode_all`], for delays alone.
pub fn encode(seed: u64, rules: &[Rule]) -> String {
    encode_all(seed, &Vec::from_iter(rules.iter().cloned().map(Injection::from)))
}

/// The file that a recorder executes: a header, then a line of tab-separated `key=value` fields for each rule.
pub fn encode_all(seed: u64, injections: &[Injection]) -> String {
    let mut text = format!("peerscope-plan 1 {seed}\n");
    for Injection { rule, effect } in injections {
        let duration_ns = if let Effect::Step(step) = effect { step.wait_ms * 1_000_000 } else { rule.duration_ns };
        text += &format!("point={}\tfor={duration_ns}", rule.point.name());
        match effect {
            Effect::Delay => {}
            Effect::Step(Step { action, who, amount, .. }) => {
                text += &format!("\teffect=step\taction={}\twho={who}\tamount={amount}", action.name());
            }
            Effect::DelayTest => text += "\teffect=delay-test",
            Effect::Preempt { rank } => text += &format!("\teffect=preempt\trank={}", rank.unwrap_or(0)),
            Effect::Network(fault) => text += &format!("\teffect={}", fault.name()),
            Effect::Pause => text += "\teffect=pause",
            Effect::PreemptTask { rank, with_test } => {
                let name = if *with_test { "preempt-any-task" } else { "preempt-task" };
                text += &format!("\teffect={name}\trank={}", rank.unwrap_or(0));
            }
            Effect::PauseTask => text += "\teffect=pause-task",
            Effect::Stall => text += "\teffect=stall",
            Effect::Choose { kind, salt } => text += &format!("\teffect=choose\tkind={}\tsalt={salt}", kind.name()),
        }
        for (key, value) in [("at", &rule.at), ("test", &rule.test), ("cluster", &rule.cluster), ("peer", &rule.peer)] {
            text.extend(value.as_ref().map(|value| format!("\t{key}={}", value.replace(['\t', '\n'], " "))));
        }
        let numbers = [("inc", rule.incarnation), ("nth", rule.nth), ("ppm", rule.per_million), ("limit", rule.limit)];
        for (key, value) in numbers {
            text.extend(value.map(|value| format!("\t{key}={value}")));
        }
        text.push('\n');
    }
    text
}

/// An injection that took effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fired {
    /// The position of its rule in the plan.
    pub rule: usize,
    /// An injection for this arrival alone.
    pub exact: Injection,
    /// Its `fault` event, or the `log` event of a choice.
    pub event: EventId,
}

/// A delay that happened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delay {
    /// The position of its rule in the plan.
    pub rule: usize,
    /// A rule for this delay alone.
    pub exact: Rule,
    /// When it began.
    pub ts: u64,
}

pub(super) fn delay_events(trace: &Trace) -> impl Iterator<Item = Event<'_>> {
    trace.events_with_field(&[Kind::Fault], "point")
}

pub(super) fn test_name(event: Event<'_>) -> Option<String> {
    event.test().map(|test| event.trace().tests().name(test).into_owned())
}

/// The injection that `event` records, unless that is a step of a scenario.
fn fired_at(event: Event<'_>) -> Option<Fired> {
    let trace = event.trace();
    let (point, effect) = match (event.field("point"), event.field("own")) {
        _ if event.kind() == Some(Kind::Log) => (Point::Sync.name(), choices::recorded(event)?),
        (Some(_), _) if event.field("async") == Some(true) => (Point::Sync.name(), Effect::PauseTask),
        (None, _) if event.field("async") == Some(true) => {
            let with_test = event.field("with_test") == Some(true);
            (Point::Sync.name(), Effect::PreemptTask { rank: event.field("rank"), with_test })
        }
        _ if event.field("what") == Some("pause") => (Point::Sync.name(), Effect::Pause),
        _ if event.field("what") == Some("stall") => (Point::Sync.name(), Effect::Stall),
        (Some(point), Some(true)) => (point, Effect::DelayTest),
        (Some(point), _) => {
            (point, event.field("network").and_then(Fault::from_name).map_or(Effect::Delay, Effect::Network))
        }
        (None, _) => (event.field("before")?, Effect::Preempt { rank: event.field("rank") }),
    };
    // The scheduler of a Rust lab, or of Rust nodes, counts the arrivals of all peers together.
    let source = trace.source(event.source());
    let owner = (source.is_go() || !source.is_lab() && source.header.meta("nodes").is_none()).then_some(event);
    let rule = Rule {
        at: Some(event.src()?.to_owned()),
        point: Point::from_name(point)?,
        test: test_name(event),
        cluster: owner.and_then(Event::cluster).map(|cluster| trace.clusters().id(cluster).to_string()),
        peer: owner.and_then(Event::peer).map(|peer| trace.peers().id(peer).to_string()),
        incarnation: owner.and_then(Event::peer).map(|_| event.incarnation()),
        nth: event.field("nth"),
        duration_ns: event.field("for").unwrap_or(0),
        ..Rule::default()
    };
    let position = usize::try_from(event.field::<u64>("rule")?).ok()?;
    Some(Fired { rule: position, exact: Injection { rule, effect }, event: event.id() })
}

/// The injections that `trace` records, in its order.
pub fn fired(trace: &Trace) -> Vec<Fired> {
    let events = trace.events_with_field(&[Kind::Fault], "rule").chain(trace.events_with_field(&[Kind::Log], "salt"));
    let mut all = Vec::from_iter(events.filter_map(fired_at).chain(scenario::fired(trace)));
    all.sort_by_key(|it| it.event);
    all
}

/// The delays that `trace` records, in its order.
pub fn delays(trace: &Trace) -> Vec<Delay> {
    let fired = delay_events(trace).filter_map(fired_at);
    let delays = fired.filter(|it| matches!(it.exact.effect, Effect::Delay | Effect::DelayTest));
    delays.map(|it| Delay { rule: it.rule, exact: it.exact.rule, ts: trace.event(it.event).ts() }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace_of;

    #[test]
    fn other_injections_are_not_delays() {
        let trace = trace_of(&[
            r#""kind":"fault","task":1,"what":"preempt","before":"lock","rank":5,"rule":0,"src":"a.go:1""#,
            r#""kind":"fault","task":1,"what":"delay","point":"lock","for":9,"rule":1,"src":"a.go:2""#,
            r#""kind":"fault","task":1,"what":"pause","point":"sync","for":9,"rule":2,"src":"a.go:3""#,
            r#""kind":"fault","task":1,"what":"delay","point":"lock","own":true,"rule":3,"src":"a.go:4""#,
        ]);
        assert_eq!(fired(&trace).len(), 4);
        assert_eq!(Vec::from_iter(delays(&trace).iter().map(|delay| delay.rule)), [1, 3]);
    }
}
