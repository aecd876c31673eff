//! Joins the lock orders of several tests, to find the inversions that no single run contains.
//!
//! Two processes share no lock, so locks are matched by their *class*, such as the field of a struct. A cycle of classes
//! is weaker evidence than a cycle of locks: nothing shows that the same objects are involved, or that the calls can
//! overlap. It is therefore dropped if the runs show a reason why it may be harmless:
//!
//! - A task holds two locks of one of its classes. Those have ranks, as a parent and its child do, that a class hides.
//! - One test has all of its orders. The check of that test's runs knows the locks and the order of the tasks, and
//!   decides. This also covers a constructor that locks its new object, because each test of that object runs it.
//!   The exception is a task that takes the same two locks in both orders, when neither is new.
//! - Two of its orders hold locks of a common class, which may be a gate. All locks without a class count as one class.

mod classes;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, EventId, LineId, LockId, TestId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};

use self::classes::{Class, Classes, Texts};
use super::lock_orders::{LockOrders, Pattern, nested, outer};
use crate::detect::registry;
use crate::detect::suppress::Allowed;
use crate::facts::{Facts, Hold, Mode};

/// The most orders that are kept. Their number depends on the lines of a program, and not on its runs.
const MAX_ORDERS: usize = 20_000;

/// The steps of the search for cycles, and the least for reading one trace.
const WORK: usize = 1_000_000;

/// The acquisitions of the locks of one class at one line.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Site {
    class: Class,
    mode: Mode,
    /// An index into [`JoinedOrders::texts`].
    src: usize,
}

/// A task has waited without a limit for one lock, or would have, while it held another.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Order {
    held: Site,
    wanted: Site,
    /// The other locks that it held, sorted.
    gates: Vec<(Class, Mode)>,
}

/// The lock orders of all runs so far. `T` identifies a test.
pub struct JoinedOrders<T> {
    /// The names of classes, and source lines.
    texts: Texts,
    /// Each order, with the tests that have it. `None` stands for code that runs outside the tests, and so for all.
    orders: Vec<(Order, BTreeSet<Option<Arc<T>>>)>,
    places: FxHashMap<Order, usize>,
    /// The pairs of sites at which a task has nested two locks of one class.
    ranked: FxHashSet<[Site; 2]>,
    /// The pairs of `orders` that one task has taken on the same two locks, when neither was new.
    reversed: FxHashSet<[usize; 2]>,
    /// The lines at which the program allows this detector's findings.
    allowed: FxHashSet<usize>,
    is_cut_short: bool,
}

/// One acquisition in an inversion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acquisition {
    /// The class of the lock, without the paths of modules.
    pub lock: String,
    /// The line that acquires it.
    pub src: String,
}

/// One of the orders of an inversion, and a test that has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestedOrder<T> {
    /// The test that has this order.
    pub test: T,
    /// The lock that is acquired first.
    pub held: Acquisition,
    /// The lock that is acquired while the first is held.
    pub wanted: Acquisition,
}

/// Orders of different tests, each of which wants a lock of the class that the next holds.
pub type Inversion<T> = Vec<TestedOrder<T>>;

/// What one trace shows about the single locks behind its orders.
#[derive(Default)]
struct Instances {
    /// By task, held lock and wanted lock: the places of their orders.
    orders: FxHashMap<(Option<LineId>, LockId, LockId), BTreeSet<usize>>,
    /// The places of the orders that have involved a lock which had never been acquired before.
    with_new_lock: FxHashSet<usize>,
}

impl<T> Default for JoinedOrders<T> {
    fn default() -> Self {
        JoinedOrders {
            texts: Texts::default(),
            orders: Vec::new(),
            places: FxHashMap::default(),
            ranked: FxHashSet::default(),
            reversed: FxHashSet::default(),
            allowed: FxHashSet::default(),
            is_cut_short: false,
        }
    }
}

