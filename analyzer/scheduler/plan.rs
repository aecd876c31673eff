//! Reads the plan: the list of delays and preemptions that the `peerscope` command wants injected into this run. When a
//! thread reaches a line of the user's code, this module finds the rule that applies, if any.
//! `docs/reference/schedule.md` describes the format.

#![forbid(unsafe_code)]

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::protocol::{POINTS, hash, mix};
use crate::queue::ThreadId;

const MAX_RANK: u64 = 1_000_000;

/// A kind of place where a thread can be overtaken, in the order of [`POINTS`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Point {
    Lock,
    Channel,
    Sync,
    Start,
}

/// Each effect counts arrivals for itself.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    Delay,
    Preempt,
}

/// Selects arrivals. A condition that is 0 selects all.
#[derive(Default)]
struct Rule {
    /// Its position in the plan.
    index: usize,
    line: u64,
    is_for_other_test: bool,
    nth: u64,
    per_million: u64,
    limit: u64,
    duration: u64,
    /// Random if it is 0.
    rank: u64,
    fired: u64,
}

/// A rule that applies.
pub(crate) struct Injection {
    pub(crate) rule: usize,
    pub(crate) nth: u64,
    /// The duration of a delay in ns, or the rank of a preemption.
    pub(crate) amount: u64,
}

#[derive(Default)]
pub(crate) struct Plan {
    seed: u64,
    /// By [`key`] and arrival, either with 0 for any. A shrinking plan has thousands of rules for single arrivals.
    rules: BTreeMap<(u64, u64), Vec<Rule>>,
    arrivals: BTreeMap<u64, u64>,
    /// The random rank of each thread's latest arrival.
    ranks: BTreeMap<ThreadId, u64>,
    /// A program that records itself can give its tests any names, so rules for all tests apply.
    pub(crate) ignores_tests: bool,
}

fn key(line: u64, point: usize, effect: Effect) -> u64 {
    mix(line, 2 * point as u64 + effect as u64)
}

impl Plan {
    /// Keeps the rules that the scheduler can execute. `test` is the hash of the test's name.
    ///
    /// Returns `None` if `text` is no plan.
    pub(crate) fn parse(text: &str, test: u64) -> Option<Plan> {
        let mut lines = text.lines();
        let mut plan = Plan { seed: lines.next()?.strip_prefix("peerscope-plan 1 ")?.parse().ok()?, ..Plan::default() };
        for (index, line) in lines.enumerate() {
            let (mut rule, mut point, mut effect) = (Rule { index, ..Rule::default() }, None, Some(Effect::Delay));
            let mut applies = true;
            for field in line.split('\t') {
                match field.split_once('=')? {
                    ("point", name) => point = POINTS.iter().position(|it| *it == name),
                    ("effect", name) => effect = (name == "preempt").then_some(Effect::Preempt),
                    ("at", at) => rule.line = hash(at),
                    ("test", name) => rule.is_for_other_test = hash(name) != test,
                    ("nth", number) => rule.nth = number.parse().ok()?,
                    ("ppm", number) => rule.per_million = number.parse().ok()?,
                    ("limit", number) => rule.limit = number.parse().ok()?,
                    ("for", number) => rule.duration = number.parse().ok()?,
                    ("rank", number) => rule.rank = number.parse().ok()?,
                    // Only the recorder knows peers.
                    _ => applies = false,
                }
            }
            if let (Some(point), Some(effect), true) = (point, effect, applies) {
                plan.rules.entry((key(rule.line, point, effect), rule.nth)).or_default().push(rule);
            }
        }
        Some(plan)
    }

    /// The random rank of the `nth` arrival at the point with the key `here`.
    ///
    /// With half of the seeds, a thread keeps its rank, and draws another only with probability 1/(2n). It can then stay
    /// ahead throughout a loop, and be overtaken at a line that it seldom reaches.
    fn rank(&mut self, thread: ThreadId, here: u64, nth: u64) -> u64 {
        let draw = mix(mix(mix(self.seed, here), 0), nth);
        let new = 1 + (draw >> 32) % MAX_RANK;
        let rank = self.ranks.entry(thread).or_insert(new);
        if mix(self.seed, 1) & 1 == 0 || draw.checked_rem(2 * nth) == Some(0) {
            *rank = new;
        }
        *rank
    }

    /// Counts an arrival at the line with this hash, and returns the first rule that applies to it.
    pub(crate) fn arrive(&mut self, thread: ThreadId, line: u64, point: Point, effect: Effect) -> Option<Injection> {
        if self.rules.is_empty() {
            return None;
        }
        let (here, anywhere) = (key(line, point as usize, effect), key(0, point as usize, effect));
        let nth = *self.arrivals.entry(here).and_modify(|count| *count += 1).or_insert(1);
        let random_rank = if effect == Effect::Preempt { self.rank(thread, here, nth) } else { 0 };
        // The draw of a delay does not depend on the line of its rule, which edits change. That of a preemption is the
        // same whether its rule names one line or all, which shrinking changes.
        let draw = |rule: &Rule| {
            let place = if effect == Effect::Delay && rule.line != 0 { anywhere } else { here };
            mix(mix(mix(self.seed, place), rule.duration), nth)
        };
        let is_selected = |rule: &Rule| {
            (!rule.is_for_other_test || self.ignores_tests)
                && (rule.per_million == 0 || draw(rule) % 1_000_000 < rule.per_million)
                && (rule.limit == 0 || rule.fired < rule.limit)
        };
        let first_of = |group| Some((group, self.rules.get(&group)?.iter().enumerate().find(|it| is_selected(it.1))?));
        let candidates = [(here, nth), (here, 0), (anywhere, nth), (anywhere, 0)].into_iter().filter_map(first_of);
        let (group, (position, rule)) = candidates.min_by_key(|(_, (_, rule))| rule.index)?;
        let amount = match effect {
            Effect::Delay => rule.duration,
            Effect::Preempt if rule.rank == 0 => random_rank,
            Effect::Preempt => rule.rank,
        };
        let rule = &mut self.rules.get_mut(&group)?[position];
        rule.fired += 1;
        Some(Injection { rule: rule.index, nth, amount })
    }
}
