//! Runs a prebuilt test binary as `go test` would. The `go` command takes longer than most simulated tests.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::{flags, narrow};
use crate::cli::launch::captured::{self, Tail};

/// A value of `-exec` that saves how Go calls each test binary, in the directory that [`CALLS`] names.
pub(super) const SAVE_CALL: &str = r#"-exec=sh -c 'printf "%s\0" "$PWD" "$PATH" "$@" >"$PEERSCOPE_CALLS/$$.call"' sh"#;
pub(super) const CALLS: &str = "PEERSCOPE_CALLS";

pub(crate) struct Direct {
    binary: PathBuf,
    arguments: Vec<String>,
    directory: String,
    /// Go adds its own directory to `PATH`.
    pub(crate) path: String,
    package: String,
}

impl Direct {
    /// Whether `go test` with these arguments and `GOFLAGS` does nothing but run the binary and print its result.
    pub(super) fn is_possible(arguments: &[OsString], inherited: &str) -> bool {
        const NEED_GO: [&str; 9] = ["json", "cover", "fuzz", "bench", "profile", "trace", "list", "exec", "artifacts"];
        let inherited = Vec::from_iter(inherited.split_whitespace().map(OsString::from));
        let mut all = flags::parse(arguments).into_iter().chain(flags::parse(&inherited));
        !all.any(|(name, _)| NEED_GO.iter().any(|part| name.contains(part)))
            && !arguments.iter().any(|word| word.to_str().is_none_or(|word| word.contains("{run}")))
    }

    /// Reads the call and the output of the build in `folder`. Returns `None` unless exactly one package has tests.
    pub(super) fn read(folder: &Path) -> Option<Direct> {
        let files = fs::read_dir(folder).ok()?.flatten().map(|entry| entry.path());
        let calls = Vec::from_iter(files.filter(|file| file.extension().is_some_and(|it| it == "call")));
        let [call] = &calls[..] else { return None };
        let call = fs::read_to_string(call).ok()?;
        let mut words = call.split_terminator('\0').map(str::to_owned);
        let (directory, path) = (words.next()?, words.next()?);
        let binary = Some(folder.join(Path::new(&words.next()?).file_name()?)).filter(|binary| binary.is_file())?;
        let mut lines = captured::lines(folder);
        let package = lines.find_map(|line| Some(line.text.strip_prefix("ok  \t")?.split('\t').next()?.to_owned()))?;
        Some(Direct { binary, arguments: words.collect(), directory, path, package })
    }

    /// The call of the binary, for all selected tests or for one.
    pub(crate) fn command(&self, test: Option<&str>) -> Command {
        let mut command = Command::new(&self.binary);
        match test.and_then(|test| narrow::with_filter(self.arguments.clone(), test)) {
            Some(arguments) => command.args(arguments.iter().map(|it| if it == "-run" { "-test.run" } else { it })),
            None => command.args(&self.arguments),
        };
        command.current_dir(&self.directory).env("PWD", &self.directory);
        command
    }

    /// Adds the package's result to the `output` in `folder`, and returns the exit status of `go test`.
    pub(crate) fn finish(&self, status: i32, folder: &Path, mut output: &File) -> io::Result<i32> {
        let (package, tail) = (&self.package, Tail::read(folder).0);
        let is_empty = tail.lines().any(|line| line == "testing: warning: no tests to run");
        match status {
            0 => writeln!(output, "\nok  \t{package}\t(simulated){}", if is_empty { " [no tests to run]" } else { "" }),
            _ => writeln!(output, "\nexit status {status}\nFAIL\t{package}\t(simulated)"),
        }?;
        Ok(i32::from(status != 0))
    }
}
