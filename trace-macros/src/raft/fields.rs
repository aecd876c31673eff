//! Extracts Raft's RPC arguments and results, such as `term` and `prev_log_index`, from a user's own message types.
//!
//! It parses the message's `Debug` output and recognizes fields by their names, so the types need no annotations.

use std::fmt::Debug;

use super::scalars::Scalars;

#[derive(Clone, Copy, Debug)]
pub(super) enum RequestKind {
    Vote,
    Append,
    Other,
}

/// The scalar fields of a request or reply. The detectors use those that are named as in the Raft paper, in snake case.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Fields {
    pub(super) term: Option<u64>,
    pub(super) prev_index: Option<u64>,
    pub(super) prev_term: Option<u64>,
    pub(super) count: Option<u64>,
    pub(super) leader_commit: Option<u64>,
    pub(super) last_index: Option<u64>,
    pub(super) last_term: Option<u64>,
    pub(super) granted: Option<bool>,
    pub(super) success: Option<bool>,
    pub(super) is_pre_vote: bool,
    /// The number of other boolean fields.
    other_flags: usize,
    /// The last of them, read as "the request was accepted".
    other_outcome: Option<bool>,
    all: Scalars,
}

/// Prefixes of words that name a rejection.
const REJECTIONS: &[&str] = &["reject", "refus", "den", "declin", "fail"];
/// Prefixes of words that name one reason for a rejection, or something other than the outcome.
const DETAILS: &[&str] = &[
    "conflict", "mis", "incon", "invalid", "stale", "out", "old", "expir", "wrong", "err", "no", "un", "need", "retry",
    "term", "leader", "heart", "snap", "pre", "kill", "dead", "stop",
];

impl Fields {
    /// Reads the top-level fields from the derived `Debug` output of a struct.
    pub fn from_debug(message: &impl Debug) -> Self {
        let (mut fields, text) = (Fields::default(), format!("{message:?}"));
        let (mut depth, mut start, mut commas, mut quoted, mut escaped) = (0_i64, 0, 0, false, false);
        for (at, byte) in text.bytes().enumerate() {
            match byte {
                _ if escaped => escaped = false,
                b'\\' => escaped = true,
                b'"' => quoted = !quoted,
                _ if quoted => {}
                b'{' if depth == 0 => (depth, start) = (1, at + 1),
                b',' | b'}' if depth == 1 => {
                    if let Some((name, value)) = text[start..at].trim().split_once(": ") {
                        fields.parse(name, value, commas);
                    }
                    (start, commas) = (at + 1, 0);
                }
                b',' if depth == 2 => commas += 1,
                b'{' | b'[' | b'(' => depth += 1,
                b'}' | b']' | b')' => depth -= 1,
                _ => {}
            }
        }
        fields
    }

    fn parse(&mut self, name: &str, value: &str, commas: usize) {
        let is_nested = value.trim_start_matches("Some(").contains(['(', '[', '{']);
        let value = value.trim_start_matches("Some(").trim_end_matches(')');
        if let Ok(number) = value.parse() {
            self.number(name, number);
        } else if let Ok(flag) = value.parse() {
            self.flag(name, flag);
        } else if let Some(items) = value.strip_prefix('[')
            // A list of numbers is a serialized log, whose length is not the number of entries.
            && !items.starts_with(|first: char| first.is_ascii_digit())
        {
            self.list(name, if items == "]" { 0 } else { commas + 1 });
        } else if value.starts_with('"') || !is_nested {
            self.all.add(name, value);
        }
    }

    /// Keeps a field that is no argument of Raft, such as a string or a negative number.
    pub fn other(&mut self, name: &str, value: impl Debug) {
        self.all.add(name, format_args!("{value:?}"));
    }

    /// Returns the fields for which the event of a request has no standard name.
    pub(super) fn others_of_request(&self) -> Option<Scalars> {
        self.all.without(|name, value| value.parse::<u64>().is_ok() && Fields::default().argument(name).is_some())
    }

    /// The same for a reply.
    pub(super) fn others_of_reply(&self) -> Option<Scalars> {
        self.all.without(|name, value| {
            let mut only = Fields::default();
            only.parse(name, value, 0);
            only.term.is_some() || only.granted.or(only.success).is_some()
        })
    }

    /// Keeps an integer field.
    pub fn number(&mut self, name: &str, value: u64) {
        self.all.add(name, value);
        if let Some(argument) = self.argument(name) {
            *argument = Some(value);
        }
    }

