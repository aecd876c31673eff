//! From messages to clocks: how far each is behind, how it drifts, and how sure that is.
//!
//! Two steady clocks are a line to each other, above all messages of one direction and below those of the other. So their
//! drift lies between those of the steepest and the flattest such line (Duda, Harrus, Haddad and Bernard, "Estimating global
//! time in distributed systems", 1987; Poirier, Roy and Dagenais, "Accurate offline synchronization of distributed traces using
//! kernel-level events", 2010). With more than two clocks all pairs have a say: what they allow is a system of
//! differences, whose middle is taken, first of drifts, then of offsets.

use super::messages::{MOST_DRIFT, Messages};
use super::region::Region;
use super::rules::{Middle, Rule, between, middle, raise};
use crate::model::Accuracy;

/// The messages between two clocks: first those that went from the first to the second.
#[derive(Default)]
pub(super) struct Link {
    pub(super) clocks: [usize; 2],
    pub(super) messages: [Messages; 2],
}

/// What there is of a clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    /// When its first event was, and how long after it its last, in ns of its own.
    pub(super) first_ns: u64,
    pub(super) length_ns: u64,
}

/// What a clock was found to be.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fitted {
    /// Which clocks it was fitted to: those between which messages went both ways. What groups are to each other is still open.
    pub(super) group: usize,
    /// At its first event the run is as far as `base_ns` and `offset` together say, in ns.
    pub(super) base_ns: u64,
    pub(super) offset: f64,
    /// By what part it is slow.
    pub(super) drift: f64,
    pub(super) accuracy: Accuracy,
}

/// Two clocks of which no line is right: their messages contradict each other by so many ns, which one of them must have jumped.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Unsteady {
    pub(super) clocks: [usize; 2],
    pub(super) ns: f64,
}

/// Times are whole ns, so that messages of no length can contradict steady clocks by a few.
const ROUNDING: f64 = 4.0;
/// To within which rules of drifts and offsets must hold: far less than a ns in all.
const SLACK_DRIFT: f64 = 1e-17;
const SLACK_NS: f64 = 1e-3;
/// So long must messages last where clocks drift, for what floating point cannot say. Without drifts all is whole ns.
const MARGIN_NS: f64 = 0.5;

/// Drifts are changed so often that the clocks times their links make no more than this: some thousand times for a hundred clocks in
/// a ring.
const MOST_WORK: usize = 1 << 25;

