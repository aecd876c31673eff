//! Lists the JSON outputs of this crate for the schema. The comments on their types describe the keys there.

use schemars::{Schema, SchemaGenerator};

use crate::report::{CheckDto, info, log, provenance, state, stuck};
use crate::{diff, statistics};

/// Adds the output of each command to `generator`, and returns a reference to each.
pub fn schemas(generator: &mut SchemaGenerator) -> Vec<Schema> {
    vec![
        generator.subschema_for::<CheckDto<'_>>(),
        generator.subschema_for::<stuck::StuckDto<'_>>(),
        generator.subschema_for::<state::StatesDto<'_>>(),
        generator.subschema_for::<info::InfoDto<'_>>(),
        generator.subschema_for::<log::json::LineDto<'_>>(),
        generator.subschema_for::<statistics::Summary>(),
        generator.subschema_for::<diff::Comparison>(),
        generator.subschema_for::<provenance::Provenance>(),
    ]
}