impl<T: Clone + Ord> JoinedOrders<T> {
    /// Adds the orders of a trace. `test_of` identifies a test by its name in the trace.
    pub fn add(&mut self, trace: &Trace, test_of: impl Fn(&str) -> T) {
        if trace.count_of(&[Kind::LockAcquire]) < 2 {
            return;
        }
        let facts = Facts::new(trace, &[]);
        let mut requests = nested(&facts).peekable();
        if requests.peek().is_none() {
            return;
        }
        let classes = Classes::of(trace, &mut self.texts);
        for src in Allowed::of(trace).lines_of(registry::LOCK_ORDER_INVERSION) {
            self.allowed.insert(self.texts.place(src));
        }

        let mut instances = Instances::default();
        let mut sightings: FxHashSet<(usize, Option<TestId>)> = FxHashSet::default();
        let mut work = trace.len().saturating_mul(4).max(WORK);
        for (request, _) in requests {
            // As in one trace, it is unknown which async tasks can run in parallel.
            let is_async = request.task.is_some_and(|task| facts.coverage().is_polled(task));
            if is_async || classes.at(&request).is_none() {
                continue;
            }
            let holds = self.outer_holds(&facts, &classes, request, &mut work);
            if work == 0 {
                self.is_cut_short = true;
                break;
            }
            if request.gives_up(trace) {
                continue;
            }
            for (held, place) in self.orders_of(&facts, &classes, request, &holds) {
                sightings.insert((place, trace.event(request.acquire).test()));
                instances.add(&facts, &held, &request, place);
            }
        }

        self.reversed.extend(instances.reversed());
        let tests = Vec::from_iter(trace.tests().ids().map(|test| Arc::new(test_of(&trace.tests().name(test)))));
        for (place, test) in sightings {
            self.orders[place].1.insert(test.map(|test| tests[test.index()].clone()));
        }
    }

    /// Returns the holds around `request`, one for each class and mode. If one has the class of the request, it notes that
    /// the class has ranks, and returns none.
    fn outer_holds(&mut self, facts: &Facts<'_>, classes: &Classes, request: Hold, work: &mut usize) -> Vec<Hold> {
        let mut holds: Vec<Hold> = Vec::new();
        for hold in outer(facts, request) {
            *work = work.saturating_sub(1 + holds.len());
            // Acquiring one lock twice is no matter of order.
            if *work == 0 || hold.lock == request.lock {
                return Vec::new();
            }
            let class = classes.at(&hold);
            if class == classes.at(&request) {
                let sites = [hold, request].map(|hold| self.site(facts, classes, &hold, request.acquire));
                self.ranked.insert(sites);
                return Vec::new();
            }
            if !holds.iter().any(|known| classes.at(known) == class && known.mode == hold.mode) {
                holds.push(hold);
            }
        }
        holds
    }

    /// Returns each of the `holds` around `request` that has an order, with the place of that order.
    fn orders_of(&mut self, facts: &Facts<'_>, classes: &Classes, request: Hold, holds: &[Hold]) -> Vec<(Hold, usize)> {
        let wanted = self.site(facts, classes, &request, request.acquire);
        let sites = Vec::from_iter(holds.iter().map(|hold| self.site(facts, classes, hold, request.acquire)));
        let mut places = Vec::new();
        for (hold, held) in holds.iter().zip(&sites) {
            // Go lets another goroutine unlock a mutex, which does not have to wait for this one.
            let is_handed_over = hold.release.is_some_and(|end| facts.trace().event(end).line() != hold.line);
            if held.class == Class::UNKNOWN || is_handed_over {
                continue;
            }
            let others = sites.iter().filter(|other| other.class != held.class);
            let mut gates = Vec::from_iter(others.map(|other| (other.class, other.mode)));
            gates.sort_by_key(|(class, _)| *class);
            if let Some(place) = self.place(Order { held: *held, wanted, gates }) {
                places.push((*hold, place));
            }
        }
        places
    }

