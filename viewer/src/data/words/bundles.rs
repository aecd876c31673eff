//! Generates the text for a bundle, which the timeline draws in place of messages that are too dense for separate
//! arrows. The text gives their number, their rate and their outcomes.

use peerscope_analyzer::model::{PeerId, Trace};

use super::{duration, names};
use crate::data::scene::Fate;

/// How many of `count` messages in `ns` there are a second: "310/s", "0.4/s", "1.2 million/s".
pub fn rate(count: u64, ns: i64) -> String {
    let a_second = count as f64 * 1e9 / ns.max(1) as f64;
    match a_second {
        ..10.0 => format!("{a_second:.1}/s"),
        10.0..999_950.0 => format!("{}/s", names::grouped(a_second.round() as usize)),
        _ => format!("{:.1} million/s", a_second / 1e6),
    }
}

/// The messages between two peers: how many, how often, and how they fared; `fates` counts them by what became of them.
pub fn bundle_story(trace: &Trace, (one, other): (PeerId, PeerId), fates: &[u64], ns: i64) -> Vec<String> {
    let count: u64 = fates.iter().sum();
    let told = |(fate, count): (&Fate, &u64)| format!("{} {}", names::grouped(*count as usize), fared(*fate));
    // The worst first: that is what one looks for.
    let fates = Fate::ALL.iter().zip(fates).rev().filter(|(_, count)| **count > 0).map(told);
    vec![
        format!(
            "{} between {} and {}",
            names::count(count as usize, "message"),
            names::peer(trace, one),
            names::peer(trace, other)
        ),
        format!("{} in {}", rate(count, ns), duration(ns)),
        fates.collect::<Vec<String>>().join(", "),
    ]
}

/// In which order messages came, if not in that in which they were sent: so many were overtaken, so many are copies.
pub fn disorder(overtaken: u64, copies: u64) -> Option<String> {
    let overtaken = (overtaken > 0).then(|| format!("{} reordered", names::grouped(overtaken as usize)));
    let copies = (copies > 0).then(|| format!("{} duplicated", names::grouped(copies as usize)));
    let told: Vec<String> = overtaken.into_iter().chain(copies).collect();
    (!told.is_empty()).then(|| told.join(", "))
}

/// What became of a message, in a word or two.
pub fn fared(fate: Fate) -> &'static str {
    match fate {
        Fate::Arrived => "arrived",
        Fate::Unknown => "with unknown outcome",
        Fate::NotTaken => "not received",
        Fate::StaleTerm => "stale",
        Fate::Late => "too late",
        Fate::Dropped => "lost",
        Fate::Unanswered => "without a reply",
    }
}

#[cfg(test)]
mod tests {
    use peerscope_analyzer::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn a_rate_has_as_many_digits_as_say_something() {
        let in_a_second = [0, 3, 12, 1_240, 999_949, 2_500_000].map(|count| rate(count, 1_000_000_000));
        let many = [1_240, 999_949].map(|count| format!("{}/s", names::grouped(count)));
        assert_eq!(in_a_second, ["0.0/s", "3.0/s", "12/s", &many[0], &many[1], "2.5 million/s"]);
        assert_eq!(rate(1, 2_000_000_000), "0.5/s");
        assert_eq!(rate(7, 0), "7000.0 million/s", "a moment is no reason to fail");
    }

    #[test]
    fn what_went_wrong_is_told_first() {
        let trace = trace_from_jsonl(
            r#"{"ts":1,"peer":0,"kind":"log","msg":""}
            {"ts":2,"peer":"b","kind":"log","msg":""}"#,
        );
        let mut fates = [0; Fate::ALL.len()];
        (fates[Fate::Arrived as usize], fates[Fate::Dropped as usize]) = (1_228, 12);
        let told = bundle_story(&trace, (PeerId(0), PeerId(1)), &fates, 4_000_000_000);
        let [all, came] = [1_240, 1_228].map(names::grouped);
        assert_eq!(told[0], format!("{all} messages between peer 0 and peer b"));
        assert_eq!(told[1..], ["310/s in 4 s".to_owned(), format!("12 lost, {came} arrived")]);
    }
}
