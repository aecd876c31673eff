//! Generates the text for a steady stream of messages, which the timeline draws as a band.

use peerscope_trace::model::Trace;

use super::{duration, moment_in, names, rate};
use crate::data::scene::Stream;

const MAX_METHOD: usize = 40;

/// The labels of a band, longest first.
pub(crate) fn stream_labels(trace: &Trace, stream: &Stream) -> Vec<String> {
    let is_mostly_heartbeats = 2 * stream.heartbeats > stream.sends.len();
    let what = if is_mostly_heartbeats { Some("heartbeats".to_owned()) } else { method(stream) };
    let what = what.unwrap_or_else(|| format!("{}s", noun(stream)));
    let sender = names::peer(trace, stream.from);
    let named = format!("{what} from {sender}");
    if stream.is_failing() {
        let failure = failure(stream);
        return vec![format!("{named} · {failure}"), format!("from {sender} · {failure}"), failure.to_owned()];
    }
    vec![format!("{named} · {}", pace(stream)), named, format!("from {sender}")]
}

/// The label at the end of a band.
pub(crate) fn stream_end(trace: &Trace, stream: &Stream) -> String {
    format!("until {}", time(trace, stream, stream.time.end))
}

/// Says how many messages a stream has, between which peers, and from when to when.
pub(crate) fn stream_tooltip(trace: &Trace, stream: &Stream) -> Vec<String> {
    let count = names::count(stream.sends.len(), noun(stream));
    let way = format!("from {} to {}", names::peer(trace, stream.from), names::peer(trace, stream.to));
    let name = method(stream).map(|method| format!(": {method}")).unwrap_or_default();
    let [first, last] = [stream.time.begin, stream.time.end].map(|at| time(trace, stream, at));
    let term = if stream.term > 0 { format!(", in term {}", stream.term) } else { String::new() };
    let mut lines = vec![
        format!("{count} {way}{name}"),
        format!("first at {first}, last at {last}"),
        format!("{} for {}{term}", pace(stream), duration(rounded(stream.time.length()))),
    ];
    if stream.heartbeats > 0 {
        lines.push(format!("heartbeats without entries: {}", names::grouped(stream.heartbeats)));
    }
    if stream.failed > 0 {
        lines.push(format!("{}: {}", failure(stream), names::grouped(stream.failed)));
    }
    if stream.returned > 0 {
        lines.push(format!("{} in the other direction", names::count(stream.returned, "message")));
    }
    lines
}

fn method(stream: &Stream) -> Option<String> {
    stream.method.as_deref().filter(|name| !name.is_empty()).map(|name| names::safe(name, MAX_METHOD))
}

fn noun(stream: &Stream) -> &'static str {
    if stream.is_calls { "call" } else { "message" }
}

fn failure(stream: &Stream) -> &'static str {
    if stream.is_calls { "no reply" } else { "no receipt recorded" }
}

/// The interval if most gaps are near it, and otherwise the rate.
fn pace(stream: &Stream) -> String {
    let gaps = stream.sends.len() - 1;
    let mean = stream.time.length() / gaps as i64;
    let is_even = mean.abs_diff(stream.period) <= stream.period.unsigned_abs() / 5;
    if is_even { format!("every {}", duration(rounded(mean))) } else { rate(gaps as u64, stream.time.length()) }
}

/// A time, with enough digits to distinguish two messages of the stream.
fn time(trace: &Trace, stream: &Stream, at: i64) -> String {
    moment_in(trace, at, (stream.period as f64 / 10.0).min(1e6))
}

/// Rounds to two significant digits.
fn rounded(ns: i64) -> i64 {
    let unit = 10_i64.pow(ns.max(1).ilog10().saturating_sub(1));
    ns.saturating_add(unit / 2) / unit * unit
}
