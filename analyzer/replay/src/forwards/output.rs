//! Prints a [`History`] as text or as JSON.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;

use peerscope_trace::model::{ClusterId, PeerId, Trace};
use rustc_hash::{FxHashMap, FxHashSet};
use serde::Serialize;

use super::{Action, Gap, History, Sought, Step};
use peerscope_report::report::excerpt::Excerpts;
use peerscope_report::report::style::{Ink, Pen};
use peerscope_report::report::{self, Style, duration};
use peerscope_report::words::names;

/// The default output has at most this many rows, of two lines each.
const MAX_ROWS: usize = 22;
/// How many places of one peer the text lists.
const MAX_COPIES: usize = 4;
/// How many groups of peers with different places the text lists.
const MAX_HOLDERS: usize = 8;
const MAY_BE_HIDDEN: &str = "there may be a copy that the recording cannot show (see the notes above)";

/// Which of the selected steps are listed one by one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// The first ones.
    First(usize),
    /// The last ones.
    Last(usize),
}

/// A history, and the part of it that a user has asked for.
pub struct Answer<'a> {
    /// The run.
    pub trace: &'a Trace,
    /// The value.
    pub sought: &'a Sought,
    /// What happened to it.
    pub history: &'a History,
    /// Only these peers. If it is empty, all peers and the tasks without one.
    pub peers: &'a [PeerId],
    /// Only the steps from this time on.
    pub from: u64,
    /// Without a limit, the text folds repeated steps, and JSON has all.
    pub limit: Option<Limit>,
    /// What else the user must know about the run.
    pub notes: &'a [String],
    /// Source lines are quoted from below this directory.
    pub source_root: Option<&'a Path>,
}

/// A step, and those that repeat it on the same line of the same cluster.
struct Row<'a> {
    first: &'a Step,
    repeats: Vec<&'a Step>,
}

/// What the default output gives up first if it is too long: 0 for mentions, and at most 3.
fn importance(step: &Step) -> u8 {
    use Action::*;
    match step.action {
        Mentioned => 0,
        // The bookkeeping of a test matters less than the state of a peer.
        Stored | Overwritten | Deleted if step.who.peer.is_none() => 2,
        Received | Unanswered | Encoded | Persisted | Stopped => 1,
        Sent | Decoded | Changed | Returned | Appeared | Submitted => 2,
        _ => 3,
    }
}

fn sentence(step: &Step) -> String {
    let place = step.place.as_deref().unwrap_or("it");
    let detail = step.detail.as_deref().unwrap_or_default();
    let text = step.text.as_deref().unwrap_or_default();
    let content = match (&step.place, &step.text) {
        (Some(place), Some(text)) => format!("{place} = {text}"),
        (place, text) => place.clone().or(text.clone()).unwrap_or_default(),
    };
    let with_content = if content.is_empty() { String::new() } else { format!(": {content}") };
    match step.action {
        Action::Appeared => format!("has it in {content}"),
        Action::Stored => format!("stores it in {content}"),
        Action::Changed => format!("keeps it in {content}"),
        Action::Found => format!("reads it from {content}; the write is not recorded"),
        Action::Overwritten => {
            let written = step.detail.as_deref().unwrap_or(place);
            let with = step.text.as_ref().map_or_else(String::new, |text| format!(", with {text}"));
            let inside = place.strip_prefix(written).filter(|path| !path.is_empty());
            let inside = inside.map_or_else(String::new, |path| {
                if path.starts_with(' ') { path.into() } else { format!(" at {path}") }
            });
            format!("overwrites {written}, which had it{inside}{with}")
        }
        Action::Deleted => format!("deletes the entry that had it: {place}"),
        Action::Encoded => format!("encodes it from {content}"),
        Action::Decoded => format!("decodes it into {content}"),
        Action::Sent => format!("sends it in {detail}{with_content}"),
        Action::Received if detail.is_empty() => format!("receives it on a channel{with_content}"),
        Action::Received => format!("receives it in {detail}{with_content}"),
        Action::Unanswered => format!("{detail}, which has it, is dropped or gets no reply"),
        Action::Requested => format!("{detail} begins"),
        Action::Completed => format!("{detail} ends: {text}"),
        Action::Returned => format!("{detail} returns it: {text}"),
        Action::Superseded => format!("{detail} begins, for the same key"),
        Action::Missed => format!("{detail} returns without it: {text}"),
        Action::Submitted => format!("submits it as {place}"),
        Action::Appended => format!("appends {place}, which has it"),
        Action::Persisted => format!("persists {place}"),
        Action::Applied => format!("applies {place}"),
        Action::Truncated => format!("loses {place}: {detail}"),
        Action::Compacted => format!("{detail}, which covers {place}"),
        Action::Stopped if detail.is_empty() => "stops".into(),
        Action::Stopped => format!("stops ({detail})"),
        Action::Restarted => "starts again".into(),
        Action::DiskFault => format!("in its crash, {detail}"),
        Action::Restored => format!("reads {place} back from its disk"),
        Action::NotRestored => format!("reads back a log without {place}: {detail}"),
        Action::Mentioned => detail.into(),
    }
}

