//! Picks the errors out of the output of a failed build. Warnings can fill many screens before and after them.

use std::path::Path;

use peerscope_import::strip_escapes;

use crate::captured::{self, MAX_LINES, Tail};

/// Whether a line of a Go build is an error at a place in the source.
pub(crate) fn is_go_error(line: &str) -> bool {
    [".go:", ": error: ", ": fatal error: "].iter().any(|it| line.contains(it)) && !is_c_remark(line)
}

/// Whether it is a warning of cgo's C compiler, or the context of a message. Go itself has no warnings.
pub(crate) fn is_c_remark(line: &str) -> bool {
    [": warning: ", ": note: ", ": In function ", ": At top level", "In file included "]
        .iter()
        .any(|it| line.contains(it))
}

/// `go vet` names the instrumented copy of a file, which has the same path below the overlay's `_src`.
pub(crate) fn without_overlay(message: &str) -> &str {
    message.split_once("/_src/").filter(|(cache, _)| cache.contains("/overlays/")).map_or(message, |(_, rest)| rest)
}

/// Returns the first screenful of Cargo's errors in the output in `directory`, or else the end of that output.
pub(crate) fn cargo_errors(directory: &Path) -> Tail {
    first_errors(captured::lines(directory).map(|line| line.text)).map_or_else(|| Tail::read(directory), Tail)
}

fn first_errors(lines: impl Iterator<Item = String>) -> Option<String> {
    let mut errors = Vec::<Vec<String>>::new();
    let mut is_in_error = false;
    for line in lines {
        let line = strip_escapes(&line).to_string();
        if begins(&line, "error") {
            errors.push(Vec::new());
            is_in_error = true;
        } else if begins(&line, "warning") {
            is_in_error = false;
        }
        if is_in_error {
            errors.last_mut()?.push(line);
        }
    }
    let mut errors = errors.into_iter();
    // If the summary comes first, the errors have another format, such as JSON.
    let mut shown = errors.next().filter(|first| !first[0].starts_with("error: could not compile"))?;
    if shown.len() >= MAX_LINES {
        // A build script or a linker gives the reason last.
        shown.splice(MAX_LINES / 2 - 2..shown.len() - MAX_LINES / 2, ["...".into()]);
    }
    for error in errors {
        if shown.len() + error.len() >= MAX_LINES {
            shown.push("... and more errors".into());
            break;
        }
        shown.extend(error);
    }
    Some(shown.join("\n") + "\n")
}

/// Whether `line` begins a message of this level. With `--message-format=short`, its place comes first.
fn begins(line: &str, level: &str) -> bool {
    let message = match line.split_once(": ") {
        Some((place, rest)) if place.contains(".rs:") && !place.contains(' ') => rest,
        _ => line,
    };
    message.strip_prefix(level).is_some_and(|rest| rest.starts_with([':', '[']))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn errors(text: &str) -> Option<String> {
        first_errors(text.lines().map(String::from))
    }

    #[test]
    fn warnings_are_left_out() {
        for (warning, error) in [
            ("warning: unused\n --> a.rs:1:1\n\n", "error[E0433]: no `b`\n --> a.rs:2:1\n\n"),
            ("\x1b[33mwarning\x1b[0m: unused\n", "error: expected `;`\n"),
            ("a.rs:1:1: warning: unused\n", "a.rs:2:1: error[E0433]: no `b`\n"),
        ] {
            let warnings = warning.repeat(50);
            assert_eq!(errors(&format!("   Compiling a\n{warnings}{error}{warnings}")).as_deref(), Some(error));
        }
        assert_eq!(errors("{\"level\":\"error\"}\nerror: could not compile `a`"), None);
    }

    #[test]
    fn both_ends_of_the_first_error_fit_on_the_screen() {
        for length in 0..2 * MAX_LINES {
            let text = format!("error: first\n{}  why\n{}", "  output\n".repeat(length), "error: next\n".repeat(50));
            let shown = errors(&text).unwrap();
            assert!(shown.starts_with("error: first\n") && shown.contains("  why\n"), "{shown}");
            assert!(shown.lines().count() <= MAX_LINES, "{shown}");
        }
    }
}
