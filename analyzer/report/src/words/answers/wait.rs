//! Describes one wait with its chain, and all tasks that wait at one moment. Both use the words of `peerscope stuck`.

use peerscope_detect::describe::Words;
use peerscope_detect::detect::chains;
use peerscope_detect::facts::{Outlook, Stuck, Wait, WaitGraph, WaitOn};
use peerscope_trace::model::EventId;

use super::{Answer, Answers, Part, Tone};
use crate::report::duration;
use crate::report::stuck::{self, Listed, StuckReport};
use crate::words::names::{self, MAX_TEXT, safe};

/// The most tasks that one answer lists.
const MAX_TASKS: usize = 30;
/// The most groups of tasks that are listed.
const MAX_GROUPS: usize = 12;

impl Answers<'_, '_> {
    /// Returns the answer about the wait that `event` begins or ends.
    pub(super) fn about_wait(&self, event: EventId) -> Option<Answer> {
        let facts = self.facts;
        let trace = self.facts.trace();
        let ended = || facts.waits().began_at(trace.previous_in_line(event)?).filter(|wait| wait.end == Some(event));
        let wait = facts.waits().began_at(event).or_else(ended)?;
        // The answer about a call already says how it ended.
        if matches!(wait.on, WaitOn::Rpc(_)) && !wait.is_open() {
            return None;
        }
        let who = names::author(trace, wait.begin);
        let what = safe(&Words(trace).wait(facts, wait.on, trace.event(wait.begin).peer()), MAX_TEXT);
        let mut answer = Answer::new(match (wait.lost, wait.end) {
            (Some(_), _) => format!("{who} waited {what}; the end is not recorded"),
            (None, Some(end)) => format!("{who} waited {} {what}", self.elapsed(wait.begin, end)),
            (None, None) => format!("{who} still waits {what} when the trace ends"),
        });
        if wait.is_open() {
            self.add_chain(&mut answer, facts.wait_graph(), &wait);
            return Some(answer);
        }
        let known_end = if wait.lost.is_none() { wait.end } else { None };
        let steps = [("began", Some(wait.begin)), ("ended", known_end)];
        answer.add("wait", steps.into_iter().filter_map(|(what, at)| Some(Part::timed(what, at?))));
        for holder in facts.holders_on_clock(&wait, &|event| self.time(event)).all.iter().take(MAX_TASKS) {
            let acquire = holder.hold.acquire;
            let length = duration::format(holder.ns);
            let text = format!("{}, for {length} of the wait{}", names::author(trace, acquire), self.place(acquire));
            answer.add("held by", [Part::new(text, acquire)]);
        }
        if matches!(wait.on, WaitOn::Lock(_) | WaitOn::Join(_)) {
            self.add_chain(&mut answer, &WaitGraph::at(facts, wait.begin), &wait);
        }
        Some(answer)
    }

    /// Adds a line for each wait from `wait` on, and one for the root of the chain.
    fn add_chain(&self, answer: &mut Answer, graph: &WaitGraph, wait: &Wait) {
        let facts = self.facts;
        let chain = graph.chain(wait.task);
        let Some(last) = chain.last() else { return };
        // The holders of a wait that has ended are listed already.
        if !wait.is_open() && chain.len() == 1 {
            return;
        }
        let line = |stuck: &Stuck| {
            let begin = stuck.wait.begin;
            let hop = safe(&stuck::hop(facts, graph, stuck), MAX_TEXT);
            // The wait in an untracked call begins at the task's last event, which has another line.
            let is_tracked = chains::untracked(graph, &stuck.wait).is_none();
            let src = if is_tracked { facts.trace().event(begin).src() } else { None };
            (names::task_with_peer(facts, stuck.wait.task), Part::new(at_line(src, &format!("waits {hop}")), begin))
        };
        for (task, part) in chain.iter().take(MAX_TASKS).map(|stuck| line(stuck)) {
            answer.add(task, [part]);
        }
        if chain.len() > MAX_TASKS {
            answer.add("", [Part::faint(format!("{} more", chain.len() - MAX_TASKS))]);
        }
        if facts.outlook(graph, wait.task) == Outlook::Hung {
            answer.tone = Tone::Failure;
        }
        let root = safe(&stuck::verdict(facts, graph, wait.task, last.root), MAX_TEXT);
        let subject = if wait.is_open() { "at the end" } else { "at its start" };
        answer.add(subject, [Part::new(root, None).with(answer.tone)]);
    }

