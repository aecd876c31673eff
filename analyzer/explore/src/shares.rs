//! Divides the time of a search among the tests of a suite.
//!
//! First runs come first, and long ones take turns in growing slices. After that the tests share the workers' time by
//! their weights, as in fair queueing, so a long test gets fewer runs than a short one.

use std::time::Duration;

use super::tuning::suite as tuning;

/// What one test has been given.
#[derive(Clone, Debug, Default)]
pub struct Share {
    /// 1 for an ordinary test.
    pub weight: f64,
    /// Whether it needs no more runs.
    pub is_settled: bool,
    /// Whether its next run comes before the later runs of other tests, and beside none of its own.
    pub is_urgent: bool,
    /// Whether it must not run beside itself or another such test.
    pub is_exclusive: bool,
    pub has_failed: bool,
    /// Whether each run is like a new test, so that no number of runs or failures lowers its share.
    pub is_always_new: bool,
    /// Whether it is among the tests that together get half of the time, however many first runs are waiting.
    pub is_reserved: bool,
    /// Whether it gets some of its runs in the phase that otherwise has only first runs.
    pub starts_early: bool,
    /// Whether it leaves the first seconds to other tests, and then catches up.
    pub starts_late: bool,
    /// Whether other tests wait for its result. Its first run then begins with a long slice.
    pub is_awaited: bool,
    /// First runs begin in this order.
    pub rank: u8,
    /// The time of all its runs.
    pub spent: Duration,
    /// The same in seconds, with each run divided by its weight at the time. The test with the least runs next.
    served: f64,
    running: u32,
    /// The number and the time of its runs that finished.
    finished: u32,
    finished_in: Duration,
    /// The time that a run has had without finishing.
    pub too_short: Option<Duration>,
    /// The number of its suspended run.
    suspended: Option<usize>,
    /// Its runs in earlier searches of the same build.
    pub earlier_runs: u64,
    /// The number of runs since one showed something new.
    stale: u32,
}

impl Share {
    /// The mean time of its runs that finished.
    pub fn usual(&self) -> Option<Duration> {
        self.finished_in.checked_div(self.finished)
    }

    /// Takes this for the time of a run, unless one has begun. It then gets no first run ahead of the others.
    pub fn guess(&mut self, time: Duration) {
        if self.finished == 0 && self.running == 0 {
            self.finished = 1;
            self.finished_in = time;
        }
    }

    pub fn has_begun(&self) -> bool {
        self.running > 0 || !self.spent.is_zero()
    }

    fn has_few_runs(&self) -> bool {
        self.is_always_new || !self.has_failed && u64::from(self.finished) + self.earlier_runs < tuning::FEW_RUNS
    }

    fn current_weight(&self) -> f64 {
        if self.is_always_new {
            return self.weight;
        }
        let weight = if self.has_failed { self.weight * tuning::FAILED_WEIGHT } else { self.weight };
        weight * (1.0 / (1.0 + f64::from(self.stale) / tuning::STALE_RUNS)).max(tuning::MIN_STALE_WEIGHT)
    }

    /// What it will have been served when its runs in progress, and half of one more, have ended.
    fn priority(&self) -> f64 {
        let runs = f64::from(self.running) + 0.5;
        self.served + runs * self.usual().unwrap_or_default().as_secs_f64() / self.current_weight()
    }
}

/// The permission for one run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Turn {
    pub test: usize,
    /// After this long, the run is to be set aside.
    pub limit: Duration,
    /// After this long, it is to be suspended.
    pub slice: Option<Duration>,
}

pub enum Grant {
    Start(Turn),
    /// The suspended run with this number continues, until it has had this much time in all.
    Resume(usize, Duration),
}

/// How a run ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    /// It showed a line or an order that no earlier run of its test had.
    New,
    Familiar,
    SetAside,
    /// It says nothing about how long the test takes.
    Other,
}

#[derive(Debug, Default)]
pub struct Shares {
    pub tests: Vec<Share>,
    workers: usize,
    time: Duration,
    /// Whether only first runs may begin.
    pub only_first: bool,
    /// Whether the next first run would also be that of many other tests. It is then worth the time of the suspended runs.
    pub is_next_for_many: bool,
    /// The time of first runs, of further runs of tests that had few, and of all others.
    spent_on_first: Duration,
    spent_on_few: Duration,
    spent_on_many: Duration,
    /// The time of reserved tests, which is in none of those, and that of the phase with only first runs.
    spent_on_reserved: Duration,
    spent_before: Duration,
    /// The time of the tests that start early, in that phase. It is in none of the others.
    spent_early: Duration,
}

