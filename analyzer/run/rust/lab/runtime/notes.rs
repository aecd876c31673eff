//! Hands notes to the scheduler, which adds the time and the thread.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::protocol::{self, Kind};

unsafe extern "C" {
    fn peerscope_scheduler_note(words: *const u64, count: usize) -> u64;
}

fn send(words: &[u64]) -> u64 {
    // SAFETY: the words are valid for their count.
    unsafe { peerscope_scheduler_note(words.as_ptr(), words.len()) }
}

/// The simulated time in ns. Unlike the program's clock, it is no point of the schedule.
pub(crate) fn now() -> u64 {
    send(&[])
}

pub(crate) fn is_simulated() -> bool {
    now() != 0
}

pub(crate) fn note(kind: Kind, numbers: &[i64], texts: &[&str]) {
    let mut words = Vec::with_capacity(32);
    protocol::encode(&mut words, kind, numbers, texts);
    send(&words);
}

/// Records a phase of a scenario. A step has its action, and its peer, amount, wait and rule.
pub(crate) fn phase(text: &str, step: Option<(&str, [u64; 4])>) {
    match step {
        Some((action, numbers)) => note(Kind::Phase, &numbers.map(|number| number as i64), &[text, action]),
        None => note(Kind::Phase, &[], &[text]),
    }
}

/// Records a step whose commands go `to` some leaders.
pub(crate) fn commands(text: &str, (action, numbers): (&str, [u64; 4]), to: &str) {
    note(Kind::Phase, &numbers.map(|number| number as i64), &[text, action, to]);
}

/// Records that a peer has become the leader.
pub(crate) fn election(text: &str) {
    note(Kind::Election, &[], &[text]);
}

/// Records the phase in which a scenario ends all faults.
pub(crate) fn recovery(text: &str) {
    note(Kind::Recovery, &[], &[text]);
}

/// Records the kind of the check that has failed, and the peer and the index that it was about.
pub(crate) fn cause(cause: &str, subject: Option<(u64, u64)>) {
    match subject {
        Some((peer, index)) => note(Kind::Cause, &[peer as i64, index as i64], &[cause]),
        None => note(Kind::Cause, &[], &[cause]),
    }
}

/// Records once that something is not checked.
pub fn gap(text: &'static str) {
    static RECORDED: Mutex<Vec<&str>> = Mutex::new(Vec::new());
    let mut recorded = lock(&RECORDED);
    if !recorded.contains(&text) {
        recorded.push(text);
        note(Kind::Gap, &[], &[text]);
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Moves the simulated time up to that of madsim, which has a clock of its own.
pub fn follow_clock(elapsed: Duration) {
    if let Some(ahead) = elapsed.checked_sub(Duration::from_nanos(now()))
        && is_simulated()
    {
        std::thread::sleep(ahead);
    }
}