fn note(gap: &Gap) -> String {
    let time = |ts: &u64| duration::format(*ts);
    match gap {
        Gap::OnlyEvents => {
            "no statements are recorded for this run, so only the copies that its events show are known".into()
        }
        Gap::StartLost(ts) => {
            format!(
                "the ring has lost the statements before {}; earlier steps are from events, and earlier copies may be missing",
                time(ts)
            )
        }
        Gap::EndLost(ts) => format!("no statement was recorded after {}; later steps are from events", time(ts)),
        Gap::LeftOut(file) => format!("the statements of the package of {file} were not recorded"),
        Gap::ShortenedStrings(count) => {
            format!("only the ends of {} were recorded; the value may be inside", names::count(*count, "long string"))
        }
        Gap::UnknownBytes(count) => format!(
            "bytes from a socket, a file or a library are not followed ({} decoded); a copy in them is known only once it is read",
            names::count(*count, "value")
        ),
        Gap::TooMuchWork(ts) => {
            format!("the statements after {} were not followed, because that takes too long", time(ts))
        }
        Gap::TooDeep => "a data structure is nested too deeply, and was searched only in part".into(),
        Gap::TooManyEntries(count) => {
            format!("further log entries have the value ({count} events), and were not followed")
        }
        Gap::UnknownEntry => "no event shows which log entry has the value; to follow an entry, give its digest".into(),
    }
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Step"))]
struct JsonStep<'a> {
    ts: u64,
    cluster: Option<String>,
    peer: Option<String>,
    term: Option<u64>,
    event: Option<u32>,
    src: Option<&'a str>,
    source: Option<String>,
    action: Action,
    /// An expression such as `kv.data["a"]`, or a log entry such as `entry 4`.
    place: Option<&'a str>,
    /// What the place has afterwards. `…` stands for a part that is not shown or not recorded.
    text: Option<&'a str>,
    description: String,
}

/// A place that is known to have the value.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Copy"))]
struct JsonCopy<'a> {
    cluster: Option<String>,
    peer: Option<String>,
    place: &'a str,
    text: Option<&'a str>,
    /// The time since which its peer has not been running.
    stopped: Option<u64>,
}

/// Where a value went.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "follow"))]
pub struct Json<'a> {
    /// The string or the digits that were followed.
    value: &'a str,
    /// The selected steps, in the order of time. Only `--first` and `--last` leave any out.
    steps: Vec<JsonStep<'a>>,
    /// The number of all steps up to the end of `--time`.
    total: usize,
    /// How many of those `--peer` and `--time` select.
    matched: usize,
    /// How often a local variable or a parameter got the value. Those are not steps.
    local_copies: usize,
    /// The time that `copies` is about.
    end: u64,
    copies: Vec<JsonCopy<'a>>,
    /// What the answer lacks, such as the start of a long run.
    notes: Vec<String>,
}

impl<'a> Answer<'a> {
    fn is_selected(&self, peer: Option<PeerId>) -> bool {
        self.peers.is_empty() || peer.is_some_and(|peer| self.peers.contains(&peer))
    }

