//! Says which of Go's own checks a search does not make, and what its overlay lacks.

use std::ffi::OsString;

use super::{Overlay, flags};

/// Returns the coverage gaps of a command. The flags of a script are unknown.
pub(in crate::runner) fn of(command: &[OsString], overlay: &Overlay) -> Vec<String> {
    let mut all = overlay.stamped("Gaps");
    if let Some(goflags) = overlay.variables.get("GOFLAGS")
        && super::program_name(command) == "go"
    {
        all.extend(gaps(command, goflags));
    }
    all
}

/// `goflags` is the overlay's `GOFLAGS`, which begins with the user's.
fn gaps(command: &[OsString], goflags: &str) -> Vec<String> {
    // The rewriter ends with this flag if `go vet` is too old for an overlay.
    let without_ours = goflags.strip_suffix(" -vet=off");
    let inherited = Vec::from_iter(without_ours.unwrap_or(goflags).split_whitespace().map(OsString::from));
    let all = [flags::parse(&inherited), flags::parse(&command[1..])].concat();
    let value = |flag| all.iter().rfind(|(name, _)| *name == flag).map(|(_, value)| *value);
    let mut gaps = Vec::new();
    if !matches!(value("race"), Some("" | "1" | "t" | "T" | "true" | "True" | "TRUE")) {
        gaps.push("data races; Go's -race flag finds them".into());
    }
    if without_ours.is_some() && super::is_test(command) && value("vet").is_none() {
        gaps.push("`go vet`, which needs Go 1.26 in a simulation".into());
    }
    gaps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_flag_of_the_user_decides() {
        for (command, goflags, expected) in [
            ("go test -args -race", "-overlay=o", "data races"),
            ("go test ./a -race", "-overlay=o", ""),
            ("go test", "-race -overlay=o", ""),
            ("go test -race=false", "-race -overlay=o", "data races"),
            ("go test -race", "-overlay=o -vet=off", "`go vet`"),
            ("go test -race -vet off", "-overlay=o -vet=off", ""),
            ("go test -race", "-vet=off -overlay=o -vet=off", ""),
        ] {
            let gaps = gaps(&Vec::from_iter(command.split(' ').map(OsString::from)), goflags);
            let subjects = String::from_iter(gaps.iter().filter_map(|gap| gap.split([';', ',']).next()));
            assert_eq!(subjects, expected, "{command} with {goflags}");
        }
    }
}
