//! Minimal versions of published bugs in which threads started by a loop accidentally share a captured variable.

use peerscope::sync::Shared;

use super::stage::{shared, start};

/// Starts a thread for each value. Before Go 1.22, all iterations of a loop share one variable, and a closure sees the
/// value that it has when the closure runs. Three kernels consist of only this.
fn for_each(name: &'static str, values: [u32; 3], mistake: bool) {
    let variable = shared(Shared::named(name, 0));
    for value in values {
        variable.set(value);
        start("round", move || {
            let _own = if mistake { variable.get() } else { value }; // the mistake: the next iteration changes it
        });
    }
}

/// Each check constraint of a table is validated by its own thread.
pub(super) fn cockroach_35501(mistake: bool) {
    for_each("check", [1, 2, 3], mistake);
}

/// Each request is written to a connection by its own thread.
pub(super) fn moby_22941(mistake: bool) {
    for_each("request", [1, 2, 3], mistake);
}

/// Several versions of an interface are tried at once.
pub(super) fn moby_27037(mistake: bool) {
    for_each("version", [17, 18, 19], mistake);
}

/// Several nodes are rated in parallel, but each thread writes the ratings of all nodes.
pub(super) fn kubernetes_70892(mistake: bool) {
    let ratings = shared([Shared::named("first rating", 0), Shared::named("second rating", 0)]);
    for node in 0..ratings.len() {
        start("rate", move || {
            let rated = if mistake { &ratings[..] } else { &ratings[node..=node] }; // the mistake: `node` is not used
            rated.iter().for_each(|rating| rating.set(7));
        });
    }
}
