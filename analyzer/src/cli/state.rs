//! `peerscope state`: each peer's Raft state and log at one moment.

use peerscope_detect::facts::Facts;
use peerscope_detect::facts::cluster::ClusterState;
use peerscope_report::report::moment::{Moment, Position};
use peerscope_report::report::{self, custom, state};
use peerscope_search::results::Exit;
use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::read::Reading;

use super::args::Format;
use super::runs::Traces;
use super::{Failure, input, output};

const HELP: &str = "\
Examples:
  peerscope state run.pscope --at finding:committed-entry-lost/1
  peerscope state run.pscope --at time:1.5s --test TestBackup3B";

const NO_STATE: &str =
    "no Raft state to show: expected `role`, `term`, `log.append` or `commit` events in the selected test";

/// Show the Raft cluster at one moment: roles, indexes and the logs side by side
#[derive(clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Args {
    #[command(flatten)]
    traces: Traces,
    /// Show the state at `finding:ID`, just after `event:N`, or at `time:T` since the start of the trace: 12500 (ns), 12.5us,
    /// 3ms, 1.5s [default: the end]
    #[arg(long, value_name = "POSITION")]
    at: Option<Position>,
    /// Show this test [default: that of the event at the position]
    #[arg(long, value_name = "NAME")]
    test: Option<String>,
    /// Fold the logs to this many characters
    #[arg(long, value_name = "N", default_value_t = 90, value_parser = clap::value_parser!(u16).range(10..=2000))]
    width: u16,
    /// Select the output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
}

pub(super) fn run(args: Args) -> Result<Exit, Failure> {
    let (findings, traces): (Vec<_>, Vec<_>) =
        args.traces.paths()?.into_iter().partition(|path| custom::is_findings_file(path));
    if traces.is_empty() {
        return Err(Failure::Usage("a findings file belongs to one run; pass that run's traces too".into()));
    }
    let settings = input::project_settings();
    let Reading { mut trace, problems, .. } = input::open_with(&traces, &settings)?;
    input::mention(&trace, &problems);
    settings.complete(&mut trace);
    let facts = Facts::new(&trace, &problems);
    let at = |moment: Moment| {
        let event = moment.event(&trace).map_err(Failure::Usage)?;
        let event = args.test.as_ref().map_or(Ok(event), |name| last_of_test(&trace, name, event))?;
        Ok::<_, Failure>(ClusterState::all_at_time(&facts, event, moment.time().unwrap_or(0), args.width.into()))
    };
    let states = match args.at {
        Some(Position::Finding(_)) if args.test.is_some() => {
            return Err(Failure::Usage("a finding selects its own test; remove `--test`".into()));
        }
        Some(Position::Finding(id)) => {
            let mut report = report::check_facts(&facts, &settings.options);
            let added = report.add_findings_files(&trace, &findings, &settings.options);
            added.map_err(|error| Failure::Input(error.to_string()))?;
            let finding = &report.findings[report.position_of(&id).map_err(Failure::Input)?];
            Vec::from_iter(finding.cluster_state(&facts, args.width.into()))
        }
        Some(Position::Moment(moment)) => at(moment)?,
        None => end(&facts).map_or(Ok(Vec::new()), at)?,
    };
    if states.is_empty() {
        return Err(Failure::Input(NO_STATE.into()));
    }
    output::print(Exit::Clean, |out| match args.format {
        Format::Text => state::write_text(&trace, &states, out, output::style()),
        Format::Json => state::write_json(&trace, &states, out),
    })
}

/// The last change of the state, or a later moment at which a peer is down for good.
fn end(facts: &Facts<'_>) -> Option<Moment> {
    let trace = facts.trace();
    let last_change = ClusterState::last_change(facts)?;
    // The processes of a cluster exit one by one at its end. To show that would hide the state that they reached.
    let killed = trace.endings().downtimes().iter().filter(|down| !down.ending.is_exact && down.restart.is_none());
    match killed.map(|down| down.ending.ns).max() {
        Some(ns) if ns >= trace.event(last_change).ts() => Some(Moment::Time(ns.saturating_add(1))),
        _ => Some(Moment::Event(last_change.0)),
    }
}

/// The last event of the test called `name`, up to `end`.
fn last_of_test(trace: &Trace, name: &str, end: EventId) -> Result<EventId, Failure> {
    let tests: Vec<_> = trace.tests().ids().filter(|test| trace.tests().name(*test) == name).collect();
    if tests.is_empty() {
        return Err(Failure::Input(format!("unknown test `{name}`; `peerscope info` lists the tests of a trace")));
    }
    let found =
        (0..=end.0).map(EventId).rfind(|event| trace.event(*event).test().is_some_and(|test| tests.contains(&test)));
    found.ok_or_else(|| Failure::Input(format!("test `{name}` begins after event {}; choose a later position", end.0)))
}
