//! The filter of a rule. It also says where it cannot decide, because nobody looks at what it has selected.
//!
//! A word that looks like a comparison is one, or is refused. A comparison of a value that is not recorded whole is
//! neither true nor false.

mod read;

use std::fmt;

use peerscope_detect::facts::Facts;
use peerscope_trace::model::Event;

use super::whole::Wholeness;
use crate::words::field::{self, Scalar};
use crate::words::filter::{Matcher, Query, hints};

#[derive(Debug)]
pub(super) struct Selector {
    /// All words, for messages.
    all: Query,
    /// The words that are not comparisons.
    plain: Query,
    comparisons: Vec<Comparison>,
}

#[derive(Debug)]
struct Comparison {
    /// The word without its leading `-`.
    query: Query,
    is_negated: bool,
    field: String,
    operator: Operator,
    /// The right side, if it could name a field.
    other_field: Option<String>,
    /// Stored rules mean `commit = true` and `new-balance<0` as text for an event without the field.
    as_text: Option<Query>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Operator {
    Equal,
    Unequal,
    Order,
}

/// Whether a filter selects an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Choice<'a> {
    Yes,
    No,
    /// That depends on this field, which is not recorded whole.
    Unknown(&'a str),
    /// This field has a word, and is ordered.
    Unordered(&'a str),
    /// This field has a number, and is to equal a word.
    NoWord(&'a str),
}

impl Selector {
    /// Says which word leaves no event.
    pub(super) fn hints(&self, facts: &Facts<'_>) -> Option<String> {
        hints(&self.all, facts, None)
    }

    /// Whether it compares a field such as `last-first` that no event has. Its author may have meant a difference.
    pub(super) fn may_subtract(&self, facts: &Facts<'_>) -> bool {
        let ordered = self.comparisons.iter().filter(|comparison| comparison.operator == Operator::Order);
        let names = self.fields().chain(ordered.filter_map(|comparison| comparison.other_field.as_deref()));
        names.filter(|name| name.contains('-')).any(|name| !self.has_value(facts, name, |_| true))
    }

    /// Whether it compares a field that none of the events which its other words select has.
    pub(super) fn lacks_field(&self, facts: &Facts<'_>) -> bool {
        self.fields().any(|name| !self.has_value(facts, name, |_| true))
    }

    /// Whether one of those events has a word in this field. Its numbers then are no names of an enum.
    pub(super) fn has_word_in(&self, facts: &Facts<'_>, name: &str) -> bool {
        self.has_value(facts, name, |value| matches!(value, Scalar::Text(_)))
    }

    fn has_value(&self, facts: &Facts<'_>, name: &str, accepts: impl Fn(&Scalar<'_>) -> bool) -> bool {
        let mut events = Matcher::new(&self.plain, facts, None).events();
        events.any(|event| field::get(facts, event, name).is_some_and(|value| accepts(&value)))
    }

    /// See [`Query::may_match_unseen`].
    pub(super) fn may_match_unseen(&self, description: &str) -> bool {
        let mut required = self.comparisons.iter().filter(|comparison| !comparison.is_negated);
        self.plain.may_match_unseen(description) && required.all(|it| it.query.may_match_unseen(description))
    }

    pub(super) fn may_match_log(&self) -> bool {
        self.plain.may_match_log()
    }

    /// Returns the fields on the left of its comparisons.
    pub(super) fn fields(&self) -> impl Iterator<Item = &str> {
        self.comparisons.iter().map(|comparison| comparison.field.as_str())
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.all.fmt(f)
    }
}

/// A [`Selector`] that is prepared for one trace.
pub(super) struct Selection<'a, 't> {
    facts: &'a Facts<'t>,
    wholeness: Wholeness,
    plain: Matcher<'a, 't>,
    comparisons: Vec<(&'a Comparison, Matcher<'a, 't>)>,
}

impl<'a, 't> Selection<'a, 't> {
    pub(super) fn new(selector: &'a Selector, facts: &'a Facts<'t>) -> Self {
        let prepare = |comparison: &'a Comparison| (comparison, Matcher::new(&comparison.query, facts, None));
        Selection {
            facts,
            wholeness: Wholeness::of(facts.trace()),
            plain: Matcher::new(&selector.plain, facts, None),
            comparisons: selector.comparisons.iter().map(prepare).collect(),
        }
    }

    /// Whether the events with the layout in `row` may be selected.
    pub(super) fn may_match(&self, row: usize) -> bool {
        let may_hold = |(comparison, matcher): &(&Comparison, Matcher<'_, '_>)| {
            let needs_field = !comparison.is_negated && comparison.as_text.is_none();
            !needs_field || matcher.may_match(row)
        };
        self.plain.may_match(row) && self.comparisons.iter().all(may_hold)
    }

    pub(super) fn choose(&mut self, event: Event<'t>) -> Choice<'a> {
        if !self.plain.matches(event) {
            return Choice::No;
        }
        let mut choice = Choice::Yes;
        for (comparison, matcher) in &mut self.comparisons {
            match comparison.evaluate(self.facts, &self.wholeness, matcher, event) {
                Ok(holds) if holds == comparison.is_negated => return Choice::No,
                Ok(_) => {}
                Err(undecided) => choice = undecided,
            }
        }
        choice
    }
}

impl Comparison {
    /// Ignores the negation. The error says why the comparison cannot be decided.
    fn evaluate<'t>(
        &self,
        facts: &Facts<'t>,
        wholeness: &Wholeness,
        matcher: &mut Matcher<'_, 't>,
        event: Event<'t>,
    ) -> Result<bool, Choice<'_>> {
        let Some(value) = field::get(facts, event, &self.field) else {
            return Ok(self.as_text.as_ref().is_some_and(|text| text.matches(facts, event.id())));
        };
        if !wholeness.is_whole(event, &self.field, &value) {
            return Err(Choice::Unknown(&self.field));
        }
        let holds = matcher.matches(event);
        let Some(name) = self.other_field.as_deref() else {
            // A big number is recorded as its struct. A duration such as `5ms` has an order.
            let is_word =
                matches!(&value, Scalar::Text(text) if !text.starts_with(|c: char| c.is_ascii_digit() || c == '-'));
            let lacks_order = self.operator == Operator::Order && !self.is_negated && is_word && !holds;
            return if lacks_order { Err(Choice::Unordered(&self.field)) } else { Ok(holds) };
        };
        let Some(other) = field::get(facts, event, name) else {
            // An enum of Go is recorded as its number, although the log shows its name.
            let is_number = matches!(value, Scalar::Natural(_) | Scalar::Negative(_));
            // `leader!=none` and `-leader==none` are meant to select each number.
            let seeks_word = self.operator == Operator::Equal && !self.is_negated;
            return if is_number && seeks_word && !holds { Err(Choice::NoWord(&self.field)) } else { Ok(holds) };
        };
        // `role==leader` means the text, even in an event that also has a field `leader`.
        let is_equal = match self.operator {
            Operator::Equal => holds,
            Operator::Unequal => !holds,
            Operator::Order => false,
        };
        if is_equal || wholeness.is_whole(event, name, &other) { Ok(holds) } else { Err(Choice::Unknown(name)) }
    }
}
