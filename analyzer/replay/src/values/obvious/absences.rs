//! For a rule which says that something did not happen, finds the guard that kept it from happening.
//!
//! The finding tells which peer should have acted, and when. The program's table tells which statements could have.

use std::ops::Range;

use peerscope_detect::detect::registry;
use peerscope_detect::diagnose::request::RaftStep;
use peerscope_detect::facts::Facts;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};

use super::super::links;
use super::super::log::{Number, Record};
use super::super::program::Statement;
use super::super::restores::DECODERS;
use super::super::search::{Search, Trail};
use super::super::stalls::takes;
use peerscope_report::report::FindingNote;

/// What a peer did not do.
#[derive(Clone, Copy)]
enum Action {
    DecodeSnapshot,
    TakeSnapshot,
    Commit,
    Apply,
    SendRequest,
    /// To change, on a reply, the field whose changes are recorded as this kind of event.
    React(Kind),
}

const RULES: [(&str, Action); 7] = [
    (registry::STATE_NOT_RESTORED, Action::DecodeSnapshot),
    (registry::SNAPSHOT_TOO_LARGE, Action::TakeSnapshot),
    (registry::COMMIT_STALLED, Action::Commit),
    (registry::APPLY_STALLED, Action::Apply),
    (registry::SILENT_PEER, Action::SendRequest),
    (registry::HIGHER_TERM_IGNORED, Action::React(Kind::TermChange)),
    (registry::VOTES_WITHOUT_LEADER, Action::React(Kind::Role)),
];

/// How many events of a kind are read to learn which field they record.
const MAX_CHANGES: usize = 16;

fn missing_action(finding: &FindingNote) -> Option<Action> {
    RULES.iter().find(|(detector, _)| *detector == finding.detector).map(|(_, action)| *action)
}

/// Whether `finding` is of a rule which says that something did not happen.
pub fn is_absence(finding: &FindingNote) -> bool {
    missing_action(finding).is_some()
}

/// When a peer should have acted.
struct Occasion<'r> {
    records: Range<Number>,
    /// The address and the type of its Raft or server, which tell its steps from those of other peers.
    object: Option<(u64, &'r str)>,
    /// The package of that Raft or server.
    package: &'r str,
}

impl<'r> Search<'r> {
    /// Leads to the guards of what `finding` says did not happen. Returns whether there is any.
    pub(in super::super) fn follow_absence(&mut self, facts: &Facts<'_>, finding: &FindingNote) -> bool {
        let Some(action) = missing_action(finding) else { return false };
        let Some(occasion) = self.occasion(facts, finding, action) else { return false };
        let fields = match action {
            Action::React(kind) => self.fields_recorded_as(facts.trace(), kind),
            _ => Vec::new(),
        };
        let would_do_it = |statement: &Statement| match action {
            Action::DecodeSnapshot => statement.call(&DECODERS).is_some(),
            Action::TakeSnapshot => statement.call(&["Snapshot"]).is_some(),
            Action::Commit => takes(statement, RaftStep::Commit, true),
            Action::Apply => takes(statement, RaftStep::Apply, true),
            Action::SendRequest => statement.call(&["Call"]).is_some(),
            Action::React(_) => statement.targets.iter().any(|target| fields.contains(&target.as_str())),
        };
        let mut wanted = Vec::from_iter(self.log.program.statements().filter(|(_, it)| would_do_it(it)));
        wanted.retain(|(_, it)| it.package() == occasion.package && !self.is_tester_line(&it.src));
        // A restore decodes several values in a row.
        wanted.dedup_by(|(_, next), (_, first)| next.function == first.function && next.guards == first.guards);
        let earlier_leads = self.fresh.len();
        for (id, _) in wanted {
            self.follow_absent(id, occasion.records.clone(), occasion.object, Trail::default().of_wait(), 0);
        }
        self.fresh.len() > earlier_leads
    }

