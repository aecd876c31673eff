//! Explains why a filter matches nothing, with the keys and values that the trace has.

use peerscope_detect::facts::Facts;
use peerscope_trace::model::Event;
use rustc_hash::FxHashSet;

use super::condition::{Condition, KEYS, Key, term_of};
use super::{Matcher, Query, Texts, Word};
use crate::plumbing::Plumbing;
use crate::words::{field, names};

/// The most values in a hint.
const MAX_LISTED: usize = 12;
/// How many events of each layout are read for values. A call site that is rare is read in full.
const MAX_READ: u32 = 2_000;

/// Says which word of `query` leaves no event, and what the events have that the words before it match. The text is
/// escaped. Returns `None` if an event matches.
pub fn hints(query: &Query, facts: &Facts<'_>, texts: Option<&Texts>) -> Option<String> {
    let first = |count: usize| Query { words: query.words[..count].to_vec() };
    let is_empty = |count: usize| Matcher::new(&first(count), facts, texts).events().next().is_none();
    let count = (0..query.words.len()).find(|count| is_empty(count + 1))?;
    let (before, word) = (first(count), &query.words[count]);
    let (mut read, plumbing) = (vec![0; facts.trace().shapes().count()], Plumbing::of(facts.trace()));
    let sample = Matcher::new(&before, facts, texts).events().filter(|event| {
        read[event.shape_row() as usize] += 1;
        read[event.shape_row() as usize] <= MAX_READ && !plumbing.hides(*event)
    });
    let mut text = match count {
        0 => format!("no event matches `{}`", word.source),
        _ => format!("no event with `{before}` matches `{}`", word.source),
    };
    text.extend(alternatives(word, facts, &Vec::from_iter(sample)).map(|it| format!("; {it}")));
    Some(names::safe(&text, 4 * names::MAX_TEXT))
}

fn alternatives<'t>(word: &Word, facts: &Facts<'t>, events: &[Event<'t>]) -> Option<String> {
    let values = |name: &str| {
        Vec::from_iter(events.iter().filter_map(|it| field::get(facts, *it, name)).map(|it| it.to_string()))
    };
    let fields = |wanted: &str| {
        let all = |standard| events.iter().flat_map(move |event| field::all(*event, standard));
        listed("fields", all(false).chain(all(true)).map(|(name, _)| name.into()), wanted)
    };
    Some(match &word.condition {
        Condition::Key(key, wanted) => {
            let all = events.iter().filter_map(|event| value_of(*key, *event));
            listed("available", all, wanted.first().map_or("", String::as_str))
        }
        Condition::Term(_) => {
            let terms = events.iter().filter_map(|event| term_of(*event));
            listed("available", terms.map(|term| term.to_string()), "")
        }
        Condition::Field(comparison) => match values(&comparison.field) {
            none if none.is_empty() => {
                format!("{}; to search for text, put it in double quotes", fields(&comparison.field))
            }
            all => {
                let wanted = word.source.rsplit(['=', '<', '>']).next()?;
                listed(&format!("`{}==` can be", comparison.field), all.into_iter(), wanted)
            }
        },
        Condition::Text(_) => match word.source.split_once(':') {
            Some((name, value)) if !values(name).is_empty() => {
                format!("to compare that field, write `{name}=={value}`")
            }
            _ => format!("keys: {}, term; {}", KEYS.map(|(name, _)| name).join(", "), fields(&word.source)),
        },
        Condition::Lasts(..) => return None,
    })
}

fn value_of(key: Key, event: Event<'_>) -> Option<String> {
    let trace = event.trace();
    Some(match key {
        Key::Kind => event.kind_name().into(),
        Key::Topic => field::topic(event).into(),
        Key::Peer => trace.peers().name(event.peer()?).into(),
        Key::Task => trace.tasks().name(event.task()?).into(),
        Key::Test => trace.tests().name(event.test()?).into(),
        Key::Source => names::file_name(event.src()?).split(':').next()?.into(),
    })
}

/// Lists distinct values. Those that may have been meant by `wanted` come first.
fn listed(label: &str, values: impl Iterator<Item = String>, wanted: &str) -> String {
    let mut seen = FxHashSet::default();
    let mut values = Vec::from_iter(values.map(|it| names::name(&it)).filter(|it| seen.insert(it.clone())));
    let wanted = names::name(wanted).to_lowercase();
    values.sort_by_cached_key(|value| {
        let is_similar = strsim::normalized_damerau_levenshtein(&value.to_lowercase(), &wanted) >= 0.6;
        (value.parse::<i64>().ok(), !is_similar)
    });
    match values.len() {
        0 => format!("{label}: none"),
        1..=MAX_LISTED => format!("{label}: {}", values.join(", ")),
        _ => format!("{label}: {} and more", values[..MAX_LISTED].join(", ")),
    }
}
