//! Runs the examples of the documentation. The test is in this crate because they include the viewer.
//!
//! The blocks of a page run in order, by the word after their opening fence:
//!
//! - `console` runs in an empty folder. `$ ` starts a command, and other lines must appear in its output. `...` marks an omission.
//! - `console,sample` is the same in a copy of the repository, named `peerscope`. `cd` and `export` last. It needs Go and git.
//! - `diff FILE` edits a file in the current directory of those.
//! - Any other language with a name is saved as that file.
//! - `sh` has commands for the reader's own program, so only their options are checked.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use super::common::Folder;

const SAMPLE: &str = "console,sample";

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace")
}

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

/// Returns the words that name a source line, such as `raft.go:12`.
fn places(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"_.:".contains(c));
    words.map(|word| word.trim_end_matches(['.', ':'])).filter(|word| word.contains(".go:") || word.contains(".rs:"))
}

/// Returns the first part of the `quoted` lines that `output` lacks.
fn missing<'q>(quoted: &'q str, output: &str) -> Option<&'q str> {
    let words = normalized(output);
    let mut parts = quoted.lines().flat_map(|line| line.split("..."));
    let missing_words = parts.find(|part| !words.contains(&normalized(part)));
    missing_words.or_else(|| places(quoted).find(|place| !places(output).any(|printed| printed == *place)))
}

/// The shell in which the commands of one page run.
struct Session {
    folder: Folder,
    /// The `cd` and `export` commands so far.
    prelude: String,
}

impl Session {
    fn new() -> Session {
        Session { folder: Folder::new(), prelude: String::new() }
    }

    fn in_repository() -> Session {
        let mut session = Session::new();
        fs::create_dir(session.folder.path("peerscope")).expect("a new folder");
        session.prelude += "cd peerscope\n";
        for role in ["AUTHOR", "COMMITTER"] {
            session.prelude += &format!("export GIT_{role}_NAME=test GIT_{role}_EMAIL=test@example.com\n");
        }
        let copy = format!("tar -c -C '{}' --exclude target --exclude .git . | tar -x", root().display());
        let (status, output) = session.run(&format!("{copy} && git init -q && git add -A && git commit -qm copy"));
        assert_eq!(status, 0, "{output}");
        session
    }

    /// Runs `command`, and returns its exit status and output.
    fn run(&self, command: &str) -> (i32, String) {
        let mut command = command.to_owned();
        // A window would stay open.
        if command.starts_with("peerscope view") {
            command += " --screenshot view.png --size 900x600";
        }
        // A search must find the same failure each time.
        if !command.contains("--seed") {
            command = command.replace("peerscope search ", "peerscope search --seed 1 -j 1 ");
        }
        // On a slow machine, a minute has too few runs for an answer. The same command then continues.
        if command.starts_with("peerscope confirm") {
            command =
                format!("for _ in 1 2 3 4; do {command}; status=$?; [ $status = 2 ] || break; done; exit $status");
        }
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("exec 2>&1; PATH=$0:$PATH; {}{command}", self.prelude)]).arg(programs());
        shell.current_dir(self.folder.path("")).env_remove("PEERSCOPE_TRACE").env_remove("CARGO_TARGET_DIR");
        let run = shell.output().expect("a shell");
        let output = String::from_utf8_lossy(&run.stdout).into_owned();
        let Some(status @ (0 | 1)) = run.status.code() else { panic!("{command}: {}\n{output}", run.status) };
        (status, output)
    }

    fn check_console(&mut self, block: &str) {
        let mut status = 0;
        for step in format!("\n{block}").split("\n$ ").skip(1) {
            let (command, quoted) = step.split_once('\n').unwrap_or((step, ""));
            if command == "echo $?" {
                assert_eq!(status.to_string(), quoted.trim(), "{block}");
                continue;
            }
            let output;
            (status, output) = self.run(command);
            if let Some(part) = missing(quoted, &output) {
                panic!("`{command}` does not print `{part}`:\n{output}");
            }
            if command.starts_with("cd ") || command.starts_with("export ") {
                self.prelude += &format!("{command}\n");
            }
        }
    }

    /// Returns the path of `file` in the current directory.
    fn path(&self, file: &str) -> PathBuf {
        Path::new(self.run("pwd").1.trim_end()).join(file)
    }

    fn save(&self, file: &str, content: &str) {
        let path = self.path(file);
        fs::create_dir_all(path.parent().expect("a folder")).expect(file);
        fs::write(path, content).expect(file);
    }

    /// Edits `file` as a `diff` without headers says.
    fn apply(&self, file: &str, diff: &str) {
        let without = |sign: char| {
            let kept = diff.lines().filter(|line| !line.starts_with(sign));
            String::from_iter(kept.map(|line| format!("{}\n", line.get(1..).unwrap_or_default())))
        };
        let path = self.path(file);
        let source = fs::read_to_string(&path).expect(file);
        assert_eq!(source.matches(&without('+')).count(), 1, "{file} must have the old lines once:\n{diff}");
        fs::write(path, source.replace(&without('+'), &without('-'))).expect(file);
    }

    fn check_options(&self, block: &str) {
        for line in block.lines().filter_map(|line| line.strip_prefix("peerscope ")) {
            let mut words = line.split_whitespace().take_while(|word| !["--", "#", "|"].contains(word));
            let help = match words.next().expect("a command") {
                "view" => self.run("peerscope-viewer --help").1,
                command => self.run(&format!("peerscope {command} --help")).1,
            };
            for option in words.filter(|word| word.starts_with('-') && *word != "-") {
                let exists = help.split([' ', ',', '\n']).any(|word| word == option);
                assert!(exists, "unknown option {option} in `{line}`");
            }
        }
    }
}

