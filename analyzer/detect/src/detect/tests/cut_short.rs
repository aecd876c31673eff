//! Property tests of the detectors on truncated traces.
//!
//! Such a trace shows what happened up to the cut, but a bug may have followed right after. No detector may therefore
//! report it as clean, or declare itself not applicable.

use proptest::prelude::*;

use crate::detect::Verdict;
use crate::finding::Severity;
use crate::test_support::fixture::detect_all;
use crate::test_support::program::{cases, programs, run_scheduled, schedules};
use crate::test_support::raft;
use crate::testing::trace_and_problems;

/// The verdict on the first `end` bytes of `jsonl`, which may end within a line. `None` if they contain no whole event.
fn cut(jsonl: &str, end: usize) -> Option<Verdict> {
    // Drop the last line, whose event marks the trace as complete.
    let events = &jsonl[..jsonl.trim_end().rfind('\n')?];
    let header = events.find('\n')?;
    let end = header + 1 + end % (events.len() - header);
    let (trace, problems) = trace_and_problems(&[jsonl.get(..end)?]);
    (!trace.is_empty()).then(|| detect_all(&trace, &problems))
}

fn claims(verdict: &Verdict) -> Vec<&'static str> {
    verdict.clean.iter().copied().chain(verdict.idle.iter().map(|(name, _)| *name)).collect()
}

proptest! {
    #![proptest_config(cases(200))]

    #[test]
    fn a_cut_run_is_not_clean(program in programs(), schedule in schedules(), end in any::<prop::sample::Index>()) {
        let run = run_scheduled(&program, &schedule);
        let jsonl = format!("{}{{\"ts\":99999,\"kind\":\"process.end\",\"how\":\"exit 0\"}}\n", run.jsonl);
        let verdict = cut(&jsonl, end.index(jsonl.len()));
        prop_assert_eq!(verdict.map(|verdict| claims(&verdict)).unwrap_or_default(), [""; 0], "{}", jsonl);
    }

    #[test]
    fn a_truncated_raft_trace_is_never_clean(seed in any::<u16>(), end in any::<prop::sample::Index>()) {
        let jsonl = format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{}", raft::run(seed.into(), None).jsonl);
        let verdict = cut(&jsonl, end.index(jsonl.len()));
        prop_assert_eq!(verdict.map(|verdict| claims(&verdict)).unwrap_or_default(), [""; 0], "seed {}", seed);
    }
}

/// The errors in `events`, by detector and title.
fn errors(events: &str) -> Vec<(&'static str, String)> {
    let (trace, problems) = trace_and_problems(&[events]);
    let findings = detect_all(&trace, &problems).findings.into_iter();
    let errors = findings.filter(|linked| linked.finding.severity() == Severity::Error);
    errors.map(|linked| (linked.detector, linked.finding.title)).collect()
}

/// Compares each prefix with a run that ends normally at the same point. An error counts if the rest of the run confirms it:
/// a log that is being rewritten where the prefix ends is not lost.
#[test]
fn a_truncated_trace_reports_what_a_whole_one_reports_up_to_that_point() {
    const END: &str = r#"{"ts":999999999999,"kind":"process.end","how":"exit 0"}"#;
    let (mut compared, mut missed) = (0, Vec::new());
    for (seed, fault) in (0..u64::from(cases(8).cases))
        .flat_map(|seed| raft::Fault::ALL.map(|(fault, _)| (seed, fault)))
        .chain([2, 3].map(|seed| (seed, raft::Fault::CommittedEntryLost)))
    {
        let jsonl = raft::run(seed, Some(fault)).jsonl;
        let lines: Vec<_> = jsonl.lines().filter(|line| !line.contains("process.end")).collect();
        let (trace, problems) = trace_and_problems(&[&jsonl]);
        let whole = detect_all(&trace, &problems).findings;
        let Some(first) = whole.iter().find(|linked| linked.finding.severity() == Severity::Error) else { continue };
        let witnesses = first.finding.witnesses.iter().map(|witness| witness.event.0 as usize + 1);
        // A peer that is still reading its disk may yet restore the rest.
        let is_restoring = |end: &usize| lines.get(end - 1).is_some_and(|line| line.contains("restored"));
        // A removal that is undecided directly after the truncation must be reported once the peer has replied.
        let after_reply = |end: usize| {
            lines.get(end - 1).filter(|line| line.contains("log.truncate"))?;
            Some(end + 1 + lines[end..].iter().position(|line| line.contains("rpc.reply"))?)
        };
        let ends = witnesses.flat_map(|end| [Some(end), after_reply(end)]).flatten();
        for end in ends.chain([lines.len()]).filter(|end| !is_restoring(end)) {
            let prefix = lines[..end.min(lines.len())].join("\n");
            let truncated = errors(&prefix);
            for (detector, title) in errors(&format!("{prefix}\n{END}")) {
                compared += 1;
                let is_confirmed = whole.iter().any(|linked| linked.detector == detector);
                // The peer's next event may append the same entries again.
                let is_undecided = title.contains(" removes ")
                    && prefix.lines().last().is_some_and(|line| line.contains("log.truncate"));
                if is_confirmed && !is_undecided && truncated.iter().all(|(found, _)| *found != detector) {
                    missed.push(format!("{fault:?}, seed {seed}, {end} events: {detector}: {title}"));
                }
            }
        }
    }
    assert!(compared > 0 && missed.is_empty(), "of {compared} errors: {missed:#?}");
}
