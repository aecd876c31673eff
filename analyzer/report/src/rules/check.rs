//! What the forms of a rule share: selecting and grouping events, and collecting findings and coverage gaps.

use std::collections::BTreeMap;

use peerscope_detect::describe::Words;
use peerscope_detect::detect::gaps::missing_parts;
use peerscope_detect::facts::Facts;
use peerscope_detect::finding::{Class, Finding, Gap, Nature, Outcome};
use peerscope_detect::kinds::{GapKind, Shortfall};
use peerscope_format::filter::FILTER_KEY;
use peerscope_format::header::{UNSCOPED_ONE_TEST, UNSCOPED_PEERS};
use peerscope_format::value::Value;
use peerscope_trace::model::{Dense, Event, TestId};

use super::keys::Keys;
use super::selector::{Choice, Selection, Selector};
use super::whole::Wholeness;
use super::{Form, Rule, unseen};
use crate::report::escape::clip;
use crate::words::field::{self, Scalar};
use crate::words::story;

/// The longest value in a title, in characters.
const MAX_VALUE: usize = 60;

/// Why some events are not checked. Its words complete "for events that ...".
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Skip<'a> {
    /// An event has no field of this name.
    NoField(&'a str),
    /// Its value is not recorded whole.
    NotWhole(&'a str),
    /// Any other trouble with a field.
    Field(&'static str, &'a str),
    /// Any other reason. It may follow from those above, so its gap comes last.
    Because(&'static str),
}

const OTHER_TYPE: &str = "have a number where the rule has a word, or the reverse, in the field";

/// The check of one rule on one trace.
pub(super) struct Check<'a, 't> {
    pub(super) rule: &'a Rule,
    pub(super) facts: &'a Facts<'t>,
    may_mix_tests: bool,
    /// For each field of `per`.
    keys: Vec<Keys<'t>>,
    wholeness: Wholeness,
    has_matched: bool,
    has_matched_other: bool,
    /// Whether a line of a logging library has matched either filter.
    has_matched_logger: bool,
    /// Whether an event of `each` had all the values that the rule needs of it.
    has_checked: bool,
    /// How often a value was not recorded whole.
    incomplete_values: usize,
    /// Whether an event of the second filter could not be used.
    pub(super) has_skipped_other: bool,
    /// Only the first violation at each line of each test is described.
    findings: BTreeMap<(Option<TestId>, Option<&'t str>, Class), Finding>,
    /// For each reason, the first event that was not checked.
    unchecked: BTreeMap<Skip<'a>, Event<'t>>,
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
            keys: vec![Keys::default(); rule.per.len()],
            wholeness: Wholeness::of(trace),
            has_matched: false,
            has_matched_other: false,
            has_matched_logger: false,
            has_checked: false,
            incomplete_values: 0,
            has_skipped_other: false,
            findings: BTreeMap::new(),
            unchecked: BTreeMap::new(),
        }
    }

    /// Visits the events of `each` and `other` in order, each with the state of its group. Returns the final states.
    pub(super) fn scan<S: Default>(
        &mut self,
        other: Option<&'a Selector>,
        mut visit: impl FnMut(&mut Self, Match<'t>, &mut S),
    ) -> Vec<S> {
        let mut each = Selection::new(&self.rule.each, self.facts);
        let mut other = other.map(|filter| Selection::new(filter, self.facts));
        let may_match = |row| each.may_match(row) || other.iter().any(|other| other.may_match(row));
        let trace = self.facts.trace();
        let is_simulated = trace.sources().iter().any(|source| source.header.meta("simulated").is_some());
        let is_of_logger = unseen::shapes_of_loggers(trace);
        let mut states = Vec::new();
        let mut has_words = BTreeMap::new();
        for event in trace.events_of_shapes(may_match) {
            let by_each = each.choose(event);
            let by_other = other.as_mut().map_or(Choice::No, |other| other.choose(event));
            if by_each == Choice::No && by_other == Choice::No {
                continue;
            }
            // The search's own events have the lines of the program, and must not break its rules.
            if is_simulated && event.is_of_search() {
                continue;
            }
            self.has_matched |= by_each != Choice::No;
            self.has_matched_other |= by_other != Choice::No;
            self.has_matched_logger |= is_of_logger[event.shape_row() as usize];
            match by_each {
                Choice::Unknown(name) => self.skip_incomplete(event, name),
                Choice::Unordered(name) => self.skip_for(event, OTHER_TYPE, name),
                Choice::NoWord(name) => {
                    // `leader==none` is plainly false for a number, if other events have a word there.
                    if !*has_words.entry(name).or_insert_with(|| self.rule.each.has_word_in(self.facts, name)) {
                        self.skip_for(event, OTHER_TYPE, name);
                    }
                }
                Choice::Yes | Choice::No => {}
            }
            if let Choice::Unknown(name) = by_other {
                self.skip_incomplete(event, name);
                self.has_skipped_other = true;
            }
            let is_each = by_each == Choice::Yes;
            let is_other = by_other == Choice::Yes;
            if !is_each && !is_other {
                continue;
            }
            let Some(group) = self.group(event) else {
                self.has_skipped_other |= is_other;
                continue;
            };
            if group >= states.len() {
                states.resize_with(group + 1, S::default);
            }
            let incomplete_before = self.incomplete_values;
            visit(self, Match { event, is_each, is_other }, &mut states[group]);
            self.has_checked |= is_each && self.incomplete_values == incomplete_before;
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
            let value = self.identity(event, name)?;
            number = self.keys[depth].number(number, value);
        }
        Some(number as usize)
    }

    /// Returns a field of `event`. It is a coverage gap if there is none, or if it is not recorded whole.
    ///
    /// It is inlined with its callees, because copying the result from one to the next takes longer than reading it.
    #[inline(always)]
    pub(super) fn value(&mut self, event: Event<'t>, name: &'a str) -> Option<Scalar<'t>> {
        let Some(value) = field::get(self.facts, event, name) else {
            self.incomplete_values += usize::from(unseen::field(event.trace(), name).is_some());
            self.note(event, Skip::NoField(name));
            return None;
        };
        if !self.wholeness.is_whole(event, name, &value) {
            self.skip_incomplete(event, name);
            return None;
        }
        Some(value)
    }

    fn skip_incomplete(&mut self, event: Event<'t>, name: &'a str) {
        self.incomplete_values += 1;
        self.note(event, Skip::NotWhole(name));
    }

    /// The same, but a peer differs from those with the same id in other clusters.
    #[inline(always)]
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
        self.note(event, Skip::Because(reason));
    }

    /// The same, for a reason that ends with a field's name.
    pub(super) fn skip_for(&mut self, event: Event<'t>, reason: &'static str, field: &'a str) {
        self.note(event, Skip::Field(reason, field));
    }

    fn note(&mut self, event: Event<'t>, skip: Skip<'a>) {
        self.unchecked.entry(skip).or_insert(event);
    }

    /// Whether an event of the second filter may have happened, although the scan has not seen it.
    pub(super) fn may_miss_events(&self) -> bool {
        let coverage = self.facts.coverage();
        let began_late = self.facts.trace().peers().ids().any(|peer| coverage.peer(peer).attached);
        let are_lost = coverage.lost || coverage.damaged || began_late;
        are_lost || self.has_skipped_other || self.is_filtered() || self.may_miss_all_others()
    }

    /// Whether the second filter may be about lines that the recorder cannot see. It is not if any has been seen.
    fn may_miss_all_others(&self) -> bool {
        !self.has_matched_other && self.other().is_some_and(|other| self.unseen_lines(other).is_some())
    }

    fn other(&self) -> Option<&'a Selector> {
        match &self.rule.form {
            Form::FollowedBy { filter, .. } | Form::PrecededBy { filter, .. } => Some(filter),
            _ => None,
        }
    }

    /// Describes the lines that `selector` may miss, unless the rule is evidently about other events.
    fn unseen_lines(&self, selector: &Selector) -> Option<&'t str> {
        if self.has_matched && !self.has_matched_logger {
            return None;
        }
        unseen::lines(self.facts.trace(), selector)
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
        let fix = self.rule.fix.clone().unwrap_or_default();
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
        let pair =
            |name: &String| Some(format!("{name}={}", shorten(&field::get(self.facts, event, name)?.to_string())));
        Vec::from_iter(fields.iter().filter_map(pair)).join(" ")
    }

    /// Returns "peer 1", or the task of an event without a peer.
    pub(super) fn who(&self, event: Event<'t>) -> String {
        let words = Words(event.trace());
        let named = || field::get(self.facts, event, "peer").map(|peer| format!("peer {peer}"));
        event.peer().map(|peer| words.peer(peer)).or_else(named).unwrap_or_else(|| words.author(event.id()))
    }

    pub(super) fn finish(self) -> Outcome {
        let mut gaps = Vec::from_iter(self.gap_of_no_events());
        for (skip, event) in &self.unchecked {
            gaps.push(self.gap_of_skipped(*event, *skip));
        }
        gaps.extend(self.gap_of_unseen_lines());
        if self.is_filtered() {
            gaps.push(Gap::everywhere("events that the filter in PEERSCOPE has disabled"));
        }
        gaps.extend(missing_parts(self.facts));
        let may_be_misspelled = !self.has_matched_other && !self.findings.is_empty();
        let hint = if may_be_misspelled { self.other().and_then(|other| other.hints(self.facts)) } else { None };
        let mut findings = Vec::from_iter(self.findings.into_values());
        if let Some(hint) = hint {
            let fix = match &self.rule.fix {
                Some(fix) => format!("{fix}. Also check the rule's spelling: {hint}"),
                None => format!("check the rule's spelling: {hint}"),
            };
            findings.iter_mut().for_each(|finding| finding.fix = fix.as_str().into());
        }
        Outcome::new(findings, gaps)
    }

    fn gap_of_no_events(&self) -> Option<Gap> {
        if self.has_matched {
            return None;
        }
        let each = &self.rule.each;
        let unseen = self.unseen_lines(each);
        // `at_most = 0` forbids an event, so it holds when nothing matches. But if it forbids some values of a field, it
        // expects lines with other values.
        let is_prohibition = matches!(self.rule.form, Form::AtMost(0));
        let misses_its_lines = || unseen.is_some() && each.lacks_field(self.facts);
        if is_prohibition && !each.may_subtract(self.facts) && !misses_its_lines() {
            return None;
        }
        let mut why = format!("rule `{}`, which matches nothing", self.rule.name);
        why.extend(each.hints(self.facts).map(|hint| format!(": {hint}")));
        let shortfall = if unseen.is_some() { Shortfall::Hidden } else { Shortfall::NoEvents };
        why.extend(unseen.map(|lines| format!("; the trace also lacks {lines}")));
        Some(Gap::everywhere(why).about(GapKind::Rule { shortfall, lacks_input: true }))
    }

    fn gap_of_skipped(&self, event: Event<'t>, skip: Skip<'_>) -> Gap {
        let at = event.src().map_or_else(|| format!("such as #{}", event.id().0), |src| format!("at {src}"));
        let gap = |reason: &str| Gap::everywhere(format!("rule `{}`, for events {at} that {reason}", self.rule.name));
        let with_fields = |reason: &str, field: &str| {
            let all = Vec::from_iter(field::all(event, true).into_iter().map(|(name, _)| name));
            gap(&format!("{reason} `{field}` (fields: {})", clip(&all.join(", "), 2 * MAX_VALUE)))
        };
        match skip {
            Skip::Because(reason) => partial(gap(reason), false),
            Skip::Field(reason, field) => partial(with_fields(reason, field), false),
            Skip::NoField(field) => {
                let Some(attribute) = unseen::field(event.trace(), field) else {
                    return partial(with_fields("have no field", field), true);
                };
                let gap = gap(&format!("have no field `{field}`, because the trace lacks {attribute}"));
                if self.has_checked { partial(gap, true) } else { total(gap) }
            }
            Skip::NotWhole(field) => {
                let value = self.show(event, &[field.to_owned()]);
                let gap = gap(&format!("have only a part of the value of `{field}` ({value})"));
                if self.has_checked {
                    partial(gap, true).advise("log a number or a string instead, such as an id or a hash")
                } else {
                    total(gap).advise(
                        "the rule has checked no event, so log a number or a string instead, such as an id or a hash",
                    )
                }
            }
        }
    }

    fn gap_of_unseen_lines(&self) -> Option<Gap> {
        let is_prohibition = matches!(self.rule.form, Form::AtMost(0));
        if !self.has_matched && !is_prohibition {
            // The gap for having no events names them.
            return None;
        }
        let lines = self.other().into_iter().chain([&self.rule.each]).find_map(|it| self.unseen_lines(it))?;
        let gap = Gap::everywhere(format!("rule `{}`, for {lines}", self.rule.name));
        Some(if self.may_miss_all_others() { total(gap) } else { partial(gap, false) })
    }
}

/// Marks a `gap` that leaves some events of its rule unchecked.
fn partial(gap: Gap, lacks_input: bool) -> Gap {
    gap.about(GapKind::Rule { shortfall: Shortfall::Partial, lacks_input })
}

/// Marks one that leaves them all unchecked.
fn total(gap: Gap) -> Gap {
    gap.about(GapKind::Rule { shortfall: Shortfall::Total, lacks_input: true }).advise("the rule has checked no event")
}

/// Keeps both ends of a long value. Two that begin alike then differ in their ends, or in their digests.
fn shorten(value: &str) -> String {
    const END: usize = 24;
    let length = value.chars().count();
    if length <= MAX_VALUE {
        return value.to_owned();
    }
    let start = value.chars().take(MAX_VALUE - END - 3);
    start.chain("...".chars()).chain(value.chars().skip(length - END)).collect()
}
