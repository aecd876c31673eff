//! Estimates each clock's offset and drift, with an error bound, from the send and receive times of messages.
//!
//! If two clocks run at constant rates, one is a linear function of the other. With the messages plotted as points,
//! that line lies above all messages of one direction and below all of the other. The steepest and the flattest such
//! line therefore bound the drift. See Duda, Harrus, Haddad and Bernard, "Estimating global time in distributed
//! systems", 1987, and Poirier, Roy and Dagenais, "Accurate offline synchronization of distributed traces using
//! kernel-level events", 2010.
//!
//! With more than two clocks, the bounds of all pairs form a system of difference constraints. The fit takes the
//! midpoint of its solutions, first for the drifts and then for the offsets.

use super::messages::{MOST_DRIFT, Messages};
use super::region::Region;
use super::rules::{Middle, Rule, between, middle, raise};
use crate::model::Accuracy;

/// The messages between two clocks. `messages[0]` went from `clocks[0]` to `clocks[1]`, and `messages[1]` the other
/// way.
#[derive(Default)]
pub(super) struct Link {
    pub(super) clocks: [usize; 2],
    pub(super) messages: [Messages; 2],
}

/// The time span of a clock's events.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    /// The time of its first event, in ns on this clock. `length_ns` is the time from there to its last event.
    pub(super) first_ns: u64,
    pub(super) length_ns: u64,
}

/// The estimate for one clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fitted {
    /// The group of clocks that it was fitted with: those connected by messages in both directions. Different groups
    /// are not yet aligned with each other.
    pub(super) group: usize,
    /// Its first event happened at `base_ns + offset` in the time of the run, in ns.
    pub(super) base_ns: u64,
    pub(super) offset: f64,
    /// The fraction by which it runs slow.
    pub(super) drift: f64,
    pub(super) accuracy: Accuracy,
}

/// Two clocks that no linear relation fits. Their messages contradict each other by `ns`, so one of them must have
/// jumped by that much.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Unsteady {
    pub(super) clocks: [usize; 2],
    pub(super) ns: f64,
}

/// Timestamps are whole ns, so messages with no latency can contradict steady clocks by a few ns.
const ROUNDING: f64 = 4.0;
/// The tolerances for constraints on drifts and on offsets. Their total effect is far below 1 ns.
const SLACK_DRIFT: f64 = 1e-17;
const SLACK_NS: f64 = 1e-3;
/// The latency required of every message if clocks drift, to absorb floating-point error. Without drift, all values are
/// whole ns.
const MARGIN_NS: f64 = 0.5;

/// Bounds the search for drifts: iterations times clocks times links is at most this. A ring of 100 clocks gets a few
/// thousand iterations.
const MAX_WORK: usize = 1 << 25;

/// Fits all clocks; each must have some link.
pub(super) fn fit(spans: &[Span], links: &[Link]) -> (Vec<Fitted>, Vec<Unsteady>) {
    let groups = groups(spans.len(), links);
    // The reference clock is in the largest group.
    let main = (0..groups.len()).rev().max_by_key(|group| groups[*group].len()).unwrap_or(0);
    let group_of = |clock: usize| groups.iter().position(|group| group.contains(&clock)).unwrap_or(0);
    let group_of: Vec<usize> = (0..spans.len()).map(group_of).collect();
    let mut all = Estimate { drifts: vec![0.0; spans.len()], offsets: vec![0.0; spans.len()], unsteady: Vec::new() };
    let mut accuracy = vec![Accuracy::Unknown; spans.len()];
    for (number, members) in groups.iter().enumerate().filter(|(_, members)| members.len() > 1) {
        let inner = links.iter().filter(|link| link.clocks.iter().all(|clock| group_of[*clock] == number)).collect();
        let group = Group::new(members, spans, inner);
        if number == main {
            members.iter().for_each(|clock| accuracy[*clock] = group.accuracy(*clock));
        }
        for clock in members {
            (all.drifts[*clock], all.offsets[*clock]) = (group.estimate.drifts[*clock], group.estimate.offsets[*clock]);
        }
        all.unsteady.extend(group.estimate.unsteady);
    }
    accuracy[groups[main][0]] = Accuracy::Reference;
    let fitted = (0..spans.len()).map(|clock| Fitted {
        group: group_of[clock],
        base_ns: spans[groups[group_of[clock]][0]].first_ns,
        offset: all.offsets[clock],
        drift: all.drifts[clock],
        accuracy: accuracy[clock],
    });
    (fitted.collect(), all.unsteady)
}