impl Shares {
    pub fn new(time: Duration, workers: usize) -> Shares {
        Shares { time, workers, ..Shares::default() }
    }

    /// Adds a test. It starts level with the others, so that it does not get all the time until it has caught up.
    ///
    /// With a `guess` of how long it takes, it gets no first run ahead of the others.
    pub fn add(&mut self, weight: f64, guess: Option<Duration>) {
        // A first run in progress has not been charged yet.
        let is_waiting = |it: &Share| it.running == 0 && it.too_short.is_none();
        let active = self.tests.iter().filter(|it| !it.is_settled && (it.finished > 0 || is_waiting(it)));
        let served = active.map(|it| it.served).min_by(f64::total_cmp).unwrap_or(0.0);
        let (finished, finished_in) = (guess.is_some().into(), guess.unwrap_or_default());
        self.tests.push(Share { weight, served, finished, finished_in, ..Share::default() });
    }

    /// Forgets how long a test takes, because it will run in another way.
    pub fn restart(&mut self, test: usize) {
        let Share { weight, spent, served, running, earlier_runs, .. } = self.tests[test];
        self.tests[test] = Share { weight, spent, served, running, earlier_runs, ..Share::default() };
    }

    /// Returns what runs next, if anything can now. `left` is the time until the end of the search.
    pub fn next(&mut self, left: Duration) -> Option<Grant> {
        if self.only_first {
            self.spent_before = self.spent_on_first;
        }
        let is_owed = (self.spent_on_few + self.spent_on_many) * tuning::CATCH_UP < self.spent_on_first;
        let turn = self
            .reserved(left)
            .or_else(|| self.early())
            .or_else(|| self.first_run(left))
            .or_else(|| self.repetition(left, |it| it.is_urgent))
            .or_else(|| if is_owed { self.fair(left) } else { None })
            .or_else(|| self.exclusive_first_run(left, |it| it.too_short.is_none()));
        if turn.is_none()
            && let Some(grant) = self.resume()
        {
            return Some(grant);
        }
        let deserves_retry = |it: &Share| !self.only_first && it.too_short.is_some_and(|time| time < left / 2);
        let turn = turn.or_else(|| self.exclusive_first_run(left, deserves_retry)).or_else(|| self.fair(left));
        let turn = turn.or_else(|| self.repetition(left, |it| it.is_reserved))?;
        self.tests[turn.test].running += 1;
        Some(Grant::Start(turn))
    }

    /// Returns a run of one of the `owed` tests, which may begin although the time is over.
    pub fn overtime(&mut self, left: Duration, owed: impl Fn(usize) -> bool) -> Option<Grant> {
        let (test, _) = self.open().find(|(test, it)| owed(*test) && it.usual().is_some_and(|usual| usual < left))?;
        self.tests[test].running += 1;
        Some(Grant::Start(Turn { test, limit: left, slice: None }))
    }

    /// Returns a run of `test` out of turn, even if it is settled. Returns `None` if it must wait for another run.
    pub fn extra(&mut self, test: usize) -> Option<Turn> {
        if self.tests[test].is_exclusive && self.has_exclusive_run() {
            return None;
        }
        let limit = self.outlier_limit(self.tests[test].usual()?);
        self.tests[test].running += 1;
        Some(Turn { test, limit, slice: None })
    }

    /// Ends such a run. The time that it has `used` does not delay the test's other runs.
    pub fn end_extra(&mut self, turn: Turn, used: Duration) {
        let share = &mut self.tests[turn.test];
        share.running -= 1;
        share.spent += used;
    }

    fn has_exclusive_run(&self) -> bool {
        self.tests.iter().any(|it| it.is_exclusive && it.running > 0 && it.suspended.is_none())
    }

    /// Returns the tests that can begin a run now.
    fn open(&self) -> impl Iterator<Item = (usize, &Share)> {
        let is_blocked = self.has_exclusive_run();
        self.tests.iter().enumerate().filter(move |(_, it)| {
            let runs_alone = it.finished == 0 || it.is_urgent;
            !(it.is_settled || it.is_exclusive && is_blocked || runs_alone && it.running > 0)
        })
    }

    fn reserved(&self, left: Duration) -> Option<Turn> {
        let others = self.spent_on_first - self.spent_before + self.spent_on_few + self.spent_on_many;
        if self.spent_on_reserved < others { self.repetition(left, |it| it.is_reserved) } else { None }
    }

