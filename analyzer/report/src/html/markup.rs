//! A small builder for the HTML and SVG of the report.
//!
//! Text from a trace is untrusted. Element and attribute names must therefore be literals, and every other string is
//! escaped and clipped.

use std::fmt::Display;

use crate::report::escape;
use crate::words::names::{count, safe};

/// The maximum number of characters in one piece of text.
const MAX_TEXT: usize = 1000;

pub(super) type Attributes<'a> = &'a [(&'static str, &'a dyn Display)];

/// A well-formed fragment. A `selector` is an element name with optional classes, as in `td.time.faint`.
#[derive(Debug, Default)]
pub(super) struct Markup(String);

impl Markup {
    pub(super) fn build(content: impl FnOnce(&mut Markup)) -> Markup {
        let mut markup = Markup::default();
        content(&mut markup);
        markup
    }

    pub(super) fn as_str(&self) -> &str {
        &self.0
    }

    pub(super) fn append(&mut self, other: &Markup) {
        self.0.push_str(&other.0);
    }

    pub(super) fn text(&mut self, text: impl Display) {
        self.0.push_str(&escape::markup(&safe(&text.to_string(), MAX_TEXT)));
    }

    /// Text in which pairs of backticks mark code.
    pub(super) fn prose(&mut self, text: &str) {
        let text = safe(text, MAX_TEXT);
        let parts: Vec<_> = text.split('`').collect();
        if parts.len().is_multiple_of(2) || text.contains("``") {
            return self.text(&text);
        }
        for (index, part) in parts.iter().enumerate() {
            if index % 2 == 0 { self.text(part) } else { self.leaf("code", part) }
        }
    }

    pub(super) fn element(
        &mut self,
        selector: &'static str,
        attributes: Attributes<'_>,
        content: impl FnOnce(&mut Self),
    ) {
        let name = self.open(selector, attributes);
        content(self);
        self.close(name);
    }

    /// Writes a start tag, and returns the element's name.
    fn open(&mut self, selector: &'static str, attributes: Attributes<'_>) -> &'static str {
        let (name, classes) = selector.split_once('.').unwrap_or((selector, ""));
        self.0.extend(["<", name]);
        if !classes.is_empty() {
            self.0.extend([" class=\"", &classes.replace('.', " "), "\""]);
        }
        for (key, value) in attributes {
            self.0.extend([" ", key, "=\""]);
            // A link can only point into the page.
            self.0.extend((*key == "href").then_some('#'));
            self.text(value);
            self.0.push('"');
        }
        self.0.push('>');
        name
    }

    fn close(&mut self, name: &str) {
        self.0.extend(["</", name, ">"]);
    }

    pub(super) fn nest(&mut self, selector: &'static str, content: impl FnOnce(&mut Self)) {
        self.element(selector, &[], content);
    }

    pub(super) fn leaf(&mut self, selector: &'static str, text: impl Display) {
        self.leaf_with(selector, &[], text);
    }

    pub(super) fn leaf_with(&mut self, selector: &'static str, attributes: Attributes<'_>, text: impl Display) {
        self.element(selector, attributes, |out| out.text(text));
    }

    pub(super) fn empty(&mut self, selector: &'static str, attributes: Attributes<'_>) {
        self.element(selector, attributes, |_| {});
    }

    /// Embeds an SVG document as an image, in which a browser runs no script and loads nothing.
    pub(super) fn picture(&mut self, svg: &str, description: &'static str) {
        // A browser keeps all other characters of a data URL.
        let url = svg.replace('%', "%25").replace('#', "%23").replace('\n', "%0A");
        let url = html_escape::encode_double_quoted_attribute(&url);
        self.0.extend(["<img alt=\"", description, "\" src=\"data:image/svg+xml;charset=utf-8,", &url, "\"/>"]);
    }

    /// A section that the reader can collapse.
    pub(super) fn details(&mut self, summary: impl Display, is_open: bool, content: impl FnOnce(&mut Self)) {
        self.element("details", if is_open { &[("open", &"")] } else { &[] }, |out| {
            out.leaf("summary", summary);
            content(out);
        });
    }

    /// Writes as many of `items` as fit in `bytes`, and states how many do not. Returns the number written.
    pub(super) fn bounded<T>(
        &mut self,
        items: &[T],
        bytes: usize,
        noun: &str,
        mut write: impl FnMut(&mut Self, &T),
    ) -> usize {
        let limit = self.0.len() + bytes;
        for (index, item) in items.iter().enumerate() {
            let before = self.0.len();
            write(self, item);
            if self.0.len() > limit {
                self.0.truncate(before);
                self.omitted(count(items.len() - index, &format!("more {noun}")));
                return index;
            }
        }
        items.len()
    }

    pub(super) fn omitted(&mut self, what: impl Display) {
        self.leaf("p.omitted", format_args!("Omitted to limit the size of this page: {what}."));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::TestRunner;

    use super::*;

    #[test]
    fn any_string_parses_back_as_text() {
        let result = TestRunner::deterministic().run(&"([<>&\"'/=;#a \\x00\\n]|&lt;|]]>|<!--|\\PC){1,40}", |text| {
            let markup = Markup::build(|out| out.leaf_with("a", &[("href", &text)], &text));
            let document = roxmltree::Document::parse(markup.as_str()).unwrap();
            let (link, expected) = (document.root_element(), safe(&text, MAX_TEXT));
            prop_assert_eq!(link.text().unwrap(), &expected);
            prop_assert_eq!(link.attribute("href").unwrap(), format!("#{expected}"));
            Ok(())
        });
        result.unwrap();
    }
}
