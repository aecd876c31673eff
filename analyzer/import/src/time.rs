//! Parses the timestamps that start log lines.

mod clock;
mod parts;
mod stamp;

pub(crate) use self::clock::{Clock, UsualZone};
pub(crate) use self::parts::{DAY, is_date, kitchen, number, rfc3339, seconds};
pub(crate) use self::stamp::{Stamp, Start};
