//! The `channel-misuse` detector: reports a channel that is closed while other tasks still depend on it.
//!
//! In Go, closing is an explicit operation, and a later send or a second close panics. In Rust, a channel closes when
//! one side is dropped, and the other side gets an error, which most programs rightly treat as the end of the work. A
//! failed operation is therefore reported only if the task then panics.
//!
//! A race between a send and a close is reported only for an explicit close. If dropping the last sender closes the
//! channel, all sends came before.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{ChannelId, Event, EventId, SourceId, TaskId, Trace};
use peerscope_trace::order::Past;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::Words;
use crate::detect::chains::{finish, shows_all_of};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::facts::Facts;
use crate::facts::trace::panics::{Panic, goes_on, survivors};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "channel-misuse",
    summary: "a channel is closed while other tasks still send or receive on it",
    explain: Explain {
        what_it_is: "\
A task panicked after sending or receiving on a closed channel (in Rust, by unwrapping the error), a channel was \
closed twice, or a close races with another task's last send.",
        why_it_matters: "\
The outcome depends on timing, so the panic is intermittent and usually occurs during shutdown. The task's work is \
lost and its locks are poisoned.",
        example: "  task 1: for job in jobs { sender.send(job).unwrap() }
  task 2: receives until it has what it wants, and drops the receiver
  task 1: panics: SendError",
        how_to_fix: "\
Close a channel from the sending side, after all senders have finished. A receiver that wants to stop should signal \
that separately or drain the channel. Treat a closed channel as the end of the work: `while let Ok(job) = \
receiver.recv()`, `if sender.send(reply).is_err() { return }`.",
        trace: include_str!("examples/channel_misuse.txt"),
    },
    needs: &[Need::Order],
    judges_by: &[Kind::ChanSend, Kind::ChanSent, Kind::ChanReceived, Kind::ChanClose, Kind::TaskEnd],
    thresholds: &[],
    idle: |facts| {
        let kinds = [Kind::ChanSend, Kind::ChanSent, Kind::ChanRecv, Kind::ChanReceived];
        (!gaps::written(facts, &kinds)).then_some("no channel is used")
    },
    run,
};

const MANY_SENDERS: usize = 1024;

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let closes = Closes::of(facts.trace());
    let panics = if closes.by_channel.is_empty() { &[] } else { facts.panics() };
    let survivors = survivors(facts, panics);
    // For each task: the key event of its first panic.
    let first_panics: FxHashMap<TaskId, EventId> =
        panics.iter().rev().map(|panic| (panic.task, panic.key_event())).collect();
    let refused = panics.iter().zip(survivors).filter_map(|(panic, survivor)| {
        let refusal = refusal(facts.trace(), &closes, panic)?;
        Some(refused(facts, &first_panics, panic, &refusal, survivor.is_some()))
    });
    let mut findings: Vec<Finding> = refused.collect();
    findings.extend(closes.twice(facts));
    findings.extend(races(facts, &closes));
    Outcome::new(findings, missing_parts(facts))
}

/// By channel: the events that closed it.
struct Closes {
    by_channel: FxHashMap<ChannelId, Vec<EventId>>,
    /// Channels closed explicitly, not by dropping their last end.
    explicit_closes: FxHashMap<ChannelId, EventId>,
}

fn channel(event: Event<'_>) -> Option<ChannelId> {
    let id = match event.body() {
        Body::ChanNew(body) => body.chan,
        Body::ChanSend(body) => body.chan,
        Body::ChanSent(body) => body.chan,
        Body::ChanReceived(body) => body.chan,
        Body::ChanClose(body) => body.chan,
        _ => None,
    };
    event.trace().tables().channels.get(event.source(), id?)
}