/// Groups the clocks that are connected by messages in both directions, directly or not (the strongly connected
/// components). Each group starts with its reference clock.
fn groups(count: usize, links: &[Link]) -> Vec<Vec<usize>> {
    let ways = links.iter().flat_map(|link| {
        let way = |from: usize| Rule { from: link.clocks[from], to: link.clocks[1 - from], by: 0.0 };
        [0, 1].into_iter().filter(|from| !link.messages[*from].is_empty()).map(way)
    });
    let ways: Vec<Rule> = ways.collect();
    let (mut groups, mut is_placed): (Vec<Vec<usize>>, _) = (Vec::new(), vec![false; count]);
    for reference in 0..count {
        if !is_placed[reference] {
            let bounds = between(reference, count, &ways, 0.0);
            let members: Vec<usize> = (0..count).filter(|clock| (bounds[*clock].0 + bounds[*clock].1) == 0.0).collect();
            members.iter().for_each(|member| is_placed[*member] = true);
            groups.push(members);
        }
    }
    groups
}

/// The current estimates, indexed by clock.
struct Estimate {
    /// The fraction by which each clock runs slow.
    drifts: Vec<f64>,
    /// The time of each clock's first event, in ns after that of its group's reference.
    offsets: Vec<f64>,
    unsteady: Vec<Unsteady>,
}

impl Estimate {
    /// The constraints that the link's messages put on the offsets, one per direction.
    fn least(&self, link: &Link) -> [Rule; 2] {
        [0, 1].map(|direction| {
            let (from, to) = (link.clocks[direction], link.clocks[1 - direction]);
            Rule { from, to, by: link.messages[direction].least(self.drifts[from], self.drifts[to]) }
        })
    }

    /// Adjusts the drifts until the offset constraints have a solution. If it finds no such drifts, they stay
    /// unchanged.
    ///
    /// Drifts that fit each pair of clocks need not fit all clocks together, because the constraints around a cycle of
    /// clocks restrict them further.
    fn reconcile(&mut self, reference: usize, members: usize, links: &[&Link]) {
        let (before, count) = (self.drifts.clone(), self.drifts.len());
        let radius = 4.0 * MOST_DRIFT * (count as f64).sqrt();
        let mut region = Region::new(before.clone(), radius, members - 1);
        for _ in 0..MAX_WORK / (count * links.len().max(1)) {
            let wrong = self.too_different(links).or_else(|| self.too_early(links));
            let Some((excess, mut by_drift)) = wrong else { return };
            by_drift[reference] = 0.0;
            if !region.cut(excess, &by_drift) {
                break;
            }
            self.drifts.clone_from(&region.centre);
        }
        self.drifts = before;
    }

    /// Finds two linked clocks whose rates differ by more than [`MOST_DRIFT`]. Returns the excess, and its gradient
    /// with respect to the drifts.
    ///
    /// The messages do not enforce this limit, because their hull omits the points that only such drifts would violate.
    fn too_different(&self, links: &[&Link]) -> Option<(f64, Vec<f64>)> {
        let differ = |link: &Link| self.drifts[link.clocks[0]] - self.drifts[link.clocks[1]];
        // Allow 1% extra for clocks that are right at the limit.
        let excess = |link: &Link| differ(link).abs() - 1.01 * MOST_DRIFT;
        let link = links.iter().find(|link| excess(link) > 0.0)?;
        let mut by_drift = vec![0.0; self.drifts.len()];
        by_drift[link.clocks[0]] = differ(link).signum();
        by_drift[link.clocks[1]] = -differ(link).signum();
        Some((excess(link), by_drift))
    }

