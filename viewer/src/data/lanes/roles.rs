//! Builds the role lane of a Raft peer on the timeline. The lane shows the peer's role and term over time, when it was
//! down, and events such as votes and log changes. A peer without Raft has only its starts and stops there.

use peerscope_detect::facts::Role;
use peerscope_trace::model::{Event, EventId, PeerId};
use peerscope_trace::value::Term;
use peerscope_trace::vocabulary::Kind;

use super::material::{Material, NEVER};
use super::{Whose, push_track, shown};
use crate::data::lane::{Block, Lane, Look, Place, Subject, Track};

/// Appends the peer's role lane, if it recorded any Raft events, a start or a stop.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    let Whose::Peer(peer) = whose else { return };
    let events = material.role_events(peer);
    if events.is_empty() {
        return;
    }
    let mut band = Band::new(material, peer);
    material.turns(peer).iter().for_each(|id| band.event(material.trace.event(*id)));
    if !has_raft(material, peer) {
        return lanes.push(starts_and_stops(band));
    }
    let point = |id: &EventId| Some(Block::point(*id, point_look(material.trace.event(*id).kind()?)?));
    let mut points = events.iter().filter_map(point).collect();
    let mut tracks: Vec<Track> = band.finish().into_iter().collect();

    push_track(&mut tracks, Place::Points, material.times, &mut points);
    let (label, about) = ("role".to_owned(), about(material, peer));
    lanes.push(Lane { subject: Subject::Role(peer), label, about, tracks });
}

fn has_raft(material: &Material<'_, '_>, peer: PeerId) -> bool {
    let is_of_raft = |id: &EventId| !matches!(material.trace.event(*id).kind(), Some(Kind::PeerStart | Kind::PeerStop));
    let has_term = |id: &EventId| material.trace.event(*id).term().is_some();
    material.role_events(peer).iter().any(is_of_raft) || material.turns(peer).iter().any(has_term)
}

/// The lane of a peer that has no role: a mark for each start, and a block while it is down.
fn starts_and_stops(mut band: Band<'_, '_, '_>) -> Lane {
    let Band { material, peer, .. } = band;
    band.close();
    band.blocks.retain(|block| block.look == Look::Down);
    let mut tracks = Vec::new();
    push_track(&mut tracks, Place::Main, material.times, &mut band.blocks);
    let events = material.role_events(peer).iter();
    let starts = events.filter(|id| material.trace.event(**id).kind() == Some(Kind::PeerStart));
    let mut marks = starts.map(|id| Block::point(*id, Look::Other)).collect();
    push_track(&mut tracks, Place::Points, material.times, &mut marks);
    let about = format!("When peer {} started, and when it was down.", shown(&material.trace.peers().name(peer)));
    Lane { subject: Subject::Role(peer), label: "starts and stops".to_owned(), about, tracks }
}

fn about(material: &Material<'_, '_>, peer: PeerId) -> String {
    let name = shown(&material.trace.peers().name(peer));
    format!("Role and term of peer {name}; below, the messages that it sent and the holds of its locks.")
}

/// The kind of mark for an event on the role lane, or `None` if it gets no mark.
fn point_look(kind: Kind) -> Option<Look> {
    Some(match kind {
        Kind::Vote => Look::Vote,
        Kind::LogAppend | Kind::LogTruncate | Kind::Commit | Kind::Apply | Kind::Snapshot | Kind::Progress => Look::Log,
        Kind::TermChange | Kind::Persist | Kind::Config => Look::Term,
        _ => return None,
    })
}

/// The kind of block for the role with this name.
fn role_look(role: &str) -> Look {
    match role {
        "follower" => Look::Follower,
        "candidate" => Look::Candidate,
        "leader" => Look::Leader,
        "precandidate" => Look::PreCandidate,
        "learner" => Look::Learner,
        _ => Look::OtherRole,
    }
}

/// Builds the blocks of a peer's role and term, one event at a time.
///
/// The start and end of each role come from the analyzer's facts, which the detectors also use. This type adds when the
/// peer was down, the term of each part of a role, and the point from which the role is unknown (see [`super::known`]).
struct Band<'m, 'f, 't> {
    peer: PeerId,
    material: &'m Material<'f, 't>,
    blocks: Vec<Block>,
    /// For each block, the event that recorded its term.
    term_event: Vec<Option<EventId>>,
    /// The current role.
    role: Option<&'f Role>,
    /// The first file-wide `lost` event that may hide the end of the last block.
    lost: Option<EventId>,
    /// The last known term, and the event that recorded it.
    term: Option<(Term, EventId)>,
    /// The newest incarnation seen. Late events of older ones are ignored.
    incarnation: u64,
}

impl<'m, 'f, 't> Band<'m, 'f, 't> {
    fn new(material: &'m Material<'f, 't>, peer: PeerId) -> Self {
        Band {
            peer,
            material,
            blocks: Vec::new(),
            term_event: Vec::new(),
            role: None,
            lost: None,
            term: None,
            incarnation: 0,
        }
    }

