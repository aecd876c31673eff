//! Option values that several commands share.

/// An output format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    #[default]
    Text,
    Json,
}

/// The value of one occurrence of a comma-separated option.
pub(crate) type Names = Vec<String>;

/// Parses a comma-separated list, ignoring spaces around names and empty items.
pub(crate) fn names(text: &str) -> Result<Names, String> {
    let names: Names = text.split(',').map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect();
    if names.is_empty() { Err("expected one or more names, separated by commas".into()) } else { Ok(names) }
}

/// Parses a duration with a unit.
#[cfg(unix)]
pub(crate) fn duration(text: &str) -> Result<std::time::Duration, &'static str> {
    let ns = peerscope_analyzer::report::duration::parse(text).filter(|ns| *ns >= 1_000_000);
    ns.map(std::time::Duration::from_nanos).ok_or("expected a duration of at least 1ms, such as 300ms, 5s or 2min")
}
