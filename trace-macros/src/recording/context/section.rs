//! Records a change of term that is noticed only at the end of a *section*: a critical section, or a step of an event
//! loop. The event says how long the section took, so a reader knows which lines may belong to the new term.

use std::sync::atomic::{AtomicU64, Ordering};

use peerscope_format::print::SECTION_FIELD;
use peerscope_format::varint::{self, Sink};
use peerscope_format::vocabulary::Kind;

use super::peer::InScope;
use crate::recording::arg::{Arg, Layout, Sealed};
use crate::recording::emit::{emit, set_term};
use crate::recording::printer::print_event;
use crate::recording::recorder::recorder;
use crate::recording::site::Site;

/// When a peer's current section began, in ns plus 1. It is 0 if that is unknown.
#[derive(Debug, Default)]
pub(crate) struct Sections(AtomicU64);

impl Sections {
    /// Begins a section, and returns the one that this ends.
    pub(crate) fn begin_next(&self) -> Option<Section> {
        let began_ns = self.0.swap(now_ns()? + 1, Ordering::Relaxed).checked_sub(1)?;
        Some(Section { began_ns })
    }
}

/// A section that ends now. It is recorded as its duration.
pub(crate) struct Section {
    began_ns: u64,
}

impl Section {
    /// As [`term!`](crate::term). Only the trace gets the duration.
    pub(crate) fn record_term(self, peer: &impl InScope, term: u64) {
        static RECORDED: Site = Site::extended(Kind::TermChange, &[SECTION_FIELD]);
        static PRINTED: Site = Site::primitive(Kind::TermChange, &[]);
        set_term(peer, term);
        emit(&RECORDED, peer, (self,));
        if PRINTED.is_printed() {
            print_event(&PRINTED, peer, ());
        }
        crate::__mirror!((peer) "peerscope::term", INFO, ("term"));
    }
}

impl Sealed for Section {}

impl Arg for Section {
    const LAYOUT: Layout = Layout::U64;

    fn max_len(&self) -> usize {
        varint::MAX_LEN
    }

    /// The clock is read after the event has got its time. Any delay then lengthens the section, and loses no line.
    fn put(&self, sink: &mut impl Sink) {
        now_ns().unwrap_or(0).saturating_sub(self.began_ns).put(sink);
    }
}

fn now_ns() -> Option<u64> {
    recorder().map(|recorder| recorder.now_ns())
}
