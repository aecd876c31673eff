//! The values that a simulation chooses: the order of a map, the case of a `select`, a random draw, the wall clock.
//!
//! The seed decides them, unless a rule does. The search of a suite gives every run such rules, so that it can later change
//! one of these choices and nothing else.

use peerscope_trace::model::Event;

use super::plan::Effect;

const MIDNIGHT_SALT: u64 = 1_000_000_000_000;
/// Of eight runs, one begins just before midnight, and two just before an ordinary second.
const TURNS: [u64; 3] = [MIDNIGHT_SALT, 0, 0];

/// A kind of value that a simulation chooses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Choice {
    /// The order of a map's entries. In Rust, the hash keys decide that.
    MapOrder,
    /// The case that a `select` takes if several are ready.
    Select,
    /// A draw from the system's or the standard library's source of randomness.
    Random,
    /// How long before a full second of the wall clock, or before midnight, the test begins.
    Clock,
    /// Operations on files are points, and take time. Without such a rule they are neither, as older schedules expect.
    Files,
}

impl Choice {
    /// Each kind with its name, and the words for it.
    pub(super) const ALL: [(Choice, &str, &str); 5] = [
        (Choice::MapOrder, "map-order", "the map order"),
        (Choice::Select, "select", "the case of the select"),
        (Choice::Random, "random", "the random value"),
        (Choice::Clock, "clock", "the phase of the wall clock"),
        (Choice::Files, "files", "the timing of files"),
    ];

    pub(super) fn name(self) -> &'static str {
        Choice::ALL[self as usize].1
    }

    pub(super) fn subject(self) -> &'static str {
        Choice::ALL[self as usize].2
    }

    pub fn from_name(name: &str) -> Option<Choice> {
        Choice::ALL.iter().find(|it| it.1 == name).map(|it| it.0)
    }
}

/// A rule under which the first 64 arrivals at each line make the same choice, so that a bounded retry gains nothing.
pub(super) fn stubborn(kind: Choice, draw: u64) -> super::plan::Injection {
    super::plan::Injection::everywhere(Effect::Choose { kind, salt: (1 << 62) + draw % (1 << 32) })
}

/// One rule for each kind, which together make all choices of a run.
pub fn all(seed: u64) -> Vec<super::plan::Injection> {
    let mut random = super::steering::Random(seed.rotate_left(32));
    let choose = |(kind, ..): (Choice, &str, &str)| {
        super::plan::Injection::everywhere(Effect::Choose { kind, salt: random.below(1 << 32) })
    };
    let mut rules = Vec::from(Choice::ALL.map(choose));
    if let Some(turn) = TURNS.get(random.below(8) as usize) {
        // Tests take from microseconds to seconds.
        let scale = 10_u64.pow(4 + random.below(6) as u32);
        let salt = turn + random.below(scale);
        rules[Choice::Clock as usize].effect = Effect::Choose { kind: Choice::Clock, salt };
    }
    rules
}

/// Returns choices of the clock that begin the test well before the next second.
pub fn far_from_turn() -> [super::plan::Injection; 3] {
    [550, 750, 950]
        .map(|ms| super::plan::Injection::everywhere(Effect::Choose { kind: Choice::Clock, salt: ms * 1_000_000 }))
}

/// Whether a choice of the clock with this salt begins the test just before the turn of a minute, an hour and a day.
pub fn is_at_midnight(salt: u64) -> bool {
    salt / MIDNIGHT_SALT == 1
}

/// Returns `injection` with the same phase of the clock, but before an ordinary second.
pub fn without_midnight(injection: &super::plan::Injection) -> super::plan::Injection {
    let mut ordinary = injection.clone();
    if let Effect::Choose { kind: Choice::Clock, salt } = &mut ordinary.effect
        && is_at_midnight(*salt)
    {
        *salt -= MIDNIGHT_SALT;
    }
    ordinary
}

/// The effect that a `log` event records, if it is that of a choice.
pub(super) fn recorded(event: Event<'_>) -> Option<Effect> {
    let kind = Choice::from_name(event.field::<&str>("choice").filter(|_| event.topic() == Some("choice"))?)?;
    Some(Effect::Choose { kind, salt: event.field("salt")? })
}
