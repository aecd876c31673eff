//! Describes a chain of overdue waits, for the detector and for the report on stuck tasks.

use peerscope_trace::model::{EventId, TaskId};
use peerscope_trace::text::{duration, enumerate};

use crate::describe::Words;
use crate::detect::chains::{self, MAX_WAITS_SHOWN};
use crate::facts::sync::wait_graph::overdue::{LastSeen, Link};
use crate::facts::{Facts, Hold, Outlook, Overdue, Wait, WaitGraph, WaitOn};
use crate::finding::{Class, Finding, Nature};

/// How many locks of the last task are named.
const MAX_LOCKS: usize = 3;

/// Whether the end of `chain` is proved to hang in `graph`, and so has an error of its own.
pub fn is_proved(facts: &Facts<'_>, graph: &WaitGraph, chain: &Overdue) -> bool {
    let last = chain.last().wait;
    let still_waits = graph.of(last.task).is_some_and(|stuck| stuck.wait.end == last.end);
    still_waits && facts.outlook(graph, last.task) == Outlook::Hung
}

/// The warning for `chain`, which is one of `graph`. It begins with the end of the chain.
pub fn finding(facts: &Facts<'_>, graph: &WaitGraph, chain: &Overdue) -> Finding {
    let teller = Teller { facts, words: Words(facts.trace()), chain };
    let mut finding = Finding::new(Class::Happened, Nature::Habit, chain.end(), teller.title(graph), "");
    if let Some(seen) = chain.last_seen {
        finding.witness(seen.event, teller.last_step(graph, seen));
    }
    for link in chain.links.iter().rev().take(MAX_WAITS_SHOWN) {
        teller.add_steps(link, &mut finding);
    }
    for hold in teller.holds(teller.last_task()) {
        finding.witness(hold.acquire, teller.words.taking(facts, hold.acquire));
    }
    teller.add_waker(graph, &mut finding);
    chains::add_filling_send(facts, graph, &chain.last().wait, &mut finding);
    chains::finish(facts, &mut finding);
    finding
}

/// Adds the overdue waits on which `wait` depends, with their requests, to the finding that proves it to hang.
pub(crate) fn add_rest_of_chain(facts: &Facts<'_>, wait: &Wait, finding: &mut Finding) {
    let place_in = |chain: &Overdue| chain.waits().position(|other| other == wait);
    let mut all = facts.wait_graph().overdue().iter();
    let Some((chain, place)) = all.find_map(|chain| Some((chain, place_in(chain)?))) else { return };
    let teller = Teller { facts, words: Words(facts.trace()), chain };
    for link in chain.links.iter().skip(place + 1).take(MAX_WAITS_SHOWN) {
        teller.add_steps(link, finding);
    }
    finding.order_witnesses();
}

/// `5.6 s`. More digits would only hide that two waits have lasted equally long.
fn length(ns: u64) -> String {
    const TENTH: u64 = 100_000_000;
    duration::format(if ns < TENTH { ns } else { ns.saturating_add(TENTH / 2) / TENTH * TENTH })
}

struct Teller<'a, 't> {
    facts: &'a Facts<'t>,
    words: Words<'t>,
    chain: &'a Overdue,
}

impl Teller<'_, '_> {
    fn title(&self, graph: &WaitGraph) -> String {
        let (chain, last) = (self.chain, self.chain.last());
        let mut title = self.waited(last);
        match chain.last_seen {
            Some(seen) => title += &self.blocker(graph, seen),
            None => title += &self.held_locks(last),
        }
        let mut told = 1;
        if let Some(first) = chain.leads_back_to.map(|place| &chain.links[place]) {
            title += &match first.wait == last.wait {
                true => ", which only it can end".to_owned(),
                false => format!("; it needs {}, which {}", self.words.waiter(&first.wait), self.wait(first)),
            };
            told += usize::from(first.wait != last.wait);
        } else if last.request.is_some_and(|request| request.is_unread) {
            title += "; no task has taken its request";
        }
        if chain.is_cut() {
            title += &format!("; the chain was followed for only {} waits", chain.links.len());
        }
        let causes = chains::likely_causes(self.facts, graph);
        if let Some(cause) = chain.links.iter().rev().find_map(|link| causes.get(&link.wait.task)) {
            title += &format!(" (likely: {cause})");
        }
        match chain.links.len() - told + chain.others {
            0 => title,
            1 => title + "; 1 more task waits with it",
            more => format!("{title}; {more} more tasks wait with it"),
        }
    }

    /// ``task 3 has waited 5.6 s for lock `accounts` ``.
    fn waited(&self, link: &Link) -> String {
        format!("{} {}", self.words.waiter(&link.wait), self.wait(link))
    }

