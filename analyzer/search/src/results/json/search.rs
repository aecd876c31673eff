//! The JSON report of a search.

use std::borrow::Cow;

use peerscope_detect::detect::detectors::joined_orders::Acquisition;
use peerscope_explore::evidence::Count;
use peerscope_report::report::FindingNote;
use peerscope_report::report::provenance::Provenance;
use peerscope_report::report::twin::Cause;
use peerscope_run::target::TestId;
use serde::Serialize;

use super::failure::{self, FailureDto};
use crate::bugs::{self, Group};
use crate::judge::test::TestResult;
use crate::results::search::bug::Bug;
use crate::results::search::grouping;
use crate::results::search::headline::headline;
use crate::results::search::inversions::Inversion;
use crate::results::search::{Stopped, Summary, Test, account};

/// The results of a search.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "search"))]
pub(super) struct SearchDto<'s> {
    version: u32,
    /// The exit status.
    status: u8,
    /// The first seed.
    seed: u64,
    /// The time without builds.
    elapsed_ms: u64,
    /// Whether a signal has ended the search.
    interrupted: bool,
    tests: Vec<TestDto<'s>>,
    /// The tests that skipped themselves.
    skipped: Vec<NameDto<'s>>,
    /// What the runs could not check, in words.
    not_checked: Vec<&'s str>,
    /// All that the search has not checked.
    gaps: Vec<GapDto>,
    /// Why some tests could not be searched, such as a package that does not compile.
    errors: &'s [String],
    stopped: Vec<StoppedDto<'s>>,
    /// The entries of the report, the worst first.
    causes: Vec<BugDto<'s>>,
    /// The other bugs, which have no entry. Their failures are in `tests`, like all others.
    folded: Vec<BugDto<'s>>,
    lock_order_inversions: Vec<InversionDto<'s>>,
    not_recurred: Vec<MissedDto<'s>>,
    /// The files of the accepted failures that did not happen.
    gone: Vec<&'s str>,
    /// With `--changed-since`, the number of tests that are left out of `tests`.
    not_searched: usize,
    /// The directory to which source lines are relative.
    source_root: Option<Cow<'s, str>>,
    /// The whole text report.
    text: String,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "TestName"))]
struct NameDto<'s> {
    name: String,
    /// Its Go package or Cargo target.
    package: &'s str,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "SearchGap"))]
struct GapDto {
    /// `unchecked`, `lesser` or `not_asked`.
    weight: &'static str,
    text: String,
}

/// The runs of a test that were cut off.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Stopped"))]
struct StoppedDto<'s> {
    /// It is `None` for a whole package.
    name: Option<&'s str>,
    package: &'s str,
    runs: u64,
    longest_ms: u64,
    /// The directory of the longest.
    folder: Cow<'s, str>,
    values: Option<&'s Provenance>,
}

/// An open bug that the search has not seen again.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "MissedBug"))]
struct MissedDto<'s> {
    number: u32,
    cause: &'s str,
    group: Option<Group>,
    /// The runs of its tests since it was last seen.
    runs_since: u64,
}

/// A bug that the search has found, by its clearest failure.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Bug"))]
struct BugDto<'s> {
    number: u32,
    /// Only in a lab.
    group: Option<Group>,
    headline: String,
    folder: Cow<'s, str>,
    tests: Vec<NameDto<'s>>,
    /// The bugs whose runs all have its finding too, and those that only resemble it.
    included: Vec<BugDto<'s>>,
}

/// A test, with its runs and its failures.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "SearchedTest"))]
struct TestDto<'s> {
    #[serde(flatten)]
    id: NameDto<'s>,
    /// `passed`, `flaky`, `fails`, `undecided` or `unfinished`.
    result: &'static str,
    /// The runs that have finished.
    runs: u64,
    /// How many of those shared a process with other short Go tests.
    batched: u64,
    /// How many of those were lean, and not repeated in full.
    lean: u64,
    /// Whether it stands for Peerscope's scenarios.
    scenario: bool,
    /// Its runs in earlier searches of the same build.
    earlier_runs: u64,
    failed: u64,
    /// The runs that were stopped.
    set_aside: u64,
    /// It is false if another seed has nothing to vary.
    has_choices: bool,
    /// Its further runs in real time.
    plain_runs: u64,
    plain_failed: u64,
    /// Why it was not simulated.
    real_time: Option<&'s str>,
    /// Why it got few runs or none.
    shortfall: Option<&'s str>,
    /// The line of the `unimplemented!()` or `todo!()` because of which it is unfinished.
    not_implemented: Option<&'s str>,
    /// In a lab: the runs without injected delays, and those that failed the test itself.
    without_faults: Option<Count>,
    /// The deciding choice of its first failure that has one.
    cause: Option<&'s Cause>,
    failures: Vec<FailureDto<'s>>,
    /// The failures that do not count.
    not_counted: Vec<FailureDto<'s>>,
    warnings: Vec<WarningDto<'s>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Warning"))]
struct WarningDto<'s> {
    detector: &'static str,
    src: Option<&'s str>,
    title: &'s str,
}

