//! Slows down a peer's thread that polls without sleeping. A run would otherwise take millions of steps for each second.

#![forbid(unsafe_code)]

use crate::baton::Baton;
use crate::stack::Site;

/// A thread spins once it has taken this many steps, and has waited for nothing but locks.
const SPINNING_STEPS: u64 = 20_000;
/// A round of its loop has fewer steps than this.
const ROUND_STEPS: u64 = 500;
const ROUND_NS: u64 = 1_000_000;

#[derive(Default)]
pub(crate) struct Spin {
    steps: u64,
    /// The [`Site::path`] at which a round begins, and the value of `steps` when the last one did.
    round: Option<(u64, u64)>,
}

impl Baton {
    /// Makes each round of a busy loop take a millisecond, or a hundredth of a scenario's timeout.
    pub(crate) fn pace(&mut self, site: &Site) {
        if !self.has_peers() {
            return;
        }
        let spin = &mut self.me().spin;
        spin.steps += 1;
        let begins_round = spin.round.is_none_or(|(path, since)| path == site.path || spin.steps > since + ROUND_STEPS);
        if spin.steps < SPINNING_STEPS || !begins_round || site.place.line == 0 || self.is_leader() {
            return;
        }
        if self.holds.all().iter().all(|(_, hold)| hold.thread != self.running) {
            let spin = &mut self.me().spin;
            spin.round = Some((site.path, spin.steps));
            let duration = if self.machines.exist() { self.sockets.links.timeout / 100 } else { ROUND_NS };
            self.hold_up(duration);
        }
    }
}
