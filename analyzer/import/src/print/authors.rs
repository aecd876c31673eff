//! Decides which peer wrote each line of a log.
//!
//! One line cannot tell: `peer=2` and `node 2 ...` may name its author, or the node that it talks to. So the start of the
//! file is surveyed for the convention that its lines follow. A line that does not follow it has no peer.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::fields::{self, text};
use super::usage::Usage;
use super::{Record, guess, word};
use crate::origin::Origin;
use crate::prefix::Writers;

/// How likely a field is to name the peer that logs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Trust {
    /// On any line.
    Certain,
    /// If half of the lines have it. Otherwise it is like `msg="node joined" node=2`.
    Likely,
    /// If nearly all lines have it, as they do when it is bound to the logger.
    Doubtful,
}

struct Key {
    trust: Trust,
    name: &'static str,
    /// Whether it names the peer of an event, such as a role change, even if it is rare.
    makes_events: bool,
}

const fn key(name: &'static str, trust: Trust, makes_events: bool) -> Key {
    Key { trust, name, makes_events }
}

/// The first that a line has is its peer. `peer` comes late because next to `node` it means the remote one.
const KEYS: &[Key] = &[
    key("me", Trust::Certain, true),
    key("self", Trust::Certain, false),
    key("localid", Trust::Certain, false),
    key("nodeid", Trust::Likely, true),
    key("node", Trust::Likely, true),
    key("raftid", Trust::Likely, true),
    key("serverid", Trust::Likely, true),
    key("replicaid", Trust::Likely, false),
    key("server", Trust::Doubtful, false),
    key("replica", Trust::Doubtful, false),
    key("peer", Trust::Doubtful, true),
    key("peerid", Trust::Doubtful, true),
    key("id", Trust::Doubtful, false),
];

/// A doubtful name with more values than this counts requests or rounds.
const MAX_PEERS: usize = 32;
/// Larger numbers in a text are the ids of clients, unless the file calls its peers by their ports.
const MAX_SMALL_ID: u64 = 99;

/// How many lines have each value of a key.
type Counts = BTreeMap<String, usize>;

/// What the peer of a line was guessed from.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Basis {
    File,
    Prefix,
    Field,
    Text,
}

/// The peer that wrote a line.
pub(super) struct Author {
    pub(super) peer: Value,
    pub(super) group: Option<u64>,
    pub(super) basis: Basis,
}

/// The conventions of one file.
#[derive(Default)]
pub(super) struct Authors {
    /// The peer of all lines.
    file: Option<Value>,
    /// Whether the containers, units or pods in the prefixes are peers, and whether they overrule a line's fields.
    are_writers_peers: bool,
    prefers_writers: bool,
    /// The peers that the fields of each writer name.
    ids_of_writers: BTreeMap<String, Vec<Value>>,
    /// The keys that name the author of a line.
    own_keys: BTreeSet<&'static str>,
    /// The keys that are known to name another peer.
    remote_keys: BTreeSet<&'static str>,
    texts: Texts,
    pub(super) usage: Usage,
}

/// How the messages of a file name their authors.
#[derive(Default)]
struct Texts {
    /// So few messages begin with a peer that those only mention it.
    are_anonymous: bool,
    /// The label that nearly all use. Where they begin with `Node 1`, `peer 2 is down` is not by peer 2.
    label: Option<String>,
    has_ports: bool,
    has_leading_numbers: bool,
    /// Whether the author of `[1] leader 2 is alive` is 1. Otherwise that is a term or a task.
    prefers_leading_numbers: bool,
    has_several_authors: bool,
}

pub(super) fn is_most(part: usize, whole: usize) -> bool {
    part > 0 && 2 * part >= whole
}

pub(super) fn is_nearly_all(part: usize, whole: usize) -> bool {
    part > 0 && 5 * part >= 4 * whole
}

fn tally<T: Ord>(items: impl Iterator<Item = T>) -> BTreeMap<T, usize> {
    let mut counts = BTreeMap::new();
    for item in items {
        *counts.entry(item).or_default() += 1;
    }
    counts
}

/// The value of `key` in the spans of a line, or else in its own fields.
fn value<'a>(record: &'a Record<'_>, key: &Key) -> Option<&'a Value> {
    fields::find(&record.context, &[key.name]).or_else(|| fields::find(&record.fields, &[key.name]))
}

/// Whether the line itself shows that `key` names its author, however few other lines have that key.
fn is_vouched_for(key: &Key, record: &Record<'_>) -> bool {
    let is_in_span = fields::find(&record.context, &[key.name]).is_some();
    // A line with a topic or a kind of event was written for Peerscope, where `peer` is the author.
    let is_for_peerscope = record.fields.contains_key("topic") || fields::kind(record).is_some();
    is_in_span || is_for_peerscope
}

