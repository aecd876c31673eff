//! A test helper for the detectors of Raft-based services. It builds variants of a detector's example trace.

use crate::detect::registry;
use crate::testing::verdict::check;

/// Checks a detector's example without the lines that contain one of `removed`, and with `replaced` texts.
pub(super) fn variant(detector: &str, removed: &[&str], replaced: &[(&str, &str)], verdict: &str) {
    let example = registry::find(detector).unwrap().explain.trace;
    let events = example.lines().filter(|line| line.starts_with('{') && !removed.iter().any(|it| line.contains(it)));
    let mut events = events.collect::<Vec<_>>().join("\n");
    for (old, new) in replaced {
        assert!(events.contains(old), "{old}");
        events = events.replace(old, new);
    }
    check(&format!("{events}\n\n{verdict}"));
}

pub(super) const PASSES: (&str, &str) = (r#""verdict":"fail""#, r#""verdict":"pass""#);
