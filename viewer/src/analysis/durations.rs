//! Lists the calls, lock holds or lock waits of a run with their durations, sorted by one column.
//!
//! Listing and sorting read the whole run, so they are done once for each choice of the user, and not in a frame.

mod cells;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use peerscope_detect::facts::{Facts, WaitOn};
use peerscope_report::words::answers::{Answers, Delivery, Ends, Fate};
use peerscope_trace::model::{Dense, Event, EventId, LockId, PeerId, RpcId};
use peerscope_trace::value::Id;
use peerscope_trace::vocabulary::Kind;

pub(crate) use self::cells::Column;
use crate::analysis::statistics::{Clock, Wish};

/// The number of rows by which the widths of the columns are chosen.
const SAMPLE: usize = 200;

/// The operations that a table lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Listing {
    /// RPCs and spans.
    Calls,
    /// The RPCs that got no reply, also if they are canceled or unfinished, and the one-way messages that are known to be lost.
    FailedCalls,
    Holds,
    Waits,
}

/// The order of a table's rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Order {
    pub(crate) column: Column,
    pub(crate) is_descending: bool,
}

impl Listing {
    /// The order of the rows until the user chooses one. A failed call lasts as long as its timeout, which says little.
    pub(crate) fn first_order(self) -> Order {
        match self {
            Listing::FailedCalls => Order { column: Column::Start, is_descending: false },
            Listing::Calls | Listing::Holds | Listing::Waits => Order::default(),
        }
    }
}

impl Default for Order {
    /// The longest first.
    fn default() -> Order {
        Order { column: Column::Duration, is_descending: true }
    }
}

impl Order {
    /// The order after a click on the heading of `column`.
    pub(crate) fn after_click(self, column: Column) -> Order {
        let is_descending = if column == self.column { !self.is_descending } else { column == Column::Duration };
        Order { column, is_descending }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    Rpc(RpcId),
    LostMessage(Ends),
    /// One stay of a task in a span, from `span.enter` to `span.exit`.
    Span,
    Hold(LockId),
    Wait(LockId),
}

/// What the trace shows of an operation's end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    At(EventId),
    /// It is known to last up to this event, and not known to end.
    After(EventId),
    /// It lasted until its process ended. This event, of any process, is the nearest to that time.
    WithProcess(EventId),
    /// It is not known to end, nor to continue. The reply to a call may just not be recorded.
    Missing,
    /// It has ended, but the trace does not show when it began or ended.
    Untimed,
}

impl End {
    /// The event that marks how long the operation is known to last.
    pub(crate) fn event(self) -> Option<EventId> {
        match self {
            End::At(event) | End::After(event) | End::WithProcess(event) => Some(event),
            End::Missing | End::Untimed => None,
        }
    }

    pub(crate) fn is_unfinished(self) -> bool {
        matches!(self, End::After(_) | End::WithProcess(_) | End::Missing)
    }
}

/// A row of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Operation {
    pub(crate) subject: Subject,
    pub(crate) begin: EventId,
    pub(crate) end: End,
    /// How long it is known to last.
    ns: Option<u64>,
    /// Why a call got no reply, or a message was lost.
    pub(crate) failure: Option<Arc<str>>,
}

/// The rows of a table, in order.
pub(crate) struct Durations {
    pub(crate) rows: Vec<Operation>,
    pub(crate) unfinished: usize,
    pub(crate) lost_messages: usize,
    /// For each of [`Column::ALL`], the characters of its longest text in a sample of the rows. The order does not
    /// change them.
    letters: [usize; Column::ALL.len()],
}

