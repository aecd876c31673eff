//! Guesses which packages a simulated build can leave out.
//!
//! Cargo compiles every dev-dependency for every test, even a large one that only the benchmarks use. A simulation has
//! a build of its own, so it would compile them all a second time. A wrong guess costs only time: the compiler fails on
//! the placeholder of a package that is needed, and the build is repeated with all packages.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs;
use std::path::PathBuf;

use peerscope_report::project_files::is_build;
use serde::Deserialize;

use super::command;
use super::workspace::{Package, Target, Workspace};
use crate::os::listing;

/// The dependencies of each package, by name. All versions of a package count as one.
type Graph = BTreeMap<String, Vec<String>>;

/// The dev-dependencies that no source of `command` mentions, and the packages that only they need.
pub(super) fn packages(workspace: &Workspace, command: &[OsString]) -> Vec<String> {
    let lock_file = fs::read_to_string(workspace.root.join("Cargo.lock")).unwrap_or_default();
    let mut graph = parse_lock_file(&lock_file).unwrap_or_default();
    for member in &workspace.packages {
        let unused = unused_dependencies(member, command);
        graph.entry(member.name.clone()).or_default().retain(|name| !unused.contains(name.as_str()));
    }
    unreachable(graph, workspace.packages.iter().map(|member| member.name.clone()).collect())
}

#[derive(Deserialize)]
struct LockFile {
    package: Vec<LockedPackage>,
}

#[derive(Deserialize)]
struct LockedPackage {
    name: String,
    /// Each is a name, followed by its version if there are several.
    #[serde(default)]
    dependencies: Vec<String>,
}

fn parse_lock_file(text: &str) -> Option<Graph> {
    let mut graph = Graph::new();
    for package in toml::from_str::<LockFile>(text).ok()?.package {
        let names = package.dependencies.iter().filter_map(|it| it.split(' ').next());
        graph.entry(package.name).or_default().extend(names.map(str::to_owned));
    }
    Some(graph)
}

fn unreachable(mut graph: Graph, mut roots: Vec<String>) -> Vec<String> {
    while let Some(name) = roots.pop() {
        roots.extend(graph.remove(&name).into_iter().flatten());
    }
    graph.into_keys().collect()
}

fn unused_dependencies<'p>(package: &'p Package, command: &[OsString]) -> BTreeSet<&'p str> {
    let sources = Vec::from_iter(sources(package, command).iter().filter_map(|file| fs::read_to_string(file).ok()));
    let mut unused = BTreeSet::from_iter(package.dependencies.iter().map(|it| it.name.as_str()));
    for dependency in &package.dependencies {
        let name = dependency.rename.as_ref().unwrap_or(&dependency.name).replace('-', "_");
        if dependency.kind.as_deref() != Some("dev") || sources.iter().any(|source| source.contains(&name)) {
            unused.remove(dependency.name.as_str());
        }
    }
    unused
}

/// The Rust files in the directories of the selected targets, except for the main files of other targets.
fn sources(package: &Package, command: &[OsString]) -> BTreeSet<PathBuf> {
    let (selected, others): (Vec<_>, Vec<_>) = package.targets.iter().partition(|it| is_selected(it, command));
    let mut files = BTreeSet::new();
    for directory in BTreeSet::from_iter(selected.iter().filter_map(|target| target.src_path.parent())) {
        // A missing source only makes the guess wrong.
        let all = listing::sources(directory, |entry| !is_build(entry.path())).unwrap_or_default();
        files.extend(all.into_iter().filter(|file| file.extension().is_some_and(|it| it == "rs")));
    }
    files.retain(|file| others.iter().all(|target| target.src_path != *file));
    files
}

/// Whether `command` compiles `target` with the dev-dependencies.
fn is_selected(target: &Target, command: &[OsString]) -> bool {
    const KINDS: [(&str, &str); 4] =
        [("bin", "--bins"), ("test", "--tests"), ("example", "--examples"), ("bench", "--benches")];
    let has = |flag: &str| command::has_flag(command, flag);
    let names = |kind: &str| command::without_option(command, &format!("--{kind}")).1;
    let has_library = has("--lib") || has("--doc");
    let is_default = !has_library && KINDS.iter().all(|(kind, all)| !has(all) && names(kind).is_empty());
    let is_named = match KINDS.iter().find(|(kind, _)| target.is(kind)) {
        Some((kind, all)) => has(all) || names(kind).iter().any(|name| *name == *target.name),
        None if target.is("custom-build") => return false,
        None => has_library,
    };
    is_named || has("--all-targets") || target.test && has("--tests") || is_default && !target.is("bench")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const LOCK_FILE: &str = r#"package = [
        { name = "own", dependencies = ["bench-kit", "mock 2.0.0", "shared"] },
        { name = "bench-kit", dependencies = ["plots", "shared"] },
        { name = "mock" }, { name = "plots" }, { name = "shared" },
    ]"#;

    #[test]
    fn only_what_the_selected_targets_mention_is_built() {
        let root = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(&path, text)).unwrap();
            path
        };
        file("Cargo.lock", LOCK_FILE);
        let workspace = serde_json::json!({ "workspace_root": root.path(), "target_directory": "", "packages": [{
            "name": "own",
            "dependencies": [
                { "name": "bench-kit", "kind": "dev" }, { "name": "mock", "kind": "dev", "rename": "fake" },
                { "name": "shared" }, { "name": "shared", "kind": "dev" },
            ],
            "targets": [
                { "name": "own", "kind": ["lib"], "test": true, "src_path": file("src/lib.rs", "") },
                { "name": "a", "kind": ["test"], "test": true, "src_path": file("tests/a.rs", "use fake::Clock;") },
                { "name": "b", "kind": ["test"], "test": true, "src_path": file("tests/b.rs", "") },
                { "name": "c", "kind": ["bench"], "src_path": file("benches/c.rs", "use bench_kit::*;") },
            ],
        }]});
        let workspace = serde_json::from_value(workspace).unwrap();
        for (line, expected) in [
            ("cargo test", "bench-kit plots"),
            ("cargo test --lib --test=a", "bench-kit plots"),
            ("cargo test --test b -- --all-targets", "bench-kit mock plots"),
            ("cargo test --benches", "mock"),
            ("cargo test --all-targets", ""),
        ] {
            let command = Vec::from_iter(line.split(' ').map(OsString::from));
            assert_eq!(packages(&workspace, &command).join(" "), expected, "{line}");
        }
    }

    proptest! {
        #![proptest_config(peerscope_test_support::seeded())]

        #[test]
        fn a_damaged_lock_file_never_leaves_out_a_member(at in 0..LOCK_FILE.len(), damage in "[ -~]{0,3}") {
            let text = [&LOCK_FILE[..at], &damage, &LOCK_FILE[at + 1..]].concat();
            let unused = unreachable(parse_lock_file(&text).unwrap_or_default(), vec!["own".into()]);
            prop_assert!(!unused.contains(&"own".into()));
        }
    }
}