    /// Returns a run of a test that starts early, unless those have had their part of the time.
    fn early(&self) -> Option<Turn> {
        let is_owed = self.spent_early * tuning::CATCH_UP < self.spent_on_first;
        let has_time = self.time_used_early() < self.time.mul_f64(tuning::EARLY_SHARE);
        if !self.only_first || !is_owed || !has_time {
            return None;
        }
        let (test, share) = self.open().filter(|(_, it)| it.starts_early).min_by_key(|(_, it)| it.spent)?;
        Some(Turn { test, limit: self.outlier_limit(share.usual()?), slice: None })
    }

    /// Returns how much of the search's own time has been used in the phase of first runs.
    pub fn time_used_early(&self) -> Duration {
        self.spent_early / self.workers.max(1) as u32
    }

    /// Returns the test that is next to begin its first run, among those that can run beside others.
    pub fn next_to_begin(&self) -> Option<usize> {
        let waiting = self.open().filter(|(_, it)| it.finished == 0 && it.too_short.is_none() && !it.is_exclusive);
        waiting.min_by_key(|(_, it)| it.rank).map(|(test, _)| test)
    }

    fn first_run(&self, left: Duration) -> Option<Turn> {
        let begun = self.tests.iter().filter(|it| it.finished == 0 && it.running > 0).count();
        let test = self.next_to_begin()?;
        let slice = if self.tests[test].is_awaited { self.longest_slice() } else { tuning::FIRST_SLICE };
        let limit = if self.only_first { tuning::LONGEST_FIRST_RUN } else { Duration::MAX };
        let has_room = begun < self.workers + tuning::SUSPENDED;
        let has_time = self.only_first || self.is_next_for_many || self.fits_beside_suspended(left);
        (has_room && has_time).then_some(Turn { test, limit, slice: Some(slice) })
    }

    /// Whether the time that is `left` is likely to be enough for the suspended runs and one more first run.
    /// If it is not, that run would only take their time, and the search would end with all of them unfinished.
    fn fits_beside_suspended(&self, left: Duration) -> bool {
        let suspended = self.tests.iter().filter(|it| it.suspended.is_some());
        let used = Vec::from_iter(suspended.filter_map(|it| it.too_short));
        if used.is_empty() {
            return true;
        }
        let Some(typical) = self.median_time() else { return true };
        let owed: Duration = used.into_iter().map(|used| typical.saturating_sub(used)).sum();
        (owed + typical) / self.workers.max(1) as u32 <= left
    }

    /// Returns the median of the usual times of the tests that have run.
    fn median_time(&self) -> Option<Duration> {
        let measured = self.tests.iter().filter(|it| !it.spent.is_zero());
        let mut times = Vec::from_iter(measured.filter_map(Share::usual));
        times.sort_unstable();
        times.get(times.len() / 2).copied()
    }

    fn longest_slice(&self) -> Duration {
        self.time.mul_f64(tuning::SLICE_SHARE).max(tuning::FIRST_SLICE * tuning::SLICE_GROWTH)
    }

    /// Such a run cannot be suspended, so it must leave some time to the others.
    fn exclusive_first_run(&self, left: Duration, is_wanted: impl Fn(&Share) -> bool) -> Option<Turn> {
        let (test, _) = self.open().find(|(_, it)| it.finished == 0 && it.is_exclusive && is_wanted(it))?;
        let has_rival = self.open().any(|(other, it)| other != test && (it.is_exclusive || self.workers == 1));
        let limit = match self.only_first {
            true if self.tests.len() == 1 => tuning::LONGEST_ONLY_RUN,
            true => tuning::LONGEST_FIRST_RUN,
            false if has_rival => left / 3 * 2,
            false => left,
        };
        Some(Turn { test, limit, slice: None })
    }

    fn resume(&mut self) -> Option<Grant> {
        // Equal turns would let none of several long runs finish, so one goes on until it has had a whole round.
        let round = self.time.mul_f64(tuning::ROUND_SHARE).as_millis().max(1);
        let longest = self.longest_slice();
        let rank = |used: Duration| (used.as_millis() / round, std::cmp::Reverse(used));
        let share =
            self.tests.iter_mut().filter(|it| it.suspended.is_some()).min_by_key(|it| it.too_short.map(rank))?;
        let used = share.too_short?;
        Some(Grant::Resume(share.suspended.take()?, used + (used * tuning::SLICE_GROWTH).min(longest)))
    }

