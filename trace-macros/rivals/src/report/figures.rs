//! Reduces the rounds of one benchmark case to summary figures, such as the median and the minimum time, and compares
//! them with that case's performance targets.

use super::Rounds;
use crate::contenders::{Contender, Group, Target};
use crate::measure::Outcome;

/// A contender's figures.
pub(super) struct Figures {
    pub(super) ns: f64,
    pub(super) min: f64,
    /// The time of the base, if there is one. `net` is the contender's time beyond it.
    pub(super) base: Option<f64>,
    pub(super) net: Option<f64>,
    net_min: f64,
    /// The event rate of two threads, as a multiple of that of one.
    pub(super) scale: Option<f64>,
    pub(super) times_ours: f64,
    times_ours_min: f64,
    /// The median and the best time, in ns, of the floor that the contender's targets refer to.
    floor: Option<(f64, f64)>,
    pub(super) bytes: Option<f64>,
    pub(super) allocations: f64,
    pub(super) system_calls: Option<f64>,
    pub(super) cpu: Option<f64>,
    /// p50, p99, p99.9, p99.99 and maximum, where they were measured.
    pub(super) tail: Vec<f64>,
    pub(super) dropped: f64,
}

impl Figures {
    pub(super) fn new(
        contender: &Contender,
        rounds: &Rounds,
        (reference, floor): (Option<&Rounds>, Option<&Rounds>),
        system_calls: Option<f64>,
    ) -> Self {
        let (own, reference) = (ns(rounds), reference.unwrap_or(rounds));
        let threads = contender.group == Group::Threads;
        let has_base = !threads && rounds.iter().all(|(outcome, _)| !outcome.base.is_empty());
        let over_rounds =
            |value: fn(&Outcome) -> f64| median(rounds.iter().map(|(outcome, _)| value(outcome)).collect());
        let tail_place = |place: usize| {
            let values = rounds.iter().filter_map(|(outcome, _)| outcome.tail.get(place).copied()).collect();
            if place == 4 { max(values) } else { median(values) }
        };
        let has_tail = rounds.iter().all(|(outcome, _)| outcome.tail.len() == 5);
        let sum = |count: fn(&Outcome) -> u64| rounds.iter().map(|(outcome, _)| count(outcome)).sum::<u64>() as f64;
        let net = || over_rounds(|outcome| median(outcome.ns.clone()) - median(outcome.base.clone()));
        Figures {
            ns: own,
            min: least(rounds, |outcome| &outcome.ns),
            base: has_base.then(|| over_rounds(|outcome| median(outcome.base.clone()))),
            net: has_base.then(net),
            net_min: least(rounds, |outcome| &outcome.ns) - least(rounds, |outcome| &outcome.base),
            scale: threads.then(|| over_rounds(|outcome| median(outcome.base.clone()) / median(outcome.ns.clone()))),
            times_ours: own / ns(reference),
            times_ours_min: least(rounds, |outcome| &outcome.ns) / least(reference, |outcome| &outcome.ns),
            floor: floor.map(|floor| (ns(floor), least(floor, |outcome| &outcome.ns))),
            bytes: contender.writes.then(|| {
                let bytes = rounds.iter().map(|(_, bytes)| *bytes).sum::<u64>() as f64;
                bytes / sum(|outcome| outcome.events - outcome.dropped)
            }),
            allocations: sum(|outcome| outcome.allocations) / sum(|outcome| outcome.measured).max(1.0),
            system_calls,
            cpu: (!has_base && !has_tail).then(|| over_rounds(|outcome| outcome.cpu_ns as f64 / outcome.events as f64)),
            tail: if has_tail { (0..5).map(tail_place).collect() } else { Vec::new() },
            dropped: sum(|outcome| outcome.dropped) / sum(|outcome| outcome.events).max(1.0),
        }
    }

    /// Formats a target, and whether it was met.
    pub(super) fn judge(&self, target: Target) -> String {
        let at_most = |limit: f64, value: Option<f64>| value.map(|value| value <= limit);
        // Also check the best times, because a busy machine distorts the median.
        let (text, met, met_at_best) = match target {
            Target::OfFloor(factor, _) => {
                let (usual, best) = self.floor.map_or((f64::NAN, f64::NAN), |(ns, min)| {
                    (self.net.unwrap_or(self.ns) / ns, self.net.map_or(self.min, |_| self.net_min) / min)
                });
                (format!("<= {factor}x its floor ({usual:.1})"), Some(usual <= factor), best <= factor)
            }
            Target::Net(limit) => (format!("adds <= {limit} ns"), at_most(limit, self.net), self.net_min <= limit),
            Target::Bytes(limit) => (format!("<= {limit} B"), at_most(limit, self.bytes), false),
            Target::TimesOurs(factor) => {
                (format!(">= {factor}x ours"), Some(self.times_ours >= factor), self.times_ours_min >= factor)
            }
            Target::Scale(factor) => (format!(">= {factor}x"), self.scale.map(|scale| scale >= factor), false),
            Target::NoAllocation => ("0 allocations".into(), Some(self.allocations == 0.0), false),
            Target::NoSystemCall => ("0 system calls".into(), at_most(0.001, self.system_calls), false),
        };
        match met {
            None => format!("{text}: not measured"),
            Some(true) => format!("{text}: met"),
            Some(false) if met_at_best => format!("{text}: MISSED (minimum: met)"),
            Some(false) => format!("{text}: MISSED"),
        }
    }
}

/// The median over the rounds of each round's median batch.
fn ns(rounds: &Rounds) -> f64 {
    median(rounds.iter().map(|(outcome, _)| median(outcome.ns.clone())).collect())
}

/// Returns the minimum over all batches.
fn least(rounds: &Rounds, values: fn(&Outcome) -> &Vec<f64>) -> f64 {
    rounds.iter().flat_map(|(outcome, _)| values(outcome)).copied().fold(f64::INFINITY, f64::min)
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    match values.len() {
        0 => f64::NAN,
        len if len % 2 == 1 => values[len / 2],
        len => f64::midpoint(values[len / 2 - 1], values[len / 2]),
    }
}

fn max(values: Vec<f64>) -> f64 {
    values.into_iter().fold(0.0, f64::max)
}