    fn argument(&mut self, name: &str) -> Option<&mut Option<u64>> {
        let has = |word| name.contains(word);
        let index = has("index") || has("idx");
        let prev = has("prev") || name.starts_with("pre");
        Some(match name {
            "term" | "current_term" | "leader_term" | "candidate_term" => &mut self.term,
            _ if has("commit") && !has("term") => &mut self.leader_commit,
            _ if prev && index => &mut self.prev_index,
            _ if prev && has("term") => &mut self.prev_term,
            _ if has("last") && index => &mut self.last_index,
            _ if has("last") && has("term") => &mut self.last_term,
            _ => return None,
        })
    }

    /// Keeps a boolean field.
    pub fn flag(&mut self, name: &str, value: bool) {
        self.all.add(name, value);
        if name.contains("grant") {
            self.granted = Some(value);
        } else if name.contains("success") {
            self.success = Some(value);
        } else if name.contains("pre_vote") || name.contains("prevote") {
            self.is_pre_vote = value;
        } else {
            let has = |stems: &[&str]| name.split('_').any(|word| stems.iter().any(|stem| word.starts_with(stem)));
            self.other_flags += 1;
            self.other_outcome = (!has(DETAILS)).then_some(value != has(REJECTIONS));
        }
    }

    /// Interprets these fields as a reply. The outcome of Raft's two main RPCs defaults to the only boolean field.
    pub(super) fn reply_to(self, request: RequestKind) -> Self {
        let only = self.other_outcome.filter(|_| self.other_flags == 1);
        match request {
            RequestKind::Vote => Fields { granted: self.granted.or(self.success).or(only), success: None, ..self },
            RequestKind::Append => Fields { success: self.success.or(self.granted).or(only), granted: None, ..self },
            RequestKind::Other => self,
        }
    }

    /// Keeps the length of a list if its name is known.
    pub fn list(&mut self, name: &str, length: usize) {
        if name.contains("entries") || matches!(name, "log" | "logs") {
            self.count = Some(length as u64);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Fields {
        Fields::from_debug(&format_args!("{text}"))
    }

    #[test]
    fn nested_fields_and_strings_are_skipped() {
        let text =
            r#"A { term: 2, entries: [E { term: 1, data: [1, 2] }, E { key: "\"}], term: 9," }], commit: Some(4) }"#;
        assert_eq!(parse(text), Fields { term: Some(2), count: Some(2), leader_commit: Some(4), ..Fields::default() });
        assert_eq!(parse("A { entries: [] }").count, Some(0));
        assert_eq!(parse("A { entries: [8, 1], prev_index: -1 }"), Fields::default());
    }

    #[test]
    fn other_scalars_keep_their_names_unless_they_are_too_long() {
        let long = "é".repeat(40);
        let fields =
            parse(&format!("A {{ term: 1, last_index: 2, data: [1], value: {long:?}, hint: -1, success: true }}"));
        assert_eq!(format!("{:?}", fields.others_of_request()), r#"Some({"hint": "-1", "success": "true"})"#);
        assert_eq!(format!("{:?}", fields.others_of_reply()), r#"Some({"last_index": "2", "hint": "-1"})"#);
    }

    #[test]
    fn the_only_flag_of_a_raft_reply_is_its_outcome() {
        for (fields, outcome) in [
            ("accept: true", Some(true)),
            ("vote: false", Some(false)),
            ("is_rejected: true", Some(false)),
            ("success: true, busy: false", Some(true)),
            ("accept: true, busy: false", None),
            ("has_conflict: false", None),
        ] {
            let reply = parse(&format!("R {{ {fields} }}"));
            assert_eq!(reply.reply_to(RequestKind::Vote).granted, outcome, "{fields}");
            assert_eq!(reply.reply_to(RequestKind::Append).success, outcome, "{fields}");
        }
        assert_eq!(parse("R { found: true }").reply_to(RequestKind::Other).success, None);
    }

    #[test]
    fn no_short_sequence_of_delimiters_panics_or_yields_a_field() {
        let tokens = ["{", "}", "[", ")", ",", "\"", "\\", "é", "term: "];
        for number in 0..9_usize.pow(5) {
            let text: String = (0..5).map(|digit| tokens[number / 9_usize.pow(digit) % 9]).collect();
            assert_eq!(parse(&text), Fields::default(), "{text}");
        }
    }
}
