//! Shares a run as one file: the HTML report, with a picture of the screen and the user's bookmarks.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use eframe::egui::Context;
use peerscope_report::html;
use peerscope_report::html::view::{Bookmark, View};
use peerscope_report::report::{Invocation, Report};

use super::App;
use crate::control::bookmarks;
use crate::control::state::Loaded;
use crate::data::run::Run;
use crate::data::words;
use crate::ui::page::Page;
use crate::ui::screenshot;

/// Bookmarks have their times to the microsecond.
const NS_PER_DIGIT: f64 = 1_000.0;

/// What the file will hold. It can be written on another thread.
pub(super) struct Shared {
    run: Arc<Run>,
    report: Report,
    screen: Page,
    bookmarks: Vec<Bookmark>,
}

impl App {
    /// Takes the screen as it is. Call it in a frame, after all parts are drawn.
    pub(super) fn shared(&self, context: &Context) -> Option<Shared> {
        let loaded = self.loaded.as_ref()?;
        let bookmarks = self.state.bookmarks.iter().flat_map(|all| all.iter());
        Some(Shared {
            run: Arc::clone(&loaded.run),
            report: loaded.report.clone()?,
            screen: Page::of_area(context, context.content_rect()),
            bookmarks: bookmarks.map(|bookmark| listed(bookmark, loaded)).collect(),
        })
    }
}

fn listed(bookmark: &bookmarks::Bookmark, loaded: &Loaded) -> Bookmark {
    let trace = loaded.run.trace();
    let at = loaded.scene.moment(trace, bookmark.on_axis(trace, &loaded.scene));
    Bookmark {
        time: words::moment_in(trace, at, NS_PER_DIGIT),
        event: bookmark.what.clone().unwrap_or_default(),
        note: bookmark.note.clone(),
    }
}

impl Shared {
    /// `traces` are the open files, which are never overwritten.
    pub(super) fn save(self, file: &Path, traces: &[PathBuf]) -> Result<(), String> {
        let Shared { run, report, screen, bookmarks } = self;
        let mut invocation = Invocation::new(run.options.clone());
        invocation.add_passed_tests(run.trace());
        let mut page = html::Page::default();
        run.facts(|facts| {
            if let Some(flaky) = &run.explained {
                page.add_flaky(flaky, facts);
            }
            page.add_run(facts, &report, &invocation);
        });
        page.add_view(&View { picture: screenshot::drawing(&screen.shapes, screen.size, traces), bookmarks });
        screenshot::save_html(file, traces, |out| page.write(&report, out, &invocation))
    }
}
