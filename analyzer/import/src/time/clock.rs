//! Turns the timestamps of a log into times that never go backwards.
//!
//! Each container or unit in a log has a clock of its own. Its timestamps may lack the date or the year, and may count
//! from the start of each test.

use super::parts::{DAY, is_date};
use super::stamp::{QUARTER, Stamp};
use crate::by_writer::ByWriter;

/// Threads take the time before they print, so lines can be out of order by up to this many nanoseconds.
const JITTER: u64 = 2_000_000_000;
const DAYS_PER_YEAR: i128 = 366;

/// A timestamp, and the time that it stands for.
#[derive(Clone, Copy)]
struct Reading {
    stamp: Stamp,
    time: u64,
}

/// The clock of one writer.
struct Writer {
    last: Reading,
    latest: u64,
}

/// The clocks of one file.
#[derive(Default)]
pub(crate) struct Clock {
    /// It decides whether times count from the Unix epoch.
    first: Option<Reading>,
    writers: ByWriter<Writer>,
    pub(crate) usual_zone: UsualZone,
    /// The zone of the dates that have none, if those of another library beside them show it.
    pub(crate) implied_zone: Option<i64>,
    /// What the latest such date that was near its neighbor has shown.
    are_odd_dates_in_usual_zone: Option<bool>,
}

/// The zone that most dates of a file have.
#[derive(Clone, Copy, Default)]
pub(crate) enum UsualZone {
    #[default]
    Unknown,
    Unstated,
    /// In nanoseconds.
    East(i64),
}

/// The time of a line.
pub(crate) struct Advance {
    pub(crate) time: u64,
    /// Whether the timestamp is long before the writer's previous one.
    pub(crate) is_step_back: bool,
}

impl Clock {
    /// The time of the latest line of `writer`.
    pub(crate) fn latest(&self, writer: &str) -> Option<u64> {
        self.writers.get(writer).map(|writer| writer.latest)
    }

    /// The day of the year of the first timestamp, if that has no year.
    pub(crate) fn first_day(&self) -> Option<u64> {
        self.first.filter(|first| !is_date(first.time))?.stamp.day
    }

    /// The time of day that `writer` printed last.
    pub(crate) fn time_of_day(&self, writer: &str) -> Option<u64> {
        self.writers.get(writer)?.last.stamp.of_day
    }

    /// Reads the next timestamp of `writer`. Returns `None` if it cannot be compared with the others.
    pub(crate) fn advance(&mut self, writer: &str, stamp: Stamp) -> Option<Advance> {
        let in_usual_zone = self.usual_zone.apply(stamp);
        let first = *self.first.get_or_insert(Reading { stamp, time: in_usual_zone.unwrap_or(stamp.nanos) });
        let own_last = self.writers.get(writer).map(|writer| writer.last);
        let last = own_last.unwrap_or(first);
        let is_dated = is_date(first.time);
        let have_days = stamp.day.is_some() && last.stamp.day.is_some();
        let are_both_undated = !is_date(stamp.nanos) && !is_date(last.stamp.nanos);
        let advance = if is_dated && is_date(stamp.nanos) {
            Advance::to(
                in_usual_zone.map_or(stamp.nanos, |time| self.of_odd_date(stamp, time, own_last, first)),
                own_last,
            )
        } else if !is_dated && are_both_undated && !have_days {
            own_last.map_or(Advance::to(stamp.nanos, None), |last| without_date(last, stamp))
        } else {
            Advance::to(by_time_of_day(last, stamp)?, own_last)
        };
        if matches!(self.usual_zone, UsualZone::Unstated) && in_usual_zone == Some(advance.time) {
            self.implied_zone = stamp.zone;
        }
        let last = Reading { stamp, time: advance.time };
        let own = self.writers.get_or_insert_with(writer, || Writer { last, latest: 0 });
        *own = Writer { last, latest: own.latest.max(advance.time) };
        Some(Advance { time: own.latest, ..advance })
    }

    /// The time of a date that another library has written. It may be `in_usual_zone`, or the dates without a zone may
    /// be in UTC. `last` is of the same writer, and `first` of the file.
    fn of_odd_date(&mut self, stamp: Stamp, in_usual_zone: u64, last: Option<Reading>, first: Reading) -> u64 {
        let nearest = |to: Reading| std::cmp::min_by_key(in_usual_zone, stamp.nanos, |time| time.abs_diff(to.time));
        let Some(last) = last else { return nearest(first) };
        let is_of_same_library = is_date(last.stamp.nanos) && last.stamp.zone.is_some() == stamp.zone.is_some();
        if is_of_same_library {
            return last.time.saturating_add(stamp.nanos).saturating_sub(last.stamp.nanos);
        }
        if nearest(last).abs_diff(last.time) < QUARTER {
            self.are_odd_dates_in_usual_zone = Some(nearest(last) == in_usual_zone);
        }
        match self.are_odd_dates_in_usual_zone {
            Some(true) => in_usual_zone,
            Some(false) => stamp.nanos,
            // Time never goes back, so a wrong zone would also move all later lines.
            None => last.time,
        }
    }
}

impl Advance {
    fn to(time: u64, last: Option<Reading>) -> Self {
        Self { time, is_step_back: last.is_some_and(|last| last.time.saturating_sub(time) > JITTER) }
    }
}

impl UsualZone {
    /// If a date has a zone although the others have none, or the reverse, returns its time if all are in one zone.
    fn apply(self, stamp: Stamp) -> Option<u64> {
        let shift = match (stamp.zone, self) {
            (Some(own), UsualZone::Unstated) => own,
            (None, UsualZone::East(usual)) => -usual,
            _ => return None,
        };
        is_date(stamp.nanos).then(|| stamp.nanos.saturating_add_signed(shift))
    }
}

/// The time of a `stamp` that counts from midnight or from the start of the program, as the `last` one does.
fn without_date(last: Reading, stamp: Stamp) -> Advance {
    let zero = last.time.saturating_sub(last.stamp.nanos);
    let back = last.stamp.nanos.saturating_sub(stamp.nanos);
    if back <= JITTER {
        return Advance { time: zero.saturating_add(stamp.nanos), is_step_back: false };
    }
    // The clock has started again. A whole day later, the time of day stays right.
    let is_time_of_day = stamp.of_day.is_some();
    let zero = if is_time_of_day { zero.saturating_add(DAY) } else { last.time };
    let is_past_midnight = is_time_of_day && back > DAY / 2;
    Advance { time: zero.saturating_add(stamp.nanos), is_step_back: !is_past_midnight }
}

/// The time nearest to the `last` one that has the time of day of `stamp`, and its day of the year if both have one.
fn by_time_of_day(last: Reading, stamp: Stamp) -> Option<u64> {
    let nearest = |difference: i128, period: i128| (difference + period / 2).rem_euclid(period) - period / 2;
    let within_day = i128::from(stamp.of_day?) - i128::from(last.stamp.of_day?);
    let elapsed = match stamp.day.zip(last.stamp.day) {
        Some((day, last_day)) => {
            nearest(i128::from(day) - i128::from(last_day), DAYS_PER_YEAR) * i128::from(DAY) + within_day
        }
        None => nearest(within_day, DAY.into()),
    };
    u64::try_from((i128::from(last.time) + elapsed).max(0)).ok()
}
