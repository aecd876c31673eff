//! Guesses which peer (server) wrote a free-form log message, and in which Raft term, as in `[Server 1] term=2`. The
//! guesses are only for display.
//!
//! A message names its author first. A peer that follows any prose, as in `sending entries to S1`, is only mentioned.

use std::sync::LazyLock;

use peerscope_format::escape::any_byte;
use regex::Regex;

use crate::level::level;
use crate::text::{Lowercase, leading, letters, without_last};

/// What a word says about the number that follows it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Label {
    Peer,
    Group,
    Term,
    /// The term of the author.
    OwnTerm,
    /// The following term is that of something else than the peer.
    OtherTerm,
    /// The following peer is not the author, or the author is no peer.
    OtherAuthor,
    Unknown,
}

impl Label {
    fn of(word: &str) -> Label {
        match Lowercase::of(letters(word)).as_bytes() {
            b"s" | b"n" | b"server" | b"srv" | b"node" | b"peer" | b"raft" | b"rf" | b"me" | b"id" => Label::Peer,
            b"replica" | b"member" | b"process" | b"leader" | b"follower" | b"candidate" => Label::Peer,
            b"kv" | b"kvserver" | b"raftnode" | b"raftserver" => Label::Peer,
            b"nodeid" | b"raftid" | b"serverid" | b"peerid" => Label::Peer,
            b"g" | b"gid" | b"group" => Label::Group,
            b"t" | b"term" => Label::Term,
            b"currentterm" | b"curterm" | b"currterm" | b"myterm" => Label::OwnTerm,
            b"args" | b"reply" | b"req" | b"resp" | b"log" | b"entry" => Label::OtherTerm,
            b"last" | b"prev" | b"included" | b"old" | b"stale" => Label::OtherTerm,
            b"to" | b"from" | b"for" | b"by" | b"with" => Label::OtherAuthor,
            b"client" | b"clerk" | b"ck" | b"tester" => Label::OtherAuthor,
            _ => Label::Unknown,
        }
    }
}

/// Labels that never name another peer.
pub(crate) const OWN_LABELS: &[&str] = &["me", "myid"];
const ARROWS: &[&str] = &["->", "<-", "=>", "→", "←"];

/// How many numbers of a message are searched for its author.
const MAX_NUMBERS: usize = 8;
/// Fewer letters than those of `node` may be part of a hash.
const MIN_WORD: usize = 4;
/// How many other characters make a number part of a hash.
const MIN_HASH: usize = 14;
const MIN_URL_HASH: usize = 40;

/// A number in a message.
#[derive(Clone, Copy)]
struct Number<'a> {
    /// The text before the label.
    before: &'a str,
    /// The word before the number.
    label: &'a str,
    /// The text between the label and the number.
    separator: &'a str,
    digits: &'a str,
    after: &'a str,
}

