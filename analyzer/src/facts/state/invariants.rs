//! Invariants that the program itself found broken, and what that proves.
//!
//! Whoever has the lock that protects an invariant may break it, and must mend it before letting go. So it matters who looked. A
//! task that has the lock and changed nothing sees what was there when the lock was released. One that has changed something
//! may be about to mend it, unless that was its last look and its last change. One without the lock sees what others are in the
//! midst of, unless nobody has the lock at that moment.
//!
//! Which lock it is, the event says, or else what the task holds; if that is nothing, the lock under which the same peer evaluates
//! the same invariant elsewhere.

use peerscope_format::value::MapRef;
use peerscope_format::vocabulary::{Body, Kind};
use rustc_hash::FxHashMap;

use super::versions::{self, Version, accessed};
use crate::facts::{Facts, Hold, Mode};
use crate::model::{Event, EventId, LineId, LockId, PeerId, VariableId};

/// An invariant that did not hold when the program evaluated it.
pub(crate) struct Broken<'t> {
    /// `invariant`, with `holds` false.
    pub(crate) look: EventId,
    /// What should hold.
    pub(crate) name: &'t str,
    /// `alice = 99, bob = 100`, as far as the program said it.
    pub(crate) values: String,
    /// What the task had read under the lock.
    pub(crate) variables: Vec<VariableId>,
    /// What it proves.
    pub(crate) place: Place,
}

impl Broken<'_> {
    /// `finds alice = 99, bob = 100`.
    pub(crate) fn sees(&self) -> String {
        format!("observes {}", if self.values.is_empty() { "the violation" } else { &self.values })
    }
}

/// Where an invariant was broken.
pub(crate) enum Place {
    /// It did not hold at the end of this hold of its lock; and the last change before that, where variables are tracked.
    Released { hold: Hold, release: EventId, write: Option<EventId> },
    /// Nobody had a right to have it broken; and who changed something without its lock.
    Quiet { write: Option<EventId> },
    /// Somebody may be about to mend it, who has this lock.
    Amid(LockId),
}

/// How many events of a critical section, or holds of readers, are looked at.
const FARTHEST: usize = 1024;

/// One look that found an invariant broken, before it is known who wrote what was seen.
struct Found<'t> {
    look: Event<'t>,
    name: &'t str,
    values: Option<MapRef<'t>>,
    lock: Option<LockId>,
    hold: Option<Hold>,
    /// Whether it held when the task looked again, under the same hold.
    restored: bool,
    section: Section,
}

/// What a task did since it took the lock.
#[derive(Default)]
struct Section {
    /// The versions that it saw, each variable's last.
    seen: Vec<Version>,
    /// Its own last change.
    write: Option<EventId>,
    /// Whether there was more than was looked at.
    is_long: bool,
}

/// All invariants that were found broken, but for those that the same task was only about to mend.
pub(crate) fn broken<'t>(facts: &Facts<'t>) -> Vec<Broken<'t>> {
    let found = find(facts);
    let writes = versions::writes(facts, found.iter().flat_map(|found| found.section.seen.iter().copied()));
    let evaluate = |found: Found<'t>| {
        let place = match (found.hold, found.lock) {
            (Some(hold), _) => under_lock(facts, &found, hold, &writes)?,
            (None, Some(lock)) if !is_free(facts, lock, found.look.id()) => Place::Amid(lock),
            (None, _) => Place::Quiet { write: None },
        };
        let values = found.values.map_or_else(String::new, |values| {
            let values: Vec<_> = values.iter().map(|(name, value)| format!("{name} = {value}")).collect();
            values.join(", ")
        });
        let variables = found.section.seen.iter().map(|(variable, _)| *variable).collect();
        Some(Broken { look: found.look.id(), name: found.name, values, variables, place })
    };
    found.into_iter().filter_map(evaluate).collect()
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
    // By whose invariant it is: under which lock it is evaluated.
    let mut locks: FxHashMap<(Option<PeerId>, &str), LockId> = FxHashMap::default();
    let mut last: FxHashMap<(Option<LineId>, &str), usize> = FxHashMap::default();
    for (look, body, name) in looks() {
        let named = body.lock.and_then(|id| facts.trace().lock_of(look, id));
        let holds = look.line().into_iter().flat_map(|line| facts.holds().held_by_line_at(line, look.id()));
        // The oldest: where several are held, the invariant must hold again when all are released.
        let hold = holds.filter(|hold| named.is_none_or(|lock| lock == hold.lock)).last();
        let lock = named.or(hold.map(|hold| hold.lock));
        if let Some(lock) = lock {
            locks.entry((look.peer(), name)).or_insert(lock);
        }
        if body.holds == Some(false) {
            last.insert((look.line(), name), found.len());
            let section = hold.map_or_else(Section::default, |hold| Section::before(look, &hold));
            found.push(Found { look, name, values: body.values, lock, hold, restored: false, section });
        } else if let Some(before) = last.remove(&(look.line(), name)) {
            found[before].restored = found[before].hold.is_some() && found[before].hold == hold;
        }
    }
    for found in found.iter_mut().filter(|found| found.lock.is_none()) {
        found.lock = locks.get(&(found.look.peer(), found.name)).copied();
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

/// What a look proves whose task has the lock; `None` if that may have been about to mend it.
fn under_lock(facts: &Facts<'_>, found: &Found<'_>, hold: Hold, writes: &FxHashMap<Version, EventId>) -> Option<Place> {
    let (trace, section) = (facts.trace(), &found.section);
    let own = |write| match hold.release {
        _ if found.restored => None,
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
    // It has changed nothing: what it saw was there when it took the lock.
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

/// Whether nobody can have had the lock at `event` to change what it protects.
fn is_free(facts: &Facts<'_>, lock: LockId, event: EventId) -> bool {
    let changes = |hold: &Hold| hold.mode != Mode::Shared;
    let (holds, order) = (facts.holds(), facts.order());
    let mut before = holds.of_lock_until(lock, event).take(FARTHEST);
    let mut after = holds.of_lock_after(lock, event).take(FARTHEST);
    // Who had it earlier, or comes later, is ordered by the lock itself.
    let is_over = |hold: Hold| hold.release.is_some_and(|release| order.before(release, event));
    before.find(changes).is_none_or(is_over) && after.find(changes).is_none_or(|hold| order.before(event, hold.acquire))
}
