//! Infers which fields of a solution hold the term, vote, log and other state of the Raft paper.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::{Regex, RegexBuilder};

use super::protocol::{Key, OFFSETS};
use super::types::{Leaf, Path, Step, Types};

/// The keys of `[rust]`, besides [`TYPE`].
const KEYS: [(&str, Key); 13] = [
    ("term", Key::Term),
    ("role", Key::Role),
    ("vote", Key::Vote),
    ("log", Key::Log),
    ("commit", Key::Commit),
    ("next_index", Key::Next),
    ("match_index", Key::Match),
    ("last_applied", Key::Applied),
    ("snapshot_index", Key::Offset1),
    ("snapshot_term", Key::SnapshotTerm),
    ("entry_term", Key::EntryTerm),
    ("entry_index", Key::EntryIndex),
    ("entry_command", Key::EntryCommand),
];
/// Every Raft has the first of those.
const REQUIRED: usize = 7;
pub(super) const TYPE: &str = "type";

/// The run checks a field that may be the offset of the log, so any of these words is enough.
const OFFSET_WORDS: [&str; 7] = ["snap", "includ", "compact", "offset", "base", "first", "start"];

/// The position of the first of a key's patterns that matches `name`.
pub(super) fn rank(key: &str, name: &str) -> Option<usize> {
    static NAMES: LazyLock<BTreeMap<&str, Vec<Regex>>> = LazyLock::new(|| {
        // Unicode's word characters take long to compile.
        let compile =
            |text: &str| RegexBuilder::new(&text.replace(r"\w", "[a-z0-9]")).build().expect("a valid pattern");
        let lines = include_str!("../../../go/rewrite/names.txt").lines().filter(|line| !line.starts_with('#'));
        lines
            .filter_map(|line| line.split_once(' '))
            .map(|(key, all)| (key, all.split(' ').map(compile).collect()))
            .collect()
    });
    let name = name.replace('_', "").to_lowercase();
    NAMES.get(key)?.iter().position(|pattern| pattern.is_match(&name))
}

/// The same for a path. The field of a newtype has no name of its own.
fn rank_of_path(key: &str, path: &Path) -> Option<usize> {
    rank(key, &format!("rf.{}", path.name().trim_end_matches(".0")))
}

#[derive(Default)]
pub(super) struct Mapping {
    /// The type that holds the state, and its name.
    pub(super) root: Option<(usize, String)>,
    /// Those of an entry begin at an element of the log. That of the log ends with its collection.
    pub(super) paths: BTreeMap<Key, Path>,
    pub(super) gaps: Vec<String>,
}

impl Mapping {
    pub(super) fn infer(types: &Types<'_>, overrides: &BTreeMap<String, String>) -> Mapping {
        let is_possible = |index: &usize| {
            let definition = &types.all[*index];
            definition.home.is_some() && overrides.get(TYPE).map_or(definition.is_of_raft, |it| *it == definition.name)
        };
        let all = (0..types.all.len()).filter(is_possible).map(|root| Inference::run(types, root, overrides));
        // The smallest type with the most parts. The others hold it, or are copies of a part of it.
        let best = all.filter(|it| it.paths.contains_key(&Key::Term) || !it.gaps.is_empty()).min_by_key(|it| {
            let parts = KEYS.iter().filter(|(_, key)| it.paths.contains_key(key)).count();
            let is_raft = it.root.as_ref().is_some_and(|(_, name)| name == "Raft");
            (it.gaps.len(), Reverse(parts), it.paths.get(&Key::Term).map(|path| path.steps.len()), !is_raft)
        });
        let mut mapping = best.unwrap_or_default();
        for key in overrides.keys().filter(|key| *key != TYPE && KEYS.iter().all(|(known, _)| known != key)) {
            let known = KEYS.map(|(name, _)| name).join(", ");
            mapping.gaps.push(format!("invalid key `{key}` under [rust] in peerscope.toml: expected {TYPE}, {known}"));
        }
        let Some((_, root)) = &mapping.root else {
            let remedy = "add `type = \"STRUCT\"` and `term = \"FIELD\"` under [rust] in peerscope.toml";
            mapping.gaps.push(format!("Raft's state was not found and is not recorded; {remedy}"));
            return mapping;
        };
        for (name, key) in &KEYS[..REQUIRED] {
            if !mapping.paths.contains_key(key) && !overrides.contains_key(*name) {
                let remedy = format!("add `{name} = \"FIELD\"` under [rust] in peerscope.toml");
                mapping.gaps.push(format!("Raft's `{name}` was not found in `{root}` and is not recorded; {remedy}"));
            }
        }
        mapping
    }

