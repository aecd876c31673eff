//! Formats timestamps and durations for display, in the same style as the analyzer's reports.

use peerscope_trace::model::{Event, Trace};
use peerscope_trace::text::time_of_day::{self, DAY};

use crate::time::clock::Clock;

/// Formats a duration as reports do, with up to three decimals: "35 ns", "1.204 ms", "12.3 s", "2 m 03 s". Further
/// digits are truncated, not rounded, so that 999.9999 µs never appears as 1000 µs.
pub fn duration(ns: i64) -> String {
    let sign = if ns < 0 { "-" } else { "" };
    format!("{sign}{}", peerscope_report::report::duration::format(ns.unsigned_abs()))
}

/// Like [`duration`], rounded to two significant digits: "1.4 s".
pub(crate) fn rough_duration(ns: i64) -> String {
    let unit = 10_i64.pow(ns.max(1).ilog10().saturating_sub(1));
    duration(ns.saturating_add(unit / 2) / unit * unit)
}

/// Formats the time of a finding or an event on `clock`, to the microsecond: `ts` for real time, and `sim` for simulated
/// time.
pub fn on_clock(clock: Clock, ts: u64, sim: Option<u64>) -> String {
    let at = |ns: u64| moment(i64::try_from(ns).unwrap_or(i64::MAX), 1_000.0);
    match clock {
        Clock::Real => at(ts),
        Clock::Simulated => sim.map_or_else(|| "no simulated time".to_owned(), at),
    }
}

/// Like [`on_clock`], but as a time of day if `trace` is a log with a clock.
pub(crate) fn on_clock_in(trace: &Trace, clock: Clock, ts: u64, sim: Option<u64>) -> String {
    match trace.time_of_day() {
        Some(at_start) => time_of_day::format(at_start + ts % DAY, 6),
        None => on_clock(clock, ts, sim),
    }
}

/// Like [`on_clock_in`], for an event. The line of a log has the time that it shows.
pub(crate) fn event_time(clock: Clock, event: Event<'_>) -> String {
    match event.time_of_day() {
        Some(ns) => time_of_day::format(ns, 6),
        None => on_clock_in(event.trace(), clock, event.ts(), event.sim()),
    }
}

/// Like [`moment`], but as a time of day if `trace` is a log with a clock.
pub(crate) fn moment_in(trace: &Trace, ns: i64, ns_per_point: f64) -> String {
    let Some(at_start) = trace.time_of_day() else { return moment(ns, ns_per_point) };
    time_of_day::format(at_start + ns.rem_euclid(DAY.cast_signed()).cast_unsigned(), decimals(ns_per_point))
}

/// The number of decimal places of a second that resolve `ns_per_point`. Nine resolve nanoseconds.
fn decimals(ns_per_point: f64) -> usize {
    (9.0 - ns_per_point.max(1.0).log10().floor()).clamp(0.0, 9.0) as usize
}

/// Formats a time since the start of the trace, with enough digits to resolve `ns_per_point`: "1.2 ms" in a wide view,
/// and "1.204331 ms" in a narrow one. After the first second the unit is s, as in the log, unless the digits resolve
/// less than a microsecond. Narrow views of the first millisecond use µs.
pub fn moment(ns: i64, ns_per_point: f64) -> String {
    let sign = if ns < 0 { "-" } else { "" };
    let ns = ns.unsigned_abs();
    let digits = decimals(ns_per_point);
    let (full, name) = match (digits, ns) {
        (..=6, 1_000_000_000..) => (9, "s"),
        (7.., ..1_000_000) => (3, "µs"),
        _ => (6, "ms"),
    };
    let (unit, digits) = (10_u64.pow(full as u32), digits.saturating_sub(9 - full));
    let fraction = format!("{:0full$}", ns % unit);
    let point = if digits == 0 { "" } else { "." };
    format!("{sign}{}{point}{} {name}", ns / unit, &fraction[..digits])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_use_a_suitable_unit() {
        let cases = [
            (0, "0 ns"),
            (35, "35 ns"),
            (999, "999 ns"),
            (1_000, "1 µs"),
            (999_999, "999.999 µs"),
            (1_204_331, "1.204 ms"),
            (12_045_000, "12.045 ms"),
            (414_807_900, "414.807 ms"),
            (5_000_000, "5 ms"),
            (12_300_000_000, "12.3 s"),
            (59_999_999_999, "59.999 s"),
            (123_000_000_000, "2 m 03 s"),
            (3_720_000_000_000, "1 h 02 m"),
            (-1_500, "-1.5 µs"),
            (i64::MAX, "106751 d 23 h"),
            (i64::MIN, "-106751 d 23 h"),
        ];
        for (ns, expected) in cases {
            assert_eq!(duration(ns), expected, "{ns}");
        }
    }

    #[test]
    fn a_log_with_a_clock_has_times_of_day() {
        let trace = peerscope_trace::testing::trace_from_jsonl(
            r#"{"peerscope":1,"unit":"ns","meta":{"imported":"go-log","time_of_day":86399000000000}}
            {"ts":1500000000,"kind":"log","msg":"a"}
            {"ts":1500000000,"kind":"log","msg":"b","time_of_day":250000000}"#,
        );
        let times = Vec::from_iter(trace.events().map(|event| event_time(Clock::Real, event)));
        assert_eq!(times, ["00:00:00.500000", "00:00:00.250000"]);
        assert_eq!(moment_in(&trace, -1_000_000_000, 1e8), "23:59:58.0");
    }

    #[test]
    fn timestamp_precision_matches_the_zoom_level() {
        let cases = [
            (1_204_331, 1.0, "1.204331 ms"),
            (1_204_331, 900.0, "1.2043 ms"),
            (1_204_331, 1_000.0, "1.204 ms"),
            (1_204_331, 1_000_000.0, "1 ms"),
            (12_204_331_000, 1_000_000.0, "12.204 s"),
            (12_204_331_000, 10_000_000.0, "12.20 s"),
            (12_204_331_000, 1e12, "12 s"),
            (12_204_331_000, 1_000.0, "12.204331 s"),
            (12_204_331_000, 100.0, "12204.3310 ms"),
            (204_331, 100.0, "204.3 µs"),
            (-5, 0.001, "-0.005 µs"),
            (i64::MIN, f64::NAN, "-9223372036854.775808 ms"),
        ];
        for (ns, ns_per_point, expected) in cases {
            assert_eq!(moment(ns, ns_per_point), expected, "{ns} at {ns_per_point}");
        }
    }
}
