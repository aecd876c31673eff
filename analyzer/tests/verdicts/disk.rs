//! Runs the probes of `../probes/disk/probes.txt` against the disks of Go's nodes, those of Rust's, and the kernel.

#[path = "../probes/disk/rust/calls.rs"]
#[allow(dead_code, reason = "only the interpreters make calls")]
mod calls;
mod probes;

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::{MetadataExt, chown};
use std::path::PathBuf;

use self::probes::Probe;
use crate::project::{Project, folder};

const TEST: &str = "peerscope test --simulate --values never --schedule steps.toml -- $TESTS";
/// Long enough for the syncs of any probe.
const PROBE_MS: u64 = 5000;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Crash {
    None,
    Kill,
    Loss,
}

fn is_root() -> bool {
    fs::metadata("/proc/self").unwrap().uid() == 0
}

/// Without its capabilities, root is subject to all permissions, as any other user is. It still owns its toolchains.
fn unprivileged(command: &str) -> String {
    let prefix = if is_root() { "setpriv --bounding-set=-all --inh-caps=-all " } else { "" };
    format!("{prefix}env TMPDIR=\"$PWD/.tmp\" {command}")
}

fn runnable_probes() -> Vec<Probe> {
    let mut all = probes::all();
    let protects_links = fs::read_to_string("/proc/sys/fs/protected_hardlinks").is_ok_and(|it| it.trim() == "1");
    if !is_root() || !protects_links {
        eprintln!("skipped the probes with another user's file, which need root and fs.protected_hardlinks");
        all.retain(|probe| probe.foreign.is_none());
    }
    all
}

/// Each restart begins a probe, and the last one lists their files.
fn schedule(probes: &[&Probe], crash: Crash) -> String {
    let mut text = String::from("version = 9\nseed = 1\nsimulated = true\n");
    let mut add = |action: &str, amount: u64, wait: u64| {
        text += &format!("[[step]]\naction = '{action}'\namount = {amount}\nwait_ms = {wait}\n");
    };
    if crash == Crash::Loss {
        add("power-loss", 0, 0);
    }
    // The clients would otherwise take most of the time.
    add("steady-commands", 1000, 0);
    // A task can then act during the sync of another.
    add("slow-disk", 500, 0);
    for probe in probes {
        add("restart-all", 0, PROBE_MS + probe.sleeps_ms());
    }
    add("restart-all", 0, PROBE_MS);
    text
}

fn outside(project: &Project, index: usize) -> PathBuf {
    project.path(&format!(".outside/{index}"))
}

/// Writes the script, the schedule and the files outside the node.
fn prepare(project: &Project, probes: &[&Probe], crash: Crash) {
    project.expect("rm -rf .outside outcomes.txt && mkdir -p .tmp", 0, "");
    let mut scripts = Vec::new();
    for (index, probe) in probes.iter().enumerate() {
        let outside = outside(project, index);
        fs::create_dir_all(&outside).unwrap();
        for (path, text) in &probe.given {
            let Some(name) = path.strip_prefix("$OUT/") else { continue };
            if name.ends_with('/') {
                fs::create_dir(outside.join(name)).unwrap();
            } else {
                fs::write(outside.join(name), text).unwrap();
            }
            if probe.foreign == Some(path) {
                const NOBODY: u32 = 65_534;
                chown(outside.join(name), Some(NOBODY), Some(NOBODY)).unwrap();
            }
        }
        scripts.push(probes::compile(&probe.steps(index, crash != Crash::None), &outside));
    }
    project.write("script.txt", &scripts.join("\n\n"));
    project.write("steps.toml", &schedule(probes, crash));
}

