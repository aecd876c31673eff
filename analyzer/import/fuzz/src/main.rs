//! A libFuzzer target for the text readers.
//!
//! The environment variable `FUZZ_TARGET` selects the reader: the name of a log importer, or `jsonl` for JSON Lines
//! traces. Without the variable, the program lists the targets.

#![no_main]

use std::sync::LazyLock;

use peerscope_format::json;
use peerscope_import::{FORMATS, Format, Origin, Reader, Rule, detect};

/// `None` stands for the JSON Lines reader.
static TARGET: LazyLock<Option<&Format>> = LazyLock::new(|| {
    let Ok(name) = std::env::var("FUZZ_TARGET") else {
        FORMATS.iter().map(|format| format.name).chain(["jsonl"]).for_each(|name| println!("{name}"));
        std::process::exit(0);
    };
    (name != "jsonl").then(|| FORMATS.iter().find(|format| format.name == name).expect("unknown FUZZ_TARGET"))
});

static RULES: LazyLock<[Rule; 2]> = LazyLock::new(|| {
    [
        r#"{"pattern": "^S(?<peer>[^ ]+) leads T(?<term>.+)", "kind": "role", "role": "leader"}"#,
        r#"{"pattern": "^S(?<peer>[^ ]+) starts (?<members>.+)", "kind": "peer.start"}"#,
    ]
    .map(|table| Rule::new(serde_json::from_str(table).unwrap()).unwrap())
});

fn import(format: &Format, data: &[u8]) {
    detect(data, &*RULES);
    let mut reader = Reader::new(format, Origin::default(), &*RULES);
    reader.read(data).expect("memory can be read");
    let image = reader.finish().expect("no event is too large").image;
    for chunk in &image.chunks {
        assert!(image.records(chunk).all(|record| record.is_ok()), "every event can be decoded");
    }
}

libfuzzer_sys::fuzz_target!(init: { LazyLock::force(&TARGET); }, |data: &[u8]| match *TARGET {
    Some(format) => import(format, data),
    None => drop(json::read(&mut { data })),
});
