//! Describes the entries that a log index has had: where and when each was appended, removed, committed and applied.

use peerscope_detect::facts::{Entry, EntryHistory, Milestone, MilestoneKind};
use peerscope_format::vocabulary::Body;
use peerscope_trace::model::{Event, EventId, PeerId};

use super::{Answer, Answers, Part, Tone};
use crate::words::names;

/// The most entries of one index that are followed. Each takes a pass over the changes of the logs.
const MAX_ENTRIES: usize = 12;

impl Answers<'_, '_> {
    /// Returns an answer for each entry that the cluster of `peer` has had at `index`, the committed one first.
    pub fn about_index(&self, peer: PeerId, index: u64) -> Vec<Answer> {
        let any = Entry { peer, index, term: None, digest: None, event: EventId(0) };
        let mut entries: Vec<Entry> = Vec::new();
        for copy in self.facts.logs().copies(&any) {
            if entries.iter().all(|entry| entry.differs(&copy)) {
                entries.push(copy);
            }
        }
        if entries.is_empty() {
            return vec![Answer { tone: Tone::Faint, ..Answer::new(format!("Entry {index}: no append is recorded")) }];
        }
        // The latest term is the most likely to have been committed.
        let earlier = entries.len().saturating_sub(MAX_ENTRIES);
        let mut histories = Vec::from_iter(entries[earlier..].iter().map(|entry| self.history(*entry)));
        histories.sort_by_key(|history| history.commit.is_none());
        let mut answers = Vec::from_iter(histories.iter().map(|history| self.about_entry(history)));
        // The others may be out of view.
        if entries.len() > 1 {
            answers[0].title += &format!(" (1 of {} entries at this index; see below)", entries.len());
        }
        let omitted = format!("Index {index} has had {earlier} more entries, of earlier terms");
        answers.extend((earlier > 0).then(|| Answer { tone: Tone::Faint, ..Answer::new(omitted) }));
        answers
    }

    /// Returns the answer about the first entry that `event` appends or removes, or the last that it commits or applies.
    pub(super) fn about_entry_of(&self, event: Event<'_>) -> Option<Answer> {
        let peer = event.peer()?;
        let logs = self.facts.logs();
        let (index, log) = match event.body() {
            Body::LogAppend(body) => (body.first?, logs.at(peer, event.id())),
            Body::LogTruncate(body) => (body.from?, logs.before(peer, event.id())),
            Body::Commit(body) => (body.index?, logs.at(peer, event.id())),
            Body::Apply(body) => (body.index?, logs.at(peer, event.id())),
            _ => return None,
        };
        Some(self.about_entry(&self.history(log?.slot(index.0).entry()?)))
    }

    fn history(&self, entry: Entry) -> EntryHistory {
        EntryHistory::until(self.facts, entry, EventId(u32::MAX))
    }

    fn about_entry(&self, history: &EntryHistory) -> Answer {
        let trace = self.facts.trace();
        let entry = history.entry;
        let term = entry.term.map(|term| format!(" of term {}", term.0)).unwrap_or_default();
        let (fate, tone) = fate(history);
        let mut answer = Answer { tone, ..Answer::new(format!("Entry {}{term}: {fate}", entry.index)) };
        // A snapshot stands for the entry that is committed, so it says nothing about any other.
        let is_own = |it: &&Milestone| it.kind != MilestoneKind::Installed || history.commit.is_some();
        let milestones = Vec::from_iter(history.milestones.iter().filter(is_own));
        let mut peers: Vec<PeerId> = Vec::new();
        for milestone in &milestones {
            if !peers.contains(&milestone.peer) {
                peers.push(milestone.peer);
            }
        }
        for peer in peers {
            let own = milestones.iter().filter(|milestone| milestone.peer == peer);
            answer.add(names::peer(trace, peer), own.map(|milestone| self.milestone(&entry, milestone)));
        }
        answer
    }

    fn milestone(&self, entry: &Entry, milestone: &Milestone) -> Part {
        let event = self.facts.trace().event(milestone.event);
        let is_creator = || self.facts.roles().leading_at(event).is_some_and(|role| role.term == entry.term);
        let (text, tone) = match milestone.kind {
            MilestoneKind::Stored if event.restored() => ("restored from disk", Tone::Plain),
            MilestoneKind::Stored if is_creator() => ("appended as leader", Tone::Plain),
            MilestoneKind::Stored => ("appended", Tone::Plain),
            MilestoneKind::Removed if event.restored() => ("lost in a restart", Tone::Failure),
            MilestoneKind::Removed => ("removed", Tone::Failure),
            MilestoneKind::Committed => ("committed", Tone::Success),
            MilestoneKind::Applied => ("applied", Tone::Plain),
            MilestoneKind::Installed => ("covered by a snapshot", Tone::Plain),
        };
        Part::timed(text, milestone.event).with(tone)
    }
}

fn fate(history: &EntryHistory) -> (&'static str, Tone) {
    let is_applied = history.milestones.iter().any(|milestone| milestone.kind == MilestoneKind::Applied);
    match (history.commit, history.rival_commit) {
        (Some(_), Some(_)) => ("committed, and so was another entry at its index", Tone::Failure),
        (Some(_), None) => ("committed", Tone::Plain),
        (None, _) if is_applied => ("applied; no commit of it is recorded", Tone::Plain),
        (None, Some(_)) => ("not committed; another entry took its index", Tone::Plain),
        (None, None) if history.shows_commits => ("not committed when the trace ends", Tone::Plain),
        (None, None) => ("whether it was committed is not recorded", Tone::Plain),
    }
}
