//! The message with which a simulated process gives up, for example because it opens a socket.

use std::ffi::OsString;
use std::path::Path;

use super::replay;
use crate::cli::Failure;
use crate::cli::launch::captured;
use crate::cli::launch::launcher::Options;
use crate::cli::launch::outcome::Checker;

/// How the runtime and the rewriter start that message.
pub(crate) const PREFIX: &str = "cannot simulate: ";

/// The refusal in the output in `directory`, with the innermost line of the user's own code.
pub(crate) fn find(directory: &Path, checker: &Checker) -> Option<String> {
    let mut lines = captured::lines(directory).map(|line| line.text);
    let cause = lines.find_map(|line| Some(line.strip_prefix("peerscope: ")?.strip_prefix(PREFIX)?.to_owned()))?;
    let own = lines.take_while(|line| line.starts_with('\t')).find_map(|frame| {
        let (file, line) = frame.trim_start().rsplit_once(':')?;
        let file = checker.packages.as_ref()?.source(Path::new(file))?;
        let relative = checker.settings.options.source_root.as_ref().and_then(|root| file.strip_prefix(root).ok());
        Some(format!(", at {}:{line}", relative.unwrap_or(&file).display()))
    });
    Some(format!("{PREFIX}{cause}{}", own.unwrap_or_default()))
}

/// The error for a refusal, with the way to run `command` in real time.
pub(crate) fn failure(why: &str, options: &Options, command: &[OsString]) -> Failure {
    let subcommand = if options.first.is_some() { "soak" } else { "test" };
    let command = replay::command(subcommand, &options.repeated, command);
    Failure::Input(format!("{why}; run it in real time: {command}"))
}
