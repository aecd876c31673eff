//! Search by order: which preemptions to try, and how to describe those that a failure needs.
//!
//! The strategy is the basic form of partial-order sampling (Yuan, Yang and Gu, CAV 2018). Every operation gets a random
//! rank when its task reaches it, and the one with the lowest rank runs next. A task is then overtaken by `k` operations
//! in a row with probability 1/(k+1), where a uniform choice of task gives 1/2^k.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};

use super::plan::{Effect, Fired, Injection, Point, Rule};

/// How many events of the preempted task, and of those that overtake it, are searched for a conflict. The
/// conflicting operation follows the preemption closely, and the second limit bounds the time for a long trace.
const OWN_EVENTS: usize = 50;
const OTHER_EVENTS: usize = 50_000;

/// A preemption after which all other tasks go first, even preempted ones.
pub const LAST: Effect = Effect::Preempt { rank: Some(LAST_RANK) };
pub const LAST_RANK: u64 = 1_000_000;

/// Returns a seed with which both simulators let each task run until it blocks. Its upper half marks it.
pub fn calm_seed(seed: u64) -> u64 {
    0xca1a << 32 | seed & u64::from(u32::MAX)
}

/// The plan of a run. Its seed decides the ranks.
pub fn sample() -> Vec<Injection> {
    at_every_point(&Rule::default(), Effect::Preempt { rank: None })
}

/// The same, but the test's own future takes part too. On one thread, a test may rely on its place among its tasks.
pub(super) fn sample_with_test() -> Vec<Injection> {
    let mut plan = sample();
    for injection in &mut plan {
        if let Effect::PreemptTask { with_test, .. } = &mut injection.effect {
            *with_test = true;
        }
    }
    plan
}

/// Lets all other tasks go before the first one that is started at this line. A preemption would end as soon as they
/// wait for another thread.
pub fn start_last(at: String) -> Vec<Injection> {
    let rule = Rule { at: Some(at), nth: Some(1), duration_ns: 1_000_000, ..Rule::default() };
    let at_start = Rule { point: Point::Start, ..rule.clone() };
    vec![Injection { rule: at_start, effect: Effect::Delay }, Injection { rule, effect: Effect::PauseTask }]
}

/// Returns the lines at which the tasks of `trace` start, and then those at which they synchronize, from the rarest.
pub fn rare_lines(trace: &Trace) -> Vec<String> {
    let is_point = |event: &Event<'_>| event.kind() == Some(Kind::TaskBegin) || operation(*event).is_some();
    let mut counts = std::collections::BTreeMap::new();
    for (event, src) in trace.events().filter(is_point).filter_map(|event| Some((event, event.src()?))) {
        counts.entry(src).or_insert((event.kind() != Some(Kind::TaskBegin), 0_u64)).1 += 1;
    }
    let mut lines = Vec::from_iter(counts);
    lines.sort_by_key(|(_, rank)| *rank);
    lines.into_iter().map(|(line, _)| line.to_owned()).collect()
}

/// Makes the tasks take turns at this many arrivals at `line`, by a rank that grows with each.
pub(super) fn turns(line: &str, arrivals: u64) -> Vec<Injection> {
    let rule = |nth| Rule { at: Some(line.into()), nth: Some(nth), ..Rule::default() };
    (1..=arrivals).flat_map(|nth| at_every_point(&rule(nth), Effect::Preempt { rank: Some(nth) })).collect()
}

/// Copies of `rule` for a line whose kind of operation is unknown. A preemption applies to async tasks too.
pub fn at_every_point(rule: &Rule, effect: Effect) -> Vec<Injection> {
    let at = |point, effect| Injection { rule: Rule { point, ..rule.clone() }, effect };
    let mut all = Vec::from(Point::ALL.map(|(point, ..)| at(point, effect)));
    if let Effect::Preempt { rank } = effect {
        all.push(at(Point::Sync, Effect::PreemptTask { rank, with_test: false }));
    }
    all
}

