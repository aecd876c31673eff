//! What the forms of a rule share: selecting and grouping events, and collecting findings and coverage gaps.

use std::collections::BTreeMap;

use peerscope_format::filter::FILTER_KEY;
use peerscope_format::header::{UNSCOPED_ONE_TEST, UNSCOPED_PEERS};
use peerscope_format::value::Value;
use rustc_hash::FxHashMap;

use super::{Form, Rule};
use crate::describe::Words;
use crate::detect::custom::Custom;
use crate::detect::finding::{Class, Finding, Gap, Nature, Outcome};
use crate::detect::gaps::missing_parts;
use crate::facts::Facts;
use crate::model::{Dense, Event, TestId};
use crate::report::escape::clip;
use crate::words::field::{self, Scalar};
use crate::words::filter::{Matcher, Query, hints};
use crate::words::story;

/// The longest value in a title, in characters.
const MAX_VALUE: usize = 60;
const NO_FIELD: &str = "have no field";
const MATCHES_NOTHING: &str = "`, which matches nothing";

/// Whether this is the coverage gap of a rule that has no event to check.
pub fn matches_nothing(gap: &str) -> bool {
    gap.contains(MATCHES_NOTHING)
}

/// Whether this is that gap, or that of a rule whose events lack a field.
pub fn lacks_input(gap: &str) -> bool {
    matches_nothing(gap) || gap.contains(NO_FIELD)
}

/// The check of one rule on one trace.
pub(super) struct Check<'a, 't> {
    pub(super) rule: &'a Rule,
    pub(super) facts: &'a Facts<'t>,
    may_mix_tests: bool,
    /// Numbers each key by the number of its prefix and its last value.
    keys: Vec<FxHashMap<(u32, Scalar<'t>), u32>>,
    has_matched: bool,
    /// Whether an event of the second filter could not be used.
    pub(super) has_skipped_other: bool,
    /// Only the first violation at each line of each test is described.
    findings: BTreeMap<(Option<TestId>, Option<&'t str>, Class), Finding>,
    /// For each reason, the first event that was not checked.
    unchecked: BTreeMap<(&'static str, &'a str), Event<'t>>,
}

/// An event that a rule is about.
#[derive(Clone, Copy)]
pub(super) struct Match<'t> {
    pub(super) event: Event<'t>,
    /// Whether it matches `each`.
    pub(super) is_each: bool,
    /// Whether it matches the second filter.
    pub(super) is_other: bool,
}

impl<'a, 't> Check<'a, 't> {
    pub(super) fn new(rule: &'a Rule, facts: &'a Facts<'t>) -> Self {
        let trace = facts.trace();
        let mut marks = trace.sources().iter().filter_map(|source| source.header.meta(UNSCOPED_PEERS));
        Check {
            rule,
            facts,
            may_mix_tests: trace.tests().len() > 1 || marks.any(|mark| *mark != Value::from(UNSCOPED_ONE_TEST)),
            keys: vec![FxHashMap::default(); rule.per.len()],
            has_matched: false,
            has_skipped_other: false,
            findings: BTreeMap::new(),
            unchecked: BTreeMap::new(),
        }
    }

    /// Visits the events of `each` and `other` in order, each with the state of its group. Returns the final states.
    pub(super) fn scan<S: Default>(
        &mut self,
        other: Option<&Query>,
        mut visit: impl FnMut(&mut Self, Match<'t>, &mut S),
    ) -> Vec<S> {
        let mut each = Matcher::new(&self.rule.each, self.facts, None);
        let mut other = other.map(|filter| Matcher::new(filter, self.facts, None));
        let may_match = |row| each.may_match(row) || other.iter().any(|other| other.may_match(row));
        let trace = self.facts.trace();
        let is_simulated = trace.sources().iter().any(|source| source.header.meta("simulated").is_some());
        let mut states = Vec::new();
        for event in trace.events_of_shapes(may_match) {
            let (is_each, is_other) = (each.matches(event), other.as_mut().is_some_and(|other| other.matches(event)));
            if !is_each && !is_other {
                continue;
            }
            // The search's own events have the lines of the program, and must not break its rules.
            if is_simulated && event.is_of_search() {
                continue;
            }
            self.has_matched |= is_each;
            let Some(group) = self.group(event) else {
                self.has_skipped_other |= is_other;
                continue;
            };
            if group >= states.len() {
                states.resize_with(group + 1, S::default);
            }
            visit(self, Match { event, is_each, is_other }, &mut states[group]);
        }
        states
    }

    /// Where only one test runs, events need not name it.
    pub(super) fn test(&self, event: Event<'_>) -> Option<TestId> {
        if self.may_mix_tests { event.test() } else { None }
    }

    fn group(&mut self, event: Event<'t>) -> Option<usize> {
        if self.may_mix_tests && event.test().is_none() {
            self.skip(event, "belong to no test; run one test at a time");
            return None;
        }
        let mut number = self.test(event).map_or(0, |test| test.index() as u32);
        for (depth, name) in self.rule.per.iter().enumerate() {
            let (value, next) = (self.identity(event, name)?, self.keys[depth].len() as u32);
            number = *self.keys[depth].entry((number, value)).or_insert(next);
        }
        Some(number as usize)
    }

    /// Returns a field of `event`. It is a coverage gap if there is none.
    pub(super) fn value(&mut self, event: Event<'t>, name: &'a str) -> Option<Scalar<'t>> {
        let value = field::get(self.facts, event, name);
        if value.is_none() {
            self.skip_for(event, NO_FIELD, name);
        }
        value
    }

