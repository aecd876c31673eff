//! Decides what it means that a host's clock starts again: another execution of the whole system, or a restart of that host.

use std::collections::HashMap;

use super::entries::Entry;

/// Sets the execution and the life of `entries`, which are in the order of their files.
pub(super) fn number(entries: &mut [Entry]) {
    let is_delimited = number_sections(entries);
    let last_lives = number_lives(entries);
    let have_all_restarted = last_lives.iter().min() == last_lives.iter().max();
    if !is_delimited && have_all_restarted {
        for entry in entries.iter_mut() {
            entry.execution = std::mem::replace(&mut entry.life, 1);
        }
    }
    for at in 1..entries.len() {
        if entries[at].host.is_empty() && !entries[at].starts_section {
            entries[at].execution = entries[at - 1].execution;
        }
    }
}

/// Numbers the executions by ShiViz's delimiters, and returns whether those show several.
///
/// GoVector writes one whenever a host starts. So they end an execution only if a section has several hosts.
fn number_sections(entries: &mut [Entry]) -> bool {
    let is_section = |_: &Entry, next: &Entry| !next.starts_section;
    let has_several_hosts = |section: &[Entry]| section.iter().any(|entry| entry.host != section[0].host);
    if !entries.chunk_by(is_section).any(has_several_hosts) {
        return false;
    }
    let mut latest: HashMap<String, u64> = HashMap::new();
    for section in entries.chunk_by_mut(is_section) {
        // A delimiter after which all clocks go on only marks a phase.
        let execution_of = |entry: &Entry| Some(latest.get(&entry.host)? + u64::from(entry.is_start()));
        let execution = section.iter().filter_map(execution_of).max().unwrap_or(1);
        for entry in section {
            entry.execution = execution;
            latest.insert(entry.host.clone(), execution);
        }
    }
    latest.values().any(|&execution| execution > 1)
}

/// Counts the starts of each host in each execution, and returns those counts.
fn number_lives(entries: &mut [Entry]) -> Vec<u64> {
    let mut starts: HashMap<(u64, String), u64> = HashMap::new();
    for entry in entries.iter_mut().filter(|entry| !entry.host.is_empty()) {
        let count = starts.entry((entry.execution, entry.host.clone())).or_default();
        *count += u64::from(entry.is_start());
        entry.life = (*count).max(1);
    }
    starts.into_values().map(|count| count.max(1)).collect()
}