/// A lock order inversion across tests.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Inversion"))]
struct InversionDto<'s> {
    detector: &'static str,
    title: String,
    /// Whether it counts for the exit status.
    counts: bool,
    orders: Vec<OrderDto<'s>>,
}

/// The order in which one test takes two locks.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "LockOrder"))]
struct OrderDto<'s> {
    #[serde(flatten)]
    test: NameDto<'s>,
    holds: AcquisitionDto<'s>,
    acquires: AcquisitionDto<'s>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Acquisition"))]
struct AcquisitionDto<'s> {
    lock: &'s str,
    src: &'s str,
}

pub(super) fn of(summary: &Summary, text: String) -> SearchDto<'_> {
    let not_skipped = summary.tests.iter().filter(|test| test.result != TestResult::Skipped);
    let listing = grouping::of(summary);
    SearchDto {
        version: super::VERSION,
        status: summary.exit().status(),
        seed: summary.seed,
        elapsed_ms: summary.elapsed.as_millis() as u64,
        interrupted: summary.is_interrupted,
        tests: not_skipped.map(test).collect(),
        skipped: summary.with(TestResult::Skipped).map(|test| name(&test.id)).collect(),
        not_checked: summary.gaps.texts().collect(),
        gaps: gaps(summary),
        errors: &summary.errors,
        stopped: summary.stopped.iter().map(stopped).collect(),
        causes: listing.entries.iter().map(cause).collect(),
        folded: listing.folded.iter().map(cause).collect(),
        lock_order_inversions: summary.inversions.iter().map(inversion).collect(),
        not_recurred: summary.missed.iter().map(missed).collect(),
        gone: summary.gone.iter().map(|(file, _)| file.as_str()).collect(),
        not_searched: summary.unconcerned,
        source_root: summary.source_root.as_ref().map(|root| root.to_string_lossy()),
        text,
    }
}

fn name(test: &TestId) -> NameDto<'_> {
    NameDto { name: test.to_string(), package: &test.package }
}

fn gaps(summary: &Summary) -> Vec<GapDto> {
    let account = account::of(summary);
    account.gaps().into_iter().map(|(weight, text)| GapDto { weight: weight.name(), text: text.to_owned() }).collect()
}

fn stopped(stopped: &Stopped) -> StoppedDto<'_> {
    StoppedDto {
        name: stopped.id.name.as_deref(),
        package: &stopped.id.package,
        runs: stopped.runs,
        longest_ms: stopped.longest.took.as_millis() as u64,
        folder: stopped.longest.folder.to_string_lossy(),
        values: stopped.detailed.as_ref().and_then(|detailed| detailed.provenance()),
    }
}

fn missed(bug: &bugs::Bug) -> MissedDto<'_> {
    MissedDto { number: bug.number, cause: &bug.cause, group: bug.group, runs_since: bug.runs_since }
}

fn cause<'s>(bug: &Bug<'s>) -> BugDto<'s> {
    let (test, found) = bug.first();
    BugDto {
        number: bug.number,
        group: bug.group(),
        headline: headline(test, &found.run),
        folder: found.run.folder.to_string_lossy(),
        tests: bug.tests().into_iter().map(|test| name(&test.id)).collect(),
        included: bug.included.iter().chain(&bug.similar).map(cause).collect(),
    }
}

fn test(test: &Test) -> TestDto<'_> {
    let mut counted = Vec::new();
    let mut not_counted = Vec::from_iter(test.excused.iter().map(failure::of_run));
    // The failures of an undecided test, which fails only under Peerscope, do not count.
    if test.result.is_failure() {
        counted.extend(test.failures.iter().map(failure::of));
    } else {
        not_counted.extend(test.failures.iter().map(failure::of));
    }
    TestDto {
        id: name(&test.id),
        result: test.result.name(),
        runs: test.runs,
        batched: test.batched,
        lean: test.lean,
        scenario: test.is_scenario,
        earlier_runs: test.earlier.runs,
        failed: test.failed,
        set_aside: test.set_aside,
        has_choices: test.has_choices,
        plain_runs: test.plain_runs.runs,
        plain_failed: test.plain_runs.failed,
        real_time: test.real_time.as_deref(),
        shortfall: test.shortfall.as_deref(),
        not_implemented: test.stub.as_deref(),
        without_faults: test.is_lab.then_some(test.sightings.unfaulted),
        cause: test.failures.iter().find_map(|found| found.run.verdict.deciding.as_ref()),
        failures: counted,
        not_counted,
        warnings: test.warnings.iter().map(warning).collect(),
    }
}

fn warning(finding: &FindingNote) -> WarningDto<'_> {
    WarningDto { detector: finding.detector, src: finding.src(), title: &finding.title }
}

fn inversion(inversion: &Inversion) -> InversionDto<'_> {
    let orders = inversion.orders.iter().map(|order| OrderDto {
        test: name(&order.test),
        holds: acquisition(&order.held),
        acquires: acquisition(&order.wanted),
    });
    InversionDto {
        detector: Inversion::DETECTOR,
        title: inversion.title(),
        counts: inversion.counts,
        orders: orders.collect(),
    }
}

fn acquisition(acquisition: &Acquisition) -> AcquisitionDto<'_> {
    AcquisitionDto { lock: &acquisition.lock, src: &acquisition.src }
}
