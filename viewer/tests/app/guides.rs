//! Runs the examples of the documentation. The test is in this crate because they include the viewer.
//!
//! Each page runs in an empty folder. A block whose language is followed by a name is saved as that file. In a
//! `console` block, `$ ` starts a command, and other lines must appear in its output; `...` marks an omission.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use super::common::Folder;

/// The folder with all three programs, which are built if they are missing.
fn programs() -> PathBuf {
    let viewer = Path::new(env!("CARGO_BIN_EXE_peerscope-viewer"));
    let folder = viewer.parent().expect("a program is in a folder");
    let are_there = ["peerscope", "peerscope-samples"].iter().all(|name| folder.join(name).exists());
    if !are_there {
        let mut build = Command::new(env!("CARGO"));
        build.args(["build", "-p", "peerscope-analyzer", "-p", "peerscope-samples", "--bins", "--target-dir"]);
        build.arg(folder.parent().expect("the target folder")).current_dir(env!("CARGO_MANIFEST_DIR"));
        assert!(build.status().expect("cargo runs").success());
    }
    folder.to_owned()
}

/// Removes what varies between runs: numbers, time units and line wrapping.
fn normalized(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_ascii_digit() || c == '.');
    words.filter(|word| !["", "ns", "us", "µs", "ms", "s"].contains(word)).collect::<Vec<_>>().join(" ")
}

/// Runs `command`, and returns its exit status and output.
fn run(folder: &Folder, command: &str) -> (i32, String) {
    // A window would stay open.
    let headless = if command.starts_with("peerscope view") { "--screenshot view.png --size 900x600" } else { "" };
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("PATH=$0:$PATH; {command} {headless} 2>&1")]).arg(programs());
    let run = shell.current_dir(folder.path("")).env_remove("PEERSCOPE_TRACE").output().expect("a shell");
    let output = String::from_utf8_lossy(&run.stdout).into_owned();
    let Some(status @ (0 | 1)) = run.status.code() else { panic!("{command}: {}\n{output}", run.status) };
    (status, output)
}

fn check_session(folder: &Folder, block: &str) {
    let mut status = 0;
    for step in format!("\n{block}").split("\n$ ").skip(1) {
        let (command, quoted) = step.split_once('\n').unwrap_or((step, ""));
        if command == "echo $?" {
            assert_eq!(status.to_string(), quoted.trim(), "{block}");
            continue;
        }
        let output;
        (status, output) = run(folder, command);
        for part in quoted.lines().flat_map(|line| line.split("...")) {
            assert!(normalized(&output).contains(&normalized(part)), "`{command}` does not print `{part}`:\n{output}");
        }
    }
}

/// Commands that need the reader's own program cannot run, but their options must exist.
fn check_options(folder: &Folder, block: &str) {
    for line in block.lines().filter_map(|line| line.strip_prefix("peerscope ")) {
        let mut words = line.split_whitespace().take_while(|word| !["--", "#", "|"].contains(word));
        let help = match words.next().expect("a command") {
            "view" => run(folder, "peerscope-viewer --help").1,
            command => run(folder, &format!("peerscope {command} --help")).1,
        };
        for option in words.filter(|word| word.starts_with('-') && *word != "-") {
            assert!(help.split([' ', ',', '\n']).any(|word| word == option), "unknown option {option} in `{line}`");
        }
    }
}

#[test]
fn examples_run_and_print_what_the_documentation_quotes() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut pages = vec![root.join("README.md"), root.join("samples/README.md")];
    for folder in ["docs/guide", "docs/topics", "docs/reference"] {
        pages.extend(fs::read_dir(root.join(folder)).expect("a folder").map(|entry| entry.expect("a page").path()));
    }
    let mut sessions = 0;
    for page in pages {
        println!("{}", page.display());
        let (folder, text) = (Folder::new(), fs::read_to_string(page).expect("a page"));
        for (info, block) in text.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n')) {
            if let Some((language, name)) = info.split_once(' ') {
                folder.file(name, block);
                if language == "jsonl" {
                    let (_, log) = run(&folder, &format!("peerscope log {name} --format json"));
                    assert_eq!(log.matches("\"kind\":").count(), block.lines().count() - 1, "{log}");
                }
            } else if info == "console" {
                check_session(&folder, block);
                sessions += 1;
            } else if info == "sh" {
                check_options(&folder, block);
            }
        }
    }
    assert!(sessions > 15, "only {sessions} console blocks");
}
