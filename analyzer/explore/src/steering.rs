//! Chooses the delays of the next run from the traces of earlier ones.
//!
//! Each run delays a few points of each test, so that the program still makes progress. A point is preferred if it ends
//! a window between two critical sections, sends a request, belongs to a predicted finding, has seldom been tried, or
//! led to new lines and lock orders before. In Rust, a predicted finding first gets a few runs with directed rules.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::BuildHasher;

use peerscope_detect::course;
use peerscope_detect::finding::{Class, TEST_FAILED};
use peerscope_format::vocabulary::Kind;
use peerscope_report::report::Report;
use peerscope_trace::model::{Event, Trace, granted};
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};

use super::directed;
use super::plan::{Delay, Effect, Injection, Point, Rule};

const MILLISECOND: u64 = 1_000_000;
/// Longer timers are deadlines of the test, not the program's rhythm.
const MAX_TIMER: u64 = 2_000 * MILLISECOND;

/// What is known about one point of one test.
#[derive(Clone, Debug, Default)]
struct Place {
    /// The most arrivals in one run.
    arrivals: u64,
    /// How likely a delay here is to reveal a bug, from what the task does around it.
    promise: f64,
    /// Whether a task without a lock gets here with something that it has read under one.
    is_window: bool,
    tries: u32,
    /// The tries in which it was delayed, and of those, the ones that showed something new.
    hits: u32,
    discoveries: u32,
}

impl Place {
    fn weight(&self) -> f64 {
        // A recorder refuses to delay a tester, so a point at which two tries had no effect is seldom tried again.
        let is_refused = self.hits == 0 && self.tries >= 2;
        // The square roots let a busy line or one that was often tried lose weight slowly, so that none is ruled out.
        let rarity = 1.0 + 4.0 / (self.arrivals as f64).sqrt();
        let weight = self.promise * rarity * f64::from(2 + self.discoveries.min(6)) / f64::from(2 + self.tries).sqrt();
        if is_refused { weight / 50.0 } else { weight }
    }
}

#[derive(Debug, Default)]
struct Test {
    places: BTreeMap<(String, Point, Effect), Place>,
    /// By line, the longest duration of a timer or sleep.
    timers: BTreeMap<String, u64>,
    /// Hashes of the lines and lock orders seen.
    seen: FxHashSet<u64>,
    /// How often the number of delays is halved. It rises when they make the test fail, which hides its later parts.
    restraint: u32,
}

