//! The `channel-without-partner` detector: reports a task that is blocked on a channel whose other end no task uses.
//!
//! Either no other task ever used that end, or all that did have ended. The finding is unconfirmed if a task that can
//! still run might own the other end.

use std::collections::BTreeSet;

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{ChannelId, EventId, TaskId};
use rustc_hash::{FxHashMap, FxHashSet};

use crate::describe::{Words, creates_channel};
use crate::detect::chains::{self, class_if_hung, finish, kept_from_others, missed, shows_all};
use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::{self, missing_parts};
use crate::detect::shared_advice;
use crate::facts::{Blocker, Cancelled, Facts, Root, Wait, WaitOn};
use crate::finding::{Class, Finding, Nature, Object, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "channel-without-partner",
    summary: "a task waits on a channel whose other end no task uses",
    explain: Explain {
        what_it_is: "\
A send on a full or unbuffered channel needs a receiver, and a receive on an empty one needs a sender. Here no other \
task has used the other end, or all that did have ended. It is an error if no task can run and nothing outside the \
trace can wake one, or if the task created the channel and never passed the receiver on. Otherwise another task may \
still own the other end, and the finding is unconfirmed. A caller also loses its partner if its request was \
received in a `select!` branch that is cancelled before it replies.",
        why_it_matters: "\
The task is blocked forever. A runtime's global deadlock detector misses this as long as any other task is running.",
        example: "  let (send, receive) = mpsc::sync_channel(0);
  send.send(1);         // waits for a receiver
  receive.recv();       // never reached",
        how_to_fix: "\
Common causes: the task for the other end is spawned too late, or returns early on an error or a timeout; the channel \
is not closed after the last send (in Rust, a sender is still alive); a result that may never be received has no \
buffer; a Go channel is nil; a context is canceled only by a `defer` that runs after the wait. If something outside \
the trace ends the wait, mark the channel as external or the task as a daemon.",
        trace: include_str!("examples/channel_without_partner.txt"),
    },
    needs: &[Need::WaitGraph, Need::Holds],
    judges_by: &[Kind::ChanSend, Kind::ChanSent, Kind::ChanRecv, Kind::ChanReceived, Kind::TaskEnd],
    thresholds: &[],
    idle: |facts| {
        let kinds = [Kind::ChanSend, Kind::ChanSent, Kind::ChanRecv, Kind::ChanReceived];
        (!gaps::written(facts, &kinds)).then_some("no channel is used")
    },
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    // A daemon may wait for work as long as the process lives.
    let on_channel = |wait: &Wait| {
        matches!(wait.on, WaitOn::Channel { .. })
            && !facts.trace().lifetime(wait.task).daemon
            && facts.sockets().of(wait.on).is_none()
    };
    let causes = facts.wait_graph().causes();
    let in_cycles = causes.knots.iter().filter(|knot| knot.len() > 1).flatten();
    let explained: FxHashSet<TaskId> = in_cycles
        .chain(causes.unpolled.iter().map(|of| &of.future))
        .chain(causes.cancelled.iter().map(|of| &of.caller))
        .chain(causes.missed.iter().map(|(wait, _)| wait))
        .map(|wait| wait.task)
        .collect();
    let is_ours = |wait: &Wait| !explained.contains(&wait.task) && !chains::is_idle(facts, wait.task);
    let waits: Vec<Wait> = facts.waits().unfinished().filter(on_channel).filter(is_ours).collect();
    let users = if waits.is_empty() { Users::default() } else { Users::of(facts, &waits) };
    let kept = kept_from_others(facts);
    // A select is reported by one case. A context is only its way out, so another channel without a partner says more.
    let mut other_cases: FxHashMap<TaskId, &Wait> = FxHashMap::default();
    other_cases.extend(waits.iter().rev().filter(|wait| !is_context(facts, wait)).map(|wait| (wait.task, wait)));
    let is_first = |wait: &&Wait| facts.wait_graph().of(wait.task).is_some_and(|stuck| stuck.wait.begin == wait.begin);
    let findings = waits.iter().filter(is_first).filter_map(|first| {
        let other = other_cases.get(&first.task).copied().filter(|_| is_context(facts, first));
        let (wait, (finding, had_partners)) =
            other.into_iter().chain([first]).find_map(|wait| Some((wait, evaluate(facts, &users, wait)?)))?;
        let affected_by =
            if had_partners { Vec::from_iter(chains::culprit(facts, wait)) } else { missed(facts, &kept, wait) };
        Some(Finding { affected_by, ..finding })
    });
    let cancelled = causes.cancelled.iter().map(|request| report_cancelled(facts, request));
    Outcome::new(findings.chain(cancelled).collect(), missing_parts(facts))
}

