//! Events that are near each other: what can be found among them is found without a look at the whole trace.

use crate::model::{Dense, EventId};

/// How many events a window has. Any two that are no farther apart than half of that stand in one.
pub(crate) const NEAR: usize = 1 << 14;

/// Cuts rows of events, each in the trace's order, into windows that share half of their events with the next. By window: where it begins,
/// and what it has of each row. Where a row has nothing is no window.
pub(crate) fn windows<'e>(rows: &[&'e [EventId]]) -> impl Iterator<Item = (EventId, Vec<&'e [EventId]>)> {
    const STEP: usize = NEAR / 2;
    let mut since = 0;
    std::iter::from_fn(move || {
        loop {
            let begin = EventId::from_index(since);
            let from_begin = |row: &&'e [EventId]| &row[row.partition_point(|event| *event < begin)..];
            let rest: Vec<&[EventId]> = rows.iter().map(from_begin).collect();
            let firsts: Option<Vec<EventId>> = rest.iter().map(|row| row.first().copied()).collect();
            let last = firsts?.into_iter().max()?.index();
            if last >= since + NEAR {
                since = (last - NEAR) / STEP * STEP + STEP;
                continue;
            }
            let within = |row: &'e [EventId]| &row[..row.partition_point(|event| event.index() < since + NEAR)];
            let window = rest.into_iter().map(within).collect();
            since += STEP;
            return Some((begin, window));
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_near_each_other_stands_in_one_window() {
        let at = |place: usize| EventId::from_index(place);
        let (ones, others) = ([at(5), at(3 * NEAR), at(9 * NEAR)], [at(10), at(3 * NEAR + NEAR / 2), at(20 * NEAR)]);
        let found: Vec<_> = windows(&[&ones, &others]).map(|(_, rows)| [rows[0][0], rows[1][0]]).collect();
        assert_eq!(found, [[at(5), at(10)], [at(3 * NEAR), at(3 * NEAR + NEAR / 2)]]);
        assert_eq!(windows(&[&ones, &[]]).count(), 0);
    }
}
