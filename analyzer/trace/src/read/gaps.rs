//! Reports two gaps in what can be checked: events that the recorder lost, and event kinds that this version does not
//! know.
//!
//! A recorder marks a loss with a `lost` event, which becomes a problem here. An unknown kind only becomes a note.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_format::vocabulary::{Body, Kind};

use super::{Problem, ProblemKind};
use crate::model::{SourceId, Trace};

/// How many reasons or kinds are listed individually. The rest are only counted.
const MAX_SHOWN: usize = 20;

/// Summarizes the `lost` events by file and reason. A `lost` event with a count of 0 marks data that was kept but is
/// unreliable. `known` are the problems so far.
pub(super) fn lost(trace: &Trace, known: &[Problem]) -> Vec<Problem> {
    let is_damage = |problem: &&Problem| matches!(problem.kind, ProblemKind::Corrupt | ProblemKind::Truncated);
    let damaged: BTreeSet<SourceId> = known.iter().filter(is_damage).filter_map(|problem| problem.source).collect();
    let mut reasons: Vec<(Reason<'_>, Loss)> = Vec::new();
    let mut more = 0_u64;
    for event in trace.events_of(&[Kind::Lost]) {
        let Body::Lost(body) = event.body() else { continue };
        // The reader has made this event of a problem. After a conversion, only the event is left.
        if body.unread == Some(true) && damaged.contains(&event.source()) {
            continue;
        }
        let reason = (event.source(), body.why.unwrap_or("no reason recorded"), body.events == Some(0));
        let known = reasons.iter().position(|(other, _)| *other == reason);
        let place = match known {
            Some(place) => place,
            None if reasons.len() < MAX_SHOWN => {
                reasons.push((reason, Loss::default()));
                reasons.len() - 1
            }
            None => {
                more += 1;
                continue;
            }
        };
        let loss = &mut reasons[place].1;
        loss.times += 1;
        loss.events = loss.events.saturating_add(body.events.unwrap_or(0));
        loss.bytes = loss.bytes.saturating_add(body.bytes.unwrap_or(0));
    }
    let problem = |source, kind, detail| Problem { source, kind, offset: None, detail };
    let mut problems: Vec<_> = reasons
        .into_iter()
        .map(|((source, why, in_doubt), loss)| match in_doubt {
            true => problem(Some(source), ProblemKind::Unexpected, why.to_owned()),
            false => problem(Some(source), ProblemKind::Lost, format!("{}: {why}", loss.in_words())),
        })
        .collect();
    if more > 0 {
        problems.push(problem(None, ProblemKind::Lost, format!("{more} more `lost` events give other reasons")));
    }
    problems
}

/// The file, the reason, and whether the data is only unreliable rather than missing.
type Reason<'t> = (SourceId, &'t str, bool);

#[derive(Default)]
struct Loss {
    times: u64,
    events: u64,
    bytes: u64,
}

impl Loss {
    fn in_words(&self) -> String {
        let plural = |count: u64, thing: &str| format!("{count} {thing}{}", if count == 1 { "" } else { "s" });
        let mut text = match self.events {
            0 => "an unknown number of events is missing".to_owned(),
            1 => "1 event is missing".to_owned(),
            events => format!("{} are missing", plural(events, "event")),
        };
        if self.bytes > 0 {
            text.push_str(&format!(" ({})", plural(self.bytes, "byte")));
        }
        if self.times > 1 {
            text.push_str(&format!(", in {} places", self.times));
        }
        text
    }
}

/// Returns a note for each kind that is neither standard nor of the form of the user's own. It may be misspelled.
pub(super) fn unknown_kinds(trace: &Trace) -> Vec<String> {
    let mut kinds = BTreeMap::new();
    for event in trace.events().filter(|event| event.kind().is_none()) {
        kinds.entry(event.kind_name()).or_insert((event, 0_u64)).1 += 1;
    }
    kinds.retain(|_, (first, _)| !first.has_own_kind());
    let shown = kinds.iter().take(MAX_SHOWN).map(|(kind, (_, count))| {
        let (events, them) = if *count == 1 { ("event", "it is") } else { ("events", "they are") };
        format!("unknown event kind `{kind}` ({count} {events}); {them} shown but not checked")
    });
    let more = kinds.len().saturating_sub(MAX_SHOWN);
    shown.chain((more > 0).then(|| format!("{more} more kinds are unknown"))).collect()
}
