//! A bucket index that finds an event's position among the incoming happens-before edges of its task.
//!
//! A plain binary search over a million edges would miss the CPU cache at each of its 20 steps. Instead, each task's
//! range of event ids is divided into equal buckets, about one per [`SHARE`] edges. The index stores where each bucket
//! starts, so only one bucket is searched.

use super::News;
use crate::model::{EventId, Grouped};

/// The average number of stored edges per bucket.
const SHARE: usize = 8;

/// The buckets of all lines.
#[derive(Debug, Default)]
pub(super) struct Places {
    /// For each line: its first taker, and the base-2 logarithm of its bucket width in events.
    lines: Vec<(EventId, u32)>,
    /// For each bucket, the number of its line's stored edges before it.
    starts: Vec<u32>,
}

impl Places {
    pub(super) fn new(news: &Grouped<News>) -> Places {
        let mut places = Places::default();
        for line in 0..news.len() {
            let of = news.of(line);
            let (first, last) = of.first().zip(of.last()).map_or_else(Default::default, |(a, b)| (a.taker, b.taker));
            let stretches = of.len() / SHARE + 1;
            let length = (last.0 - first.0) as usize / stretches + 1;
            let shift = length.next_power_of_two().trailing_zeros();
            places.lines.push((first, shift));
            // The earlier lines may have used fewer entries than `begin` reserves for them.
            places.starts.resize(begin(news, line), 0);
            let starts = (0..=stretches).map(|stretch| {
                let event = u64::from(first.0) + ((stretch as u64) << shift);
                of.partition_point(|news| u64::from(news.taker.0) < event) as u32
            });
            places.starts.extend(starts);
        }
        places
    }

    /// Returns the number of stored edges into `line` whose taker is `until` or an earlier event.
    #[inline]
    pub(super) fn heard(&self, news: &Grouped<News>, line: usize, until: EventId) -> usize {
        let (first, shift) = self.lines[line];
        let of = news.of(line);
        if until < first {
            return 0;
        }
        let stretch = ((until.0 - first.0) >> shift) as usize;
        if stretch > of.len() / SHARE {
            return of.len();
        }
        let starts = &self.starts[begin(news, line) + stretch..];
        let (start, end) = (starts[0] as usize, starts[1] as usize);
        start + of[start..end].partition_point(|news| news.taker <= until)
    }
}

/// The index of the first bucket of `line`. This is an upper bound on the entries that the earlier lines need.
fn begin(news: &Grouped<News>, line: usize) -> usize {
    news.range(line).start / SHARE + 2 * line
}
