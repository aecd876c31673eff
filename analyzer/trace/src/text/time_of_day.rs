//! Prints and parses times of day, which are counted in nanoseconds since midnight.

pub use peerscope_import::TIME_OF_DAY;

const SECOND: u64 = 1_000_000_000;
/// Nanoseconds per day.
pub const DAY: u64 = 86_400 * SECOND;

/// Prints `10:00:05` with up to nine `decimals`. Further digits are truncated, and whole days are left out.
pub fn format(ns: u64, decimals: usize) -> String {
    let mut text = String::new();
    push(ns, decimals, &mut text);
    text
}

/// Appends the result of [`format()`] to `out`.
pub fn push(ns: u64, decimals: usize, out: &mut String) {
    let seconds = (ns % DAY / SECOND) as u32;
    // A leading 1 keeps the zeros after it, and is then left out.
    let mut digits = itoa::Buffer::new();
    let whole = digits.format(1_000_000 + seconds / 3600 * 10_000 + seconds / 60 % 60 * 100 + seconds % 60);
    out.push_str(&whole[1..3]);
    out.push(':');
    out.push_str(&whole[3..5]);
    out.push(':');
    out.push_str(&whole[5..7]);
    if decimals > 0 {
        out.push('.');
        out.push_str(&digits.format((SECOND + ns % SECOND) as u32)[1..=decimals.min(9)]);
    }
}

/// Parses `10:00`, `10:00:05` or `10:00:05.25`.
pub fn parse(text: &str) -> Option<u64> {
    let (hour, rest) = text.split_once(':')?;
    let (minute, second) = rest.split_once(':').unwrap_or((rest, "0"));
    let hour = hour.parse::<u64>().ok().filter(|hour| *hour < 24)?;
    let minute = minute.parse::<u64>().ok().filter(|minute| *minute < 60)?;
    let second = super::duration::parse(&format!("{second}s")).filter(|ns| *ns < 60 * SECOND)?;
    Some((hour * 60 + minute) * 60 * SECOND + second)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_of_day_is_truncated_and_parses_again() {
        let ns = parse("11:22:33.4567").unwrap();
        assert_eq!([0, 3, 6].map(|decimals| format(ns, decimals)), ["11:22:33", "11:22:33.456", "11:22:33.456700"]);
        assert_eq!(format(DAY + parse("0:05").unwrap(), 0), "00:05:00");
        assert_eq!(["12", "24:00", "10:60", "10:00:60", "10:00:x"].map(parse), [None; 5]);
    }
}
