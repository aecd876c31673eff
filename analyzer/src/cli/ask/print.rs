//! `peerscope print`: lists every execution of some lines, as if they had had a print.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fs;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use peerscope_replay::answers::{Answers, TOPIC};
use peerscope_replay::executions::{Execution, Executions, Numbering, Operand, Recording, Who, split};
use peerscope_replay::values::Replay;
use peerscope_report::report::escape::{Escaped, quoted};
use peerscope_report::report::{self, duration};
use peerscope_report::words::names;
use peerscope_run::launcher::probe::Probe;
use peerscope_run::private;
use peerscope_search::results::Exit;
use peerscope_trace::model::Trace;
use serde::Serialize;

use super::Common;
use super::lines::find_all_peers;
use super::run::{self, Run};
use crate::cli::args::times::{self, Times};
use crate::cli::args::{self, Format, Where};
use crate::cli::{Failure, input, output, runs};

const HELP: &str = "\
Without an expression, a line shows its operands, whether its condition held, and in Go what it assigns. An expression is \
in the program's language, and is evaluated just before the line runs. Peerscope adds it to a copy of the source and \
replays the run, so your files do not change.

In --where, each operand or expression is a field, and so is `outcome`. The rows are also written into a copy of the \
trace, as events with the topic `print`.

Examples:
  peerscope print 1 server.go:91                           every execution of that line in the run of bug 1
  peerscope print 1 server.go:91 --where 'shard==0 peer:2'
  peerscope print raft.go:212 args 'len(rf.log)' --last 5  in the latest run
  peerscope print run src/lib.rs:10 src/lib.rs:24 --time 2s..3s

Exit status:
  0  the question was answered
  2  invalid arguments, a wrong expression, or a run that cannot be replayed";

/// The folder in a run for the trace with the latest answer.
const FOLDER: &str = "print";

/// List every execution of some lines in a simulated run, with their values
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    common: Common,
    /// One or more lines as FILE:LINE, and then any expressions to print there
    #[arg(value_name = "FILE:LINE|EXPRESSION")]
    words: Vec<String>,
    #[command(flatten)]
    filter: Where,
    /// Show only this peer: an ID or a name, `CLUSTER/PEER`, or `CLUSTER/` for all of its peers
    #[arg(long, value_name = "PEER")]
    peer: Vec<String>,
    /// Show only this range of simulated time, such as `1.5s..2s` or `3s..`
    #[arg(long, value_name = "FROM..TO", value_parser = times::parse)]
    time: Option<Times>,
    /// Show only the first N of those
    #[arg(long, value_name = "N", value_parser = args::count)]
    first: Option<usize>,
    /// Show only the last N of those
    #[arg(long, value_name = "N", value_parser = args::count)]
    last: Option<usize>,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

/// What is printed.
struct Answer<'a> {
    trace: &'a Trace,
    /// The `file:line` and the text of each asked line, in the order of the source.
    lines: Vec<(String, String)>,
    rows: Vec<&'a (Execution, Who)>,
    total: usize,
    matched: usize,
    /// The trace with the matched rows among its events.
    merged: Option<PathBuf>,
    /// What is wrong with the rows. It precedes them, because a reader may stop after the first ones.
    warnings: Vec<String>,
    hints: Vec<String>,
}

