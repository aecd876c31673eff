//! What someone has seen in the viewer, for the reader of a shared report.

use super::LIST_BYTES;
use super::markup::Markup;

/// The viewer's picture, with the bookmarks of its user.
#[derive(Debug)]
pub struct View {
    /// An SVG document.
    pub picture: String,
    /// In the order of time.
    pub bookmarks: Vec<Bookmark>,
}

/// A place in the run that the user has marked.
#[derive(Debug)]
pub struct Bookmark {
    /// As the viewer shows it.
    pub time: String,
    /// What happens there. It is empty if only a time is marked.
    pub event: String,
    /// The user's own words.
    pub note: String,
}

pub(super) fn write(out: &mut Markup, view: &View) {
    out.nest("section.card", |out| {
        out.leaf("h2", "In the viewer");
        out.picture(&view.picture, "the screen of the viewer");
        if view.bookmarks.is_empty() {
            return;
        }
        out.leaf("h2", "Bookmarks");
        // A user may have written far more than a list of the report takes.
        out.bounded(&view.bookmarks, 10 * LIST_BYTES, "bookmark", |out, bookmark| {
            out.nest("p", |out| {
                out.leaf("code", &bookmark.time);
                out.text(format_args!(" {}", bookmark.note));
                out.leaf("small", &bookmark.event);
            });
        });
    });
}
