//! `peerscope check`: runs the detectors on recorded traces, and prints the findings in the requested format.

use std::ffi::OsString;
use std::mem::{self, ManuallyDrop};
use std::path::PathBuf;

use clap::builder::PossibleValuesParser;
use peerscope_detect::detect::registry;
use peerscope_detect::facts::Facts;
use peerscope_replay::values::Question;
use peerscope_report::html::Page;
use peerscope_report::report::custom::kept;
use peerscope_report::report::provenance::PLACES;
use peerscope_report::report::twin::Flaky;
use peerscope_report::report::{FORMATS, Invocation, ProblemNote, Report, Style, check_facts, custom, markdown};
use peerscope_report::settings::Settings;
use peerscope_search::results::Exit;
use peerscope_trace::model::Source;
use peerscope_trace::read::{self, Meant, ProblemKind, Reading};

use super::args::selection::{self, Selection};
use super::ask::why;
use super::{Failure, input, output, progress, runs};

const HELP: &str = "\
Examples:
  peerscope check run.pscope
  peerscope check traces --only raft --skip raft/liveness
  peerscope check traces --each --deny warning --format json
  peerscope check run.pscope --format html > report.html

Exit status:
  0  no errors or denied findings
  1  errors or denied findings
  2  invalid arguments or unreadable input
  3  with --strict: no errors, but the check has coverage gaps";

/// Report the bugs in a run, with the events that prove them
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    /// Traces, logs, directories of traces, `-` for stdin, or the number of a bug; the files of one run are merged. A
    /// NAME.findings.json file adds the findings of custom invariants [default: the latest run]
    #[arg(value_name = "RUN")]
    traces: Vec<PathBuf>,
    /// Check each file as a separate run. If one is unreadable, report on the others and exit with status 2
    #[arg(long)]
    each: bool,
    /// List every occurrence of a bug as a separate finding
    #[arg(long)]
    all: bool,
    /// Show all witnesses and coverage gaps, and list the detectors that are clean or not applicable
    #[arg(short, long)]
    verbose: bool,
    /// Select the output format
    #[arg(long, default_value = FORMATS[0].name, value_parser = formats())]
    format: String,
    /// Exit with status 3 if there are coverage gaps but no errors
    #[arg(long)]
    strict: bool,
    /// Show simulated time instead of real time
    #[arg(long)]
    sim: bool,
    /// Quote and locate source files under this directory
    #[arg(long, value_name = "DIR", default_value = ".", value_hint = clap::ValueHint::DirPath)]
    source_root: OsString,
    #[command(flatten)]
    selection: Selection,
}