/// Runs the probes in one process, and describes what is not as they expect.
fn mismatches(project: &Project, command: &str, probes: &[&Probe], crash: Crash) -> Vec<String> {
    prepare(project, probes, crash);
    let report = project.expect(command, 0, "");
    let outcomes = fs::read_to_string(project.path("outcomes.txt")).unwrap();
    assert_eq!(outcomes.lines().count(), probes.len(), "{report}");
    let mut all = Vec::new();
    for (index, (probe, outcome)) in probes.iter().zip(outcomes.lines()).enumerate() {
        let (results, inside) = outcome.split_once('\t').unwrap();
        for (step, result) in probe.steps(index, crash != Crash::None).iter().zip(results.split(' ')) {
            if !probes::allows(step, result.parse().unwrap()) {
                all.push(format!("{}: `{step}` gives {result}", probe.name));
            }
        }
        let outside = calls::state(&outside(project, index), "$OUT/").join(" ");
        let state = BTreeSet::from_iter(inside.split_whitespace().chain(outside.split_whitespace()));
        let expected = if crash == Crash::Loss { probe.after_loss } else { probe.after_kill };
        if state != expected.split_whitespace().collect() {
            all.push(format!("{}: {crash:?} leaves {state:?}, and not `{expected}`", probe.name));
        }
    }
    if crash == Crash::Loss {
        for gap in BTreeSet::from_iter(probes::all().into_iter().flat_map(|probe| probe.gaps)) {
            if report.contains(gap) != probes[0].gaps.contains(&gap) {
                all.push(format!("{}: the gap `{gap}` is missing or unexpected in:\n{report}", probes[0].name));
            }
        }
    }
    all
}

fn check_model(project: &Project, command: &str) {
    let probes = runnable_probes();
    let (refused, allowed): (Vec<_>, Vec<_>) = probes.iter().partition(|probe| probe.refusal.is_some());
    let mut all = mismatches(project, command, &allowed, Crash::Kill);
    let (plain, with_gaps): (Vec<_>, Vec<_>) = allowed.into_iter().partition(|probe| probe.gaps.is_empty());
    all.extend(mismatches(project, command, &plain, Crash::Loss));
    // A run records each gap once, so one probe would hide that another lacks it.
    for probe in with_gaps {
        all.extend(mismatches(project, command, &[probe], Crash::Loss));
    }
    assert!(all.is_empty(), "{}", all.join("\n"));
    // The nodes have left directories that are closed.
    project.expect("find .tmp -name data", 0, "not data");

    for probe in refused {
        prepare(project, &[probe], Crash::Kill);
        project.expect(
            &format!("{command}; find . -name stray"),
            0,
            &format!("{}\nnot /stray$", regex::escape(probe.refusal.unwrap())),
        );
    }
}

fn go_project() -> Project {
    let project = Project::new(folder("../probes/disk/go"));
    project.write(
        "go.mod",
        "module a\ngo 1.22\nrequire example.com/bypass v0.0.0\nreplace example.com/bypass => ./bypass\n",
    );
    project.write("bypass/go.mod", "module example.com/bypass\ngo 1.22\n");
    project
}

#[test]
#[ignore = "needs Go"]
fn go_has_the_expected_results() {
    let project = go_project();
    check_model(&project, &unprivileged(&format!("{TEST} -timeout 24h -run Probes")));

    project.write("steps.toml", &schedule(&[], Crash::Loss));
    project.expect(&format!("{TEST} -run 'CHas|UnixSync'"), 0, "2 passed");
}

#[test]
#[ignore = "builds the peerscope crate"]
fn rust_has_the_expected_results() {
    let (project, environment) = Project::with_nodes("disk");
    check_model(&project, &unprivileged(&format!("{environment} {TEST}")));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn the_kernel_has_the_expected_results() {
    let project = Project::new(folder("../probes/disk/rust"));
    let probes = runnable_probes();
    let allowed = Vec::from_iter(probes.iter().filter(|probe| probe.refusal.is_none()));
    let command = format!("rustc --edition 2024 kernel.rs && {} && chmod -R u+rwx node", unprivileged("./kernel"));
    let all = mismatches(&project, &command, &allowed, Crash::None);
    assert!(all.is_empty(), "{}", all.join("\n"));
}
