//! One walk over the lock events of a trace, which finds the holds.

use std::collections::VecDeque;

use peerscope_format::vocabulary::{Body, Kind, LockAcquire, LockRelease, LockWait};
use rustc_hash::FxHashMap;

use super::spans::Span;
use super::{Mode, Takers};
use crate::facts::store::packed::OrNone;
use crate::model::{Dense, Event, EventId, LineId, LockId, Stacks, Trace, granted};

pub(super) struct Walk<'t> {
    trace: &'t Trace,
    /// In the order of their acquires.
    pub(super) all: Vec<Span>,
    /// Beside each hold: what the walk knows of it.
    lives: Vec<Life>,
    /// Places of the holds that a line has not released, the youngest last; of some that others have released, too.
    own: Stacks<(LockId, Option<LineId>)>,
    /// By the number of its grant: the hold, until it is released.
    by_seq: FxHashMap<(LockId, u64), u32>,
    pub(super) locks: Vec<LockNow>,
    /// The last `lock.wait` of a line that waits.
    waiting: FxHashMap<LineId, (LockId, EventId)>,
    pub(super) changes: FxHashMap<EventId, Vec<(EventId, Mode)>>,
}

/// What the walk knows of one hold.
#[derive(Clone, Copy)]
struct Life {
    /// Who took it.
    line: OrNone<LineId>,
    has_seq: bool,
    seq: u64,
    /// How it is held now.
    mode: Mode,
    /// Whether its `lock.release` was seen.
    released: bool,
    /// Whether that named the hold by its `seq`.
    by_seq: bool,
}

impl Life {
    fn new(line: Option<LineId>, seq: Option<u64>, mode: Mode) -> Life {
        Life { line: line.into(), has_seq: seq.is_some(), seq: seq.unwrap_or(0), mode, released: false, by_seq: false }
    }

    #[inline]
    fn seq(&self) -> Option<u64> {
        self.has_seq.then_some(self.seq)
    }
}

/// A lock at one moment of the walk.
#[derive(Default)]
pub(super) struct LockNow {
    /// Its latest hold, which enters `own` and `by_seq` only if the lock's next event is not its release.
    unindexed: Option<u32>,
    /// Places of its open holds, the oldest first; of some that have ended, too.
    open: VecDeque<u32>,
    /// Those of them that exclude readers or writers.
    excluding: Vec<u32>,
    /// The highest `seq` of a grant that excluded all others.
    latest: Option<u64>,
    /// The line of the last grant, and the first of its grants since another line's.
    run: Option<(Option<LineId>, EventId)>,
    pub(super) takers: Takers,
    /// Whether a task has released what another took.
    pub(super) passed_on: bool,
    pub(super) was_shared: bool,
}

impl<'t> Walk<'t> {
    /// The kinds of events that it has to see.
    pub(super) const KINDS: [Kind; 5] =
        [Kind::LockWait, Kind::LockAcquire, Kind::LockRelease, Kind::LockUpgrade, Kind::LockDowngrade];

    pub(super) fn new(trace: &'t Trace) -> Self {
        let grants = trace.count_of(&[Kind::LockAcquire]);
        Walk {
            trace,
            all: Vec::with_capacity(grants),
            lives: Vec::with_capacity(grants),
            own: Stacks::default(),
            by_seq: FxHashMap::default(),
            locks: (0..trace.locks().len()).map(|_| LockNow::default()).collect(),
            waiting: FxHashMap::default(),
            changes: FxHashMap::default(),
        }
    }

