//! Joins the events of each remote procedure call into one record: the send, the receive, the reply, the return to the
//! caller and any use of the reply.
//!
//! Events are matched by the call's id. A trace can have very many calls, so they are stored as packed numbers and
//! decoded on access.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use peerscope_format::value::{Id, Term};
use peerscope_format::vocabulary::{Kind, ReplyUsed, RpcRecv, RpcReply, RpcReturn, RpcSend};
use peerscope_trace::model::packed::{Packed, Packer};
use peerscope_trace::model::{Dense, Event, EventId, EventLists, Grouped, OrNone, PeerId, RpcId, Trace};
use rustc_hash::FxHashSet;

use crate::facts::store::packed::{TextId, Texts, at, offset_from};

/// One remote procedure call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rpc<'a> {
    /// The id of the call.
    pub id: RpcId,
    /// The name of the method.
    pub method: Option<&'a str>,
    /// The calling peer.
    pub caller: Option<PeerId>,
    /// The called peer.
    pub callee: Option<PeerId>,
    /// `rpc.send`; `None` if it is not in the trace.
    pub send: Option<EventId>,
    /// `rpc.recv`; several if the network duplicated the request.
    pub recvs: &'a [EventId],
    /// `rpc.reply`; at most one for each handler.
    pub replies: &'a [EventId],
    /// `rpc.return`; `None` if the caller never had an outcome.
    pub return_: Option<EventId>,
    /// How it returned: `ok timeout error dropped`; `None` without an `rpc.return`.
    pub outcome: Option<&'a str>,
    /// `reply.used`.
    pub used: &'a [EventId],
    /// The term that the request carries.
    pub msg_term: Option<Term>,
    /// Whether the id was wrongly used for several sends. It is then unknown which reply belongs to which request.
    pub ambiguous: bool,
}

impl Rpc<'_> {
    /// The send or, if that is missing, the first later step that was recorded.
    pub fn first_step(&self) -> Option<EventId> {
        self.send.or_else(|| self.recvs.first().or(self.replies.first()).copied()).or(self.return_)
    }
}

/// All RPCs of a trace.
#[derive(Debug, Default)]
pub struct Rpcs<'t> {
    rows: Rows,
    /// Methods and outcomes.
    texts: Texts<'t>,
    /// The event lists of all RPCs, ordered by RPC and then by [`List`].
    listed: Vec<EventId>,
    /// By line of execution: the events at which it began to handle a request.
    recvs_by_line: OnceLock<EventLists>,
    /// The RPCs that were sent more than once under one id.
    ambiguous: Vec<RpcId>,
    nameless: BTreeMap<Option<PeerId>, usize>,
    /// Methods of which a call has timed out.
    timed_out: FxHashSet<Option<&'t str>>,
}

/// The RPCs as packed numbers, without their event lists.
#[derive(Debug, Default)]
struct Rows {
    /// A base event, at or before all events of the RPC; the [`offset_from`] it of the send and of the return; the
    /// start of the RPC's lists in `Rpcs::listed`.
    steps: Packed<4>,
    /// The lengths of the first two lists, the method and the outcome. The third list ends where the next RPC's lists
    /// begin.
    details: Packed<4>,
    /// The caller, the callee, the term of the request and [`Row::flags`].
    whose: Packed<4>,
}

const ALL: [usize; 4] = [0, 1, 2, 3];
/// A column of [`Rows::steps`].
const LISTS_BEGIN: usize = 3;

/// One RPC without its event lists. [`Rpc`] documents the fields.
#[derive(Clone, Copy, Debug, Default)]
struct Row {
    msg_term: u64,
    has_msg_term: bool,
    ambiguous: bool,
    method: OrNone<TextId>,
    outcome: OrNone<TextId>,
    caller: OrNone<PeerId>,
    callee: OrNone<PeerId>,
    /// The first event that names it.
    first: OrNone<EventId>,
    send: OrNone<EventId>,
    return_: OrNone<EventId>,
}