pub(in crate::cli) fn run(mut args: Args) -> Result<Exit, Failure> {
    if let Some(line) = super::take_question(&mut args.common.run, |word| split(word).is_some()) {
        args.words.insert(0, line);
    }
    if args.words.is_empty() {
        return Err(Failure::Usage("name a line as FILE:LINE, such as raft.go:212".into()));
    }
    let path = runs::one(args.common.run.as_deref())?;
    let run = run::find(&path, &args.common)?;
    let mut probe = parse(&args.words, &run)?;
    let mut moves = Vec::new();
    // If a recording at hand has the statements, no replay is wasted on a line that has none.
    if let Some(known) = run.current_recordings(&probe.files).iter().find(|it| it.extent.counts_all) {
        moves = move_to_statements(&run, &mut probe, known)?;
    }
    let mut answered = executions(&run, &probe)?;
    let further_moves = move_to_statements(&run, &mut probe, &answered.0)?;
    if !further_moves.is_empty() {
        moves.extend(further_moves);
        answered = executions(&run, &probe)?;
    }
    let (recording, executions) = answered;
    let mut opened = run.open(recording)?;
    let mut warnings = std::mem::take(&mut opened.notes);
    warnings.extend(executions.gap);
    warnings.extend(moves);

    let mut answers = Answers::new(&opened.trace, executions.all, &opened.tests);
    let total = answers.rows.len();
    let times = args.time.unwrap_or_default();
    answers.rows.retain(|(execution, _)| times.range.contains(&execution.moment.ts));
    if !args.peer.is_empty() {
        let peers = find_all_peers(&args.peer, &opened.trace)?;
        answers.rows.retain(|(_, who)| who.peer.is_some_and(|peer| peers.contains(&peer)));
    }
    let query = answers.parse(&args.filter.text()).map_err(Failure::Usage)?;
    warnings.extend(answers.caveats(&query));
    let mut hints = Vec::from_iter(answers.keep_matching(&query).map_err(Failure::at(&run.folder))?);

    let shows_nothing = |(execution, _): &(Execution, Who)| execution.values.is_empty();
    if !answers.rows.is_empty() && answers.rows.iter().all(shows_nothing) {
        hints.push("to see a value here, such as a struct or a map, name it after the line".into());
    }

    let merged = save(&answers, &run.folder.join(FOLDER)).unwrap_or_else(|error| {
        hints.push(format!("the rows were not saved as events in {}: {error}", run.folder.display()));
        None
    });
    let answer = Answer {
        trace: &opened.trace,
        lines: quote(&probe, &run, &opened.recording, &answers)?,
        rows: ends(&answers.rows, args.first, args.last),
        total,
        matched: answers.rows.len(),
        merged,
        warnings,
        hints,
    };
    match args.format {
        Format::Text => output::print(Exit::Clean, |out| answer.write_text(out)),
        Format::Json => {
            // A viewer has opened the trace that it names, and that may be one of a replay.
            let files = if path.is_file() { vec![path] } else { run.traces() };
            let numbering = Numbering::new(&opened.trace, &input::open(&files)?.trace, &|id| run.is_same_test(id));
            output::print(Exit::Clean, |out| report::write_json(out, &answer.to_json(&numbering)))
        }
    }
}

/// The lines come first. No expression of Go or Rust ends in a colon and a number.
fn parse(words: &[String], run: &Run) -> Result<Probe, Failure> {
    let mut probe = Probe::default();
    for word in words {
        if let Some((file, line)) = split(word) {
            let path = run.source_file(file)?;
            let length = source_lines(&path)?.len();
            if !(1..=length).contains(&(line as usize)) {
                return Err(Failure::Usage(format!("no line {word}: that file has {}", names::count(length, "line"))));
            }
            probe.files.push(path.clone());
            probe.lines.push((path, line));
        } else if probe.lines.is_empty() {
            return Err(Failure::Usage(format!("invalid line `{word}`: expected FILE:LINE, such as raft.go:212")));
        } else {
            probe.expressions.push(word.clone());
        }
    }
    probe.files.sort();
    probe.files.dedup();
    probe.lines.sort();
    probe.lines.dedup();
    Ok(probe)
}

fn source_lines(path: &Path) -> Result<Vec<String>, Failure> {
    let text = fs::read_to_string(path).map_err(Failure::at(path))?;
    Ok(text.lines().map(str::to_owned).collect())
}

/// Answers from a recording at hand if that is complete, and otherwise replays the run.
fn executions(run: &Run, probe: &Probe) -> Result<(Recording, Executions), Failure> {
    let mut partial = None;
    for recording in run.current_recordings(&probe.files) {
        let is_for_this = recording.extent.probe == *probe;
        let has_operands = recording.extent.counts_all && probe.expressions.is_empty();
        if !is_for_this && !has_operands {
            continue;
        }
        let executions = read(run, probe, &recording)?;
        if is_for_this || executions.gap.is_none() {
            return Ok((recording, executions));
        }
        partial = Some((recording, executions));
    }
    if let Some(partial) = partial.filter(|_| !run.can_replay()) {
        return Ok(partial);
    }
    let recording = run.record(Some(probe))?;
    let executions = read(run, probe, &recording)?;
    Ok((recording, executions))
}

fn read(run: &Run, probe: &Probe, recording: &Recording) -> Result<Executions, Failure> {
    // Go's rewriter has checked the lines of expressions, and has left no table.
    let has_table = !recording.table.sites.is_empty();
    let srcs = if has_table { spelled(run, probe, recording)? } else { BTreeSet::new() };
    let executions = if Replay::is_in(&recording.directory) { recording.operands(&srcs) } else { recording.printed() };
    executions.map_err(Failure::Input)
}

/// The asked lines that have a statement, as the recording spells them.
fn spelled(run: &Run, probe: &Probe, recording: &Recording) -> Result<BTreeSet<String>, Failure> {
    let mut srcs = BTreeSet::new();
    for (path, line) in &probe.lines {
        srcs.extend(run.sites_in(path, recording)?.get(line).map(|(_, site)| site.src.clone()));
    }
    Ok(srcs)
}