    fn fair(&self, left: Duration) -> Option<Turn> {
        let must_catch_up = self.spent_on_few <= self.spent_on_many * tuning::CATCH_UP;
        let few = if must_catch_up { self.repetition(left, |it| it.has_few_runs() && !it.is_reserved) } else { None };
        few.or_else(|| self.repetition(left, |it| !it.is_reserved))
    }

    /// Returns a run of the wanted test that has been served least, among those that are likely to end in time.
    fn repetition(&self, left: Duration, is_wanted: impl Fn(&Share) -> bool) -> Option<Turn> {
        let fitting = self
            .open()
            .filter(|(_, it)| !self.only_first && is_wanted(it) && it.usual().is_some_and(|usual| usual < left));
        let head_start = self.time.mul_f64(tuning::HEAD_START_SHARE).min(tuning::LONGEST_HEAD_START);
        let is_early = self.time.saturating_sub(left) < head_start;
        let waits = |it: &Share| is_early && it.starts_late;
        let order = |a: &Share, b: &Share| waits(a).cmp(&waits(b)).then(a.priority().total_cmp(&b.priority()));
        let (test, share) = fitting.min_by(|(_, a), (_, b)| order(a, b))?;
        Some(Turn { test, limit: self.outlier_limit(share.usual()?), slice: None })
    }

    /// Returns the time after which a run is set aside, if its test takes this `usual` time.
    fn outlier_limit(&self, usual: Duration) -> Duration {
        let generous = (usual * tuning::OUTLIER_FACTOR).min(self.time.mul_f64(tuning::OUTLIER_SHARE));
        generous.max(usual * tuning::LOW_OUTLIER_FACTOR).max(tuning::MIN_OUTLIER)
    }

    /// Notes that the first run of `test`, which has this `number`, is suspended after it has `used` so much time.
    pub fn suspend(&mut self, test: usize, number: usize, used: Duration) {
        let share = &mut self.tests[test];
        self.spent_on_first += used.saturating_sub(share.too_short.replace(used).unwrap_or_default());
        share.suspended = Some(number);
    }

