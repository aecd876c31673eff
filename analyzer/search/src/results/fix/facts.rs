//! The `but:` lines about waits and lost runs. They state facts, and do not change the answer.

use peerscope_explore::aim::AddedWait;

use crate::compare::{Evidence, Paused};
use crate::text::duration::format as time;

/// How many waits get a line.
const MAX_WAITS: usize = 3;

pub fn of(evidence: &Evidence) -> Vec<String> {
    let mut waits = Vec::from_iter(&evidence.added_waits);
    waits.sort_by_key(|wait| (!wait.is_edited, std::cmp::Reverse(wait.ns)));
    let mut facts = Vec::from_iter(waits.iter().take(MAX_WAITS).map(|wait| describe(wait)));
    if let Some(last) = facts.last_mut() {
        if waits.len() > MAX_WAITS {
            *last += &format!(", and there are {} more such waits", waits.len() - MAX_WAITS);
        }
        if let Some(paused) = evidence.paused.filter(|_| evidence.known.iter().all(|known| !known.has_recurred)) {
            *last += &format!("\n{}", results_of(paused));
        }
    }
    for (version, lost) in ["old", "new"].into_iter().zip(&evidence.set_aside) {
        if let Some(why) = &lost.first {
            let runs = if lost.runs == 1 { "1 run".into() } else { format!("{} runs", lost.runs) };
            facts.push(format!("{runs} of the {version} version could not finish, and did not count: {why}"));
        }
    }
    facts
}

fn describe(AddedWait { at, ns, before_ns, is_edited }: &AddedWait) -> String {
    let now = time(*ns);
    match before_ns {
        // The change need not be the cause: a run that no longer fails can call a helper with a longer time.
        Some(before_ns) => format!("the longest wait at {at} was {}, and is {now} now", time(*before_ns)),
        None if *is_edited => format!("the change adds a wait of {now} at {at}"),
        None => format!("the new version waits for {now} at {at}, which no run of the old version did"),
    }
}

fn results_of(Paused { passed, excused, longest_ns }: Paused) -> String {
    let mut text = match passed {
        0 => "no run with a longer pause has passed, so the wait may only hide the failure".to_owned(),
        _ => format!("the test passed in {passed} runs with pauses of up to {}", time(longest_ns)),
    };
    if excused > 0 {
        text += &format!("; {excused} failed, but their pauses may have used up the test's own time");
    }
    text
}