    /// Returns the tasks that wait right after `event`, grouped by the roots of their chains, and then the other tasks
    /// that hold a lock. Their lengths are measured up to the time `ns`, if that is later than the event.
    pub fn about_waits_at(&self, event: EventId, ns: u64) -> Vec<Answer> {
        let report = StuckReport::of_facts(self.facts, event);
        let groups = report.groups();
        let mut answers = Vec::new();
        for group in groups.iter().take(MAX_GROUPS) {
            // A cycle that has just closed may still time out, but the rest of the trace can show that it does not.
            let is_proved_later =
                group.is_cycle && !group.is_hung && group.tasks.iter().all(|task| self.hangs_at_end(task));
            let title = match is_proved_later {
                true => "deadlock cycle: these waits never end".into(),
                false => safe(&group.title, MAX_TEXT),
            };
            let tone = if group.is_hung || is_proved_later { Tone::Failure } else { Tone::Plain };
            let mut answer = Answer { tone, ..Answer::new(title) };
            for task in group.tasks.iter().take(MAX_TASKS) {
                let name = task.task.map(|task| names::task_with_peer(self.facts, task));
                answer.add(name.unwrap_or_default(), self.parts_of(task, event, ns.max(self.time(event))));
            }
            if group.tasks.len() > MAX_TASKS {
                answer.add("", [Part::faint(format!("{} more", group.tasks.len() - MAX_TASKS))]);
            }
            answers.push(answer);
        }
        if groups.len() > MAX_GROUPS {
            let more = names::count(groups.len() - MAX_GROUPS, "more group");
            answers.push(Answer { tone: Tone::Faint, ..Answer::new(format!("{more}; see `peerscope stuck`")) });
        }
        answers
    }

    /// Whether the task is in the same wait when the trace ends, and is known to hang there.
    fn hangs_at_end(&self, listed: &Listed<'_>) -> bool {
        let graph = self.facts.wait_graph();
        let Some(stuck) = listed.task.and_then(|task| graph.of(task)) else { return false };
        stuck.wait.begin == listed.event && self.facts.outlook(graph, stuck.wait.task) == Outlook::Hung
    }

    fn parts_of(&self, task: &Listed<'_>, now: EventId, ns: u64) -> Vec<Part> {
        // A dump has no times, and a wait that has just begun has no length.
        let length = |begin: EventId| ns.checked_sub(self.time(begin)).filter(|ns| *ns > 0).map(duration::format);
        let mut parts = Vec::new();
        if let Some(hop) = task.hop {
            let verb = length(task.event).map_or("waits".into(), |length| format!("has waited {length}"));
            parts.push(Part::new(at_line(task.src, &format!("{verb} {}", safe(hop, MAX_TEXT))), task.event));
        }
        let place = if task.src.is_some() { " at this line" } else { "" };
        parts.extend((task.others > 0).then(|| Part::faint(format!("and {} more{place}", task.others))));
        parts.extend(task.remark.map(|remark| Part::faint(safe(remark, MAX_TEXT))));
        let holds = task.task.into_iter().flat_map(|task| self.facts.holds().held_by_task_at(task, now));
        for hold in holds.take(MAX_TASKS) {
            let lock = names::lock(self.facts, hold.lock);
            let text = match length(hold.acquire) {
                Some(length) => format!("has held `{lock}` for {length}"),
                None => format!("holds `{lock}`"),
            };
            let src = self.facts.trace().event(hold.acquire).src();
            parts.push(Part::new(at_line(src, &text), hold.acquire));
        }
        parts
    }
}

/// Puts the line `src` before `text`. After the text, it would seem to belong to the task that ends it.
fn at_line(src: Option<&str>, text: &str) -> String {
    match src {
        Some(src) => format!("{}: {text}", names::name(names::file_name(src))),
        None => text.into(),
    }
}
