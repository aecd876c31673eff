//! The parent process of the recorder benchmark. It runs each benchmark case as a child process, in interleaved rounds,
//! and passes the results to [`tables`].

mod figures;
mod tables;

use std::collections::HashMap;
use std::error::Error;
use std::io::IsTerminal as _;
use std::path::Path;
use std::process::{Command, Stdio};

use self::figures::Figures;
use crate::contenders::{Contender, Group, all};
use crate::measure::Outcome;
use crate::syscalls;
use crate::table::Table;

/// The outcome of each of a contender's rounds, with the size of the files that it wrote.
type Rounds = Vec<(Outcome, u64)>;

/// Measures all contenders whose names contain `only`, together with their groups' references and the floors of their
/// targets. Returns one table per group.
pub(crate) fn run(rounds: usize, only: &str) -> Result<Vec<Table>, Box<dyn Error>> {
    let chosen: Vec<&Contender> = all().filter(|contender| chosen(contender, only)).collect();
    let is_floor = |one: &&Contender| chosen.iter().any(|other| other.floor() == Some(one.name));
    let is_chosen = |one: &&Contender| chosen.iter().any(|other| other.name == one.name);
    let wanted: Vec<&Contender> = all().filter(|one| is_chosen(one) || is_floor(one)).collect();
    let mut measured: HashMap<&str, Rounds> = HashMap::new();
    for round in 1..=rounds {
        for contender in &wanted {
            progress(&format!("round {round} of {rounds}: {}", contender.name));
            measured.entry(contender.name).or_default().push(child(contender.name)?);
        }
    }
    let figures = wanted.into_iter().map(|contender| {
        progress(&format!("system calls: {}", contender.name));
        let calls = if contender.group == Group::Event { syscalls::per_event(contender.name) } else { None };
        let reference = reference(contender.group).and_then(|reference| measured.get(reference.name));
        let floor = contender.floor().and_then(|floor| measured.get(floor));
        (contender, Figures::new(contender, &measured[contender.name], (reference, floor), calls))
    });
    let figures: Vec<_> = figures.collect();
    progress("");
    Ok(tables::all(&figures))
}

/// Prints progress, if the output is a terminal.
fn progress(what: &str) {
    if std::io::stderr().is_terminal() {
        eprint!("\r\x1b[K{what}");
    }
}

fn chosen(contender: &Contender, only: &str) -> bool {
    let fits = |contender: &Contender| contender.name.contains(only);
    let is_reference = reference(contender.group).is_some_and(|reference| reference.name == contender.name);
    fits(contender) || (is_reference && all().any(|other| other.group == contender.group && fits(other)))
}

/// Returns the contender with which the other rows of `group` are compared.
fn reference(group: Group) -> Option<&'static Contender> {
    all().find(|contender| contender.group == group).filter(|_| group != Group::Primitive)
}

/// Runs a contender in a process of its own.
fn child(name: &str) -> Result<(Outcome, u64), Box<dyn Error>> {
    let dir = tempfile::tempdir()?;
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("--measure").arg(name).arg(dir.path()).stderr(Stdio::inherit());
    let output = command.env_remove("PEERSCOPE_TRACE").output()?;
    if !output.status.success() {
        return Err(format!("{name}: {}", output.status).into());
    }
    Ok((String::from_utf8(output.stdout)?.parse()?, weigh(dir.path())?))
}

/// The bytes of all files in a folder.
fn weigh(dir: &Path) -> std::io::Result<u64> {
    std::fs::read_dir(dir)?.map(|entry| Ok(entry?.metadata()?.len())).sum()
}
