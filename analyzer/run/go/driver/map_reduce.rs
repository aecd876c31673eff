//! Recognizes the commands of the course's MapReduce lab.
//!
//! The student's code runs in other processes, which the command itself builds and which load plugins. So the whole
//! command is instrumented, and repeated in real time.

use std::ffi::OsString;
use std::path::Path;

use super::packages::Packages;
use super::{Project, program_name};

/// Why the lab cannot be simulated.
pub const REASON: &str = "the MapReduce lab starts processes";

/// Whether `command` is `make mr`, or the `test-mr.sh` of the editions before 2026.
pub fn is_command(command: &[OsString]) -> bool {
    let is_script = command.iter().take(2).any(|word| Path::new(word).ends_with("test-mr.sh"));
    let has_plugins = || Project::of(command).directory.ancestors().take(2).any(|it| it.join("mrapps").is_dir());
    (is_script || goals(command) == ["mr"]) && has_plugins()
}

/// Whether one of the lab's programs has written this trace file, whose name begins with that of the program.
pub fn is_trace(file: &Path) -> bool {
    let name = file.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    ["mrcoordinator.", "mrmaster.", "mrworker.", "mr.test."].iter().any(|program| name.starts_with(program))
}

/// Returns the tests of such a command, if it runs all of them and can select each.
pub fn tests(command: &[OsString], packages: &Packages) -> Option<Vec<String>> {
    let has_selection = command.iter().any(|word| word.to_string_lossy().starts_with("RUN="));
    if goals(command) != ["mr"] || has_selection || std::env::var_os("RUN").is_some() {
        return None;
    }
    packages.find(packages.path_of(&Project::of(command).directory.join("mr"))?)?.tests.clone()
}

/// Returns the goals of a `make` command.
fn goals(command: &[OsString]) -> Vec<&str> {
    let pairs = command.windows(2).filter(|pair| matches!(program_name(command), "make" | "gmake") && pair[0] != "-C");
    pairs.filter_map(|pair| pair[1].to_str()).filter(|word| !word.starts_with('-') && !word.contains('=')).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lab_must_be_the_only_goal() {
        let lab = tempfile::tempdir().unwrap();
        let is_lab = |line: &str| {
            let start = ["make".into(), "-C".into(), lab.path().into()];
            is_command(&Vec::from_iter(start.into_iter().chain(line.split_whitespace().map(OsString::from))))
        };
        assert!(!is_lab("mr"));
        std::fs::create_dir(lab.path().join("mrapps")).unwrap();
        assert_eq!(["mr", "-s RACE= mr", "mr raft1", ""].map(is_lab), [true, true, false, false]);
    }
}
