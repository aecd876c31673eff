//! The message with which a simulated process gives up, for example because it opens a socket.

use std::ffi::OsString;
use std::path::Path;

use crate::cli::launch::go::packages::Packages;
use crate::cli::launch::{captured, shell};

/// How the runtime and the rewriter start that message.
pub(crate) const PREFIX: &str = "cannot simulate: ";

pub(crate) struct Refusal {
    /// With the innermost line of the user's own code.
    pub(crate) cause: String,
    /// The directory of the package, if the process was an instrumented test binary that ran there.
    pub(super) directory: Option<String>,
    /// The top-level tests that it is attributed to; empty if it happened outside of any test.
    pub(super) blamed: Vec<String>,
    /// The other tests that the process had finished.
    pub(super) finished: Vec<String>,
}

/// The refusals in the output in `directory`, one for each process that gave up.
pub(crate) fn find(directory: &Path, packages: Option<&Packages>, root: Option<&Path>) -> Vec<Refusal> {
    let mut lines = captured::lines(directory).map(|line| line.text).peekable();
    let is_package = |path: &String| packages.is_some_and(|it| it.path_of(path.as_ref()).is_some());
    let mut refusals = Vec::new();
    while let Some(cause) = lines.find_map(|it| Some(it.strip_prefix("peerscope: ")?.strip_prefix(PREFIX)?.to_owned()))
    {
        let details = Vec::from_iter(std::iter::from_fn(|| lines.next_if(|line| line.starts_with('\t'))));
        let values = |key: &str| Vec::from_iter(details.iter().filter_map(|it| Some(it.strip_prefix(key)?.to_owned())));
        let own = details.iter().find_map(|frame| own_line(frame, packages?, root));
        refusals.push(Refusal {
            cause: cause + &own.unwrap_or_default(),
            directory: values("\tdirectory ").pop().filter(is_package),
            blamed: values("\tblamed "),
            finished: values("\tfinished "),
        });
    }
    refusals
}

fn own_line(frame: &str, packages: &Packages, root: Option<&Path>) -> Option<String> {
    let (file, line) = frame.trim_start().rsplit_once(':')?;
    let file = packages.source(Path::new(file))?;
    let relative = root.and_then(|root| file.strip_prefix(root).ok());
    Some(format!(", at {}:{line}", relative.unwrap_or(&file).display()))
}

/// The message for a refusal, with the `subcommand` and `options` that run `command` in real time.
pub(crate) fn message(cause: &str, subcommand: &str, options: &[OsString], command: &[OsString]) -> String {
    format!("{PREFIX}{cause}; run it in real time: {}", shell::command(subcommand, options, command))
}
