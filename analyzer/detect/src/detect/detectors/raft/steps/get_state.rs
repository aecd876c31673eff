//! The rule of the `invalid-step` detector for `GetState`, the method by which a Raft lab's tester queries a peer.
//!
//! It must return the peer's current term and whether the peer leads that term. A result that contradicts the peer's
//! recorded state is reported.

use std::collections::BTreeMap;

use peerscope_format::value::Term;
use rustc_hash::FxHashSet;

use super::context::Context;
use crate::course::{self, Symptom};
use crate::describe::raft::change_text;
use crate::finding::{Class, Finding, Nature, Object};

/// One finding for each peer whose `GetState` contradicts its state.
///
/// A claim to lead a term that the peer never led is an error. Any other result may come from a copy that lags for a
/// moment, so it is reported only if it recurs `repeats` times in a test that fails for its leaders.
pub(super) fn check(cx: &Context<'_, '_>, repeats: u64) -> Vec<Finding> {
    let (trace, roles) = (cx.facts.trace(), cx.facts.roles());
    let failures = cx.facts.failures().iter();
    let failed: FxHashSet<_> = failures
        .filter(|it| matches!(it.symptom(), Symptom::NoLeader | Symptom::WrongLeader))
        .map(|it| trace.event(it.event).test())
        .collect();
    let mut found = BTreeMap::new();
    for (event, returned, is_leader) in course::wrong_states(trace) {
        let (Some(peer), Some(term)) = (event.peer(), event.term()) else { continue };
        let is_false_claim = is_leader && !u64::try_from(returned).is_ok_and(|it| cx.leads(peer, Term(it)));
        if !is_false_claim && !failed.contains(&event.test()) {
            continue;
        }
        let role = roles.stated_at(peer, event.incarnation(), event.id());
        let (name, role_name) = (cx.name(peer), role.map_or("follower", |it| &it.role));
        let title =
            format!("GetState of {name} returns ({returned}, {is_leader}), but {name} is a {role_name} in term {term}");
        let mut finding = Finding::new(Class::Happened, Nature::Violation, event.id(), title, "");
        role.into_iter().for_each(|role| finding.witness(role.begin, change_text(trace, role.begin)));
        finding.witness(event.id(), format!("GetState of {name} returns ({returned}, {is_leader})"));
        (finding.peers, finding.term, finding.affects) = (vec![peer], Some(term), vec![Object::Term(peer, term)]);
        // The latest is shown, because a test fails soon after the result that it rejects.
        finding.count += found.get(&(peer, is_false_claim)).map_or(0, |earlier: &Finding| earlier.count);
        found.insert((peer, is_false_claim), finding);
    }
    found.retain(|(_, is_false_claim), finding| *is_false_claim || finding.count as u64 >= repeats);
    found.into_values().collect()
}