impl Row {
    fn flags(&self) -> u64 {
        u64::from(self.has_msg_term) | u64::from(self.ambiguous) << 1
    }

    fn msg_term(&self) -> Option<Term> {
        self.has_msg_term.then_some(Term(self.msg_term))
    }

    fn set_msg_term(&mut self, term: Option<Term>) {
        self.has_msg_term = term.is_some();
        self.msg_term = term.map_or(0, |term| term.0);
    }
}

impl Rows {
    /// Packs `rows`, whose `lists` hold their events.
    fn new(rows: &[Row], lists: &Grouped<EventId>) -> Rows {
        let (mut steps, mut details, mut whose) = (Packer::default(), Packer::default(), Packer::default());
        let mut first = EventId(0);
        for (rpc, row) in rows.iter().enumerate() {
            // An RPC without events reuses the previous base event, which keeps neighboring values close for packing.
            first = row.first.get().unwrap_or(first);
            let list = |list: List| lists.range(list.of(RpcId::from_index(rpc)));
            let begin = list(List::Recvs).start as u64;
            steps.push([
                first.0.into(),
                offset_from(first, row.send.get()),
                offset_from(first, row.return_.get()),
                begin,
            ]);
            let count = |which: List| list(which).len() as u64;
            details.push([count(List::Recvs), count(List::Replies), row.method.number(), row.outcome.number()]);
            whose.push([row.caller.number(), row.callee.number(), row.msg_term, row.flags()]);
        }
        Rows { steps: steps.finish(), details: details.finish(), whose: whose.finish() }
    }

    fn len(&self) -> usize {
        self.steps.len()
    }

    /// The start of the RPC's lists. For one past the last RPC, returns `all`, the end of all lists.
    fn begin(&self, rpc: usize, all: usize) -> usize {
        if rpc < self.len() { self.steps.get(rpc, LISTS_BEGIN) as usize } else { all }
    }
}

/// The lists of an RPC.
#[derive(Clone, Copy, PartialEq, Eq)]
enum List {
    Recvs,
    Replies,
    Used,
}

const LISTS: usize = List::Used as usize + 1;

impl List {
    fn of(self, rpc: RpcId) -> usize {
        rpc.index() * LISTS + self as usize
    }
}

impl<'t> Rpcs<'t> {
    /// Finds all RPCs of `trace`.
    pub fn new(trace: &'t Trace) -> Self {
        let mut rows = vec![Row::default(); trace.tables().rpcs.len()];
        let mut texts = Texts::default();
        let listed = trace.count_of(&[Kind::RpcRecv, Kind::RpcReply, Kind::ReplyUsed]);
        let mut found: Vec<(RpcId, List, EventId)> = Vec::with_capacity(listed);
        let mut nameless = BTreeMap::new();
        let kinds = [Kind::RpcSend, Kind::RpcRecv, Kind::RpcReply, Kind::RpcReturn, Kind::ReplyUsed];
        for event in trace.events_of(&kinds) {
            if !note(trace, event, &mut rows, &mut texts, &mut found) {
                *nameless.entry(event.peer()).or_default() += 1;
            }
        }
        let ambiguous = rows.iter().enumerate().filter(|(_, row)| row.ambiguous);
        let ambiguous = ambiguous.map(|(index, _)| RpcId::from_index(index)).collect();
        let lists = Grouped::new(rows.len() * LISTS, || found.iter().map(|(rpc, list, event)| (list.of(*rpc), *event)));
        drop(found);
        let timed_out = rows.iter().filter(|row| texts.get(row.outcome) == Some("timeout"));
        let timed_out = timed_out.map(|row| texts.get(row.method)).collect();
        let rows = Rows::new(&rows, &lists);
        Rpcs {
            rows,
            texts,
            listed: lists.into_values(),
            recvs_by_line: OnceLock::new(),
            ambiguous,
            nameless,
            timed_out,
        }
    }

