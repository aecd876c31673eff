//! Draws one narrow column per peer beside the events of a finding in the text report.
//!
//! Each event shows its peer's name in that peer's column, so the exchange between peers can be seen at a glance.

use std::io;

use crate::report::WitnessNote;
use crate::report::escape::clip;
use crate::report::style::{Ink, Pen};

/// With more peers, no columns are drawn, because too little space would be left for the text.
const MOST: usize = 7;
/// Longer names are cut.
const MAX_NAME: usize = 5;

/// The columns for one finding. There are none if its witnesses involve only one peer, or too many.
pub(super) struct Lanes<'r> {
    peers: Vec<(&'r str, usize)>,
    name: usize,
}

impl<'r> Lanes<'r> {
    pub(super) fn new(witnesses: &'r [WitnessNote]) -> Lanes<'r> {
        let mut peers: Vec<(&str, usize)> =
            witnesses.iter().filter_map(|witness| Some((witness.peer.as_deref()?, witness.colour))).collect();
        peers.sort_by_key(|(_, colour)| *colour);
        peers.dedup();
        if !(2..=MOST).contains(&peers.len()) {
            peers.clear();
        }
        let name = peers.iter().map(|(name, _)| clip(name, MAX_NAME).chars().count()).max().unwrap_or(0);
        Lanes { peers, name }
    }

    /// The total width of the columns, in characters.
    pub(super) fn width(&self) -> usize {
        if self.peers.is_empty() { 0 } else { self.peers.len() * (self.name + 1) + 1 }
    }

    /// Writes the columns for one witness: its peer's name in that peer's column, and blanks in the others.
    pub(super) fn write(&self, pen: &mut Pen<'_>, witness: &WitnessNote) -> io::Result<()> {
        let width = self.name;
        for (name, colour) in &self.peers {
            if witness.peer.as_deref() == Some(*name) && witness.colour == *colour {
                pen.put(Ink::Peer(*colour), format_args!("{:<width$}", clip(name, MAX_NAME)))?;
                pen.plain(" ")?;
            } else {
                pen.plain(format_args!("{:1$}", "", width + 1))?;
            }
        }
        if self.peers.is_empty() { Ok(()) } else { pen.plain(" ") }
    }
}
