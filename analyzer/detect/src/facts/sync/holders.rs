//! Finds the tasks that held a lock while another waited for it, and for how much of the wait.
//!
//! The task that holds the lock when a wait begins may release it at once, to another that is ahead in the queue.

use std::cmp::Reverse;

use rustc_hash::FxHashMap;

use crate::facts::sync::holds::{Hold, Holds, Mode};
use crate::facts::sync::waits::{Wait, WaitOn};
use crate::model::{EventId, Trace};
use crate::text::enumerate;

/// How many holds are examined for one wait. A starved task can wait through millions.
const MAX_HOLDS: usize = 2_000;

/// A task that held the lock during a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Holder {
    /// Its hold that covers the most of the wait.
    pub hold: Hold,
    /// How much of the wait all its holds cover, in ns.
    pub ns: u64,
}

/// The holders during one wait.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Holders {
    /// The longest first.
    pub all: Vec<Holder>,
    /// Whether the wait has later holds that were not examined.
    pub is_partial: bool,
}

impl Holders {
    /// `time` gives the time of an event in ns.
    pub(crate) fn new(trace: &Trace, holds: &Holds<'_>, wait: &Wait, time: &dyn Fn(EventId) -> u64) -> Holders {
        let WaitOn::Lock(lock) = wait.on else { return Holders::default() };
        let end = wait.lost.or(wait.end);
        let last = end.unwrap_or(EventId(trace.len() as u32 - 1));
        let wanted = Mode::of(trace.event(wait.begin).field("mode"));
        let later = holds.of_lock_after(lock, wait.begin).take_while(|hold| end.is_none_or(|end| hold.acquire < end));
        let mut during = holds.holders_at(lock, wait.begin).chain(later);

        let mut by_line = FxHashMap::default();
        for hold in during.by_ref().take(MAX_HOLDS) {
            // An earlier reader keeps a reader waiting behind a writer. One that is admitted meanwhile does not.
            if hold.acquire > wait.begin && hold.mode.goes_with(wanted) {
                continue;
            }
            let until = hold.lost.or(hold.release).map_or(last, |release| release.min(last));
            let ns = time(until).saturating_sub(time(hold.acquire.max(wait.begin)));
            let (holder, longest) = by_line.entry(hold.line).or_insert((Holder { hold, ns: 0 }, ns));
            holder.ns = holder.ns.saturating_add(ns);
            if ns > *longest {
                holder.hold = hold;
                *longest = ns;
            }
        }
        let mut all = Vec::from_iter(by_line.into_values().map(|(holder, _)| holder));
        all.sort_by_key(|holder| (Reverse(holder.ns), holder.hold.acquire));
        // A hold that took no time has delayed no task, unless it never ends or the clock stood still throughout.
        if all.first().is_some_and(|longest| longest.ns > 0) {
            all.retain(|holder| holder.ns > 0 || holder.hold.is_open());
        }
        Holders { all, is_partial: during.next().is_some() }
    }

    /// The hold that the wait is chiefly due to.
    pub fn longest(&self) -> Option<Hold> {
        self.all.first().map(|holder| holder.hold)
    }

    /// Lists the `most` longest holders in the words of `describe`, and counts the others.
    pub fn list(&self, most: usize, describe: impl Fn(&Holder) -> String) -> String {
        let mut names = Vec::from_iter(self.all.iter().take(most).map(describe));
        if self.all.len() > most {
            names.push(format!("{} more", self.all.len() - most));
        }
        let limit = if self.is_partial { format!(" (in the first {MAX_HOLDS} holds)") } else { String::new() };
        format!("{}{limit}", enumerate(&names))
    }
}

#[cfg(test)]
mod tests {
    use crate::facts::Facts;
    use crate::model::EventId;
    use crate::testing::trace_from_jsonl;

    /// Lists the holders during the wait of task 9, each as its acquire and its time.
    fn holders(events: &str) -> String {
        let trace = trace_from_jsonl(events);
        let facts = Facts::new(&trace, &[]);
        let is_victim = |event: EventId| trace.tasks().name(trace.event(event).task().unwrap()) == "9";
        let wait = facts.waits().all().find(|wait| is_victim(wait.begin)).unwrap();
        facts.holders(&wait).list(2, |holder| format!("#{} {} ns", holder.hold.acquire.0, holder.ns))
    }

    #[test]
    fn only_the_time_within_the_wait_counts_and_the_holds_of_a_task_add_up() {
        let events = r#"
            {"ts":0,"task":1,"kind":"lock.acquire","lock":1}
            {"ts":994,"task":9,"kind":"lock.wait","lock":1}
            {"ts":1000,"task":1,"kind":"lock.release","lock":1}
            {"ts":1000,"task":2,"kind":"lock.acquire","lock":1}
            {"ts":1020,"task":2,"kind":"lock.release","lock":1}
            {"ts":1020,"task":3,"kind":"lock.acquire","lock":1}
            {"ts":1060,"task":3,"kind":"lock.release","lock":1}
            {"ts":1060,"task":2,"kind":"lock.acquire","lock":1}
            {"ts":1090,"task":2,"kind":"lock.release","lock":1}
            {"ts":1090,"task":9,"kind":"lock.acquire","lock":1}
            {"ts":5000,"task":9,"kind":"lock.release","lock":1}
        "#;
        assert_eq!(holders(events), "#7 50 ns, #5 40 ns and 1 more");
    }

    #[test]
    fn a_reader_waits_for_an_earlier_reader_but_not_for_one_that_is_admitted_with_it() {
        let events = r#"
            {"ts":0,"task":1,"kind":"lock.acquire","lock":1,"mode":"shared"}
            {"ts":1,"task":2,"kind":"lock.wait","lock":1}
            {"ts":2,"task":9,"kind":"lock.wait","lock":1,"mode":"shared"}
            {"ts":52,"task":1,"kind":"lock.release","lock":1,"mode":"shared"}
            {"ts":53,"task":2,"kind":"lock.acquire","lock":1}
            {"ts":54,"task":2,"kind":"lock.release","lock":1}
            {"ts":55,"task":3,"kind":"lock.acquire","lock":1,"mode":"shared"}
            {"ts":99,"task":9,"kind":"lock.acquire","lock":1,"mode":"shared"}
        "#;
        assert_eq!(holders(events), "#0 50 ns and #4 1 ns");
    }

    #[test]
    fn a_wait_through_very_many_holds_says_how_many_were_examined() {
        let mut events = String::from("{\"ts\":0,\"task\":9,\"kind\":\"lock.wait\",\"lock\":1}\n");
        for ts in 1..=2 * 2_001 {
            let kind = if ts % 2 == 1 { "lock.acquire" } else { "lock.release" };
            events += &format!("{{\"ts\":{ts},\"task\":1,\"kind\":\"{kind}\",\"lock\":1}}\n");
        }
        assert_eq!(holders(&events), "#1 2000 ns (in the first 2000 holds)");
    }
}
