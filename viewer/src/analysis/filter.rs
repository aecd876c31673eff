//! The user's filter, and what it leaves of a run. A filter is a query as for `peerscope log --where`, without the peers
//! and topics that are switched off, and without the other terms if one is chosen.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};

use peerscope_report::report::log::{self, by_column};
use peerscope_report::words::filter::hints;
use peerscope_trace::model::{EventId, PeerId, TestId, Trace};

use crate::analysis::found::Found;
use crate::analysis::likeness::Likeness;
use crate::analysis::search::Search;
use crate::data::classes::Class;
use crate::data::run::Run;
use crate::data::scene::Matches;
use crate::data::words::names;
use peerscope_report::words::filter::Query;

/// A row of toggles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Facet {
    Peer,
    Topic,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Filter {
    pub(crate) query: Query,
    /// For each [`Facet`], the toggles that are off. Their names stay valid when the run is reloaded.
    pub(crate) hidden: [BTreeSet<String>; 2],
    pub(crate) term: Option<u64>,
    /// The lines that are left out of the log. The timeline keeps them.
    pub(crate) hidden_lines: BTreeSet<Likeness>,
}

impl Filter {
    pub(crate) fn is_empty(&self) -> bool {
        self.query.is_empty() && self.term.is_none() && self.hidden.iter().all(BTreeSet::is_empty)
    }

    /// Starts applying it on another thread. The log and the counts are limited to `test`.
    pub(crate) fn start(
        &self,
        run: Arc<Run>,
        test: Option<TestId>,
        wake: impl Fn() + Send + 'static,
    ) -> (Search, Receiver<Filtered>) {
        let (filter, (send, result)) = (self.clone(), channel());
        // Sending fails only if the result is no longer needed.
        let finish = move |run: &Run, found: &Found| drop(send.send(Filtered::new(run, &filter, test, &found.lock())));
        (Search::then(run, self.query.clone(), wake, finish), result)
    }
}

/// A peer or a topic.
#[derive(Default)]
pub(crate) struct Toggle {
    /// Escaped for display.
    pub(crate) name: String,
    pub(crate) peer: Option<PeerId>,
    /// Whether it has any printed lines, whatever the filter.
    pub(crate) has_lines: bool,
    /// How many of its events, and of its printed lines, match while it is on.
    pub(crate) events: usize,
    pub(crate) lines: usize,
}

/// The rows and columns of the log.
#[derive(Default)]
pub(crate) struct Log {
    pub(crate) events: Vec<EventId>,
    pub(crate) peers: Vec<PeerId>,
    /// How many more rows it has without [`Filter::hidden_lines`].
    pub(crate) hidden: usize,
}

/// What a filter leaves of a run.
pub(crate) struct Filtered {
    /// `None` if the filter is empty.
    pub(crate) matches: Option<Arc<Matches>>,
    /// The matches to mark on the timeline. Toggles alone mark nothing.
    pub(crate) found: Found,
    /// As in `peerscope log`, the simulator and the tester appear only if there is a query.
    pub(crate) all_lines: Log,
    /// What `--log` prints.
    pub(crate) printed_lines: Log,
    /// Whether those are listed unless the user chooses. The toggles do not change it.
    pub(crate) prefers_printed: bool,
    /// For each [`Facet`].
    pub(crate) toggles: [Vec<Toggle>; 2],
    /// All terms of the run, in ascending order.
    pub(crate) terms: Vec<u64>,
    /// Why nothing matches.
    pub(crate) hint: Option<String>,
}

/// A class of events under a filter.
struct Tally<'r> {
    class: &'r Class,
    /// The name of its toggle in each [`Facet`], and whether that is on.
    names: [String; 2],
    is_on: [bool; 2],
    is_in_log: bool,
    /// Whether any of its events matches the query, and how many of them do in the chosen term.
    is_matched: bool,
    hits: usize,
}

