//! Follows the log entries that have a value through the Raft events of a trace.
//!
//! Most events have only the digest of an entry. An entry is known to have the value if the event that submits, appends or
//! applies it shows that, if the value is its digest, or if the recorded statement that appends it stores the value.

use std::collections::BTreeMap;

use peerscope_detect::facts::{Facts, Slot};
use peerscope_format::value::{FromValue, Id, MapRef, ValueRef};
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, PeerId, PeerScope};
use rustc_hash::FxHashMap;

use super::events::{find, find_in_event};
use super::{Action, Gap, Holding, Sought, Step};
use peerscope_report::words::event_text;

const MAX_ENTRIES: usize = 100;
const PREFIX: &str = "entry ";

/// Whether the place of a step or a copy is a log entry.
pub(super) fn is_entry(place: &str) -> bool {
    place.starts_with(PREFIX)
}

/// An entry with the value.
#[derive(PartialEq)]
struct Target {
    cluster: PeerScope,
    index: u64,
    /// `None` if the events give no digest.
    digest: Option<String>,
    term: Option<u64>,
    /// Whether any peer has applied it so far.
    is_applied: bool,
}

/// What a peer is known to have of a target.
#[derive(Clone, Copy, Default, PartialEq)]
enum Held {
    #[default]
    Nothing,
    InLog,
    InSnapshot,
    /// It had the entry, and has restarted without reading its log back so far.
    BeforeRestart,
}

#[derive(Default)]
struct State {
    held: Held,
    is_persisted: bool,
    is_applied: bool,
}

pub(super) struct Entries<'a, 't> {
    facts: &'a Facts<'t>,
    sought: &'a Sought,
    targets: Vec<Target>,
    surplus: usize,
    /// By peer and by the position of the target.
    states: BTreeMap<(PeerId, usize), State>,
}

fn text(value: Option<ValueRef<'_>>) -> Option<String> {
    Id::digest(value?).map(|id| id.to_string())
}

/// The entries of a `log.append`, with their indexes.
fn appended(event: Event<'_>) -> impl Iterator<Item = (u64, MapRef<'_>)> {
    let list = match event.field("entries") {
        Some(ValueRef::List(list)) => Some(list),
        _ => None,
    };
    let first = event.field::<u64>("first").unwrap_or(u64::MAX);
    let numbered = (first..u64::MAX).zip(list.into_iter().flat_map(|list| list.iter()));
    numbered.filter_map(|(index, entry)| Some((index, MapRef::from_value(entry)?)))
}

/// The index and the digest of the command that a service submits in `event`, if that has the value.
fn submitted(sought: &Sought, event: Event<'_>) -> Option<(u64, Option<String>)> {
    if event.field("service") != Some("start") {
        return None;
    }
    let args = event.field::<MapRef<'_>>("args")?;
    find(sought, "", args.get("command")?)?;
    Some((u64::from_value(args.get("index")?)?, text(args.get("digest"))))
}

impl Target {
    /// Whether an entry at its index is known to be this one.
    fn is(&self, digest: Option<String>, term: Option<u64>) -> bool {
        match (&self.digest, digest) {
            (Some(own), Some(other)) => *own == other,
            _ => self.term.is_some() && self.term == term,
        }
    }

    fn place(&self) -> String {
        format!("{PREFIX}{}", self.index)
    }
}