    /// How many RPCs there are.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// All RPCs, in the order of their ids.
    pub fn all(&self) -> impl ExactSizeIterator<Item = Rpc<'_>> {
        let Rows { steps, details, whose } = &self.rows;
        let mut ends = steps.scan([LISTS_BEGIN]).skip(1);
        let rows = steps.scan(ALL).zip(details.scan(ALL)).zip(whose.scan(ALL)).enumerate();
        rows.map(move |(index, ((steps, details), whose))| {
            let end = ends.next().map_or(self.listed.len(), |[end]| end as usize);
            self.assemble(RpcId::from_index(index), [steps, details, whose], end)
        })
    }

    /// Each RPC's [first step](Rpc::first_step), which usually needs only its send to be decoded.
    pub fn first_steps(&self) -> impl Iterator<Item = (EventId, RpcId)> {
        self.rows.steps.scan([0, 1]).enumerate().filter_map(|(index, [first, send])| {
            let id = RpcId::from_index(index);
            Some((at(EventId(first as u32), send).or_else(|| self.get(id).first_step())?, id))
        })
    }

    /// The RPCs with an `rpc.recv`, `rpc.reply` or `reply.used`. Lost requests are not decoded.
    pub(crate) fn delivered(&self) -> impl Iterator<Item = Rpc<'_>> {
        let begins = self.rows.steps.scan([LISTS_BEGIN]).map(|[begin]| begin as usize);
        let ends = begins.clone().skip(1).chain([self.listed.len()]);
        let delivered = begins.zip(ends).enumerate().filter(|(_, (begin, end))| begin < end);
        delivered.map(|(index, _)| self.get(RpcId::from_index(index)))
    }

    /// The RPCs that were sent more than once under one id, in the order of their ids.
    pub fn ambiguous(&self) -> impl Iterator<Item = Rpc<'_>> {
        self.ambiguous.iter().map(|rpc| self.get(*rpc))
    }

    /// [`Rpc::ambiguous`], without decoding the other fields.
    pub(crate) fn is_ambiguous(&self, id: RpcId) -> bool {
        self.ambiguous.binary_search(&id).is_ok()
    }

    /// By peer: the number of request and reply events that have no RPC id, and so cannot be matched.
    pub fn nameless(&self) -> &BTreeMap<Option<PeerId>, usize> {
        &self.nameless
    }

    /// Whether a call of this method has timed out.
    pub fn has_timed_out(&self, method: Option<&str>) -> bool {
        self.timed_out.contains(&method)
    }

    /// Whether the task of `recv` may still be handling that request right after `now`, because it has not received
    /// another. This does not check whether it has replied.
    pub(crate) fn is_handled_at(&self, trace: &Trace, recv: EventId, now: EventId) -> bool {
        let Some(line) = trace.event(recv).line() else { return true };
        let recvs = || {
            let named = trace
                .events_of(&[Kind::RpcRecv])
                .filter(|recv| recv.typed::<RpcRecv<'_>>().is_some_and(|body| body.rpc.is_some()));
            named.filter_map(|recv| Some((recv.line()?.index(), recv.id())))
        };
        let by_line = self.recvs_by_line.get_or_init(|| EventLists::new(trace.line_count(), recvs));
        by_line.of(line.index()).after(recv).first().is_none_or(|next| next > now)
    }

    /// The RPC with this id.
    ///
    /// # Panics
    /// If `id` belongs to another trace.
    pub fn get(&self, id: RpcId) -> Rpc<'_> {
        let Rows { steps, details, whose } = &self.rows;
        let end = self.rows.begin(id.index() + 1, self.listed.len());
        self.assemble(id, [steps, details, whose].map(|rows| rows.row(id.index())), end)
    }

    /// The RPC with these [`Rows`], whose lists end at `end`.
    #[inline(always)]
    fn assemble(&self, id: RpcId, rows: [[u64; 4]; 3], end: usize) -> Rpc<'_> {
        let [[first, send, return_, begin], [recvs, replies, method, outcome], [caller, callee, msg_term, flags]] =
            rows;
        let first = EventId(first as u32);
        let lists = &self.listed[begin as usize..end];
        let (recvs, rest) = lists.split_at(recvs as usize);
        let (replies, used) = rest.split_at(replies as usize);
        Rpc {
            id,
            method: self.texts.get(OrNone::of_number(method)),
            caller: OrNone::of_number(caller).get(),
            callee: OrNone::of_number(callee).get(),
            send: at(first, send),
            recvs,
            replies,
            return_: at(first, return_),
            outcome: self.texts.get(OrNone::of_number(outcome)),
            used,
            msg_term: (flags & 1 == 1).then_some(Term(msg_term)),
            ambiguous: flags & 2 == 2,
        }
    }
}

