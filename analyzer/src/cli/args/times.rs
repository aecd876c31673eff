//! The value of `--time`.

use std::ops::RangeInclusive;

use peerscope_report::report::duration;

/// A range of time, in nanoseconds.
#[derive(Clone)]
pub(crate) struct Times {
    pub(crate) range: RangeInclusive<u64>,
    /// As the user has written it.
    pub(crate) text: String,
}

impl Default for Times {
    fn default() -> Times {
        Times { range: 0..=u64::MAX, text: String::new() }
    }
}

pub(crate) fn parse(text: &str) -> Result<Times, &'static str> {
    const EXPECTED: &str = "expected a range of time, such as 1.5s..2s, 300ms.. or ..2s";
    let bound = |text: &str, default: u64| match text.trim() {
        "" => Ok(default),
        "0" => Ok(0),
        time => duration::parse(time).ok_or(EXPECTED),
    };
    let (from, to) = text.split_once("..").ok_or(EXPECTED)?;
    let range = bound(from, 0)?..=bound(to, u64::MAX)?;
    if range.is_empty() {
        return Err("the range ends before it begins");
    }
    Ok(Times { range, text: text.into() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn either_end_of_a_range_may_be_missing() {
        let range = |text| parse(text).map(|it| it.range).ok();
        assert_eq!(range("1.5s..2 s"), Some(1_500_000_000..=2_000_000_000));
        assert_eq!(range("0..3ms"), Some(0..=3_000_000));
        assert_eq!(range("2s.."), Some(2_000_000_000..=u64::MAX));
        for wrong in ["2s", "1..2", "3s..2s", "a..b"] {
            assert_eq!(range(wrong), None, "{wrong}");
        }
    }
}
