//! Decides whether a failed invariant check in the traced program proves a bug.
//!
//! The holder of the lock that protects an invariant may break it, but must restore it before unlocking. The verdict
//! therefore depends on the task that made the check:
//! - A holder that has changed nothing sees the state as it was at the last unlock, so the violation is real.
//! - A holder that has changed something may be about to restore the invariant. The violation counts only if this was
//!   its last check and no change followed.
//! - A task without the lock may see another task's unfinished update, unless the lock is free at that moment.
//!
//! The protecting lock is the one that the event names, or else one that the task holds. Failing both, it is the lock
//! under which the same peer checks the same invariant elsewhere.
//!
//! Missing events may hide a hold, and a process may die before it unlocks. A violation then counts unless the rest of
//! the trace shows that this check can fail in the middle of an update.

use std::cell::LazyCell;

use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::value::MapRef;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, LineId, LockId, PeerId, VariableId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::versions::{self, Version, accessed};
use crate::facts::trace::aftermath::Aftermath;
use crate::facts::{Facts, Hold, Mode};

/// An invariant that did not hold when the program evaluated it.
pub(crate) struct Broken<'t> {
    /// `invariant`, with `holds` false.
    pub(crate) look: EventId,
    /// The name of the invariant.
    pub(crate) name: &'t str,
    /// The values that the program recorded, such as `alice = 99, bob = 100`.
    pub(crate) values: String,
    /// The variables that the task had accessed under the lock.
    pub(crate) variables: Vec<VariableId>,
    /// What it proves.
    pub(crate) place: Place,
    /// Whether the trace shows that this check can fail in the middle of an update.
    pub(crate) may_be_temporary: bool,
}

impl Broken<'_> {
    /// Describes what the check saw, such as `observes alice = 99, bob = 100`.
    pub(crate) fn sees(&self) -> String {
        format!("observes {}", if self.values.is_empty() { "the violation" } else { &self.values })
    }
}

/// Where an invariant was broken.
pub(crate) enum Place {
    /// It was false when this hold of its lock ended. `write` is the last change before that, if variables are tracked.
    Released { hold: Hold, release: EventId, write: Option<EventId> },
    /// It was false while no update was in progress. `write` is the change that caused it, if that is known; the write
    /// was not made in a completed hold of the lock.
    Quiet { write: Option<EventId> },
    /// The holder of this lock may be about to restore it.
    Amid(LockId),
}

/// The most events of a critical section, or holds by readers, that a search examines.
const FARTHEST: usize = 1024;

/// One failed check, before the writes that it saw have been looked up.
struct Found<'t> {
    look: Event<'t>,
    name: &'t str,
    values: Option<MapRef<'t>>,
    lock: Option<LockId>,
    hold: Option<Hold>,
    /// Whether the invariant was true at the task's next check during the same hold.
    restored: bool,
    /// Whether the invariant has a lock, and the same line has made a successful check without it.
    is_made_unlocked: bool,
    section: Section,
}

/// What a task did since it took the lock.
#[derive(Default)]
struct Section {
    /// The last version of each variable that it accessed.
    seen: Vec<Version>,
    /// Its own last change.
    write: Option<EventId>,
    /// Whether the section has more events than were examined.
    is_long: bool,
}

/// Returns all failed invariant checks, except those that the same task was about to put right.
pub(crate) fn broken<'t>(facts: &Facts<'t>) -> Vec<Broken<'t>> {
    let found = find(facts);
    let writes = versions::writes(facts, found.iter().flat_map(|found| found.section.seen.iter().copied()));
    let places = Vec::from_iter(found.iter().map(|found| place(facts, found, &writes)));
    let mut were_restored = FxHashSet::default();
    let mut limits = Limits::default();
    for (found, place) in found.iter().zip(&places) {
        if place.is_none() && !limits.is_beyond(found.look) {
            were_restored.insert(found.name);
        }
    }
    let aftermath = LazyCell::new(|| Aftermath::new(facts));
    let mut broken = Vec::new();
    for (found, place) in found.iter().zip(places) {
        let may_be_temporary = found.is_made_unlocked || were_restored.contains(found.name);
        let is_never_released = found.hold.is_some_and(|hold| hold.release.is_none());
        let dies_with_lock = is_never_released && aftermath.is_unresolved(found.look);
        let place = match place {
            // The holds that were open when the trace became full say nothing about a later check.
            _ if limits.is_beyond(found.look) => Place::Quiet { write: None },
            // A program may abort at a violation, without unlocking.
            Some(Place::Amid(_)) if dies_with_lock && !may_be_temporary => Place::Quiet { write: None },
            Some(place) => place,
            None => continue,
        };
        let values = found.values.map_or_else(String::new, |values| {
            let values: Vec<_> = values.iter().map(|(name, value)| format!("{name} = {value}")).collect();
            values.join(", ")
        });
        let variables = found.section.seen.iter().map(|(variable, _)| *variable).collect();
        broken.push(Broken { look: found.look.id(), name: found.name, values, variables, place, may_be_temporary });
    }
    broken
}