/// What one trace shows of one test.
#[derive(Default)]
struct Observed<'t> {
    places: FxHashMap<(&'t str, Point, Effect), (u64, f64)>,
    windows: FxHashSet<(&'t str, Point)>,
    timers: FxHashMap<&'t str, u64>,
    seen: FxHashSet<u64>,
}

/// What earlier runs have shown.
#[derive(Debug, Default)]
pub struct Steering {
    tests: BTreeMap<Option<String>, Test>,
    /// The lines of predicted findings.
    predicted: BTreeSet<String>,
    /// The test and lines of each prediction that has been given plans.
    aimed_at: BTreeSet<(Option<String>, BTreeSet<String>)>,
    /// For each prediction, the plans that are still to be tried.
    directed: VecDeque<VecDeque<Vec<Rule>>>,
    /// How many runs in a row have had directed rules.
    streak: u32,
}

impl Steering {
    /// Learns from a trace, in which `delays` happened.
    pub fn learn(&mut self, trace: &Trace, report: &Report, delays: &[Delay]) {
        let predictions = report.findings.iter().filter(|finding| finding.class == Class::Predicted);
        self.predicted.extend(predictions.flat_map(|it| &it.witnesses).filter_map(|witness| witness.src.clone()));
        // Go numbers arrivals differently, because a test's own goroutine counts for itself.
        let is_go = trace.sources().iter().any(|source| source.is_go());
        for finding in report.findings.iter().filter(|finding| !is_go && directed::is_prediction(finding)) {
            let lines = finding.witnesses.iter().filter_map(|witness| witness.src.clone()).collect();
            if self.aimed_at.insert((finding.test.clone(), lines)) {
                self.directed
                    .extend(Some(directed::plans(trace, finding).into()).filter(|it: &VecDeque<_>| !it.is_empty()));
            }
        }
        for (name, observed) in observe(trace) {
            let delayed = delays.iter().map(|delay| &delay.exact).filter(|rule| rule.test == name);
            let delayed: BTreeSet<_> = delayed.filter_map(|rule| Some((rule.at.clone()?, rule.point))).collect();
            let has_failed = report.findings.iter().any(|it| it.detector == TEST_FAILED && it.test == name);
            let test = self.tests.entry(name).or_default();
            // Back off fast and recover slowly. Five halvings turn the most delays, 60, into one.
            test.restraint = if has_failed { (test.restraint + 3).min(5) } else { test.restraint.saturating_sub(1) };
            let known = test.seen.len();
            test.seen.extend(observed.seen);
            for ((src, point, effect), (arrivals, promise)) in observed.places {
                let place = test.places.entry((src.to_owned(), point, effect)).or_default();
                (place.arrivals, place.promise) = (place.arrivals.max(arrivals), place.promise.max(promise));
                place.is_window |= observed.windows.contains(&(src, point));
            }
            for (src, ns) in observed.timers {
                let longest = test.timers.entry(src.to_owned()).or_default();
                *longest = ns.max(*longest);
            }
            for ((src, point, _), place) in test.places.iter_mut() {
                if delayed.iter().any(|it| it.0 == *src && it.1 == *point) {
                    place.hits += 1;
                    place.discoveries += u32::from(test.seen.len() > known);
                }
            }
        }
    }

    /// The rules of the next run, except for a Go test's own goroutine. There are none until it has seen a run.
    pub fn plan(&mut self, seed: u64) -> Vec<Rule> {
        self.injections(seed).into_iter().filter(|it| it.effect == Effect::Delay).map(|it| it.rule).collect()
    }

    /// The length of a delay that is not tied to one test.
    pub(super) fn duration(&self, random: &mut Random) -> u64 {
        random.duration(&Vec::from_iter(self.tests.values().flat_map(|test| test.timers.values().copied())))
    }

    /// Delays many arrivals at a few windows between critical sections. A scenario has no deadline that they could break.
    pub(super) fn widen_windows(&self, random: &mut Random) -> Vec<Injection> {
        let places = self.tests.values().flat_map(|test| &test.places);
        let windows = Vec::from_iter(places.filter(|(_, place)| place.is_window));
        // The other windows mostly precede a request, which the network delays anyway.
        let weight = |point| if matches!(point, Point::Channel | Point::Lock) { 3.0 } else { 1.0 };
        let mut weights = Vec::from_iter(windows.iter().map(|((_, point, _), _)| weight(*point)));
        let count = 2 + random.below(3);
        let widen = |_| {
            let index = random.weighted(&weights)?;
            weights[index] = 0.0;
            let ((src, point, effect), place) = windows[index];
            let expected = [20, 60, 200][random.below(3) as usize];
            let per_million = Some((1_000_000 * expected / place.arrivals.max(1)).clamp(1, 500_000));
            let duration_ns = [20, 120, 120, 300, 700][random.below(5) as usize] * MILLISECOND;
            let rule = Rule { at: Some(src.clone()), point: *point, per_million, duration_ns, ..Rule::default() };
            Some(Injection { rule, effect: *effect })
        };
        (0..count).filter_map(widen).collect()
    }

    /// Delays one arrival at a point that has seldom been tried.
    pub(super) fn one_delay(&mut self, random: &mut Random, duration_ns: u64) -> Option<Injection> {
        let mut places = Vec::from_iter(self.tests.values_mut().flat_map(|test| &mut test.places));
        let weights = Vec::from_iter(places.iter().map(|(_, place)| f64::from(1 + place.tries).powi(-4)));
        let ((src, point, effect), place) = places.swap_remove(random.weighted(&weights)?);
        let nth = if place.tries == 0 { 1 } else { 1 + random.below(place.arrivals.max(1)) };
        place.tries += 1;
        let rule = Rule { at: Some(src.clone()), point: *point, nth: Some(nth), duration_ns, ..Rule::default() };
        Some(Injection { rule, effect: *effect })
    }

    pub(super) fn injections(&mut self, seed: u64) -> Vec<Injection> {
        // Predictions take turns, and leave every fifth run to the general search.
        self.streak = (self.streak + 1) % 5 * u32::from(!self.directed.is_empty());
        if self.streak > 0
            && let Some(mut plans) = self.directed.pop_front()
        {
            let rules = plans.pop_front().unwrap_or_default();
            self.directed.extend((!plans.is_empty()).then_some(plans));
            return rules.into_iter().map(Injection::from).collect();
        }
        let mut random = Random(seed);
        let mut rules = Vec::new();
        for (name, test) in self.tests.iter_mut() {
            // A line of a predicted finding outweighs the best other kind of point, which has the weight 6.
            let boost = |src: &String| if self.predicted.contains(src) { 8.0 } else { 1.0 };
            let mut weights: Vec<_> = test.places.iter().map(|((src, ..), it)| it.weight() * boost(src)).collect();
            let timers = Vec::from_iter(test.timers.values().copied());
            // Most concurrency bugs need at most three orderings, and more delays mostly stall the test.
            for _ in 0..=random.below(3) {
                let Some(index) = random.weighted(&weights) else { break };
                let Some(((src, point, effect), place)) = test.places.iter_mut().nth(index) else { break };
                weights[index] = 0.0;
                place.tries += 1;
                // Some failures need one delay and others many, so the choices are a factor of three apart.
                let expected = ([2, 6, 20, 60][random.below(4) as usize] >> test.restraint).max(1);
                // Delaying every arrival at a busy point shifts all tasks alike, and reorders nothing.
                let most = if place.arrivals > 3 { 500_000 } else { 900_000 };
                let rule = Rule {
                    at: Some(src.clone()),
                    point: *point,
                    test: name.clone(),
                    per_million: Some((1_000_000 * expected / place.arrivals.max(1)).clamp(1, most)),
                    limit: Some(2 * expected),
                    duration_ns: random.duration(&timers),
                    ..Rule::default()
                };
                rules.push(Injection { rule, effect: *effect });
            }
        }
        rules
    }
}

/// What a task has done since it last blocked.
#[derive(Clone, Copy, Default)]
struct Progress<'t> {
    has_released: bool,
    /// The number of locks that it holds.
    held: u32,
    /// The line of its previous event, if that was a release.
    release: Option<&'t str>,
}