    pub(super) fn lines(&self) -> Vec<String> {
        let mut lines = vec!["[rust]".to_owned()];
        lines.extend(self.root.iter().map(|(_, name)| format!("{TYPE} = {name:?}")));
        for (name, key) in KEYS {
            let Some(path) = self.paths.get(&key) else { continue };
            let others = OFFSETS[1..].iter().filter_map(|other| self.paths.get(other)).map(Path::name);
            lines.push(match Vec::from_iter(others).join(" or ") {
                others if key == Key::Offset1 && !others.is_empty() => {
                    format!("{name} = {:?} # or {others}, whichever fits the run", path.name())
                }
                _ => format!("{name} = {:?}", path.name()),
            });
        }
        lines
    }
}

/// Maps the fields of one type.
struct Inference<'a> {
    overrides: &'a BTreeMap<String, String>,
    mapping: Mapping,
}

impl Inference<'_> {
    fn run(types: &Types<'_>, root: usize, overrides: &BTreeMap<String, String>) -> Mapping {
        let mapping = Mapping { root: Some((root, types.all[root].name.clone())), ..Mapping::default() };
        let (mut inference, mut paths) = (Inference { overrides, mapping }, types.paths(root));
        // A message that waits for delivery says nothing about the state.
        let apply_message = types.find("ApplyMsg", None).map(Step::Type);
        paths.retain(|path| apply_message.as_ref().is_none_or(|step| !path.steps.contains(step)));
        let select =
            |leaf, depth| Vec::from_iter(paths.iter().filter(|it| it.leaf == leaf && it.collections() == depth));
        let mut numbers = select(Leaf::Number, 0);
        inference.bind(Key::Vote, &[select(Leaf::Number, 0), select(Leaf::Address, 0)].concat(), rank_of_path);
        for key in [Key::Commit, Key::Applied, Key::SnapshotTerm] {
            inference.bind(key, &numbers, rank_of_path);
        }
        // The course's own `State` may be a mere copy. The real term is persisted together with the vote.
        let vote = inference.mapping.paths.get(&Key::Vote).map(|path| path.steps.clone()).unwrap_or_default();
        numbers
            .sort_by_key(|path| Reverse(path.steps.iter().zip(&vote).take_while(|(own, other)| own == other).count()));
        inference.bind(Key::Term, &numbers, |key, path| {
            Some(rank_of_path(key, path)? + 10 * usize::from(rank_of_path("snapshot_term", path).is_some()))
        });
        let roles = Vec::from_iter(paths.iter().filter(|it| it.collections() == 0 && is_role(types, it)));
        inference.bind(Key::Role, &roles, |key, path| match path.leaf {
            Leaf::Type(index) if !types.all[index].variants.is_empty() => Some(0),
            Leaf::Flag => rank_of_path(key, path).map(|_| 1),
            Leaf::Number => rank_of_path(key, path).map(|_| 3),
            _ => path.name().contains("leader").then_some(2),
        });
        for key in [Key::Next, Key::Match] {
            inference.bind(key, &select(Leaf::Number, 1), rank_of_path);
        }
        inference.bind_log(&paths);
        inference.bind_offsets(numbers);
        inference.mapping
    }

    /// Binds `key` to its configured path, or else to the first candidate of the lowest rank.
    fn bind(&mut self, key: Key, candidates: &[&Path], rank: impl Fn(&str, &Path) -> Option<usize>) {
        let name = KEYS.iter().find(|(_, own)| *own == key).map_or("snapshot_index", |(name, _)| name);
        let found = match self.overrides.get(name) {
            None => candidates.iter().filter_map(|it| Some((rank(name, it)?, it))).min_by_key(|it| it.0).map(|it| it.1),
            Some(wanted) if wanted == "none" => None,
            Some(wanted) => candidates.iter().find(|path| path.name() == *wanted).or_else(|| {
                let known = Vec::from_iter(candidates.iter().map(|path| path.name()).chain(["none".into()])).join(", ");
                let place = "under [rust] in peerscope.toml";
                self.mapping.gaps.push(format!("invalid `{name} = {wanted:?}` {place}: expected one of {known}"));
                None
            }),
        };
        self.mapping.paths.extend(found.map(|path| (key, (*path).clone())));
    }

    fn bind_log(&mut self, paths: &[Path]) {
        let split = |path: &Path| {
            let position = path.steps.iter().position(|step| matches!(step, Step::Slice | Step::Deque))?;
            let (log, entry) = path.steps.split_at(position + 1);
            Some((Path { steps: log.into(), leaf: Leaf::Number }, Path { steps: entry.into(), leaf: path.leaf }))
        };
        let parts = Vec::from_iter(paths.iter().filter(|path| path.collections() == 1).filter_map(split));
        let fields = |log: &Path, leaf| {
            Vec::from_iter(parts.iter().filter(|(own, it)| own == log && it.leaf == leaf).map(|(_, field)| field))
        };
        let mut logs = Vec::from_iter(parts.iter().map(|(log, _)| log));
        logs.dedup();
        logs.retain(|log| !fields(log, Leaf::Bytes).is_empty() && !fields(log, Leaf::Number).is_empty());
        self.bind(Key::Log, &logs, rank_of_path);
        let Some(log) = self.mapping.paths.get(&Key::Log).cloned() else { return };
        let numbers = fields(&log, Leaf::Number);
        self.bind(Key::EntryIndex, &numbers, rank_of_path);
        self.bind(Key::EntryTerm, &numbers, |key, path| rank_of_path(key, path).or((numbers.len() == 1).then_some(0)));
        self.bind(Key::EntryCommand, &fields(&log, Leaf::Bytes), rank_of_path);
        if !self.mapping.paths.contains_key(&Key::EntryTerm) {
            self.mapping.paths.remove(&Key::Log);
        }
    }

    fn bind_offsets(&mut self, mut numbers: Vec<&Path>) {
        let count = if self.overrides.contains_key("snapshot_index") { 1 } else { OFFSETS.len() };
        for key in &OFFSETS[..count] {
            self.bind(*key, &numbers, |key, path| {
                let name = path.name();
                let has_word = OFFSET_WORDS.iter().any(|word| name.contains(word)) && !name.contains("term");
                rank_of_path(key, path).or(has_word.then_some(usize::MAX))
            });
            numbers.retain(|path| self.mapping.paths.get(key) != Some(*path));
        }
    }
}

/// Whether it is a flag, a number, an enum with a variant for the leader, or the optional state of a leader.
fn is_role(types: &Types<'_>, path: &Path) -> bool {
    match path.leaf {
        Leaf::Type(index) if types.all[index].variants.is_empty() => {
            path.steps.iter().nth_back(1) == Some(&Step::Option)
        }
        Leaf::Type(index) => {
            let variants = &types.all[index].variants;
            variants.iter().any(|it| rank("leader", &it.name).is_some())
                && variants.iter().any(|it| is_follower(&it.name))
        }
        leaf => matches!(leaf, Leaf::Flag | Leaf::Number),
    }
}

pub(super) fn is_follower(variant: &str) -> bool {
    variant.to_lowercase().contains("fol")
}
