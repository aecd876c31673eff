//! Summarizes imported goroutine dumps by source line and by the object waited for.
//!
//! A dump shows neither lock holders nor earlier events, so its goroutines are not part of the wait-for graph.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;

use peerscope_detect::facts::{Doubt, Outlook};
use peerscope_format::vocabulary::Kind;
use peerscope_import::go::GOROUTINE_TOPIC;
use peerscope_trace::model::{Event, EventId, Trace};
use peerscope_trace::text::count;

use super::TaskNote;
use crate::report::escape::clip;
use crate::report::style::{Ink, Pen};

/// The number of lines after which further groups are only counted.
const MAX_LINES: usize = 18;
const MAX_OBJECTS: usize = 4;
const MINUTE_NS: u64 = 60_000_000_000;

/// The latest dump of one file.
#[derive(Clone, Debug, Default)]
pub(super) struct Dump {
    title: String,
    pub(super) notes: Vec<TaskNote>,
    /// Indices into `notes`, by priority, source line and state.
    groups: BTreeMap<(u8, String, String), Vec<usize>>,
    /// The last event of the dump before it.
    previous: Option<u32>,
}

pub(super) fn is_goroutine(event: Event<'_>) -> bool {
    event.topic() == Some(GOROUTINE_TOPIC) && event.field::<u64>("dump").is_some()
}

pub(super) fn dumps(trace: &Trace, at: EventId) -> Vec<Dump> {
    if trace.sources().iter().all(|source| !source.is_imported()) {
        return Vec::new();
    }
    let mut dumps: BTreeMap<_, (Option<u64>, Dump)> = BTreeMap::new();
    for event in trace.events_of(&[Kind::Log]).filter(|event| event.id() <= at && is_goroutine(*event)) {
        let (number, dump) = dumps.entry(event.source()).or_default();
        if *number != event.field("dump") {
            *number = event.field("dump");
            let title =
                format!("{}: {}", trace.source(event.source()).name, event.field("cause").unwrap_or("goroutine dump"));
            *dump = Dump { title, previous: dump.notes.last().map(|note| note.event), ..Dump::default() };
        }
        dump.add(event);
    }
    dumps.into_values().map(|(_, dump)| dump).collect()
}

/// The number of goroutines that `notes` stand for.
fn size<'n>(notes: impl Iterator<Item = &'n TaskNote>) -> usize {
    notes.map(|note| note.count.unwrap_or(1) as usize).fold(0, usize::saturating_add)
}

impl Dump {
    fn add(&mut self, event: Event<'_>) {
        let text = |name| event.field::<&str>(name).unwrap_or_default();
        let (state, object, is_blocked) = (text("state"), text("object"), event.field("blocked") == Some(true));
        let priority = match text("code") {
            "standard" => None,
            "library" => Some(3),
            _ if state.contains("Mutex") => Some(0),
            _ => Some(if is_blocked { 1 } else { 2 }),
        };
        if let Some(priority) = priority {
            let key = (priority, event.src().unwrap_or_default().to_owned(), state.to_owned());
            self.groups.entry(key).or_default().push(self.notes.len());
        }
        self.notes.push(TaskNote {
            id: event.task(),
            task: event.task().map(|task| event.trace().tasks().id(task).to_string()).unwrap_or_default(),
            name: text("function").to_owned(),
            peer: None,
            event: event.id().0,
            since_ts: event.ts(),
            for_ns: event.field("minutes").unwrap_or(0_u64).saturating_mul(MINUTE_NS),
            src: event.src().map(str::to_owned),
            callers: Vec::new(),
            stack: None,
            waits: is_blocked.then(|| format!("waits in {state} {object}").trim_end().to_owned()),
            root: is_blocked.then_some("unknown"),
            last_operation: None,
            reason: None,
            holds: Vec::new(),
            daemon: priority.is_none(),
            count: event.field::<u64>("count").map(|count| u32::try_from(count).unwrap_or(u32::MAX)),
            outlook: match (is_blocked, priority) {
                (false, _) => Outlook::Continues,
                (true, None) => Outlook::Idle,
                (true, Some(_)) if text("cause").contains("all goroutines are asleep") => Outlook::Hung,
                (true, Some(_)) => Outlook::Uncertain(Doubt::OnlyDump),
            },
            is_fatal: false,
            unchanged_ns: 0,
            title: String::new(),
            hop: object.to_owned(),
            cause: String::new(),
        });
    }

    pub(super) fn write(&self, pen: &mut Pen<'_>, width: usize) -> io::Result<()> {
        let blocked = size(self.notes.iter().filter(|note| note.waits.is_some() && !note.daemon));
        let standard = size(self.notes.iter().filter(|note| note.daemon));
        let total = count(size(self.notes.iter()), "goroutine");
        pen.hanging(Ink::Strong, 0, width, &self.title)?;
        pen.line(Ink::Strong, format_args!("{total}: {blocked} blocked, {standard} only in the standard library"))?;
        if self.notes.iter().any(|note| note.count.is_some()) {
            let note = "a profile with debug=1 does not show channel waits or how long a wait has lasted; use debug=2";
            pen.hanging(Ink::Faint, 0, width, note)?;
        }
        pen.end()?;
        let size = |members: &[usize]| size(members.iter().map(|index| &self.notes[*index]));
        let minutes =
            |members: &[usize]| members.iter().map(|index| self.notes[*index].for_ns / MINUTE_NS).max().unwrap_or(0);
        let mut groups: Vec<_> = self.groups.iter().collect();
        groups.sort_by_cached_key(|((priority, ..), members)| (*priority, Reverse((minutes(members), size(members)))));
        let (mut lines, mut hidden) = (0, 0_usize);
        for ((priority, src, state), members) in groups {
            // Lock waiters must leave space for the holder, which is blocked on something else.
            if lines >= if *priority == 0 { MAX_LINES * 2 / 3 } else { MAX_LINES } {
                hidden = size(members).saturating_add(hidden);
                continue;
            }
            let place = src.rmatch_indices('/').nth(1).map_or(&src[..], |(slash, _)| &src[slash + 1..]);
            let time =
                Some(minutes(members)).filter(|minutes| *minutes > 0).map(|minutes| format!(", up to {minutes} min"));
            let (size, function) = (size(members), clip(&self.notes[members[0]].name, 50));
            let ink = if *priority < 2 { Ink::Plain } else { Ink::Faint };
            pen.line(ink, format_args!("{size:6}  {state:19}  {place} in {function}{}", time.unwrap_or_default()))?;
            lines += 1;
            if let Some(objects) = self.objects(members) {
                pen.line(Ink::Faint, format_args!("{:10}on {objects}", ""))?;
                lines += 1;
            }
        }
        super::more(pen, hidden, 0)?;
        self.previous.map_or(Ok(()), |event| pen.line(Ink::Faint, format_args!("earlier dump: --at event:{event}")))
    }

    /// The addresses with the most waiters, if the dump shows any.
    fn objects(&self, members: &[usize]) -> Option<String> {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        members.iter().for_each(|index| *counts.entry(&self.notes[*index].hop).or_default() += 1);
        counts.remove("");
        let mut counts = Vec::from_iter(counts);
        counts.sort_by_key(|(_, waiters)| Reverse(*waiters));
        let mut parts: Vec<_> =
            counts.iter().take(MAX_OBJECTS).map(|(object, waiters)| format!("{object} ({waiters})")).collect();
        parts.extend((counts.len() > MAX_OBJECTS).then(|| format!("{} more", counts.len() - MAX_OBJECTS)));
        (!parts.is_empty()).then(|| parts.join(", "))
    }
}