    /// Finds a cycle of offset constraints that cannot be satisfied. Returns the excess, and its gradient with respect
    /// to the drifts.
    fn too_early(&self, links: &[&Link]) -> Option<(f64, Vec<f64>)> {
        let margin = if self.drifts.iter().all(|drift| *drift == 0.0) { 0.0 } else { MARGIN_NS };
        let asked = |rule: Rule| Rule { by: rule.by + margin, ..rule };
        let rules: Vec<Rule> = links.iter().flat_map(|link| self.least(link).map(asked)).collect();
        let cycle = raise(&mut vec![0.0; self.drifts.len()], &rules, SLACK_NS).err()?;
        let (mut too_much, mut by_drift) = (0.0, vec![0.0; self.drifts.len()]);
        for rule in cycle {
            let messages = &links[rule / 2].messages[rule % 2];
            let Rule { from, to, .. } = rules[rule];
            if let Some((asked, sent, received)) = messages.decisive(self.drifts[from], self.drifts[to]) {
                too_much += asked + margin;
                by_drift[from] += sent;
                by_drift[to] -= received;
            }
        }
        Some((too_much, by_drift))
    }

    /// Converts `ns` since the first event of `clock` to ns since the first event of the reference clock.
    fn time(&self, clock: usize, ns: f64) -> f64 {
        self.offsets[clock] + ns + ns * self.drifts[clock]
    }
}

/// Clocks that are connected by messages in both directions, so that they bound each other.
struct Group<'l> {
    reference: usize,
    spans: &'l [Span],
    /// The links that a linear relation fits, each with the bounds on how slow its first clock is relative to its
    /// second.
    links: Vec<(&'l Link, (f64, f64))>,
    /// For each clock, the lower and upper bound on the logarithm of its rate.
    speeds: Vec<(f64, f64)>,
    estimate: Estimate,
}

impl<'l> Group<'l> {
    fn new(members: &[usize], spans: &'l [Span], links: Vec<&'l Link>) -> Group<'l> {
        let reference = members[0];
        let mut links: Vec<_> = links.into_iter().map(|link| (link, drift(link))).collect();
        // Put the links with the tightest bounds first.
        links.sort_by(|(_, one), (_, other)| (one.1 - one.0).total_cmp(&(other.1 - other.0)));
        let packs = links.iter().map(|(link, (least, most))| {
            let [one, other] = link.clocks;
            [Rule { from: other, to: one, by: *least }, Rule { from: one, to: other, by: -most }]
        });
        let Middle { numbers, bounds } =
            middle(reference, members, spans.len(), &packs.collect::<Vec<_>>(), SLACK_DRIFT);
        // Assume no drift unless the messages show one.
        let is_likely_0 =
            |(least, most): &(f64, f64)| least + (most - least) / 4.0 <= 0.0 && most - (most - least) / 4.0 >= 0.0;
        let drifts = if links.iter().all(|(_, range)| is_likely_0(range)) {
            vec![0.0; spans.len()]
        } else {
            numbers.into_iter().map(f64::exp_m1).collect()
        };
        let mut estimate = Estimate { drifts, offsets: vec![0.0; spans.len()], unsteady: Vec::new() };
        // Skip the links that no linear relation fits, because no drift is right for them.
        let steady = links.iter().filter(|(_, (least, most))| least < most).map(|(link, _)| *link);
        estimate.reconcile(reference, members.len(), &steady.collect::<Vec<_>>());
        let mut group = Group { reference, spans, links, speeds: bounds, estimate };
        group.place(members);
        group
    }

    /// Finds the offsets, and which links do not fit them.
    fn place(&mut self, members: &[usize]) {
        let mut packs: Vec<(f64, f64, [Rule; 2])> = Vec::new();
        for (link, _) in &self.links {
            let mut rules = self.estimate.least(link);
            // Relax contradictory constraints by half the contradiction each. The least contradictory links sort first.
            let margin = -(rules[0].by + rules[1].by);
            if margin < 0.0 {
                rules.iter_mut().for_each(|rule| rule.by += margin / 2.0);
            }
            packs.push(((-margin).max(0.0), margin.max(0.0), rules));
        }
        packs.sort_by(|one, other| one.0.total_cmp(&other.0).then(one.1.total_cmp(&other.1)));
        let packs: Vec<[Rule; 2]> = packs.into_iter().map(|(.., rules)| rules).collect();
        self.estimate.offsets = middle(self.reference, members, self.spans.len(), &packs, SLACK_NS).numbers;
        let Estimate { offsets, .. } = &self.estimate;
        let early = |rule: Rule| (rule.by - (offsets[rule.to] - offsets[rule.from])).max(0.0);
        let jumped = |link: &Link| self.estimate.least(link).map(early).into_iter().sum::<f64>();
        let (steady, unsteady) = self.links.iter().partition::<Vec<_>, _>(|(link, _)| jumped(link) <= ROUNDING);
        let unsteady = unsteady.into_iter().map(|(link, _)| Unsteady { clocks: link.clocks, ns: jumped(link) });
        self.estimate.unsteady = unsteady.collect();
        self.links = steady;
    }

    /// Bounds the error of the corrected times of `clock`. The error is linear in time, so it is largest at one end of
    /// the clock's span.
    fn accuracy(&self, clock: usize) -> Accuracy {
        let ends = [0.0, self.spans[clock].length_ns as f64].map(|ns| self.estimate.time(clock, ns));
        let error = ends.into_iter().map(|moment| {
            let rules = self.links.iter().flat_map(|(link, drift)| self.errors(link, *drift, moment));
            let (least, most) = between(self.reference, self.spans.len(), &rules.collect::<Vec<_>>(), 0.0)[clock];
            most.max(-least)
        });
        let error = error.fold(0.0, f64::max);
        if error.is_finite() { Accuracy::Within(error.ceil() as u64) } else { Accuracy::Unsteady }
    }

    /// Bounds the difference between the errors of two clocks at `moment`, in ns since the reference's first event.
    ///
    /// Each message bounds the difference at the time when it was received. The uncertainty of the drifts widens that
    /// bound between then and `moment`.
    fn errors(&self, link: &Link, drift: (f64, f64), moment: f64) -> [Rule; 2] {
        [0, 1].map(|direction| {
            let (from, to) = (link.clocks[direction], link.clocks[1 - direction]);
            let (least, most) = if direction == 0 { drift } else { (-drift.1, -drift.0) };
            let (from_speeds, to_speeds) = (self.speeds[from], self.speeds[to]);
            let taken = self.estimate.drifts[from].ln_1p() - self.estimate.drifts[to].ln_1p();
            let least = (least.max(from_speeds.0 - to_speeds.1) - taken).min(0.0);
            let most = (most.min(from_speeds.1 - to_speeds.0) - taken).max(0.0);
            let wrong = link.messages[direction].hull().map(|(sent, received)| {
                let received = self.estimate.time(to, received);
                let lasted = (received - self.estimate.time(from, sent)).max(0.0);
                let since = moment - received;
                // Adding 1% covers the neglected terms, which are of the order of the drift.
                1.01 * (lasted + ROUNDING + if since > 0.0 { since * most } else { since * least })
            });
            Rule { from, to, by: -wrong.fold(f64::INFINITY, f64::min) }
        })
    }
}

