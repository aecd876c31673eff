//! Prints a log in the layout that the options of `peerscope log` select, at once or in parts.

use std::io::{self, Write};

use peerscope_detect::facts::Facts;
use peerscope_report::plumbing::Plumbing;
use peerscope_report::prints::{Prints, Selection};
use peerscope_report::report::log::{self, Filtered};
use peerscope_trace::model::Event;

use crate::cli::args::Format;
use crate::cli::output;

pub(crate) struct Page {
    pub(super) selection: Selection,
    layout: Layout,
    /// Whether it leaves out the notes of the simulator and the inner workings of a lab's tester.
    pub(super) hides_plumbing: bool,
}

enum Layout {
    Table(log::Page),
    Prints(Box<Prints>),
    Json { is_numbered: bool },
}

impl Page {
    pub(super) fn new(selection: Selection, args: &super::Args, is_numbered: bool) -> Page {
        let layout = match args.format {
            Format::Json => Layout::Json { is_numbered },
            Format::Text if args.prints => Layout::Prints(Box::new(Prints::new(selection.clone(), output::style()))),
            Format::Text if is_numbered => Layout::Table(log::numbered_page()),
            Format::Text => Layout::Table(log::Page::default()),
        };
        let options = &selection.options;
        let has_filter = !selection.query.is_empty() || !options.topics.is_empty() || !options.tasks.is_empty();
        let is_explicit = args.all || selection.is_own || has_filter || options.around.is_some();
        let hides_plumbing = !is_explicit && is_numbered && matches!(layout, Layout::Table(_));
        Page { selection, layout, hides_plumbing }
    }

    /// Prints the selected events for which `is_new` holds. Returns whether there were any.
    pub(crate) fn print(&mut self, facts: &Facts<'_>, is_new: &dyn Fn(Event<'_>) -> bool) -> io::Result<bool> {
        let trace = facts.trace();
        let plumbing = self.hides_plumbing.then(|| Plumbing::of(trace));
        let is_hidden = |event| plumbing.is_some_and(|plumbing| plumbing.hides(event));
        let keeps = self.selection.keeps(facts);
        let keep = |id| keeps(id) && is_new(trace.event(id)) && !is_hidden(trace.event(id));
        let selected = Filtered::new(trace, &self.selection.options, &keep);
        let mut out = output::stdout();
        match &mut self.layout {
            Layout::Table(page) => page.write_filtered(selected, &mut out, output::style())?,
            Layout::Prints(prints) => prints.write(trace, is_new, &mut out)?,
            Layout::Json { is_numbered } => selected.write_json(&mut out, *is_numbered)?,
        }
        out.flush()?;
        Ok(match &self.layout {
            Layout::Prints(prints) => prints.count() > 0,
            _ => !selected.is_empty(),
        })
    }
}
