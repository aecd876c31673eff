//! Adds the history of a write to the finding of a wrong read.

use peerscope_trace::model::{EventId, PeerId};

use super::{Fate, History};
use crate::describe::Words;
use crate::diagnose::request::attempt::shorten;
use crate::facts::{EntryHistory, Facts, Link, canonical_role};
use crate::finding::{Finding, Witness};
use crate::kinds::{Fix, FixKind};
use crate::nodes;

impl History {
    /// Adds the steps of the write of `value`, its fate, and the advice for that.
    pub(crate) fn show(&self, facts: &Facts<'_>, value: &str, finding: &mut Finding) {
        let words = Words(facts.trace());
        // A deletion is recorded as a write of null.
        let value = if value.is_empty() { "the write of no value".into() } else { format!("{:?}", shorten(value)) };
        let (writer, reader) = (self.write.server, self.read.server());
        let mut steps = self.stored.as_ref().map_or(Vec::new(), |stored| stored.steps(facts, &value));
        let state = state(facts, writer, self.write.reply);
        steps.push(Witness::new(self.write.end, format!("{} acknowledges {value}{state}", words.peer(writer))));
        // These replace any other description of their events.
        finding.witnesses.splice(..0, steps);
        finding.order_witnesses();
        finding.peers.extend([writer, reader]);
        finding.indexes.extend(self.stored.as_ref().map(|stored| stored.entry.index));

        if let Some(fate) = self.fate {
            let clause = format!("; {}", self.clause(facts, fate, &value));
            finding.title += &clause;
            // The headline of a search shows a failed check by its message alone.
            if let Some(failure) = &mut finding.failure {
                failure.message += &clause;
            }
        }
        match self.fate {
            Some(Fate::AcknowledgedEarly) => finding.fix = Fix::of(FixKind::AcknowledgeAfterCommit),
            Some(Fate::ReadIsStale) => finding.fix = Fix::of(FixKind::ReadThroughMajority),
            // The history does not show why an entry was removed, or why a peer does not catch up.
            Some(Fate::Lost | Fate::ReplicaLags) | None => {}
        }
    }

    /// The state of the peer that answers the read, in parentheses.
    pub(crate) fn reader_state(&self, facts: &Facts<'_>) -> String {
        state(facts, self.read.server(), self.read.span().1)
    }

    fn clause(&self, facts: &Facts<'_>, fate: Fate, value: &str) -> String {
        let words = Words(facts.trace());
        let (writer, reader) = (words.peer(self.write.server), words.peer(self.read.server()));
        let Some(stored) = self.stored.as_ref().filter(|stored| stored.shows_commits) else {
            return match fate {
                Fate::AcknowledgedEarly => format!("{writer} acknowledges {value} while it is cut off"),
                _ => format!("a stale read: {reader} answers while it is cut off"),
            };
        };
        let index = stored.entry.index;
        let (verb, position) = self.reader_position(facts).unwrap_or_default();
        let behind = format!("the write is entry {index}, and it has {verb} only up to {position}");
        match fate {
            Fate::AcknowledgedEarly if stored.removal().is_some_and(|removal| removal < self.write.reply) => {
                format!("{writer} acknowledges {value} after its entry {index} was overwritten")
            }
            Fate::AcknowledgedEarly => format!("{writer} acknowledges {value} before its entry {index} is committed"),
            Fate::Lost => format!("entry {index} with {value} is committed, and then removed"),
            Fate::ReplicaLags => format!("{reader} stays behind: {behind}"),
            Fate::ReadIsStale => format!("a stale read: {reader} answers without a log entry; {behind}"),
        }
    }
}

impl EntryHistory {
    /// Where the peer that made the entry has removed it.
    fn removal(&self) -> Option<EventId> {
        self.copies().iter().find(|(peer, _)| *peer == self.entry.peer)?.1
    }

    fn steps(&self, facts: &Facts<'_>, value: &str) -> Vec<Witness> {
        let (words, entry, index) = (Words(facts.trace()), self.entry, self.entry.index);
        let others = Vec::from_iter(self.copies().iter().map(|(peer, _)| *peer).filter(|peer| *peer != entry.peer));
        let reach = match &others[..] {
            [] => "no other peer appends it".into(),
            _ => format!("it reaches {}", words.peers(&others)),
        };
        let appends = format!("{} appends {value} as entry {index}; {reach}", words.peer(entry.peer));
        let mut steps = vec![Witness::new(entry.event, appends)];
        let step = |event, what: String| Witness::new(event, format!("{} {what}", words.actor(event)));
        steps.extend(self.commit.map(|commit| step(commit, format!("commits entry {index}"))));
        steps.extend(self.rival_commit.map(|commit| step(commit, format!("commits another entry at index {index}"))));
        for removal in self.copies().iter().filter_map(|(_, removal)| *removal) {
            let verb = if facts.trace().event(removal).restored() { "restarts without" } else { "removes" };
            steps.push(step(removal, format!("{verb} entry {index}")));
        }
        steps
    }
}

/// Such as ` (leader, term 2, commit 5, cut off)`, without what the trace does not record.
fn state(facts: &Facts<'_>, peer: PeerId, at: EventId) -> String {
    let state = facts.timeline().state(peer, at);
    let is_cut_off = state.link == Some(Link::Disconnected) || nodes::partition_of(facts.trace(), peer, at).is_some();
    let parts = [
        state.role.map(|role| canonical_role(role).to_owned()),
        state.term.map(|term| format!("term {term}")),
        state.commit.map(|index| format!("commit {index}")),
        is_cut_off.then(|| "cut off".to_owned()),
    ];
    let parts = Vec::from_iter(parts.into_iter().flatten());
    if parts.is_empty() { String::new() } else { format!(" ({})", parts.join(", ")) }
}
