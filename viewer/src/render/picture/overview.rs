//! Computes the data for the overview bar above the timeline. It divides the whole trace into columns, each with an
//! event count and the worst severity of any finding there.

use peerscope_trace::model::Trace;

use super::Overview;

use crate::data::scene::Scene;

impl Overview {
    /// Divides the range that "fit" shows into `columns` columns.
    pub fn new(trace: &Trace, scene: &Scene, columns: usize) -> Overview {
        let span = scene.lively;
        let mut overview = Overview { counts: vec![0; columns], worst: vec![None; columns] };
        if columns == 0 {
            return overview;
        }
        let column = |at: i64| {
            let place = (i128::from(at) - i128::from(span.begin)) * columns as i128 / i128::from(span.length());
            usize::try_from(place).ok().filter(|place| *place < columns)
        };
        // Resample the scene's counts, which use a different number of columns.
        let counted = scene.activity.len().max(1) as i128;
        for (place, count) in scene.activity.iter().enumerate() {
            let into = i128::from(span.length()) * (2 * place as i128 + 1) / (2 * counted);
            let at = i64::try_from(i128::from(span.begin) + into).unwrap_or(i64::MAX);
            if let Some(column) = column(at) {
                overview.counts[column] = overview.counts[column].saturating_add(*count);
            }
        }
        let times = scene.times(trace);
        for mark in scene.marks.all() {
            if let Some(column) = column(times.at(mark.event).min(span.end - 1)) {
                overview.worst[column] = overview.worst[column].into_iter().chain([mark.severity]).min();
            }
        }
        overview
    }
}
