//! The options of a check: which detectors run, and which findings fail it.

use std::path::PathBuf;

use peerscope_detect::detect::detector::{Detector, Thresholds};
use peerscope_detect::detect::registry::{self, DETECTORS};
use peerscope_detect::finding::Severity;

use crate::report::FindingNote;

/// The entry of [`Options::deny`] that matches every warning.
pub const WARNING: &str = "warning";

/// What to check, and how.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The detectors or families to run. If empty, all run.
    pub only: Vec<String>,
    /// The detectors or families to skip.
    pub skip: Vec<String>,
    /// What fails a check in addition to errors: [`WARNING`], or any finding of a named detector.
    pub deny: Vec<String>,
    /// The detectors' thresholds.
    pub thresholds: Thresholds,
    /// Whether to search more interleavings for possible bugs.
    pub predict: bool,
    /// Whether to show simulated time for events that carry it.
    pub simulated: bool,
    /// The directory from which source lines are quoted. With `None`, no lines are quoted.
    pub source_root: Option<PathBuf>,
}

impl Options {
    /// Returns whether these options enable the detector.
    pub fn selects(&self, detector: &Detector) -> bool {
        (self.only.is_empty() || self.only.iter().any(|name| detector.matches(name))) && !self.skips(detector)
    }

    /// The same for a project's own detector.
    pub fn selects_custom(&self, name: &str) -> bool {
        let has = |names: &[String]| names.iter().any(|other| other == name);
        (self.only.is_empty() || has(&self.only)) && !has(&self.skip)
    }

    /// Whether any detector is enabled.
    pub fn selects_any(&self) -> bool {
        DETECTORS.iter().any(|detector| self.selects(detector))
            || self.thresholds.custom().iter().any(|detector| self.selects_custom(detector.name()))
    }

    /// Whether `name` is a detector, a family or one of the project's own detectors.
    pub fn knows(&self, name: &str) -> bool {
        registry::is_known(name) || self.thresholds.find_custom(name).is_some()
    }

    /// Returns why one of the project's own detectors could not check a trace.
    pub fn custom_error(&self) -> Option<String> {
        self.thresholds.custom().iter().find_map(|detector| detector.error())
    }

    pub(crate) fn fails_on(&self, finding: &FindingNote) -> bool {
        let is_denied = |name: &str| self.deny.iter().any(|denied| denied == name);
        match finding.severity {
            Severity::Error => true,
            Severity::Warning if is_denied(WARNING) => true,
            _ => {
                is_denied(finding.detector)
                    || registry::find(finding.detector).is_some_and(|it| self.deny.iter().any(|name| it.matches(name)))
            }
        }
    }

    pub(super) fn skips(&self, detector: &Detector) -> bool {
        !self.skip.is_empty() && detector.selectors().iter().any(|own| self.skip.iter().any(|name| name == own))
    }
}
