//! Converts the timestamps and durations in a JSON Lines trace to nanoseconds.
//!
//! It accepts numbers, dates such as those of RFC 3339, and text such as `150ms`. If the header declares no unit, the
//! unit is inferred from the first nonzero timestamp.

use jiff::civil::Date;
use jiff::tz::Offset;

use crate::value::Value;

const SECOND: u64 = 1_000_000_000;
/// Unix times from 2017 to 2039, in seconds.
const EPOCH: std::ops::Range<f64> = 1.5e9..2.2e9;

/// The length of the unit called `name`, in ns.
pub(super) fn unit(name: &str) -> Option<u64> {
    match name.trim().to_lowercase().trim_end_matches('s') {
        "n" | "nano" | "nanosecond" => Some(1),
        "u" | "µ" | "μ" | "micro" | "microsecond" => Some(1_000),
        "m" | "milli" | "millisecond" if name.trim().len() > 1 => Some(1_000_000),
        "" | "sec" | "second" if !name.trim().is_empty() => Some(SECOND),
        _ => None,
    }
}

/// Reads the timestamps of one run. The first nonzero number determines the unit of all.
#[derive(Clone, Default)]
pub(super) struct Clock {
    /// The header's unit.
    pub(super) declared: Option<u64>,
    unit: Option<u64>,
    /// Whether the unit is a guess that the user has yet to be warned about.
    pub(super) guessed: bool,
}

impl Clock {
    pub(super) fn new(declared: Option<u64>) -> Self {
        Clock { declared, ..Clock::default() }
    }

    #[inline]
    pub(super) fn integer(&mut self, ts: u64) -> Option<u64> {
        ts.checked_mul(self.unit.unwrap_or_else(|| self.choose(ts as f64)))
    }

    pub(super) fn read(&mut self, ts: &Value) -> Option<u64> {
        match ts {
            Value::U64(ts) => self.integer(*ts),
            Value::F64(ts) => scale(*ts, self.unit.unwrap_or_else(|| self.choose(*ts))),
            Value::Text(text) => match number(text) {
                Some(number) => self.read(&number),
                None => date(text.trim()).or_else(|| duration(ts, 1)),
            },
            _ => None,
        }
    }

    fn choose(&mut self, ts: f64) -> u64 {
        let epoch = [SECOND, 1_000_000, 1_000, 1].into_iter().find(|unit| EPOCH.contains(&(ts * *unit as f64 / 1e9)));
        let is_whole = ts.fract() == 0.0;
        let unit = match (self.declared, epoch) {
            (Some(unit), _) if unit > 1 || is_whole => unit,
            (_, Some(unit)) => unit,
            (Some(unit), None) if ts >= 1e3 => unit,
            _ if is_whole => 1,
            _ => {
                self.guessed = true;
                SECOND
            }
        };
        self.unit = (ts > 0.0).then_some(unit);
        unit
    }
}

/// The finite number that `text` spells.
pub(super) fn number(text: &str) -> Option<Value> {
    let text = text.trim();
    let float = || text.parse().ok().filter(|float: &f64| float.is_finite()).map(Value::F64);
    text.parse().map(Value::U64).or_else(|_| text.parse::<i64>().map(Value::from)).ok().or_else(float)
}

fn scale(count: f64, unit: u64) -> Option<u64> {
    let whole = (0.0..u64::MAX as f64).contains(&count).then_some(count as u64)?;
    whole.checked_mul(unit)?.checked_add((count.fract() * unit as f64).round() as u64)
}

/// A number of `default` units, or text such as `150ms`.
pub(super) fn duration(value: &Value, default: u64) -> Option<u64> {
    match value {
        Value::U64(count) => count.checked_mul(default),
        // A fraction of a nanosecond is in some other unit.
        Value::F64(count) if default > 1 || count.fract() == 0.0 || *count >= 1e3 => scale(*count, default),
        Value::Text(text) => {
            let (count, name) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
            duration(&number(count)?, if name.is_empty() { default } else { unit(name)? })
        }
        _ => None,
    }
}

/// The Unix time of an RFC 3339 date, or of the forms that Python's `datetime` and `logging` and Go's `log` and
/// `time.Time` print. Without an offset it is UTC.
fn date(text: &str) -> Option<u64> {
    let digits = |text: &str, at: usize, length: usize| text.get(at..at + length)?.parse::<u32>().ok().map(i64::from);
    let part = |at, range: std::ops::Range<i64>| digits(text, at, 2).filter(|part| range.contains(part));
    let date = Date::new(digits(text, 0, 4)? as i16, digits(text, 5, 2)? as i8, digits(text, 8, 2)? as i8).ok()?;
    let seconds = part(11, 0..24)? * 3600 + part(14, 0..60)? * 60 + part(17, 0..61)?;
    let rest = text.get(19..)?.trim_start_matches(['.', ',']);
    let (fraction, zone) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
    let nanos = fraction.bytes().chain([b'0'; 9]).take(9).fold(0, |sum, digit| sum * 10 + u64::from(digit - b'0'));
    let zone = zone.trim_start().replace(':', "");
    let east = || Some(digits(&zone, 1, 2)? * 3600 + digits(&zone, 3, 2).unwrap_or(0) * 60);
    let offset = match zone.as_bytes() {
        b"" | b"Z" | b"z" | b"UTC" => 0,
        [b'+', ..] => east()?,
        [b'-', ..] => -east()?,
        _ => return None,
    };
    let midnight = Offset::UTC.to_timestamp(date.into()).ok()?.as_second();
    u64::try_from(midnight + seconds - offset).ok()?.checked_mul(SECOND)?.checked_add(nanos)
}
