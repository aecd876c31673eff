//! Parses the numbers of which times consist.

pub(super) const SECOND: u64 = 1_000_000_000;
/// Nanoseconds per day.
pub(crate) const DAY: u64 = 86_400 * SECOND;

/// Whether a time counts from the Unix epoch, and not from midnight or the start of the program.
pub(crate) fn is_date(nanos: u64) -> bool {
    nanos > 3650 * DAY
}

/// Parses decimal seconds, such as `12.0345`, into nanoseconds.
pub(crate) fn seconds(text: &str) -> Option<(u64, &str)> {
    let (whole, rest) = digits(text, text.bytes().take_while(u8::is_ascii_digit).count())?;
    let (fraction, rest) = fraction(rest);
    Some((whole.checked_mul(SECOND)?.checked_add(fraction)?, rest))
}

/// Parses a time that is only a number. Its size shows whether it counts seconds or a fraction of them since 1970.
pub(crate) fn number(text: &str) -> Option<u64> {
    if text.contains(['e', 'E']) {
        // zap's console encoder writes `1.7e+09`. A float has no more precision than microseconds here.
        let value: f64 = text.parse().ok()?;
        return number(&format!("{value:.6}"));
    }
    let (whole, rest) = digits(text, text.bytes().take_while(u8::is_ascii_digit).count())?;
    let (fraction, rest) = fraction(rest);
    let unit = match whole.checked_ilog10().unwrap_or(0) {
        0..=10 => SECOND,
        11..=13 => 1_000_000,
        14..=16 => 1000,
        _ => 1,
    };
    whole.checked_mul(unit)?.checked_add(fraction / (SECOND / unit)).filter(|_| rest.is_empty())
}

/// Parses `3:04PM`, which zerolog's console writes, into nanoseconds since midnight.
pub(crate) fn kitchen(text: &str) -> Option<(u64, &str)> {
    let (hour, rest) = digits(text, text.bytes().take(2).take_while(u8::is_ascii_digit).count())?;
    let (minute, rest) = digits(rest.strip_prefix(':')?, 2)?;
    let (half, rest) = rest.split_at_checked(2)?;
    let hour = match half {
        "AM" => hour % 12,
        "PM" => hour % 12 + 12,
        _ => return None,
    };
    Some(((hour * 60 + minute) * 60 * SECOND, rest))
}

/// Formats nanoseconds since the Unix epoch.
pub(crate) fn rfc3339(nanos: u64) -> String {
    let time = jiff::Timestamp::from_nanosecond(nanos.into()).expect("64 bits of nanoseconds end in the year 2554");
    format!("{time:.9}")
}

#[inline]
pub(super) fn fraction(text: &str) -> (u64, &str) {
    const PLACES: [u64; 9] = [100_000_000, 10_000_000, 1_000_000, 100_000, 10_000, 1_000, 100, 10, 1];
    let Some(rest) = after_one_of(text, b".,") else { return (0, text) };
    let mut nanos = 0;
    let mut length = 0;
    for digit in rest.bytes().take_while(u8::is_ascii_digit) {
        nanos += u64::from(digit - b'0') * PLACES.get(length).unwrap_or(&0);
        length += 1;
    }
    (nanos, if length == 0 { text } else { &rest[length..] })
}

/// Removes the first character if it is among `signs`, which are ASCII.
#[inline(always)]
pub(super) fn after_one_of<'t, const N: usize>(text: &'t str, signs: &[u8; N]) -> Option<&'t str> {
    let first = text.as_bytes().first()?;
    signs.iter().any(|sign| sign == first).then(|| &text[1..])
}

/// Parses `Z`, `+08:00` or `-0700` into nanoseconds east of UTC.
pub(super) fn zone(text: &str) -> Option<(i64, &str)> {
    if let Some(rest) = text.strip_prefix('Z') {
        return Some((0, rest));
    }
    let text = text.strip_prefix(' ').unwrap_or(text);
    let (hours, rest) = digits(after_one_of(text, b"+-")?, 2)?;
    let (minutes, rest) = digits(rest.strip_prefix(':').unwrap_or(rest), 2)?;
    let offset = ((hours * 60 + minutes) * 60 * SECOND) as i64;
    let valid = hours <= 14 && matches!(minutes, 0 | 30 | 45) && !rest.starts_with(|c: char| c.is_ascii_digit());
    valid.then_some((if text.starts_with('-') { -offset } else { offset }, rest))
}

#[inline(always)]
pub(super) fn digits(text: &str, count: usize) -> Option<(u64, &str)> {
    /// More may not fit.
    const MAX_DIGITS: usize = 19;
    if !(1..=MAX_DIGITS).contains(&count) {
        return None;
    }
    let append = |value: u64, byte: &u8| byte.is_ascii_digit().then(|| 10 * value + u64::from(byte - b'0'));
    Some((text.as_bytes().get(..count)?.iter().try_fold(0, append)?, &text[count..]))
}
