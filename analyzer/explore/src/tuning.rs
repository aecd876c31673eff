//! The shares of time and the limits of the searches, each with its reason.

use std::time::Duration;

/// The search of a suite.
pub mod suite {
    use super::Duration;

    /// A saved failure whose replay passes gets this many directed runs. All of them share this part of the time.
    pub const NEAR_RUNS: u64 = 20;
    pub const NEAR_SHARE: f64 = 0.2;

    /// Without `--for`: the time of the search, and before that the limits of each test's first run and of all of them.
    pub const TIME: Duration = Duration::from_secs(60);
    pub const LONGEST_FIRST_RUN: Duration = Duration::from_secs(3 * 60);
    pub const ALL_FIRST_RUNS: Duration = Duration::from_secs(15 * 60);
    /// The only test, if it runs in real time, may be a script with a whole suite.
    pub(crate) const LONGEST_ONLY_RUN: Duration = Duration::from_secs(10 * 60);
    /// A first run is suspended after this long, so that it cannot keep short tests from starting. Its next slices grow
    /// by this factor, up to this share of the time.
    pub(crate) const FIRST_SLICE: Duration = Duration::from_millis(250);
    pub(crate) const SLICE_GROWTH: u32 = 4;
    pub(crate) const SLICE_SHARE: f64 = 0.1;
    /// A first run gives way to other long ones each time that it has had this share of the time.
    pub(crate) const ROUND_SHARE: f64 = 0.3;
    /// Besides one for each worker, this many first runs can be open. A suspended run keeps its memory.
    pub const SUSPENDED: usize = 4;
    /// After this share of the time, a first run gives way to the runs of its subtests, if it has any.
    pub const SHARE_BEFORE_SUBTESTS: f64 = 0.05;
    /// Fewer runs than these hardly reach each stage of a search twice.
    pub const FEW_RUNS: u64 = 10;
    /// The tests without a run get this many times the time of the others. Among those, so do the tests with few runs.
    pub const CATCH_UP: u32 = 2;
    /// A later run is set aside after this many times its test's mean time, or after the minimum. If that would be more
    /// than the share of the search's time, the lower factor applies.
    pub const LOW_OUTLIER_FACTOR: u32 = 3;
    pub const OUTLIER_FACTOR: u32 = 10;
    pub(crate) const OUTLIER_SHARE: f64 = 0.125;
    pub const MIN_OUTLIER: Duration = Duration::from_secs(1);
    /// A scenario ends by itself, and one that takes long has often found a livelock.
    pub const SCENARIO_OUTLIER: Duration = Duration::from_secs(10);
    /// Until a test has failed or had such a scenario, one may take this share of the time that is left.
    pub const SLOW_SCENARIO_SHARE: f64 = 0.75;
    /// A test without concurrency gets one round of all stages, while other tests can use the time.
    pub const RUNS_WITHOUT_CONCURRENCY: u64 = 32;

    /// A test's weight halves after this many runs in a row without a new line or order, and falls further after more.
    pub(crate) const STALE_RUNS: f64 = 20.0;
    /// It never falls below this share, because a rare failure can hide behind familiar lines.
    pub(crate) const MIN_STALE_WEIGHT: f64 = 0.1;
    /// A test that has failed keeps this share of its weight, to find its other failures.
    pub(crate) const FAILED_WEIGHT: f64 = 0.25;

    /// In the search of a change: most flaky tests are flaky on the day that they are written, and a test that runs
    /// no changed function is seldom affected.
    pub const EDITED_WEIGHT: f64 = 16.0;
    pub const DISTANT_WEIGHT: f64 = 0.1;

    /// A test that has only failed gets a second opinion after this many runs. If it fails nine times in ten, it passes
    /// one of them more often than not.
    pub const RUNS_BEFORE_OPINION: u64 = 8;
    /// A long test gets it after this share of the time instead.
    pub const SHARE_BEFORE_OPINION: f64 = 0.1;
    /// A second opinion may take this share, because it can need all tests of a package, or real time.
    pub const OPINION_SHARE: f64 = 0.25;
    /// A test that has failed in this many runs and passed in none gets no more.
    pub const RUNS_OF_FAILING_TEST: u64 = 100;
    /// A search that ends at the first failure gives a test this many runs to show the cause. A seed that fails by itself
    /// may need a pause, which only a later run tries.
    pub const RUNS_TO_EXPLAIN: u64 = 40;
    /// More subtests than this are a table of cases, and stay together.
    pub const MAX_SUBTESTS: usize = 300;

