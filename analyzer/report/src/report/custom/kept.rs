//! Keeps the findings of a project's own detectors in the directory of their run, and adds those that a search has left there.
//!
//! A command that opens that directory later may not have the rules, and runs no invariant unless asked to.

use std::path::{Path, PathBuf};

use peerscope_detect::finding::Severity;
use peerscope_trace::model::{EventId, Trace};

use super::{Error, Invariant, Violation, load};
use crate::report::twin::Unsynced;
use crate::report::{FindingNote, Options, Report};

const FILE: &str = "own.findings.json";

/// Saves the errors that custom detectors have found in `trace`, if there are any.
///
/// # Errors
/// If the file cannot be written.
pub fn save(directory: &Path, trace: &Trace, report: &Report, options: &Options) -> Result<(), Error> {
    let violation = |finding: &FindingNote| {
        // A findings file blames its last witness.
        let last = finding.responsible().map(|witness| witness.event);
        let witnesses = finding.witnesses.iter().filter(|witness| Some(witness.event) <= last);
        witnesses.fold(Violation::new(&finding.title), |all, it| all.witness(EventId(it.event), &it.text))
    };
    let invariants = options.thresholds.custom().iter().filter_map(|detector| {
        let errors =
            report.findings.iter().filter(|it| it.detector == detector.name() && it.severity == Severity::Error);
        let fix = errors.clone().next()?.fix.to_string();
        Some(Invariant { fix, violations: errors.map(violation).collect(), ..Invariant::new(detector.name()) })
    });
    let invariants = Vec::from_iter(invariants);
    if invariants.is_empty() { Ok(()) } else { super::save(&directory.join(FILE), trace, &invariants) }
}

/// Adds the findings that are kept in `paths` to the `report` on them, unless their detectors have run again.
///
/// # Errors
/// If they are unreadable, or belong to other traces.
pub fn add(paths: &[PathBuf], trace: &Trace, report: &mut Report, options: &Options) -> Result<(), Error> {
    for file in paths.iter().map(|path| path.join(FILE)).filter(|file| file.is_file()) {
        let mut invariants = load(&file, trace)?;
        invariants.retain(|it| options.selects_custom(&it.name) && options.thresholds.find_custom(&it.name).is_none());
        report.add_unlinked(trace, &invariants, options)?;
    }
    if let Some(unsynced) = Unsynced::find(paths).map_err(|error| Error(error.to_string()))? {
        unsynced.explain(trace, report, options);
    }
    Ok(())
}