    fn all_notes(&self) -> impl Iterator<Item = String> {
        self.notes.iter().cloned().chain(self.history.gaps.iter().map(note))
    }

    fn selected(&self) -> Vec<&'a Step> {
        self.history.steps.iter().filter(|step| step.ts >= self.from && self.is_selected(step.who.peer)).collect()
    }

    fn limited<'s>(&self, steps: &'s [&'a Step]) -> &'s [&'a Step] {
        match self.limit {
            Some(Limit::First(count)) => &steps[..count.min(steps.len())],
            Some(Limit::Last(count)) => &steps[steps.len().saturating_sub(count)..],
            None => steps,
        }
    }

    fn cluster(&self, peer: Option<PeerId>) -> Option<ClusterId> {
        self.trace.peers().scope(peer?).cluster
    }

    fn cluster_name(&self, peer: Option<PeerId>) -> Option<String> {
        self.cluster(peer).map(|cluster| self.trace.clusters().name(cluster).into_owned())
    }

    fn peer_name(&self, peer: Option<PeerId>) -> Option<String> {
        peer.map(|peer| self.trace.peers().name(peer).into_owned())
    }

    fn stopped_at(&self, peer: Option<PeerId>) -> Option<u64> {
        self.history.stopped.iter().find(|(stopped, _)| Some(*stopped) == peer).map(|(_, ts)| *ts)
    }

    /// `peer 0`, or `peers 0, 1 and 2`.
    fn peer_list(&self, peers: &[PeerId]) -> String {
        let mut all = Vec::from_iter(peers.iter().filter_map(|peer| self.peer_name(Some(*peer))));
        all.sort_by(|one, other| (one.len(), one).cmp(&(other.len(), other)));
        all.dedup();
        format!("{} {}", if all.len() == 1 { "peer" } else { "peers" }, names::enumerate(&all, usize::MAX))
    }

    /// Names some peers of one cluster.
    fn who(&self, peers: &[PeerId]) -> String {
        match self.cluster_name(peers.first().copied()) {
            _ if self.trace.peers().is_empty() => "the program".into(),
            _ if peers.is_empty() => "outside the peers".into(),
            Some(cluster) if self.trace.clusters().len() > 1 => format!("cluster {cluster}, {}", self.peer_list(peers)),
            _ => self.peer_list(peers),
        }
    }

    /// Writes the steps and the copies as one JSON object.
    pub fn write_json(&self, out: &mut dyn Write) -> io::Result<()> {
        let mut excerpts = Excerpts::new(self.source_root);
        let selected = self.selected();
        let steps = self.limited(&selected).iter().map(|step| JsonStep {
            ts: step.ts,
            cluster: self.cluster_name(step.who.peer),
            peer: self.peer_name(step.who.peer),
            term: step.who.term.map(|term| term.0),
            event: step.event.map(|event| event.0),
            src: step.src.as_deref(),
            source: step.src.as_deref().and_then(|src| excerpts.line(src)),
            action: step.action,
            place: step.place.as_deref(),
            text: step.text.as_deref(),
            description: sentence(step),
        });
        let copies = self.history.copies.iter().filter(|copy| self.is_selected(copy.peer)).map(|copy| JsonCopy {
            cluster: self.cluster_name(copy.peer),
            peer: self.peer_name(copy.peer),
            place: &copy.place,
            text: copy.text.as_deref(),
            stopped: self.stopped_at(copy.peer),
        });
        let json = Json {
            value: self.sought.text(),
            steps: steps.collect(),
            total: self.history.steps.len(),
            matched: selected.len(),
            local_copies: self.history.local_copies,
            end: self.history.end,
            copies: copies.collect(),
            notes: self.all_notes().collect(),
        };
        report::write_json(out, &json)
    }

    /// Writes the steps, the copies at the end, and what was left out.
    pub fn write_text(&self, out: &mut dyn Write, style: Style) -> io::Result<()> {
        let pen = &mut Pen::new(out, style);
        for note in self.all_notes() {
            pen.line(Ink::Plain, format_args!("note: {note}"))?;
        }
        let selected = self.selected();
        let mut rows = match self.limit {
            Some(_) => self.limited(&selected).iter().map(|first| Row { first, repeats: Vec::new() }).collect(),
            None => self.fold(&selected),
        };
        if self.limit.is_none() {
            shorten(&mut rows);
        }
        if self.history.steps.is_empty() {
            pen.line(Ink::Strong, format_args!("nothing that was recorded has {}", self.sought))?;
        } else {
            let steps = names::count(self.history.steps.len(), "step");
            let locals = match self.history.local_copies {
                0 => String::new(),
                1 => ", and 1 copy into a local variable".into(),
                count => format!(", and {} copies into local variables", names::grouped(count)),
            };
            pen.line(Ink::Strong, format_args!("{}: {steps}{locals}", self.sought))?;
            self.write_rows(pen, &rows)?;
            self.write_copies(pen)?;
        }
        let unselected = self.history.steps.len() - selected.len();
        if unselected > 0 {
            pen.line(
                Ink::Faint,
                format_args!("not shown: {} of other peers or earlier times", names::count(unselected, "step")),
            )?;
        }
        let hidden = selected.len() - rows.iter().map(|row| 1 + row.repeats.len()).sum::<usize>();
        if hidden > 0 {
            let advice = format!("narrow it with --peer or --time, or list all with --first {}", selected.len());
            pen.line(Ink::Faint, format_args!("not shown: {}; {advice}", names::count(hidden, "step")))?;
        }
        Ok(())
    }

    fn fold(&self, steps: &[&'a Step]) -> Vec<Row<'a>> {
        let mut rows = Vec::<Row<'a>>::new();
        let mut positions = FxHashMap::<_, usize>::default();
        for step in steps {
            // One line can write to different places, or handle different entries.
            let is_write = matches!(step.action, Action::Stored | Action::Overwritten | Action::Deleted);
            let is_of_entry =
                step.place.as_deref().is_some_and(super::entries::is_entry) && step.action != Action::Sent;
            let place = if is_write || is_of_entry { step.place.as_deref().map(without_positions) } else { None };
            // One line of a wrapper can send requests of all kinds.
            let is_message = matches!(step.action, Action::Sent | Action::Received | Action::Unanswered);
            let message = if is_message {
                step.detail.as_deref().and_then(|it| it.split(" to ").next()?.split(" from ").next())
            } else {
                None
            };
            let key = (self.cluster(step.who.peer), step.who.peer.is_some(), step.action, &step.src, place, message);
            match positions.get(&key) {
                Some(&position) => rows[position].repeats.push(step),
                None => {
                    positions.insert(key, rows.len());
                    rows.push(Row { first: step, repeats: Vec::new() });
                }
            }
        }
        rows
    }

    fn write_rows(&self, pen: &mut Pen<'_>, rows: &[Row<'_>]) -> io::Result<()> {
        let mut excerpts = Excerpts::new(self.source_root);
        for Row { first, repeats } in rows {
            pen.plain(format_args!("{:>12}  {}", duration::format(first.ts), first.who.describe(self.trace)))?;
            if let Some(src) = &first.src {
                pen.put(Ink::Strong, format_args!("  {src}"))?;
                if let Some(code) = excerpts.line(src) {
                    pen.put(Ink::Faint, format_args!("  {code}"))?;
                }
            }
            pen.end()?;
            pen.plain(format_args!("{:16}{}", "", sentence(first)))?;
            if let Some(last) = repeats.last() {
                let peers = Vec::from_iter(repeats.iter().chain([first]).filter_map(|step| step.who.peer));
                let is_elsewhere = peers.iter().any(|peer| Some(*peer) != first.who.peer);
                let on = if is_elsewhere { format!(" on {}", self.peer_list(&peers)) } else { String::new() };
                let times = names::count(repeats.len() + 1, "time");
                let other = last.text.as_ref().filter(|text| first.text.as_ref() != Some(text));
                let with = other.map_or_else(String::new, |text| format!(" with {text}"));
                pen.put(Ink::Faint, format_args!("  ({times}{on}, last at {}{with})", duration::format(last.ts)))?;
            }
            pen.end()?;
        }
        Ok(())
    }

    fn write_copies(&self, pen: &mut Pen<'_>) -> io::Result<()> {
        pen.line(Ink::Strong, format_args!("known copies at {}:", duration::format(self.history.end)))?;
        let mut places = BTreeMap::<Option<PeerId>, Vec<String>>::new();
        for copy in self.history.copies.iter().filter(|copy| self.is_selected(copy.peer)) {
            let text = copy.text.as_ref().filter(|text| **text != self.sought.to_string());
            let text = text.map_or_else(String::new, |text| format!(" = {text}"));
            places.entry(copy.peer).or_default().push(format!("{}{text}", copy.place));
        }
        // A run can have several tests, each with its own peers.
        let tests = FxHashSet::from_iter(self.history.steps.iter().map(|step| step.who.test));
        for peer in self.trace.peers().ids() {
            if self.is_selected(Some(peer)) && tests.contains(&self.trace.peers().scope(peer).test) {
                places.entry(Some(peer)).or_default();
            }
        }
        let mut holders = BTreeMap::<_, Vec<PeerId>>::new();
        for (peer, places) in places {
            let key = (places.is_empty(), peer.is_none(), self.cluster(peer), places, self.stopped_at(peer));
            holders.entry(key).or_default().extend(peer);
        }
        let mut without = Vec::new();
        let mut count = 0;
        for ((is_empty, _, _, places, stopped), peers) in &holders {
            let stopped = stopped.map_or_else(String::new, |ts| format!(" (stopped at {})", duration::format(ts)));
            let who = format!("{}{stopped}", self.who(peers));
            if *is_empty {
                without.push(who);
                continue;
            }
            count += 1;
            if count <= MAX_HOLDERS {
                let more = places.len().saturating_sub(MAX_COPIES);
                let more = if more > 0 { format!("; {more} more, see --format json") } else { String::new() };
                pen.line(
                    Ink::Plain,
                    format_args!("  {who}: {}{more}", places[..places.len().min(MAX_COPIES)].join("; ")),
                )?;
            }
        }
        if count > MAX_HOLDERS {
            pen.line(Ink::Faint, format_args!("  {} more, see --peer", count - MAX_HOLDERS))?;
        }
        // Each gap can hide a copy, and then the lack of one does not mean that the value is gone.
        let has_gaps = !self.history.gaps.is_empty();
        let without = without.join("; ");
        match (count, &*without) {
            (0, "") if has_gaps => pen.line(Ink::Plain, format_args!("  unknown: {MAY_BE_HIDDEN}")),
            (0, "") => pen.line(Ink::Plain, "  none"),
            (_, "") => Ok(()),
            _ if has_gaps => pen.line(Ink::Plain, format_args!("  unknown for {without}: {MAY_BE_HIDDEN}")),
            _ => pen.line(Ink::Plain, format_args!("  none known on {without}")),
        }
    }
}

/// Removes the positions in slices, which differ between peers after a snapshot.
fn without_positions(place: &str) -> String {
    let is_position = |index: &str| index.bytes().all(|it| it.is_ascii_digit());
    let parts = place
        .split('[')
        .map(|part| part.split_once(']').filter(|(index, _)| is_position(index)).map_or(part, |it| it.1));
    parts.collect()
}

/// Removes the least important rows, and then those in the middle.
fn shorten(rows: &mut Vec<Row<'_>>) {
    while rows.len() > MAX_ROWS {
        let least = rows.iter().map(|row| importance(row.first)).min();
        let is_least = |row: &Row<'_>| Some(importance(row.first)) == least;
        let candidates = rows.iter().filter(|row| is_least(row)).count();
        let surplus = candidates.min(rows.len() - MAX_ROWS);
        let removed = (candidates - surplus) / 2..(candidates - surplus) / 2 + surplus;
        let mut position = 0;
        rows.retain(|row| {
            position += usize::from(is_least(row));
            !is_least(row) || !removed.contains(&(position - 1))
        });
    }
}