/// Whether `key` may name the author in the file of one peer. Otherwise it names those that the peer talks to.
fn may_name_author(key: &Key, values: &Counts, lines: usize, origin: &Origin) -> bool {
    let spells_file = values.keys().all(|id| origin.is_spelled_by(id));
    let with_same_value = if values.len() == 1 { values.values().sum() } else { 0 };
    match key.trust {
        Trust::Certain => true,
        Trust::Likely => !origin.is_node() || spells_file || is_nearly_all(with_same_value, lines),
        Trust::Doubtful if origin.is_node() => key.makes_events && spells_file,
        // The same `peer` on every line is bound to the logger.
        Trust::Doubtful => key.makes_events && with_same_value == lines,
    }
}

/// Whether a field of this name may name a peer.
pub(super) fn is_key(name: &str) -> bool {
    KEYS.iter().any(|key| fields::is_named(name, key.name))
}

/// Whether the values of a doubtful key look like those of peers, which log more than once or have small numbers.
fn are_peers(values: &Counts) -> bool {
    let is_small = |id: &String| {
        id.trim_start_matches(|c: char| !c.is_ascii_digit()).parse().is_ok_and(|id: u64| id <= MAX_SMALL_ID)
    };
    let repeated = values.values().filter(|&&count| count > 1).sum();
    values.len() <= MAX_PEERS && (is_most(repeated, values.values().sum()) || values.keys().all(is_small))
}

/// Whether a line has a field that could name the peer of an event.
pub(super) fn has_key(record: &Record<'_>) -> bool {
    KEYS.iter().any(|key| key.makes_events && value(record, key).is_some())
}

/// Whether a line has a field for its peer that is neither a string nor a number.
pub(super) fn has_invalid_key(record: &Record<'_>) -> bool {
    let is_key = |name: &str| KEYS.iter().any(|key| key.makes_events && fields::is_named(name, key.name));
    record
        .fields
        .iter()
        .chain(&record.context)
        .any(|(name, value)| is_key(name) && !value.is_string() && !value.is_number())
}

