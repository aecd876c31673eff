//! Pairs of programs that test bug prediction. Both run correctly: one by lucky timing, and the other by design.
//!
//! Each buggy program has a correct twin that looks equally suspicious. A simple rule, such as "two locks in opposite
//! orders" or "a variable accessed without its lock", cannot tell them apart. `--predict` must report every buggy
//! program, although nothing goes wrong in the recorded run, and must report none of the correct ones.

mod locks;
mod variables;

use super::Category::Luck;
use super::{Kernel, kernel};

const ORDER: &[&str] = &["lock-order-inversion"];
const RACE: &[&str] = &["data-race"];

/// The kernels whose runs succeed only by luck, each with a safe twin.
#[rustfmt::skip]
pub const LUCK: &[Kernel] = &[
    kernel("luck-transfers", "a lock around both", Luck, locks::transfers, ORDER),
    kernel("luck-philosophers", "the last one takes his forks the other way round", Luck, locks::philosophers, ORDER),
    kernel("luck-begin", "the one starts the other", Luck, locks::begin, ORDER),
    kernel("luck-end", "the one waits for the end of the other", Luck, locks::end, ORDER),
    kernel("luck-readers", "both only read", Luck, locks::readers, ORDER),
    kernel("luck-list", "hand over hand, all in one direction", Luck, locks::list, ORDER),
    kernel("luck-alone", "both orders are one task's", Luck, locks::alone, ORDER),
    kernel("luck-try", "who comes too late lets go", Luck, locks::try_second, ORDER),
    kernel("luck-message", "the one begins when the other is done", Luck, locks::message, ORDER),
    kernel("luck-token", "a token in a channel is a lock, too", Luck, locks::token, ORDER),
    kernel("luck-events", "sends when it has released the lock", Luck, locks::events, &["lock-held-across-channel"]),
    kernel("luck-notify", "changes under the lock, and notifies after it", Luck, locks::notify, &["notify-without-lock"]),
    kernel("luck-turns", "the lock in passing is that of the variable", Luck, variables::turns, RACE),
    kernel("luck-early", "looks before it lets go", Luck, variables::early, RACE),
    kernel("luck-lazy", "looks at an atomic flag first", Luck, variables::lazy, RACE),
    kernel("luck-halves", "a barrier between writing and reading", Luck, variables::halves, RACE),
    kernel("luck-result", "waits for the end before it looks", Luck, variables::result, RACE),
    kernel("luck-shared", "writes when it has the lock alone", Luck, variables::shared_lock, RACE),
    kernel("luck-given", "gives away what it never touches again", Luck, variables::given, RACE),
    kernel("luck-two-locks", "who writes has both locks, who reads has one", Luck, variables::two_locks, RACE),
];
