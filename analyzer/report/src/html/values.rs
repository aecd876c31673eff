//! Renders the "Values" section of the HTML report. It explains a failure by the source lines and variable values that
//! led to it in a detailed replay, as a nested list.

use super::markup::Markup;
use crate::report::duration;
use crate::report::provenance::{Place, Provenance};

pub(super) fn write(out: &mut Markup, provenance: &Provenance) {
    if provenance.is_empty() {
        return;
    }
    out.element("section.card", &[("id", &"values")], |out| {
        out.leaf("h2", "Values");
        out.leaf(
            "p.faint",
            "The statements before the failure, traced back in a detailed replay. Each line explains the one that it is under.",
        );
        provenance.request.iter().chain(&provenance.raft).for_each(|sentence| out.leaf("p", sentence));
        places(out, &provenance.places);
        provenance.log.iter().for_each(|message| out.leaf("p.faint", format_args!("Last logged: {message}")));
        if let Some(stall) = &provenance.stall {
            out.leaf("p", format_args!("Stall: {}", stall.summary));
            places(out, &stall.places);
        }
    });
}

/// The first of `all` has the least depth.
fn places(out: &mut Markup, all: &[Place]) {
    out.nest("ul", |out| {
        for family in all.chunk_by(|_, next| next.depth > all[0].depth) {
            let (place, explanations) = (&family[0], &family[1..]);
            out.nest("li", |out| {
                out.leaf("strong", &place.src);
                out.leaf("code", format_args!(" {}", place.excerpt.as_deref().unwrap_or_default()));
                out.leaf("div.faint", format_args!("at {}  {}", duration::format(place.ts), place.facts()));
                if !explanations.is_empty() {
                    places(out, explanations);
                }
            });
        }
    });
}
