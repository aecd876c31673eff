//! Lists the lock order inversions across the tests of a search.

use std::io::{self, Write};

use peerscope_report::report::escape::{Escaped, clip};

use super::write_list;
use crate::results::limits::MAX_MESSAGE;
use crate::results::search::Summary;
use crate::results::search::inversions::{self, ADVICE, Inversion};
use crate::results::text::names::Names;

pub(super) fn write(summary: &Summary, names: Names<'_>, out: &mut dyn Write) -> io::Result<()> {
    let mut entries = Vec::new();
    for inversion in &summary.inversions {
        let mut entry = format!("{}: {}", Inversion::DETECTOR, Escaped(clip(&inversion.title(), MAX_MESSAGE)));
        for order in &inversion.orders {
            let text = inversions::describe(order);
            entry += &format!("\n  {} {}", names.of(&order.test), Escaped(clip(&text, MAX_MESSAGE)));
        }
        entries.push(format!("{entry}\n  {ADVICE}"));
    }
    write_list("warning", &entries, out)
}