/// One injection for each line at which a rule of `plan` has fired. Together they repeat the run.
pub fn by_line(plan: &[Injection], fired: &[Fired]) -> Vec<Injection> {
    let mut seen = std::collections::BTreeSet::new();
    let mut lines = Vec::new();
    for it in fired {
        let Some(mut injection) = plan.get(it.rule).cloned() else { continue };
        // The draws of a delay depend on whether its rule names a line.
        if !injection.takes_time() {
            injection.rule.at.clone_from(&it.exact.rule.at);
            injection.rule.test.clone_from(&it.exact.rule.test);
        }
        if seen.insert((it.rule, injection.rule.at.clone(), injection.rule.test.clone())) {
            lines.push(injection);
        }
    }
    lines
}

/// What an operation is called, and the field that names its object.
fn operation(event: Event<'_>) -> Option<(&'static str, &'static str)> {
    Some(match event.kind()? {
        Kind::LockAcquire => ("the critical section", "lock"),
        Kind::ChanSend | Kind::ChanSent => ("the send", "chan"),
        Kind::ChanRecv | Kind::ChanReceived => ("the receive", "chan"),
        Kind::ChanClose => ("the close", "chan"),
        Kind::CondWait => ("the wait", "cond"),
        Kind::CondNotify => ("the notification", "cond"),
        Kind::GroupAdd => ("the Add", "group"),
        Kind::GroupDone => ("the Done", "group"),
        Kind::GroupWait | Kind::GroupPass => ("the Wait", "group"),
        _ => return None,
    })
}

fn object(event: Event<'_>) -> Option<(&'static str, u64)> {
    let (_, field) = operation(event)?;
    Some((field, event.field(field)?))
}

fn words(event: Event<'_>) -> Option<String> {
    Some(format!("{} at {}", operation(event)?.0, event.src()?))
}

/// What an injection did in `trace`. For a preemption: "the close at bus.go:25 runs before the send at bus.go:42".
pub fn describe(trace: &Trace, fired: &Fired) -> String {
    let preemption = Some(trace.event(fired.event)).filter(|_| fired.exact.is_preemption());
    let described = preemption.and_then(|it| match it.field("dependency") {
        Some(true) => conflict_in_dependency(it),
        _ => overtaking(it, &fired.exact.rule).or_else(|| conflict_in_memory(it)),
    });
    described.unwrap_or_else(|| fired.exact.to_string())
}

fn runs_before(first: &str, second: &str) -> String {
    if first == second {
        format!("{first} runs before the same operation of the preempted task")
    } else {
        format!("{first} runs before {second}")
    }
}

/// The operations of a Go dependency have no events. Only a note says which one came first.
fn conflict_in_dependency(preemption: Event<'_>) -> Option<String> {
    let (src, mut notes) = (preemption.src()?, preemption.trace().events_with_field(&[Kind::Log], "preempted"));
    let early = notes.find(|it| it.id() > preemption.id() && it.field("preempted") == Some(src))?;
    let (first, second) = (early.field::<&str>("call")?, early.field::<&str>("preempted_call")?);
    Some(runs_before(&format!("`{first}` at {}", early.src()?), &format!("`{second}` at {src}")))
}

/// The Rust simulator notes which call has used the memory that a preempted one was about to use.
fn conflict_in_memory(preemption: Event<'_>) -> Option<String> {
    if let Some((other, own)) = preemption.field::<&str>("overtaken_by").zip(preemption.field::<&str>("overtaken")) {
        return Some(runs_before(other, own));
    }
    let (call, src) = (preemption.field::<&str>("call")?, preemption.src()?);
    Some(match preemption.field::<&str>("overtaken_by") {
        Some(other) => runs_before(other, &format!("`{call}` at {src}")),
        None => format!("other tasks overtake `{call}` at {src}"),
    })
}