    /// The tests of a binary run together this often. If they are threads, whose order varies too, they go on for as long
    /// as any test is searched.
    pub const RUNS_IN_ORDER: u64 = 30;
    pub const RUNS_AT_ONCE: u64 = 300;
    /// For each of them that cannot be simulated, those runs get this weight, and no limit.
    pub const REAL_GROUP_WEIGHT: f64 = 4.0;
    /// Such a run has at most this many tests, which together take at most this share of the time.
    pub const TESTS_IN_ORDER: usize = 200;
    pub const TESTS_AT_ONCE: usize = 8;
    pub const TOGETHER_SHARE: f64 = 0.03;
    /// Two of them may take this share.
    pub const PAIR_SHARE: f64 = 0.1;

    /// Plain runs in real time get this share of the time. Each takes about this long at most, unless there
    /// is time for [`FEWEST_PLAIN_RUNS`] of every test. Once no test needs simulated runs, the share is halved, and a
    /// binary gets at most this many.
    pub const PLAIN_SHARE: f64 = 0.2;
    pub const QUICK: Duration = Duration::from_millis(500);
    pub const PLAIN_RUNS: u64 = 1000;
    pub const FEWEST_PLAIN_RUNS: u32 = 2;
    /// A binary runs as a whole if there is time for this many such runs of each.
    pub const FEWEST_WHOLE_RUNS: u32 = 3;
    /// They get this share if every test is too slow for [`STARVED_RUNS`] simulated runs, about one round of all stages.
    pub const STARVED_PLAIN_SHARE: f64 = 0.5;
    pub const STARVED_RUNS: u32 = 30;
    /// How many runs in real time follow one that could not be simulated, unlike the others of its test.
    pub const REPEATS_AFTER_REFUSAL: usize = 50;
    /// A test whose first simulated run has had this share of the time gets plain runs meanwhile.
    pub const SHARE_BEFORE_PLAIN: f64 = 0.25;
    /// Returns the time after which a run in real time hangs. It outlasts the timeouts that tests commonly have.
    pub fn hang_time(usual: Duration) -> Duration {
        Duration::from_secs(15 + usual.as_secs().saturating_mul(2 * u64::from(OUTLIER_FACTOR)))
    }
    /// A run may hang if the end of the search stops it after this share of that time.
    pub const SHARE_OF_POSSIBLE_HANG: f64 = 0.2;

    /// An estimate of how many times slower the race detector makes a test. The test is sure to get a run with it if that
    /// takes at most this share of the time, and its further ones have this weight.
    pub const RACE_SLOWDOWN: u32 = 10;
    pub const RACE_RUN_SHARE: f64 = 0.3;
    pub const RACE_WEIGHT: f64 = 0.25;

    /// A test joins the batches of its binary if it takes at most this many times as long as the shortest, which is
    /// about the start of a process.
    pub const SHORT_FACTOR: u32 = 3;
    /// If the shortest takes longer than this, that is its own work.
    pub const LONGEST_START: Duration = Duration::from_millis(50);
    /// The weight of the batches, for each such test. Its runs alone go on, because only they teach the search.
    pub const BATCH_WEIGHT: f64 = 0.5;
    /// A batch is lost if a test ends its process early. They end once this many more are lost than not.
    pub const SPARE_BATCHES: u64 = 8;

    /// The first runs of a binary share processes if this many are left, and their starts would take this share of the time.
    pub const SURVEY_TESTS: usize = 8;
    pub const SURVEY_SHARE: f64 = 0.05;
    /// Such a process may take this long for each test. After this many that did not get through, there are no more.
    pub const SURVEY_TIME_PER_TEST: Duration = Duration::from_millis(5);
    pub const LOST_SURVEYS: u32 = 2;

    /// The first scenarios are recorded in full, because the search learns from them where to delay tasks. After that, one
    /// in this many is. The period has no factor in common with that of the kinds of plan, so each kind gets full runs.
    pub const FIRST_FULL_RUNS: u64 = 3;
    pub const FULL_RUN_PERIOD: u64 = 9;
    /// Screening pauses while this many more lean runs have needed a full one than not.
    pub const SPARE_LEAN_RUNS: u64 = 8;