    fn event(&mut self, event: Event<'_>) {
        self.until(event.id());
        // An event that records no incarnation may belong to any, so it is not ignored.
        if event.head().says_incarnation && event.incarnation() < self.incarnation {
            return;
        }
        let (kind, has_restarted) = (event.kind(), event.incarnation() > self.incarnation);
        self.incarnation = self.incarnation.max(event.incarnation());
        let begins_incarnation = has_restarted || kind == Some(Kind::PeerStart);
        if begins_incarnation {
            self.term = None;
        }
        // A killed incarnation may still be running, but it has no role in the cluster.
        let is_down = self.blocks.last().is_some_and(|block| block.look == Look::Down);
        if is_down && !begins_incarnation && kind == Some(Kind::Role) && event.head().says_incarnation {
            return;
        }
        let before = self.term;
        self.learn_term(event);
        match kind {
            Some(Kind::PeerStop) => self.begin(event, Look::Down, None),
            Some(Kind::Lost) => self.lose(event),
            Some(Kind::Role) if let Some(role) = self.role_of(event.id()) => {
                self.begin(event, role_look(&role.role), Some(role));
            }
            Some(Kind::Log) if let Some(role) = self.role_of(event.id()) => {
                // A leader whose line has no term has that of its candidacy.
                let known = before.filter(|(term, _)| Some(*term) == role.term);
                self.term = known.or(role.term.map(|term| (term, event.id())));
                self.begin(event, role_look(&role.role), Some(role));
            }
            _ if begins_incarnation => self.begin(event, Look::OtherRole, None),
            _ => self.other_event(event, before),
        }
    }

    /// Ends the current role if it ended, or became unknown, before `event`.
    fn until(&mut self, event: EventId) {
        let end = self.role.and_then(|role| role.end);
        let Some(first) = end.into_iter().chain(self.lost).min().filter(|first| *first < event) else { return };
        let first_event = self.material.trace.event(first);
        if self.lost == Some(first) {
            self.lose(first_event);
        } else {
            self.learn_term(first_event);
            self.begin(first_event, Look::OtherRole, None);
        }
    }

    /// Updates the known term from `event`. An older term is ignored unless the event is of a kind that sets the term.
    fn learn_term(&mut self, event: Event<'_>) {
        let Some(now) = event.term() else { return };
        let decides = matches!(event.kind(), Some(Kind::Role | Kind::TermChange | Kind::PeerStart | Kind::PeerStop));
        match self.term {
            Some((before, _)) if now == before || (now < before && !decides) => {}
            _ => self.term = Some((now, event.id())),
        }
    }

    /// Handles an event that names no role. It may still end the current role or change the term.
    fn other_event(&mut self, event: Event<'_>, before: Option<(Term, EventId)>) {
        let look = match self.blocks.last().map(|block| block.look) {
            None => return self.begin(event, Look::OtherRole, None),
            // A task that outlives its peer may still record events, but the peer stays down.
            Some(Look::Down) => {
                self.term = before;
                return;
            }
            Some(look) => look,
        };
        // A role recorded without an incarnation can also be ended by an event of another incarnation.
        let led = self.role.filter(|_| look == Look::Leader).and_then(|role| role.term);
        let deposed = led.zip(event.term()).is_some_and(|(led, now)| now > led);
        if deposed || self.role.is_some_and(|role| role.end == Some(event.id())) {
            self.begin(event, Look::OtherRole, None);
        } else if self.term != before {
            // A role that is not known to have continued is unknown in the new term.
            let (look, role) =
                if self.uncertain_from(Some(event)).is_some() { (Look::OtherRole, None) } else { (look, self.role) };
            self.begin(event, look, role);
        }
    }

    /// Handles a `lost` event, after which the peer's role and term are unknown.
    fn lose(&mut self, lost: Event<'_>) {
        self.term = None;
        let is_known = self.blocks.last().is_some_and(|block| block.look != Look::OtherRole || self.role.is_some());
        if is_known {
            self.begin(lost, Look::OtherRole, None);
        }
    }

    fn role_of(&self, event: EventId) -> Option<&'f Role> {
        let roles = self.material.facts.roles().all();
        roles.binary_search_by_key(&event, |role| role.begin).ok().map(|at| &roles[at])
    }

    /// Returns the event from which the last block is uncertain, or `None` if it is known to last until `end`, where
    /// the next block starts.
    fn uncertain_from(&self, end: Option<Event<'_>>) -> Option<EventId> {
        let (last, term_event) = (self.blocks.last()?, self.term_event.last()?);
        let is_known = last.look != Look::OtherRole || self.role.is_some() || term_event.is_some();
        // Incarnations are numbered, so consecutive numbers prove that the peer was down in between.
        let is_next_incarnation = |start: Event<'_>| {
            let stop = self.material.trace.event(last.begin);
            start.kind() == Some(Kind::PeerStart) && stop.incarnation().checked_add(1) == Some(start.incarnation())
        };
        if !is_known || (last.look == Look::Down && end.is_some_and(is_next_incarnation)) {
            return None;
        }
        self.material.known_until(self.peer, last.begin, end.map(|end| end.id()))
    }

    fn begin(&mut self, event: Event<'_>, look: Look, role: Option<&'f Role>) {
        if let Some(unknown) = self.uncertain_from(Some(event)) {
            self.push(unknown, Look::OtherRole, None);
        }
        self.push(event.id(), look, self.term.map(|(_, term_event)| term_event));
        self.role = role;
        // A loss cannot affect a role that is already unknown.
        let is_known = look != Look::OtherRole || role.is_some();
        self.lost = if is_known { self.material.file_loss_after(event) } else { None };
    }

    fn push(&mut self, begin: EventId, look: Look, term_event: Option<EventId>) {
        if let Some(last) = self.blocks.last_mut() {
            last.end = Some(begin);
        }
        self.blocks.push(Block::new(begin, None, look));
        self.term_event.push(term_event);
    }

    /// Handles the end of the trace.
    fn close(&mut self) {
        self.until(NEVER);
        if let Some(unknown) = self.uncertain_from(None) {
            self.push(unknown, Look::OtherRole, None);
        }
    }

    fn finish(mut self) -> Option<Track> {
        self.close();
        let Band { blocks, term_event, material, .. } = self;
        (!blocks.is_empty()).then(|| Track::new(Place::Main, material.times, &blocks).with_terms(term_event))
    }
}