/// Replaces each asked line inside a longer statement by the first line of that, and returns a note for each.
///
/// It is an error if a line is in no statement, because "never ran" would be false.
fn move_to_statements(run: &Run, probe: &mut Probe, recording: &Recording) -> Result<Vec<String>, Failure> {
    let mut moves = Vec::new();
    if recording.table.sites.is_empty() {
        return Ok(moves);
    }
    for (path, line) in &mut probe.lines {
        let sites = run.sites_in(path, recording)?;
        if sites.contains_key(line) {
            continue;
        }
        let Some(start) = statement_around(&source_lines(path)?, *line, &|line| sites.contains_key(&line)) else {
            let nearest = [sites.range(..*line).next_back(), sites.range(*line..).next()];
            let nearest = Vec::from_iter(nearest.into_iter().flatten().map(|(_, (_, site))| site.src.clone()));
            let notes = String::from_iter(recording.table.notes.iter().map(|note| format!("; {note}")));
            let nearest = nearest.join(" or ");
            let edit = match &recording.extent.edited[..] {
                [] => String::new(),
                files => format!("{} changed since the run, so lines may have moved: ", names::enumerate(files, 8)),
            };
            let problem = format!("no recorded statement begins on line {line}");
            return Err(Failure::Usage(format!("{edit}{problem}; try {nearest}{notes}")));
        };
        moves.push(format!("line {line} is inside the statement that begins on line {start}, which is shown"));
        *line = start;
    }
    probe.lines.sort();
    probe.lines.dedup();
    Ok(moves)
}

/// The first line of the statement that `line` continues. It relies on indentation, so it needs no parser.
fn statement_around(source: &[String], line: u32, has_statement: &dyn Fn(u32) -> bool) -> Option<u32> {
    let indentation = |text: &str| text.len() - text.trim_start().len();
    let is_code = |text: &str| {
        let text = text.trim_start();
        !text.is_empty() && !text.starts_with(['}', ')', ']']) && !text.starts_with("//")
    };
    let (own, above) = source.get(..line as usize)?.split_last()?;
    if !is_code(own) {
        return None;
    }
    // A method that is called on a block is as far left as the start of that block.
    let mut limit = indentation(own) + usize::from(own.trim_start().starts_with('.'));
    for (number, text) in (1..line).zip(above).rev() {
        let is_further_left = is_code(text) && indentation(text) < limit;
        if is_further_left && has_statement(number) {
            return Some(number);
        } else if is_further_left {
            limit = indentation(text);
        }
    }
    None
}

/// The text of each asked line.
fn quote(
    probe: &Probe,
    run: &Run,
    recording: &Recording,
    answers: &Answers<'_>,
) -> Result<Vec<(String, String)>, Failure> {
    let in_rows = answers.rows.iter().filter_map(|(execution, _)| Some(split(&execution.src)?.0));
    let in_table = recording.sites().filter_map(|(_, site)| Some(split(&site.src)?.0));
    let files = BTreeSet::from_iter(in_rows.chain(in_table));
    let mut lines = Vec::new();
    for (path, line) in &probe.lines {
        let spelled = files.iter().find(|file| run.sources.locate(file).as_ref() == Some(path));
        let file = spelled.copied().or_else(|| path.file_name()?.to_str()).unwrap_or_default();
        let text = source_lines(path)?.get(*line as usize - 1).map(|text| text.trim().to_owned());
        lines.push((format!("{file}:{line}"), text.unwrap_or_default()));
    }
    Ok(lines)
}

/// The first and the last rows, or all if neither is asked for.
fn ends<T>(rows: &[T], first: Option<usize>, last: Option<usize>) -> Vec<&T> {
    if first.is_none() && last.is_none() {
        return rows.iter().collect();
    }
    let head = first.unwrap_or(0).min(rows.len());
    let tail = rows.len().saturating_sub(last.unwrap_or(0)).max(head);
    rows[..head].iter().chain(&rows[tail..]).collect()
}

/// Replaces the previous answer in `folder`.
fn save(answers: &Answers<'_>, folder: &Path) -> io::Result<Option<PathBuf>> {
    let path = folder.join(format!("{TOPIC}.pscope"));
    if answers.rows.is_empty() {
        let _ = fs::remove_file(path);
        return Ok(None);
    }
    private::create_dir_all(folder)?;
    // A viewer may have mapped the previous file.
    let unfinished = path.with_extension(format!("{}.tmp", std::process::id()));
    let mut out = BufWriter::new(private::file_options().truncate(true).open(&unfinished)?);
    answers.write_trace(&mut out)?;
    out.flush()?;
    fs::rename(unfinished, &path)?;
    Ok(Some(path))
}

