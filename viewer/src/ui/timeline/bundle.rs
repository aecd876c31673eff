//! Builds the tooltip of a message bundle, the single line that replaces dense arrows between two peers. The tooltip
//! gives the number of messages, their rate and their outcomes.

use eframe::egui::{Context, Id};

use super::Timeline;
use crate::data::scene::Fate;
use crate::data::words;
use crate::render::picture::{Bundle, Strand};

/// A cached tooltip and its key: the scene's version, the messages and the duration.
type Cached = ((u64, Vec<Strand>, i64), Vec<String>);

/// Returns the tooltip's lines. They take a scan of all the bundle's messages, possibly a million, so the last result
/// is cached.
pub(super) fn tooltip(timeline: &Timeline<'_>, context: &Context, bundle: &Bundle) -> Vec<String> {
    let id = Id::unique("tooltip of a bundle");
    let of = (timeline.loaded.scene.version(), bundle.strands.clone(), bundle.lasts);
    if let Some((_, lines)) = context.data(|data| data.get_temp::<Cached>(id)).filter(|(key, _)| *key == of) {
        return lines;
    }
    let lines = describe(timeline, bundle);
    context.data_mut(|data| data.insert_temp::<Cached>(id, (of, lines.clone())));
    lines
}

fn describe(timeline: &Timeline<'_>, bundle: &Bundle) -> Vec<String> {
    let mut fates = [0; Fate::ALL.len()];
    let (mut overtaken, mut copies) = (0, 0);
    for strand in &bundle.strands {
        let Some(route) = timeline.loaded.scene.route(strand.route) else { continue };
        let legs = strand.first as usize..strand.first as usize + strand.count as usize;
        let disorder = route.legs.disorder_within(legs.clone());
        (overtaken, copies) = (overtaken + disorder.0, copies + disorder.1);
        route.legs.fates_within(legs).into_iter().zip(&mut fates).for_each(|(more, fate)| *fate += more);
    }
    let trace = timeline.loaded.run.trace();
    let mut lines = words::bundle_tooltip(trace, bundle.between, &fates, bundle.lasts);
    lines.extend(words::disorder(overtaken, copies));
    lines.push("Click to zoom in.".to_owned());
    lines
}