impl Durations {
    /// Lists the operations that `wish` selects.
    pub(crate) fn new(facts: &Facts<'_>, listing: Listing, wish: &Wish, order: Order) -> Durations {
        let mut list = List { facts, wish, rows: Vec::new(), failures: HashSet::new() };
        match listing {
            Listing::Calls => {
                list.add_rpcs(|_| true);
                list.add_spans();
            }
            Listing::FailedCalls => {
                // Without recorded returns, every call would seem to be unfinished.
                let shows_returns = facts.coverage().writes(Kind::RpcReturn);
                list.add_rpcs(|fate| match fate {
                    Fate::Answered | Fate::Unknown => false,
                    Fate::Pending => shows_returns,
                    _ => true,
                });
                list.add_lost_messages();
            }
            Listing::Holds => list.add_holds(),
            Listing::Waits => list.add_waits(),
        }
        let mut rows = list.rows;
        rows.sort_unstable_by_key(|row| (Reverse(row.ns), row.begin));
        // The row that began last has the time with the most digits.
        let sample = rows.iter().take(SAMPLE).chain(rows.iter().max_by_key(|row| row.begin));
        let wordiest = rows.iter().max_by_key(|row| row.failure.as_deref().map(str::len));
        let sample = Vec::from_iter(sample.chain(wordiest));
        let letters = Column::ALL.map(|column| {
            let texts = sample.iter().map(|row| column.text(facts, row, wish.clock));
            texts.map(|text| text.chars().count()).max().unwrap_or(0)
        });
        sort(&mut rows, facts, order, wish.clock);
        let unfinished = rows.iter().filter(|row| row.end.is_unfinished()).count();
        let lost_messages = rows.iter().filter(|row| matches!(row.subject, Subject::LostMessage(_))).count();
        Durations { rows, unfinished, lost_messages, letters }
    }

    /// About how many characters the texts of a column need.
    pub(crate) fn letters(&self, column: Column) -> usize {
        self.letters[column as usize]
    }
}

/// The rows that have been found so far.
struct List<'f, 't> {
    facts: &'f Facts<'t>,
    wish: &'f Wish,
    rows: Vec<Operation>,
    /// Many calls fail for the same reason, whose text they share.
    failures: HashSet<Arc<str>>,
}

impl List<'_, '_> {
    fn add_rpcs(&mut self, is_wanted: impl Fn(Fate) -> bool) {
        let answers = Answers::new(self.facts, self.wish.clock == Clock::Simulated);
        for rpc in self.facts.rpcs().all() {
            let Some(begin) = rpc.first_step() else { continue };
            let end = match rpc.return_ {
                None => End::Missing,
                // If two requests share an id, the return may belong to either.
                Some(_) if rpc.send.is_none() || rpc.ambiguous => End::Untimed,
                Some(end) => End::At(end),
            };
            let fate = answers.fate(&rpc);
            let is_listed = is_wanted(fate) && self.add(Subject::Rpc(rpc.id), begin, end);
            if is_listed && !matches!(fate, Fate::Answered | Fate::Canceled | Fate::Pending | Fate::Unknown) {
                self.explain_last(&answers.delivery(rpc.id));
            }
        }
    }

    fn add_lost_messages(&mut self) {
        let answers = Answers::new(self.facts, self.wish.clock == Clock::Simulated);
        for (first, ends, delivery) in answers.lost_messages() {
            if self.add(Subject::LostMessage(ends), first, End::Untimed) {
                self.explain_last(&delivery);
            }
        }
    }

    /// Gives the last row its failure.
    fn explain_last(&mut self, delivery: &Delivery) {
        let Some(row) = self.rows.last_mut() else { return };
        let text: Arc<str> = delivery.describe(self.facts.trace()).into();
        row.failure = Some(self.failures.get(&text).cloned().unwrap_or(text));
        self.failures.extend(row.failure.clone());
    }