/// Classifies a failed check. `None` if its task may have been about to restore the invariant.
fn place(facts: &Facts<'_>, found: &Found<'_>, writes: &FxHashMap<Version, EventId>) -> Option<Place> {
    match (found.hold, found.lock) {
        (Some(hold), _) => under_lock(facts, found, hold, writes),
        (None, Some(lock)) if !is_free(facts, lock, found.look.id()) => Some(Place::Amid(lock)),
        (None, _) => Some(Place::Quiet { write: None }),
    }
}

/// By line: its last event of a kind that a full trace drops.
#[derive(Default)]
struct Limits(FxHashMap<LineId, Option<EventId>>);

impl Limits {
    /// Whether `look` may have been recorded after its trace had reached the size limit.
    fn is_beyond(&mut self, look: Event<'_>) -> bool {
        let trace = look.trace();
        let Some(line) = look.line() else { return false };
        if trace.source(look.source()).lost_events == 0 {
            return false;
        }
        let is_ordinary = |event: &EventId| !may_be_urgent(trace.event(*event));
        let last = self.0.entry(line).or_insert_with(|| trace.line_events(line).iter().rev().find(is_ordinary));
        *last < Some(look.id())
    }
}

/// Whether a full trace may still take this event.
fn may_be_urgent(event: Event<'_>) -> bool {
    match event.body() {
        Body::Invariant(body) => body.holds == Some(false),
        Body::Log(_) => event.topic() == Some(PANIC_TOPIC),
        Body::TaskEnd(body) => body.how.is_some_and(|how| how.starts_with("panic")),
        Body::TestEnd(_) | Body::ProcessEnd(_) | Body::PeerStart(_) | Body::PeerStop(_) | Body::Role(_) => true,
        _ => false,
    }
}

fn find<'t>(facts: &Facts<'t>) -> Vec<Found<'t>> {
    let looks = || {
        let all = facts.trace().events_of(&[Kind::Invariant]);
        all.filter_map(|event| match event.body() {
            Body::Invariant(body) => Some((event, body, body.name.unwrap_or("an invariant"))),
            _ => None,
        })
    };
    let mut found: Vec<Found<'_>> = Vec::new();
    if looks().all(|(_, body, _)| body.holds != Some(false)) {
        return found;
    }
    // By peer and invariant: the lock under which it is checked.
    let mut locks: FxHashMap<(Option<PeerId>, &str), LockId> = FxHashMap::default();
    let mut last: FxHashMap<(Option<LineId>, &str), usize> = FxHashMap::default();
    // The source lines of checks that succeeded without a lock.
    let mut unlocked: FxHashSet<(Option<&str>, &str)> = FxHashSet::default();
    for (look, body, name) in looks() {
        let named = body.lock.and_then(|id| facts.trace().lock_of(look, id));
        let holds = look.line().into_iter().flat_map(|line| facts.holds().held_by_line_at(line, look.id()));
        // The oldest: where several are held, the invariant must hold again when all are released.
        let hold = holds.filter(|hold| named.is_none_or(|lock| lock == hold.lock)).last();
        let lock = named.or(hold.map(|hold| hold.lock));
        if let Some(lock) = lock {
            locks.entry((look.peer(), name)).or_insert(lock);
        }
        if body.holds == Some(true) && hold.is_none() {
            unlocked.insert((look.src(), name));
        }
        if body.holds == Some(false) {
            last.insert((look.line(), name), found.len());
            let section = hold.map_or_else(Section::default, |hold| Section::before(look, &hold));
            let values = body.values;
            found.push(Found { look, name, values, lock, hold, restored: false, is_made_unlocked: false, section });
        } else if let Some(before) = last.remove(&(look.line(), name)) {
            found[before].restored = found[before].hold.is_some() && found[before].hold == hold;
        }
    }
    for found in &mut found {
        found.lock = found.lock.or_else(|| locks.get(&(found.look.peer(), found.name)).copied());
        found.is_made_unlocked = found.lock.is_some() && unlocked.contains(&(found.look.src(), found.name));
    }
    found
}

