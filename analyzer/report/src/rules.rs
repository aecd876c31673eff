//! The rules of a project's own protocol: the `[[rule]]` tables of `peerscope.toml` that have an `each`.
//!
//! A rule selects events with a filter, groups them by the fields in `per`, and requires one thing of each group. It
//! takes one pass over those events.

mod check;
mod followed;
mod hidden_order;
mod keys;
pub(crate) mod parse;
mod preceded;
mod selector;
#[cfg(test)]
mod tests;
mod unseen;
mod values;
pub(crate) mod whole;

use peerscope_detect::detect::custom::{Custom, Timing};
use peerscope_detect::facts::Facts;
use peerscope_detect::finding::Outcome;
use peerscope_trace::text::enumerate;

use self::check::Check;
use self::selector::Selector;

use crate::report::duration;

#[derive(Debug)]
pub(crate) struct Rule {
    name: &'static str,
    each: Selector,
    per: Vec<String>,
    form: Form,
    fix: Option<String>,
}

#[derive(Debug)]
enum Form {
    Same(Vec<String>),
    /// Several fields are compared in turn, like the parts of a ballot number.
    NeverDecreases(Vec<String>),
    AtMost(usize),
    FollowedBy {
        filter: Selector,
        within_ns: Option<u64>,
    },
    PrecededBy {
        filter: Selector,
        quorum: Option<Quorum>,
    },
}

/// How many different values of a field the earlier events must have.
#[derive(Debug)]
struct Quorum {
    size: usize,
    field: String,
}

impl Custom for Rule {
    fn name(&self) -> &'static str {
        self.name
    }

    fn summary(&self) -> String {
        let each = &self.each;
        let per = if self.per.is_empty() { String::new() } else { format!(", per {}", names(&self.per)) };
        let requirement = match &self.form {
            Form::Same(fields) => format!("each `{each}` has the same {}", names(fields)),
            Form::NeverDecreases(fields) => format!("each `{each}` keeps or raises {}", names(fields)),
            Form::AtMost(1) => format!("`{each}` happens at most once"),
            Form::AtMost(limit) => format!("`{each}` happens at most {limit} times"),
            Form::FollowedBy { filter, within_ns } => {
                format!("each `{each}` is followed by `{filter}`{}", within(*within_ns))
            }
            Form::PrecededBy { filter, quorum } => {
                let from = quorum.as_ref().map_or_else(String::new, |it| format!(" {}", it.describe(it.size)));
                format!("each `{each}` is preceded by `{filter}`{from}")
            }
        };
        requirement + &per
    }

    fn run(&self, facts: &Facts<'_>) -> Outcome {
        let mut check = Check::new(self, facts);
        match &self.form {
            Form::Same(fields) => values::same(&mut check, fields),
            Form::NeverDecreases(fields) => values::never_decreases(&mut check, fields),
            Form::AtMost(limit) => values::at_most(&mut check, *limit),
            Form::FollowedBy { filter, within_ns } => followed::check(&mut check, filter, *within_ns),
            Form::PrecededBy { filter, quorum } => preceded::check(&mut check, filter, quorum.as_ref()),
        }
        check.finish()
    }

    fn timing(&self) -> Timing {
        match self.form {
            Form::FollowedBy { within_ns: None, .. } => Timing::Eventually,
            Form::FollowedBy { .. } => Timing::Deadline,
            _ => Timing::Irrelevant,
        }
    }
}

impl Quorum {
    /// Returns "on 2 peers", or "with 2 values of `from`".
    fn describe(&self, count: usize) -> String {
        match &*self.field {
            "peer" => format!("on {}", peerscope_trace::text::count(count, "peer")),
            field => format!("with {} of `{field}`", peerscope_trace::text::count(count, "value")),
        }
    }
}

fn names(fields: &[String]) -> String {
    enumerate(&Vec::from_iter(fields.iter().map(|field| format!("`{field}`"))))
}

fn within(limit_ns: Option<u64>) -> String {
    limit_ns.map_or_else(String::new, |ns| format!(" within {}", duration::format(ns)))
}
