//! The `#[cfg]` of a type, a variant or a field.
//!
//! One copy serves all builds, whatever their features. So the code that we generate for such a part repeats its condition.

use syn::{Attribute, Meta};

/// A predicate of `cfg`, or `None` for a part that every build has.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Condition(Option<String>);

impl Condition {
    pub(super) fn of(attributes: &[Attribute]) -> Condition {
        let mut all = Condition::default();
        for attribute in attributes {
            if let Meta::List(list) = &attribute.meta
                && list.path.is_ident("cfg")
            {
                let predicate = list.tokens.to_string();
                all = all.and(&Condition(Some(predicate.trim_end_matches([',', ' ']).into())));
            }
        }
        all
    }

    pub(super) fn is_always_true(&self) -> bool {
        self.0.is_none()
    }

    pub(super) fn and(&self, other: &Condition) -> Condition {
        match (&self.0, &other.0) {
            (Some(one), Some(another)) => Condition(Some(format!("all({one}, {another})"))),
            (one, another) => Condition(one.clone().or(another.clone())),
        }
    }

    pub(super) fn or(&self, other: &Condition) -> Condition {
        match (&self.0, &other.0) {
            (Some(one), Some(another)) => Condition(Some(format!("any({one}, {another})"))),
            _ => Condition(None),
        }
    }

    /// What to put before an item or an arm.
    pub(super) fn attribute(&self) -> String {
        self.0.as_ref().map(|predicate| format!("#[cfg({predicate})] ")).unwrap_or_default()
    }

    /// Returns statements that run `code` in a build that has the part called `name`, and record a gap in any other.
    pub(super) fn guard(&self, name: &str, code: String) -> String {
        let Some(predicate) = &self.0 else { return code };
        let gap = format!(
            "Raft's state in `{name}`, because `#[cfg({predicate})]` leaves that out of this build; enable it, or name \
             another field under [rust] in peerscope.toml"
        );
        format!("#[cfg({predicate})] {{ {code} }}; #[cfg(not({predicate}))] ::peerscope_lab::gap({gap:?});")
    }
}