impl<'t> Progress<'t> {
    /// Returns the point in the window that the task's next event ends, if it ends one.
    fn window_before(&self, kind: Kind, src: &'t str) -> Option<(&'t str, Point)> {
        match kind {
            _ if self.held > 0 => None,
            Kind::TaskBegin => Some((src, Point::Start)),
            Kind::LockAcquire if self.has_released => Some((src, Point::Lock)),
            Kind::ChanSent => Some((src, Point::Channel)),
            Kind::RpcSend | Kind::Apply | Kind::ChanSend | Kind::TaskSpawn => Some((self.release?, Point::Unlock)),
            _ => None,
        }
    }
}

fn observe(trace: &Trace) -> Vec<(Option<String>, Observed<'_>)> {
    let mut tests = FxHashMap::<_, Observed<'_>>::default();
    let mut tasks = FxHashMap::<_, Progress<'_>>::default();
    let mut last_holder = FxHashMap::default();
    let test_tasks: FxHashSet<_> = trace.events_of(&[Kind::TestBegin]).filter_map(Event::task).collect();
    let with_peers: FxHashSet<_> = trace.peers().ids().map(|peer| trace.peers().scope(peer).test).collect();
    let is_lab = course::is_lab(trace);
    let mut tester_lines = FxHashMap::default();
    let mut is_in_tester = |src| *tester_lines.entry(src).or_insert_with(|| course::is_tester_file(src));
    for event in trace.events() {
        let (Some(kind), Some(src), Some(task)) = (event.kind(), event.src(), event.task()) else { continue };
        let is_go = trace.source(event.source()).is_go();
        // Among the peers of a lab, a task without one belongs to the tester or to a client.
        let has_tester = (is_lab || !is_go) && with_peers.contains(&event.test());
        let is_outsider = has_tester && (event.peer().is_none() || is_lab && is_in_tester(src));
        if matches!(kind, Kind::Fault | Kind::Log) || is_outsider && kind != Kind::RpcSend {
            continue;
        }
        let test = tests.entry(event.test()).or_default();
        if let Kind::Sleep | Kind::TimerSet = kind {
            let ns = event.field(if kind == Kind::Sleep { "for" } else { "after" });
            if let Some(ns) = ns.filter(|ns| (MILLISECOND..=MAX_TIMER).contains(ns)) {
                let longest = test.timers.entry(src).or_default();
                *longest = ns.max(*longest);
            }
        }
        let effect = match test_tasks.contains(&task) {
            true if is_lab || !is_go => continue,
            true => Effect::DelayTest,
            false => Effect::Delay,
        };
        let mut arrive = |src, point, promise: f64| {
            let place = test.places.entry((src, point, effect)).or_default();
            *place = (place.0 + 1, place.1.max(promise));
        };
        test.seen.insert(FxBuildHasher.hash_one((src, kind as u32)));
        let progress = tasks.entry(task).or_default();
        test.windows.extend(progress.window_before(kind, src));
        // The Rust recorder has no points after an unlock or in the network, but has them at shared variables.
        if let Some(release) = progress.release.take().filter(|_| is_go) {
            match kind {
                // The next point is at the same place in the order of events, and closer to the stale use.
                Kind::LockAcquire | Kind::LockWait => {}
                Kind::RpcSend | Kind::ChanSend | Kind::ChanSent | Kind::ChanRecv => arrive(release, Point::Unlock, 1.0),
                _ => arrive(release, Point::Unlock, 0.2),
            }
        }
        // The weights are a ranking. Windows between critical sections and requests in flight come first, because stale
        // checks and stale replies arise there.
        match kind {
            Kind::LockAcquire => {
                // No prediction covers the lock orders of async tasks.
                let is_nested = !is_go && progress.held > 0;
                arrive(src, Point::Lock, if progress.has_released || is_nested { 6.0 } else { 1.0 });
                progress.held += u32::from(granted(event.field("outcome")));
                let previous = last_holder.insert((event.source(), event.field::<u64>("lock")), src);
                test.seen.insert(FxBuildHasher.hash_one((previous, src)));
            }
            Kind::LockRelease => {
                *progress = Progress { has_released: true, held: progress.held.saturating_sub(1), release: Some(src) }
            }
            Kind::ChanSent => arrive(src, Point::Channel, if progress.has_released { 3.0 } else { 1.0 }),
            Kind::CondWait | Kind::VarRead | Kind::VarWrite if !is_go => arrive(src, Point::Sync, 1.0),
            Kind::ChanClose | Kind::RpcSend | Kind::RpcRecv if !is_go => {}
            Kind::ChanClose => arrive(src, Point::Channel, 1.0),
            Kind::ChanReceived => arrive(src, Point::Channel, 0.5),
            Kind::CondNotify | Kind::GroupAdd | Kind::GroupDone => arrive(src, Point::Sync, 0.3),
            Kind::TaskBegin => arrive(src, Point::Start, 1.0),
            Kind::RpcSend => arrive(src, Point::Request, 6.0),
            Kind::RpcRecv => arrive(src, Point::Handler, 2.0),
            _ => {}
        }
        match kind {
            Kind::Sleep | Kind::TimerFire | Kind::CondWait | Kind::ChanReceived | Kind::RpcSend => {
                progress.has_released = false;
            }
            Kind::TaskEnd => _ = tasks.remove(&task),
            _ => {}
        }
    }
    tests.into_iter().map(|(test, seen)| (test.map(|test| trace.tests().name(test).into_owned()), seen)).collect()
}