    /// Ends a turn. Its run `took` so long, and with the shrinking of a failure it `used` so much of a worker's time.
    pub fn end(&mut self, turn: Turn, ending: Ending, took: Duration, used: Duration) {
        let share = &mut self.tests[turn.test];
        match share.finished {
            0 => self.spent_on_first += used.saturating_sub(share.too_short.take().unwrap_or_default()),
            _ if share.starts_early && self.only_first => self.spent_early += used,
            _ if share.is_reserved => self.spent_on_reserved += used,
            _ if share.has_few_runs() => self.spent_on_few += used,
            _ => self.spent_on_many += used,
        }
        share.suspended = None;
        share.running -= 1;
        share.spent += used;
        share.served += used.as_secs_f64() / share.current_weight();
        match ending {
            Ending::New | Ending::Familiar => {
                (share.finished, share.finished_in) = (share.finished.saturating_add(1), share.finished_in + took);
                share.stale = if ending == Ending::New { 0 } else { share.stale.saturating_add(1) };
            }
            Ending::SetAside => share.too_short = Some(took),
            Ending::Other => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// Plays a search of 60 s on one worker, and returns how many runs of each test finished.
    fn finished(tests: &[(Duration, Ending)]) -> Vec<u32> {
        let (mut left, mut shares) = (60_000 * MS, Shares::new(60_000 * MS, 1));
        tests.iter().for_each(|_| shares.add(1.0, None));
        let mut open = vec![None; tests.len()];
        while !left.is_zero()
            && let Some(grant) = shares.next(left)
        {
            let ((turn, used), end) = match grant {
                Grant::Start(turn) => ((turn, Duration::ZERO), turn.slice.unwrap_or(turn.limit)),
                Grant::Resume(test, end) => (open[test].unwrap(), end),
            };
            let (time, ending) = tests[turn.test];
            left = left.saturating_sub(time.min(end) - used);
            if time <= end {
                shares.end(turn, ending, time, time);
            } else {
                open[turn.test] = Some((turn, end));
                shares.suspend(turn.test, turn.test, end);
            }
        }
        shares.tests.iter().map(|test| test.finished).collect()
    }

    #[test]
    fn tests_share_time_and_not_runs() {
        let runs = finished(&[(10 * MS, Ending::New), (1000 * MS, Ending::New)]);
        assert!((2900..3100).contains(&runs[0]) && (29..=31).contains(&runs[1]), "{runs:?}");
    }

    #[test]
    fn a_test_that_shows_nothing_new_gets_less() {
        let runs = finished(&[(10 * MS, Ending::New), (10 * MS, Ending::Familiar)]);
        assert!(runs[0] > 8 * runs[1] && runs[1] > 400, "{runs:?}");
    }

    #[test]
    fn endless_tests_leave_time_for_a_short_one() {
        let endless = (Duration::MAX, Ending::New);
        let runs = finished(&[endless, endless, endless, (10 * MS, Ending::New)]);
        assert!(runs[..3] == [0; 3] && runs[3] > 1000, "{runs:?}");
    }

    #[test]
    fn a_long_test_finishes_among_many_short_ones() {
        let mut tests = vec![(10 * MS, Ending::New); 100];
        tests[0].0 = 30_000 * MS;
        let runs = finished(&tests);
        assert!(runs[0] == 1 && runs[1..].iter().all(|runs| *runs > 20), "{runs:?}");
    }

    #[test]
    fn a_slow_first_run_does_not_hold_back_a_test_that_is_added_after_it() {
        let mut shares = Shares::new(60_000 * MS, 1);
        (0..2).for_each(|_| shares.add(1.0, None));
        let run = |shares: &mut Shares, time| {
            let Some(Grant::Start(turn)) = shares.next(60_000 * MS) else { panic!("nothing to run") };
            shares.end(turn, Ending::New, time, time);
        };
        run(&mut shares, 5000 * MS);
        shares.add(1.0, Some(MS));
        (0..100).for_each(|_| run(&mut shares, MS));
        assert!(shares.tests[2].finished > 40, "{shares:?}");
    }

    #[test]
    fn a_test_that_starts_late_waits_and_then_catches_up() {
        let mut shares = Shares::new(60_000 * MS, 1);
        (0..2).for_each(|_| shares.add(1.0, Some(100 * MS)));
        shares.tests.iter_mut().for_each(|test| test.is_always_new = true);
        shares.tests[1].starts_late = true;
        let mut order = Vec::new();
        for left in (2..=600).rev() {
            let Some(Grant::Start(turn)) = shares.next(left * 100 * MS) else { panic!("nothing to run") };
            shares.end(turn, Ending::New, 100 * MS, 100 * MS);
            order.push(turn.test);
        }
        assert_eq!(order.iter().position(|test| *test == 1), Some(150));
        assert!(shares.tests[0].finished.abs_diff(shares.tests[1].finished) <= 1, "{shares:?}");
    }

    #[test]
    fn exclusive_tests_never_overlap() {
        let mut shares = Shares::new(60_000 * MS, 4);
        (0..3).for_each(|_| shares.add(1.0, None));
        shares.tests[..2].iter_mut().for_each(|test| test.is_exclusive = true);
        while shares.next(1000 * MS).is_some() {}
        assert_eq!(Vec::from_iter(shares.tests.iter().map(|test| test.running)), [1, 0, 1]);
    }

    #[test]
    fn some_long_tests_finish_if_not_all_can() {
        assert!(finished(&[(15_000 * MS, Ending::New); 9]).iter().filter(|runs| **runs > 0).count() >= 2);
    }

    #[test]
    fn only_a_first_run_for_many_tests_begins_at_the_cost_of_a_suspended_one() {
        let mut shares = Shares::new(8000 * MS, 1);
        (0..3).for_each(|_| shares.add(1.0, None));
        let [Some(Grant::Start(first)), Some(Grant::Start(second))] = [(); 2].map(|()| shares.next(8000 * MS)) else {
            panic!("two first runs must begin");
        };
        shares.end(first, Ending::New, 3000 * MS, 3000 * MS);
        shares.suspend(second.test, 2, 250 * MS);

        assert_eq!(shares.first_run(4750 * MS), None);
        shares.is_next_for_many = true;
        assert_eq!(shares.first_run(4750 * MS).map(|turn| turn.test), Some(2));
    }

    #[test]
    fn no_first_run_begins_at_the_cost_of_those_that_have_begun() {
        let runs = finished(&[(700 * MS, Ending::New); 200]);
        assert_eq!(runs.iter().sum::<u32>(), 60_000 / 700, "{runs:?}");
    }

    #[test]
    fn no_first_run_is_thrown_away() {
        assert!(!finished(&[(1300 * MS, Ending::New); 30]).contains(&0));
    }
}