impl Section {
    /// What was done under `hold` before `look`.
    fn before(look: Event<'_>, hold: &Hold) -> Section {
        let (trace, mut section) = (look.trace(), Section::default());
        let Some(line) = look.line() else { return section };
        let events = trace.line_events(line).after(hold.acquire).before(look.id());
        section.is_long = events.len() > FARTHEST;
        for event in events.iter().rev().take(FARTHEST).map(|event| trace.event(event)) {
            let Some((variable, version)) = accessed(event) else { continue };
            if event.kind() == Some(Kind::VarWrite) {
                section.write.get_or_insert(event.id());
            }
            if section.seen.iter().all(|(seen, _)| *seen != variable) {
                section.seen.push((variable, version));
            }
        }
        section
    }
}

/// Classifies a failed check by a task that holds the lock. `None` if the task may have been about to restore the
/// invariant.
fn under_lock(facts: &Facts<'_>, found: &Found<'_>, hold: Hold, writes: &FxHashMap<Version, EventId>) -> Option<Place> {
    let (trace, section) = (facts.trace(), &found.section);
    let own = |write| match hold.release {
        _ if found.restored => None,
        Some(_) if is_ledger(facts, &hold) => Some(Place::Quiet { write: None }),
        Some(release) => Some(Place::Released { hold, release, write }),
        None => Some(Place::Amid(hold.lock)),
    };
    if section.is_long {
        return (!found.restored).then_some(Place::Amid(hold.lock));
    }
    if section.write.is_some() {
        let later = found.look.line().map(|line| trace.line_events(line).after(found.look.id()));
        let mut later = later.into_iter().flat_map(|later| later.iter()).take(FARTHEST);
        let goes_on = later
            .by_ref()
            .take_while(|event| hold.release.is_none_or(|release| *event < release))
            .any(|event| trace.event(event).kind() == Some(Kind::VarWrite));
        return if goes_on { None } else { own(section.write) };
    }
    if section.seen.is_empty() {
        return own(None);
    }
    // The task has changed nothing, so the invariant was already false when it acquired the lock.
    let write = section.seen.iter().filter_map(|version| writes.get(version)).max().copied();
    let Some((write, line)) = write.and_then(|write| Some((write, trace.event(write).line()?))) else {
        return Some(Place::Quiet { write });
    };
    let before = facts.holds().held_by_line_at(line, write).find(|before| before.lock == hold.lock);
    Some(match before.and_then(|before| Some((before, before.release?))) {
        Some((hold, release)) => Place::Released { hold, release, write: Some(write) },
        None => Place::Quiet { write: Some(write) },
    })
}

/// Whether peers that exchange messages share this lock. It then guards a test's record of their states, and holding it
/// longer would not repair their protocol.
fn is_ledger(facts: &Facts<'_>, hold: &Hold) -> bool {
    let sends = |peer: &PeerId| {
        [Kind::MsgSend, Kind::RpcSend, Kind::RpcReply].iter().any(|it| facts.coverage().peer(*peer).writes(*it))
    };
    let holds = facts.holds().of_lock_until(hold.lock, hold.acquire).take(FARTHEST);
    // The locks that the Rust simulator records name no peer.
    let peer =
        |hold: Hold| facts.trace().event(hold.acquire).peer().or_else(|| facts.trace().lifetime(hold.task?).peer);
    let peers = Vec::from_iter(holds.filter_map(peer));
    peers.iter().any(|peer| *peer != peers[0]) && peers.iter().any(sends)
}

/// Whether it is certain that no task held the lock for writing at `event`.
fn is_free(facts: &Facts<'_>, lock: LockId, event: EventId) -> bool {
    let changes = |hold: &Hold| hold.mode != Mode::Shared;
    let (holds, order) = (facts.holds(), facts.order());
    let mut before = holds.of_lock_until(lock, event).take(FARTHEST);
    let mut after = holds.of_lock_after(lock, event).take(FARTHEST);
    // Check only the nearest holds. The lock itself orders the earlier and later ones.
    let is_over = |hold: Hold| hold.release.is_some_and(|release| order.before(release, event));
    before.find(changes).is_none_or(is_over) && after.find(changes).is_none_or(|hold| order.before(event, hold.acquire))
}