impl Answer<'_> {
    fn write_text(&self, out: &mut dyn Write) -> io::Result<()> {
        super::write_notes(&self.warnings, out)?;
        for (src, text) in &self.lines {
            writeln!(out, "{}  {}", Escaped(src), Escaped(text))?;
        }
        let cells =
            |(execution, who): &(Execution, Who)| (duration::format(execution.moment.ts), who.describe(self.trace));
        let heads = Vec::from_iter(self.rows.iter().copied().map(cells));
        let time_width = heads.iter().map(|(time, _)| time.chars().count()).max().unwrap_or(0);
        let who_width = heads.iter().map(|(_, who)| who.chars().count()).max().unwrap_or(0);
        for ((time, who), (execution, _)) in heads.iter().zip(&self.rows) {
            let src =
                if self.lines.len() > 1 { format!("{}  ", names::file_name(&execution.src)) } else { String::new() };
            let row = format!("  {time:>time_width$}  {who:who_width$}  {src}{}", execution.describe());
            writeln!(out, "{}", Escaped(row.trim_end()))?;
        }
        writeln!(out, "{}", self.summary())?;
        if let Some(merged) = &self.merged {
            writeln!(out, "among the messages: peerscope log {}", Escaped(quoted(merged)))?;
        }
        super::write_notes(&self.hints, out)
    }

    fn summary(&self) -> String {
        let mut text = names::count(self.total, "execution");
        if self.matched < self.total {
            text += &format!(", {} selected", names::grouped(self.matched));
        }
        if self.rows.len() < self.matched {
            text += &format!(", {} shown", names::grouped(self.rows.len()));
        }
        text
    }

    fn to_json(&self, numbering: &Numbering) -> PrintDto<'_> {
        let trace = self.trace;
        let mut executions = Vec::new();
        for (execution, who) in self.rows.iter().copied() {
            let line = self.lines.iter().find(|(src, _)| *src == execution.src);
            executions.push(ExecutionDto {
                src: &execution.src,
                source: line.map(|(_, text)| text.as_str()),
                ts: execution.moment.ts,
                task: who.task.map(|_| execution.moment.task),
                cluster: who.cluster.map(|cluster| trace.clusters().name(cluster)),
                peer: who.peer.map(|peer| trace.peers().name(peer)),
                term: who.term.map(|term| term.0),
                after: numbering.event_before(execution.moment).map(|event| event.0),
                outcome: execution.outcome,
                values: &execution.values,
            });
        }
        PrintDto {
            executions,
            total: self.total,
            matched: self.matched,
            trace: self.merged.as_ref().map(|path| path.to_string_lossy()),
            notes: &self.warnings,
            hints: &self.hints,
        }
    }
}

/// The executions of some lines.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "print"))]
pub(in crate::cli) struct PrintDto<'a> {
    /// Those that are shown, in the order of the run.
    executions: Vec<ExecutionDto<'a>>,
    /// How often the lines ran.
    total: usize,
    /// How many of those `--where` and `--time` select.
    matched: usize,
    /// The path of a trace that has the selected executions as events.
    trace: Option<Cow<'a, str>>,
    /// What the answer lacks, and whether the replay differed from the run.
    notes: &'a [String],
    /// What else to ask, such as the fields that a filter can use.
    hints: &'a [String],
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Execution"))]
struct ExecutionDto<'a> {
    src: &'a str,
    /// The text of that line.
    source: Option<&'a str>,
    ts: u64,
    task: Option<u32>,
    cluster: Option<Cow<'a, str>>,
    peer: Option<Cow<'a, str>>,
    term: Option<u64>,
    /// The test's last event before it that is no log line.
    after: Option<u32>,
    /// Whether its condition held, if it has one.
    outcome: Option<bool>,
    values: &'a [Operand],
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_belongs_to_the_statement_that_it_continues() {
        let text = "fn f() {\n  let a = T {\n    b: U {\n      c: 1,\n    },\n\n    // d\n  }\n  .e();\n}\nconst G: u8 =\n  1;";
        let source = Vec::from_iter(text.lines().map(String::from));
        let start = |line| statement_around(&source, line, &|line| line <= 2);
        assert_eq!([3, 4, 9].map(start), [Some(2); 3]);
        assert_eq!([5, 6, 7, 10, 11, 12].map(start), [None; 6]);
    }

    #[test]
    fn the_first_and_the_last_rows_do_not_overlap() {
        let shown = |first, last| Vec::from_iter(ends(&[1, 2, 3, 4], first, last).into_iter().copied());
        assert_eq!(shown(None, None), [1, 2, 3, 4]);
        assert_eq!(shown(Some(1), None), [1]);
        assert_eq!(shown(None, Some(9)), [1, 2, 3, 4]);
        assert_eq!(shown(Some(1), Some(2)), [1, 3, 4]);
        assert_eq!(shown(Some(3), Some(3)), [1, 2, 3, 4]);
    }
}
