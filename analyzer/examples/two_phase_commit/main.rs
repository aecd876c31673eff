//! An example program that checks a trace with the built-in detectors and a user-defined invariant for two-phase
//! commit. It can also save the findings for the viewer.

mod invariant;

use std::path::PathBuf;
use std::process::ExitCode;

use peerscope_analyzer::read;
use peerscope_analyzer::report::{self, Options, Style, custom};

fn main() -> Result<ExitCode, Box<dyn std::error::Error>> {
    let mut args = std::env::args_os().skip(1).map(PathBuf::from);
    let (trace, problems) = read::read(&[args.next().ok_or("usage: two_phase_commit TRACE [NAME.findings.json]")?])?;
    let invariants = [invariant::commit_despite_no_vote(&trace)];
    if let Some(file) = args.next() {
        custom::save(&file, &trace, &invariants)?;
    }
    let options = Options::default();
    let mut report = report::check(&trace, &problems, &options);
    report.add_invariants(&trace, &invariants, &options)?;
    report.write_text(&mut std::io::stdout(), Style::Plain)?;
    Ok(if report.fails(&options) { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}
