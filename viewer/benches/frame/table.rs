//! Prints the results of the frame benchmark as a table, with the factor by which each figure grows from the smallest
//! trace to the largest.

use super::{Cost, LANES, Opening, SIZES, ZOOMS, ms};

type Sized = (Opening, [Cost; ZOOMS.len()]);

/// Prints the table, with one column per size.
pub(super) fn print(sizes: &[Sized; SIZES.len()], lanes: &[[Cost; 3]; LANES.len()]) {
    println!("\n{:<34}{}   growth", "events", SIZES.map(|size| format!("{size:>12}")).concat());
    row("first picture, ms (target 500)", sizes.map(|(opening, _)| ms(opening.first)));
    row("whole picture, ms", sizes.map(|(opening, _)| ms(opening.whole)));
    row("first event found, ms (target 50)", sizes.map(|(opening, _)| ms(opening.search[0])));
    row("all found, ms", sizes.map(|(opening, _)| ms(opening.search[1])));
    row("kept, bytes an event (target 32)", sizes.map(|(opening, _)| opening.kept));
    row("resident, bytes an event", sizes.map(|(opening, _)| opening.resident));
    for (zoom, (name, _)) in ZOOMS.iter().enumerate() {
        let of = |value: fn(&Cost) -> f64| sizes.map(|(_, costs)| value(&costs[zoom]));
        println!("events in sight: {name}");
        row("  frame that moves, ms (target 4)", of(|cost| ms(cost.frames[0])));
        row("  frame that zooms, ms", of(|cost| ms(cost.frames[1])));
        row("  cursor and state, ms (target 4)", of(|cost| ms(cost.cursor)));
        row("  picture alone, anew, ms", of(|cost| ms(cost.picture)));
        row("  blocks and arrows", of(|cost| cost.placed as f64));
        row("  shapes (target 15000)", of(|cost| cost.shapes as f64));
    }
    println!("\n{:<34}{}   growth", "lanes, at the worst place", LANES.map(|lanes| format!("{lanes:>12}")).concat());
    let of = |value: fn(&Cost) -> f64| lanes.map(|places| places.iter().map(value).fold(0.0, f64::max));
    row("  frame that moves, ms (target 4)", of(|cost| ms(cost.frames[0])));
    row("  frame that zooms, ms", of(|cost| ms(cost.frames[1])));
    row("  shapes (target 15000)", of(|cost| cost.shapes as f64));
}

fn row<const N: usize>(name: &str, values: [f64; N]) {
    let growth = values[N - 1] / values[0].max(f64::MIN_POSITIVE);
    println!("{name:<34}{}{growth:>8.2}x", values.map(|value| format!("{value:>12.2}")).concat());
}