    /// The first runs of a lab can take minutes, so its scenarios may use this share of the search's time among them.
    pub(crate) const EARLY_SHARE: f64 = 0.4;
    /// While a search still tries new scenarios, examining the failed ones gets this share of the workers' time.
    pub const EXAMINING_SHARE: f64 = 0.25;
    /// Those that still wait near the end may take this share of the whole time.
    pub const LAST_EXAMINATIONS_SHARE: f64 = 0.3;
    /// Shrinking a scenario takes about as long as this many full runs of it.
    pub const RUNS_TO_SHRINK: u32 = 50;
    /// An examination has about this many runs even if its time is over. That matters if a scenario takes seconds.
    pub const FEWEST_RUNS_TO_EXAMINE: u32 = 8;
    /// Shrinking gets this part of an examination. The rest is for the experiments and the replay that follow.
    pub const SHRINKING_PART: f64 = 0.75;
    /// Once the course's tests have passed, scenarios get this share of their package's time. They find most of the
    /// remaining bugs, but some show only in a test of the course.
    pub const SCENARIO_SHARE: f64 = 0.85;
    /// Beside the scenarios of a service, those of its Raft have this weight. They take a fraction of the time each.
    pub const RAFT_OF_SERVICE_WEIGHT: f64 = 1.0 / 3.0;
    /// Those of its Raft wait for this part of the search, so that they do not delay the common bugs of the service.
    pub(crate) const HEAD_START_SHARE: f64 = 0.25;
    pub(crate) const LONGEST_HEAD_START: Duration = Duration::from_secs(15);
    /// This many scenarios are short. They show the common bugs soonest, and long ones show the rare bugs more often.
    pub(crate) const SHORT_SCENARIOS: u64 = 300;
    /// The course's tester gives a cluster this long for an election, so no delay in its tests is longer.
    pub(crate) const LONGEST_DELAY_IN_COURSE: Duration = Duration::from_secs(1);
    /// Each bug that a lab's scenarios have found adds this to their share, of which all its tests together have 1. A bug
    /// that only a test has found adds the same to the tests' share.
    pub const WEIGHT_OF_BUG: f64 = 3.0;

    /// The shrinking of all failures may take this share of the workers' time.
    pub const EXPLAINING_SHARE: f64 = 0.3;
    /// The shrinking of one failure may take this share of the time.
    pub const SHRINK_SHARE: f64 = 0.125;
    /// A few tests divide this larger share among them.
    pub const FEW_TESTS_SHRINK_SHARE: f64 = 0.5;
    /// All their failures together may take this share. Further runs of a test that has failed seldom say more.
    pub const FEW_TESTS_EXPLAINING_SHARE: f64 = 0.85;
    /// A failure that is found near the end may be shrunk and replayed for this share of the time beyond it.
    pub const OVERTIME_SHARE: f64 = 0.08;
}

/// The experiments that find the deciding choice of a failure.
pub mod experiment {
    /// A failure is examined again if it recurs without a cause or with a shorter pause, up to this many times in all.
    pub const EXAMINATIONS: u32 = 4;
    /// A pause must be this much shorter than a known margin to be worth that.
    pub fn shorter_pause_ns(margin_ns: u64) -> u64 {
        margin_ns / 3 * 2
    }
    /// A choice is the cause only if it also decides under this many other seeds. It may just shift the timing otherwise.
    pub const OTHER_SEEDS: u64 = 3;
    /// The tries to find values that pass, and a pair of orders. They nearly always suffice if one run in ten differs.
    pub const TRIES: u64 = 40;
    /// The order of a pair is forced on up to this many other seeds. It is no cause if this many more pass than fail.
    pub const SEEDS_FOR_PAIR: u64 = 8;
    pub const LEAD_OF_RESULT: i32 = 2;
    /// The places at which a single hold is tried.
    pub const SINGLE_HOLDS: usize = 12;
    /// The places to which a deciding hold may move. Each costs a run.
    pub const PLACES_OF_HOLD: usize = 60;
    /// A single hold outlasts the random delays of timers and of new threads.
    pub const BRIEF_PAUSE_NS: u64 = 2_000_000;
    /// Each kind of cause gets this many of its tries before any gets the rest.
    pub const FIRST_TRIES: u64 = 6;
    /// The tries to replace a pause by preemptions. Only one that is shorter than a timer's lateness gets them.
    pub const TRIES_WITHOUT_PAUSE: u64 = 10;
    pub const SHORT_PAUSE_NS: u64 = 500_000;
    /// A margin is measured to this fraction of itself, or to the minimum. One that does not count needs less precision.
    pub const PRECISION: u64 = 20;
    pub const PRECISION_IN_DOUBT: u64 = 4;
    pub const MIN_PRECISION_NS: u64 = 100_000;
    /// Pauses stay below the user's limit by that precision, so that a timeout of exactly that length is beyond it.
    pub fn longest_pause_ns(limit_ns: u64) -> u64 {
        limit_ns - limit_ns / PRECISION
    }
    /// A long pause is this many times the usual one, to find margins that are only listed.
    pub const LONG_PAUSE_FACTOR: u64 = 20;
    /// Tests that run at once get this many seeds to meet in the same way again.
    pub const SEEDS_AT_ONCE: u64 = 8;
}

