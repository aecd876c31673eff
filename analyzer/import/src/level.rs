//! The names that loggers give their levels.

/// The standard name of a level. slog writes those in between as `INFO+2`.
pub(crate) fn level(word: &str) -> Option<&'static str> {
    const LEVELS: [(&str, &[&str]); 6] = [
        ("error", &["error", "erro", "err", "severe", "critical", "crit"]),
        ("error", &["fatal", "fata", "ftl", "panic", "pani", "pnc", "dpanic"]),
        ("warn", &["warn", "warning", "wrn"]),
        ("info", &["info", "information", "inf", "notice", "note"]),
        ("debug", &["debug", "debu", "dbg", "debg"]),
        ("trace", &["trace", "trac", "trc", "trce"]),
    ];
    /// That of `information+255`.
    const LONGEST: usize = 15;
    if !(3..=LONGEST).contains(&word.len()) {
        return None;
    }
    let name = match word.split_once(['+', '-']) {
        Some((name, offset)) if offset.parse::<u8>().is_ok() => name,
        _ => word,
    };
    let (level, _) = LEVELS.iter().find(|(_, names)| names.iter().any(|known| known.eq_ignore_ascii_case(name)))?;
    Some(level)
}

/// The level that a capital letter stands for, where a format has nothing else in that place.
pub(crate) fn of_letter(letter: &str) -> Option<&'static str> {
    match letter {
        "E" | "F" => Some("error"),
        "W" => Some("warn"),
        "I" | "N" => Some("info"),
        "D" => Some("debug"),
        _ => None,
    }
}
