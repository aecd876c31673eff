//! Guesses which peer (server) wrote a free-form log message, and in which Raft term, as in `[Server 1] term=2`. The
//! guesses are only for display.
//!
//! A message names its author first. A peer that follows any prose, as in `sending entries to S1`, is only mentioned.

use std::sync::LazyLock;

use regex::Regex;

use crate::level::level;
use crate::text::is_named;

const PEER_LABELS: &[&str] = &[
    "s",
    "n",
    "server",
    "srv",
    "node",
    "peer",
    "raft",
    "rf",
    "me",
    "id",
    "replica",
    "member",
    "process",
    "leader",
    "follower",
    "candidate",
    "kv",
    "kvserver",
    "raftnode",
    "raftserver",
    "nodeid",
    "raftid",
    "serverid",
    "peerid",
];
/// Labels that never name another peer.
pub(crate) const OWN_LABELS: &[&str] = &["me", "myid"];
const GROUP_LABELS: &[&str] = &["g", "gid", "group"];
const OWN_TERM_LABELS: &[&str] = &["currentterm", "curterm", "currterm", "myterm"];
const TERM_LABELS: &[&str] = &["t", "term"];
/// Words that make a term that of something else than the peer.
const OTHER_TERMS: &[&str] =
    &["args", "reply", "req", "resp", "log", "entry", "last", "prev", "included", "old", "stale"];
/// Authors that are not peers.
const OTHER_AUTHORS: &[&str] = &["client", "clerk", "ck", "tester"];
/// What makes the following peer the other end of a message.
const DIRECTIONS: &[&str] = &["to", "from", "for", "by", "with"];
const ARROWS: &[&str] = &["->", "<-", "=>", "→", "←"];

/// How many numbers of a message are searched for its author.
const MAX_NUMBERS: usize = 8;
/// Fewer letters than those of `node` may be part of a hash.
const MIN_WORD: usize = 4;

/// A number in a message.
struct Number<'a> {
    /// The text before the label.
    before: &'a str,
    /// The word before the number.
    label: &'a str,
    /// The text between the label and the number.
    separator: &'a str,
    value: u64,
    after: &'a str,
}

impl Number<'_> {
    fn is_labeled(&self, labels: &[&str]) -> bool {
        is_one_of(self.label, labels)
    }

    /// Whether it ends a key of printed data, as in the vector clock `{"node0": 2}`.
    fn is_json_key(&self) -> bool {
        self.after.strip_prefix('"').is_some_and(|rest| rest.trim_start().starts_with(':'))
    }
}

/// Whether a number after `word` may be a peer.
pub(crate) fn is_peer_label(word: &str) -> bool {
    is_one_of(word, PEER_LABELS)
}

fn is_one_of(word: &str, known: &[&str]) -> bool {
    known.iter().any(|known| is_named(word, known))
}

/// Yields the whole numbers in `text`, except for those in times, addresses and hashes.
fn numbers(text: &str) -> impl Iterator<Item = Number<'_>> {
    let mut end = 0;
    let runs = std::iter::from_fn(move || {
        let previous = end;
        let start = previous + text[previous..].find(|c: char| c.is_ascii_digit())?;
        end = start + text[start..].bytes().take_while(u8::is_ascii_digit).count();
        Some((previous, start, end))
    });
    runs.filter_map(move |(previous, start, end)| {
        let between = &text[previous..start];
        let after = &text[end..];
        let words = between.trim_end_matches(|c| " :=[({<#-_".contains(c));
        let separator = &between[words.len()..];
        // In `node.id=1` and `partition.id=1`, the first word says what the number is.
        let words = words.strip_suffix(".id").unwrap_or(words);
        let label_start = words.trim_end_matches(|c: char| c.is_ascii_alphabetic() || c == '_').len();

        let continues = matches!(after.as_bytes(), [b'.' | b'/', b'0'..=b'9', ..] | [b'a'..=b'z', ..]);
        let is_negative = separator.len() > 1 && separator.ends_with('-');
        let starts_time = matches!(after.as_bytes(), [b':', b'0'..=b'5', b'0'..=b'9', b':', b'0'..=b'5', ..]);
        let follows_date = between == "T" && matches!(text.as_bytes()[..previous], [.., b'0'..=b'9', b'0'..=b'9']);
        // A path has the same characters as base64, which rarely has a whole word between a slash and its end.
        let ends_path = words[..label_start].ends_with('/')
            && words.len() - label_start >= MIN_WORD
            && !after.starts_with(|c: char| c.is_ascii_alphanumeric() || "+/=".contains(c));
        let is_hash = || !ends_path && is_in_hash(text, end);
        if continues || is_negative || starts_time || follows_date || is_hash() {
            return None;
        }
        let value = text[start..end].parse().ok()?;
        Some(Number { before: &text[..previous + label_start], label: &words[label_start..], separator, value, after })
    })
}

