//! Describes a hold of a lock: its holder, its length, what the holder waited for meanwhile, and who waited for it.

use std::cmp::Reverse;

use peerscope_detect::describe::Words;
use peerscope_detect::facts::{Hold, Mode, Wait, WaitOn};
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, EventId};

use super::{Answer, Answers, Part};
use crate::report::duration;
use crate::words::names::{self, MAX_TEXT, safe};

/// The most waiters that are listed.
const MAX_WAITERS: usize = 12;

impl Answers<'_, '_> {
    /// Returns the answer about the hold that `event` begins or ends.
    pub(super) fn about_hold(&self, event: EventId) -> Option<Answer> {
        let facts = self.facts;
        let trace = self.facts.trace();
        let lock = names::lock_of(trace.event(event))?;
        let ended =
            || facts.holds().holders_at(lock, EventId(event.0.checked_sub(1)?)).find(|it| it.release == Some(event));
        let hold = facts.holds().began_at(event).or_else(ended)?;
        // A later acquire proves only that the lock was released at some time before it.
        let release =
            hold.release.filter(|end| hold.lost.is_none() && trace.event(*end).kind() == Some(Kind::LockRelease));
        let end = hold.lost.or(hold.release).unwrap_or(EventId::from_index(trace.len() - 1));

        let holder = names::author(trace, hold.acquire);
        // A handler may not record its peer, so the lock has to say where this is.
        let needs_owner = trace.event(hold.acquire).peer().is_none() && facts.holds().owner(lock).is_some();
        let name = match needs_owner {
            true => safe(&Words(trace).lock(facts, lock, None), MAX_TEXT),
            false => format!("`{}`", names::lock(facts, lock)),
        };
        let shared = if hold.mode == Mode::Shared { " for reading" } else { "" };
        let length = self.elapsed(hold.acquire, end);
        let mut answer = Answer::new(match release {
            Some(_) => format!("{holder} held {name}{shared} for {length}"),
            None if hold.is_open() => {
                format!("{holder} still holds {name}{shared} when the trace ends, after {length}")
            }
            None => format!("{holder} acquired {name}{shared}; its release is not recorded"),
        });
        let mut steps =
            Vec::from_iter(hold.wait.map(|it| Part::new(format!("waited {}", self.elapsed(it, hold.acquire)), it)));
        steps.push(Part::timed(format!("acquired{}", self.place(hold.acquire)), hold.acquire));
        steps.extend(release.map(|release| Part::timed(format!("released{}", self.place(release)), release)));
        answer.add("holder", steps);
        if release.is_some() || hold.is_open() {
            self.add_waits(&mut answer, &hold, end);
        }
        Some(answer)
    }

    /// Adds the holder's longest wait, and the waits for the lock, up to `end`.
    fn add_waits(&self, answer: &mut Answer, hold: &Hold, end: EventId) {
        let facts = self.facts;
        let trace = self.facts.trace();
        let until = |wait: &Wait| wait.lost.or(wait.end).map_or(end, |own| own.min(end));
        let overlap = |wait: &Wait| self.time(until(wait)).saturating_sub(self.time(wait.begin.max(hold.acquire)));
        let during = facts.waits().begun_by(end).filter(|wait| until(wait) > hold.acquire);
        let is_relevant = |wait: &Wait| Some(wait.task) == hold.task || wait.on == WaitOn::Lock(hold.lock);
        let (own, mut waiters): (Vec<_>, Vec<_>) =
            during.filter(is_relevant).partition(|it| Some(it.task) == hold.task);

        // A wait on a condition variable releases the lock at once.
        let blocking = own.iter().filter(|wait| overlap(wait) > 0 && !matches!(wait.on, WaitOn::Condition(_)));
        if let Some(wait) = blocking.filter(|wait| facts.waits().is_certain(wait)).max_by_key(|wait| overlap(wait)) {
            let what = Words(trace).wait(facts, wait.on, trace.event(wait.begin).peer());
            let text = format!("waited {} {}", duration::format(overlap(wait)), safe(&what, MAX_TEXT));
            answer.add("meanwhile", [Part::new(text, wait.begin)]);
        }

        waiters.sort_by_key(|wait| Reverse(overlap(wait)));
        for wait in waiters.iter().take(MAX_WAITERS) {
            let who = names::author(trace, wait.begin);
            let length = duration::format(overlap(wait));
            answer.add(
                "waiter",
                [Part::new(format!("{who}, for {length} of the hold{}", self.place(wait.begin)), wait.begin)],
            );
        }
        match waiters.len() {
            0 if facts.coverage().writes(Kind::LockWait) => answer.add("waiters", [Part::faint("none")]),
            0 => answer.add("waiters", [Part::faint("none recorded")]),
            count if count > MAX_WAITERS => {
                answer.add("waiters", [Part::faint(format!("{} more", count - MAX_WAITERS))])
            }
            _ => {}
        }
    }

    /// Returns " (raft.go:12)", or nothing if the line of `event` is not recorded.
    pub(super) fn place(&self, event: EventId) -> String {
        let src = self.facts.trace().event(event).src();
        src.map(|src| format!(" ({})", names::name(names::file_name(src)))).unwrap_or_default()
    }
}