    fn occasion(&self, facts: &Facts<'_>, finding: &FindingNote, action: Action) -> Option<Occasion<'r>> {
        let (log, trace) = (self.log, facts.trace());
        let cited = Vec::from_iter(finding.witnesses.iter().map(|it| trace.event(EventId(it.event))));
        let responsible = trace.event(EventId(finding.responsible()?.event));
        let step_of_service = |name| cited.iter().copied().find(|event| event.field("service") == Some(name));
        let until_end = |from: EventId| log.after_events(from.0 + 1)..log.end();
        match action {
            Action::DecodeSnapshot => match step_of_service("install") {
                Some(install) => self.execution_of_message(facts, install),
                None => self.start_of_server(step_of_service("boot")?),
            },
            // The other form of this rule is about a snapshot that was taken.
            Action::TakeSnapshot if responsible.field("service") != Some("take") => None,
            Action::TakeSnapshot => self.execution_of_message(facts, responsible),
            Action::Commit => {
                let witness = finding.witnesses.iter().find(|it| it.peer.as_ref() == finding.peers.first())?;
                let first = trace.event(EventId(witness.event));
                // The peer may recover after the last round that the finding cites.
                let end = log.after_events(cited.iter().map(|it| it.id().0).max()? + 1);
                self.of_raft(facts, first, log.after_events(first.id().0 + 1)..end)
            }
            Action::Apply => {
                let changes = cited.iter().filter(|it| matches!(it.kind(), Some(Kind::Commit | Kind::Apply)));
                self.of_raft(facts, responsible, until_end(changes.map(|it| it.id()).max()?))
            }
            Action::SendRequest => {
                // The other witnesses are the start of the silence, and the failure.
                let of_peers = cited.iter().filter(|it| it.id() != responsible.id() && it.test() == responsible.test());
                let since = of_peers.map(|it| it.id()).min().unwrap_or(responsible.id());
                self.of_raft(facts, responsible, until_end(since))
            }
            Action::React(_) => self.of_raft(facts, responsible, self.links.reaction(responsible.id())?.records),
        }
    }

    /// The time in which a service handles the message from its Raft that `event` belongs to.
    fn execution_of_message(&self, facts: &Facts<'_>, event: Event<'_>) -> Option<Occasion<'r>> {
        let package = self.log.statement(links::cause_of(self.log, event)?)?.package();
        let records = self.links.execution(event.id())?.records;
        Some(Occasion { records, object: self.object_at(facts, event.id()), package })
    }

    /// The call in which a service starts its Raft, at the event `boot`.
    fn start_of_server(&self, boot: Event<'_>) -> Option<Occasion<'r>> {
        let step = links::cause_of(self.log, boot)?;
        let call = self.log.get(step).map(Record::frame)?;
        let package = self.log.statement(step)?.package();
        Some(Occasion { records: call..self.log.leave(call)?, object: None, package })
    }

    /// These records, for the Raft of the peer of `event`.
    fn of_raft(&self, facts: &Facts<'_>, event: Event<'_>, records: Range<Number>) -> Option<Occasion<'r>> {
        let object = self.raft_of(facts, event.peer()?, self.log.get(records.end.checked_sub(1)?)?.events())?;
        let (_, method) = self.log.program.statements().find(|(_, it)| it.receiver == object.1)?;
        Some(Occasion { records, object: Some(object), package: method.package() })
    }

    /// The fields that the statements behind the last events of this kind have written.
    fn fields_recorded_as(&self, trace: &Trace, kind: Kind) -> Vec<&'r str> {
        let changes = Vec::from_iter(trace.events_of(&[kind]));
        let mut fields = Vec::new();
        for change in changes.into_iter().rev().take(MAX_CHANGES) {
            let Some(statement) = links::cause_of(self.log, change).and_then(|step| self.log.statement(step)) else {
                continue;
            };
            fields.extend(statement.targets.iter().map(String::as_str).filter(|target| statement.owns(target)));
        }
        fields
    }
}
