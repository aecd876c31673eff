//! Parses a timestamp in the forms that logs have, and keeps the time of day that was printed.

use jiff::civil;
use jiff::tz::Offset;

use super::parts::{DAY, SECOND, after_one_of, digits, fraction, is_date, number, zone};
use crate::text::{leading, trim};

const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
/// Stands in for a year that is not printed, so that February 29 exists.
const LEAP_YEAR: u64 = 2000;
/// Zones differ by multiples of this.
pub(super) const QUARTER: u64 = 15 * 60 * SECOND;
/// A line that is collected later than this was held back, so the two times say nothing about each other.
const MAX_DELAY: u64 = 60 * SECOND;

/// The time of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stamp {
    /// Since the Unix epoch if the year is known, and otherwise since midnight or the start of the program.
    pub(crate) nanos: u64,
    /// The nanoseconds since midnight in the log's own zone. A time since the start of the program has none.
    pub(crate) of_day: Option<u64>,
    /// The day of the year, from 0.
    pub(crate) day: Option<u64>,
    /// The nanoseconds east of UTC, if they are known.
    pub(crate) zone: Option<i64>,
}

/// The time with which a text begins, if it has one, and the rest of that text.
pub(crate) type Start<'a> = Option<(Stamp, &'a str)>;

#[derive(Clone, Copy)]
struct Date {
    year: Option<u64>,
    month: u64,
    day: u64,
}

impl Date {
    /// Returns `None` if `year` has no such day. A month and a day have at most two digits.
    fn in_year(self, year: u64) -> Option<civil::Date> {
        civil::Date::new(year as i16, self.month as i8, self.day as i8).ok()
    }
}

impl Stamp {
    /// A time that is only a number: since the Unix epoch if it is large, and otherwise since the start.
    pub(crate) fn counted(nanos: u64) -> Self {
        let is_since_epoch = is_date(nanos);
        Self { nanos, of_day: is_since_epoch.then_some(nanos % DAY), day: None, zone: is_since_epoch.then_some(0) }
    }

    /// Parses the value of a field: a date or a number. `tracing` writes the time since the start as `0.5s`.
    pub(crate) fn of_field(text: &str) -> Option<Self> {
        let text = trim(text);
        let counted = || number(text.strip_suffix('s').unwrap_or(text)).map(Stamp::counted);
        Stamp::parse(text).map(|(time, _)| time).or_else(counted)
    }

    /// A time without a date.
    pub(crate) fn since_midnight(nanos: u64) -> Self {
        Self { nanos, of_day: Some(nanos), day: None, zone: None }
    }

    /// Splits off the time at the start of `text`, with its date and zone if it has them. Without a zone, it is in UTC.
    pub(crate) fn parse(text: &str) -> Option<(Self, &str)> {
        let Some((date, rest)) = numeric_date(text).or_else(|| named_date(text)) else {
            let (of_day, rest) = time_of_day(text)?;
            return Some((Self::since_midnight(of_day), rest));
        };
        let (of_day, rest) = time_of_day(rest)?;
        Self::on(date, of_day, rest)
    }

    /// Like [`Self::parse`], for a date without separators: `0102`, `260102` or `20260102`. Any number may look like
    /// one, so the caller must know that a time is here.
    pub(crate) fn parse_compact(text: &str) -> Option<(Self, &str)> {
        let length = leading(text, |byte| byte.is_ascii_digit());
        let (value, rest) = digits(text, length)?;
        let rest = rest.strip_prefix(' ')?;
        let year = match length {
            4 | 6 => None,
            8 => Some(value / 10_000),
            _ => return None,
        };
        let rest = rest.trim_start_matches(' ');
        let (of_day, rest) = time_of_day(rest).or_else(|| compact_time_of_day(rest))?;
        Self::on(Date { year, month: value / 100 % 100, day: value % 100 }, of_day, rest)
    }

    /// Completes a time with its `date`, and with the year or the zone that follows it.
    fn on(mut date: Date, of_day: u64, mut rest: &str) -> Option<(Self, &str)> {
        // C's `ctime` puts the year last. Before more text, the number may be a process id.
        if date.year.is_none()
            && let Some((last, after)) = rest.strip_prefix(' ').and_then(year)
            && (after.is_empty() || after.starts_with([']', ':']))
        {
            date.year = Some(last);
            rest = after;
        }
        let day = Some(date.in_year(LEAP_YEAR)?.day_of_year() as u64 - 1);
        let Some(year) = date.year else { return Some((Self { day, ..Self::since_midnight(of_day) }, rest)) };
        if !is_year(year) {
            return None;
        }
        let (zone, rest) = zone(rest).map_or((None, rest), |(offset, rest)| (Some(offset), rest));
        let midnight = Offset::UTC.to_timestamp(date.in_year(year)?.into()).ok()?;
        let nanos = (midnight.as_second() as u64 * SECOND + of_day).checked_add_signed(-zone.unwrap_or(0))?;
        Some((Self { nanos, of_day: Some(of_day), day, zone }, rest))
    }