impl Filtered {
    /// `hits` are the events that match the query.
    fn new(run: &Run, filter: &Filter, test: Option<TestId>, hits: &[EventId]) -> Filtered {
        let (trace, classes, query) = (run.trace(), run.classes(), &filter.query);
        let mut tallies = Vec::from_iter(classes.all.iter().map(|class| {
            let names = [peer_name(trace, class.peer), names::name(&class.topic)];
            let is_on = [0, 1].map(|facet| !filter.hidden[facet].contains(&names[facet]));
            let is_in_test = test.zip(class.test).is_none_or(|(picked, own)| picked == own);
            let is_in_log = is_in_test && !(class.is_plumbing && query.is_empty());
            Tally { class, names, is_on, is_in_log, is_matched: false, hits: 0 }
        }));
        let is_in_term = |event| filter.term.is_none_or(|term| log::is_in_term(trace.event(event), term));
        for event in hits {
            let tally = &mut tallies[classes.of(*event)];
            tally.is_matched = true;
            tally.hits += usize::from(is_in_term(*event));
        }
        let select = |wanted: fn(&Tally<'_>) -> bool| {
            let is_kept = Vec::from_iter(tallies.iter().map(|it| it.hits > 0 && it.is_on == [true; 2] && wanted(it)));
            let events =
                Vec::from_iter(hits.iter().copied().filter(|event| is_kept[classes.of(*event)] && is_in_term(*event)));
            let kept = classes.all.iter().zip(&is_kept).filter(|(_, is_kept)| **is_kept);
            (events, BTreeSet::from_iter(kept.filter_map(|(class, _)| class.peer)))
        };
        let log = |(mut events, peers): (Vec<EventId>, _)| {
            let before = events.len();
            // Comparing decodes each event.
            if !filter.hidden_lines.is_empty() {
                events.retain(|event| !filter.hidden_lines.contains(&Likeness::of(trace.event(*event))));
            }
            Log { hidden: before - events.len(), events, peers: by_column(trace, peers) }
        };
        let has_printed = tallies.iter().any(|it| it.is_in_log && it.class.makes_log && it.is_matched);
        let matches = (!filter.is_empty()).then(|| select(|_| true)).map(|(events, peers)| Matches::new(events, peers));
        let hint = match &matches {
            Some(_) if hits.is_empty() => run.facts(|facts| hints(query, facts, query.has_text().then(|| run.texts()))),
            Some(_) if tallies.iter().all(|it| it.hits == 0) => Some("all matches are in other terms".into()),
            Some(all) if all.events.is_empty() => {
                Some("all matches have a peer or a topic that is switched off".into())
            }
            _ => None,
        };
        let found = match &matches {
            Some(all) if !query.is_empty() => Found::new(all.events.clone()),
            _ => Found::default(),
        };
        Filtered {
            matches: matches.map(Arc::new),
            found,
            all_lines: log(select(|it| it.is_in_log)),
            printed_lines: log(select(|it| it.is_in_log && it.class.is_line)),
            // As in the terminal, a user who names a topic or a kind wants those events.
            prefers_printed: has_printed && !query.names_events(),
            toggles: [Facet::Peer, Facet::Topic].map(|facet| toggles(trace, &tallies, facet)),
            terms: trace.terms().into_iter().collect(),
            hint,
        }
    }
}

fn toggles(trace: &Trace, tallies: &[Tally<'_>], facet: Facet) -> Vec<Toggle> {
    let mut by_name: BTreeMap<&str, Toggle> = BTreeMap::new();
    for Tally { class, names, is_on, hits, .. } in tallies.iter().filter(|it| it.is_in_log) {
        let name = &names[facet as usize];
        let peer = if facet == Facet::Peer { class.peer } else { None };
        let toggle = by_name.entry(name).or_insert_with(|| Toggle { name: name.clone(), peer, ..Toggle::default() });
        toggle.has_lines |= class.is_line;
        if is_on[1 - facet as usize] {
            toggle.events += hits;
            toggle.lines += if class.is_line { *hits } else { 0 };
        }
    }
    let mut all = Vec::from_iter(by_name.into_values());
    let place = |peer| (trace.peers().scope(peer).cluster, trace.peers().id(peer));
    match facet {
        Facet::Peer => all.sort_by_key(|toggle| (toggle.peer.is_none(), toggle.peer.map(place))),
        Facet::Topic => all.sort_by_key(|toggle| !toggle.has_lines),
    }
    all
}

/// Returns "peer 0", with its cluster if there are several.
pub(crate) fn peer_name(trace: &Trace, peer: Option<PeerId>) -> String {
    let Some(peer) = peer else { return "no peer".into() };
    match trace.peers().scope(peer).cluster {
        Some(cluster) if trace.clusters().len() > 1 => {
            format!("{} of {}", names::peer(trace, peer), names::name(&trace.clusters().name(cluster)))
        }
        _ => names::peer(trace, peer),
    }
}
