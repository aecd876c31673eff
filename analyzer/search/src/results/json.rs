//! Writes results as JSON, for programs. The comments on the types of these modules describe the keys in the schema.

mod failure;
mod fix;
mod run;
mod search;
mod soak;

use std::io::{self, Write};

use peerscope_report::report::write_json;

use super::{Results, text};

const VERSION: u32 = 1;

pub(super) fn write(results: Results<'_>, out: &mut dyn Write) -> io::Result<()> {
    match results {
        Results::Test(tested) => write_json(out, &run::of_tested(tested, text::plain(results))),
        Results::Search(summary) => write_json(out, &search::of(summary, text::plain(results))),
        Results::Confirm(answer) => write_json(out, &fix::of(answer, text::plain(results))),
        Results::Soak(summary) => soak::write(summary, out),
    }
}

/// Adds the outputs of `test`, `search`, `confirm` and `soak` to `generator`, and returns a reference to each.
#[cfg(feature = "schema")]
pub fn schemas(generator: &mut schemars::SchemaGenerator) -> Vec<schemars::Schema> {
    vec![
        generator.subschema_for::<run::TestedDto<'_>>(),
        generator.subschema_for::<search::SearchDto<'_>>(),
        generator.subschema_for::<fix::ConfirmDto<'_>>(),
        generator.subschema_for::<soak::SoakDto<'_>>(),
    ]
}
