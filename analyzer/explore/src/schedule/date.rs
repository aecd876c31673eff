//! The day on which the wall clock of a simulation starts. Like the seed, it is needed to repeat a run.

use std::fmt;
use std::str::FromStr;

const DAY: u64 = 86_400;
/// Simulated clocks count nanoseconds in 62 bits, which ends in 2116.
const LAST_YEAR: u16 = 2099;

/// A day in UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Date {
    /// Days since 1970.
    number: u16,
}

impl Date {
    /// 2026-01-01, which is the date of a schedule or a soak that names none.
    pub const UNNAMED: Date = Date { number: 20_454 };

    /// The first day that begins at or after this Unix time.
    pub fn not_before(seconds: u64) -> Option<Date> {
        let number = u16::try_from(seconds.div_ceil(DAY)).ok()?;
        calendar().nth(number.into()).map(|_| Date { number })
    }

    /// The Unix time at which it begins.
    pub fn seconds(self) -> u64 {
        u64::from(self.number) * DAY
    }
}

impl FromStr for Date {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Date, &'static str> {
        let fields = Vec::from_iter(text.split('-').map(|field| field.parse().ok()));
        let number = calendar().position(|day| day.map(Some) == fields[..]);
        number.map(|it| Date { number: it as u16 }).ok_or("expected a date from 1970 to 2099, such as 2026-01-31")
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [year, month, day] = calendar().nth(self.number.into()).unwrap_or_default();
        write!(f, "{year}-{month:02}-{day:02}")
    }
}

/// The year, month and day of each date, in order.
fn calendar() -> impl Iterator<Item = [u16; 3]> {
    (1970..=LAST_YEAR).flat_map(|year| {
        let lengths = [31, 28 + u16::from(year % 4 == 0), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
        (1..).zip(lengths).flat_map(move |(month, length)| (1..=length).map(move |day| [year, month, day]))
    })
}