/// Whether `wait` is for the end of a Go context.
fn is_context(facts: &Facts<'_>, wait: &Wait) -> bool {
    let trace = facts.trace();
    matches!(wait.on, WaitOn::Channel { channel, .. } if trace.tables().channels.name(channel).ends_with(".Done()"))
        && shared_advice::is_go(facts, wait.begin)
}

fn report_cancelled(facts: &Facts<'_>, request: &Cancelled) -> Finding {
    let Cancelled { caller, sent, received, handling, .. } = request;
    let words = Words(facts.trace());
    let title = format!("{} forever: {}", words.waiting(facts, caller), chains::cancellation(facts, request));
    let fix = "let `select!` race only the receive, and handle the request in the branch's body or in a spawned task";
    let mut finding = Finding::new(Class::Happened, Nature::Violation, *received, title, fix);
    finding.witness(*sent, format!("{} sends the request", words.author(*sent)));
    finding.witness(caller.begin, words.waiting(facts, caller));
    finding.witness(*received, format!("{} receives the request", words.author(*received)));
    if let Some(end) = handling.end {
        finding.witness(
            end,
            format!("another branch completes, and {} drops the request's future here", words.author(end)),
        );
    }
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(caller.task)];
    finding
}

/// The tasks that used each channel on which a task is blocked.
#[derive(Default)]
struct Users {
    /// By channel and whether it is the end that sends.
    ends: FxHashMap<(ChannelId, bool), BTreeSet<TaskId>>,
    /// The same: how many of them have not ended, and the last end of the others.
    lives: FxHashMap<(ChannelId, bool), (usize, Option<EventId>)>,
    made: FxHashMap<ChannelId, EventId>,
    /// The waits that keep another task from being polled. That task may own the other end, and is reported together
    /// with what blocks it.
    keeping: FxHashSet<EventId>,
}

impl Users {
    fn of(facts: &Facts<'_>, waits: &[Wait]) -> Users {
        let trace = facts.trace();
        let mut users = Users::default();
        let blockers = facts.wait_graph().stuck().iter().flat_map(|stuck| &stuck.blockers);
        users.keeping =
            blockers.filter_map(|of| if let Blocker::Poller { wait, .. } = of { Some(*wait) } else { None }).collect();
        for wait in waits {
            if let WaitOn::Channel { channel, .. } = wait.on {
                users.ends.extend([true, false].map(|sends| ((channel, sends), BTreeSet::new())));
            }
        }
        let kinds = [Kind::ChanSend, Kind::ChanSent, Kind::ChanRecv, Kind::ChanReceived, Kind::ChanNew];
        for event in trace.events_of(&kinds) {
            let sends = matches!(event.kind(), Some(Kind::ChanSend | Kind::ChanSent));
            let id = match event.body() {
                Body::ChanNew(body) => body.chan,
                Body::ChanSend(body) => body.chan,
                Body::ChanSent(body) => body.chan,
                Body::ChanRecv(body) => body.chan,
                Body::ChanReceived(body) => body.chan,
                _ => None,
            };
            let Some(channel) = id.and_then(|id| trace.tables().channels.get(event.source(), id)) else { continue };
            if event.kind() == Some(Kind::ChanNew) {
                users.made.entry(channel).or_insert(event.id());
            } else if let Some(known) = users.ends.get_mut(&(channel, sends)) {
                // Who has no task may be anybody.
                known.extend(event.task());
            }
        }
        let lives = |users: &BTreeSet<TaskId>| {
            let ends = users.iter().map(|user| trace.lifetime(*user).end);
            (ends.clone().filter(Option::is_none).count(), ends.max().flatten())
        };
        users.lives = users.ends.iter().map(|(end, users)| (*end, lives(users))).collect();
        users
    }

