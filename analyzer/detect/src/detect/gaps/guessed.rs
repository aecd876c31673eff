//! Makes a warning of each error in an imported log that rests on a guess about one of its lines.

use peerscope_format::vocabulary::Kind;
use peerscope_import::Guess;
use peerscope_trace::model::Event;

use crate::detect::registry;
use crate::facts::Facts;
use crate::finding::{Finding, Gap, Outcome, Severity};

/// The detectors of what a restart explains: it resets the commit index and the apply index.
const RESET_BY_RESTART: &[&str] =
    &[registry::APPLY_GAP, registry::APPLY_REPEATED, registry::COMMIT_REGRESSION, registry::SNAPSHOT_REGRESSION];

/// The detectors that can use roles which are guessed from sentences.
const JUDGE_SENTENCES: &[&str] = &[registry::ELECTION_STORM, registry::TWO_LEADERS_IN_TERM];
const ONLY_SENTENCES: &str = "votes, logs and messages, because the log has only sentences about them";

const TERM: &str = "this assumes that `term` is the peer's own, not a message's; log that as `current_term`";
const TEST: &str = "this assumes that the lines belong to one test; run it alone, with `go test -v -run NAME`";
const RESTART: &str = "this assumes that the peer did not restart; add a rule that makes a `peer.start` of each start";

/// Downgrades the errors of the detector or rule `name` that rest on a guess, and names the guess.
pub(crate) fn apply(facts: &Facts<'_>, name: &str, outcome: &mut Outcome) {
    let is_of_raft = registry::find(name).is_some_and(|detector| detector.matches("raft"));
    if is_of_raft && !JUDGE_SENTENCES.contains(&name) && facts.roles().are_announced() {
        *outcome =
            Outcome::new(Vec::new(), vec![Gap::everywhere(ONLY_SENTENCES).advise("a [[rule]] makes events of lines")]);
    }
    for finding in outcome.findings.iter_mut().filter(|finding| finding.severity() == Severity::Error) {
        if let Some(assumption) = assumption(facts, name, finding) {
            finding.downgrade();
            finding.fix = assumption.into();
        }
    }
}

fn assumption(facts: &Facts<'_>, name: &str, finding: &Finding) -> Option<&'static str> {
    let trace = facts.trace();
    let witnesses = finding.witnesses.iter().map(|witness| trace.event(witness.event));
    let lines: Vec<_> = witnesses.filter(|event| trace.source(event.source()).is_imported()).collect();
    if lines.is_empty() {
        return None;
    }
    let has = |guess: Guess| lines.iter().any(|line| is_marked(*line, guess));
    let detector = registry::find(name);
    let is_of_raft = detector.is_some_and(|detector| detector.matches("raft"));
    // A rule may be about a single line, or about all tests.
    let compares_peers = detector.is_some() || lines.len() > 1;
    let may_restart_unseen = RESET_BY_RESTART.contains(&name) && !facts.coverage().writes(Kind::PeerStart);
    if is_of_raft && has(Guess::Term) {
        Some(TERM)
    } else if compares_peers && has(Guess::Test) || is_of_raft && lines.iter().copied().any(is_of_unknown_test) {
        Some(TEST)
    } else {
        may_restart_unseen.then_some(RESTART)
    }
}

/// Whether `go test` has printed `line` without naming its test.
pub(crate) fn is_of_unknown_test(line: Event<'_>) -> bool {
    let mut ends = line.trace().events_of(&[Kind::ProcessEnd]).filter(|end| end.source() == line.source());
    line.test().is_none() && line.cluster().is_none() && ends.any(|end| is_marked(end, Guess::Test))
}

fn is_marked(event: Event<'_>, guess: Guess) -> bool {
    event.field(Guess::FIELD) == Some(guess.name())
}