/// SplitMix64.
pub(super) struct Random(pub(super) u64);

impl Random {
    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let x = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let x = (x ^ x >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        (x ^ x >> 31) % bound
    }

    /// One of `items`. It takes a number from the sequence even if there are none.
    pub(super) fn pick<'i, T>(&mut self, items: &'i [T]) -> Option<&'i T> {
        items.get(self.below(items.len().max(1) as u64) as usize)
    }

    pub(super) fn weighted(&mut self, weights: &[f64]) -> Option<usize> {
        let mut rest = weights.iter().sum::<f64>() * self.below(1 << 32) as f64 / (1u64 << 32) as f64;
        weights.iter().position(|weight| {
            rest -= weight;
            rest < 0.0
        })
    }

    /// Mostly one to three periods of a timer, with two significant digits. Half of the time it is the longest timer,
    /// which a delay must exceed to let a timeout happen. One delay in five is exactly one period, so that the task
    /// meets whatever that timer wakes.
    fn duration(&mut self, timers: &[u64]) -> u64 {
        let timer = match timers.iter().max() {
            None => [1, 10, 100][self.below(3) as usize] * MILLISECOND,
            Some(longest) if self.below(2) == 0 => *longest,
            Some(_) => timers[self.below(timers.len() as u64) as usize],
        };
        if self.below(5) == 0 {
            return timer;
        }
        let ms = (timer * (60 + self.below(240)) / 100 / MILLISECOND).max(1);
        (ms - ms % 10u64.pow(ms.ilog10().saturating_sub(1))) * MILLISECOND
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_is_between_critical_sections_and_not_inside_one() {
        let window = |has_released, held| {
            Progress { has_released, held, release: None }.window_before(Kind::LockAcquire, "a.go:2")
        };
        assert_eq!([window(true, 0), window(true, 1), window(false, 0)], [Some(("a.go:2", Point::Lock)), None, None]);
    }

    #[test]
    fn prefers_a_window_and_delays_on_the_scale_of_the_timers() {
        let section = |task: u32, line: u32| {
            [("acquire", line), ("release", line + 1)]
                .map(|(what, line)| format!(r#""kind":"lock.{what}","task":{task},"lock":1,"src":"a.go:{line}""#))
        };
        let mut events = vec![r#""kind":"test.begin","task":1,"name":"T""#.to_owned()];
        events.extend([section(1, 5), section(2, 10), section(2, 20)].into_iter().flatten());
        events.extend((3..9).flat_map(|task| section(task, 10 * task)));
        events.push(r#""kind":"sleep","task":1,"for":300000000,"src":"a.go:1""#.into());
        let mut trace = crate::trace_of(&Vec::from_iter(events.iter().map(String::as_str)));
        trace.assume("language", &"go".into());
        assert_eq!(Steering::default().plan(1), []);

        let mut counts = BTreeMap::<_, u32>::new();
        for seed in 0..200 {
            let mut steering = Steering::default();
            steering.learn(&trace, &Report::default(), &[]);
            for rule in steering.plan(seed) {
                assert!((180 * MILLISECOND..900 * MILLISECOND).contains(&rule.duration_ns), "{rule}");
                *counts.entry(rule.at.unwrap()).or_default() += 1;
            }
        }
        assert!(counts["a.go:20"] > 2 * counts["a.go:30"], "{counts:?}");
        assert!(!counts.contains_key("a.go:5"), "the test's own task has rules of its own");
    }
}
