//! Snapshot tests of the full text that `peerscope check` prints for each sample program.
//!
//! Live runs differ in their thread interleaving, so their reports differ too, and normalizing them would hide what a
//! reader sees. One trace of each variant with findings is therefore stored as `reports/NAME.VARIANT.jsonl`, next to
//! its expected report. `verdicts.rs` checks that new runs give the same findings. The reports quote no source lines,
//! because the sources may have changed since the trace was recorded.
//!
//! After changing the wording of reports, update the snapshots and review the difference:
//!
//! ```text
//! PEERSCOPE_REPORTS=update cargo test -p peerscope-samples --test reports; git diff samples/tests/reports
//! ```
//!
//! To store another run of a variant, replace its trace, and then update the snapshots:
//!
//! ```text
//! peerscope-samples run NAME --variant VARIANT -o run.pscope
//! peerscope convert run.pscope samples/tests/reports/NAME.VARIANT.jsonl
//! ```

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use peerscope_detect::finding::Severity;
use peerscope_report::report::{self, Options, Report, Style};
use peerscope_samples::registry::{SAMPLES, Sample, Variant};
use peerscope_trace::read::read;

fn variants() -> impl Iterator<Item = (&'static Sample, &'static Variant)> {
    SAMPLES.iter().flat_map(|sample| sample.variants.iter().map(move |variant| (sample, variant)))
}

/// Returns the report of `check` for the trace at `path`, which is shown as `name`.
fn judge(path: &Path, name: &str) -> (Report, String) {
    let (trace, problems) = read(&[path.to_owned()]).expect("it is a trace");
    let mut report = report::check(&trace, &problems, &Options::default());
    name.clone_into(&mut report.traces[0].path);
    let mut text = Vec::new();
    report.write_text(&mut text, Style::Plain).expect("writes to memory succeed");
    (report, String::from_utf8(text).expect("UTF-8"))
}

/// Removes the machine and the time of the run from the trace's header.
fn forget_the_machine(path: &Path) {
    let text = fs::read_to_string(path).expect("the trace is readable");
    let (header, events) = text.split_once('\n').expect("it has a header");
    let header: serde_json::Value = serde_json::from_str(header).expect("the header is JSON");
    let meta: serde_json::Map<_, _> = ["sample", "variant", "seed", "test", "tasks"]
        .into_iter()
        .filter_map(|key| Some((key.to_owned(), header["meta"].get(key)?.clone())))
        .collect();
    let meta = serde_json::Value::Object(meta);
    let text = format!("{{\"peerscope\":1,\"unit\":\"ns\",\"meta\":{meta}}}\n{events}");
    fs::write(path, text).expect("the trace is writable");
}

#[test]
fn sample_reports_match_their_golden_files() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/reports");
    let updates = std::env::var("PEERSCOPE_REPORTS").is_ok_and(|wish| wish == "update");
    let mut changed = Vec::new();
    for (sample, variant) in variants().filter(|(_, variant)| !variant.expect.is_empty() || !variant.also.is_empty()) {
        let name = format!("{}.{}", sample.name, variant.name);
        let file = |extension: &str| folder.join(format!("{name}.{extension}"));
        let (trace, text): (PathBuf, PathBuf) = (file("jsonl"), file("txt"));
        assert!(trace.exists(), "{name} has no committed trace: see this file's header for how to add one");
        if updates {
            forget_the_machine(&trace);
        }
        let (report, said) = judge(&trace, &format!("{name}.jsonl"));
        let roots = report.findings.iter().filter(|it| it.severity != Severity::Info && it.caused_by.is_empty());
        let mut roots: Vec<_> = roots.map(|it| it.detector).collect();
        roots.sort_unstable();
        roots.dedup();
        // The trace may not prove why the test has failed. The golden file shows whether it does.
        roots.retain(|detector| *detector != "test-failed" || variant.expect.contains(detector));
        assert_eq!(roots, variant.expect, "{name}: the committed trace is out of date");
        if updates {
            fs::write(&text, &said).expect("the folder is writable");
        }
        if fs::read_to_string(&text).unwrap_or_default() != said {
            changed.push(format!("{name} is told in other words than {}:\n{said}", text.display()));
        }
    }
    assert!(changed.is_empty(), "{}\n(PEERSCOPE_REPORTS=update rewrites them for review)", changed.join("\n"));
}

/// The report of a correct run has only what was checked, and the verdict.
#[test]
fn the_report_of_a_correct_run_lists_what_was_checked() {
    let folder = tempfile::tempdir().expect("a folder for traces");
    for (sample, variant) in variants().filter(|(_, variant)| variant.expect.is_empty() && variant.also.is_empty()) {
        let name = format!("{}.{}", sample.name, variant.name);
        let path = folder.path().join(format!("{name}.pscope"));
        let run = Command::new(env!("CARGO_BIN_EXE_peerscope-samples"))
            .args(["run", sample.name, "--variant", variant.name, "-o"])
            .arg(&path)
            .env_remove("PEERSCOPE_TRACE")
            .output()
            .expect("the samples' own program runs");
        assert!(run.status.success(), "{name}: {}", String::from_utf8_lossy(&run.stderr));
        let (_, said) = judge(&path, &name);
        let [verdict, file] = said.lines().collect::<Vec<_>>()[..] else { panic!("{said}") };
        assert!(
            verdict.starts_with("no findings; ") && verdict.ends_with(" clean") && file.starts_with(&name),
            "{said}"
        );
    }
}
