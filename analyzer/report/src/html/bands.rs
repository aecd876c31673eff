//! The colors, shapes and legend with which the HTML report draws the roles and faults of peers.

use super::markup::Markup;
use crate::words::story::bands::Band;

/// The number of colors in the style sheet, which the attribute `data-c` selects.
pub(super) const COLORS: u64 = 8;

/// The color of a log entry's term. Values from [`COLORS`] up are gray.
pub(super) fn color(term: Option<u64>) -> u64 {
    term.and_then(|term| term.checked_sub(1)).map_or(COLORS, |term| term % COLORS)
}

impl Band<'_> {
    /// The shape for its role; `None` if nothing is known.
    pub(super) fn shape(self) -> Option<&'static str> {
        match self.role {
            Some("leader") => Some("rect.leader"),
            Some("candidate" | "precandidate") => Some("rect.candidate"),
            _ => (self.role.is_some() || self.term.is_some()).then_some("rect.follower"),
        }
    }

    /// Color means role, as in the viewer.
    pub(super) fn color(self) -> u64 {
        const BLUE: u64 = 0;
        const ORANGE: u64 = 3;
        match self.role {
            Some("leader") => BLUE,
            Some("candidate" | "precandidate") => ORANGE,
            _ => COLORS,
        }
    }

    pub(super) fn fault_shape(self) -> Option<&'static str> {
        self.fault.map(|fault| if fault == "stopped" { "rect.stopped" } else { "rect.offline" })
    }

    pub(super) fn text_shape(self) -> &'static str {
        if self.role == Some("leader") { "text.inverse" } else { "text" }
    }

    /// `L3` for the leader of term 3.
    pub(super) fn label(self) -> String {
        let letter = match self.role {
            Some("leader") => "L",
            Some("candidate") => "C",
            Some("precandidate") => "P",
            Some("follower") => "F",
            _ => "",
        };
        self.term.map_or(letter.into(), |term| format!("{letter}{term}"))
    }
}

/// The keys for the shapes that a figure uses.
#[derive(Default)]
pub(super) struct Legend(Vec<(&'static str, u64, String)>);

impl Legend {
    pub(super) fn add(&mut self, shape: &'static str, color: u64, text: &str) {
        if !self.0.iter().any(|key| (key.0, key.1, &*key.2) == (shape, color, text)) {
            self.0.push((shape, color, text.into()));
        }
    }

    pub(super) fn add_band(&mut self, band: Band<'_>) {
        if let Some(shape) = band.shape() {
            let text = match band.role {
                Some("leader") => "L1: leader in term 1",
                Some("candidate") => "C: candidate",
                Some("precandidate") => "P: pre-candidate",
                Some("follower") => "F: follower",
                _ => "no letter: other or unknown role",
            };
            self.add(shape, band.color(), text);
        }
        if let Some((shape, text)) = band.fault_shape().zip(band.fault) {
            self.add(shape, COLORS, text);
        }
    }

    pub(super) fn write(mut self, out: &mut Markup, note: &str) {
        self.0.sort();
        out.nest("p.caption", |out| {
            for (shape, color, text) in &self.0 {
                out.nest("span.key", |out| {
                    out.element("svg", &[("data-c", color)], |out| match shape.starts_with("line") {
                        true => out.empty(shape, &[("x2", &20), ("y1", &6), ("y2", &6)]),
                        false => out.empty(shape, &[("width", &20), ("height", &12)]),
                    });
                    out.text(text);
                });
            }
            out.leaf("span", note);
        });
    }
}

/// The hatching and arrowheads that the style sheet refers to.
pub(super) fn definitions(out: &mut Markup) {
    out.element("svg.definitions", &[("aria-hidden", &true)], |out| {
        let (units, slant) = ("userSpaceOnUse", "rotate(45)");
        out.element(
            "pattern",
            &[("id", &"hatch"), ("width", &5), ("height", &5), ("patternUnits", &units), ("patternTransform", &slant)],
            |out| out.empty("rect", &[("width", &1.5), ("height", &5)]),
        );
        for id in ["head", "blocked"] {
            out.element("marker", &[("id", &id), ("refX", &13), ("orient", &"auto")], |out| {
                out.empty("path", &[("d", &"M0 -3L7 0L0 3z")]);
            });
        }
    });
}