    /// ``has waited 5.6 s for lock `accounts` ``.
    fn wait(&self, link: &Link) -> String {
        let (wait, lasted) = (&link.wait, length(link.lasted_ns));
        let mut what = self.words.wait(self.facts, wait.on, self.facts.trace().event(wait.begin).peer());
        if let (WaitOn::Channel { channel, .. }, Some(_)) = (wait.on, link.request) {
            what = format!("for a reply on channel `{}`", self.facts.trace().shown_name(channel));
        }
        if let (WaitOn::Semaphore(signal), true) = (wait.on, link.is_for_signal) {
            what = format!("for a signal on `{}`", self.facts.trace().shown_name(signal));
        }
        match self.chain.expired == Some(wait.begin) {
            true => format!("gave up after waiting {lasted} {what}"),
            false => format!("has waited {lasted} {what}"),
        }
    }

    fn last_task(&self) -> TaskId {
        self.chain.last_seen.map_or(self.chain.last().wait.task, |seen| seen.task)
    }

    fn holds(&self, task: TaskId) -> impl Iterator<Item = Hold> {
        self.facts.holds().held_by_task_at(task, self.chain.at).take(MAX_LOCKS)
    }

    /// ``, and holds lock `accounts` ``, or nothing.
    fn held_locks(&self, link: &Link) -> String {
        let peer = self.facts.trace().event(link.wait.begin).peer();
        let locks = Vec::from_iter(self.holds(link.wait.task).map(|hold| self.words.lock(self.facts, hold.lock, peer)));
        if locks.is_empty() { String::new() } else { format!(", and holds {}", enumerate(&locks)) }
    }

    /// Describes the task that the last wait depends on.
    fn blocker(&self, graph: &WaitGraph, seen: LastSeen) -> String {
        let (who, state) = (self.words.author(seen.event), self.state(graph, seen));
        match self.chain.last().wait.on {
            WaitOn::Lock(_) | WaitOn::Semaphore(_) => format!(", held by {who}, which {state}"),
            WaitOn::Join(_) => format!(", which {state}"),
            _ => format!("; it needs {who}, which {state}"),
        }
    }

    fn state(&self, graph: &WaitGraph, seen: LastSeen) -> String {
        let trace = self.facts.trace();
        if trace.lifetime(seen.task).end.is_some_and(|end| end <= self.chain.at) {
            return "has ended".into();
        }
        match graph.of(seen.task) {
            Some(stuck) => {
                let what = self.words.wait(self.facts, stuck.wait.on, trace.event(seen.event).peer());
                format!("waits {}", chains::special_wait(self.facts, graph, &stuck.wait).unwrap_or(&what))
            }
            None => match graph.stack_of(self.facts, seen.task) {
                Some(stack) => stack.state_at_line(),
                None => format!("was last seen {} earlier", length(seen.ago_ns)),
            },
        }
    }

    fn last_step(&self, graph: &WaitGraph, seen: LastSeen) -> String {
        match graph.of(seen.task).filter(|stuck| stuck.wait.begin == seen.event) {
            Some(stuck) => self.words.waiting(self.facts, &stuck.wait),
            None => format!("the last recorded step of {}", self.words.author(seen.event)),
        }
    }

    /// Adds the wait of `link`, its request, and the step by which the next task came to block it.
    fn add_steps(&self, link: &Link, finding: &mut Finding) {
        let words = self.words;
        finding.witness(link.wait.begin, self.waited(link));
        if let Some(request) = link.request {
            // Without a buffer, the receiver can record its side first.
            let is_taken = request.taken.is_some_and(|taken| taken < request.sent);
            let sends = if is_taken { "has sent that request" } else { "sends its request" };
            finding.witness(request.sent, format!("{} {sends}", words.author(request.sent)));
            if let Some(taken) = request.taken {
                finding.witness(taken, format!("{} takes the request", words.author(taken)));
            }
        }
        let Some(since) = link.blocked_since else { return };
        let step = match link.wait.on {
            WaitOn::Lock(_) => words.taking(self.facts, since),
            WaitOn::Rpc(_) => format!("{} starts handling the request", words.author(since)),
            _ => format!("{} takes a permit", words.author(since)),
        };
        finding.witness(since, step);
    }

    /// Adds the last operation that could have ended the last wait.
    fn add_waker(&self, graph: &WaitGraph, finding: &mut Finding) {
        let last = self.chain.last();
        let unheard = graph.likely_causes().missed.iter().find(|(wait, _)| *wait == last.wait);
        if let Some((_, signal)) = unheard {
            return finding.witness(*signal, format!("{} signals, but no task waits yet", self.words.author(*signal)));
        }
        let Some((waker, did)) = last.waker.zip(Words::woke(last.wait.on)) else { return };
        let did = if last.is_for_signal { "signaled" } else { did };
        let early = if waker < last.wait.begin { ", before the wait began" } else { "" };
        finding.witness(waker, format!("{}{} last {did}{early}", self.words.author(waker), self.has_ended(waker)));
    }

    /// `, which has ended,` if that is true of the task of `event`.
    fn has_ended(&self, event: EventId) -> &'static str {
        let trace = self.facts.trace();
        let end = trace.event(event).task().and_then(|task| trace.lifetime(task).end);
        if end.is_some_and(|end| end <= self.chain.at) { ", which has ended," } else { "" }
    }
}