/// The second opinions on a failed test.
pub mod inquiry {
    use super::Duration;

    /// A test fails only in simulation if it fails with this many other seeds, or with those that fit in this time.
    pub const SEEDS: u64 = 8;
    pub const SEEDS_TIME: Duration = Duration::from_secs(10);
    /// Calm runs still differ in which task wakes first.
    pub const CALM_RUNS: u64 = 2;
    /// A search gives an undecided test this many runs in real time for each simulated one.
    pub const REPEATS_PER_RUN: u64 = 4;
    /// A test that sleeps for longer would keep the user waiting in real time.
    pub const MAX_SLEEPS: Duration = Duration::from_secs(10);
    /// No opinion on a single test takes longer. It then shows nothing.
    pub const LONGEST_RUN: Duration = Duration::from_secs(30);
    /// Computing takes almost no virtual time, so a run in real time gets a multiple of the simulated one.
    pub fn real_time_limit(simulated: Duration) -> Duration {
        (Duration::from_secs(2) + simulated.saturating_mul(10)).min(LONGEST_RUN)
    }
    /// After this many failures that are the program's, further opinions would only delay the report.
    pub const MAX_CONFIRMED: usize = 5;
}

/// The steps of `confirm`. Each share is of the time that is left when the step begins.
pub mod confirm {
    use super::Duration;

    /// The limit without `--for`.
    pub const TIME: Duration = Duration::from_secs(60);

    /// Step 1: the share of the limit for directed runs at the open bugs that step 2 will not measure, and the runs of each.
    pub const RECURRENCE_SHARE: f64 = 0.05;
    pub const RECURRENCE_RUNS: u64 = 20;

    /// Step 2: the share of the limit for a search of the old version, if no failure is known.
    pub const FIND_SHARE: f64 = 0.25;
    /// For this many runs of each test, that search goes on after a failure, to find the one that the change is about.
    pub const SURVEY_RUNS: u64 = 100;
    /// More runs than these would only keep the user of a small test waiting.
    pub const MOST_OLD_RUNS: u64 = 5000;
    /// One bug often shows in several ways. Following more of them than this, beyond the failures that were known
    /// before, leaves too few runs for each.
    pub const MAX_FAILURES: usize = 3;
    /// The share of the time that is left for measuring a failure. The new version needs more runs than the old one.
    pub const MEASURE_SHARE: f64 = 0.4;
    /// The share of the limit for runs that the answer does not need: those for a further failure of the old version, and
    /// those of the new version after the difference is clear.
    pub const EXTRA_SHARE: f64 = 0.05;

    /// Step 3: the share of the time that is left for directed runs, before the general ones get their turn.
    pub const DIRECTED_SHARE: f64 = 0.7;
    /// The share of the limit for the general runs, and their number for each test.
    pub const GENERAL_SHARE: f64 = 0.05;
    pub const GENERAL_RUNS: u64 = 400;
    /// The share of the limit for pauses that outlast an added wait, their number for each line, and the time for one run.
    pub const PAUSES_SHARE: f64 = 0.1;
    pub const PAUSES_PER_LINE: usize = 50;
    pub const LONGEST_PAUSED_RUN: Duration = Duration::from_secs(2);
    /// The share of the limit for runs that reorder tasks near the flaky failures that seem gone, and their number.
    pub const REORDERED_SHARE: f64 = 0.25;
    pub const REORDERED_RUNS: usize = 1000;
    /// A failure is rare if finding it takes this many runs. Its test then gets this many times as many general runs.
    pub const RARE_RUNS: u64 = 10;
    pub const REMAINDER_FACTOR: u64 = 10;
    /// The share of the time that is left for those runs. The rest is for the steps that need another build.
    pub const REMAINDER_SHARE: f64 = 0.8;
    /// The share of the limit for shrinking one failure.
    pub const SHRINK_SHARE: f64 = 0.125;

    /// The share of the limit for a look at a failure in another version. The gate of a search does that too.
    pub const RECHECK_SHARE: f64 = 1.0 / 6.0;
    /// A version lacks a failure only if it has passed this many directed runs.
    pub const MEASURED_RUNS: u64 = 60;
    /// The other version gets this many directed runs. If those do not show the failure, it gets as many general ones.
    pub const RECHECK_RUNS: u64 = 300;
}