impl Authors {
    /// Surveys the first `records` of a file.
    pub(super) fn new(records: &[Record<'_>], writers: &Writers, has_tests: bool, origin: &Origin) -> Self {
        let mut authors = Self { texts: Texts::new(records, has_tests), ..Self::default() };

        let leveled: Vec<&Record<'_>> = records.iter().filter(|record| record.level.is_some()).collect();
        let mut values = BTreeMap::new();
        for key in KEYS {
            values.insert(key.name, tally(leveled.iter().filter_map(|record| value(record, key)).map(text)));
        }
        authors.survey_keys(&leveled, &values);
        // A few lines with a field do not overrule the way in which most lines name their peers.
        let with_field = records.iter().filter(|record| authors.by_field(record).is_some()).count();
        if authors.texts.has_several_authors && !is_most(with_field, records.len()) {
            authors.own_keys.clear();
        }
        authors.usage = Usage::new(&leveled, records, !authors.texts.are_anonymous);
        authors.survey_writers(records, writers, has_tests);
        if !has_tests && !writers.are_several_nodes() {
            authors.survey_file(origin, &values, leveled.len());
        }
        authors
    }

    fn survey_writers(&mut self, records: &[Record<'_>], writers: &Writers, has_tests: bool) {
        // One container may run a whole cluster, as a test does.
        let are_in_one_process = !writers.are_several() && (has_tests || self.texts.has_several_authors);
        let are_topics = writers.may_be_topics() && self.texts.has_several_authors;
        self.are_writers_peers = !are_in_one_process && !are_topics;
        self.prefers_writers = self.are_writers_peers && writers.are_several() && self.own_keys.is_empty();
        for record in records {
            let (Some(writer), Some(id)) = (&record.writer, self.by_field(record)) else { continue };
            let ids = self.ids_of_writers.entry(writer.clone()).or_default();
            // Two are enough to know that it is not one.
            if ids.len() < 2 && !ids.contains(id) {
                ids.push(id.clone());
            }
        }
    }

    fn survey_keys(&mut self, records: &[&Record<'_>], values: &BTreeMap<&str, Counts>) {
        let has_likely_key =
            |record: &Record<'_>| KEYS.iter().any(|key| key.trust != Trust::Doubtful && value(record, key).is_some());
        let with_likely_key = records.iter().filter(|record| has_likely_key(record)).count();
        for key in KEYS {
            let values = &values[key.name];
            let is_own = match key.trust {
                Trust::Certain => true,
                Trust::Likely => is_most(with_likely_key, records.len()),
                Trust::Doubtful => {
                    let with_key: usize = values.values().sum();
                    // `peer` on every line is documented to name the author, whatever its values are.
                    let is_documented = key.makes_events && with_key == records.len() && values.len() <= MAX_PEERS;
                    is_documented || is_nearly_all(with_key, records.len()) && are_peers(values)
                }
            };
            if is_own && !values.is_empty() {
                self.own_keys.insert(key.name);
            }
        }
        // Where two keys of a line differ, the later one names another peer.
        let mut ranked: Vec<&Key> =
            KEYS.iter().filter(|key| key.makes_events || self.own_keys.contains(key.name)).collect();
        ranked.sort_by_key(|key| key.trust == Trust::Doubtful && !self.own_keys.contains(key.name));
        for record in records {
            let mut found = ranked.iter().filter_map(|key| Some((key.name, value(record, key)?)));
            let Some((_, author)) = found.next() else { continue };
            self.remote_keys.extend(found.filter(|(_, other)| *other != author).map(|(name, _)| name));
        }
        self.own_keys.retain(|name| !self.remote_keys.contains(name));
    }

    /// Decides whether one peer wrote the whole file, of which `lines` were searched for `values`.
    fn survey_file(&mut self, origin: &Origin, values: &BTreeMap<&str, Counts>, lines: usize) {
        let Some(mut peer) = origin.peer() else { return };
        let (local, remote): (Vec<&Key>, Vec<&Key>) =
            KEYS.iter().partition(|key| may_name_author(key, &values[key.name], lines, origin));
        let own_key = local.iter().find(|key| self.own_keys.contains(key.name));
        if let Some(key) = own_key {
            let [(id, _)] = Vec::from_iter(&values[key.name])[..] else { return };
            // Events use the field, so the other lines must call the peer the same.
            peer = crate::rules::scalar(id);
        } else if self.texts.has_several_authors && !origin.is_node() {
            return;
        } else if origin.has_own_number() {
            // A field that only some lines have may still spell the node's name, as `node1` in `node1.log`.
            let mut names =
                KEYS.iter().filter(|key| key.trust != Trust::Doubtful).flat_map(|key| values[key.name].keys());
            if let Some(name) = names.find(|name| origin.is_spelled_by(name)) {
                peer = crate::rules::scalar(name);
            }
        }
        // The file's name confirms a key that is too rare to be trusted by itself.
        let is_confirmed = |key: &&&Key| origin.is_node() && key.makes_events && !values[key.name].is_empty();
        self.own_keys.extend(local.iter().filter(is_confirmed).map(|key| key.name));
        self.remote_keys.extend(remote.iter().map(|key| key.name));
        self.file = Some(peer);
    }

    /// The peer that a line's fields name. Unlike a guess, it may be the peer of an event.
    pub(super) fn named<'a>(&self, record: &'a Record<'_>) -> Option<&'a Value> {
        let usable = || KEYS.iter().filter(|key| !self.remote_keys.contains(key.name));
        // A key such as `server` is only a guess, even if every line has it.
        let is_own = |key: &&Key| key.makes_events && self.own_keys.contains(key.name);
        let own = usable().filter(is_own).find_map(|key| value(record, key));
        let is_reliable =
            |key: &&Key| key.makes_events && (key.trust != Trust::Doubtful || is_vouched_for(key, record));
        let rare = || usable().filter(is_reliable).find_map(|key| value(record, key));
        // In `node1.log`, `node=1` is the author even if other lines use `node` for the remote one.
        let likely = KEYS.iter().filter(|key| key.makes_events && key.trust == Trust::Likely);
        let file = || likely.filter_map(|key| value(record, key)).find(|&peer| self.file.as_ref() == Some(peer));
        own.or_else(rare).or_else(file)
    }

    /// The peer that wrote a line, if the conventions of the file show it.
    pub(super) fn of(&self, record: &Record<'_>) -> Option<Author> {
        let author = |peer: Value, basis| Some(Author { peer, group: None, basis });
        if let Some(peer) = &self.file {
            return author(peer.clone(), Basis::File);
        }
        if self.prefers_writers {
            return author(record.writer.as_deref()?.into(), Basis::Prefix);
        }
        if let Some(peer) = self.by_field(record) {
            return author(peer.clone(), Basis::Field);
        }
        if let Some(writer) = &record.writer
            && self.are_writers_peers
        {
            // The other lines of a container must call its peer as its fields do.
            return match self.ids_of_writers.get(writer).map(Vec::as_slice) {
                None => author(writer.as_str().into(), Basis::Prefix),
                Some([id]) => author(id.clone(), Basis::Prefix),
                Some(_) => None,
            };
        }
        if !self.own_keys.is_empty() {
            return None;
        }
        self.texts.author(record)
    }

    fn by_field<'a>(&self, record: &'a Record<'_>) -> Option<&'a Value> {
        let names_author = |key: &&Key| {
            let is_own = self.own_keys.contains(key.name) || key.trust == Trust::Certain;
            !self.remote_keys.contains(key.name) && (is_own || key.makes_events && is_vouched_for(key, record))
        };
        KEYS.iter().filter(names_author).find_map(|key| value(record, key))
    }
}

/// The message of a line without its fields. It is empty if a test printed it.
fn prose<'a>(record: &'a Record<'_>) -> &'a str {
    let is_list_item = record.indent.contains('\t') && record.message.starts_with(|c: char| c.is_ascii_digit());
    if is_list_item || record.src.as_deref().is_some_and(guess::is_test_code) {
        return "";
    }
    let message = &record.message[..record.prose_end.unwrap_or(record.message.len())];
    let message = if record.is_after_thread { word(message).1 } else { message };
    if record.fields.is_empty() {
        return message;
    }
    let is_field = |word: &&str| word.split_once('=').is_some_and(|(name, _)| record.fields.contains_key(name));
    let words = message.split_inclusive(' ').take_while(|word| !is_field(word));
    &message[..words.map(str::len).sum()]
}

/// The peer that a line's logger is named after, or else that its message begins with.
fn subject<'a>(record: &'a Record<'_>) -> Option<guess::Subject<'a>> {
    record.topic.as_deref().and_then(guess::subject).or_else(|| guess::subject(prose(record)))
}

impl Texts {
    fn new(records: &[Record<'_>], has_tests: bool) -> Self {
        let subjects: Vec<_> = records.iter().filter_map(subject).collect();
        let ids = tally(subjects.iter().map(|subject| subject.id));
        let labels = tally(subjects.iter().map(|subject| subject.label.to_ascii_lowercase()));
        let large = subjects.iter().filter(|subject| subject.id > MAX_SMALL_ID).count();

        let mut numbers = BTreeSet::new();
        let mut with_number_only = 0;
        let mut with_both = 0;
        for record in records {
            let Some(number) = guess::leading_number(prose(record)) else { continue };
            numbers.insert(number.id);
            match subject(record) {
                Some(_) => with_both += 1,
                None => with_number_only += 1,
            }
        }
        let named = subjects.len() + with_number_only;
        // The same number before each level is a process id.
        let is_process_id = numbers.len() == 1 && records.iter().any(|record| record.with_level.is_some());
        let has_leading_numbers = numbers.len() <= MAX_PEERS && 4 * with_number_only >= named && !is_process_id;
        let most_by_one = ids.values().max().copied().unwrap_or(0);
        let has_several_ids = !is_nearly_all(most_by_one, subjects.len()) && ids.len() > 1;
        Self {
            are_anonymous: !has_tests && 5 * named < records.len(),
            label: labels.into_iter().find(|(_, count)| is_nearly_all(*count, subjects.len())).map(|(label, _)| label),
            has_ports: ids.len() <= MAX_PEERS && is_nearly_all(large, subjects.len()),
            has_leading_numbers,
            prefers_leading_numbers: has_leading_numbers && with_number_only > with_both,
            has_several_authors: is_most(named, records.len())
                && (has_several_ids || has_leading_numbers && numbers.len() > 1),
        }
    }

    fn author(&self, record: &Record<'_>) -> Option<Author> {
        if self.are_anonymous {
            let subject = subject(record).filter(|subject| guess::OWN_LABELS.contains(&subject.label))?;
            return Some(Author { peer: subject.id.into(), group: subject.group, basis: Basis::Text });
        }
        let max_id = if self.has_ports { u16::MAX.into() } else { MAX_SMALL_ID };
        let has_label = |subject: &guess::Subject<'_>| {
            self.label.as_ref().is_none_or(|label| label.eq_ignore_ascii_case(subject.label))
        };
        let number = guess::leading_number(prose(record)).filter(|_| self.has_leading_numbers);
        match subject(record) {
            Some(subject) if number.is_none() || !self.prefers_leading_numbers => {
                let is_author = subject.id <= max_id && has_label(&subject);
                is_author.then(|| Author { peer: subject.id.into(), group: subject.group, basis: Basis::Text })
            }
            _ => number.map(|number| Author { peer: number.id.into(), group: number.group, basis: Basis::Text }),
        }
    }
}