impl Closes {
    fn of(trace: &Trace) -> Closes {
        let mut by_channel: FxHashMap<ChannelId, Vec<EventId>> = FxHashMap::default();
        for event in trace.events_of(&[Kind::ChanClose]) {
            channel(event).into_iter().for_each(|channel| by_channel.entry(channel).or_default().push(event.id()));
        }
        let mut made: FxHashMap<ChannelId, &str> = FxHashMap::default();
        if !by_channel.is_empty() {
            let news = trace.events_of(&[Kind::ChanNew]);
            made.extend(news.filter_map(|new| Some((channel(new)?, new.src()?))));
        }
        // The line of a drop is unknown, so a close by drop carries the line that created the channel.
        let is_explicit = |channel: &ChannelId, close: EventId| {
            let src = trace.event(close).src();
            src.is_none() || made.get(channel).copied() != src
        };
        let explicit_closes = by_channel.iter().map(|(channel, closes)| (*channel, closes[0]));
        let explicit_closes = explicit_closes.filter(|(channel, close)| is_explicit(channel, *close)).collect();
        Closes { by_channel, explicit_closes }
    }

    /// Reports the channels that were explicitly closed twice.
    fn twice(&self, facts: &Facts<'_>) -> Vec<Finding> {
        let words = Words(facts.trace());
        let name = |channel: ChannelId| facts.trace().shown_name(channel);
        let mut twice: Vec<_> =
            self.explicit_closes.keys().map(|channel| (*channel, &self.by_channel[channel])).collect();
        twice.sort();
        let found = twice.into_iter().filter_map(|(channel, closes)| {
            let [first, second, ..] = closes[..] else { return None };
            // If the task continues after the second close, closing twice is allowed for this channel.
            if goes_on(facts.trace(), second) {
                return None;
            }
            let (one, other) = (words.author(first), words.author(second));
            let title = format!("{other} closes channel `{}`, which {one} had already closed", name(channel));
            let mut finding = Finding::new(Class::Happened, Nature::Violation, second, title, "");
            finding.witness(first, format!("{one} closes channel `{}`", name(channel)));
            finding.witness(second, format!("{other} closes it again"));
            finish(facts, &mut finding);
            Some(finding)
        });
        found.collect()
    }
}

/// The operation that found a channel closed, just before its task panicked.
struct Refusal {
    event: EventId,
    channel: ChannelId,
    close: Option<EventId>,
    sends: bool,
}

fn refusal(trace: &Trace, closes: &Closes, panic: &Panic<'_>) -> Option<Refusal> {
    let event = trace.event(trace.previous_step(panic.key_event())?);
    let channel = channel(event)?;
    let close = closes.by_channel.get(&channel).and_then(|closes| closes.first()).copied();
    let sends = match event.body() {
        Body::ChanSent(body) if body.outcome == Some("closed") => true,
        // In Go, a send on a closed channel panics without returning.
        Body::ChanSend(_) if close.is_some() => true,
        Body::ChanReceived(body) if body.outcome == Some("closed") && is_about_result(event, panic) => false,
        _ => return None,
    };
    Some(Refusal { event: event.id(), channel, close, sends })
}

/// Whether a panic can be about the result of `receive`. Waiting for a close is a usual signal, and any code may follow.
fn is_about_result(receive: Event<'_>, panic: &Panic<'_>) -> bool {
    const MAX_LINES: u32 = 5;
    let places = [receive, receive.trace().event(panic.key_event())].map(|event| {
        let (file, line) = event.src()?.rsplit_once(':')?;
        Some((file, line.parse::<u32>().ok()?))
    });
    let is_near = match places {
        [Some((file, line)), Some((other, later))] => file == other && line.abs_diff(later) <= MAX_LINES,
        _ => true,
    };
    // Go's runtime says this of a send or a close, and never of a receive.
    is_near && !panic.message.contains("closed channel")
}

