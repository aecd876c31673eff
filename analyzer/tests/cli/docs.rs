//! Tests that the documentation matches the repository: its links and paths exist, and the references cover the source.

use std::fs;
use std::path::{Path, PathBuf};

const CRATES: [&str; 4] = ["analyzer/", "samples/", "trace-macros/", "viewer/"];

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace")
}

fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(root().join(&path)).unwrap_or_else(|error| panic!("{}: {error}", path.as_ref().display()))
}

fn files(folders: &[&str], extension: &str) -> Vec<PathBuf> {
    let mut pending: Vec<_> = folders.iter().map(|folder| root().join(folder)).collect();
    let mut found = Vec::new();
    while let Some(path) = pending.pop() {
        if path.extension().is_some_and(|other| other == extension) {
            found.push(path);
        } else if path.is_dir() && !path.ends_with("target") {
            pending.extend(fs::read_dir(path).expect("a folder").map(|entry| entry.expect("an entry").path()));
        }
    }
    assert!(!found.is_empty(), "no .{extension} file in {folders:?}");
    found
}

fn pages() -> Vec<PathBuf> {
    files(&[&CRATES[..], &["docs", "README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "CHANGELOG.md"]].concat(), "md")
}

/// Every part of `text` between `open` and the next `close`.
fn between<'t>(text: &'t str, open: &'t str, close: &'t str) -> impl Iterator<Item = &'t str> {
    text.split(open).skip(1).filter_map(move |rest| Some(rest.split_once(close)?.0))
}

fn has_heading(page: &Path, anchor: &str) -> bool {
    read(page).lines().filter(|line| line.starts_with('#')).any(|line| {
        let title = line.replace(|c: char| !c.is_alphanumeric() && !" -_".contains(c), "");
        title.trim().replace(' ', "-").to_lowercase() == anchor
    })
}

/// `at_least` guards against a source scan that no longer matches.
#[track_caller]
fn assert_documented(page: &str, names: impl Iterator<Item = impl AsRef<str>>, at_least: usize) {
    let mut names: Vec<_> = names.map(|name| format!("`{}`", name.as_ref())).collect();
    assert!(names.len() >= at_least, "the scan found only {names:?}");
    names.retain(|name| !page.contains(name));
    assert!(names.is_empty(), "not documented: {names:?}");
}

#[test]
fn links_and_cited_paths_exist() {
    let mut broken = Vec::new();
    for page in pages() {
        let prose: String = read(&page).split("```").step_by(2).collect();
        for link in between(&prose, "](", ")").filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            if !target.exists() || !(anchor.is_empty() || has_heading(&target, anchor)) {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
        let code = prose.split('`').skip(1).step_by(2);
        let is_path = |code: &&str| CRATES.iter().chain(&["docs/", ".ci/"]).any(|top| code.starts_with(top));
        let mut paths: Vec<_> = code.filter(is_path).map(str::to_owned).collect();
        // A table headed "In `folder/`" lists that folder's entries in its first column.
        for (folder, rows) in between(&prose, "| In `", "\n\n").filter_map(|table| table.split_once('`')) {
            let entries = between(rows, "\n| ", " |").flat_map(|cell| cell.split('`').skip(1).step_by(2));
            paths.extend(entries.map(|entry| format!("{folder}{entry}")));
        }
        paths.retain(|path| !root().join(path).exists());
        broken.extend(paths.iter().map(|path| format!("{}: {path}", page.display())));
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn the_guide_to_nodes_shows_the_tests_of_the_samples() {
    let guide = read("docs/guide/nodes.md");
    let tests =
        files(&["samples/rust-store/tests"], "rs").into_iter().chain(["samples/go-store/scenario_test.go".into()]);
    for text in tests.map(read) {
        assert!(guide.contains(text.split_once("\n\n").expect("a header").1), "the guide lacks:\n{text}");
    }
}

#[test]
fn rust_examples_are_doctests() {
    let includes = read("samples/src/lib.rs");
    for page in pages().iter().filter(|page| read(page).contains("```rust")) {
        let name = page.strip_prefix(root()).expect("a page of the repository").display();
        assert!(includes.contains(&format!("\"../../{name}\"")), "include {name} in samples/src/lib.rs");
    }
}

#[test]
fn environment_variables_are_documented() {
    let source: String = files(&CRATES, "rs").iter().filter(|file| !file.ends_with(file!())).map(read).collect();
    // Tests pass the `TEST_` variables to their own child processes.
    let names = between(&source, "\"PEERSCOPE_", "\"")
        .filter(|name| !name.is_empty() && !name.starts_with("TEST_"))
        .filter(|name| name.chars().all(|c| c.is_ascii_uppercase() || c == '_'));
    let pages = read("docs/reference/configuration.md") + &read("CONTRIBUTING.md");
    assert_documented(&pages, names.map(|name| format!("PEERSCOPE_{name}")), 10);
}

#[test]
fn settings_features_and_header_keys_are_documented() {
    let configuration = read("docs/reference/configuration.md");
    for (file, page) in [
        ("analyzer/report/src/settings.rs", &configuration),
        ("trace-macros/format/src/json/header.rs", &read("docs/reference/trace-format.md")),
    ] {
        let source = read(file);
        let match_arms = source.lines().filter_map(|line| line.split_once("\" =>")?.0.rsplit('"').next());
        assert_documented(page, match_arms, 5);
    }
    let manifests = read("trace-macros/Cargo.toml") + &read("analyzer/Cargo.toml");
    let lines = between(&manifests, "[features]", "\n[").flat_map(str::lines);
    let features = lines.filter_map(|line| Some(line.split_once(" = [")?.0));
    assert_documented(&configuration, features.filter(|name| *name != "default"), 9);
}

#[test]
fn the_readme_opens_with_its_commands_and_quotes_the_benchmarks() {
    let (readme, benchmarks) = (read("README.md"), read("docs/benchmarks.md"));
    let first_block = between(&readme, "```sh\n", "```").next().expect("a block");
    let commands: Vec<_> = first_block.lines().filter_map(|line| line.split("  ").next()).collect();
    assert_eq!(commands, ["cargo run --bin peerscope-samples -- demo", "cargo test"]);
    let figures = between(&readme, "| Measure | Result |\n|---|---|\n", "\n\n").next().expect("the figures");
    for row in figures.lines() {
        assert!(benchmarks.contains(row.split('|').nth(2).expect("a result").trim()), "not in the benchmarks: {row}");
    }
}
