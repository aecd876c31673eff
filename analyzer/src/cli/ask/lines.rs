//! `peerscope lines`: prints the source with a count for each line, or the functions with their counts.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, Write};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use peerscope_replay::executions::files::{Site, Steps};
use peerscope_replay::executions::{Column, Counts, Recording, split};
use peerscope_report::report::escape::Escaped;
use peerscope_report::report::{self, duration};
use peerscope_report::words::names;
use peerscope_run::launcher::probe::Probe;
use peerscope_search::results::Exit;
use peerscope_trace::model::{PeerId, Trace};
use serde::Serialize;

use super::Common;
use super::run::{self, Run};
use crate::cli::args::Format;
use crate::cli::args::times::{self, Times};
use crate::cli::{Failure, output, runs};

const HELP: &str = "\
The count of a line is how often the run reached its first statement. The rounds of a loop are therefore the count of its \
body. Each --peer and each --time gets a column.

Examples:
  peerscope lines 1                                        the functions that ran in the run of bug 1
  peerscope lines 1 server.go:copyShard                    or only: copyShard
  peerscope lines run raft.go:AppendEntries --peer 0 --peer 2
  peerscope lines run relay.go --time ..4s --time 4s..     before and after a fault

Exit status:
  0  the question was answered
  2  invalid arguments, or a run that cannot be replayed";

/// Show how often each line or function ran in a simulated run
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    common: Common,
    /// Show this file, or one function by its name or by a line in it [default: list all functions]
    #[arg(value_name = "FILE[:FUNCTION]")]
    place: Option<String>,
    /// Count only on this peer: an ID or a name, `CLUSTER/PEER`, or `CLUSTER/` for all of its peers
    #[arg(long, value_name = "PEER")]
    peer: Vec<String>,
    /// Count only in this range of simulated time, such as `1.5s..2s` or `3s..`
    #[arg(long, value_name = "FROM..TO", value_parser = times::parse)]
    time: Vec<Times>,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

