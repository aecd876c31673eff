//! Finds the pace of a series of messages from their times alone, and the stretches in which it is kept.

use std::ops::Range;

/// A stretch has at least this many messages.
pub(super) const MIN_MESSAGES: usize = 4;
/// How many consecutive gaps are compared with each other.
const BLOCK: usize = 8;

/// The longest of `gaps` that is usual, which is the interval of heartbeats even if other messages come between them.
/// Returns `None` if there are too few gaps, or if no time passes.
pub(super) fn period(gaps: &[i64]) -> Option<i64> {
    if gaps.len() + 1 < MIN_MESSAGES {
        return None;
    }
    let blocks = gaps.chunks(BLOCK).filter_map(|block| {
        let mut sorted = block.to_vec();
        sorted.sort_unstable();
        // The longest gap may be a silence. A burst takes little time, and so has little weight.
        sorted.pop();
        let weight = sorted.iter().copied().fold(0, i64::saturating_add);
        Some((*sorted.last()?, weight))
    });
    weighted_median(blocks.collect())
}

/// The longest gap that does not end a stretch. It allows for one late or missing message, and is shorter than an election
/// timeout.
pub(super) fn reach(period: i64) -> i64 {
    period.saturating_mul(5) / 2
}

/// The value that has half of the weight on each side, or `None` if nothing has weight.
pub(super) fn weighted_median(mut values: Vec<(i64, i64)>) -> Option<i64> {
    values.retain(|(_, weight)| *weight > 0);
    values.sort_unstable();
    let mut left = values.iter().map(|(_, weight)| i128::from(*weight)).sum::<i128>() / 2;
    for (value, weight) in values {
        left -= i128::from(weight);
        if left < 0 {
            return Some(value);
        }
    }
    None
}

/// Splits a series before and after each long row of failures.
pub(super) fn split_at_failures<T>(series: &[T], has_failed: impl Fn(&T) -> bool) -> Vec<&[T]> {
    let mut parts: Vec<(Range<usize>, bool)> = Vec::new();
    let mut end = 0;
    for row in series.chunk_by(|one, next| has_failed(one) == has_failed(next)) {
        let is_failing = has_failed(&row[0]) && row.len() >= MIN_MESSAGES;
        end += row.len();
        match parts.last_mut() {
            Some((last, false)) if !is_failing => last.end = end,
            _ => parts.push((end - row.len()..end, is_failing)),
        }
    }
    parts.into_iter().map(|(part, _)| &series[part]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn every(period: i64, range: Range<i64>) -> Vec<i64> {
        range.step_by(period as usize).collect()
    }

    fn period(times: &[i64]) -> Option<i64> {
        super::period(&Vec::from_iter(times.windows(2).map(|pair| pair[1].saturating_sub(pair[0]).max(0))))
    }

    #[test]
    fn silences_and_bursts_do_not_change_the_period() {
        assert_eq!(period(&every(50, 0..1_000)), Some(50));
        assert_eq!(period(&[every(50, 0..300), every(50, 90_000..90_300)].concat()), Some(50));
        assert_eq!(period(&[every(50, 0..1_000), every(1, 1_000..1_200)].concat()), Some(50));
    }

    #[test]
    fn messages_between_the_heartbeats_do_not_shorten_it() {
        let mut times = [every(50, 0..5_000), every(130, 7..5_000)].concat();
        times.sort_unstable();
        assert_eq!(period(&times), Some(50));
    }

    #[test]
    fn few_simultaneous_or_extreme_times_do_not_panic() {
        assert_eq!(period(&[1, 2, 3]), None);
        assert_eq!(period(&[7; 20]), None);
        assert_eq!(period(&[i64::MIN, i64::MAX].repeat(9)).map(reach), Some(i64::MAX / 2));
    }

    #[test]
    fn only_a_long_row_of_failures_is_a_part_of_its_own() {
        let parts = split_at_failures(b"..x..xxxxxx.", |it| *it == b'x');
        assert_eq!(parts, [&b"..x.."[..], b"xxxxxx", b"."]);
    }
}
