//! Summarizes the steps of a run in a few hundred bytes, and finds where another run departs from such a summary.

use std::path::PathBuf;

use peerscope_explore::schedule::Digest;
use peerscope_format::value::Value;
use peerscope_report::report::Options;
use peerscope_trace::model::Trace;
use peerscope_trace::read;

use super::compare::{self, Sameness, Step};
use crate::outcome::{Outcome, Test};
use crate::processes::Process;

/// The key in the header of a trace.
const PLATFORM: &str = "platform";

/// The digest of `test`, or else of the only process. It is `None` if the trace is gone.
pub fn of(outcome: &Outcome, test: Option<&Test>) -> Option<Digest> {
    let position = match test {
        Some(test) => test.findings.0,
        None if outcome.reports.len() == 1 => 0,
        None => return None,
    };
    let id = test.map(|test| &*test.id);
    if let Some(trace) = outcome.traces.get(position) {
        return Some(of_trace(trace, id));
    }
    let files = Vec::from_iter(outcome.reports.get(position)?.traces.iter().map(|trace| PathBuf::from(&trace.path)));
    Some(of_trace(&read::read(&files).ok()?.0, id))
}

/// The same for the failed test with this name.
pub fn of_failed(outcome: &Outcome, name: Option<&str>, checks: &Options) -> Option<Digest> {
    of(outcome, outcome.failed_tests(checks).find(|test| Some(&*test.name) == name))
}

fn of_trace(trace: &Trace, test: Option<&str>) -> Digest {
    let marks = Vec::from_iter(marked_steps(trace, test).map(|(_, mark)| mark));
    let steps = marks.len() as u64;
    let parts = marks.chunks(Digest::part_length(steps) as usize);
    let platform = trace.sources().iter().find_map(|source| match source.header.meta(PLATFORM)? {
        Value::Text(platform) => Some(platform.to_string()),
        _ => None,
    });
    Digest {
        test: test.map(str::to_owned),
        platform,
        steps,
        marks: parts.filter_map(|part| part.last().copied()).collect(),
    }
}

/// Each step, with a hash of all steps so far. Times are left out: those of Rust shift by a few ns with each print.
fn marked_steps<'t>(trace: &'t Trace, test: Option<&str>) -> impl Iterator<Item = (Step<'t>, u16)> + use<'t> {
    let mut sum = 0_u64;
    compare::steps(trace, test, Sameness::AfterEdit).map(move |step| {
        sum = (sum.rotate_left(23) ^ step.key).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        (step, (sum >> 48) as u16)
    })
}

/// Says where the run with these traces first differs from the `saved` one, if it does.
pub fn difference(saved: &Digest, files: &[PathBuf]) -> Option<String> {
    let test = saved.test.as_deref();
    // Tests of several packages can have one name. The closest is the one that was saved.
    let mut closest = (0, "the saved test did not run".to_owned());
    for trace in compare::traces(files, test) {
        let departure = departure(saved, &trace)?;
        if departure.0 >= closest.0 {
            closest = departure;
        }
    }
    Some(closest.1)
}

/// Says so if the run with these traces was on another platform than the `saved` one.
pub fn other_platform(saved: &str, files: &[PathBuf]) -> Option<String> {
    let own = files.iter().find_map(|file| Some(Process::read(file.clone()).meta(PLATFORM)?.to_owned()))?;
    let differences = "addresses, floating-point results and system calls can differ between them";
    (own != saved).then(|| format!("saved on {saved}, replayed on {own}; {differences}"))
}

/// Returns the number of steps that are known to be the same, and words for those that follow.
fn departure(saved: &Digest, trace: &Trace) -> Option<(u64, String)> {
    let Digest { test, steps: total, marks, .. } = saved;
    let mut steps = marked_steps(trace, test.as_deref());
    let mut same = 0;
    for expected in marks {
        let length = Digest::part_length(*total).min(total - same);
        let part = Vec::from_iter(steps.by_ref().take(length as usize));
        let words = match &part[..] {
            [.., (_, mark)] if part.len() as u64 == length && mark == expected => {
                same += length;
                continue;
            }
            [] => format!("the replay ended after {same} of {total} steps"),
            [(only, _)] => format!("at step {} of {total}, the replay {}", same + 1, only.words()),
            [(first, _), .., (last, _)] => format!(
                "in steps {} to {} of {total}; at the first the replay {}, and at the last it {}",
                same + 1,
                same + part.len() as u64,
                first.words(),
                last.words()
            ),
        };
        return Some((same, words));
    }
    let (next, _) = steps.next()?;
    Some((same, format!("the saved run ended after {total} steps, and the replay then {}", next.words())))
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    /// A run of sleeps, of which the one numbered `odd` is longer.
    fn run(count: u64, odd: u64, line: u32) -> Trace {
        let sleep = |number| {
            let length = if number == odd { 2 } else { 1 };
            format!(r#"{{"ts":{number},"task":1,"kind":"sleep","for":{length},"src":"a.go:{line}"}}"#)
        };
        trace_from_jsonl(&Vec::from_iter((1..=count).map(sleep)).join("\n"))
    }

    fn words(saved: &Trace, replay: &Trace) -> Option<String> {
        departure(&of_trace(saved, None), replay).map(|(_, words)| words)
    }

    #[test]
    fn a_short_run_gets_the_step_and_a_long_one_the_part() {
        assert!(words(&run(9, 0, 1), &run(9, 4, 1)).unwrap().starts_with("at step 4 of 9, the replay has"));
        assert!(words(&run(1000, 0, 1), &run(1000, 500, 1)).unwrap().starts_with("in steps 497 to 504 of 1000;"));
        assert!(words(&run(1001, 0, 1), &run(1001, 1001, 1)).unwrap().starts_with("at step 1001 of 1001,"));
    }

    #[test]
    fn a_digest_from_before_the_fields_for_lock_orders_still_fits() {
        let run = |fields| trace_from_jsonl(&format!(r#"{{"ts":1,"task":1,"kind":"lock.acquire","lock":1{fields}}}"#));
        assert_eq!(words(&run(""), &run(r#","class":"a","synced":7"#)), None);
    }

    #[test]
    fn a_run_of_another_length_differs_and_one_at_other_lines_does_not() {
        assert_eq!(words(&run(9, 0, 1), &run(7, 0, 1)).unwrap(), "the replay ended after 7 of 9 steps");
        assert!(words(&run(7, 0, 1), &run(9, 0, 1)).unwrap().starts_with("the saved run ended after 7 steps"));
        assert_eq!(words(&run(1000, 5, 1), &run(1000, 5, 2)), None);
    }
}