    pub(super) fn event(&mut self, event: Event<'_>) {
        match event.kind() {
            Some(Kind::LockWait) => {
                if let (Some(body), Some(line)) = (event.typed::<LockWait<'_>>(), event.line())
                    && let Some(lock) = body.lock.and_then(|id| self.trace.lock_of(event, id))
                {
                    self.waiting.insert(line, (lock, event.id()));
                }
            }
            Some(Kind::LockAcquire) => self.acquire(event),
            Some(Kind::LockRelease) => self.release(event),
            Some(Kind::LockUpgrade | Kind::LockDowngrade) => self.change_mode(event),
            _ => {}
        }
    }

    /// Whether the release at the end of the hold at `place` named it by its `seq`, so that nothing lost in between can
    /// have ended it.
    pub(super) fn is_exact(&self, place: usize) -> bool {
        self.lives[place].by_seq
    }

    /// The line that took the hold at `place`.
    pub(super) fn line(&self, place: usize) -> Option<LineId> {
        self.lives[place].line.get()
    }

    fn acquire(&mut self, event: Event<'_>) {
        let Some(body) = event.typed::<LockAcquire<'_>>() else { return };
        let Some(lock) = body.lock.and_then(|id| self.trace.lock_of(event, id)) else { return };
        let wait = event.line().and_then(|line| self.waiting.remove(&line));
        if !granted(body.outcome) {
            return;
        }
        let mode = Mode::of(body.mode);
        self.end_those_before(event, lock, body.seq, mode, None);
        let now = &mut self.locks[lock.index()];
        now.was_shared |= mode == Mode::Shared;
        if let Some(peer) = event.peer() {
            now.takers.add(peer);
        }
        if now.run.is_none_or(|(line, _)| line != event.line()) {
            now.run = Some((event.line(), event.id()));
        }
        // A grant that excluded this one and has come already: so has the end of this hold.
        let is_over = body.seq.zip(now.latest).is_some_and(|(seq, latest)| seq < latest);
        let place = self.all.len() as u32;
        let wait = wait.filter(|(other, _)| *other == lock).map(|(_, begin)| begin);
        let mut span = Span::new(lock, event.id(), wait, mode);
        if is_over {
            span.end_at(event.id());
        }
        self.all.push(span);
        self.lives.push(Life::new(event.line(), body.seq, mode));
        if mode == Mode::Exclusive {
            now.latest = now.latest.max(body.seq);
        }
        self.index(lock);
        self.locks[lock.index()].unindexed = Some(place);
        self.oldest_open(lock, |_| true);
        if !is_over {
            let now = &mut self.locks[lock.index()];
            now.open.push_back(place);
            while now.excluding.pop_if(|place| self.all[*place as usize].is_over()).is_some() {}
            if mode != Mode::Shared {
                now.excluding.push(place);
            }
        }
    }

    fn index(&mut self, lock: LockId) {
        let Some(place) = self.locks[lock.index()].unindexed.take() else { return };
        let life = self.lives[place as usize];
        self.own.push((lock, life.line.get()), place);
        self.by_seq.extend(life.seq().map(|seq| ((lock, seq), place)));
    }

    /// A grant proves that the holds before it that it excludes are over, whether or not their release was written.
    /// Which were before it, `seq` says; where there is none, the order of the file, if one writer wrote it.
    fn end_those_before(&mut self, event: Event<'_>, lock: LockId, seq: Option<u64>, mode: Mode, keep: Option<u32>) {
        let Walk { trace, all, lives, locks, .. } = self;
        let one_writer = trace.source(event.source()).header.one_writer;
        if seq.is_none() && !one_writer {
            return;
        }
        let mut goes_on = |place: &u32| {
            let (hold, life) = (&mut all[*place as usize], lives[*place as usize]);
            if hold.is_over() {
                return false;
            }
            let is_before = match life.seq().zip(seq) {
                Some((earlier, later)) => earlier < later,
                None => one_writer,
            };
            if is_before && !life.mode.goes_with(mode) && keep != Some(*place) {
                hold.end_at(event.id());
            }
            !hold.is_over()
        };
        let now = &mut locks[lock.index()];
        if mode == Mode::Exclusive {
            now.open.retain(&mut goes_on);
        }
        now.excluding.retain(|place| goes_on(place) && lives[*place as usize].mode != Mode::Shared);
    }

    /// Ends the hold that `seq` names. Without `seq`: the line's own youngest, else the oldest of another.
    fn release(&mut self, event: Event<'_>) {
        let Some(body) = event.typed::<LockRelease<'_>>() else { return };
        let Some(lock) = body.lock.and_then(|id| self.trace.lock_of(event, id)) else { return };
        let is_named = |place: &mut u32| body.seq.is_some() && self.lives[*place as usize].seq() == body.seq;
        let unindexed = self.locks[lock.index()].unindexed.take_if(is_named);
        self.index(lock);
        let named = unindexed.or(body.seq.and_then(|seq| self.by_seq.remove(&(lock, seq))));
        let named = named.filter(|place| !self.lives[*place as usize].released);
        let place = match (named, body.seq) {
            (Some(place), _) => Some(place),
            (None, None) => self.own_youngest(lock, event.line()).or_else(|| self.oldest_open(lock, |_| true)),
            (None, Some(seq)) => {
                // Its grant is not in the trace, but was one; or grants have no `seq` here.
                self.end_those_before(event, lock, Some(seq), Mode::Exclusive, None);
                let unnamed = self.own_youngest(lock, event.line()).filter(|place| self.is_unnamed(*place));
                unnamed.or_else(|| self.oldest_open(lock, |life| !life.has_seq))
            }
        };
        let Some(place) = place.map(|place| place as usize) else { return };
        let (hold, life) = (&mut self.all[place], &mut self.lives[place]);
        life.released = true;
        life.by_seq = named.is_some();
        // It went by another number than its release says.
        if let Some(seq) = life.seq().filter(|seq| Some(*seq) != body.seq) {
            self.by_seq.remove(&(lock, seq));
        }
        let now = &mut self.locks[lock.index()];
        now.passed_on |= life.line.get() != event.line();
        // Granted to the same line again, and to nobody else since: a lock that its holder may take several times.
        let taken_again = hold.release().is_some_and(|end| end > hold.acquire)
            && now.run.is_some_and(|(line, first)| line == life.line.get() && first <= hold.acquire);
        if !hold.is_over() || taken_again {
            hold.end_at(event.id());
        }
        if unindexed.is_none() {
            // Drops the released hold from its stack.
            self.own_youngest(lock, self.line(place));
        }
    }

    /// Changes the mode of the line's own youngest hold of the lock; the hold goes on. A failed upgrade changes nothing.
    fn change_mode(&mut self, event: Event<'_>) {
        let (id, outcome, mode, seq) = match event.body() {
            Body::LockUpgrade(body) => (body.lock, body.outcome, Mode::Exclusive, body.seq),
            Body::LockDowngrade(body) => (body.lock, None, Mode::of(body.mode.or(Some("shared"))), body.seq),
            _ => return,
        };
        if let Some(line) = event.line() {
            self.waiting.remove(&line);
        }
        let Some(lock) = id.and_then(|id| self.trace.lock_of(event, id)).filter(|_| granted(outcome)) else { return };
        self.index(lock);
        let Some(place) = self.own_youngest(lock, event.line()) else { return };
        if mode == Mode::Exclusive {
            self.end_those_before(event, lock, seq, mode, Some(place));
            let now = &mut self.locks[lock.index()];
            now.latest = now.latest.max(seq);
        }
        let life = &mut self.lives[place as usize];
        if let Some(seq) = seq {
            // From now on the hold goes by the number of its new grant; its release may still name the old one.
            self.by_seq.insert((lock, seq), place);
            (life.has_seq, life.seq) = (true, seq);
        }
        let excluded = life.mode != Mode::Shared;
        life.mode = mode;
        if !excluded && mode != Mode::Shared {
            self.locks[lock.index()].excluding.push(place);
        }
        let acquire = self.all[place as usize].acquire;
        self.changes.entry(acquire).or_default().push((event.id(), mode));
    }

    fn is_unnamed(&self, place: u32) -> bool {
        !self.lives[place as usize].has_seq
    }

    /// The youngest hold of `lock` that `line` took and nobody has released; perhaps one that a later grant has proved to
    /// be over, for the line of a release may come late.
    fn own_youngest(&mut self, lock: LockId, line: Option<LineId>) -> Option<u32> {
        self.own.top((lock, line), |place| !self.lives[place].released)
    }

    /// The oldest open hold of `lock`, if it is as wanted.
    fn oldest_open(&mut self, lock: LockId, wanted: impl Fn(&Life) -> bool) -> Option<u32> {
        let open = &mut self.locks[lock.index()].open;
        while open.pop_front_if(|place| self.all[*place as usize].is_over()).is_some() {}
        open.front().copied().filter(|place| wanted(&self.lives[*place as usize]))
    }
}
