//! Chooses the entry that runs next, and plans its run.

use std::time::Duration;

use peerscope_explore::shares::{Ending, Grant, Turn};
use peerscope_explore::tuning::suite as tuning;

use super::backlog::{Demand, Moment};
use super::context::Context;
use super::kind::RunKind;
use super::shared::{batch, plain, survey, together};
use super::state::{Begun, State};
use super::test::agenda;
use super::{jobs, scenarios};
use crate::campaign::{Job, Next, Plan, Sought};
use crate::provoker::{Handling, Timing};
use crate::verdict::Postponed;

/// Returns which entry may run `now`, if any may. After the end of the search, only a failure can still get a run.
///
/// Such a run repeats a failure from a batch, or a run that has had a second bug.
pub(super) fn grant(context: &Context<'_>, state: &mut State, now: Duration) -> Option<Grant> {
    let clock = &context.clock;
    let next = state.shares.next_to_begin();
    state.shares.is_next_for_many = next.is_some_and(|index| survey::is_due(context, state, index));
    if now < clock.end()
        && let Some(grant) = state.shares.next(clock.end() - now)
    {
        return Some(grant);
    }
    let must_repeat_failure = |index: usize| {
        let next = state.tests[index].planned.front();
        matches!(next, Some(RunKind::Suspected | RunKind::Beside(_)))
    };
    let left = clock.stop().saturating_sub(now);
    state.shares.overtime(left, must_repeat_failure)
}

/// Begins the examination of a failed scenario, if one is due.
pub(super) fn examination(context: &Context<'_>, state: &mut State, demand: Demand) -> Option<Next<Begun>> {
    // The time that examinations share has not begun.
    if state.shares.only_first {
        return None;
    }
    let clock = &context.clock;
    let left = clock.left();
    let elapsed = context.options.time.saturating_sub(left);
    let index = state.backlog.due(Moment { elapsed, left, demand })?.test;
    let turn = state.shares.extra(index)?;

    let now = clock.now();
    let (failure, time) = state.backlog.begin(clock.stop().saturating_sub(now));
    state.begun += 1;
    let test = &mut state.tests[index];
    let mut job = jobs::job(context, test, RunKind::Examination, turn.limit, state.begun);
    let Postponed { seed, injections, drawn_as, .. } = failure.run;
    let handling =
        Handling { timing: Timing::Within(time), drawn_as, ..Handling::seeking(Some(Sought::Cause(failure.cause))) };
    job.run.seed = Some(seed);
    job.run.date = failure.date;
    job.plan = Some(Plan { provoker: test.provoker.clone(), seed, injections, handling });
    Some(begin(state, turn, RunKind::Examination, job, now))
}

/// Notes that `job` is in progress from `now` on, and returns it for the campaign.
pub(super) fn begin(state: &mut State, turn: Turn, kind: RunKind, job: Job, now: Duration) -> Next<Begun> {
    state.open_run(turn.test, &job);
    let begun = Begun { turn, kind, at: now, folder: job.folder.clone() };
    Next::Run(begun, Box::new(job))
}

/// Plans the run of the entry whose `turn` it is. Returns `None` if that is a run of several tests, and has too few.
///
/// A survey, which gives many tests their first run in one process, may take the place of a test's own first run.
pub(super) fn plan_run(context: &Context<'_>, state: &mut State, turn: Turn) -> Option<(RunKind, Job)> {
    let index = turn.test;
    state.begun += 1;
    let number = state.begun;
    if let Some(job) = survey::job(context, state, index, number) {
        return Some((RunKind::Survey, job));
    }

    let test = &mut state.tests[index];
    let kind = agenda::take_next(test);
    let mut job = jobs::job(context, test, kind, turn.limit, number);
    scenarios::fill(context, &mut state.tests, index, kind, &mut job);
    fail_if_it_hangs(state, index, kind, &mut job);

    match kind {
        RunKind::Batch => batch::fill(context, state, index, &mut job),
        RunKind::Plain => plain::fill(context, state, index, &mut job),
        RunKind::Together => together::fill(context, state, index, &mut job),
        _ => return Some((kind, job)),
    }
    // Only a plain run is of use with a single test.
    let has_enough_tests = job.test.is_some() && (kind == RunKind::Plain || !job.others.is_empty());
    if has_enough_tests { Some((kind, job)) } else { None }
}

/// Lets a run that can show a hang fail after a long time, once the usual time of the test at `index` is known.
///
/// Those are a run in real time, and the repetition of a simulated run that took too long.
fn fail_if_it_hangs(state: &State, index: usize, kind: RunKind, job: &mut Job) {
    let can_show_hang = matches!(kind, RunKind::Repeat | RunKind::Overlong);
    if !can_show_hang || state.tests[index].runs() == 0 {
        return;
    }
    if let Some(usual) = state.shares.tests[index].usual() {
        job.fail_after(tuning::hang_time(usual));
    }
}

/// Ends a `turn` without a run, and gives its entry no further ones.
pub(super) fn retire(state: &mut State, turn: Turn) {
    state.shares.end(turn, Ending::Other, Duration::ZERO, Duration::ZERO);
    state.shares.tests[turn.test].is_settled = true;
}
