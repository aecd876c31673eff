//! Limits what the Raft detectors conclude from roles that no field of the program holds.
//!
//! The Go runtime infers such roles from votes and requests, and can take a follower for a leader.

use peerscope_format::vocabulary::Kind;

use crate::facts::Facts;
use crate::finding::{Finding, Nature};

pub(super) fn are_inferred(facts: &Facts<'_>) -> bool {
    facts.trace().events_with_field(&[Kind::Role], "inferred").next().is_some()
}

/// Makes a `finding` that rests on a role a warning, if the roles are inferred. It can still explain a failure.
pub(super) fn weaken(facts: &Facts<'_>, mut finding: Finding) -> Finding {
    if are_inferred(facts) {
        finding.nature = Nature::Habit;
        finding.title.push_str(" (roles are inferred from requests)");
    }
    finding
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::check_ended;

    #[test]
    fn only_the_findings_that_rest_on_an_inferred_role_are_warnings() {
        check_ended(
            r#"
            {"ts":1,"peer":0,"term":1,"kind":"role","role":"leader","inferred":true}
            {"ts":2,"peer":1,"term":1,"kind":"role","role":"leader","inferred":true}
            {"ts":3,"peer":2,"term":2,"kind":"role","role":"follower","inferred":true}
            {"ts":4,"peer":2,"term":2,"kind":"vote","for":0}
            {"ts":5,"peer":2,"term":2,"kind":"vote","for":1}

            warning two-leaders-in-term: peers 0 and 1 both claim to lead term 1 (roles are inferred from requests)
              role peer 0 becomes leader in term 1
              role peer 1 becomes leader in term 1
            error double-vote: peer 2 votes for peer 0 and for peer 1 in term 2
              vote peer 2 votes for peer 0 in term 2
              vote peer 2 votes for peer 1 in term 2
            "#,
        );
    }
}
