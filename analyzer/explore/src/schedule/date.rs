//! The day on which the wall clock of a simulation starts. Like the seed, it is needed to repeat a run.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use jiff::fmt::strtime;
use jiff::tz::Offset;
use jiff::{Timestamp, civil};

const DAY: u64 = 86_400;
/// Simulated clocks count nanoseconds in 62 bits, which ends in 2116.
const YEARS: RangeInclusive<i16> = 1970..=2099;

/// A day in UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Date(civil::Date);

impl Date {
    /// The date of a schedule or a soak that names none.
    pub const UNNAMED: Date = Date(civil::date(2026, 1, 1));

    fn new(day: civil::Date) -> Option<Date> {
        YEARS.contains(&day.year()).then_some(Date(day))
    }

    /// The first day that begins at or after this Unix time.
    pub fn not_before(seconds: u64) -> Option<Date> {
        let midnight = i64::try_from(seconds.checked_next_multiple_of(DAY)?).ok()?;
        Date::new(Offset::UTC.to_datetime(Timestamp::from_second(midnight).ok()?).date())
    }

    /// The Unix time at which it begins.
    pub fn seconds(self) -> u64 {
        self.0.duration_since(civil::date(1970, 1, 1)).unsigned_abs().as_secs()
    }
}

impl FromStr for Date {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Date, &'static str> {
        // `civil::Date::from_str` would accept a time of day, and ignore it.
        let day = strtime::parse("%Y-%m-%d", text).and_then(|fields| fields.to_date());
        day.ok().and_then(Date::new).ok_or("expected a date from 1970 to 2099, such as 2026-01-31")
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