impl Number<'_> {
    fn kind(&self) -> Label {
        Label::of(self.label)
    }

    /// The value of a whole number. One in a time, an address or a hash has none.
    fn value(&self) -> Option<u64> {
        let Number { before, label, separator, digits, after } = *self;
        let continues = matches!(after.as_bytes(), [b'.' | b'/', b'0'..=b'9', ..] | [b'a'..=b'z', ..]);
        let is_negative = separator.len() > 1 && separator.ends_with('-');
        let starts_time = matches!(after.as_bytes(), [b':', b'0'..=b'5', b'0'..=b'9', b':', b'0'..=b'5', ..]);
        let is_after_digits = matches!(before.as_bytes(), [.., b'0'..=b'9', b'0'..=b'9']);
        let follows_date = label == "T" && separator.is_empty() && is_after_digits;
        // A path has the same characters as base64, which rarely has a whole word between a slash and its end.
        let ends_path = before.ends_with('/')
            && label.len() >= MIN_WORD
            && !after.starts_with(|c: char| c.is_ascii_alphanumeric() || "+/=".contains(c));
        if continues || is_negative || starts_time || follows_date || !ends_path && self.is_in_hash() {
            return None;
        }
        digits.parse().ok()
    }

    /// Whether it is surrounded by many base64 characters.
    fn is_in_hash(&self) -> bool {
        let is_in_run = |signs: [u8; 2], length: usize| {
            let is_base64 = |byte: &u8| byte.is_ascii_alphanumeric() || signs.contains(byte);
            let before = [self.separator, self.label, self.before].into_iter().flat_map(|text| text.bytes().rev());
            before.take_while(is_base64).chain(self.after.bytes().take_while(is_base64)).nth(length - 1).is_some()
        };
        let stands_alone = matches!(self.after.as_bytes(), [] | [b' ' | b']' | b':' | b',', ..])
            && self.label.len() + self.separator.len() < MIN_HASH
            && matches!(self.before.as_bytes(), [] | [.., b' ' | b'[']);
        // The labs' random values use the alphabet for URLs. Its signs also join words, so it takes a longer run.
        !stands_alone && (is_in_run(*b"+/", MIN_HASH) || is_in_run(*b"-_", MIN_URL_HASH))
    }

    /// Whether it ends a key of printed data, as in the vector clock `{"node0": 2}`.
    fn is_json_key(&self) -> bool {
        self.after.strip_prefix('"').is_some_and(|rest| rest.trim_start().starts_with(':'))
    }
}

/// Whether a number after `word` may be a peer.
pub(crate) fn is_peer_label(word: &str) -> bool {
    Label::of(word) == Label::Peer
}

/// Yields the runs of digits in `text`, if the last letter of their label is `wanted`.
#[inline(always)]
fn numbers(text: &str, wanted: impl Fn(Option<&u8>) -> bool) -> impl Iterator<Item = Number<'_>> {
    let mut end = 0;
    std::iter::from_fn(move || {
        loop {
            let previous = end;
            let start = previous + text.as_bytes()[previous..].iter().position(u8::is_ascii_digit)?;
            end = start + leading(&text[start..], |byte| byte.is_ascii_digit());
            let is_separator = |it| matches!(it, b' ' | b':' | b'=' | b'[' | b'(' | b'{' | b'<' | b'#' | b'-' | b'_');
            let words = without_last(&text[previous..start], is_separator);
            let separator = &text[previous + words.len()..start];
            // In `node.id=1` and `partition.id=1`, the first word says what the number is.
            let words = words.strip_suffix(".id").unwrap_or(words);
            if wanted(words.as_bytes().last()) {
                let label_start = without_last(words, |byte| byte.is_ascii_alphabetic() || byte == b'_').len();
                let (before, label) = (&text[..previous + label_start], &words[label_start..]);
                return Some(Number { before, label, separator, digits: &text[start..end], after: &text[end..] });
            }
        }
    })
}

/// Yields the whole numbers in `text`, with their values.
fn whole_numbers(text: &str) -> impl Iterator<Item = (Number<'_>, u64)> {
    numbers(text, |_| true).filter_map(|number| Some((number, number.value()?)))
}

/// The peer that a message begins with.
pub(crate) struct Subject<'a> {
    /// Such as `S` or `node`.
    pub(crate) label: &'a str,
    pub(crate) id: u64,
    /// Its Raft group, as in `G100 S1`.
    pub(crate) group: Option<u64>,
}

