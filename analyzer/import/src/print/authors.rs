//! Decides which peer wrote each line of a log.
//!
//! One line cannot tell: `peer=2` and `node 2 ...` may name its author, or the node that it talks to. So the start of the
//! file is surveyed for the convention that its lines follow. A line that does not follow it has no peer.

use std::collections::{BTreeMap, BTreeSet};

use super::meanings::{self, value_of as value};
use super::usage::Usage;
use crate::guess;
use crate::key::{Key, Keys, Meaning};
use crate::origin::Origin;
use crate::record::Record;
use crate::share::{is_most, is_nearly_all};
use crate::text::word;
use crate::value::Value;
use crate::writers::Writers;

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

fn trust(key: Key) -> Trust {
    match key.name() {
        "me" | "self" | "localid" => Trust::Certain,
        "nodeid" | "node" | "raftid" | "serverid" | "replicaid" => Trust::Likely,
        _ => Trust::Doubtful,
    }
}

/// Whether `key` names the peer of an event, such as a role change, even if it is rare.
fn makes_events(key: Key) -> bool {
    matches!(key.name(), "me" | "nodeid" | "node" | "raftid" | "serverid" | "peer" | "peerid")
}

/// The keys of a line that may name its peer, the best first.
fn keys_of(record: &Record<'_>) -> impl Iterator<Item = Key> + use<> {
    record.context.keys().with(record.fields.keys()).of(Meaning::Peer)
}

/// A doubtful name with more values than this counts requests or rounds.
const MAX_PEERS: usize = 32;
/// Larger numbers in a text are the ids of clients, unless the file calls its peers by their ports.
const MAX_SMALL_ID: u64 = 99;

/// How many lines have each value of a key.
type Counts = BTreeMap<String, usize>;

/// The counts of all keys.
struct Values(Vec<Counts>);

impl Values {
    fn of(&self, key: Key) -> &Counts {
        &self.0[usize::from(key.rank)]
    }
}

/// What the peer of a line was guessed from.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Basis {
    File,
    Prefix,
    Field,
    Text,
}

/// The peer that wrote a line.
pub(super) struct Author<'a> {
    pub(super) peer: Value<'a>,
    pub(super) group: Option<u64>,
    pub(super) basis: Basis,
}

