//! Divides the time of a search among the tests of a suite.
//!
//! Each test first gets one short attempt. After that the tests share the workers' time by their weights, as in fair
//! queueing, so a long test gets fewer runs than a short one. A test that has never finished gets longer and longer
//! attempts from a separate part of the time.

use std::time::Duration;

use super::tuning::suite as tuning;

/// What one test has been given.
#[derive(Clone, Debug, Default)]
pub(crate) struct Share {
    /// 1 for an ordinary test.
    pub(crate) weight: f64,
    /// Whether it needs no more runs.
    pub(crate) is_settled: bool,
    /// Whether its next run comes before the later runs of other tests, and beside none of its own.
    pub(crate) is_urgent: bool,
    /// Whether it must not run beside itself or another such test.
    pub(crate) is_exclusive: bool,
    pub(crate) has_failed: bool,
    /// The time of all its runs.
    pub(crate) spent: Duration,
    /// The same in seconds, with each run divided by its weight at the time. The test with the least runs next.
    served: f64,
    running: u32,
    /// The number and the time of its runs that finished.
    finished: u32,
    finished_in: Duration,
    /// The longest attempt that did not finish.
    pub(crate) too_short: Option<Duration>,
    /// The number of runs since one showed something new.
    stale: u32,
}

impl Share {
    /// The mean time of its runs that finished.
    pub(crate) fn usual(&self) -> Option<Duration> {
        self.finished_in.checked_div(self.finished)
    }

    fn current_weight(&self) -> f64 {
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
pub(crate) struct Turn {
    pub(crate) test: usize,
    /// After this long, the run is to be set aside.
    pub(crate) limit: Duration,
    is_retry: bool,
}

/// How a run ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    /// It showed a line or an order that no earlier run of its test had.
    New,
    Familiar,
    SetAside,
    /// It says nothing about how long the test takes.
    Other,
}

#[derive(Debug)]
pub(crate) struct Shares {
    pub(crate) tests: Vec<Share>,
    workers: usize,
    /// The time of all workers together, and the part of it that retries have used or been promised.
    capacity: Duration,
    retried: Duration,
    retrying: usize,
    /// The time of the runs of tests that had finished before.
    repeated: Duration,
}

impl Shares {
    pub(crate) fn new(time: Duration, workers: usize) -> Shares {
        let capacity = time.saturating_mul(workers.try_into().unwrap_or(u32::MAX));
        Shares { tests: Vec::new(), workers, capacity, retried: Duration::ZERO, retrying: 0, repeated: Duration::ZERO }
    }

    /// Adds a test. It starts level with the others, so that it does not get all the time until it has caught up.
    ///
    /// With a `guess` of how long it takes, it gets no first run ahead of the others.
    pub(crate) fn add(&mut self, weight: f64, guess: Option<Duration>) {
        let active = self.tests.iter().filter(|it| !it.is_settled && it.finished > 0);
        let served = active.map(|it| it.served).min_by(f64::total_cmp).unwrap_or(0.0);
        let (finished, finished_in) = (guess.is_some().into(), guess.unwrap_or_default());
        self.tests.push(Share { weight, served, finished, finished_in, ..Share::default() });
    }

    /// Forgets how long a test takes, because it will run in another way.
    pub(crate) fn restart(&mut self, test: usize) {
        let Share { weight, spent, served, running, .. } = self.tests[test];
        self.tests[test] = Share { weight, spent, served, running, ..Share::default() };
    }