    /// The tasks other than `task` that used this end.
    fn others(&self, channel: ChannelId, sends: bool, task: TaskId) -> Partners {
        let Some(users) = self.ends.get(&(channel, sends)) else { return Partners::default() };
        let (living, last_end) = self.lives[&(channel, sends)];
        let is_own = usize::from(users.contains(&task));
        let first = users.iter().copied().filter(|other| *other != task).take(NAMED).collect();
        Partners { first, count: users.len() - is_own, living: living.saturating_sub(is_own), last_end }
    }
}

/// How many tasks are kept by name, which is more than a title lists.
const NAMED: usize = 9;

/// Those who used one end of a channel.
#[derive(Default)]
struct Partners {
    first: Vec<TaskId>,
    count: usize,
    /// How many have not ended.
    living: usize,
    /// When the last of the others did.
    last_end: Option<EventId>,
}

/// The finding, and whether there was a partner once.
fn evaluate(facts: &Facts<'_>, users: &Users, wait: &Wait) -> Option<(Finding, bool)> {
    let WaitOn::Channel { channel, sends } = wait.on else { return None };
    let trace = facts.trace();
    let words = Words(trace);
    let stuck = facts.wait_graph().of(wait.task)?;
    let all_are_blocked = stuck.root == Root::Standstill;
    let partners = users.others(channel, !sends, wait.task);
    // A partner that lives has reasons of its own not to come.
    let may_come = if all_are_blocked { partners.living > 0 } else { partners.count > 0 };
    if may_come || users.keeping.contains(&wait.begin) {
        return None;
    }
    let made = users.made.get(&channel).copied();
    let by_another = made.is_some_and(|made| trace.event(made).task() != Some(wait.task));
    // Whoever made it may have kept the other end, or given it to somebody who has not come to it yet.
    if !all_are_blocked && (by_another || !sends || users.others(channel, sends, wait.task).count > 0) {
        return None;
    }
    let name = trace.shown_name(channel);
    let (does, where_to, did) =
        if sends { ("send on", "from which", "received") } else { ("receive from", "on which", "sent") };
    let partner = match &partners.first[..] {
        [] => format!("{where_to} no other task has {did}"),
        [one] => format!("whose other end was used only by {}, which has ended", words.task(*one)),
        several => {
            let tasks = words.many_tasks(several.iter().copied(), partners.count);
            format!("whose other end was used by {tasks}, which have all ended")
        }
    };
    let sure = match (all_are_blocked, shows_all(facts, stuck)) {
        (true, true) => ", and no task can end that wait",
        (true, false) => ", and no task in the trace can end that wait",
        (false, _) => "",
    };
    let title = format!("{} waits to {does} channel `{name}`, {partner}{sure}", words.author(wait.begin));
    let is_context = is_context(facts, wait);
    let fix = shared_advice::for_nil_channel(facts, wait);
    let class = if all_are_blocked { class_if_hung(facts, stuck) } else { Class::Suspected };
    let mut finding = Finding::new(class, Nature::Violation, wait.begin, title, fix);
    if let Some(made) = made.filter(|made| !is_context && creates_channel(trace.event(*made))) {
        finding.witness(made, format!("{} creates channel `{name}`", words.author(made)));
    }
    if let Some(end) = partners.last_end {
        finding.witness(end, format!("{} ends", words.author(end)));
    }
    chains::add_filling_send(facts, facts.wait_graph(), wait, &mut finding);
    finding.witness(wait.begin, words.waiting(facts, wait));
    finish(facts, &mut finding);
    finding.affects = vec![Object::Task(wait.task)];
    Some((finding, partners.count > 0))
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    #[test]
    fn one_who_runs_on_may_have_the_other_end() {
        let hidden = |made_by: u32, verdict: &str| {
            check(&format!(
                r#"
                {{"ts":10,"task":{made_by},"kind":"chan.new","chan":1,"capacity":0,"src":"main.rs:1"}}
                {{"ts":15,"task":2,"kind":"log","msg":"spins"}}
                {{"ts":20,"task":1,"kind":"chan.send","chan":1,"src":"main.rs:2"}}
                {{"ts":25,"task":2,"kind":"log","msg":"spins"}}
                {{"ts":99,"task":2,"kind":"process.end","how":"exit 1"}}

                {verdict}
                "#
            ));
        };
        hidden(
            1,
            "info channel-without-partner: task 1 waits to send on channel `1`, from which no other task has received
             main.rs:1 task 1 creates channel `1`
             main.rs:2 task 1 waits to send on channel `1`",
        );
        hidden(2, "clean channel-without-partner");
    }

    #[test]
    fn the_mere_possibility_of_an_outside_sender_does_not_lower_the_severity() {
        check(
            r#"
            {"ts":10,"task":1,"kind":"chan.new","chan":"ctrl-c","src":"main.rs:1"}
            {"ts":20,"task":1,"kind":"chan.recv","chan":"ctrl-c","src":"main.rs:2"}

            error channel-without-partner: task 1 waits to receive from channel `ctrl-c`, on which no other task has sent, and no task in the trace can end that wait
              main.rs:1 task 1 creates channel `ctrl-c`
              main.rs:2 task 1 waits to receive from channel `ctrl-c`
            gap channel-without-partner: the trace is truncated; later events are unknown
            "#,
        );
    }

    #[test]
    fn a_select_is_reported_by_its_channel_and_not_by_its_context() {
        check(
            r#"{"peerscope":1,"unit":"ns","meta":{"language":"go"}}
            {"ts":10,"task":1,"kind":"chan.recv","chan":"ctx.Done()","select":1,"src":"main.go:2"}
            {"ts":11,"task":1,"kind":"chan.recv","chan":"wake","select":1,"src":"main.go:3"}

            error channel-without-partner: task 1 waits to receive from channel `wake`, on which no other task has sent, and no task in the trace can end that wait
              main.go:3 task 1 waits to receive from channel `wake`
            gap channel-without-partner: the trace is truncated; later events are unknown
            "#,
        );
    }

    #[test]
    fn a_worker_without_work_is_not_a_bug() {
        check(
            r#"
            {"ts":10,"task":1,"kind":"chan.new","chan":"jobs"}
            {"ts":11,"task":1,"kind":"task.spawn","child":2}
            {"ts":12,"task":2,"kind":"chan.recv","chan":"jobs"}
            {"ts":99,"task":1,"kind":"process.end","how":"exit 0"}

            clean channel-without-partner
            "#,
        );
    }

    /// Task 2 receives once; task 1 sends twice.
    fn partner(header: &str, then: &str, verdict: &str) {
        check(&format!(
            r#"{header}
            {{"ts":10,"task":1,"kind":"chan.new","chan":1,"capacity":0,"src":"main.rs:1"}}
            {{"ts":11,"task":2,"kind":"chan.recv","chan":1}}
            {{"ts":12,"task":1,"kind":"chan.send","chan":1}}
            {{"ts":13,"task":2,"kind":"chan.received","chan":1,"seq":1}}
            {{"ts":14,"task":1,"kind":"chan.sent","chan":1,"seq":1}}
            {then}
            {{"ts":16,"task":1,"kind":"chan.send","chan":1,"src":"main.rs:2"}}

            {verdict}
            gap channel-without-partner: the trace is truncated; later events are unknown
            "#
        ));
    }

    #[test]
    fn a_partner_that_has_ended_does_not_come_again() {
        let ends = r#"{"ts":15,"task":2,"kind":"task.end","how":"ok","src":"main.rs:9"}"#;
        partner(
            r#"{"peerscope":1,"unit":"ns","meta":{"tasks":"all"}}"#,
            ends,
            "error channel-without-partner: task 1 waits to send on channel `1`, whose other end was used only by task 2, which has ended, and no task can end that wait
              main.rs:1 task 1 creates channel `1`
              main.rs:9 task 2 ends
              main.rs:2 task 1 waits to send on channel `1`",
        );
        partner(
            "",
            ends,
            "error channel-without-partner: task 1 waits to send on channel `1`, whose other end was used only by task 2, which has ended, and no task in the trace can end that wait
              main.rs:1 task 1 creates channel `1`
              main.rs:9 task 2 ends
              main.rs:2 task 1 waits to send on channel `1`",
        );
    }

    #[test]
    fn a_partner_that_lives_has_reasons_of_its_own_not_to_come() {
        partner("", r#"{"ts":15,"task":2,"kind":"cond.wait","cond":"c"}"#, "");
        partner("", "", "");
    }
}