/// The conventions of one file.
#[derive(Default)]
pub(super) struct Authors {
    /// The peer of all lines.
    file: Option<Value<'static>>,
    /// Whether the containers, units or pods in the prefixes are peers, and whether they overrule a line's fields.
    are_writers_peers: bool,
    prefers_writers: bool,
    /// The peers that the fields of each writer name.
    ids_of_writers: BTreeMap<String, Vec<Value<'static>>>,
    /// The keys that name the author of a line.
    own_keys: Keys,
    /// The keys that are known to name another peer.
    remote_keys: Keys,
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

fn tally<T: Ord>(items: impl Iterator<Item = T>) -> BTreeMap<T, usize> {
    let mut counts = BTreeMap::new();
    for item in items {
        *counts.entry(item).or_default() += 1;
    }
    counts
}

/// Whether the line itself shows that `key` names its author, however few other lines have that key.
fn is_vouched_for(key: Key, record: &Record<'_>) -> bool {
    let is_in_span = record.context.id_of(key).is_some();
    // A line with a topic or a kind of event was written for Peerscope, where `peer` is the author.
    let is_for_peerscope = record.fields.contains("topic") || meanings::kind(record).is_some();
    is_in_span || is_for_peerscope
}

/// Whether `key` may name the author in the file of one peer. Otherwise it names those that the peer talks to.
fn may_name_author(key: Key, values: &Counts, lines: usize, origin: &Origin) -> bool {
    let spells_file = values.keys().all(|id| origin.is_spelled_by(id));
    let with_same_value = if values.len() == 1 { values.values().sum() } else { 0 };
    match trust(key) {
        Trust::Certain => true,
        Trust::Likely => !origin.is_node() || spells_file || is_nearly_all(with_same_value, lines),
        Trust::Doubtful if origin.is_node() => makes_events(key) && spells_file,
        // The same `peer` on every line is bound to the logger.
        Trust::Doubtful => makes_events(key) && with_same_value == lines,
    }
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
    keys_of(record).any(|key| makes_events(key) && value(record, key).is_some())
}

/// Whether a line has a field for its peer that is neither a string nor a number.
pub(super) fn has_invalid_key(record: &Record<'_>) -> bool {
    let values = |key| record.fields.values_of(key).chain(record.context.values_of(key));
    keys_of(record).filter(|key| makes_events(*key)).flat_map(values).any(|value| !value.is_id())
}

impl Authors {
    /// Surveys the first `records` of a file.
    pub(super) fn new(records: &[Record<'_>], writers: &Writers, has_tests: bool, origin: &Origin) -> Self {
        let mut authors = Self { texts: Texts::new(records, has_tests), ..Self::default() };

        let leveled: Vec<&Record<'_>> = records.iter().filter(|record| record.level.is_some()).collect();
        let counts =
            |key| tally(leveled.iter().filter_map(|record| value(record, key)).map(|id| id.text().into_owned()));
        let values = Values(Meaning::Peer.keys().map(counts).collect());
        authors.survey_keys(&leveled, &values);
        // A few lines with a field do not overrule the way in which most lines name their peers.
        let with_field = records.iter().filter(|record| authors.by_field(record).is_some()).count();
        if authors.texts.has_several_authors && !is_most(with_field, records.len()) {
            authors.own_keys = Keys::default();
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
        self.prefers_writers = self.are_writers_peers && writers.are_several() && !self.own_keys.has(Meaning::Peer);
        for record in records {
            let (Some(writer), Some(id)) = (&record.writer, self.by_field(record)) else { continue };
            let ids = self.ids_of_writers.entry(writer.to_string()).or_default();
            // Two are enough to know that it is not one.
            if ids.len() < 2 && !ids.iter().any(|known| known == id) {
                ids.push(id.clone().into_owned());
            }
        }
    }

    fn survey_keys(&mut self, records: &[&Record<'_>], values: &Values) {
        let has_likely_key = |record: &Record<'_>| {
            keys_of(record).any(|key| trust(key) != Trust::Doubtful && value(record, key).is_some())
        };
        let with_likely_key = records.iter().filter(|record| has_likely_key(record)).count();
        for key in Meaning::Peer.keys() {
            let values = values.of(key);
            let is_own = match trust(key) {
                Trust::Certain => true,
                Trust::Likely => is_most(with_likely_key, records.len()),
                Trust::Doubtful => {
                    let with_key: usize = values.values().sum();
                    // `peer` on every line is documented to name the author, whatever its values are.
                    let is_documented = makes_events(key) && with_key == records.len() && values.len() <= MAX_PEERS;
                    is_documented || is_nearly_all(with_key, records.len()) && are_peers(values)
                }
            };
            if is_own && !values.is_empty() {
                self.own_keys.insert(key);
            }
        }
        // Where two keys of a line differ, the later one names another peer.
        let is_own = |key: Key| self.own_keys.contains(key);
        let mut ranked = Vec::from_iter(Meaning::Peer.keys().filter(|key| makes_events(*key) || is_own(*key)));
        ranked.sort_by_key(|key| trust(*key) == Trust::Doubtful && !is_own(*key));
        for record in records {
            let mut found = ranked.iter().filter_map(|key| Some((*key, value(record, *key)?)));
            let Some((_, author)) = found.next() else { continue };
            found.filter(|(_, other)| *other != author).for_each(|(key, _)| self.remote_keys.insert(key));
        }
        self.own_keys = self.own_keys.of(Meaning::Peer).filter(|key| !self.remote_keys.contains(*key)).collect();
    }

    /// Decides whether one peer wrote the whole file, of which `lines` were searched for `values`.
    fn survey_file(&mut self, origin: &Origin, values: &Values, lines: usize) {
        let Some(mut peer) = origin.peer() else { return };
        let (local, remote): (Vec<Key>, Vec<Key>) =
            Meaning::Peer.keys().partition(|key| may_name_author(*key, values.of(*key), lines, origin));
        let own_key = local.iter().find(|key| self.own_keys.contains(**key));
        if let Some(key) = own_key {
            let [(id, _)] = Vec::from_iter(values.of(*key))[..] else { return };
            // Events use the field, so the other lines must call the peer the same.
            peer = Value::of_printed(id);
        } else if self.texts.has_several_authors && !origin.is_node() {
            return;
        } else if origin.has_own_number() {
            // A field that only some lines have may still spell the node's name, as `node1` in `node1.log`.
            let trusted = Meaning::Peer.keys().filter(|key| trust(*key) != Trust::Doubtful);
            if let Some(name) = trusted.flat_map(|key| values.of(key).keys()).find(|name| origin.is_spelled_by(name)) {
                peer = Value::of_printed(name);
            }
        }
        // The file's name confirms a key that is too rare to be trusted by itself.
        let is_confirmed = |key: &Key| origin.is_node() && makes_events(*key) && !values.of(*key).is_empty();
        self.own_keys = self.own_keys.with(local.into_iter().filter(is_confirmed).collect());
        self.remote_keys = self.remote_keys.with(remote.into_iter().collect());
        self.file = Some(peer.into_owned());
    }

    /// The peer of all lines, if the file is that of one.
    pub(super) fn of_file(&self) -> Option<&Value<'static>> {
        self.file.as_ref()
    }

    /// The peer that a line's fields name. Unlike a guess, it may be the peer of an event.
    pub(super) fn named<'a>(&self, record: &'a Record<'_>) -> Option<&'a Value<'a>> {
        // A key such as `server` is only a guess, even if every line has it.
        let keys = || keys_of(record).filter(|key| makes_events(*key));
        let usable = || keys().filter(|key| !self.remote_keys.contains(*key));
        let own = usable().filter(|key| self.own_keys.contains(*key)).find_map(|key| value(record, key));
        let is_reliable = |key: &Key| trust(*key) != Trust::Doubtful || is_vouched_for(*key, record);
        let rare = || usable().filter(is_reliable).find_map(|key| value(record, key));
        // In `node1.log`, `node=1` is the author even if other lines use `node` for the remote one.
        let likely = keys().filter(|key| trust(*key) == Trust::Likely);
        let file = || likely.filter_map(|key| value(record, key)).find(|&peer| self.file.as_ref() == Some(peer));
        own.or_else(rare).or_else(file)
    }