    /// The site of `hold`, with the mode that it has at the event `now`.
    fn site(&mut self, facts: &Facts<'_>, classes: &Classes, hold: &Hold, now: EventId) -> Site {
        let src = facts.trace().event(hold.acquire).src().unwrap_or_default();
        Site {
            class: classes.at(hold).unwrap_or(Class::UNKNOWN),
            mode: facts.holds().mode_at(hold, now),
            src: self.texts.place(src),
        }
    }

    /// Returns the place of `order`, which is added if it is new and fits.
    fn place(&mut self, order: Order) -> Option<usize> {
        if let Some(place) = self.places.get(&order) {
            return Some(*place);
        }
        if self.orders.len() == MAX_ORDERS {
            self.is_cut_short = true;
            return None;
        }
        self.places.insert(order.clone(), self.orders.len());
        self.orders.push((order, BTreeSet::new()));
        Some(self.orders.len() - 1)
    }

    /// Returns one inversion for each set of classes that has any, and whether all orders were checked.
    ///
    /// A test that inspects a lock's data follows no order, so only the lines of the program count.
    pub fn inversions(&self, is_test_code: impl Fn(&str) -> bool) -> (Vec<Inversion<T>>, bool) {
        let places = self.places_in_program(is_test_code);
        let mut tests_by_edge = BTreeMap::<[Class; 2], BTreeSet<Option<&T>>>::new();
        for (order, tests) in places.iter().map(|place| &self.orders[*place]) {
            let known = tests_by_edge.entry([order.held.class, order.wanted.class]).or_default();
            known.extend(tests.iter().map(Option::as_deref));
        }

        let patterns = places.iter().map(|place| self.pattern(*place)).collect();
        let (cycles, is_whole) = LockOrders::of_patterns(patterns, self.texts.len()).cycles_by_task(WORK);
        let mut reported: Vec<BTreeSet<Class>> = Vec::new();
        let mut inversions = Vec::new();
        for cycle in cycles {
            let classes = BTreeSet::from_iter(cycle.iter().map(|place| self.orders[*place].0.held.class));
            // Short cycles come first, and their fix often covers the long ones.
            if reported.iter().any(|known| known.is_subset(&classes)) || !self.is_closed(&cycle) {
                continue;
            }
            let is_reversed = matches!(cycle[..], [one, other] if self.reversed.contains(&[one, other]));
            if !is_reversed && self.is_in_one_test(&cycle, &tests_by_edge) {
                continue;
            }
            if let Some(inversion) = self.describe(&cycle) {
                reported.push(classes);
                inversions.push(inversion);
            }
        }
        (inversions, is_whole && !self.is_cut_short)
    }

    /// Returns the places of the orders that can be part of an inversion. They are sorted by their lines, so that the
    /// result does not depend on which run came first.
    fn places_in_program(&self, is_test_code: impl Fn(&str) -> bool) -> Vec<usize> {
        let mut answers = FxHashMap::default();
        let mut is_in_program = |site: &Site| {
            let src = self.texts.get(site.src);
            *answers.entry(site.src).or_insert_with(|| !src.is_empty() && !is_test_code(src))
        };
        let ranked = self.ranked.iter().filter(|sites| sites.iter().all(&mut is_in_program));
        let ranked = FxHashSet::from_iter(ranked.map(|[site, _]| site.class));
        let mut counts =
            |site: &Site| !ranked.contains(&site.class) && !self.allowed.contains(&site.src) && is_in_program(site);
        let mut places = Vec::from_iter(0..self.orders.len());
        places.retain(|place| {
            let (order, _) = &self.orders[*place];
            counts(&order.held) && counts(&order.wanted)
        });
        places.sort_by_key(|place| {
            let (order, _) = &self.orders[*place];
            [order.held.src, order.wanted.src].map(|src| self.texts.get(src))
        });
        places
    }