/// `html` is not in [`FORMATS`], because it needs the traces as well as the report.
fn formats() -> PossibleValuesParser {
    PossibleValuesParser::new(FORMATS.iter().map(|format| format.name).chain(["html"]))
}

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    let (findings, traces): (Vec<_>, Vec<_>) =
        runs::all(&args.traces)?.into_iter().partition(|path| custom::is_findings_file(path));
    let mut settings = if findings.is_empty() { args.selection.settings()? } else { args.selection.unvalidated()? };
    settings.options.simulated = args.sim;
    settings.options.source_root = Some(args.source_root.into());
    if traces.is_empty() || args.each && !findings.is_empty() {
        return Err(Failure::Usage(
            "a findings file belongs to one run; pass that run's traces, without `--each`".into(),
        ));
    }
    let mut invocation = Invocation::new(settings.options.clone());
    (invocation.detail.all, invocation.detail.verbose) = (args.all, args.verbose);
    let format = FORMATS.iter().find(|format| format.name == args.format);
    let mut page = format.is_none().then(Page::default);
    let shows_cause = !args.each && ["text", "html"].contains(&&*args.format);
    let flaky = if shows_cause { Flaky::find(&traces) } else { Ok(None) };
    let flaky = flaky.inspect_err(|error| input::say(&[format!("ignored: {error}")])).unwrap_or_default();
    let (report, unreadable) = if args.each {
        check_each(&traces, &settings, &mut invocation, &mut page)?
    } else {
        let Meant { reading, runs, .. } = input::open_meant(&traces, &settings)?;
        if runs.is_empty() || !findings.is_empty() {
            input::say(&reading.notes);
            let run = Run { reading, paths: &traces, findings: &findings, flaky: flaky.as_ref(), is_only: true };
            (check(run, &settings, &mut invocation, &mut page)?, Vec::new())
        } else if let Some(pipe) = runs.iter().flatten().find(|path| !path.is_file()) {
            // Each run is read again by itself, which a pipe does not allow.
            let pipe = pipe.display();
            return Err(Failure::Usage(format!(
                "the inputs hold {} runs; check {pipe} by itself, or save it to a file",
                runs.len()
            )));
        } else {
            // Other commands show the latest run. A check must not pass over a failure in an earlier one.
            let skipped = reading.problems.iter().filter(|problem| problem.kind == ProblemKind::Unreadable);
            let skipped =
                Vec::from_iter(skipped.map(|it| ProblemNote { what: it.kind.name(), detail: it.detail.clone() }));
            drop(reading);
            let holder =
                if let [path] = &traces[..] { format!("{}: holds", path.display()) } else { "the files hold".into() };
            input::say(&[format!("{holder} {} runs; each is checked by itself", runs.len())]);
            let (mut report, unreadable) = check_runs(&runs, &settings, &mut invocation, &mut page);
            if let Some(first) = report.traces.first_mut() {
                first.problems.extend(skipped);
            }
            (report, unreadable)
        }
    };
    let mut empty: Vec<_> = report.traces.iter().filter(|trace| trace.events == 0).collect();
    if !args.each && empty.len() < report.traces.len() {
        empty.clear();
    }
    let empty: Vec<_> = empty.iter().map(|trace| format!("{}: contains no usable event", trace.path)).collect();
    input::say(&empty);
    let unreadable = [unreadable, empty].concat();
    let exit = if !unreadable.is_empty() {
        Exit::Unusable
    } else if report.fails(&settings.options) {
        Exit::Found
    } else if args.strict && !report.is_complete() {
        Exit::Unchecked
    } else {
        Exit::Clean
    };
    if report.traces.is_empty() {
        return Ok(exit);
    }
    (invocation.strict, invocation.unreadable) = (args.strict, unreadable);
    // The process exits next, which is faster than freeing many findings.
    let report = ManuallyDrop::new(report);
    output::print(exit, |out| match format {
        Some(format) if format.name == "markdown" => {
            format.write_for(&report, out, output::style(), &invocation)?;
            let root = settings.options.source_root.as_deref();
            let provenance =
                traces.iter().find_map(|path| why::provenance(path, &Question::Failure, 0..PLACES, root).ok());
            markdown::block(out, "text", |out| {
                provenance.iter().try_for_each(|provenance| provenance.write_text(out, Style::Plain))
            })
        }
        Some(format) => {
            flaky.iter().try_for_each(|flaky| flaky.write_text(out, output::style()))?;
            format.write_for(&report, out, output::style(), &invocation)
        }
        None => page.unwrap_or_default().write(&report, out, &invocation),
    })
}

/// A run to check.
struct Run<'a> {
    reading: Reading,
    paths: &'a [PathBuf],
    /// The files with the findings of custom invariants.
    findings: &'a [PathBuf],
    flaky: Option<&'a Flaky>,
    /// Whether no other run follows. Its memory is then not freed, because the process is about to exit.
    is_only: bool,
}