/// The first number that is labeled as a peer, if only tags precede it. `me=1` and `myid:1` count anywhere.
pub(crate) fn subject(message: &str) -> Option<Subject<'_>> {
    let first = || whole_numbers(message).take(MAX_NUMBERS).enumerate();
    let is_peer = |number: &Number<'_>| {
        let is_role = matches!((number.label, number.separator), ("L" | "F" | "C", "["));
        (number.kind() == Label::Peer || is_role) && !number.is_json_key()
    };
    let is_own = |number: &Number<'_>| OWN_LABELS.contains(&number.label) && number.separator.contains([':', '=']);
    let has_pairs = any_byte(message, |byte| (byte == b':') | (byte == b'='));
    let may_name_itself = has_pairs && OWN_LABELS.iter().any(|label| message.contains(label));
    let own = may_name_itself.then(|| first().find(|(_, (number, _))| is_own(number))).flatten();
    let leading = || first().find(|(_, (number, _))| is_peer(number)).filter(|(_, (it, _))| has_only_tags(it.before));
    let (at, (peer, id)) = own.or_else(leading)?;
    let is_group = |number: &Number<'_>| number.kind() == Label::Group && has_only_tags(number.before);
    let may_have_group = any_byte(message, |byte| byte.eq_ignore_ascii_case(&b'g'));
    let group = may_have_group.then(|| first().take(at + 2).find(|(_, (number, _))| is_group(number))).flatten();
    Some(Subject { label: peer.label, id, group: group.map(|(_, (_, group))| group) })
}

/// The number that starts a message, as in `[1] starts an election` or `[Vote] 1 votes for 2`. In the lab on shards, its
/// group may come first, as in `[100 1]`.
pub(crate) fn leading_number(message: &str) -> Option<Subject<'_>> {
    static LEADING: LazyLock<Regex> = LazyLock::new(|| {
        let topics = r"(?<topics>(?:\[[A-Za-z]+\]\s*)*)";
        let in_group = r"[\[({<](?<group>[0-9]{3})[ ,:-](?<member>[0-9]{1,2})[\])}>]";
        let alone = r"[\[({<]*(?<id>[0-9]{1,2})(?:[ \])}>]|: )";
        Regex::new(&format!("^{topics}(?:{in_group}|{alone})")).expect("the pattern is valid")
    });
    let found = LEADING.captures(message).filter(|found| has_only_tags(&found["topics"]))?;
    let number = |name| found.name(name)?.as_str().parse().ok();
    Some(Subject { label: "", id: number("id").or(number("member"))?, group: number("group") })
}

/// Whether a source location is in a test or the labs' tester, whose lines are about peers but not by them.
pub(crate) fn is_test_code(location: &str) -> bool {
    let file = location.rsplit('/').next().unwrap_or(location);
    file.contains("_test.go") || file.starts_with("config.go")
}

/// Whether `text` has only what loggers put before a message: levels, topics, locations and words in brackets.
fn has_only_tags(text: &str) -> bool {
    if matches!(text, "" | "[") {
        return true;
    }
    if ARROWS.iter().any(|arrow| text.contains(arrow)) {
        return false;
    }
    let is_in_word = |c: char| c.is_alphanumeric() || "_./".contains(c);
    let last_closing = text.rfind([']', ')', '}', '>']);
    let mut depth = 0_usize;
    let mut end = 0;
    for piece in text.split_inclusive(|c| !is_in_word(c)) {
        let word = piece.trim_end_matches(|c| !is_in_word(c));
        let after = &text[end + word.len()..];
        let name = word.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.');
        let label = Label::of(name);
        if label == Label::OtherAuthor || is_test_code(word) {
            return false;
        }
        let is_in_brackets = depth > 0 && last_closing.is_some_and(|closing| closing >= end);
        let is_known = matches!(label, Label::Peer | Label::Group | Label::Term | Label::OwnTerm);
        let is_prose = name.chars().any(|c| c.is_lowercase() || c.is_alphabetic() && !c.is_ascii());
        let is_set_off = [":", " | ", " - "].iter().any(|mark| after.starts_with(mark));
        let is_path = name.contains(['.', '/']);
        if is_prose && !(is_in_brackets || is_known || is_set_off || is_path || level(name).is_some()) {
            return false;
        }
        match piece.chars().last() {
            Some('[' | '(' | '{' | '<') => depth += 1,
            Some(']' | ')' | '}' | '>') => depth = depth.saturating_sub(1),
            _ => {}
        }
        end += piece.len();
    }
    true
}

