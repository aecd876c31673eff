//! Guards the check for stale RPC replies against false positives.
//!
//! If a program calls `reply_used!` without an RPC id, the recorder assumes the reply that returned last on that
//! thread. On a thread pool, that can be another future's reply. This module recognizes such doubtful uses, and reports
//! a coverage gap for them in place of a finding.

use std::cell::OnceCell;

use peerscope_format::value::{Term, ValueRef};
use peerscope_format::vocabulary::{Kind, RpcReturn};
use peerscope_trace::model::{EventId, PeerId, TaskId};
use rustc_hash::FxHashMap;

use crate::detect::gaps;
use crate::facts::raft::exchanges::reply_content;
use crate::facts::{Facts, Rpc};
use crate::finding::Gap;
use crate::kinds::GapKind;

/// By caller and term of the request: the first return of a usable reply that no `reply.used` names.
type Unused = FxHashMap<(Option<PeerId>, Option<Term>), EventId>;

/// Collects the inferred uses that may name the wrong reply.
pub(crate) struct InferredUses<'f, 't> {
    facts: &'f Facts<'t>,
    unused: OnceCell<Unused>,
    /// How many calls returned in each task.
    returns: OnceCell<FxHashMap<Option<TaskId>, usize>>,
    doubtful: Vec<PeerId>,
}

impl<'f, 't> InferredUses<'f, 't> {
    pub(crate) fn new(facts: &'f Facts<'t>) -> Self {
        InferredUses { facts, returns: OnceCell::new(), unused: OnceCell::new(), doubtful: Vec::new() }
    }

    /// Whether `used` may mean another reply than that of `rpc`.
    pub(crate) fn is_doubtful(&mut self, rpc: &Rpc<'_>, used: EventId, is_stale: bool) -> bool {
        let trace = self.facts.trace();
        let (Some(back), used) = (rpc.return_.map(|back| trace.event(back)), trace.event(used)) else { return false };
        let is_foreign =
            (back.peer(), back.incarnation(), back.task()) != (used.peer(), used.incarnation(), used.task());
        let is_inferred = || used.record().fields().any(|field| matches!(field, ("inferred", _, ValueRef::Bool(true))));
        // A tracked future is a task of its own, and so is a thread that exists for one call.
        let is_shared = || {
            let counts = self.returns.get_or_init(|| {
                let mut counts = FxHashMap::default();
                trace.events_of(&[Kind::RpcReturn]).for_each(|event| *counts.entry(event.task()).or_default() += 1);
                counts
            });
            counts.get(&used.task()) > Some(&1)
                && !used.task().is_some_and(|task| self.facts.coverage().is_polled(task))
        };
        let has_rival = || {
            let unused = self.unused.get_or_init(|| unused(self.facts));
            rpc.outcome != Some("ok") || unused.get(&(used.peer(), used.term())).is_some_and(|rival| *rival < used.id())
        };
        let is_doubtful = (is_foreign || is_stale) && is_inferred() && (is_foreign || is_shared() && has_rival());
        self.doubtful.extend(used.peer().filter(|_| is_doubtful));
        is_doubtful
    }

    pub(crate) fn gap(self) -> Option<Gap> {
        let gap = gaps::of_peers(self.facts, self.doubtful, |one| {
            format!(
                "{} `reply_used!` without an RPC id on a thread that gets other replies too",
                if one { "calls" } else { "call" }
            )
        })?;
        Some(gap.about(GapKind::MissingMacro).advise("write reply_used!(peer, rpc, ...)"))
    }
}

fn unused(facts: &Facts<'_>) -> Unused {
    let (trace, mut unused) = (facts.trace(), Unused::default());
    for rpc in facts.rpcs().all().filter(|rpc| rpc.used.is_empty() && rpc.outcome == Some("ok")) {
        let Some((send, back)) = rpc.send.zip(rpc.return_) else { continue };
        let returned = trace.event(back).typed::<RpcReturn<'_>>().and_then(|body| body.granted);
        let granted = returned.or_else(|| reply_content(trace.event(*rpc.replies.first()?))?.0);
        // Programs ignore refused votes, and votes that arrive after the election is won.
        let is_ignored =
            granted == Some(false) || granted.is_some() && facts.roles().leading_at(trace.event(back)).is_some();
        if !is_ignored {
            let first = unused.entry((rpc.caller, trace.event(send).term())).or_insert(back);
            *first = back.min(*first);
        }
    }
    unused
}