    /// The peer that wrote a line, if the conventions of the file show it.
    pub(super) fn of<'a>(&self, record: &'a Record<'_>) -> Option<Author<'a>> {
        let author = |peer: Value<'a>, basis| Some(Author { peer, group: None, basis });
        if let Some(peer) = &self.file {
            return author(peer.clone(), Basis::File);
        }
        if self.prefers_writers {
            return author(record.writer.as_deref()?.into(), Basis::Prefix);
        }
        if let Some(peer) = self.by_field(record) {
            return author(peer.lent(), Basis::Field);
        }
        if let Some(writer) = record.writer.as_deref()
            && self.are_writers_peers
        {
            // The other lines of a container must call its peer as its fields do.
            return match self.ids_of_writers.get(writer).map(Vec::as_slice) {
                None => author(writer.into(), Basis::Prefix),
                Some([id]) => author(id.clone(), Basis::Prefix),
                Some(_) => None,
            };
        }
        if self.own_keys.has(Meaning::Peer) {
            return None;
        }
        self.texts.author(record)
    }

    fn by_field<'a>(&self, record: &'a Record<'_>) -> Option<&'a Value<'a>> {
        let names_author = |key: &Key| {
            let is_own = self.own_keys.contains(*key) || trust(*key) == Trust::Certain;
            !self.remote_keys.contains(*key) && (is_own || makes_events(*key) && is_vouched_for(*key, record))
        };
        keys_of(record).filter(names_author).find_map(|key| value(record, key))
    }
}

/// The message of a line without its fields. It is empty if a test printed it.
fn prose<'a>(record: &'a Record<'_>) -> &'a str {
    let is_list_item = record.indent.contains('\t') && record.message.starts_with(|c: char| c.is_ascii_digit());
    if is_list_item || record.src.as_deref().is_some_and(guess::is_test_code) {
        return "";
    }
    let message = record.prose();
    let message = if record.is_after_thread { word(message).1 } else { message };
    if record.fields.is_empty() || !message.contains('=') {
        return message;
    }
    let is_field = |word: &&str| word.split_once('=').is_some_and(|(name, _)| record.fields.contains(name));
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

    fn author(&self, record: &Record<'_>) -> Option<Author<'static>> {
        if self.are_anonymous {
            let subject = subject(record).filter(|subject| guess::OWN_LABELS.contains(&subject.label))?;
            return Some(Author { peer: subject.id.into(), group: subject.group, basis: Basis::Text });
        }
        let max_id = if self.has_ports { u16::MAX.into() } else { MAX_SMALL_ID };
        let has_label = |subject: &guess::Subject<'_>| {
            self.label.as_ref().is_none_or(|label| label.eq_ignore_ascii_case(subject.label))
        };
        let number = if self.has_leading_numbers { guess::leading_number(prose(record)) } else { None };
        match subject(record) {
            Some(subject) if number.is_none() || !self.prefers_leading_numbers => {
                let is_author = subject.id <= max_id && has_label(&subject);
                is_author.then(|| Author { peer: subject.id.into(), group: subject.group, basis: Basis::Text })
            }
            _ => number.map(|number| Author { peer: number.id.into(), group: number.group, basis: Basis::Text }),
        }
    }
}
