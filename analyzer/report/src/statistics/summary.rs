//! The output of `peerscope stats`, as text or JSON.
//!
//! It has event counts, and exact percentiles of RPC and message latency per method, and of wait and hold times per
//! lock.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::num::NonZeroUsize;

use peerscope_detect::facts::Facts;
use peerscope_format::value::Id;
use peerscope_trace::model::EventId;
use rustc_hash::FxHashMap;
use serde::Serialize;

use super::leaderless::{self, Leaderless};
use super::{Clock, Counter, MOST_HOLDERS, Wish};
use crate::messages::messages;
use crate::report::duration;
use crate::words::filter::Query;
use crate::words::names;

/// The text form lists this many rows per section.
const MAX_ROWS: usize = 12;

/// The numbers of events and the durations in one run.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "stats"))]
pub struct Summary {
    version: u32,
    events: usize,
    kinds: BTreeMap<String, usize>,
    /// The latencies of each method, with the largest total first.
    rpcs: Vec<Distribution>,
    messages: Vec<Distribution>,
    /// The messages that `messages` leaves out, because their latency and outcome are guesses.
    #[serde(skip_serializing_if = "Option::is_none")]
    guessed_messages: Option<NonZeroUsize>,
    lock_waits: Vec<Distribution>,
    lock_holds: Vec<Distribution>,
    /// Empty under a filter, which may hide a leader.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    without_leader: Vec<Leaderless>,
}

/// Some durations. Its percentiles are by nearest rank.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Distribution {
    /// The method, or what reports call the lock or channel.
    name: Option<String>,
    count: usize,
    /// How many have no duration.
    unfinished: usize,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    outcomes: BTreeMap<String, usize>,
    total_ns: u64,
    p50_ns: Option<u64>,
    p90_ns: Option<u64>,
    p99_ns: Option<u64>,
    max_ns: Option<u64>,
    /// The event that began the longest.
    max_event: Option<u32>,
    /// The tasks that held the lock during the longest wait, the longest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    max_holders: Vec<Holder>,
    /// The part of that wait in which the lock was free, if it is the longest.
    #[serde(skip_serializing_if = "Option::is_none")]
    max_free_ns: Option<u64>,
    /// The same holders in words.
    #[serde(skip)]
    held_by: String,
}

#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Holder {
    name: String,
    /// The event that began its longest hold.
    event: u32,
    /// Its part of the wait.
    held_ns: u64,
}

/// A recorded name and a label.
type Name<'a> = (Option<Id<'a>>, Option<&'a str>);
/// A name, an outcome, the first event and the duration.
type Sample<'a> = (Name<'a>, Option<&'a str>, u32, Option<u64>);

/// One distribution per name, the largest total first.
fn distributions<'a>(samples: impl Iterator<Item = Sample<'a>>) -> Vec<Distribution> {
    #[derive(Default)]
    struct Group<'a> {
        count: usize,
        outcomes: BTreeMap<&'a str, usize>,
        durations: Vec<(u64, u32)>,
    }
    let mut groups: BTreeMap<_, Group<'_>> = BTreeMap::new();
    for (name, outcome, event, ns) in samples {
        let group = groups.entry(name).or_default();
        group.count += 1;
        group.durations.extend(ns.map(|ns| (ns, event)));
        if let Some(outcome) = outcome {
            *group.outcomes.entry(outcome).or_default() += 1;
        }
    }
    let all = groups.into_iter().map(|((name, label), Group { count, outcomes, mut durations })| {
        durations.sort_unstable();
        let nearest_rank =
            |percent: usize| Some(durations[(durations.len() * percent).div_ceil(100).checked_sub(1)?].0);
        Distribution {
            name: label.map(str::to_owned).or_else(|| name.map(|name| name.to_string())),
            count,
            unfinished: count - durations.len(),
            outcomes: owned(outcomes),
            total_ns: durations.iter().map(|(ns, _)| *ns).fold(0, u64::saturating_add),
            p50_ns: nearest_rank(50),
            p90_ns: nearest_rank(90),
            p99_ns: nearest_rank(99),
            max_ns: nearest_rank(100),
            max_event: durations.last().map(|(_, event)| *event),
            max_holders: Vec::new(),
            max_free_ns: None,
            held_by: String::new(),
        }
    });
    let mut all: Vec<_> = all.collect();
    all.sort_by_key(|row| Reverse(row.total_ns));
    all
}

fn owned<'a>(counts: impl IntoIterator<Item = (&'a str, usize)>) -> BTreeMap<String, usize> {
    counts.into_iter().map(|(name, count)| (name.to_owned(), count)).collect()
}

impl Summary {
    /// Summarizes the events that match `query`, and the RPCs, messages, waits and holds that they begin.
    pub fn new(facts: &Facts<'_>, query: &Query, clock: Clock) -> Summary {
        let trace = facts.trace();
        let counter = Counter { facts, wish: &Wish { clock, ..Wish::default() }, query };
        let mut kinds = FxHashMap::default();
        for event in trace.events().filter(|event| counter.is_wanted(event.id())) {
            *kinds.entry(event.kind_name()).or_default() += 1;
        }
        let name = |lock| (Some(trace.locks().label(lock)), trace.label_of(lock));
        let wanted = messages(facts).into_iter().filter(|message| counter.is_wanted(message.first));
        let (guessed, certain): (Vec<_>, Vec<_>) = wanted.partition(|message| message.is_guess);
        let messages = certain.into_iter().map(|message| {
            let ns = message.send.and_then(|send| counter.length(send, message.recv));
            ((message.method, message.label), message.outcome(), message.first.0, ns)
        });
        let mut lock_waits =
            distributions(counter.lock_waits().map(|(lock, wait, ns)| (name(lock), None, wait.begin.0, ns)));
        lock_waits.iter_mut().for_each(|row| row.add_holders(&counter));
        Summary {
            version: 1,
            events: kinds.values().sum(),
            kinds: owned(kinds),
            rpcs: distributions(
                counter.calls().map(|(rpc, event, ns)| ((rpc.method.map(Id::Text), None), rpc.outcome, event.0, ns)),
            ),
            messages: distributions(messages),
            guessed_messages: NonZeroUsize::new(guessed.len()),
            without_leader: if query.is_empty() { Leaderless::all(&counter) } else { Vec::new() },
            lock_waits,
            lock_holds: distributions(counter.holds().map(|(lock, event, ns)| (name(lock), None, event.0, ns))),
        }
    }

