//! Tests that each detector finds its bug in the example trace that `peerscope explain` shows, and reports the findings
//! listed there.

use crate::detect::registry::DETECTORS;
use crate::testing::verdict::check;

#[test]
fn each_detector_finds_something_in_its_example() {
    for detector in DETECTORS {
        let finds = |line: &str| {
            let mut words = line.split([' ', ':']);
            matches!(words.next(), Some("error" | "warning" | "info")) && words.next() == Some(detector.name)
        };
        assert!(detector.explain.trace.lines().any(finds), "{}: its example expects no finding", detector.name);
        check(detector.explain.trace);
    }
}