/// The term of the message's author: the one that is called current, or else the first.
pub(crate) fn term(message: &str, has_short_terms: bool) -> Option<u64> {
    let mut first = None;
    let may_be_term = |last: Option<&u8>| matches!(last, Some(b't' | b'T' | b'm' | b'M'));
    for number in numbers(message, may_be_term).take(8 * MAX_NUMBERS) {
        let kind = number.kind();
        let is_first = kind == Label::Term && first.is_none() && (has_short_terms || number.label.len() > 1);
        if !is_first && kind != Label::OwnTerm {
            continue;
        }
        let Some(value) = number.value() else { continue };
        if kind == Label::OwnTerm {
            return Some(new_value(&number, value));
        }
        if is_whole_word(&number) && !is_other_term(&number, value) {
            first = Some(new_value(&number, value));
            // The label of any better term has this letter.
            if !any_byte(number.after, |byte| byte.eq_ignore_ascii_case(&b'm')) {
                break;
            }
        }
    }
    first
}

/// Whether a term is not part of a name, as in `org.t13.ata`, `/tmp/t1`, `-t 5` and `don't 2`. It may be joined to its
/// peer, as in `S1T2`.
fn is_whole_word(number: &Number<'_>) -> bool {
    let is_short = number.label.len() == 1;
    let is_joined_after = match number.after.as_bytes() {
        [b'.' | b'_' | b'/', next, ..] => is_short && next.is_ascii_lowercase(),
        // In `T2S1` the peer follows, but more capitals belong to an id.
        [b'A'..=b'Z', rest @ ..] => rest.iter().take_while(|it| it.is_ascii_alphanumeric()).any(u8::is_ascii_uppercase),
        _ => false,
    };
    let is_joined_before = || {
        let is_in_name = |c: char| c.is_alphanumeric() || matches!(c, '.' | '/' | '\'');
        let previous = &number.before[number.before.trim_end_matches(is_in_name).len()..];
        let id = without_last(previous, |byte| byte == b'.' || byte == b'/');
        let label = without_last(id, |byte| byte.is_ascii_digit());
        let is_peer = label.len() < id.len() && is_peer_label(label);
        let is_option = number.before.ends_with(" -");
        !previous.is_empty() && !is_peer || is_option
    };
    !(is_joined_after || is_short && is_joined_before())
}

fn is_other_term(number: &Number<'_>, value: u64) -> bool {
    const MAX_SHORT: u64 = 99_999;
    let before = without_last(number.before, |byte| byte == b' ' || byte == b'.');
    let owner = &before[before.trim_end_matches(char::is_alphabetic).len()..];
    // A message or an entry is printed as `{Index:3 Term:1}`.
    let is_in_braces = || number.before.rfind('{') > number.before.rfind('}');
    let is_in_struct = number.label.eq_ignore_ascii_case("term") && number.separator.trim() == ":" && is_in_braces();
    let is_time = number.label.len() == 1 && value > MAX_SHORT;
    is_in_struct || is_time || Label::of(owner) == Label::OtherTerm
}

/// The second number of `term 1 -> 2` and `from term 1 to term 2`, or else the only one.
fn new_value(number: &Number<'_>, value: u64) -> u64 {
    let changed = || {
        let after = number.after.trim_ascii_start();
        let rest = ["->", "=>", "→", "to "].iter().find_map(|arrow| after.strip_prefix(arrow))?.trim_start();
        let labeled = rest.strip_prefix("term ");
        // In `sends term 3 to 1` and `T3 -> 1`, the second number is a peer.
        let is_change = labeled.is_some()
            || number.before.ends_with("from ")
            || !number.after.contains("to ") && number.label.len() > 1;
        let (next, new) = whole_numbers(labeled.unwrap_or(rest)).next()?;
        let is_adjacent = next.before.is_empty() && next.label.is_empty();
        (is_change && is_adjacent && new > value).then_some(new)
    };
    changed().unwrap_or(value)
}