impl<'a, 't> Entries<'a, 't> {
    pub(super) fn find(facts: &'a Facts<'t>, sought: &'a Sought, known: &[Step]) -> Self {
        let mut entries = Entries { facts, sought, targets: Vec::new(), surplus: 0, states: BTreeMap::new() };
        let trace = facts.trace();
        let is_sought = |digest: &Option<String>| digest.as_deref() == Some(sought.text());
        for event in trace.events_with_field(&[Kind::Log], "service") {
            if let Some((index, digest)) = submitted(sought, event) {
                entries.add(event, index, digest, None);
            }
        }
        // By task and line, how many events preceded each store. The event of an append follows it when the lock is released.
        let mut stores = FxHashMap::<_, Vec<u32>>::default();
        for step in known.iter().rev().filter(|step| step.action == Action::Stored) {
            stores.entry((step.who.task, step.src.as_deref())).or_default().push(step.events);
        }
        for event in trace.events_of(&[Kind::LogAppend]) {
            let mut follows_store = false;
            if let Some(earlier) = stores.get_mut(&(event.task(), event.src())) {
                while earlier.pop_if(|events| *events <= event.id().0).is_some() {
                    follows_store = true;
                }
            }
            // Of several entries, it is not known which one has the value.
            let is_stored = follows_store && appended(event).count() == 1;
            for (index, entry) in appended(event) {
                let digest = text(entry.get("digest"));
                let mut data = entry.iter().filter(|(name, _)| !matches!(*name, "term" | "index"));
                if is_stored || is_sought(&digest) || data.any(|(name, value)| find(sought, name, value).is_some()) {
                    entries.add(event, index, digest, entry.get("term").and_then(u64::from_value));
                }
            }
        }
        for event in trace.events_of(&[Kind::Apply]) {
            let digest = text(event.field("digest"));
            if let Some(index) = event.field("index")
                && (is_sought(&digest) || find_in_event(sought, event).is_some())
            {
                entries.add(event, index, digest, event.field("entry_term"));
            }
        }
        entries
    }

    fn add(&mut self, event: Event<'_>, index: u64, digest: Option<String>, term: Option<u64>) {
        let Some(peer) = event.peer() else { return };
        let cluster = event.trace().peers().scope(peer);
        let is_known = |it: &Target| (it.cluster, it.index) == (cluster, index) && it.is(digest.clone(), term);
        let target = Target { cluster, index, digest: digest.clone(), term, is_applied: false };
        if self.targets.iter().any(is_known) || self.targets.contains(&target) {
            return;
        }
        if self.targets.len() < MAX_ENTRIES {
            self.targets.push(target);
        } else {
            self.surplus += 1;
        }
    }

    /// Adds the steps that `event` is for the targets.
    pub(super) fn event(&mut self, event: Event<'_>, steps: &mut Vec<Step>) {
        let Some(peer) = event.peer() else { return };
        let Some(kind) = event.kind() else { return };
        if self.targets.is_empty() {
            return;
        }
        match kind {
            Kind::Log => {
                if let Some((index, _)) = submitted(self.sought, event) {
                    steps.push(Step { place: Some(format!("{PREFIX}{index}")), ..Step::of(event, Action::Submitted) });
                }
                return;
            }
            Kind::LogAppend | Kind::LogTruncate | Kind::Snapshot | Kind::Persist | Kind::Apply | Kind::PeerStart => {}
            _ => return,
        }
        let cluster = event.trace().peers().scope(peer);
        for (position, target) in self.targets.iter_mut().enumerate().filter(|(_, target)| target.cluster == cluster) {
            let state = self.states.entry((peer, position)).or_default();
            if let Some(action) = state.advance(self.facts, target, event) {
                let is_removal = matches!(action, Action::Compacted | Action::Truncated | Action::NotRestored);
                let detail = is_removal.then(|| event_text(self.facts, event.id()));
                target.is_applied |= action == Action::Applied;
                steps.push(Step { place: Some(target.place()), detail, ..Step::of(event, action) });
            }
        }
    }

    /// The target in a request of Raft that `event` sends.
    pub(super) fn carried_by(&self, event: Event<'_>) -> Option<String> {
        if self.targets.is_empty() || !matches!(event.kind()?, Kind::RpcSend | Kind::MsgSend) {
            return None;
        }
        let peer = event.peer()?;
        let previous = event.field::<u64>("prev_index")?;
        let last = previous.saturating_add(event.field("count")?);
        let held = self.states.range((peer, 0)..(peer, usize::MAX)).filter(|(_, state)| state.held == Held::InLog);
        let mut targets = held.map(|((_, position), _)| &self.targets[*position]);
        targets.find(|target| previous < target.index && target.index <= last).map(Target::place)
    }