/// Returns the path and the text of each page that has examples.
fn pages() -> Vec<(PathBuf, String)> {
    let mut paths = vec![root().join("README.md"), root().join("samples/README.md")];
    for folder in ["docs/guide", "docs/reference"] {
        paths.extend(fs::read_dir(root().join(folder)).expect("a folder").map(|entry| entry.expect("a page").path()));
    }
    paths.sort();
    Vec::from_iter(paths.into_iter().map(|path| (path.clone(), fs::read_to_string(path).expect("a page"))))
}

/// Returns the words after the opening fence of each block, and its content.
fn blocks(page: &str) -> impl Iterator<Item = (&str, &str)> {
    page.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n'))
}

#[test]
fn a_quote_may_have_other_numbers_but_not_another_source_line() {
    let output = "3 of 10 runs failed\n  at raft.go:123: lost";
    assert_eq!(missing("1 of 5 runs ... at raft.go:123", output), None);
    assert_eq!(missing("runs passed", output), Some("runs passed"));
    assert_eq!(missing("at raft.go:12", output), Some("raft.go:12"));
}

#[test]
fn examples_run_and_print_what_the_documentation_quotes() {
    let mut checked = 0;
    for (path, page) in pages() {
        println!("{}", path.display());
        let mut session = Session::new();
        for (info, block) in blocks(&page) {
            if let Some((language, name)) = info.split_once(' ')
                && language != "diff"
            {
                session.save(name, block);
                if language == "jsonl" {
                    let (_, log) = session.run(&format!("peerscope log {name} --format json"));
                    assert_eq!(log.matches("\"kind\":").count(), block.lines().count() - 1, "{log}");
                }
            } else if info == "console" {
                session.check_console(block);
                checked += 1;
            } else if info == "sh" {
                session.check_options(block);
            }
        }
    }
    assert!(checked > 10, "only {checked} console blocks");
}

#[test]
#[ignore = "needs Go; .ci/long runs it"]
fn searches_of_the_samples_print_what_the_guides_quote() {
    let mut pages = pages();
    pages.retain(|(_, page)| blocks(page).any(|(info, _)| info == SAMPLE));
    assert!(pages.len() > 3, "only {} pages use a sample", pages.len());
    for (path, page) in pages {
        println!("{}", path.display());
        let mut session = Session::in_repository();
        for (info, block) in blocks(&page) {
            if info == SAMPLE {
                session.check_console(block);
            } else if let Some(file) = info.strip_prefix("diff ") {
                session.apply(file, block);
            } else if let Some((_, file)) = info.split_once(' ') {
                session.save(file, block);
            }
        }
    }
}