/// How often the lines of a file, or the functions of a program, ran.
#[derive(Default, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "lines"))]
pub(in crate::cli) struct Answer {
    /// A label for each `--peer` and `--time`. `counts` has a number for each.
    columns: Vec<String>,
    /// For a file.
    lines: Vec<Line>,
    /// Without a file.
    functions: Vec<Function>,
    notes: Vec<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Line {
    src: String,
    line: u32,
    source: String,
    function: Option<String>,
    /// It is `None` if no statement begins on the line.
    counts: Option<Vec<u64>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Function {
    src: String,
    function: String,
    counts: Vec<u64>,
}

pub(in crate::cli) fn run(mut args: Args) -> Result<Exit, Failure> {
    if args.place.is_none() {
        args.place = super::take_question(&mut args.common.run, |word| !runs::is_run(word.as_ref()));
    }
    let run = run::find(&runs::one(args.common.run.as_deref())?, &args.common)?;
    let (file, function) = match &args.place {
        Some(place) => find_place(place, &run).map(|(file, function)| (Some(file), function))?,
        None => (None, None),
    };
    let probe = Probe { files: Vec::from_iter(file.clone()), ..Probe::default() };
    let (recording, steps) = steps(&run, &probe)?;
    let opened = run.open(recording)?;
    let recording = &opened.recording;

    let (labels, columns) = columns(&args, &opened.trace)?.into_iter().unzip::<_, _, _, Vec<_>>();
    let counts = Counts::new(&opened.trace, &steps, recording.table.sites.len(), &opened.tests, &columns);
    let mut answer = Answer { columns: labels, notes: opened.notes.clone(), ..Answer::default() };
    if steps.is_cut_off {
        let end = duration::format(steps.iter().next_back().map_or(0, |step| step.moment.ts));
        answer
            .notes
            .push(format!("the counts end at {end}, because the run has too many statements to record them all"));
    }
    match &file {
        Some(path) => answer.lines = lines(path, function, &run.sites_in(path, recording)?, &counts)?,
        None => answer.functions = functions(recording, &counts),
    }
    output::print(Exit::Clean, |out| match args.format {
        Format::Text => answer.write_text(out),
        Format::Json => report::write_json(out, &answer),
    })
}

/// Returns the file that `place` names, and the function if it names one.
fn find_place<'p>(place: &'p str, run: &Run) -> Result<(PathBuf, Option<&'p str>), Failure> {
    let is_file = |name: &str| name.ends_with(".go") || name.ends_with(".rs");
    // The name of a Rust method has colons too.
    if let Some((file, function)) = place.split_once(':').filter(|(file, _)| is_file(file)) {
        return Ok((run.source_file(file)?, Some(function)));
    }
    if is_file(place) {
        return Ok((run.source_file(place)?, None));
    }
    let (recording, _) = steps(run, &Probe::default())?;
    let entries = recording.table.sites.iter().filter(|site| site.is_entry && has_name(&site.function, place));
    let files = Vec::from_iter(BTreeSet::from_iter(entries.filter_map(|site| Some(split(&site.src)?.0))));
    match files[..] {
        [file] => Ok((run.source_file(file)?, Some(place))),
        [] => Err(Failure::Usage(format!("no recorded function `{place}`; without it, `lines` lists the functions"))),
        _ => {
            let listed = names::enumerate(&Vec::from_iter(files.iter().map(|file| format!("{file}:{place}"))), 8);
            Err(Failure::Usage(format!("`{place}` can mean {listed}; name one of those")))
        }
    }
}

/// The name of a method may lack its type.
fn has_name(function: &str, name: &str) -> bool {
    function.strip_suffix(name).is_some_and(|rest| rest.is_empty() || rest.ends_with(['.', ':']))
}

/// Uses a recording at hand if that is complete, and otherwise replays the run.
fn steps(run: &Run, probe: &Probe) -> Result<(Recording, Steps), Failure> {
    let mut partial = None;
    for recording in run.current_recordings(&probe.files) {
        let recorded = &recording.extent.probe;
        let has_same_files = recorded.files == probe.files && recorded.expressions.is_empty();
        if !has_same_files && !recording.extent.counts_all {
            continue;
        }
        let steps = recording.steps().map_err(Failure::Input)?;
        let is_best_possible = has_same_files && !recording.extent.counts_all;
        if is_best_possible || !steps.is_cut_off {
            return Ok((recording, steps));
        }
        partial = Some((recording, steps));
    }
    if let Some(partial) = partial.filter(|_| !run.can_replay()) {
        return Ok(partial);
    }
    let recording = run.record(Some(probe))?;
    let steps = recording.steps().map_err(Failure::Input)?;
    Ok((recording, steps))
}

/// A column with its label for each pair of a peer and a range of time.
fn columns(args: &Args, trace: &Trace) -> Result<Vec<(String, Column)>, Failure> {
    let mut peers = Vec::new();
    for name in &args.peer {
        peers.push((format!("peer {name}"), Some(find_peers(name, trace)?)));
    }
    if peers.is_empty() {
        peers.push((String::new(), None));
    }
    let times = if args.time.is_empty() { &[Times::default()][..] } else { &args.time };
    let mut columns = Vec::new();
    for (name, peers) in &peers {
        for times in times {
            let label = format!("{name} {}", times.text).trim().to_owned();
            let label = if label.is_empty() { "all".into() } else { label };
            columns.push((label, Column { peers: peers.clone(), times: times.range.clone() }));
        }
    }
    Ok(columns)
}

pub(super) fn find_all_peers(names: &[String], trace: &Trace) -> Result<Vec<PeerId>, Failure> {
    let mut peers = Vec::new();
    for name in names {
        peers.extend(find_peers(name, trace)?);
    }
    Ok(peers)
}

fn find_peers(name: &str, trace: &Trace) -> Result<Vec<PeerId>, Failure> {
    let peers = trace.peers();
    let cluster_of =
        |peer: PeerId| peers.scope(peer).cluster.map(|cluster| trace.clusters().name(cluster).into_owned());
    let is_named = |peer: PeerId, name: &str| peers.name(peer) == name || peers.id(peer).to_string() == name;
    let is_meant = |peer: &PeerId| match name.rsplit_once('/') {
        _ if is_named(*peer, name) => true,
        Some((cluster, own)) => {
            cluster_of(*peer).as_deref() == Some(cluster) && (own.is_empty() || is_named(*peer, own))
        }
        None => false,
    };
    let full_name = |peer: PeerId| match cluster_of(peer) {
        Some(cluster) if trace.clusters().len() > 1 => format!("{cluster}/{}", peers.name(peer)),
        _ => peers.name(peer).into_owned(),
    };
    let list = |peers: &[PeerId]| {
        let names = BTreeSet::from_iter(peers.iter().copied().map(full_name));
        names::enumerate(&Vec::from_iter(names), 20)
    };
    let found = Vec::from_iter(peers.ids().filter(is_meant));
    let clusters = BTreeSet::from_iter(found.iter().copied().map(cluster_of));
    if peers.is_empty() {
        Err(Failure::Usage("this run has no peers; leave out --peer".into()))
    } else if found.is_empty() {
        Err(Failure::Usage(format!("no peer `{name}`; this run has {}", list(&Vec::from_iter(peers.ids())))))
    } else if clusters.len() > 1 {
        Err(Failure::Usage(format!("peer `{name}` can mean {}; name one of those", list(&found))))
    } else {
        Ok(found)
    }
}

fn functions(recording: &Recording, counts: &Counts) -> Vec<Function> {
    let entries = recording.sites().filter(|(_, site)| site.is_entry);
    let function = |(number, site): (u32, &Site)| Function {
        src: site.src.clone(),
        function: site.function.clone(),
        counts: counts.of(number).to_vec(),
    };
    let mut functions = Vec::from_iter(entries.map(function));
    // The package under test comes first. Go names the files of the others from there.
    functions.sort_by_cached_key(|function| {
        let (file, line) = split(&function.src).unwrap_or_default();
        (file.starts_with(".."), file.to_owned(), line)
    });
    functions
}

/// `sites` has the first site of each line of the file at `path`.
fn lines(
    path: &Path,
    function: Option<&str>,
    sites: &BTreeMap<u32, (u32, &Site)>,
    counts: &Counts,
) -> Result<Vec<Line>, Failure> {
    let text = fs::read_to_string(path).map_err(Failure::at(path))?;
    let source = Vec::from_iter(text.lines());
    let extents = function_extents(sites, &source);
    let shown = match function {
        Some(name) => select(name, &extents)?,
        None => vec![1..=source.len() as u32],
    };
    let file = sites.values().find_map(|(_, site)| split(&site.src)).map_or("", |(file, _)| file);
    let line = |(line, source): (u32, &&str)| Line {
        src: format!("{file}:{line}"),
        line,
        source: source.to_string(),
        function: sites.get(&line).map(|(_, site)| site.function.clone()),
        counts: sites.get(&line).map(|(number, _)| counts.of(*number).to_vec()),
    };
    Ok((1..).zip(&source).filter(|(line, _)| shown.iter().any(|range| range.contains(line))).map(line).collect())
}

/// The lines of each function: from its entry to the brace that closes it.
fn function_extents<'s>(
    sites: &BTreeMap<u32, (u32, &'s Site)>,
    source: &[&str],
) -> Vec<(&'s str, RangeInclusive<u32>)> {
    let text = |line: u32| source.get((line as usize).wrapping_sub(1)).copied().unwrap_or_default();
    let indentation = |line: u32| text(line).len() - text(line).trim_start().len();
    let mut extents = Vec::new();
    for (&first, (_, entry)) in sites.iter().filter(|(_, (_, site))| site.is_entry) {
        let is_another = |site: &Site| site.is_entry && site.function == entry.function;
        let following = sites.range(first + 1..).take_while(|(_, (_, site))| !is_another(site));
        let last_own = following.filter(|(_, (_, site))| site.function == entry.function).map(|(line, _)| *line).last();
        let closes = |line: &u32| text(*line).trim_start().starts_with('}') && indentation(*line) <= indentation(first);
        let last = last_own.map_or(first, |last| (last..=source.len() as u32).find(closes).unwrap_or(last));
        extents.push((entry.function.as_str(), first..=last));
    }
    extents
}

/// `name` is a function, a method with or without its type, or a line.
fn select(name: &str, extents: &[(&str, RangeInclusive<u32>)]) -> Result<Vec<RangeInclusive<u32>>, Failure> {
    let is_meant = |(function, lines): &&(&str, RangeInclusive<u32>)| match name.parse() {
        Ok(line) => lines.contains(&line),
        Err(_) => has_name(function, name),
    };
    let selected = Vec::from_iter(extents.iter().filter(is_meant).map(|(_, lines)| lines.clone()));
    if selected.is_empty() {
        let known = names::enumerate(&Vec::from_iter(extents.iter().map(|(function, _)| function.to_string())), 60);
        return Err(Failure::Usage(format!("no recorded function `{name}` in that file; it has {known}")));
    }
    Ok(selected)
}

impl Answer {
    fn write_text(&self, out: &mut dyn Write) -> io::Result<()> {
        let counts = self.lines.iter().flat_map(|line| &line.counts).chain(self.functions.iter().map(|it| &it.counts));
        let digits = counts.flatten().max().map_or(1, |most| most.to_string().len());
        let widths = Vec::from_iter(self.columns.iter().map(|label| label.chars().count().max(digits) + 2));
        let row = |cells: Vec<String>| {
            String::from_iter(cells.iter().zip(&widths).map(|(cell, width)| format!("{cell:>width$}")))
        };
        let numbers = |counts: Option<&Vec<u64>>| match counts {
            Some(counts) => row(counts.iter().map(u64::to_string).collect()),
            None => row(vec![String::new(); widths.len()]),
        };
        super::write_notes(&self.notes, out)?;
        if self.columns != ["all"] {
            writeln!(out, "{}", Escaped(row(self.columns.clone())))?;
        }

        let number_width = self.lines.last().map_or(0, |last| last.line.to_string().len());
        for line in &self.lines {
            let source = line.source.replace('\t', "    ");
            let text = format!("{}  {:>number_width$}  {source}", numbers(line.counts.as_ref()), line.line);
            writeln!(out, "{}", Escaped(text.trim_end()))?;
        }

        let file_of = |function: &Function| split(&function.src).map(|(file, _)| file.to_owned());
        let mut unused_files = Vec::new();
        for of_file in self.functions.chunk_by(|one, other| file_of(one) == file_of(other)) {
            let (ran, never): (Vec<_>, Vec<_>) =
                of_file.iter().partition(|it| it.counts.iter().any(|count| *count > 0));
            if ran.is_empty() {
                unused_files.extend(file_of(&of_file[0]));
                continue;
            }
            for function in ran {
                let counts = numbers(Some(&function.counts));
                writeln!(out, "{counts}  {}  {}", Escaped(&function.src), Escaped(&function.function))?;
            }
            if let Some(first) = never.first() {
                let names = Vec::from_iter(never.iter().map(|it| it.function.as_str())).join(", ");
                let file = file_of(first).unwrap_or_default();
                writeln!(out, "{}  {}  {}", numbers(Some(&first.counts)), Escaped(file), Escaped(names))?;
            }
        }
        if !unused_files.is_empty() {
            writeln!(out, "no calls in {}", Escaped(unused_files.join(", ")))?;
        }
        Ok(())
    }
}