fn refused(
    facts: &Facts<'_>,
    first_panics: &FxHashMap<TaskId, EventId>,
    panic: &Panic<'_>,
    refusal: &Refusal,
    survived: bool,
) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let name = trace.shown_name(refusal.channel);
    let who = words.author(refusal.event);
    let by = refusal.close.map_or_else(|| "was closed".into(), |close| format!("{} had closed", words.author(close)));
    let title = if refusal.sends {
        format!("{who} panicked after it sent on channel `{name}`, which {by}")
    } else {
        format!("{who} panicked after it waited for a value on channel `{name}`, which {by}")
    };
    // As in `task-panicked`, a panic that another task survived may be intended.
    let class = if survived { Class::Suspected } else { Class::Happened };
    let mut finding = Finding::new(class, Nature::Violation, refusal.event, title, "");
    if let Some(close) = refusal.close {
        finding.witness(close, format!("{} closes channel `{name}`", words.author(close)));
        // A panicking task drops its channel ends, so its panic may have caused the close.
        let closer = trace
            .event(close)
            .task()
            .filter(|closer| first_panics.get(closer).is_some_and(|key_event| *key_event < close));
        finding.affected_by = closer.map(|closer| (Object::Task(closer), close)).into_iter().collect();
    }
    finding.witness(refusal.event, format!("{who} finds channel `{name}` closed"));
    finding.witness(panic.key_event(), format!("{who} panics"));
    finish(facts, &mut finding);
    finding.affects = vec![Object::Panic(panic.key_event())];
    finding
}

/// Reports successful sends that are not ordered before the close.
fn races(facts: &Facts<'_>, closes: &Closes) -> Vec<Finding> {
    let trace = facts.trace();
    if closes.explicit_closes.is_empty() {
        return Vec::new();
    }
    // If a sender gets a "closed" error and continues, the channel may be closed at any time.
    let refused = trace.events_with_field(&[Kind::ChanSent], "outcome").filter(|event| {
        matches!(event.body(), Body::ChanSent(body) if body.outcome == Some("closed")) && goes_on(trace, event.id())
    });
    let tolerant: FxHashSet<SourceId> = refused.map(Event::source).collect();
    let mut last: FxHashMap<(ChannelId, TaskId), EventId> = FxHashMap::default();
    for event in trace.events_of(&[Kind::ChanSend, Kind::ChanSent]) {
        let is_ok =
            !matches!(event.body(), Body::ChanSent(body) if body.outcome.is_some_and(|outcome| outcome != "ok"));
        if let (Some(channel), Some(task), true) = (channel(event), event.task(), is_ok) {
            last.insert((channel, task), event.id());
        }
    }
    let mut last: Vec<_> = last.into_iter().collect();
    last.sort();
    let first_race = |senders: &[((ChannelId, TaskId), EventId)]| {
        let close = *closes.explicit_closes.get(&senders[0].0.0)?;
        // Among so many tasks, a single query can take as long as this pass over the trace.
        let past = (senders.len() >= MANY_SENDERS).then(|| Past::new(trace, close));
        let precedes_close = |event: &EventId| match &past {
            Some(past) => past.contains(trace, *event),
            None => facts.order().before(*event, close),
        };
        let is_race = |task: TaskId, send: EventId| {
            // The trace orders a receive after the sender's previous event. Without such an event, the order is unknown.
            trace.previous_step(send).is_some_and(|known| ![known, send].iter().any(precedes_close))
                && trace.event(close).task() != Some(task)
                && !facts.order().before(close, send)
                && !tolerant.contains(&trace.event(send).source())
                && !facts.losses().may_hide(trace.event(send.min(close)), send.max(close))
        };
        let ((channel, _), send) = senders.iter().find(|((_, task), send)| is_race(*task, *send))?;
        Some(race(facts, *channel, *send, close))
    };
    last.chunk_by(|((one, _), _), ((other, _), _)| one == other).filter_map(first_race).collect()
}

