//! Generates the schema of all JSON output from its types, and checks that the committed copy is current.

use std::path::Path;
use std::{env, fs};

use schemars::generate::SchemaSettings;
use serde_json::json;

use crate::cli::ask::{lines, print};

const UPDATE: &str = "PEERSCOPE_DOCS=update cargo test -p peerscope-analyzer --features schema --lib schema";

fn schema() -> String {
    let mut generator = SchemaSettings::draft2020_12().for_serialize().into_generator();
    let mut outputs = peerscope_report::schema::schemas(&mut generator);
    outputs.extend(peerscope_search::results::schemas(&mut generator));
    outputs.push(generator.subschema_for::<print::PrintDto<'_>>());
    outputs.push(generator.subschema_for::<lines::Answer>());
    outputs.push(generator.subschema_for::<peerscope_replay::forwards::output::Json<'_>>());
    let schema = json!({
        "$schema": generator.settings().meta_schema,
        "title": "The JSON output of Peerscope",
        "description": "The definition with the name of a command describes what it writes with `--format json`.",
        "anyOf": outputs,
        "$defs": generator.take_definitions(true),
    });
    // The descriptions are the comments of the Rust types.
    format!("{schema:#}\n").replace("`None`", "`null`")
}

#[test]
fn the_schema_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/output.schema.json");
    let schema = schema();
    if env::var_os("PEERSCOPE_DOCS").is_some_and(|value| value == "update") {
        fs::write(&path, &schema).expect("a writable file");
    }
    assert!(fs::read_to_string(path).is_ok_and(|stored| stored == schema), "the schema is out of date; run `{UPDATE}`");
}
