//! The names by which a user can select the topic of an event.
//!
//! Go has no topics of its own. A lab passes a constant to its debug function, or begins its text with a tag.

use peerscope_format::vocabulary::Body;
use peerscope_trace::model::Event;

/// A tag may follow a time, a peer and a term, as in `001234 S1 T2 VOTE`.
const MAX_WORDS_UP_TO_TAG: usize = 4;

/// Returns the topic of `event`, and then what else a line of Go goes by. Their case does not matter.
pub(crate) fn topics_of(event: Event<'_>) -> impl Iterator<Item = &str> {
    let is_go = event.trace().source(event.source()).is_go();
    let message = match event.body() {
        Body::Log(line) if is_go => line.msg,
        _ => None,
    };
    let plain_topic = message.and(event.topic()).map(last_word);
    event.topic().into_iter().chain(plain_topic).chain(message.into_iter().flat_map(tags))
}

/// Returns the end of a constant's name, such as `dVote`, `TOPIC_VOTE` or `[VOTE]`.
fn last_word(topic: &str) -> &str {
    let word = topic.split(|it: char| !it.is_alphanumeric()).rfind(|word| !word.is_empty()).unwrap_or(topic);
    let is_hump = |pair: &[u8]| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase();
    word.as_bytes().windows(2).rposition(is_hump).map_or(word, |place| &word[place + 1..])
}

/// Returns those first words that are in capitals or in brackets, or that begin the line and end with a colon.
fn tags(message: &str) -> impl Iterator<Item = &str> {
    // Tags in brackets often have no space between them.
    let words = message.split_whitespace().flat_map(|word| word.split_inclusive(']'));
    words.take(MAX_WORDS_UP_TO_TAG).enumerate().filter_map(|(place, word)| {
        let name = word.trim_matches(|it: char| !it.is_alphanumeric());
        let is_in_capitals = !name.contains(char::is_lowercase);
        let is_in_brackets = word.starts_with('[') && word.ends_with(']');
        let is_label = place == 0 && word.ends_with(':');
        let is_tag = name.starts_with(char::is_alphabetic) && (is_in_capitals || is_in_brackets || is_label);
        is_tag.then_some(name)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_constant_goes_by_its_last_word() {
        let names = ["dVote", "TOPIC_VOTE", "[VOTE] ", "VOTE", "LOG1", "-"].map(last_word);
        assert_eq!(names, ["Vote", "VOTE", "VOTE", "VOTE", "LOG1", "-"]);
    }

    #[test]
    fn only_a_marked_word_at_the_start_is_a_tag() {
        let tags = |message| Vec::from_iter(tags(message));
        assert_eq!(tags("001234 VOTE S1 asks"), ["VOTE", "S1"]);
        assert_eq!(tags("[2][vote] granted"), ["vote"]);
        assert_eq!(tags("vote: granted to: 2"), ["vote"]);
        assert!(tags("my vote goes to the first VOTE").is_empty());
    }
}