/// The fields of an RPC that one event records.
struct RpcFields<'t> {
    rpc: Option<Id<'t>>,
    method: Option<&'t str>,
    caller: Option<Id<'t>>,
    callee: Option<Id<'t>>,
    msg_term: Option<Term>,
    outcome: Option<&'t str>,
}

impl<'t> RpcFields<'t> {
    fn of(event: Event<'t>, kind: Kind) -> Option<RpcFields<'t>> {
        let details = |rpc, method, [caller, callee]: [Option<Id<'t>>; 2], msg_term| {
            Some(RpcFields { rpc, method, caller, callee, msg_term, outcome: None })
        };
        match kind {
            Kind::RpcSend => {
                let RpcSend { rpc, method, from, to, msg_term, .. } = event.typed()?;
                details(rpc, method, [from, to], msg_term)
            }
            Kind::RpcRecv => {
                let RpcRecv { rpc, method, from, to, msg_term, .. } = event.typed()?;
                details(rpc, method, [from, to], msg_term)
            }
            Kind::RpcReply => {
                let RpcReply { rpc, method, from, to, .. } = event.typed()?;
                details(rpc, method, [to, from], None)
            }
            Kind::RpcReturn => {
                let RpcReturn { rpc, method, from, to, outcome, .. } = event.typed()?;
                Some(RpcFields { outcome, ..details(rpc, method, [to, from], None)? })
            }
            Kind::ReplyUsed => details(event.typed::<ReplyUsed<'t>>()?.rpc, None, [None; 2], None),
            _ => None,
        }
    }
}

/// Adds the fields of `event` to its RPC. The send takes precedence, and other events fill in what it lacks. Returns
/// `false` for a request or reply without an RPC id.
fn note<'t>(
    trace: &'t Trace,
    event: Event<'t>,
    rows: &mut [Row],
    texts: &mut Texts<'t>,
    found: &mut Vec<(RpcId, List, EventId)>,
) -> bool {
    let Some((kind, details)) = event.kind().and_then(|kind| Some((kind, RpcFields::of(event, kind)?))) else {
        return true;
    };
    let is_named = details.rpc.is_some() || kind == Kind::ReplyUsed;
    let Some(rpc) = details.rpc.and_then(|id| trace.tables().rpcs.get((), id)) else { return is_named };
    let row = &mut rows[rpc.index()];
    row.first.fill(Some(event.id()));
    // The peer that recorded the event is the caller or the callee, even if the event's fields name another.
    let (mut is_caller, mut is_callee) = (false, false);
    match kind {
        Kind::RpcSend => {
            row.ambiguous = row.send.get().is_some();
            row.send.fill(Some(event.id()));
            row.set_msg_term(details.msg_term.or(row.msg_term()));
            is_caller = true;
        }
        Kind::RpcRecv => {
            found.push((rpc, List::Recvs, event.id()));
            row.set_msg_term(row.msg_term().or(details.msg_term));
            is_callee = true;
        }
        Kind::RpcReply => {
            found.push((rpc, List::Replies, event.id()));
            is_callee = true;
        }
        Kind::RpcReturn if row.return_.get().is_none() => {
            row.return_.fill(Some(event.id()));
            row.outcome.fill(Some(texts.intern(details.outcome.unwrap_or("ok"))));
            is_caller = true;
        }
        Kind::ReplyUsed => found.push((rpc, List::Used, event.id())),
        _ => {}
    }
    if row.method.get().is_none() {
        row.method.fill(details.method.map(|method| texts.intern(method)));
    }
    let peer = |is_own: bool, named: Option<Id<'_>>| {
        event.peer().filter(|_| is_own).or_else(|| named.and_then(|id| trace.peer_of(event, id)))
    };
    if row.caller.get().is_none() {
        row.caller.fill(peer(is_caller, details.caller));
    }
    if row.callee.get().is_none() {
        row.callee.fill(peer(is_callee, details.callee));
    }
    true
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const WORDS: [&str; 3] = ["ok", "AppendEntries", "RequestVote"];

