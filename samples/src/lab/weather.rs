//! The "weather" of the Raft lab's simulated network: how often it loses messages, and how long it delays them.

use super::message::Leg;
use super::random::Random;
use std::ops::Range;
use std::time::Duration;

/// The loss rate and the delays of the network.
#[derive(Clone, Debug)]
pub struct Weather {
    /// The percentage of requests, and of replies, that are lost.
    pub lost_percent: u64,
    /// The range of a message's delay.
    pub delay: Range<Duration>,
    /// The percentage of replies that take much longer, and are overtaken by others.
    pub late_percent: u64,
    /// The maximum delay of those replies.
    pub late_delay: Duration,
}

impl Weather {
    /// Each message arrives at once.
    pub const FAIR: Weather = Weather::of_delay(Duration::ZERO);

    /// Each message takes 50 ms, as in the lecture.
    pub const SLOW: Weather = Weather::of_delay(Duration::from_millis(50));

    /// The tester's unreliable network.
    pub const STORMY: Weather = Weather {
        lost_percent: 10,
        delay: Duration::ZERO..Duration::from_millis(5),
        late_percent: 20,
        late_delay: Duration::from_millis(80),
    };

    /// No message is lost, and all take equally long.
    const fn of_delay(delay: Duration) -> Weather {
        Weather { lost_percent: 0, delay: delay..delay, late_percent: 0, late_delay: Duration::ZERO }
    }

    /// How long a message takes, or `None` if it is lost.
    pub fn draw_delay(&self, leg: Leg, random: &mut Random) -> Option<Duration> {
        if random.chance(self.lost_percent) {
            return None;
        }
        let is_late = leg == Leg::Reply && random.chance(self.late_percent);
        Some(random.duration(match is_late {
            true => Duration::ZERO..self.late_delay,
            false => self.delay.clone(),
        }))
    }
}
