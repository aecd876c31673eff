//! Splits the text of a finding into prose and code, so that the viewer can style them differently. Detectors put names
//! and code between backticks.

/// Splits `text` into parts, each with whether it is code. An unmatched backtick makes the rest of the text code.
pub fn prose(text: &str) -> impl Iterator<Item = (&str, bool)> {
    text.split('`').enumerate().map(|(place, part)| (part, place % 2 == 1)).filter(|(part, _)| !part.is_empty())
}

/// Removes the backticks from `text`, for places that cannot style code.
pub fn plain(text: &str) -> String {
    text.replace('`', "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backticks_separate_code_from_prose() {
        let parts: Vec<_> = prose("task `vote 0->1` (4) keeps `Mutex<State>").collect();
        let expected = [("task ", false), ("vote 0->1", true), (" (4) keeps ", false), ("Mutex<State>", true)];
        assert_eq!(parts, expected);
        assert_eq!(prose("").count(), 0);
        assert_eq!(prose("``").count(), 0);
        assert_eq!(plain("lock `a` of `b"), "lock a of b");
    }
}