    /// The offsets of the send and return, the peers, the method and outcome, the term, and the length of each list.
    type RpcFields = ([Option<u16>; 2], [Option<u32>; 2], [Option<u8>; 2], Option<u64>, [usize; LISTS]);

    fn details() -> impl Strategy<Value = RpcFields> {
        let lists = prop::array::uniform(0..3_usize);
        (any::<[Option<u16>; 2]>(), any::<[Option<u32>; 2]>(), any::<[Option<u8>; 2]>(), any::<Option<u64>>(), lists)
    }

    proptest! {
        #![proptest_config(crate::test_support::seeded())]

        #[test]
        fn rpcs_round_trip(all in prop::collection::vec(details(), 0..200)) {
            let mut texts = Texts::default();
            let words = WORDS.map(|word| texts.intern(word));
            let word = |word: Option<u8>| word.map(|word| usize::from(word) % WORDS.len());
            let id = |peer: Option<u32>| peer.filter(|peer| *peer != u32::MAX).map(PeerId);
            let event = |rpc: usize, offset_from: Option<u16>| offset_from.map(|offset_from| EventId(rpc as u32 * 3 + u32::from(offset_from)));
            let rows: Vec<Row> = all.iter().enumerate().map(|(rpc, ([send, back], [caller, callee], [method, outcome], term, _))| {
                let (send, back) = (event(rpc, *send), event(rpc, *back));
                let mut row = Row {
                    ambiguous: rpc % 5 == 0,
                    method: word(*method).map(|word| words[word]).into(),
                    outcome: word(*outcome).map(|word| words[word]).into(),
                    caller: id(*caller).into(),
                    callee: id(*callee).into(),
                    first: send.into_iter().chain(back).min().into(),
                    send: send.into(),
                    return_: back.into(),
                    ..Row::default()
                };
                row.set_msg_term(term.map(Term));
                row
            }).collect();
            let lists = Grouped::new(rows.len() * LISTS, || {
                all.iter().flat_map(|details| details.4).enumerate().flat_map(|(list, count)| {
                    (0..count).map(move |event| (list, EventId((list * 10 + event) as u32)))
                })
            });
            let packed = Rows::new(&rows, &lists);
            let plain = lists.clone();
            let rpcs = Rpcs { rows: packed, texts, listed: lists.into_values(), ..Rpcs::default() };
            prop_assert_eq!(rpcs.len(), all.len());
            for (index, ([send, back], [caller, callee], [method, outcome], term, _)) in all.iter().enumerate() {
                let rpc = RpcId::from_index(index);
                prop_assert_eq!(rpcs.get(rpc), Rpc {
                    id: rpc,
                    method: word(*method).map(|word| WORDS[word]),
                    caller: id(*caller),
                    callee: id(*callee),
                    send: event(index, *send),
                    recvs: plain.of(List::Recvs.of(rpc)),
                    replies: plain.of(List::Replies.of(rpc)),
                    return_: event(index, *back),
                    outcome: word(*outcome).map(|word| WORDS[word]),
                    used: plain.of(List::Used.of(rpc)),
                    msg_term: term.map(Term),
                    ambiguous: index % 5 == 0,
                });
            }
        }
    }
}
