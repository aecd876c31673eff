//! Says which of Go's own checks a search does not make, and what its overlay lacks.

use std::ffi::OsString;

use super::{Overlay, flags};

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Lacked {
    pub(crate) race_detector: bool,
    pub(crate) vet: bool,
}

/// Returns the checks that a command lacks, unless it is a script, whose flags are unknown.
pub(crate) fn of(command: &[OsString], overlay: &Overlay) -> Lacked {
    match overlay.variables.get("GOFLAGS") {
        Some(goflags) if super::program_name(command) == "go" => lacked(command, goflags),
        _ => Lacked::default(),
    }
}

/// Returns the gaps that the rewriter has found when it made the overlay.
pub(crate) fn of_overlay(overlay: &Overlay) -> Vec<String> {
    overlay.stamped("Gaps")
}

/// `goflags` is the overlay's `GOFLAGS`, which begins with the user's.
fn lacked(command: &[OsString], goflags: &str) -> Lacked {
    // The rewriter ends with this flag if `go vet` is too old for an overlay.
    let without_ours = goflags.strip_suffix(" -vet=off");
    let inherited = Vec::from_iter(without_ours.unwrap_or(goflags).split_whitespace().map(OsString::from));
    let all = [flags::parse(&inherited), flags::parse(&command[1..])].concat();
    let value = |flag| all.iter().rfind(|(name, _)| *name == flag).map(|(_, value)| *value);
    Lacked {
        race_detector: !matches!(value("race"), Some("" | "1" | "t" | "T" | "true" | "True" | "TRUE")),
        vet: without_ours.is_some() && super::is_test(command) && value("vet").is_none(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_flag_of_the_user_decides() {
        for (command, goflags, race_detector, vet) in [
            ("go test -args -race", "-overlay=o", true, false),
            ("go test ./a -race", "-overlay=o", false, false),
            ("go test", "-race -overlay=o", false, false),
            ("go test -race=false", "-race -overlay=o", true, false),
            ("go test -race", "-overlay=o -vet=off", false, true),
            ("go test -race -vet off", "-overlay=o -vet=off", false, false),
            ("go test -race", "-vet=off -overlay=o -vet=off", false, false),
        ] {
            let lacked = lacked(&Vec::from_iter(command.split(' ').map(OsString::from)), goflags);
            assert_eq!(lacked, Lacked { race_detector, vet }, "{command} with {goflags}");
        }
    }
}