    /// The same, but a peer differs from those with the same id in other clusters.
    pub(super) fn identity(&mut self, event: Event<'t>, name: &'a str) -> Option<Scalar<'t>> {
        match (name, event.peer()) {
            ("peer", Some(peer)) if event.trace().clusters().len() > 1 => {
                Some(Scalar::Negative(i64::MIN + peer.index() as i64))
            }
            _ => self.value(event, name),
        }
    }

    /// Notes a coverage gap "for events that ...".
    pub(super) fn skip(&mut self, event: Event<'t>, reason: &'static str) {
        self.skip_for(event, reason, "");
    }

    /// The same, for a reason that ends with a field's name.
    pub(super) fn skip_for(&mut self, event: Event<'t>, reason: &'static str, field: &'a str) {
        self.unchecked.entry((reason, field)).or_insert(event);
    }

    /// Whether an event of the second filter may have happened, although the scan has not seen it.
    pub(super) fn may_miss_events(&self) -> bool {
        let coverage = self.facts.coverage();
        let began_late = self.facts.trace().peers().ids().any(|peer| coverage.peer(peer).attached);
        [self.has_skipped_other, coverage.lost, coverage.damaged, began_late, self.is_filtered()].contains(&true)
    }

    fn is_filtered(&self) -> bool {
        self.facts.trace().sources().iter().any(|source| source.header.meta(FILTER_KEY).is_some())
    }

    /// Reports a violation at `event`. `describe` returns its title and its other witnesses.
    pub(super) fn report(
        &mut self,
        class: Class,
        event: Event<'t>,
        describe: impl FnOnce(&Self) -> (String, Vec<Event<'t>>),
    ) {
        let place = (self.test(event), event.src(), class);
        if let Some(first) = self.findings.get_mut(&place) {
            first.count += 1;
            return;
        }
        let (mut title, witnesses) = describe(self);
        if !self.rule.per.is_empty() {
            title = format!("for {}, {title}", self.show(event, &self.rule.per));
        }
        let fix = self.rule.fix.clone().unwrap_or_else(|| format!("make sure that {}", self.rule.summary()));
        let mut finding = Finding::new(class, Nature::Violation, event.id(), title, fix);
        for witness in witnesses.into_iter().chain([event]) {
            finding.witness(witness.id(), story::sentence(self.facts, witness));
            finding.peers.extend(witness.peer());
        }
        finding.order_witnesses();
        finding.term = event.term();
        self.findings.insert(place, finding);
    }

    /// Returns "txn=7 commit=true".
    pub(super) fn show(&self, event: Event<'t>, fields: &[String]) -> String {
        let pair = |name: &String| {
            Some(format!("{name}={}", clip(&field::get(self.facts, event, name)?.to_string(), MAX_VALUE)))
        };
        Vec::from_iter(fields.iter().filter_map(pair)).join(" ")
    }

    /// Returns "peer 1", or the task of an event without a peer.
    pub(super) fn who(&self, event: Event<'t>) -> String {
        let words = Words(event.trace());
        let named = || field::get(self.facts, event, "peer").map(|peer| format!("peer {peer}"));
        event.peer().map(|peer| words.peer(peer)).or_else(named).unwrap_or_else(|| words.author(event.id()))
    }

    pub(super) fn finish(self) -> Outcome {
        let (name, mut gaps) = (self.rule.name, Vec::new());
        // `at_most = 0` forbids an event, so it holds when nothing matches.
        if !self.has_matched && !matches!(self.rule.form, Form::AtMost(0)) {
            let hint = hints(&self.rule.each, self.facts, None).map(|hint| format!(": {hint}"));
            gaps.push(Gap::everywhere(format!("rule `{name}{MATCHES_NOTHING}{}", hint.unwrap_or_default())));
        }
        for ((reason, field), event) in &self.unchecked {
            let at = event.src().map_or_else(|| format!("such as #{}", event.id().0), |src| format!("at {src}"));
            let mut why = format!("rule `{name}`, for events {at} that {reason}");
            if !field.is_empty() {
                let all = Vec::from_iter(field::all(*event, true).into_iter().map(|(name, _)| name));
                why += &format!(" `{field}` (fields: {})", clip(&all.join(", "), 2 * MAX_VALUE));
            }
            gaps.push(Gap::everywhere(why));
        }
        if self.is_filtered() {
            gaps.push(Gap::everywhere("events that the filter in PEERSCOPE has disabled"));
        }
        gaps.extend(missing_parts(self.facts));
        let mut findings = Vec::from_iter(self.findings.into_values());
        if let Form::FollowedBy { filter, .. } | Form::PrecededBy { filter, .. } = &self.rule.form
            && !findings.is_empty()
            && let Some(hint) = hints(filter, self.facts, None)
        {
            findings.iter_mut().for_each(|finding| finding.fix += &format!(". Also check the rule's spelling: {hint}"));
        }
        Outcome::new(findings, gaps)
    }
}
