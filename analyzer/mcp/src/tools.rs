//! The tools: their arguments, and the `peerscope` command line that each one runs.
//!
//! The documentation of an argument is also its description for the model.

use std::path::PathBuf;
use std::{fs, io};

use rmcp::RoleServer;
use rmcp::schemars::{self, JsonSchema};
use rmcp::service::RequestContext;
use serde::Deserialize;
use serde_json::Value;
use tokio::process::Command;

use crate::{arguments, child, expression};

const MAX_SECONDS: u32 = 1800;

type Call = RequestContext<RoleServer>;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Search {
    /// The exact name of one test, whose first failure ends the search. By default, all tests of the configured command
    /// are searched.
    test: Option<String>,
    /// How long to search, not counting the build. The default is 30.
    seconds: Option<u32>,
    /// The first seed, to repeat a search. By default it is new.
    seed: Option<u64>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ConfirmFix {
    /// The path of a unified diff inside the project. It is applied to a copy, and compared with the working tree.
    patch: Option<String>,
    /// Without `patch`: the git revision that has the bug, which is compared with the working tree. The default is HEAD.
    against: Option<String>,
    /// The exact name of one test. By default, all tests of the configured command are used.
    test: Option<String>,
    /// How long to search at most, not counting the builds. The default is 60.
    seconds: Option<u32>,
    /// The most runs in each step of the comparison. By default only the time limits them.
    runs: Option<u32>,
    /// The first seed, to repeat a comparison. By default it is new.
    seed: Option<u64>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReadFinding {
    /// The number of a failed run. The default is the latest.
    run: Option<usize>,
    /// A detector's name, such as `double-vote`, to read only its findings.
    detector: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Why {
    /// The number of a failed run. The default is the latest.
    run: Option<usize>,
    /// Ask about the last execution of this `file:line`, or why it never ran. By default, ask about the failure.
    line: Option<String>,
    /// Ask about this variable or field, spelled as in the source.
    value: Option<String>,
    /// How many statements to show. The default is 12.
    places: Option<u8>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Print {
    /// The number of a failed run. The default is the latest.
    run: Option<usize>,
    /// The lines whose executions to list, each as `file:line`.
    lines: Vec<String>,
    /// What to print there, in the program's language, such as `args` or `len(kv.shards[key])`. An expression can use
    /// variables, fields, indexes, arithmetic and comparisons, and call only `len` and the like. By default, a Go line
    /// shows its operands, its outcome and what it assigns.
    #[serde(default)]
    expressions: Vec<String>,
    /// List only the executions that match this filter, such as `peer:0 shard==2`.
    r#where: Option<String>,
    /// List only those in this range of time, such as `1.5s..2s`. Either end may be missing.
    time: Option<String>,
    /// List only this many, from the first on.
    first: Option<u32>,
    /// List only this many, up to the last.
    last: Option<u32>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Lines {
    /// The number of a failed run. The default is the latest.
    run: Option<usize>,
    /// A `file` or `file:function`. By default, list the functions with their counts.
    file: Option<String>,
    /// Count only on this peer, such as "0" or, with several clusters, "100/0". Two peers are compared side by side.
    #[serde(default)]
    peers: Vec<String>,
    /// Count only in this range of time, such as `1.5s..2s`. Two ranges are compared side by side.
    #[serde(default)]
    times: Vec<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Follow {
    /// The number of a failed run. The default is the latest.
    run: Option<usize>,
    /// A string or an integer, such as `v26`. Digits in double quotes are only a string.
    value: String,
    /// Show only this peer, such as "0" or, with several clusters, "100/0".
    peer: Option<String>,
    /// Show only this range of time, such as `1.5s..2s`. Either end may be missing.
    time: Option<String>,
    /// List this many steps one by one, from the first on. By default, steps that repeat a line are folded.
    first: Option<u32>,
    /// List this many steps one by one, up to the last.
    last: Option<u32>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Around {
    /// The number of a failed run. The default is the latest.
    run: Option<usize>,
    /// The number of an event, which a finding shows as `#N`.
    event: u32,
}

/// A failed run that the other tools can examine.
struct Run {
    folder: String,
    /// The directory of its version of the source.
    source_root: PathBuf,
}

pub(crate) struct Tools {
    peerscope: PathBuf,
    command: Vec<String>,
    project: PathBuf,
    /// Holds the runs until the server ends.
    scratch: PathBuf,
    /// How many directories it has had.
    directories: usize,
    runs: Vec<Run>,
    /// The schedules of the failures that the last search found.
    schedules: Vec<PathBuf>,
}

impl Tools {
    pub(crate) fn new(peerscope: PathBuf, command: Vec<String>, scratch: PathBuf) -> io::Result<Tools> {
        let project = fs::canonicalize(".")?;
        Ok(Tools { peerscope, command, project, scratch, directories: 0, runs: Vec::new(), schedules: Vec::new() })
    }

    pub(crate) async fn search(&mut self, asked: Search, call: &Call) -> Result<String, String> {
        let mut command = self.searching("search", asked.seconds.unwrap_or(30), asked.seed)?;
        // The tool `why` needs the values.
        // With several workers, the same seed can lead to other runs.
        command.args(asked.seed.map(|_| "-j1"));
        command.arg("--values=auto").args(asked.test.is_some().then_some("--until-failure"));
        command.arg("--").args(arguments::select_test(&self.command, asked.test.as_deref())?);
        let results = parse(&child::output(command, call).await?)?;
        let mut text = results["text"].as_str().unwrap_or_default().to_owned();
        let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
        self.schedules.clear();
        for test in list(&results["tests"]) {
            for failure in list(&test["failures"]) {
                self.schedules.extend(failure["schedule"].as_str().map(PathBuf::from));
                let number = self.remember(&failure["folder"], &results["source_root"]);
                let name = test["name"].as_str().unwrap_or_default();
                text.extend(number.map(|number| format!("\nThe failed run of {name} has the number {number}.")));
            }
        }
        Ok(text)
    }

    pub(crate) async fn confirm_fix(&mut self, asked: ConfirmFix, call: &Call) -> Result<String, String> {
        let mut command = self.searching("confirm", asked.seconds.unwrap_or(60), asked.seed)?;
        command.args(asked.runs.map(|runs| format!("-n{runs}")));
        if let Some(patch) = &asked.patch {
            command.arg("--patch").arg(arguments::file_in(&self.project, patch)?);
        }
        if let Some(revision) = &asked.against {
            command.args(["--against", arguments::word("against", revision)?]);
        }
        // Without a seed, `confirm` remembers the failures by itself.
        command.args(
            self.schedules
                .first()
                .filter(|_| asked.seed.is_some())
                .iter()
                .flat_map(|file| ["--schedule".as_ref(), file.as_os_str()]),
        );
        command.arg("--").args(arguments::select_test(&self.command, asked.test.as_deref())?);
        let answer = parse(&child::output(command, call).await?)?;
        let (text, results) = (answer["text"].as_str().unwrap_or_default(), &answer["new_failure"]["results"]);
        Ok(match self.remember(&results["folder"], &results["source_root"]) {
            Some(number) => format!("{text}\nThe failed run has the number {number}."),
            None => text.into(),
        })
    }

    pub(crate) async fn read_finding(&self, asked: ReadFinding, call: &Call) -> Result<String, String> {
        let mut command = self.examining("check", asked.run)?;
        command.arg("--verbose").args(asked.detector.map(|name| format!("--only={name}")));
        child::output(command, call).await
    }

    pub(crate) async fn why(&self, asked: Why, call: &Call) -> Result<String, String> {
        let mut command = self.examining("why", asked.run)?;
        command.args(asked.line.as_deref().map(|line| arguments::word("line", line)).transpose()?);
        command.args(asked.value.map(|name| format!("--value={name}")));
        command.args(asked.places.map(|count| format!("--places={count}")));
        child::output(command, call).await
    }

    pub(crate) async fn print(&self, asked: Print, call: &Call) -> Result<String, String> {
        if asked.lines.is_empty() {
            return Err("invalid `lines`: expected at least one `file:line`".into());
        }
        let mut command = self.examining("print", asked.run)?;
        command.args(asked.r#where.map(|filter| format!("--where={filter}")));
        select_rows(&mut command, asked.time, asked.first, asked.last);
        command.arg("--");
        for line in &asked.lines {
            command.arg(arguments::line(line)?);
        }
        for text in &asked.expressions {
            command.arg(expression::read_only(text)?);
        }
        child::output(command, call).await
    }

    pub(crate) async fn lines(&self, asked: Lines, call: &Call) -> Result<String, String> {
        let mut command = self.examining("lines", asked.run)?;
        command.args(asked.file.as_deref().map(|file| arguments::place("file", file)).transpose()?);
        command.args(asked.peers.iter().map(|peer| format!("--peer={peer}")));
        command.args(asked.times.iter().map(|range| format!("--time={range}")));
        child::output(command, call).await
    }

    pub(crate) async fn follow(&self, asked: Follow, call: &Call) -> Result<String, String> {
        let mut command = self.examining("follow", asked.run)?;
        command.args(asked.peer.map(|peer| format!("--peer={peer}")));
        select_rows(&mut command, asked.time, asked.first, asked.last);
        command.args(["--", &asked.value]);
        child::output(command, call).await
    }

    pub(crate) async fn show_log(&self, asked: Around, call: &Call) -> Result<String, String> {
        let mut command = self.examining("log", asked.run)?;
        command.arg(format!("--around={}", asked.event));
        child::output(command, call).await
    }

    pub(crate) async fn show_state(&self, asked: Around, call: &Call) -> Result<String, String> {
        let mut command = self.examining("state", asked.run)?;
        command.arg(format!("--at=event:{}", asked.event));
        child::output(command, call).await
    }

    /// The start of a command that runs tests.
    fn searching(&mut self, subcommand: &str, seconds: u32, seed: Option<u64>) -> Result<Command, String> {
        if !(1..=MAX_SECONDS).contains(&seconds) {
            return Err(format!("invalid `seconds`: expected 1 to {MAX_SECONDS}"));
        }
        self.directories += 1;
        let mut command = Command::new(&self.peerscope);
        command
            .args([subcommand, "--format=json", &format!("--for={seconds}s")])
            .args(seed.map(|it| format!("--seed={it}")));
        command.arg("-o").arg(self.scratch.join(self.directories.to_string()));
        Ok(command)
    }

    /// The start of a command that reads a failed run.
    fn examining(&self, subcommand: &str, run: Option<usize>) -> Result<Command, String> {
        let run = run.unwrap_or(self.runs.len()).checked_sub(1).and_then(|index| self.runs.get(index));
        let run =
            run.ok_or("there is no such failed run; `search` and `confirm_fix` make them, and give their numbers")?;
        let mut command = Command::new(&self.peerscope);
        command.args([subcommand, &run.folder]).current_dir(&run.source_root);
        Ok(command)
    }

    /// Gives the failed run in `folder` a number.
    fn remember(&mut self, folder: &Value, source_root: &Value) -> Option<usize> {
        let source_root = source_root.as_str().map_or_else(|| self.project.clone(), PathBuf::from);
        self.runs.push(Run { folder: folder.as_str()?.into(), source_root });
        Some(self.runs.len())
    }
}

/// Adds the options with which `print` and `follow` shorten their lists.
fn select_rows(command: &mut Command, time: Option<String>, first: Option<u32>, last: Option<u32>) {
    command.args(time.map(|range| format!("--time={range}")));
    command.args(first.map(|count| format!("--first={count}")));
    command.args(last.map(|count| format!("--last={count}")));
}

fn parse(output: &str) -> Result<Value, String> {
    serde_json::from_str(output).map_err(|error| format!("cannot read the output of peerscope: {error}"))
}
