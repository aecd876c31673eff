//! Prints a log in the layout that the options of `peerscope log` select, at once or in parts.

use std::io::{self, Write};

use peerscope_detect::facts::Facts;
use peerscope_report::plumbing::Plumbing;
use peerscope_report::prints::{Prints, Selection};
use peerscope_report::report::log::{self, Filtered, Misses};

use crate::cli::args::Format;
use crate::cli::output;

pub(crate) struct Page {
    selection: Selection,
    layout: Layout,
    /// Whether it leaves out the notes of the simulator and the inner workings of a lab's tester.
    hides_plumbing: bool,
    has_hidden: bool,
    has_printed: bool,
    misses: Misses,
    /// Why `--where` has matched nothing so far.
    hint: Option<String>,
}

enum Layout {
    Table(log::Page),
    Prints(Box<Prints>),
    /// The number of the next part's first event, if that is known.
    Json {
        first: Option<u64>,
    },
}

impl Page {
    pub(super) fn new(selection: Selection, args: &super::Args, is_numbered: bool) -> Page {
        let layout = match args.format {
            Format::Json => Layout::Json { first: is_numbered.then_some(0) },
            Format::Text if args.prints => Layout::Prints(Box::new(Prints::new(selection.clone(), output::style()))),
            Format::Text if is_numbered => Layout::Table(log::numbered_page()),
            Format::Text => Layout::Table(log::Page::default()),
        };
        let options = &selection.options;
        let has_filter = !selection.query.is_empty() || !options.topics.is_empty() || !options.tasks.is_empty();
        let is_explicit = args.all || selection.is_own || has_filter || options.around.is_some();
        let hides_plumbing = !is_explicit && is_numbered && matches!(layout, Layout::Table(_));
        Page {
            selection,
            layout,
            hides_plumbing,
            has_hidden: false,
            has_printed: false,
            misses: Misses::default(),
            hint: None,
        }
    }

    /// Prints the selected events of the whole trace, or of its next part.
    pub(crate) fn print(&mut self, facts: &Facts<'_>) -> io::Result<()> {
        let trace = facts.trace();
        let plumbing = self.hides_plumbing.then(|| Plumbing::of(trace)).filter(|plumbing| plumbing.may_hide());
        let is_hidden = |event| plumbing.is_some_and(|plumbing| plumbing.hides(event));
        let has_own_filter = self.selection.is_own || !self.selection.query.is_empty();
        let keeps = has_own_filter.then(|| self.selection.keeps(facts));
        let keep =
            |id| keeps.as_ref().is_none_or(|keeps| keeps(id)) && (plumbing.is_none() || !is_hidden(trace.event(id)));
        let selected = Filtered::new(trace, &self.selection.options, &keep);
        let mut out = output::stdout();
        match &mut self.layout {
            Layout::Table(page) => page.write_filtered(selected, &mut out, output::style())?,
            Layout::Prints(prints) => prints.write(trace, &|_| true, &mut out)?,
            Layout::Json { first } => {
                selected.write_json(&mut out, *first)?;
                *first = first.map(|first| first + trace.len() as u64);
            }
        }
        out.flush()?;
        self.has_printed = match &self.layout {
            Layout::Prints(prints) => prints.count() > 0,
            _ => self.has_printed || !selected.is_empty(),
        };
        self.has_hidden = self.has_hidden || plumbing.is_some() && trace.events().any(is_hidden);
        self.misses.add(trace, &self.selection.options);
        if !self.has_printed && !trace.is_empty() {
            self.hint = self.selection.hint(facts, self.hint.as_deref());
        }
        Ok(())
    }

    /// Says why nothing was printed, and what was hidden.
    pub(super) fn notes(&self) -> Vec<String> {
        let mut notes = self.misses.messages(&self.selection.options);
        if notes.is_empty() && !self.has_printed {
            let has_only_own_lines = self.selection.is_own || matches!(self.layout, Layout::Prints(_));
            let of_own_lines = has_only_own_lines.then(|| "no line of the program itself matches".to_owned());
            notes.extend(self.hint.clone().or(of_own_lines));
        }
        if self.has_hidden {
            notes.push("events of the simulator and the tester are hidden; --all shows them".into());
        }
        notes
    }
}