fn check(
    run: Run<'_>,
    settings: &Settings,
    invocation: &mut Invocation,
    page: &mut Option<Page>,
) -> Result<Report, Failure> {
    let Run { reading: Reading { mut trace, problems, .. }, paths, findings, flaky, is_only } = run;
    let invalid = |error: custom::Error| Failure::Input(error.to_string());
    let mut invariants = Vec::new();
    for file in findings {
        invariants.extend(custom::load(file, &trace).map_err(invalid)?);
    }
    selection::validate(&settings.options, &invariants)?;
    invariants.retain(|invariant| settings.options.selects_custom(&invariant.name));
    invocation.add_passed_tests(&trace);
    let events = trace.len();
    let say = || format!("checking {events} events");
    settings.complete(&mut trace);
    let facts = Facts::new(&trace, &problems);
    let mut report = progress::shown(say, || check_facts(&facts, &settings.options));
    report.add_invariants(&trace, &invariants, &settings.options).map_err(invalid)?;
    if let Some(error) = settings.options.custom_error() {
        return Err(Failure::Input(error));
    }
    // Such a text opens for reading. A script must not take it for a run that has passed its check.
    if report.checked_nothing() && trace.sources().iter().all(Source::has_unknown_format) {
        let path = paths[0].display();
        return Err(Failure::Input(format!("{path}: is in no known format, so nothing was checked")));
    }
    if let Err(error) = kept::add(paths, &trace, &mut report, &settings.options) {
        input::say(&[format!("ignored: {error}")]);
    }
    flaky.iter().for_each(|flaky| flaky.explain(&mut report));
    // A rule says only what is wrong. The messages that led to it are its explanation.
    let is_rule_first =
        report.groups().first().is_some_and(|group| registry::find(report.findings[group.shown].detector).is_none());
    if invocation.detail.verbose || is_rule_first {
        peerscope_report::words::story::Stories::new(&facts).annotate(&mut report);
    }
    if let Some(page) = page {
        flaky.iter().for_each(|flaky| page.add_flaky(flaky, &facts));
        page.add_run(&facts, &report, invocation);
        let root = settings.options.source_root.as_deref();
        if let Some(provenance) =
            paths.iter().find_map(|path| why::provenance(path, &Question::Failure, 0..PLACES, root).ok())
        {
            page.add_story(provenance);
        }
    }
    if is_only {
        mem::forget(facts);
        mem::forget(trace);
    }
    Ok(report)
}

/// Checks each file as a separate run. Errors for unreadable files are printed at once and also returned.
fn check_each(
    paths: &[PathBuf],
    settings: &Settings,
    invocation: &mut Invocation,
    page: &mut Option<Page>,
) -> Result<(Report, Vec<String>), Failure> {
    let mut unreadable = Vec::new();
    let unusable = |error: read::Error| Failure::Input(error.to_string());
    let mut listed = Vec::new();
    let mut skipped = Vec::new();
    let paths = read::with_logs(paths, settings.rules(), &mut skipped);
    input::say(&skipped);
    for path in &paths {
        match read::files(std::slice::from_ref(path)) {
            Ok(_) => listed.push(path.clone()),
            Err(error) => note_failure(unusable(error), &mut unreadable),
        }
    }
    let (files, notes) = read::files(&listed).map_err(unusable)?;
    input::say(&notes);
    let runs: Vec<_> = files.into_iter().map(|file| vec![file]).collect();
    let (report, more) = check_runs(&runs, settings, invocation, page);
    Ok((report, [unreadable, more].concat()))
}

/// Checks each list of files as a separate run. Errors are printed at once and also returned.
fn check_runs(
    runs: &[Vec<PathBuf>],
    settings: &Settings,
    invocation: &mut Invocation,
    page: &mut Option<Page>,
) -> (Report, Vec<String>) {
    let mut all = Report { simulated: settings.options.simulated, ..Report::default() };
    let mut unreadable = Vec::new();
    for paths in runs {
        let checked = input::open_even_if_empty(paths, settings).and_then(|reading| {
            check(Run { reading, paths, findings: &[], flaky: None, is_only: false }, settings, invocation, page)
        });
        match checked {
            Ok(report) => all.append(report),
            Err(failure) => note_failure(failure, &mut unreadable),
        }
    }
    (all, unreadable)
}

fn note_failure(failure: Failure, unreadable: &mut Vec<String>) {
    super::complain(&failure);
    if let Failure::Input(message) | Failure::Usage(message) = failure {
        unreadable.push(message);
    }
}