/// Names the preempted task's next operation on an object that another task used meanwhile.
fn overtaking(preemption: Event<'_>, rule: &Rule) -> Option<String> {
    let trace = preemption.trace();
    let own = || {
        let later = std::iter::successors(trace.next_in_line(preemption.id()), |id| trace.next_in_line(*id));
        later.take(OWN_EVENTS).map(|id| trace.event(id))
    };
    // If the process ended first, there is no next event.
    let resumed = own().next().map_or(trace.len() as u32, |event| event.id().0);
    let meanwhile = (preemption.id().0..resumed).take(OTHER_EVENTS).map(|id| trace.event(EventId(id)));
    let others: Vec<_> = meanwhile.filter(|it| it.test() == preemption.test() && object(*it).is_some()).collect();
    let conflict = |event: Event<'_>| {
        let other = others.iter().rfind(|other| object(**other) == object(event))?;
        Some(runs_before(&words(*other)?, &words(event)?))
    };
    // The preempted operation may be one that is not recorded, such as an atomic one.
    let is_recorded = own().next().is_some_and(|next| operation(next).is_some());
    // In the Rust simulator, so may any call on a channel, such as `subscribe`.
    let may_be_unrecorded = rule.point == Point::Sync || preemption.field::<&str>("call").is_some();
    let previous = trace.event(EventId(preemption.id().0.saturating_sub(1)));
    let follows_unlock = previous.kind() == Some(Kind::LockRelease) && previous.src() == preemption.src();
    let is_own_operation =
        !may_be_unrecorded || follows_unlock || own().next().is_some_and(|next| next.src() == preemption.src());
    own().filter(|_| is_recorded && is_own_operation).find_map(conflict)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{plan, trace_of};

    const PREEMPTION: &str =
        r#""kind":"fault","task":2,"what":"preempt","before":"channel","rank":5,"rule":2,"nth":1,"src":"bus.go:41""#;

    fn described(events: &[&str]) -> String {
        let trace = trace_of(&[&[PREEMPTION], events].concat());
        describe(&trace, &plan::fired(&trace)[0])
    }

    #[test]
    fn a_preemption_is_described_by_the_operations_that_it_swapped() {
        let close = r#""kind":"chan.close","task":1,"chan":7,"src":"bus.go:25""#;
        let unrelated = r#""kind":"chan.close","task":1,"chan":8,"src":"bus.go:26""#;
        let send = r#""kind":"chan.sent","task":2,"chan":7,"outcome":"closed","src":"bus.go:42""#;
        assert_eq!(described(&[close, unrelated, send]), "the close at bus.go:25 runs before the send at bus.go:42");
        assert_eq!(
            described(&[unrelated, send]),
            "other tasks overtake the channel operation at bus.go:41 (arrival 1)"
        );
    }

    #[test]
    fn an_unrecorded_call_is_not_described_by_a_later_operation() {
        let preemption = format!(r#"{PREEMPTION},"call":"subscribe","overtaken_by":"`send` at bus.go:25""#);
        let send = r#""kind":"chan.sent","task":1,"chan":7,"src":"bus.go:25""#;
        let trace = trace_of(&[&preemption, send, r#""kind":"chan.recv","task":2,"chan":7,"src":"bus.go:50""#]);
        assert_eq!(
            describe(&trace, &plan::fired(&trace)[0]),
            "`send` at bus.go:25 runs before `subscribe` at bus.go:41"
        );
    }

    #[test]
    fn a_rule_for_all_lines_is_split_into_those_where_it_fired() {
        let trace = trace_of(&[PREEMPTION, PREEMPTION, &PREEMPTION.replace(":41", ":50")]);
        let lines = by_line(&sample(), &plan::fired(&trace));
        assert_eq!(Vec::from_iter(lines.iter().filter_map(|it| it.rule.at.as_deref())), ["bus.go:41", "bus.go:50"]);
    }
}
