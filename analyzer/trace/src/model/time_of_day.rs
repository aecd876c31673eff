//! The times of day of imported logs, in nanoseconds since midnight, in the zone in which each log has printed them.

use peerscope_format::header::TraceHeader;
use peerscope_format::value::{FromValue, Value, ValueRef};
use peerscope_import::TIME_OF_DAY;

use super::{Event, Source, Trace};
use crate::text::time_of_day::DAY;

impl Source {
    /// The time of day at the start of the file, if it is a log with a clock.
    #[inline]
    pub fn time_of_day(&self) -> Option<u64> {
        self.time_of_day
    }

    pub(crate) fn time_of_day_in(header: &TraceHeader) -> Option<u64> {
        if let Value::U64(ns) = header.meta(TIME_OF_DAY)? { Some(ns % DAY) } else { None }
    }
}

impl Trace {
    /// The time of day at the start of the run by the first log with a clock, if the run consists of logs.
    pub fn time_of_day(&self) -> Option<u64> {
        if !self.sources().iter().all(Source::is_imported) {
            return None;
        }
        let at_start = |source: &Source| Some((source.time_of_day()? + DAY - source.run_ns(0) % DAY) % DAY);
        self.sources().iter().find_map(at_start)
    }
}

impl Event<'_> {
    /// The time of day that its line shows, or the record that the line continues.
    pub fn time_of_day(self) -> Option<u64> {
        let at_start = self.trace().source(self.source()).time_of_day()?;
        match self.record().field(TIME_OF_DAY) {
            Some(ValueRef::Null) => None,
            own => Some(own.and_then(u64::from_value).unwrap_or(at_start + self.own_ts() % DAY) % DAY),
        }
    }
}
