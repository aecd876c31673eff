//! Turns what the scheduler has recorded of a run's lines into the files that `print` and `lines` read.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use peerscope_replay::executions::files::{self, Moment, Printed, Step, Writer};
use peerscope_trace::model::Trace;
use peerscope_trace::parallel::lock;
use peerscope_trace::read;
use rustc_hash::FxHashMap;

use super::timeline::Timeline;
use crate::Error;
use crate::place::Place;
use crate::rust::cargo::executions::{Actor, Ending, Entry, Executions, MAX_COPIES, MAX_VALUE_BYTES};
use crate::rust::cargo::probe::Probed;
use crate::rust::probes::Kind;

pub(super) fn write(probed: &Probed, executions: &Executions, place: &Place) -> Result<(), Error> {
    let (trace, _) = read::read(&place.traces()).map_err(|error| Error::Other(error.to_string()))?;
    let (sites, numbers) = table(probed);
    let write = || {
        let writer = Writer::create(place.path(), sites)?;
        Answers { probed, numbers, writer, printed: None, notes: BTreeSet::new() }.write(executions, &trace)
    };
    write().map_err(Error::at(place.path()))
}

/// Returns the sites of the table, and for each site of the build its number there. Two crates can have the same file.
fn table(probed: &Probed) -> (Vec<files::Site>, Vec<u32>) {
    let mut sites = Vec::new();
    let mut known = BTreeMap::new();
    let mut numbers = Vec::new();
    for (file, site) in &probed.sites {
        let add = || {
            let src = format!("{file}:{}", site.line);
            sites.push(files::Site { src, function: site.function.clone(), is_entry: site.kind == Kind::Entry });
            sites.len() as u32
        };
        numbers.push(*known.entry((file, site.line, site.kind, &site.function)).or_insert_with(add));
    }
    (sites, numbers)
}

/// The outcome of each question, in their order. Other lines can run between a question and its outcome.
fn outcomes(executions: &Executions, actors: &[Actor]) -> io::Result<Vec<Option<bool>>> {
    let mut entries = executions.entries()?;
    let mut actors = actors.iter();
    let mut task = None;
    let mut outcomes = Vec::new();
    // By task and site. A condition can call its own function.
    let mut open = FxHashMap::<_, Vec<u32>>::default();
    while let Some(entry) = entries.read()? {
        match entry {
            Entry::Moment(_) => task = actors.next().map(|actor| actor.task),
            Entry::Question { site } => {
                open.entry((task, site)).or_default().push(outcomes.len() as u32);
                outcomes.push(None);
            }
            Entry::Outcome { site, has_held } => {
                if let Some(question) = open.get_mut(&(task, site)).and_then(Vec::pop) {
                    outcomes[question as usize] = Some(has_held);
                }
            }
            Entry::Step { .. } | Entry::Value { .. } => {}
        }
    }
    Ok(outcomes)
}

struct Answers<'a> {
    probed: &'a Probed,
    numbers: Vec<u32>,
    writer: Writer,
    /// The latest question, and the names of all its values.
    printed: Option<(Printed, &'a [String])>,
    notes: BTreeSet<String>,
}

impl Answers<'_> {
    fn write(mut self, executions: &Executions, trace: &Trace) -> io::Result<()> {
        let actors = lock(&executions.actors);
        let mut outcomes = outcomes(executions, &actors)?.into_iter();
        let mut actors = actors.iter();
        let mut timeline = Timeline::new(trace, executions.peers.get().map_or(&[], Vec::as_slice));
        let mut entries = executions.entries()?;
        let mut moment = Moment::default();
        let unknown_site = || io::Error::other("the program has reported an unknown line");
        while let Some(entry) = entries.read()? {
            match entry {
                Entry::Moment(next) => {
                    let Some(actor) = actors.next() else { break };
                    moment = timeline.place(next, *actor);
                }
                Entry::Step { site, count } => {
                    let site = *self.numbers.get(site as usize).ok_or_else(unknown_site)?;
                    self.writer.step(Step { site, count, moment })?;
                }
                Entry::Question { site } => {
                    self.end_question()?;
                    let (file, site) = self.probed.sites.get(site as usize).ok_or_else(unknown_site)?;
                    let src = format!("{file}:{}", site.line);
                    let printed = Printed { src, moment, outcome: outcomes.next().flatten(), values: Vec::new() };
                    self.printed = Some((printed, site.values.as_deref().unwrap_or_default()));
                }
                Entry::Value { text, ending } => self.add_value(text, ending),
                Entry::Outcome { .. } => {}
            }
        }
        self.end_question()?;
        if entries.is_full {
            self.writer.mark_cut_off();
        }
        for note in self.probed.notes.iter().cloned().chain(self.notes) {
            self.writer.note(note);
        }
        self.writer.finish()
    }

    fn add_value(&mut self, text: String, ending: Ending) {
        let mark = match ending {
            Ending::Whole => "",
            // An operand is cut sooner, and naming it as an expression shows more.
            Ending::Cut if text.len() < MAX_VALUE_BYTES => "…",
            Ending::Cut => {
                self.notes.insert(format!("values are truncated after {MAX_VALUE_BYTES} bytes; print a part of them"));
                "…"
            }
            Ending::WouldBlock => "<would block>",
            Ending::SystemCall => "<needs a system call>",
            Ending::TooSlow => "<takes over a second>",
            Ending::Crashed => "<crashed>",
            Ending::Skipped => {
                self.notes.insert(format!(
                    "some values were not evaluated, because {MAX_COPIES} calls or one slow call came before them; \
                     print variables and fields instead"
                ));
                "<not evaluated>"
            }
        };
        if let Some((printed, names)) = &mut self.printed
            && let Some(name) = names.get(printed.values.len())
        {
            printed.values.push((name.clone(), text + mark));
        }
    }

    fn end_question(&mut self) -> io::Result<()> {
        self.printed.take().map_or(Ok(()), |(printed, _)| self.writer.printed(&printed))
    }
}