fn race(facts: &Facts<'_>, channel: ChannelId, send: EventId, close: EventId) -> Finding {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let name = trace.shown_name(channel);
    let (sender, closer) = (words.author(send), words.author(close));
    // Only a trace of all tasks can rule out other synchronization.
    let is_whole = shows_all_of(facts, trace.event(close).source());
    let class = if is_whole { Class::Predicted } else { Class::Suspected };
    let but = if is_whole { "" } else { ", as far as the trace shows" };
    let title = format!("{closer} closes channel `{name}`, and nothing prevents {sender} from sending afterwards{but}");
    let mut finding = Finding::new(class, Nature::Violation, send.max(close), title, "");
    finding.witness(send, format!("{sender} sends on channel `{name}`"));
    finding.witness(close, format!("{closer} closes channel `{name}`"));
    finish(facts, &mut finding);
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END_IN_TASK, check_ended_in_task};
    use crate::testing::verdict::check;

    /// Task 2 drops the receiver. Task 1 gets a "closed" error from its send, and then runs `then`.
    fn refused(then: &str, verdict: &str) {
        check_ended_in_task(&format!(
            r#"
            {{"ts":1,"task":1,"kind":"chan.new","chan":"jobs","src":"main.rs:1"}}
            {{"ts":2,"task":2,"kind":"chan.close","chan":"jobs","src":"main.rs:1"}}
            {{"ts":3,"task":1,"kind":"chan.sent","chan":"jobs","outcome":"closed","src":"main.rs:3"}}
            {then}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_panic_after_a_failed_send_is_reported() {
        refused(
            r#"{"ts":4,"task":1,"kind":"log","topic":"panic","msg":"panicked","src":"main.rs:3"}
               {"ts":5,"task":1,"kind":"task.end","how":"panic: SendError"}"#,
            "error channel-misuse: task 1 panicked after it sent on channel `jobs`, which task 2 had closed
               main.rs:1 task 2 closes channel `jobs`
               main.rs:3 task 1 finds channel `jobs` closed
               main.rs:3 task 1 panics
             error task-panicked: task 1 panicked: SendError
               main.rs:3 task 1 panics: SendError
               because of channel-misuse",
        );
    }

    #[test]
    fn a_closed_channel_may_be_the_end_of_the_work() {
        refused(r#"{"ts":5,"task":1,"kind":"task.end","how":"ok"}"#, "clean channel-misuse");
    }

    #[test]
    fn a_panic_is_not_blamed_on_a_close_that_only_released_its_task() {
        for (src, message) in [("a.go:4", "close of closed channel"), ("a.go:40", "nil map"), ("b.go:3", "nil map")] {
            check_ended_in_task(&format!(
                r#"
                {{"ts":1,"task":2,"kind":"chan.close","chan":"start","src":"a.go:9"}}
                {{"ts":2,"task":1,"kind":"chan.received","chan":"start","outcome":"closed","src":"a.go:3"}}
                {{"ts":3,"task":1,"kind":"log","topic":"panic","msg":"{message}","src":"{src}"}}
                {{"ts":4,"task":1,"kind":"task.end","how":"panic: {message}"}}

                error task-panicked: task 1 panicked: {message}
                  {src} task 1 panics: {message}
                "#
            ));
        }
    }

    #[test]
    fn a_panicking_task_closes_its_channel_ends() {
        check_ended_in_task(
            r#"
            {"ts":1,"task":2,"kind":"task.begin"}
            {"ts":2,"task":2,"kind":"log","topic":"panic","msg":"panicked","src":"main.rs:9"}
            {"ts":3,"task":2,"kind":"chan.close","chan":"answers"}
            {"ts":4,"task":2,"kind":"task.end","how":"panic: no entry 7"}
            {"ts":5,"task":1,"kind":"chan.received","chan":"answers","outcome":"closed","src":"main.rs:3"}
            {"ts":6,"task":1,"kind":"task.end","how":"panic: RecvError"}

            error channel-misuse: task 1 panicked after it waited for a value on channel `answers`, which task 2 had closed
              chan.close task 2 closes channel `answers`
              main.rs:3 task 1 finds channel `answers` closed
              task.end task 1 panics
              because of task-panicked
            "#,
        );
    }

    /// A Go trace in which task 1 sends and task 2 closes. The events in `order` synchronize them.
    fn closes(tasks: &str, order: &str, verdict: &str) {
        check_ended_in_task(&format!(
            r#"
            {{"peerscope":1,"unit":"ns","meta":{{{tasks}}}}}
            {{"ts":1,"task":2,"kind":"chan.new","chan":"c","capacity":9,"src":"main.go:1"}}
            {{"ts":2,"task":2,"kind":"group.add","group":"wg","n":1}}
            {{"ts":3,"task":1,"kind":"task.begin"}}
            {{"ts":4,"task":1,"kind":"chan.sent","chan":"c","seq":1,"src":"main.go:5"}}
            {order}
            {{"ts":9,"task":2,"kind":"chan.close","chan":"c","src":"main.go:8"}}

            {verdict}
            "#
        ));
    }

    #[test]
    fn a_close_that_is_not_ordered_after_the_last_send() {
        closes(
            r#""tasks":"all""#,
            "",
            "warning channel-misuse: task 2 closes channel `c`, and nothing prevents task 1 from sending afterwards
               main.go:5 task 1 sends on channel `c`
               main.go:8 task 2 closes channel `c`",
        );
        closes(
            "",
            "",
            "info channel-misuse: task 2 closes channel `c`, and nothing prevents task 1 from sending afterwards, as far as the trace shows
               main.go:5 task 1 sends on channel `c`
               main.go:8 task 2 closes channel `c`",
        );
    }

    #[test]
    fn closing_after_waiting_for_all_senders_is_fine() {
        let done = r#"
            {"ts":5,"task":1,"kind":"group.done","group":"wg","n":1,"now":0}
            {"ts":6,"task":2,"kind":"group.pass","group":"wg"}"#;
        closes(r#""tasks":"all""#, done, "clean channel-misuse");
        let received = r#"{"ts":5,"task":2,"kind":"chan.received","chan":"c","seq":1}"#;
        closes(r#""tasks":"all""#, received, "clean channel-misuse");
    }

    #[test]
    fn a_channel_is_closed_once() {
        let other = r#"{"ts":8,"task":3,"kind":"chan.close","chan":"c","src":"main.go:7"}
            {"ts":8,"task":1,"kind":"group.done","group":"wg","n":1,"now":0}
            {"ts":8,"task":3,"kind":"group.pass","group":"wg"}
            {"ts":8,"task":2,"kind":"group.pass","group":"wg"}"#;
        check_ended_in_task(&format!(
            r#"
            {other}
            {{"ts":9,"task":2,"kind":"chan.close","chan":"c","src":"main.go:8"}}

            error channel-misuse: task 2 closes channel `c`, which task 3 had already closed
              main.go:7 task 3 closes channel `c`
              main.go:8 task 2 closes it again
            "#
        ));
    }

    #[test]
    fn a_truncated_trace_is_a_gap() {
        check(
            r#"
            {"ts":1,"task":1,"kind":"chan.sent","chan":"c","seq":1}

            gap channel-misuse: the trace is truncated; later events are unknown
            "#,
        );
        check(&format!("{END_IN_TASK}\nidle channel-misuse: no channel is used"));
    }

    #[test]
    fn a_task_without_earlier_events_has_no_known_order() {
        // The value was received before the close, which only what task 1 did before the send could show.
        check_ended_in_task(
            r#"
            {"ts":2,"task":1,"kind":"chan.sent","chan":"c","seq":1}
            {"ts":3,"task":2,"kind":"chan.received","chan":"c","seq":1}
            {"ts":4,"task":2,"kind":"chan.close","chan":"c"}

            clean channel-misuse
            "#,
        );
    }

    #[test]
    fn channels_may_close_at_any_time_if_no_task_panics() {
        let reported = r#"{"ts":5,"task":3,"kind":"chan.sent","chan":"d","outcome":"closed"}
            {"ts":6,"task":3,"kind":"log","msg":"nobody wants more"}"#;
        closes(r#""tasks":"all""#, reported, "clean channel-misuse");
        // The channel is closed twice, and the second close does not panic.
        let again = r#"{"ts":8,"task":2,"kind":"chan.close","chan":"d"}
            {"ts":8,"task":2,"kind":"chan.close","chan":"d"}
            {"ts":8,"task":1,"kind":"group.done","group":"wg","n":1,"now":0}
            {"ts":8,"task":2,"kind":"group.pass","group":"wg"}"#;
        closes("", again, "clean channel-misuse");
    }
}