    /// Writes one aligned table per section that has rows.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write_text(&self, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "{}", peerscope_trace::text::count(self.events, "event"))?;
        leaderless::write(out, &self.without_leader)?;
        for (title, rows, failed) in [
            ("RPC latency", &self.rpcs, Some("failed")),
            ("Message latency", &self.messages, Some("dropped")),
            ("Lock waits", &self.lock_waits, None),
            ("Lock holds", &self.lock_holds, None),
        ] {
            let header =
                [&[title, "count"], failed.as_slice(), &["unfinished", "p50", "p99", "max", "total", "slowest"]];
            write_table(out, &header.concat(), rows.iter().map(|row| row.cells(failed.is_some())))?;
            write_holders(out, rows)?;
        }
        if let Some(guessed) = self.guessed_messages {
            let messages = peerscope_trace::text::count(guessed.get(), "message");
            writeln!(out, "\nMessage latency leaves out {messages} whose pairs are guesses")?;
        }
        let mut kinds: Vec<_> = self.kinds.iter().collect();
        kinds.sort_by_key(|(_, count)| Reverse(**count));
        write_table(
            out,
            &["Events", "count"],
            kinds.iter().map(|(kind, count)| vec![names::name(kind), count.to_string()]),
        )
    }
}

impl Distribution {
    fn add_holders(&mut self, counter: &Counter<'_, '_>) {
        let Some(wait) = self.max_event else { return };
        let trace = counter.facts.trace();
        let holders = counter.holders(EventId(wait));
        for holder in &holders.all {
            let acquire = holder.hold.acquire;
            self.max_holders.push(Holder { name: names::author(trace, acquire), event: acquire.0, held_ns: holder.ns });
        }
        self.max_free_ns = holders.free_ns;
        self.held_by = names::holders(trace, &holders, MOST_HOLDERS);
    }

    fn cells(&self, has_outcomes: bool) -> Vec<String> {
        let mut cells = vec![names::name(self.name.as_deref().unwrap_or("(unnamed)")), self.count.to_string()];
        let failed = self.outcomes.iter().filter(|(outcome, _)| !matches!(outcome.as_str(), "ok" | "delivered"));
        cells.extend(has_outcomes.then(|| failed.map(|(_, count)| count).sum::<usize>().to_string()));
        cells.push(self.unfinished.to_string());
        let times = [self.p50_ns, self.p99_ns, self.max_ns, self.max_ns.and(Some(self.total_ns))];
        cells.extend(times.map(|ns| ns.map_or_else(|| "-".into(), duration::format)));
        cells.push(self.max_event.map_or_else(|| "-".into(), |event| format!("#{event}")));
        cells
    }
}

/// Writes a line for the slowest wait of each row of the table above.
fn write_holders(out: &mut dyn Write, rows: &[Distribution]) -> io::Result<()> {
    for row in rows.iter().take(MAX_ROWS).filter(|row| !row.max_holders.is_empty()) {
        if let (Some(name), Some(event)) = (row.name.as_deref(), row.max_event) {
            writeln!(out, "  {} #{event}: held by {}", names::name(name), row.held_by)?;
        }
    }
    Ok(())
}

fn write_table(
    out: &mut dyn Write,
    header: &[&str],
    rows: impl ExactSizeIterator<Item = Vec<String>>,
) -> io::Result<()> {
    let count = rows.len();
    if count == 0 {
        return Ok(());
    }
    let header = header.iter().map(ToString::to_string).collect();
    let lines: Vec<Vec<String>> = std::iter::once(header).chain(rows.take(MAX_ROWS)).collect();
    let width = |column: usize| lines.iter().map(|line| line[column].chars().count()).max().unwrap_or(0);
    for line in &lines {
        write!(out, "\n{:1$}", line[0], width(0))?;
        (1..line.len()).try_for_each(|column| write!(out, "  {:>1$}", line[column], width(column)))?;
    }
    if count > MAX_ROWS {
        write!(out, "\n... and {} more (--format json lists all)", count - MAX_ROWS)?;
    }
    writeln!(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_use_the_nearest_rank_and_skip_unfinished_samples() {
        let finished = (1..=101).map(|ns| ((None, None), Some("ok"), 200 - ns, Some(u64::from(ns))));
        let rows = distributions(
            finished.chain([((None, None), None, 0, None), ((Some(Id::Text("lost")), None), None, 1, None)]),
        );
        let [row, lost] = &rows[..] else { panic!("{rows:?}") };
        assert_eq!([row.p50_ns, row.p90_ns, row.p99_ns, row.max_ns], [51, 91, 100, 101].map(Some));
        assert_eq!((row.count, row.unfinished, row.total_ns, row.max_event), (102, 1, 5151, Some(99)));
        assert_eq!(lost.cells(false), ["lost", "1", "1", "-", "-", "-", "-", "-"]);
    }
}