    /// The next run, if any can start now and is likely to end within the time that is `left`.
    pub(crate) fn next(&mut self, left: Duration) -> Option<Turn> {
        let is_blocked = self.tests.iter().any(|it| it.is_exclusive && it.running > 0);
        let can_start = |it: &Share| {
            let is_first = it.finished == 0 || it.is_urgent;
            !(it.is_settled || it.is_exclusive && is_blocked || is_first && it.running > 0)
        };
        let open = || self.tests.iter().enumerate().filter(|(_, it)| can_start(it));
        let usual = |(test, share): (usize, &Share)| {
            let (usual, most) = (share.usual()?, self.capacity.mul_f64(tuning::OUTLIER_SHARE / self.workers as f64));
            let limit =
                (usual * tuning::OUTLIER_FACTOR).min(most).max(usual * tuning::RETRY_GROWTH).max(tuning::MIN_OUTLIER);
            Some(Turn { test, limit, is_retry: false })
        };
        let fitting = || open().filter(|(_, it)| it.usual().is_some_and(|usual| usual < left));
        let urgent = || fitting().find(|(_, it)| it.is_urgent).and_then(usual);
        let first = || {
            let (test, _) = open().find(|(_, it)| it.finished == 0 && it.too_short.is_none())?;
            Some(Turn { test, limit: self.first_limit(), is_retry: false })
        };
        let fair = || fitting().min_by(|(_, a), (_, b)| a.priority().total_cmp(&b.priority())).and_then(usual);
        let retry = |pool: Duration| {
            let long = open().filter(|(_, it)| it.finished == 0).filter_map(|(test, it)| Some((it.too_short?, test)));
            let long = Vec::from_iter(long.filter(|(too_short, _)| *too_short < left));
            let (too_short, test) = *long.iter().min()?;
            let limit = (pool / long.len() as u32).max(too_short.saturating_mul(tuning::RETRY_GROWTH));
            Some(Turn { test, limit, is_retry: true })
        };
        let pool = self.capacity.mul_f64(tuning::RETRIES_SHARE).checked_sub(self.retried);
        let has_room = self.retrying == 0 || self.retrying + 1 < self.workers;
        let pooled = || retry(pool.filter(|_| has_room)?).filter(|turn| Some(turn.limit) <= pool);
        let spare = || retry(left.saturating_mul(self.workers as u32));
        let early = || (self.repeated < self.capacity.mul_f64(tuning::SHARE_BEFORE_RETRIES)).then(fair).flatten();
        let turn = first().or_else(urgent).or_else(early).or_else(pooled).or_else(fair).or_else(spare)?;
        let turn = Turn { limit: turn.limit.min(left), ..turn };
        self.tests[turn.test].running += 1;
        if turn.is_retry {
            (self.retried, self.retrying) = (self.retried.saturating_add(turn.limit), self.retrying + 1);
        }
        Some(turn)
    }

    fn first_limit(&self) -> Duration {
        match self.tests.len() {
            count if count <= self.workers => Duration::MAX,
            count => self.capacity.mul_f64(tuning::FIRST_RUNS_SHARE / count as f64).max(tuning::MIN_FIRST_RUN),
        }
    }

    /// Ends a turn. Its run `took` so long, and with the shrinking of a failure it `used` so much of a worker's time.
    pub(crate) fn end(&mut self, turn: Turn, ending: Ending, took: Duration, used: Duration) {
        if turn.is_retry {
            self.retried = self.retried.saturating_sub(turn.limit) + used;
            self.retrying -= 1;
        }
        let share = &mut self.tests[turn.test];
        self.repeated += if share.finished > 0 { used } else { Duration::ZERO };
        share.running -= 1;
        share.spent += used;
        share.served += used.as_secs_f64() / share.current_weight();
        match ending {
            Ending::New | Ending::Familiar => {
                (share.finished, share.finished_in) = (share.finished.saturating_add(1), share.finished_in + took);
                share.stale = if ending == Ending::New { 0 } else { share.stale.saturating_add(1) };
            }
            Ending::SetAside => share.too_short = share.too_short.max(Some(turn.limit)),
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
        while let Some(turn) = shares.next(left) {
            let (time, ending) = tests[turn.test];
            let (took, ending) = if time <= turn.limit { (time, ending) } else { (turn.limit, Ending::SetAside) };
            shares.end(turn, ending, took, took);
            left -= took;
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
    fn exclusive_tests_never_overlap() {
        let mut shares = Shares::new(60_000 * MS, 4);
        (0..3).for_each(|_| shares.add(1.0, None));
        shares.tests[..2].iter_mut().for_each(|test| test.is_exclusive = true);
        let started = Vec::from_iter(std::iter::from_fn(|| shares.next(1000 * MS)).map(|turn| turn.test));
        assert_eq!(started, [0, 2]);
    }
}
