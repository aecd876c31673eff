//! Search, shrinking and comparison, on a fake target with one worker.

mod causes;
mod clean;
mod real_time;
mod remainder;
mod rust_lab;
mod scenarios;

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use peerscope_explore::change::Change;
use peerscope_report::report::twin::{Cause, CauseKind};
use peerscope_run::place::Place;
use peerscope_run::target::{Meeting, Run, Target};
use serde_json::{Value, json};

use super::compare::{Comparison, Evidence};
use super::fake::{Circumstances, Fake, FakeTest};
use super::judge::doubt::{self, FixDoubt};
use super::judge::fix;
use super::judge::test::{Blame, TestResult};
use super::rerun;
use super::saved::{Counted, Examination, Saved};
use super::suite::test::Searched;
use super::suite::{Options, Suite};

const TIME: Duration = Duration::from_secs(60);

/// Fails at line 10 in about one of four runs with preemptions.
fn race(now: &Circumstances) -> Option<u32> {
    (now.preempted.contains(&2) && now.preempted.contains(&5)).then_some(10)
}

fn passes(_: &Circumstances) -> Option<u32> {
    None
}

/// Searches `tests`, and calls `check` with those that a report would list, and with the target.
fn search(tests: &[FakeTest], check: impl FnOnce(&[&Searched], &Fake)) {
    search_in(Fake::new(tests), check);
}

fn options(directory: &std::path::Path) -> Options {
    Options {
        time: TIME,
        workers: 1,
        most_runs: 120,
        until_failure: false,
        seed: 1,
        pause: Duration::from_millis(100),
        faults: Vec::new(),
        directory: directory.into(),
        ..Options::default()
    }
}

fn search_in(target: Fake, check: impl FnOnce(&[&Searched], &Fake)) {
    let directory = tempfile::tempdir().unwrap();
    let suite = Suite::new(&target, target.tests().unwrap(), &[], options(directory.path()));
    suite.search(&|| {}).unwrap();
    assert!(target.now() <= TIME + TIME / 10, "{:?}", target.now());
    let state = suite.conclude();
    let kept = state
        .tests
        .iter()
        .map(|it| it.ledger.failures.len() + it.ledger.excused.len() + it.stopped.iter().len())
        .sum::<usize>();
    assert_eq!(directory.path().read_dir().unwrap().count(), kept, "only the runs that a report names are kept");
    check(&Vec::from_iter(state.tests.iter().filter(|test| test.is_listed(&state.tests))), &target);
}