/// Fits all clocks; each must have some link.
pub(super) fn fit(spans: &[Span], links: &[Link]) -> (Vec<Fitted>, Vec<Unsteady>) {
    let groups = groups(spans.len(), links);
    // That of the most clocks has the reference.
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

/// Clocks between which messages went both ways, be it by way of others; each group begins with its reference.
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

/// What clocks probably are, by number.
struct Estimate {
    /// By which part each is slow.
    drifts: Vec<f64>,
    /// How many ns later than its group's reference each had its first event.
    offsets: Vec<f64>,
    unsteady: Vec<Unsteady>,
}

impl Estimate {
    /// What the messages of either direction ask of the offsets.
    fn least(&self, link: &Link) -> [Rule; 2] {
        [0, 1].map(|direction| {
            let (from, to) = (link.clocks[direction], link.clocks[1 - direction]);
            Rule { from, to, by: link.messages[direction].least(self.drifts[from], self.drifts[to]) }
        })
    }

    /// Changes drifts until offsets can be found for them; if there are none such, they stay. Drifts that suit each pair of
    /// clocks need not suit all of them: where messages ask for more offset all the way round a circle, that leaves less
    /// room for the drifts.
    fn reconcile(&mut self, reference: usize, members: usize, links: &[&Link]) {
        let (before, count) = (self.drifts.clone(), self.drifts.len());
        let radius = 4.0 * MOST_DRIFT * (count as f64).sqrt();
        let mut region = Region::new(before.clone(), radius, members - 1);
        for _ in 0..MOST_WORK / (count * links.len().max(1)) {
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

    /// By how much two clocks differ more in speed than any do, and how that rises with each drift. Messages do not keep them
    /// from it, as their hull leaves out what only such clocks would contradict.
    fn too_different(&self, links: &[&Link]) -> Option<(f64, Vec<f64>)> {
        let differ = |link: &Link| self.drifts[link.clocks[0]] - self.drifts[link.clocks[1]];
        // Those that differ by just so much may be a little beyond it.
        let excess = |link: &Link| differ(link).abs() - 1.01 * MOST_DRIFT;
        let link = links.iter().find(|link| excess(link) > 0.0)?;
        let mut by_drift = vec![0.0; self.drifts.len()];
        by_drift[link.clocks[0]] = differ(link).signum();
        by_drift[link.clocks[1]] = -differ(link).signum();
        Some((excess(link), by_drift))
    }

    /// By how much messages ask for more offset all the way round some circle, and how that rises with each drift.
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

    /// How long after the first event of the reference's clock it was when `clock` showed `ns` since its own.
    fn time(&self, clock: usize, ns: f64) -> f64 {
        self.offsets[clock] + ns + ns * self.drifts[clock]
    }
}

/// Clocks of which each can be known by the others.
struct Group<'l> {
    reference: usize,
    spans: &'l [Span],
    /// Links that no line contradicts, and how much more the first clock can be slow than the second.
    links: Vec<(&'l Link, (f64, f64))>,
    /// By clock: the logarithm of its speed, the least and the most.
    speeds: Vec<(f64, f64)>,
    estimate: Estimate,
}

impl<'l> Group<'l> {
    fn new(members: &[usize], spans: &'l [Span], links: Vec<&'l Link>) -> Group<'l> {
        let reference = members[0];
        let mut links: Vec<_> = links.into_iter().map(|link| (link, drift(link))).collect();
        // The surest first.
        links.sort_by(|(_, one), (_, other)| (one.1 - one.0).total_cmp(&(other.1 - other.0)));
        let packs = links.iter().map(|(link, (least, most))| {
            let [one, other] = link.clocks;
            [Rule { from: other, to: one, by: *least }, Rule { from: one, to: other, by: -most }]
        });
        let Middle { numbers, bounds } =
            middle(reference, members, spans.len(), &packs.collect::<Vec<_>>(), SLACK_DRIFT);
        // A drift is only spoken of where messages show one.
        let is_likely_0 =
            |(least, most): &(f64, f64)| least + (most - least) / 4.0 <= 0.0 && most - (most - least) / 4.0 >= 0.0;
        let drifts = if links.iter().all(|(_, range)| is_likely_0(range)) {
            vec![0.0; spans.len()]
        } else {
            numbers.into_iter().map(f64::exp_m1).collect()
        };
        let mut estimate = Estimate { drifts, offsets: vec![0.0; spans.len()], unsteady: Vec::new() };
        // Of two clocks that no line explains, no drift is right.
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
            // Messages that contradict each other meet in the middle; who does least comes first.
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

    /// How far the estimated times of `clock` can be off. By how much they are is a line over time, so that its ends say it.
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

    /// How the errors of two clocks can differ at a `moment`, in ns since the reference's first event: each message says by
    /// how much at most when it was received, and between that and the moment their drifts can be wrong.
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
                // A hundredth more is more than all that is left out here, which is of the order of a drift.
                1.01 * (lasted + ROUNDING + if since > 0.0 { since * most } else { since * least })
            });
            Rule { from, to, by: -wrong.fold(f64::INFINITY, f64::min) }
        })
    }
}

/// How much the first clock of a link can be slow beside the second: the logarithms of the flattest and the steepest line between
/// the messages of both directions. Where no line fits, that which is least wrong.
fn drift(link: &Link) -> (f64, f64) {
    if link.messages.iter().any(Messages::is_empty) {
        return (-MOST_DRIFT, MOST_DRIFT);
    }
    // How much room there is between both directions: it has one highest place.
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

/// After so many a drift is known to less than a ns in a year.
const HALVINGS: usize = 50;