    /// The order at `place` as a pattern whose locks are classes, and whose only task is that place.
    fn pattern(&self, place: usize) -> Pattern {
        let (Order { held, wanted, gates }, _) = &self.orders[place];
        let mut has = vec![(held.class.as_lock(), held.mode)];
        has.extend(gates.iter().map(|(class, mode)| (class.as_lock(), *mode)));
        has.sort_by_key(|(lock, _)| *lock);
        let requests = BTreeMap::from([(LineId::from_index(place), Vec::new())]);
        Pattern { wants: (wanted.class.as_lock(), wanted.mode), has, requests }
    }

    /// Whether each order of `cycle` is blocked by the held lock of the next one, and not only by one of its gates.
    fn is_closed(&self, cycle: &[usize]) -> bool {
        cycle.iter().zip(cycle.iter().cycle().skip(1)).all(|(place, next)| {
            let wanted = self.orders[*place].0.wanted;
            let held = self.orders[*next].0.held;
            wanted.class == held.class && !held.mode.goes_with(wanted.mode)
        })
    }

    /// Whether one test has all orders of the classes of `cycle`, at any lines.
    fn is_in_one_test(&self, cycle: &[usize], tests_by_edge: &BTreeMap<[Class; 2], BTreeSet<Option<&T>>>) -> bool {
        let orders = cycle.iter().map(|place| &self.orders[*place].0);
        let tests = orders.map(|order| &tests_by_edge[&[order.held.class, order.wanted.class]]);
        let mut not_in_all = tests.filter(|tests| !tests.contains(&None));
        let Some(mut common) = not_in_all.next().cloned() else { return true };
        for tests in not_in_all {
            common.retain(|test| tests.contains(test));
        }
        !common.is_empty()
    }

    /// Names a test for each order of `cycle`. Returns `None` unless at least two different tests are involved.
    fn describe(&self, cycle: &[usize]) -> Option<Inversion<T>> {
        let tests_of = |place: usize| self.orders[place].1.iter().flatten();
        let acquisition = |site: Site| Acquisition {
            lock: classes::shown(site.class, &self.texts),
            src: self.texts.get(site.src).to_owned(),
        };
        let mut inversion: Inversion<T> = Vec::new();
        for place in cycle {
            // A test that has few of the other orders is the clearest example, and one that is not named yet even more so.
            let test = tests_of(*place).min_by_key(|test| {
                let is_named = inversion.iter().any(|order| order.test == ***test);
                (is_named, cycle.iter().filter(|other| tests_of(**other).any(|it| it == *test)).count())
            })?;
            let (Order { held, wanted, .. }, _) = self.orders[*place];
            inversion.push(TestedOrder { test: T::clone(test), held: acquisition(held), wanted: acquisition(wanted) });
        }
        let has_several_tests = inversion.iter().any(|order| order.test != inversion[0].test);
        has_several_tests.then_some(inversion)
    }
}

impl Instances {
    /// Notes that `request` was made during `held`, which is the order at `place`.
    fn add(&mut self, facts: &Facts<'_>, held: &Hold, request: &Hold, place: usize) {
        self.orders.entry((request.line, held.lock, request.lock)).or_default().insert(place);
        let is_new = |lock| facts.holds().of_lock(lock).next().is_none_or(|first| first.acquire >= held.acquire);
        if is_new(held.lock) || is_new(request.lock) {
            self.with_new_lock.insert(place);
        }
    }

    /// Returns the pairs for [`JoinedOrders::reversed`], each in both directions.
    fn reversed(&self) -> Vec<[usize; 2]> {
        let mut pairs = Vec::new();
        for ((line, held, wanted), places) in &self.orders {
            let Some(opposites) = self.orders.get(&(*line, *wanted, *held)) else { continue };
            for place in places {
                pairs.extend(opposites.iter().map(|opposite| [*place, *opposite]));
            }
        }
        pairs.retain(|pair| !pair.iter().any(|place| self.with_new_lock.contains(place)));
        pairs
    }
}
