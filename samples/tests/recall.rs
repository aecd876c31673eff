//! Measures how many published concurrency bugs Peerscope finds. Each kernel (a minimal version of one bug) runs once
//! with the bug and once with its fix.
//!
//! A bug counts as found if the root causes among the errors and warnings are those listed for its kernel. If the bug
//! blocks tasks, those findings must also name exactly the blocked tasks. The fixed variant must be clean, because a
//! false positive is as bad as a miss.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use peerscope_detect::detect::registry::Thresholds;
use peerscope_detect::detect::{self, Verdict};
use peerscope_detect::facts::Facts;
use peerscope_detect::finding::{Object, Severity};
use peerscope_explore::plan::{self, Rule};
use peerscope_explore::steering::Steering;
use peerscope_report::report::{Options, check};
use peerscope_samples::kernels::{KERNELS, Kernel, LUCK};
use peerscope_trace::model::TaskId;
use peerscope_trace::read::read;

/// Runs a kernel, with the file `plan` in `folder` if there is one. Its process has ended or was killed when this returns.
fn record(folder: &Path, kernel: &Kernel, variant: &str) -> PathBuf {
    let path = folder.join(format!("{}.{variant}.pscope", kernel.name));
    let mut run = Command::new(env!("CARGO_BIN_EXE_peerscope-samples"));
    run.envs(Some(folder.join("plan")).filter(|path| path.exists()).map(|path| (plan::VARIABLE, path)));
    run.args(["kernel", kernel.name, "--variant", variant, "-o"]).arg(&path).env_remove("PEERSCOPE_TRACE");
    let run = run.output().expect("the samples' own program runs");
    assert!(run.status.success(), "{} ({variant}): {}", kernel.name, String::from_utf8_lossy(&run.stderr));
    path
}

/// The analyzer's results for one run.
struct Judged {
    /// The tasks that were still waiting, and those that an error or warning reports as stuck.
    hang: BTreeSet<TaskId>,
    named: BTreeSet<TaskId>,
    /// Whether `check` exits 1.
    has_error: bool,
    /// The detectors of the errors and warnings that are root causes.
    roots: BTreeSet<&'static str>,
    /// All findings of any severity, and the coverage gaps.
    said: Vec<String>,
}

fn judge(path: &Path, thresholds: &Thresholds) -> Judged {
    let (trace, problems) = read(&[path.to_owned()]).expect("a trace that was just written is readable");
    let facts = Facts::new(&trace, &problems);
    let Verdict { findings, gaps, .. } = detect::run(&facts, thresholds, |_| true);
    let matters = || findings.iter().filter(|it| it.finding.severity() != Severity::Info);
    let task = |object: &Object| if let Object::Task(task) = object { Some(*task) } else { None };
    let title = |severity: &str, detector: &str, title: &str| format!("{severity} {detector}: {title}");
    let said = findings.iter().map(|it| title(it.finding.severity().name(), it.detector, &it.finding.title));
    Judged {
        hang: facts.waits().unfinished().map(|wait| wait.task).collect(),
        named: matters().flat_map(|it| &it.finding.affects).filter_map(task).collect(),
        has_error: findings.iter().any(|it| it.finding.severity() == Severity::Error),
        roots: matters().filter(|it| it.caused_by.is_empty()).map(|it| it.detector).collect(),
        said: said.chain(gaps.iter().map(|(detector, gap)| title("gap", detector, &gap.why))).collect(),
    }
}

impl Judged {
    /// Whether exactly the hung tasks are reported. For a kernel that does not hang, whether the cause is.
    fn is_found(&self, kernel: &Kernel) -> bool {
        match kernel.category.hangs() {
            true => self.has_error && !self.hang.is_empty() && self.named == self.hang,
            false => self.hang.is_empty() && self.has_roots_of(kernel),
        }
    }

    fn has_roots_of(&self, kernel: &Kernel) -> bool {
        self.roots == kernel.expect.iter().copied().collect()
    }
}

#[test]
fn every_buggy_kernel_is_reported_and_no_fixed_one() {
    let folder = tempfile::tempdir().expect("a folder for traces");
    let mut wrong = Vec::new();
    for kernel in KERNELS {
        let name = kernel.name;
        let [buggy, fixed] =
            ["buggy", "fixed"].map(|variant| judge(&record(folder.path(), kernel, variant), &Thresholds::default()));
        if !buggy.is_found(kernel) || !buggy.has_roots_of(kernel) {
            wrong.push(format!("{name}: {:?} instead of {:?}: {:#?}", buggy.roots, kernel.expect, buggy.said));
        }
        if !fixed.said.is_empty() || !fixed.hang.is_empty() {
            wrong.push(format!("{name}, repaired: {:#?}", fixed.said));
        }
    }
    println!("{} kernels, {} of them blocking", KERNELS.len(), KERNELS.iter().filter(|it| it.category.hangs()).count());
    assert!(wrong.is_empty(), "{} wrong verdicts:\n{}", wrong.len(), wrong.join("\n"));
}

/// A bug is predicted from a run that succeeds by luck, and nothing is reported for its safe twin.
#[test]
fn bugs_are_predicted_from_lucky_runs_but_not_for_safe_twins() {
    let folder = tempfile::tempdir().expect("a folder for traces");
    let mut wrong = Vec::new();
    for program in LUCK {
        let [lucky, sure] = ["buggy", "fixed"]
            .map(|variant| judge(&record(folder.path(), program, variant), &Thresholds::predicting()));
        if !lucky.is_found(program) {
            wrong.push(format!(
                "{}: {:?} instead of {:?}: {:#?}",
                program.name, lucky.roots, program.expect, lucky.said
            ));
        }
        if !sure.said.is_empty() || !sure.hang.is_empty() {
            wrong.push(format!("{}, which cannot go wrong: {:#?}", program.name, sure.said));
        }
    }
    println!("{} pairs, {} wrong verdicts", LUCK.len(), wrong.len());
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// The first plan for a prediction makes the bug happen, and causes no error or hang in the fixed program.
#[test]
#[ignore = "slow; .ci/long runs it"]
fn predicted_bugs_can_be_provoked() {
    for kernel in LUCK {
        let [lucky, provoked] = [(); 2].map(|()| tempfile::tempdir().expect("a folder for traces"));
        let path = record(lucky.path(), kernel, "buggy");
        if judge(&path, &Thresholds::default()).has_error {
            assert_eq!(kernel.expect, ["data-race"], "{} fails without a delay", kernel.name);
            continue;
        }
        let (trace, problems) = read(&[path]).expect("a readable trace");
        let mut steering = Steering::default();
        steering.learn(&trace, &check(&trace, &problems, &Options { predict: true, ..Options::default() }), &[]);
        // Long enough for a loaded machine.
        let rules = Vec::from_iter(steering.plan(1).into_iter().map(|rule| Rule { duration_ns: 500_000_000, ..rule }));
        std::fs::write(provoked.path().join("plan"), plan::encode(1, &rules)).expect("a plan can be written");
        let [buggy, fixed] =
            ["buggy", "fixed"].map(|variant| judge(&record(provoked.path(), kernel, variant), &Thresholds::default()));
        assert!(buggy.has_error, "{} with {rules:?}: {:#?}", kernel.name, buggy.said);
        assert_eq!(buggy.hang.is_empty(), kernel.expect == ["data-race"], "{}: {:#?}", kernel.name, buggy.said);
        assert!(!fixed.has_error && fixed.hang.is_empty(), "{}, fixed: {:#?}", kernel.name, fixed.said);
    }
}