/// Bounds how slow the link's first clock is relative to its second. Returns the logarithms of the slopes of the
/// flattest and the steepest line between the messages of the two directions. If no line fits, both are those of the
/// line with the smallest violation.
fn drift(link: &Link) -> (f64, f64) {
    if link.messages.iter().any(Messages::is_empty) {
        return (-MOST_DRIFT, MOST_DRIFT);
    }
    // The gap between the two directions. It has a single maximum, which a ternary search finds.
    let margin = |drift: f64| -(link.messages[0].least(drift, 0.0) + link.messages[1].least(0.0, drift));
    let (mut least, mut most) = (-MOST_DRIFT, MOST_DRIFT);
    for _ in 0..HALVINGS * 2 {
        let third = (most - least) / 3.0;
        if margin(least + third) < margin(most - third) { least += third } else { most -= third }
    }
    let best = (least + most) / 2.0;
    let farthest = |end: f64| {
        let (mut fits, mut beyond) = (best, end);
        if margin(end) >= -ROUNDING {
            return end;
        }
        for _ in 0..HALVINGS {
            let half = (fits + beyond) / 2.0;
            if margin(half) >= -ROUNDING { fits = half } else { beyond = half }
        }
        beyond
    };
    let ends = if margin(best) < -ROUNDING { (best, best) } else { (farthest(-MOST_DRIFT), farthest(MOST_DRIFT)) };
    (ends.0.ln_1p(), ends.1.ln_1p())
}

/// After this many bisections, a drift is known to less than 1 ns per year.
const HALVINGS: usize = 50;