    fn add_spans(&mut self) {
        // A task may enter a span that it is already in, so each has a stack.
        let mut entered: HashMap<_, Vec<EventId>> = HashMap::new();
        for event in self.facts.trace().events_of(&[Kind::SpanEnter, Kind::SpanExit]) {
            let key = (event.source(), event.line(), event.field::<Id<'_>>("span"));
            let mut stack = entered.remove(&key).unwrap_or_default();
            if event.kind() == Some(Kind::SpanEnter) {
                stack.push(event.id());
            } else if let Some(begin) = stack.pop() {
                self.add(Subject::Span, begin, End::At(event.id()));
            } else {
                self.add(Subject::Span, event.id(), End::Untimed);
            }
            if !stack.is_empty() {
                entered.insert(key, stack);
            }
        }
        for begin in entered.into_values().flatten() {
            self.add(Subject::Span, begin, End::Missing);
        }
    }

    fn add_holds(&mut self) {
        for hold in self.facts.holds().all() {
            let end = match self.end_of(hold.acquire, hold.release, hold.lost) {
                // A later acquire proves only that the lock was released at some time before it.
                End::At(end) if self.facts.trace().event(end).kind() != Some(Kind::LockRelease) => End::Untimed,
                end => end,
            };
            self.add(Subject::Hold(hold.lock), hold.acquire, end);
        }
    }

    fn add_waits(&mut self) {
        for wait in self.facts.waits().all() {
            if let WaitOn::Lock(lock) = wait.on {
                self.add(Subject::Wait(lock), wait.begin, self.end_of(wait.begin, wait.end, wait.lost));
            }
        }
    }

    /// The end of a hold or a wait, which is not known to continue once it is `lost`.
    fn end_of(&self, begin: EventId, end: Option<EventId>, lost: Option<EventId>) -> End {
        let trace = self.facts.trace();
        if let Some(ending) = trace.endings().cutting(trace, begin, lost.or(end)) {
            return End::WithProcess(ending.nearest);
        }
        match (end, lost) {
            (_, Some(lost)) => End::After(lost),
            (Some(end), None) => End::At(end),
            (None, None) => End::After(EventId::from_index(trace.len() - 1)),
        }
    }

    /// Adds a row, and returns `false` if the user has filtered it out.
    fn add(&mut self, subject: Subject, begin: EventId, end: End) -> bool {
        let Wish { events, peer, term, .. } = self.wish;
        let first = self.facts.trace().event(begin);
        let is_in_range = events.as_ref().is_none_or(|events| events.contains(&begin.0));
        let is_of_peer = peer.is_none_or(|peer| peer_of(self.facts, subject, first) == Some(peer));
        let is_in_term = term.is_none_or(|term| first.term().is_some_and(|own| own.0 == term));
        if !(is_in_range && is_of_peer && is_in_term) {
            return false;
        }
        self.rows.push(Operation { subject, begin, end, ns: self.length(begin, end), failure: None });
        true
    }

    fn length(&self, begin: EventId, end: End) -> Option<u64> {
        let trace = self.facts.trace();
        let first = trace.event(begin);
        let last = match end {
            End::WithProcess(_) => {
                let ending = trace.endings().of(first.source())?;
                if self.wish.clock == Clock::Real {
                    // An idle process may have been seen alive long after its last event.
                    return Some(ending.ns.saturating_sub(first.ts()));
                }
                trace.event(ending.last)
            }
            _ => trace.event(end.event()?),
        };
        match self.wish.clock {
            Clock::Real => Some(last.ts().saturating_sub(first.ts())),
            Clock::Simulated => Some(last.sim()?.saturating_sub(first.sim()?)),
        }
    }
}

/// Sorts `rows`, which have the longest first and keep that order where their texts are equal. Sorted by duration, those
/// without one are last in both directions.
fn sort(rows: &mut [Operation], facts: &Facts<'_>, order: Order, clock: Clock) {
    match (order.column, order.is_descending) {
        (Column::Duration, true) => {}
        (Column::Duration, false) => rows.sort_unstable_by_key(|row| (row.ns.is_none(), row.ns, row.begin)),
        (Column::Start, true) => rows.sort_unstable_by_key(|row| Reverse(row.begin)),
        (Column::Start, false) => rows.sort_unstable_by_key(|row| row.begin),
        (column, is_descending) => sort_by_text(rows, is_descending, |row| column.text(facts, row, clock)),
    }
}

/// A stable sort that keeps each distinct text in memory once, because millions of rows share a few of them.
fn sort_by_text(rows: &mut [Operation], is_descending: bool, text: impl Fn(&Operation) -> String) {
    let mut groups: HashMap<String, Vec<Operation>> = HashMap::new();
    for row in rows.iter() {
        groups.entry(text(row)).or_default().push(row.clone());
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_unstable_by(|(one, _), (other, _)| natural(one).cmp(&natural(other)));
    if is_descending {
        groups.reverse();
    }
    for (place, row) in rows.iter_mut().zip(groups.into_iter().flat_map(|(_, group)| group)) {
        *place = row;
    }
}

/// The peer of the row that begins at `first`. A handler's hold or wait may record none, and has that of its lock.
fn peer_of(facts: &Facts<'_>, subject: Subject, first: Event<'_>) -> Option<PeerId> {
    match subject {
        Subject::Hold(lock) | Subject::Wait(lock) => first.peer().or(facts.holds().owner(lock)),
        _ => first.peer(),
    }
}

/// A key that puts `peer 2` before `peer 10`.
fn natural(text: &str) -> (&str, usize, &str) {
    (text.trim_end_matches(|letter: char| letter.is_ascii_digit()), text.len(), text)
}