    /// The time of a line, from its `own` and the one that a collector has added moments later.
    pub(crate) fn collected(own: Option<Self>, added: Option<Self>) -> Option<Self> {
        let (Some(own), Some(added)) = (own, added) else { return own.or(added) };
        let (Some(own_of_day), Some(added_of_day)) = (own.of_day, added.of_day) else { return Some(own) };
        // How far the program's clock is ahead, apart from its zone.
        let ahead = ((own_of_day + DAY + QUARTER / 2 - added_of_day % DAY) % QUARTER) as i64 - QUARTER as i64 / 2;
        if !is_date(added.nanos) {
            // A journal prints local time without the zone, so its other lines could not be compared with one in UTC.
            let of_day = added_of_day.saturating_add_signed(ahead).min(DAY - 1);
            let nanos = if is_date(own.nanos) { own.nanos } else { of_day };
            return Some(Self { nanos, of_day: Some(of_day), day: added.day, ..own });
        }
        if ahead.unsigned_abs() > MAX_DELAY {
            return Some(own);
        }
        let is_truncated = own_of_day.is_multiple_of(SECOND) && (0..2 * SECOND as i64).contains(&-ahead);
        Some(match is_truncated {
            true => Self { of_day: Some((own_of_day + ahead.unsigned_abs()) % DAY), ..added },
            false => Self { nanos: added.nanos.saturating_add_signed(ahead), of_day: own.of_day, ..added },
        })
    }

    /// Orders the times of one logger.
    pub(crate) fn rank(self) -> u64 {
        if is_date(self.nanos) { self.nanos } else { self.day.unwrap_or(0) * DAY + self.nanos }
    }
}

/// Whether the nanoseconds since the Unix epoch fit 63 bits.
fn is_year(year: u64) -> bool {
    (1970..2262).contains(&year)
}

fn year(text: &str) -> Option<(u64, &str)> {
    digits(text, 4).filter(|(year, _)| is_year(*year))
}

/// Splits off `2026-01-02T`, `2026/01/02 ` or `2026.01.02 `.
fn numeric_date(text: &str) -> Option<(Date, &str)> {
    let (year, rest) = year(text)?;
    let (month, rest) = digits(after_one_of(rest, b"-/.")?, 2)?;
    let (day, rest) = digits(after_one_of(rest, b"-/.")?, 2)?;
    let rest = after_one_of(rest, b"T _-")?;
    Some((Date { year: Some(year), month, day }, &rest[leading(rest, |byte| byte == b' ')..]))
}

/// Splits off a date with a name: `Fri Jan  2 `, `Jan 2, 2026 `, `02 Jan `, `02/Jan/2026:` or `Fri 2026-01-02 `.
fn named_date(text: &str) -> Option<(Date, &str)> {
    const SEPARATORS: [char; 3] = [' ', '/', '-'];
    let after_weekday = WEEKDAYS.iter().find_map(|name| text.strip_prefix(name));
    let text = after_weekday.map_or(text, |rest| rest.trim_start_matches([',', ' ']));
    if after_weekday.is_some()
        && let Some(date) = numeric_date(text)
    {
        return Some(date);
    }
    let (month, day, rest) = if let Some((month, rest)) = month(text) {
        let (day, rest) = one_or_two_digits(rest.strip_prefix(' ')?.trim_start_matches(' '))?;
        (month, day, rest.strip_prefix(',').unwrap_or(rest))
    } else {
        let (day, rest) = one_or_two_digits(text)?;
        let (month, rest) = month(rest.strip_prefix(SEPARATORS)?)?;
        (month, day, rest)
    };
    let rest = rest.strip_prefix(SEPARATORS)?;
    match year(rest) {
        Some((year, rest)) => Some((Date { year: Some(year), month, day }, rest.strip_prefix([' ', ':'])?)),
        None => Some((Date { year: None, month, day }, rest)),
    }
}

fn month(text: &str) -> Option<(u64, &str)> {
    (1..).zip(MONTHS).find_map(|(month, name)| Some((month, text.strip_prefix(name)?)))
}

fn one_or_two_digits(text: &str) -> Option<(u64, &str)> {
    digits(text, 2).or_else(|| digits(text, 1))
}

/// Splits off `15:04:05`, `15:04:05.123` or `3:04:05 PM`.
fn time_of_day(text: &str) -> Option<(u64, &str)> {
    let (mut hour, rest) = one_or_two_digits(text)?;
    let has_two_digits = text.len() - rest.len() == 2;
    let (minute, rest) = digits(rest.strip_prefix(':')?, 2)?;
    let (second, rest) = digits(rest.strip_prefix(':')?, 2)?;
    let (fraction, mut rest) = milliseconds_after_colon(rest).unwrap_or_else(|| fraction(rest));
    if let Some((first_hour, after)) = half_of_day(rest)
        && hour <= 12
    {
        hour = first_hour + hour % 12;
        rest = after;
    } else if !has_two_digits {
        // `0:00:05` is more often a duration.
        return None;
    }
    Some((seconds_of_day(hour, minute, second)? + fraction, rest))
}

/// Splits off `150405`.
fn compact_time_of_day(text: &str) -> Option<(u64, &str)> {
    let (value, rest) = digits(text, 6)?;
    Some((seconds_of_day(value / 10_000, value / 100 % 100, value % 100)?, rest))
}

fn seconds_of_day(hour: u64, minute: u64, second: u64) -> Option<u64> {
    (hour < 24 && minute < 60 && second <= 60).then_some((hour * 3600 + minute * 60 + second) * SECOND)
}

/// Splits off the `:123` of Java's `HH:mm:ss:SSS`.
fn milliseconds_after_colon(text: &str) -> Option<(u64, &str)> {
    let (milliseconds, rest) = digits(text.strip_prefix(':')?, 3)?;
    rest.starts_with([' ', ']']).then_some((milliseconds * 1_000_000, rest))
}

/// Splits off `AM` or `PM`, and returns the hour with which that half begins.
fn half_of_day(text: &str) -> Option<(u64, &str)> {
    let (half, rest) = text.strip_prefix(' ').unwrap_or(text).split_at_checked(2)?;
    let first_hour = match half {
        "AM" => 0,
        "PM" => 12,
        _ => return None,
    };
    (!rest.starts_with(char::is_alphanumeric)).then_some((first_hour, rest))
}
