//! The table `story`, which has a failure's provenance: the statements that led to it, as `peerscope why` prints them.

use std::path::Path;

use peerscope_trace::model::EventId;

use super::Input;
use super::declare::{Json, table};
use peerscope_replay::values::{Question, Replay};
use peerscope_report::report::provenance::{PLACES, Place, Provenance};
use peerscope_report::report::{self, Options};

table! {
    /// One row per place of the [story of a failure](../guide/questions.md), in the order of the story. `event` is the last event of the
    /// place's task until then. For Go, only the trace in a run's `values` folder has rows. For Rust, the rows are the last round of a loop.
    STORY = "story", |input, trace| for (position, place) in places(input).into_iter().enumerate(),
        head trace.event(place.event.unwrap_or(EventId(0)));
    /// The place's position in the story, from 0
    step: Int = position as u64,
    /// How many places lie between it and the failure. It explains the last row before it with a smaller depth
    depth: Int = place.depth as u64,
    /// The statement's location, as `file:line`
    place: Text = &*place.src,
    /// Its source line, if the file is found from the working directory
    excerpt: Text = place.excerpt.as_deref(),
    /// The time at which it ran
    step_ns: Nanos = place.ts,
    /// What it read and wrote, as an array of objects with `name`, `text` and `is_write`
    operands: Json = Json(&place.values),
    /// What else is known, such as how often a condition was false, as an array
    notes: Json = Json(&place.notes),
}

fn places(input: &Input<'_, '_>) -> Vec<Place> {
    let (facts, default) = (input.facts, Options::default());
    let options = input.settings.map_or(&default, |settings| &settings.options);
    let root = Some(options.source_root.as_deref().unwrap_or(Path::new(".")));
    let Some(source) = facts.trace().sources().first().filter(|_| !facts.trace().is_empty()) else { return Vec::new() };
    if !source.is_go() {
        return Provenance::of_loops(facts, &report::check_facts(facts, options), root).places;
    }
    let provenance = Replay::beside(Path::new(&source.name)).and_then(|replay| {
        replay.story((facts, &report::check_facts(facts, options)), &Question::Failure, 0..PLACES, root).ok()
    });
    let Provenance { mut places, stall, .. } = provenance.unwrap_or_default();
    places.extend(stall.into_iter().flat_map(|stall| stall.places));
    places
}
