//! Guesses which peer (server) and Raft term a free-form log message is about, as in `[Server 1] term=2`. The guesses
//! are only for display.

const PEER_LABELS: &[&str] = &[
    "s",
    "n",
    "server",
    "node",
    "peer",
    "raft",
    "rf",
    "me",
    "id",
    "replica",
    "leader",
    "follower",
    "candidate",
    "kv",
    "kvserver",
    "node_id",
    "nodeid",
    "raft_id",
];

/// Yields each number in `text` with the word before it, and the text between the two.
fn numbers(text: &str) -> impl Iterator<Item = (&str, &str, u64)> {
    let mut rest = text;
    let runs = std::iter::from_fn(move || {
        let (before, digits) = rest.split_at(rest.find(|c: char| c.is_ascii_digit())?);
        let (digits, after) = digits.split_at(digits.bytes().take_while(u8::is_ascii_digit).count());
        rest = after;
        Some((before, digits, after))
    });
    runs.filter_map(move |(before, digits, after)| {
        let continues = matches!(after.as_bytes(), [b'.' | b'/', b'0'..=b'9', ..] | [b'a'..=b'z', ..]);
        let (words, separator) = before.split_at(before.trim_end_matches(|c| " :=[({<#-_".contains(c)).len());
        // In `node.id=1` and `partition.id=1`, the first word says what the number is.
        let words = words.strip_suffix(".id").unwrap_or(words);
        let start = words.trim_end_matches(|c: char| c.is_ascii_alphabetic() || c == '_').len();
        Some((
            &words[start..],
            separator,
            digits.parse().ok().filter(|_| !continues && !is_in_hash(text, text.len() - after.len()))?,
        ))
    })
}

/// Whether the number that ends at byte `at` is surrounded by many base64 characters.
fn is_in_hash(text: &str, at: usize) -> bool {
    const MIN_LENGTH: usize = 14;
    let is_base64 = |byte: &u8| byte.is_ascii_alphanumeric() || b"+/".contains(byte);
    let before = text[..at].bytes().rev().skip_while(u8::is_ascii_digit).take_while(is_base64);
    before.chain(text[at..].bytes().take_while(is_base64)).nth(MIN_LENGTH - 1).is_some()
}

/// The first small number that is labeled as a peer or starts the message. Large ones are client ids or ports.
pub(super) fn peer(message: &str) -> Option<u64> {
    let start = message.trim_start_matches(['[', '(', '{', '<']).as_bytes();
    let starts_with_number = matches!(start, [b'0'..=b'9', next, ..] if b" :])}>".contains(next));
    let (_, (_, _, peer)) = numbers(message).take(3).enumerate().find(|&(index, (label, separator, _))| {
        PEER_LABELS.iter().any(|known| known.eq_ignore_ascii_case(label))
            || matches!((label, separator), ("L" | "F" | "C", "["))
            || index == 0 && starts_with_number
    })?;
    (peer < 100).then_some(peer)
}

/// The first number that is labeled as a term.
pub(super) fn term(message: &str) -> Option<u64> {
    let labels = ["t", "term", "currentterm", "current_term", "curterm"];
    numbers(message)
        .find(|(label, ..)| labels.iter().any(|known| known.eq_ignore_ascii_case(label)))
        .map(|found| found.2)
}