/// Whether the number that ends at byte `at` is surrounded by many base64 characters.
fn is_in_hash(text: &str, at: usize) -> bool {
    let is_in_run = |signs: &[u8], length: usize| {
        let is_base64 = |byte: &u8| byte.is_ascii_alphanumeric() || signs.contains(byte);
        let before = text[..at].bytes().rev().skip_while(u8::is_ascii_digit).take_while(is_base64);
        before.chain(text[at..].bytes().take_while(is_base64)).nth(length - 1).is_some()
    };
    // The labs' random values use the alphabet for URLs. Its signs also join words, so it takes a longer run.
    is_in_run(b"+/", 14) || is_in_run(b"-_", 40)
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
    let first = || numbers(message).take(MAX_NUMBERS);
    let is_peer = |number: &Number<'_>| {
        let is_role = matches!((number.label, number.separator), ("L" | "F" | "C", "["));
        (number.is_labeled(PEER_LABELS) || is_role) && !number.is_json_key()
    };
    let is_own = |number: &Number<'_>| OWN_LABELS.contains(&number.label) && number.separator.contains([':', '=']);
    let may_name_itself = OWN_LABELS.iter().any(|label| message.contains(label));
    let own = may_name_itself.then(|| first().enumerate().find(|(_, number)| is_own(number))).flatten();
    let leading = || first().enumerate().find(|(_, number)| is_peer(number)).filter(|(_, it)| has_only_tags(it.before));
    let (at, peer) = own.or_else(leading)?;
    let group = first().take(at + 2).find(|number| number.is_labeled(GROUP_LABELS) && has_only_tags(number.before));
    Some(Subject { label: peer.label, id: peer.value, group: group.map(|group| group.value) })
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
        if is_one_of(name, DIRECTIONS) || is_one_of(name, OTHER_AUTHORS) || is_test_code(word) {
            return false;
        }
        let is_in_brackets = depth > 0 && last_closing.is_some_and(|closing| closing >= end);
        let is_known = [PEER_LABELS, GROUP_LABELS, TERM_LABELS, OWN_TERM_LABELS].iter().any(|it| is_one_of(name, it));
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
    for number in numbers(message).take(8 * MAX_NUMBERS) {
        if number.is_labeled(OWN_TERM_LABELS) {
            return Some(new_value(&number));
        }
        let is_term = number.is_labeled(TERM_LABELS) && (has_short_terms || number.label.len() > 1);
        if first.is_none() && is_term && is_whole_word(&number) && !is_other_term(&number) {
            first = Some(new_value(&number));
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
    let previous = number.before.rsplit(|c: char| !c.is_alphanumeric() && !"./'".contains(c)).next().unwrap_or("");
    let id = previous.trim_end_matches(['.', '/']);
    let is_peer = id.ends_with(|c: char| c.is_ascii_digit()) && is_peer_label(id.trim_end_matches(char::is_numeric));
    let is_option = number.before.ends_with(" -");
    let is_joined_before = is_short && (!previous.is_empty() && !is_peer || is_option);
    !is_joined_before && !is_joined_after
}

fn is_other_term(number: &Number<'_>) -> bool {
    const MAX_SHORT: u64 = 99_999;
    let owner = number.before.trim_end_matches([' ', '.']).rsplit(|c: char| !c.is_alphabetic()).next();
    // A message or an entry is printed as `{Index:3 Term:1}`.
    let is_in_braces = number.before.rfind('{') > number.before.rfind('}');
    let is_in_struct = number.label.eq_ignore_ascii_case("term") && number.separator.trim() == ":" && is_in_braces;
    let is_time = number.label.len() == 1 && number.value > MAX_SHORT;
    is_in_struct || is_time || owner.is_some_and(|owner| is_one_of(owner, OTHER_TERMS))
}

/// The second number of `term 1 -> 2` and `from term 1 to term 2`, or else the only one.
fn new_value(number: &Number<'_>) -> u64 {
    let changed = || {
        let rest = ["->", "=>", "→", "to "].iter().find_map(|arrow| number.after.trim_start().strip_prefix(arrow))?;
        let rest = rest.trim_start();
        let labeled = rest.strip_prefix("term ");
        // In `sends term 3 to 1` and `T3 -> 1`, the second number is a peer.
        let is_change = labeled.is_some()
            || number.before.ends_with("from ")
            || !number.after.contains("to ") && number.label.len() > 1;
        let new =
            numbers(labeled.unwrap_or(rest)).next().filter(|new| new.before.is_empty() && new.label.is_empty())?;
        (is_change && new.value > number.value).then_some(new.value)
    };
    changed().unwrap_or(number.value)
}
