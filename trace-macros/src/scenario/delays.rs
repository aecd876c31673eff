//! Decides how late each message of a scenario is.

use std::time::Duration;

use super::steps::Step;

pub(super) const LONGEST_LATENESS: Duration = Duration::from_secs(2);

/// A seeded sequence of random numbers.
#[derive(Debug, Default)]
pub(super) struct Draws(pub(super) u64);

impl Draws {
    pub(super) fn below(&mut self, limit: u64) -> u64 {
        let x = self.0.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_add(1);
        let x = (x ^ x >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let x = (x ^ x >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        self.0 = x ^ x >> 31;
        self.0 % limit.max(1)
    }
}

/// The direction in which a message of an RPC travels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Leg {
    /// From the caller.
    Request,
    /// Back to the caller.
    Reply,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Delay {
    For(Duration),
    /// Until the caller leads a later term. A check of its role alone then accepts the reply.
    Stale,
}

/// The delays that the steps so far have asked for.
#[derive(Debug, Default)]
pub(super) struct Lateness {
    request_percent: u64,
    reply_percent: u64,
    vote_percent: u64,
    snapshot_percent: u64,
    pub(super) stale_percent: u64,
    /// By peer, the limit for each of its messages.
    latency_ms: [u64; 5],
    draws: Draws,
}

impl Lateness {
    pub(super) fn new(seed: u64) -> Lateness {
        Lateness { draws: Draws(seed), ..Lateness::default() }
    }

    /// Applies a step that delays messages, and returns its effect in words.
    pub(super) fn add(&mut self, step: &Step, peer: usize) -> Option<String> {
        let amount = step.amount;
        let late = |messages: &str| format!("{amount}% of {messages} are up to 2 s late");
        let (setting, effect) = match step.action {
            "late-requests" => (&mut self.request_percent, late("requests")),
            "late-replies" => (&mut self.reply_percent, late("replies")),
            "late-votes" => (&mut self.vote_percent, late("RequestVote requests and replies")),
            "late-snapshots" => (&mut self.snapshot_percent, late("InstallSnapshot requests and replies")),
            "stale-replies" => {
                (&mut self.stale_percent, format!("{amount}% of replies arrive only in a later term, or after 4 s"))
            }
            "slow-link" => {
                (&mut self.latency_ms[peer], format!("each message to or from peer {peer} takes up to {amount} ms"))
            }
            "slow-network" => {
                self.latency_ms.fill(amount);
                return Some(format!("each message takes up to {amount} ms"));
            }
            _ => return None,
        };
        *setting = amount;
        Some(effect)
    }

    /// Draws the delay of one message between two peers.
    pub(super) fn draw(&mut self, peers: [usize; 2], method: &str, leg: Leg) -> Delay {
        let method = method.to_lowercase();
        if leg == Leg::Reply && self.hits(self.stale_percent) {
            return Delay::Stale;
        }
        let is_late = self.hits(if leg == Leg::Reply { self.reply_percent } else { self.request_percent })
            || method.contains("vote") && self.hits(self.vote_percent)
            || method.contains("snap") && self.hits(self.snapshot_percent);
        let latency_ms = peers.iter().filter_map(|peer| self.latency_ms.get(*peer).copied()).max().unwrap_or(0);
        // Short delays reorder messages within a term, and long ones across terms.
        let limit =
            if is_late { LONGEST_LATENESS / (1 << self.draws.below(4)) } else { Duration::from_millis(latency_ms) };
        Delay::For(Duration::from_micros(self.draws.below(limit.as_micros() as u64)))
    }

    /// Returns how long a message may still travel when these delays end.
    pub(super) fn longest(&self) -> Duration {
        match [self.request_percent, self.reply_percent, self.vote_percent, self.snapshot_percent] {
            [0, 0, 0, 0] => Duration::from_millis(self.latency_ms.into_iter().max().unwrap_or(0)),
            _ => LONGEST_LATENESS,
        }
    }

    fn hits(&mut self, percent: u64) -> bool {
        percent > 0 && self.draws.below(100) < percent
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::steps;

    /// Returns whether a step for peer 2 delays this message.
    fn delays(action: &str, peers: [usize; 2], method: &str, leg: Leg) -> bool {
        let plan = format!("peerscope-plan 1 7\nfor=0\teffect=step\taction={action}\twho=0\tamount=100");
        let mut lateness = Lateness::new(7);
        lateness.add(&steps::parse(plan.leak()).unwrap().steps[0], 2).unwrap();
        lateness.draw(peers, method, leg) != Delay::For(Duration::ZERO)
    }

    #[test]
    fn each_step_delays_only_its_own_messages() {
        let messages = [
            ([0, 1], "raft.request_vote", Leg::Request),
            ([0, 1], "InstallSnapshot", Leg::Reply),
            ([0, 2], "AppendEntries", Leg::Request),
        ];
        for (action, expected) in [
            ("late-requests", [true, false, true]),
            ("late-replies", [false, true, false]),
            ("stale-replies", [false, true, false]),
            ("late-votes", [true, false, false]),
            ("late-snapshots", [false, true, false]),
            ("slow-link", [false, false, true]),
            ("slow-network", [true, true, true]),
        ] {
            assert_eq!(messages.map(|(peers, method, leg)| delays(action, peers, method, leg)), expected, "{action}");
        }
    }
}