fn results(tests: &[&Searched]) -> Vec<String> {
    tests.iter().map(|test| format!("{} {}", test.id, test.result().name())).collect()
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn each_failure_of_each_test_is_found_once() {
    let two_ways = |now: &Circumstances| race(now).or(now.preempted.contains(&7).then_some(20));
    let tests = [
        FakeTest::new("A", race),
        FakeTest::new("B", passes),
        FakeTest::new("C", two_ways),
        FakeTest::new("D", |_| Some(30)),
    ];
    search(&tests, |tests, _| {
        assert_eq!(results(tests), ["A flaky", "B passed", "C flaky", "D fails"]);
        assert_eq!(Vec::from_iter(tests.iter().map(|test| test.ledger.failures.len())), [1, 0, 2, 1]);
    });
}

#[test]
fn a_failure_is_shrunk_to_the_preemptions_that_it_needs_and_replayed() {
    search(&[FakeTest::new("A", race)], |tests, _| {
        let verdict = &tests[0].ledger.failures[0].verdict;
        let needed = [2, 5].map(|line| format!("other tasks overtake the lock acquisition at a.go:{line} (arrival 1)"));
        assert_eq!(verdict.provocation.delays, needed);
        let replay = verdict.replay.as_ref().unwrap();
        assert!(replay.verified && replay.command.ends_with("schedule.toml -- fake A"), "{}", replay.command);
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn an_endless_test_is_unfinished_and_leaves_time_for_the_others() {
    let endless = FakeTest { cost: Duration::from_secs(3600), ..FakeTest::new("A", passes) };
    search(&[endless, FakeTest::new("B", passes)], |tests, _| {
        assert_eq!(results(tests), ["A unfinished", "B passed"]);
        assert!(tests[1].runs() >= 50, "{}", tests[1].runs());
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn first_runs_can_come_before_the_time() {
    let long = |name| FakeTest { cost: 2 * TIME, ..FakeTest::new(name, passes) };
    let target = Fake::new(&[long("A"), long("B"), FakeTest::new("C", race)]);
    let directory = tempfile::tempdir().unwrap();
    let suite = Suite::new(
        &target,
        target.tests().unwrap(),
        &[],
        Options { first_runs: 15 * TIME, ..options(directory.path()) },
    );
    suite.search(&|| {}).unwrap();
    assert_eq!(results(&Vec::from_iter(&suite.conclude().tests)), ["A passed", "B passed", "C flaky"]);
    assert!(target.now() < 5 * TIME, "no run has started again");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn runs_with_the_race_detector_join_their_tests() {
    let racy = FakeTest::new("A", |now| (!now.without_race).then_some(10));
    let slow = FakeTest { name: "B", cost: TIME / 5, ..racy.clone() };
    let both = FakeTest::new("C", |now| Some(if now.without_race { 20 } else { 30 }));
    let (target, directory) = (Fake::new(&[racy, slow, both]), tempfile::tempdir().unwrap());
    let options = Options { separates_race: true, most_runs: 3, ..options(directory.path()) };
    let suite = Suite::new(&target, target.tests().unwrap(), &[], options);
    suite.search(&|| {}).unwrap();
    let state = suite.conclude();
    let listed = Vec::from_iter(state.tests.iter().filter(|test| test.is_listed(&state.tests)));
    assert_eq!(results(&listed), ["B passed", "C fails", "A fails"]);
    assert_eq!(listed[1].ledger.failures.len(), 2);
    assert!(state.gaps.texts().any(|gap| gap.starts_with("data races in B,")));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_test_without_choices_runs_once() {
    search(&[FakeTest { choices: "", ..FakeTest::new("A", passes) }], |tests, target| {
        assert_eq!((tests[0].runs(), target.now()), (1, Duration::from_millis(50)));
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_few_runs_reach_the_delays() {
    let slow = FakeTest { cost: TIME / 12, ..FakeTest::new("A", |now| (!now.delayed.is_empty()).then_some(10)) };
    search(&[slow], |tests, _| assert_eq!(tests[0].ledger.failures.len() + tests[0].ledger.excused.len(), 1));
}

#[test]
fn a_failure_that_no_clock_decided_counts_beyond_the_pause() {
    let target = Fake::new(&[FakeTest::new("A", |now| now.delayed.contains(&3).then_some(10))]);
    let directory = tempfile::tempdir().unwrap();
    let options = Options { pause: Duration::ZERO, until_failure: true, ..options(directory.path()) };
    let suite = Suite::new(&target, target.tests().unwrap(), &[], options);
    suite.search(&|| {}).unwrap();
    assert_eq!(results(&Vec::from_iter(&suite.conclude().tests)), ["A flaky"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn two_slow_tests_meet() {
    let tests = [FakeTest::new("A", passes), FakeTest::new("B", |now| now.earlier.contains(&"A").then_some(10))];
    let mut target = Fake::new(&tests.map(|test| FakeTest { cost: TIME / 30, ..test }));
    target.meeting = Meeting::InOrder;
    search_in(target, |tests, _| assert_eq!(results(tests), ["A passed", "B flaky"]));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn subtests_with_the_same_code_get_different_seeds() {
    static SEEDS: Mutex<Vec<u64>> = Mutex::new(Vec::new());
    let note = |now: &Circumstances| {
        SEEDS.lock().unwrap().extend(now.seed.filter(|seed| now.is_alone && *seed != 1));
        None
    };
    search(&[FakeTest::new("T/a", note), FakeTest::new("T/b", note)], |_, _| {
        let seeds = SEEDS.lock().unwrap();
        assert!(seeds.len() > 100 && BTreeSet::from_iter(seeds.iter()).len() == seeds.len(), "{seeds:?}");
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn subtests_list_a_failure_that_does_not_count_once() {
    let slow = |now: &Circumstances| (now.paused > Duration::from_millis(500)).then_some(10);
    search(&["T/a", "T/b", "T/c"].map(|name| FakeTest::new(name, slow)), |tests, _| {
        assert_eq!(tests.iter().filter(|test| test.is_subtest() && !test.ledger.excused.is_empty()).count(), 1);
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn subtests_are_searched_by_themselves() {
    let endless = FakeTest { cost: Duration::from_secs(3600), ..FakeTest::new("Long/a", passes) };
    let tests =
        [FakeTest::new("Short/a", passes), FakeTest::new("Short/b", race), endless, FakeTest::new("Long/b", race)];
    search(&tests, |tests, _| {
        assert_eq!(results(tests), ["Short/a passed", "Short/b flaky", "Long/a unfinished", "Long/b flaky"]);
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_command_runs_again_without_the_tests_that_fail_only_in_simulation() {
    let target = Fake::new(&[
        FakeTest::new("A", |now| now.seed.map(|_| 10)),
        FakeTest::new("Flaky", |now| (now.seed == Some(1)).then_some(20)),
        FakeTest::new("Broken", |_| Some(30)),
    ]);
    let directory = tempfile::tempdir().unwrap();
    let (place, run) =
        (Place::new(Some(directory.path()), "".as_ref()).unwrap(), Run { seed: Some(1), ..Run::default() });
    let outcome = rerun::until_fair(&target, (&place, &run), || target.run(&place, &run)).unwrap();
    assert_eq!(Vec::from_iter(outcome.failed_tests(target.session().checks()).map(|it| &it.name)), ["Flaky", "Broken"]);
    assert!(target.refused.lock().unwrap()["A"].contains("passes in real time"));
}

/// The deciding choice of a test's first failure, which must come with a twin.
fn deciding(test: &Searched) -> &Cause {
    assert_eq!(test.result(), TestResult::Flaky);
    assert!(test.ledger.failures[0].folder.join("passing/schedule.toml").is_file());
    let support = test.ledger.failures[0].verdict.support.unwrap();
    assert!(support.failed > 0 && support.passed > 0, "{}", support.name);
    test.ledger.failures[0].verdict.deciding.as_ref().unwrap()
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_random_draw_is_named_whether_it_fails_seldom_or_often() {
    let seldom = FakeTest::new("A", |now| (now.drawn[&3] % 20 == 0).then_some(10));
    let often = FakeTest::new("B", |now| (now.drawn[&6] % 5 != 0).then_some(10));
    search(&[seldom, often], |tests, _| {
        for (test, src) in tests.iter().zip(["a.go:3", "a.go:6"]) {
            assert_eq!((deciding(test).kind, deciding(test).src.as_deref()), (CauseKind::Random, Some(src)));
        }
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn many_draws_can_decide_together() {
    let test = FakeTest::new("A", |now| (now.drawn.values().fold(0, |all, it| all ^ it) % 16 == 0).then_some(10));
    search(&[test], |tests, _| assert_eq!(deciding(tests[0]).kind, CauseKind::Random));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_seed_that_fails_by_itself_is_explained_by_a_preemption_of_another() {
    let test = FakeTest::new("A", |now| (now.seed == Some(1) || now.preempted.contains(&7)).then_some(10));
    search(&[test], |tests, _| {
        assert_eq!((deciding(tests[0]).kind, deciding(tests[0]).src.as_deref()), (CauseKind::Order, Some("a.go:7")));
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_calm_run_is_the_twin_of_a_test_that_fails_with_every_seed() {
    let test = FakeTest::new("A", |now| {
        let seed = now.seed?;
        (seed != peerscope_explore::order::calm_seed(seed) || now.preempted.contains(&7)).then_some(10)
    });
    search(&[test], |tests, _| {
        assert_eq!(deciding(tests[0]).src.as_deref(), Some("a.go:7"));
        assert_eq!(tests[0].verdict().failed, tests[0].verdict().runs);
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_test_that_usually_fails_is_explained_by_the_order_that_passes() {
    search(&[FakeTest::new("A", |now| (!now.preempted.contains(&7)).then_some(10))], |tests, _| {
        assert!(deciding(tests[0]).text.starts_with("can fail by itself, but passes if"));
        assert!(deciding(tests[0]).remedy.starts_with("Make that task wait"));
        assert_eq!(deciding(tests[0]).src.as_deref(), Some("a.go:7"));
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_comparison_with_too_few_runs_says_how_long_it_needs_and_continues() {
    let slow = |failure| Fake::new(&[FakeTest { cost: TIME / 5, ..FakeTest::new("A", failure) }]);
    let always = |_: &Circumstances| Some(10);
    let found = compare(&[FakeTest::new("A", always)], &[FakeTest::new("A", passes)], &[]).0.known[0].saved.clone();
    let mut saved = Saved::new(String::new(), found, None);
    saved.examination = Some(Examination::new(None, 0));
    let mut calls = 0;
    loop {
        calls += 1;
        let directory = tempfile::tempdir().unwrap();
        let comparison = Comparison { time: TIME, ..comparison(directory.path()) };
        let (old, new) = (slow(always), slow(passes));
        let mut evidence = comparison.examine_old(&old, &[saved.clone()], TIME / 4, &Change::default()).unwrap();
        comparison.examine_new(&new, &Change::default(), &mut evidence).unwrap();
        let known = &evidence.known[0];
        if known.is_gone() {
            break;
        }
        assert!(calls < 5 && comparison.time_still_needed(&evidence.known).is_some());
        saved.counted = Some(Counted { old: known.old.counts(), new: known.new.counts() });
    }
    assert!(calls > 1);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn without_a_known_failure_the_old_version_is_searched_for_the_given_time() {
    let (directory, test) = (tempfile::tempdir().unwrap(), FakeTest { cost: TIME / 100, ..FakeTest::new("A", passes) });
    let comparison = Comparison { time: TIME, most_runs: usize::MAX, ..comparison(directory.path()) };
    let old = Fake::new(&[test]);
    let evidence = comparison.examine_old(&old, &[], TIME / 4, &Change::default()).unwrap();
    assert!(matches!(doubt::of(&evidence), Some(FixDoubt::OldVersionPasses { runs: 10.. })));
    assert!(old.now() <= TIME * 3 / 10, "{:?}", old.now());
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_bug_that_remains_does_not_hide_the_fix_of_another() {
    let tests = [FakeTest::new("A", race), FakeTest::new("B", |now| race(now).map(|_| 20))];
    let (mut evidence, _) = compare(&tests, &[tests[0].clone(), FakeTest::new("B", passes)], &[]);
    assert!(evidence.known[0].has_recurred && evidence.known[1].is_gone());
    // Two assertions may be symptoms of one bug.
    assert!(fix::gone(&evidence).next().is_none());
    for (known, detector) in evidence.known.iter_mut().zip(["double-vote", "commit-without-quorum"]) {
        let mut failure = known.saved.failure().unwrap().clone();
        failure.detector = Some(detector.into());
        known.saved = known.saved.clone().with_failure(failure);
    }
    assert_eq!(fix::gone(&evidence).next().unwrap().cause, evidence.known[1].cause);

    // The first line names every bug that remains.
    (evidence.known[0].bug, evidence.known[1].bug) = (Some(1), Some(2));
    evidence.recurred.clear();
    let answer = crate::results::fix::Answer { evidence, ..Default::default() };
    let text = crate::results::text::plain(crate::results::Results::Confirm(&answer));
    assert!(text.lines().next().unwrap().ends_with("(bug 2); also there: bug 1"), "{text}");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_failure_that_no_choice_decides_gets_no_cause() {
    search(&[FakeTest::new("A", |now| (now.seed.unwrap() % 3 == 0).then_some(10))], |tests, _| {
        assert!(tests[0].result() == TestResult::Flaky && tests[0].ledger.failures[0].verdict.deciding.is_none());
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_preemption_that_only_changes_which_seeds_fail_is_no_cause() {
    let shifted =
        |now: &Circumstances| (now.seed.unwrap().is_multiple_of(2) != now.preempted.contains(&2)).then_some(10);
    search(&[FakeTest::new("A", shifted)], |tests, _| assert!(tests[0].ledger.failures[0].verdict.deciding.is_none()));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_very_short_pause_that_breaks_only_some_seeds_is_no_cause() {
    // The seeds of the search are consecutive, and those of an experiment are far from them.
    let shifted = FakeTest::new("A", |now| (!now.paused.is_zero() && now.seed < Some(1_000_000)).then_some(10));
    search(&[shifted], |tests, _| {
        assert_eq!(tests[0].result(), TestResult::Flaky);
        assert!(tests[0].ledger.failures[0].verdict.deciding.is_none());
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_pause_has_a_margin_and_counts_only_within_the_limit() {
    let short = FakeTest::new("A", |now| (now.paused >= Duration::from_millis(7)).then_some(10));
    let long = FakeTest::new("B", |now| (now.paused > Duration::from_millis(100)).then_some(10));
    search(&[short, long], |tests, _| {
        let Cause { kind, margin_ms, .. } = deciding(tests[0]);
        assert!(*kind == CauseKind::Pause && (7.0..=7.5).contains(&margin_ms.unwrap()), "{margin_ms:?}");
        assert_eq!(tests[1].result(), TestResult::Passed);
        let listed = tests[1].ledger.excused[0].verdict.deciding.as_ref().unwrap().margin_ms.unwrap();
        assert!((100.0..=135.0).contains(&listed), "{listed}");
    });
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_failure_in_a_batch_counts_only_if_it_repeats_alone() {
    let rare = FakeTest::new("B", |now| (now.seed == Some(1_000_007)).then_some(10));
    let disturbed = FakeTest::new("C", |now| (now.seed == Some(1_000_003) && !now.is_alone).then_some(20));
    let mut target = Fake::new(&[FakeTest::new("A", passes), rare, disturbed]);
    target.meeting = Meeting::InOrder;
    let directory = tempfile::tempdir().unwrap();
    let options = Options { most_runs: u64::MAX, time: Duration::from_secs(30), ..options(directory.path()) };
    let suite = Suite::new(&target, target.tests().unwrap(), &[], options);
    suite.search(&|| {}).unwrap();
    let state = suite.conclude();
    assert_eq!(state.gaps.texts().filter(|gap| gap.starts_with("whether C depends on other tests")).count(), 1);
    let tests = &state.tests[..3];
    assert_eq!(
        tests.iter().map(Searched::result).collect::<Vec<_>>(),
        [TestResult::Passed, TestResult::Flaky, TestResult::Passed]
    );
    assert!(tests[1].ledger.failures[0].others.is_empty(), "its replay needs no other test");
    assert_eq!(tests.iter().map(|test| test.batched()).collect::<Vec<_>>(), [6, 5, 1]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_failure_among_other_tests_is_reduced_to_the_pair() {
    let victim = FakeTest::new("D", |now| now.earlier.contains(&"B").then_some(10));
    let mut target =
        Fake::new(&[FakeTest::new("A", passes), FakeTest::new("B", passes), FakeTest::new("C", passes), victim]);
    target.meeting = Meeting::InOrder;
    search_in(target, |tests, _| {
        assert_eq!(results(tests), ["A passed", "B passed", "C passed", "D flaky"]);
        assert_eq!(deciding(tests[3]).text, "fails in one process with B, and passes alone");
    });
}

/// Compares two versions. Also returns the cause of the new one's failure, and whether that is a known one.
fn compare(old: &[FakeTest], new: &[FakeTest], saved: &[Saved]) -> Compared {
    let mut change = Change::default();
    change.has_other_program_files = true;
    compare_as(&change, old, new, saved)
}

type Compared = (Evidence, Option<(String, bool)>);

fn comparison(directory: &std::path::Path) -> Comparison {
    Comparison {
        time: 100 * TIME,
        used: Duration::ZERO,
        workers: 1,
        most_runs: 100,
        seed: 1,
        pause: Duration::from_millis(100),
        faults: Vec::new(),
        directory: directory.into(),
    }
}

fn compare_as(change: &Change, old: &[FakeTest], new: &[FakeTest], saved: &[Saved]) -> Compared {
    let directory = tempfile::tempdir().unwrap();
    let comparison = comparison(directory.path());
    let mut evidence = comparison.examine_old(&Fake::new(old), saved, 25 * TIME, change).unwrap();
    let failure = comparison.examine_new(&Fake::new(new), change, &mut evidence).unwrap();
    (evidence, failure.first().map(|(done, is_known)| (done.verdict.cause(), *is_known)))
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_comparison_distinguishes_a_fix_from_the_same_and_another_failure() {
    let old = [FakeTest::new("A", race)];
    let (evidence, failure) = compare(&old, &[FakeTest::new("A", passes)], &[]);
    assert!(failure.is_none() && doubt::of(&evidence).is_none() && evidence.known[0].is_gone());

    let narrowed = FakeTest::new("A", |now| race(now).filter(|_| now.preempted.contains(&8)));
    assert_eq!(compare(&old, &[narrowed], &[]).1, Some(("test-failed at a_test.go:10".into(), true)));

    let other = FakeTest::new("A", |now| race(now).map(|_| 11));
    assert_eq!(compare(&old, &[other], &[]).1, Some(("test-failed at a_test.go:11".into(), false)));

    let (evidence, _) = compare(&old, &[FakeTest::new("B", passes)], &[]);
    assert_eq!(doubt::of(&evidence), Some(FixDoubt::MissingTest("A")));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_failure_is_found_in_another_version_however_it_happens_there() {
    let (evidence, _) = compare(&[FakeTest::new("A", race)], &[FakeTest::new("A", passes)], &[]);
    let has_failure = |test: FakeTest| {
        let (directory, failure) = (tempfile::tempdir().unwrap(), &evidence.known[0].saved);
        comparison(directory.path()).has_failure(&Fake::new(&[test]), failure, &Change::default()).unwrap()
            == Some(true)
    };
    assert!(has_failure(FakeTest::new("A", |now| now.seed.map(|_| 10))));
    assert!(has_failure(FakeTest::new("A", |now| (now.paused > Duration::from_millis(5)).then_some(10))));
    assert!(!has_failure(FakeTest { refusal: Some("it forks"), ..FakeTest::new("A", race) }));
}

/// Returns a test in which two peers lead one term, whether or not it then fails by itself.
fn with_two_leaders(failure: fn(&Circumstances) -> Option<u32>) -> FakeTest {
    let mut test = FakeTest::new("A", failure);
    test.more_events =
        |_| Vec::from([0, 1].map(|peer| json!({"kind": "role", "peer": peer, "term": 1, "role": "leader"})));
    test
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_finding_beside_the_failure_of_the_old_version_is_not_new() {
    let evidence_of = |old: FakeTest| compare(&[old], &[FakeTest::new("A", passes)], &[]).0;
    let alone = evidence_of(with_two_leaders(passes));
    let two_leaders = alone.known[0].saved.failure().unwrap();
    assert!(evidence_of(with_two_leaders(|_| Some(10))).is_proved_in_old(two_leaders));
    assert!(!evidence_of(FakeTest::new("A", |_| Some(10))).is_proved_in_old(two_leaders));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn findings_at_one_line_may_be_one_bug() {
    fn leaders(src: &str) -> Vec<Value> {
        Vec::from([0, 1].map(|peer| json!({"kind": "role", "peer": peer, "term": 1, "role": "leader", "src": src})))
    }
    fn commits(src: &str) -> Vec<Value> {
        Vec::from([2, 1].map(|index| json!({"kind": "commit", "peer": 0, "index": index, "src": src})))
    }
    let known = |more_events| {
        let old = FakeTest { more_events, ..FakeTest::new("A", passes) };
        compare(&[old], &[FakeTest::new("A", passes)], &[]).0.known.remove(0)
    };
    let two_leaders = known(|_| leaders("a.go:7"));
    assert!(!two_leaders.is_other_bug_than(&known(|_| commits("a.go:7"))));
    assert!(two_leaders.is_other_bug_than(&known(|_| commits("a.go:8"))));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn an_assertion_that_still_fails_behind_another_cause_is_not_gone() {
    let old = FakeTest::new("A", |_| Some(10));
    let mut new = old.clone();
    new.more_events = |_| vec![json!({"kind": "task.end", "task": 3, "how": "panic: boom", "src": "a.go:9"})];
    let (evidence, failure) = compare(&[old], &[new], &[]);
    assert!(failure.unwrap().0.starts_with("task-panicked"));
    assert_eq!(fix::status(&evidence.known[0], &evidence), fix::Status::NotKnown(FixDoubt::BesideOtherCause));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_test_that_cannot_be_simulated_is_compared_in_real_time() {
    let forks = |failure| [FakeTest { refusal: Some("it forks"), ..FakeTest::new("A", failure) }];
    let (evidence, failure) = compare(&forks(|_| Some(10)), &forks(passes), &[]);
    assert!(failure.is_none() && doubt::of(&evidence).is_none() && evidence.known[0].is_gone());
    let failure = compare(&forks(|_| Some(10)), &forks(|_| Some(10)), &[]).1;
    assert_eq!(failure, Some(("test-failed at a_test.go:10".into(), true)));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_longer_wait_is_a_fix_only_beyond_the_pause() {
    let old = [FakeTest::new("A", |now| (now.paused.as_millis() >= 3).then_some(10))];
    let longer = FakeTest::new("A", |now| (now.paused.as_millis() >= 50).then_some(10));
    assert_eq!(compare(&old, &[longer], &[]).1, Some(("test-failed at a_test.go:10".into(), true)));
    let (evidence, failure) =
        compare(&old, &[FakeTest::new("A", |now| (now.paused.as_millis() >= 100).then_some(10))], &[]);
    assert!(failure.is_none() && evidence.known[0].is_gone());
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_failure_that_remains_takes_one_replay() {
    let tests = [FakeTest::new("A", race)];
    let saved = [Saved::new(String::new(), compare(&tests, &tests, &[]).0.known[0].saved.clone(), None)];
    let (directory, new) = (tempfile::tempdir().unwrap(), Fake::new(&tests));
    let mut evidence = Evidence::default();
    comparison(directory.path()).replay(&new, &saved, &Change::default(), &mut evidence).unwrap();
    assert_eq!((evidence.recurred.len(), new.now()), (1, tests[0].cost));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn the_runs_of_a_search_in_which_a_test_always_failed_are_not_repeated() {
    let (tests, mut saved) = ([FakeTest::new("A", |_| Some(10))], Vec::new());
    search(&tests, |tests, target| {
        let done = &tests[0].ledger.failures[0];
        let failure = Saved::new(String::new(), done.to_saved(target.session()).unwrap().unwrap(), None);
        saved.push(Saved { examination: Some(tests[0].sightings.examination(&done.verdict)), ..failure });
    });
    let (directory, old, mut change) = (tempfile::tempdir().unwrap(), Fake::new(&tests), Change::default());
    change.has_other_program_files = true;
    let evidence = comparison(directory.path()).examine_old(&old, &saved, TIME, &change).unwrap();
    assert!(evidence.known[0].old.same.is_measured());
    assert_eq!(old.now(), tests[0].cost);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_comparison_follows_every_failure_of_a_search() {
    let second = FakeTest::new("B", |now| race(now).map(|_| 20));
    let (old, mut saved) = ([FakeTest::new("A", race), second.clone()], Vec::new());
    search(&old, |tests, target| {
        let schedules = tests.iter().map(|test| test.ledger.failures[0].to_saved(target.session()).unwrap().unwrap());
        saved.extend(schedules.map(|schedule| Saved::new(String::new(), schedule, None)));
    });
    let (evidence, _) = compare(&old, &[FakeTest::new("A", passes), second], &saved);
    assert_eq!(
        Vec::from_iter(evidence.known.iter().map(|it| (it.is_gone(), it.has_recurred))),
        [(true, false), (false, true)]
    );
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_run_of_the_new_version_that_never_ends_is_no_fix() {
    let (mut evidence, _) = compare(&[FakeTest::new("A", race)], &[FakeTest::new("A", passes)], &[]);
    assert_eq!(doubt::of(&evidence), None);
    evidence.known[0].old.any.add(false);
    evidence.known[0].new.set_aside = 30;
    assert_eq!(doubt::of(&evidence), Some(FixDoubt::LostRuns));
    evidence.known[0].new.endless = Some(TIME);
    assert_eq!(doubt::of(&evidence), Some(FixDoubt::EndlessRun(TIME)));
    assert!(fix::gone(&evidence).next().is_none());
}
