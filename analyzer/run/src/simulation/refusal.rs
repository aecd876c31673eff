//! The message with which a simulated process gives up, for example because it opens a socket.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

use crate::go::packages::Packages;
use crate::{captured, shell};

/// How the runtime and the rewriter start that message.
pub const PREFIX: &str = "cannot simulate: ";

pub struct Refusal {
    /// With the innermost line of the user's own code, or else of a dependency.
    pub cause: String,
    /// The directory of the package, if the process was an instrumented test binary that ran there.
    pub(super) directory: Option<String>,
    /// The tests or the subtest that it is attributed to; empty if it happened outside of any test.
    pub(super) blamed: Vec<String>,
    /// The other tests that the process had finished.
    pub(super) finished: Vec<String>,
}

impl Refusal {
    /// As if the simulator had refused a test of the package in `directory`.
    pub(crate) fn of_test(directory: &Path, test: &str, cause: String) -> Refusal {
        let directory = Some(directory.to_string_lossy().into_owned());
        Refusal { cause, directory, blamed: vec![test.into()], finished: Vec::new() }
    }
}

/// The refusals in the output in `directory`, one for each process that gave up.
pub fn find(directory: &Path, packages: Option<&Packages>, root: Option<&Path>) -> Vec<Refusal> {
    let is_package = |path: &String| packages.is_some_and(|it| it.path_of(path.as_ref()).is_some());
    let mut refusals = Vec::new();
    for (cause, details) in messages(captured::lines(directory)) {
        let values = |key: &str| Vec::from_iter(details.iter().filter_map(|it| Some(it.strip_prefix(key)?.to_owned())));
        let own = details.iter().find_map(|frame| own_line(frame, packages?, root));
        refusals.push(Refusal {
            cause: cause + &own.or_else(|| line_of_dependency(&details)).unwrap_or_default(),
            directory: values("\tdirectory ").pop().filter(is_package),
            blamed: values("\tblamed "),
            finished: values("\tfinished "),
        });
    }
    refusals
}

/// The cause of each refusal, with the indented lines that follow it.
fn messages(lines: impl Iterator<Item = captured::Line>) -> Vec<(String, Vec<String>)> {
    // Under `go test -json`, the lines of packages that run at the same time are interleaved.
    let (mut messages, mut open) = (Vec::<(_, Vec<_>)>::new(), BTreeMap::new());
    for captured::Line { package, text } in lines {
        if let Some(cause) = text.strip_prefix("peerscope: ").and_then(|rest| rest.strip_prefix(PREFIX)) {
            open.insert(package, messages.len());
            messages.push((cause.to_owned(), Vec::new()));
        } else if let Some(index) = open.get(&package).filter(|_| text.starts_with('\t')) {
            messages[*index].1.push(text);
        } else {
            open.remove(&package);
        }
    }
    messages
}

fn own_line(frame: &str, packages: &Packages, root: Option<&Path>) -> Option<String> {
    let (file, line) = frame.trim_start().rsplit_once(':')?;
    let file = packages.source(Path::new(file))?;
    let relative = root.and_then(|root| file.strip_prefix(root).ok());
    Some(format!(", at {}:{line}", relative.unwrap_or(&file).display()))
}

/// Names the innermost function of a stack that is neither Go's nor ours. Each function's line follows it in `details`.
fn line_of_dependency(details: &[String]) -> Option<String> {
    details.windows(2).find_map(|pair| {
        let function = pair[0].strip_prefix("\tfunction ")?;
        // Only the import paths of the standard library have no dot in their first element.
        let (host, _) = function.split_once('/')?;
        let is_dependency = host.contains('.') && host != "peerscope.local";
        let line = pair[1].trim_start().rsplit('/').next()?;
        is_dependency.then(|| format!(", in {function} at {line}"))
    })
}

/// The cause of a refusal, with the `subcommand` and `options` that run `command` in real time.
pub fn advise(cause: &str, subcommand: &str, options: &[OsString], command: &[OsString]) -> String {
    format!("{cause}; run it in real time: {}", shell::command(subcommand, options, command))
}

/// What to do about the `cause` of a refusal, if the test cannot run in real time either.
pub fn remedy(cause: &str) -> &'static str {
    if cause.contains("simulated only on Linux") { "run it on Linux" } else { "avoid that in the test" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dependency_is_named_with_its_line() {
        let stack = [
            "\tfunction os/exec.(*Cmd).Run",
            "\t/go/src/os/exec/exec.go:10",
            "\tfunction example.com/journal.init.0",
            "\t/mod/example.com/journal@v1.0.0/journal.go:71",
        ]
        .map(String::from);
        assert_eq!(line_of_dependency(&stack).unwrap(), ", in example.com/journal.init.0 at journal.go:71");
        assert_eq!(line_of_dependency(&stack[..2]), None);
    }

    #[test]
    fn interleaved_packages_keep_their_own_details() {
        let refusal = "peerscope: cannot simulate: cgo";
        let lines =
            [("a", refusal), ("b", refusal), ("a", "\tA"), ("b", "\tB"), ("b", "FAIL"), ("b", "\tC"), ("a", "\tD")];
        let lines = lines.map(|(package, text)| captured::Line { package: package.into(), text: text.into() });
        let details = Vec::from_iter(messages(lines.into_iter()).into_iter().map(|(_, details)| details.concat()));
        assert_eq!(details, ["\tA\tD", "\tB"]);
    }
}
