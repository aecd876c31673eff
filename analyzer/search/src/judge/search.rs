//! Decides what a whole search has shown, from its failures and its account.

use crate::judge::account::Account;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchVerdict {
    Failed,
    Interrupted,
    /// Something that was asked for could not be checked.
    Unchecked,
    PassedWithGaps,
    Passed,
}

/// A failure that was found stands, whatever else the search has left out.
pub fn verdict(has_new_failure: bool, is_interrupted: bool, account: &Account) -> SearchVerdict {
    if has_new_failure {
        SearchVerdict::Failed
    } else if is_interrupted {
        SearchVerdict::Interrupted
    } else if !account.unchecked().is_empty() {
        SearchVerdict::Unchecked
    } else if account.count_lesser() > 0 {
        SearchVerdict::PassedWithGaps
    } else {
        SearchVerdict::Passed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judge::account::Weight;

    #[test]
    fn the_weightiest_gap_decides_unless_there_is_a_failure() {
        let mut account = Account::default();
        for (weight, expected) in [
            (Weight::NotAsked, SearchVerdict::Passed),
            (Weight::Lesser, SearchVerdict::PassedWithGaps),
            (Weight::Unchecked("crashes".into()), SearchVerdict::Unchecked),
        ] {
            let text = weight.name();
            account.add(weight, text);
            assert_eq!(verdict(false, false, &account), expected);
            assert_eq!(verdict(false, true, &account), SearchVerdict::Interrupted);
            assert_eq!(verdict(true, true, &account), SearchVerdict::Failed);
        }
    }
}
