//! Makes a change that is not synced the root cause of a run, once an experiment has shown that syncing it helps.
//!
//! No detector can tell that from one trace, because a correct system also loses changes with the power. The search
//! therefore leaves the result of its experiment in the directory of the run.

use std::collections::HashSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use peerscope_detect::describe::Words;
use peerscope_detect::detect::linker::Linked;
use peerscope_detect::finding::{Class, Finding, Nature, Severity};
use peerscope_detect::nodes;
use peerscope_trace::model::{Event, Trace};
use peerscope_trace::read::Error;
use serde::{Deserialize, Serialize};

use super::files;
use crate::report::{FindingNote, Options, Report, build};

const FILE: &str = "unsynced.json";
/// Takes the place of a detector's name.
const NAME: &str = "unsynced-change";
/// A change is usually lost on several nodes at once.
const MAX_WITNESSES: usize = 3;

/// The changes of one file at one line, whose loss has caused a failure. Its strings are untrusted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Unsynced {
    /// The line, as `file:line`.
    pub src: String,
    /// The name of the changed file, as the events have it.
    pub file: String,
    /// The title of its finding.
    pub text: String,
    /// The detectors whose errors have disappeared from the same run with those changes synced.
    pub prevents: Vec<String>,
}

impl Unsynced {
    /// Writes its file in `dir`, which must exist.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write(&self, dir: &Path) -> io::Result<()> {
        fs::write(dir.join(FILE), files::to_json(self)?)
    }

    /// Reads that of the run at `paths`, which must be one directory, or the only trace in its directory.
    ///
    /// # Errors
    /// If there is such a file, but it is unreadable or invalid.
    pub fn find(paths: &[PathBuf]) -> Result<Option<Unsynced>, Error> {
        files::directory_with(FILE, paths).map_or(Ok(None), |dir| files::read(&dir.join(FILE)))
    }

    /// Inserts its finding at the start of the `report` on `trace`, as the cause of the errors that it has led to.
    /// Returns whether there are any.
    pub fn explain(&self, trace: &Trace, report: &mut Report, options: &Options) -> bool {
        let losses = Vec::from_iter(nodes::damaged_changes(trace).filter(|change| self.is_lost_in(*change)));
        let Some(first_loss) = losses.first() else { return false };
        let follows = |finding: &FindingNote| {
            let is_prevented = self.prevents.iter().any(|name| name == finding.detector);
            is_prevented && finding.severity == Severity::Error && last_event(finding) > first_loss.id().0
        };
        let Some(first_error) = report.findings.iter().filter(|it| follows(it)).map(last_event).min() else {
            return false;
        };
        let earlier = &losses[..losses.partition_point(|loss| loss.id().0 < first_error)];
        let id = format!("{NAME}/1");
        let mut consequences = HashSet::new();
        for finding in &mut report.findings {
            let is_indirect = finding.caused_by.iter().any(|cause| consequences.contains(cause));
            if !is_indirect && !follows(finding) {
                continue;
            }
            if !is_indirect {
                finding.caused_by = vec![id.clone()];
            }
            // Its advice is for code that has broken the rule by itself.
            finding.fix.clear();
            consequences.insert(finding.id.clone());
        }
        let root = Linked { id, detector: NAME, finding: self.finding(earlier), count: 1, caused_by: Vec::new() };
        report.findings.splice(..0, build::findings(trace, options, vec![root]));
        true
    }

    fn is_lost_in(&self, change: Event<'_>) -> bool {
        let is_same = change.src() == Some(&self.src) && change.field("file") == Some(&*self.file);
        is_same && change.field("fate") != Some("interrupted")
    }

    /// `losses` is not empty.
    fn finding(&self, losses: &[Event<'_>]) -> Finding {
        let last = losses[losses.len() - 1];
        let mut finding = Finding::new(Class::Happened, Nature::Violation, last.id(), &self.text, self.advice(losses));
        for loss in &losses[losses.len().saturating_sub(MAX_WITNESSES)..] {
            let node = loss.peer().map_or("a node".into(), |peer| Words(loss.trace()).peer(peer));
            finding.witness(loss.id(), format!("{node} loses power before this change is synced"));
            finding.peers.extend(loss.peer());
        }
        finding.peers.sort();
        finding.peers.dedup();
        finding
    }

    /// What the experiment has done. A file holds its own content, but its directory holds its name.
    fn advice(&self, losses: &[Event<'_>]) -> String {
        let (mut targets, mut changes) = (Vec::new(), Vec::new());
        for (kind, target, change) in [
            ("write", "the file", "write"),
            ("truncate", "the file", "truncation"),
            ("create", "the directory", "creation"),
            ("rename", "the directory", "rename"),
            ("remove", "the directory", "removal"),
        ] {
            if losses.iter().any(|loss| loss.field("change") == Some(kind)) {
                targets.push(target);
                changes.push(change);
            }
        }
        targets.dedup();
        let Some(change) = changes.first() else { return String::new() };
        format!("sync {} after the {change} at {}", targets.join(" and "), self.src)
    }
}

fn last_event(finding: &FindingNote) -> u32 {
    finding.witnesses.iter().map(|witness| witness.event).max().unwrap_or_default()
}

impl Report {
    /// Returns the position of the cause that an experiment has proved for the finding at `place`, or else `place`.
    pub fn proved_cause_of(&self, place: usize) -> usize {
        let position = |id: &String| self.findings.iter().position(|finding| finding.id == *id);
        // A cause precedes its consequences, so this ends.
        let mut chain = std::iter::successors(Some(place), |at| position(self.findings[*at].caused_by.first()?));
        chain.find(|at| self.findings[*at].detector == NAME).unwrap_or(place)
    }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;
    use crate::report::check;

    const VOTE: &str = r#""peer":2,"term":1,"kind":"vote","for":0,"src":"raft.go:9""#;
    const OTHER_VOTE: &str = r#""peer":2,"term":1,"kind":"vote","for":1,"src":"raft.go:9""#;

    fn loss(change: &str) -> String {
        format!(
            r#""peer":2,"kind":"fault","what":"disk","change":"{change}","file":"`a`","fate":"lost","src":"a.go:5""#
        )
    }

    fn unsynced(prevents: &str) -> Unsynced {
        Unsynced {
            src: "a.go:5".into(),
            file: "`a`".into(),
            text: "it is lost".into(),
            prevents: vec![prevents.into()],
        }
    }

    fn explained(events: &[&str], prevents: &str) -> Report {
        let lines = Vec::from_iter(events.iter().zip(1..).map(|(event, ts)| format!(r#"{{"ts":{ts},{event}}}"#)));
        let trace = trace_from_jsonl(&lines.join("\n"));
        let options = Options { only: vec!["double-vote".into()], ..Options::default() };
        let mut report = check(&trace, &[], &options);
        report.findings[0].fix = "vote once".into();
        unsynced(prevents).explain(&trace, &mut report, &options);
        report
    }

    #[test]
    fn a_broken_rule_becomes_a_consequence_without_advice() {
        let report = explained(&[VOTE, &loss("rename"), OTHER_VOTE], "double-vote");
        let [root, rule] = &report.findings[..] else { panic!("expected two findings") };
        assert_eq!((root.src(), &*root.fix), (Some("a.go:5"), "sync the directory after the rename at a.go:5"));
        assert_eq!((&*rule.caused_by, &*rule.fix), (&[root.id.clone()][..], ""));
        assert_eq!(report.proved_cause_of(1), 0);
    }

    #[test]
    fn the_advice_names_what_the_experiment_has_synced() {
        let fix = |losses: &[&str]| {
            explained(&[&[VOTE], losses, &[OTHER_VOTE]].concat(), "double-vote").findings[0].fix.to_string()
        };
        assert_eq!(fix(&[&loss("write")]), "sync the file after the write at a.go:5");
        assert_eq!(
            fix(&[&loss("create"), &loss("write")]),
            "sync the file and the directory after the write at a.go:5"
        );
    }

    #[test]
    fn an_error_stays_a_root_cause_if_it_comes_first_or_the_sync_does_not_prevent_it() {
        let earlier = explained(&[VOTE, OTHER_VOTE, &loss("rename")], "double-vote");
        let independent = explained(&[VOTE, &loss("rename"), OTHER_VOTE], "not-linearizable");
        for report in [earlier, independent] {
            assert!(matches!(&report.findings[..], [rule] if &*rule.fix == "vote once" && rule.caused_by.is_empty()));
        }
    }

    #[test]
    fn it_is_found_in_the_directory_of_its_run() {
        let folder = tempfile::tempdir().unwrap();
        let paths = [folder.path().to_owned()];
        assert_eq!(Unsynced::find(&paths).unwrap(), None);
        unsynced("double-vote").write(folder.path()).unwrap();
        assert_eq!(Unsynced::find(&paths).unwrap(), Some(unsynced("double-vote")));
    }
}