    pub(super) fn copies(&self) -> Vec<Holding> {
        let mut copies = Vec::new();
        for ((peer, position), state) in &self.states {
            let location = match state.held {
                Held::InLog => "of its log",
                Held::InSnapshot => "is covered by a snapshot, whose contents are not recorded",
                Held::Nothing | Held::BeforeRestart => continue,
            };
            let applied = if state.is_applied && state.held == Held::InLog { ", applied" } else { "" };
            let place = format!("{} {location}{applied}", self.targets[*position].place());
            copies.push(Holding { peer: Some(*peer), place, text: None });
        }
        copies
    }

    pub(super) fn gaps(&self) -> Vec<Gap> {
        if self.surplus > 0 {
            vec![Gap::TooManyEntries(self.surplus)]
        } else if self.targets.is_empty() && !self.facts.logs().is_empty() {
            vec![Gap::UnknownEntry]
        } else {
            Vec::new()
        }
    }
}

impl State {
    /// Executes an event of its peer. Returns what it does to the target.
    fn advance(&mut self, facts: &Facts<'_>, target: &Target, event: Event<'_>) -> Option<Action> {
        let reaches = |field: &str| event.field::<u64>(field).is_some_and(|last| last >= target.index);
        match event.kind()? {
            Kind::PeerStart => {
                let held = if self.held == Held::Nothing { Held::Nothing } else { Held::BeforeRestart };
                *self = State { held, ..State::default() };
                None
            }
            Kind::Persist if self.held == Held::InLog && !self.is_persisted && reaches("last_index") => {
                self.is_persisted = true;
                Some(Action::Persisted)
            }
            Kind::Apply if event.field("index") == Some(target.index) => {
                let digest = text(event.field("digest"));
                let is_unidentified = digest.is_none() && event.field::<u64>("entry_term").is_none();
                let is_target =
                    target.is(digest, event.field("entry_term")) || is_unidentified && self.held == Held::InLog;
                self.is_applied |= is_target;
                is_target.then_some(Action::Applied)
            }
            Kind::Snapshot if reaches("last_index") && matches!(self.held, Held::InLog | Held::BeforeRestart) => {
                // A leader's snapshot can have another entry at the index of one that was never committed.
                self.held = if target.is_applied { Held::InSnapshot } else { Held::Nothing };
                Some(Action::Compacted)
            }
            Kind::LogAppend | Kind::LogTruncate | Kind::Snapshot => self.change_log(facts, target, event),
            _ => None,
        }
    }

    fn change_log(&mut self, facts: &Facts<'_>, target: &Target, event: Event<'_>) -> Option<Action> {
        let peer = event.peer()?;
        let written = appended(event).find(|(index, _)| *index == target.index).map(|(_, entry)| entry);
        let term = written.and_then(|entry| u64::from_value(entry.get("term")?));
        let digest = written.and_then(|entry| text(entry.get("digest")));
        if written.is_some() && target.is(digest.clone(), term) {
            let is_new = self.held != Held::InLog;
            self.held = Held::InLog;
            self.is_persisted |= event.restored();
            return is_new.then_some(if event.restored() { Action::Restored } else { Action::Appended });
        }
        let is_replaced = digest.is_some() && target.digest.is_some() || term.is_some() && target.term.is_some();
        let is_absent = || facts.logs().at(peer, event.id()).is_some_and(|log| log.slot(target.index) == Slot::Absent);
        let action = match self.held {
            Held::InLog if is_replaced || is_absent() => Action::Truncated,
            // A restart records an empty log, or its snapshot, before the entries that it reads back.
            Held::BeforeRestart
                if event.restored() && event.kind() == Some(Kind::LogAppend) && (is_replaced || is_absent()) =>
            {
                Action::NotRestored
            }
            _ => return None,
        };
        *self = State::default();
        Some(action)
    }
}
