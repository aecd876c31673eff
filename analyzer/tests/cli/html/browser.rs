//! Loads the HTML report in headless Chromium, and tests its content security policy, layout and color contrast.

use std::process::Command;

use serde_json::json;

use super::{MARKUP, page, trace_with};
use crate::common::{CLEAN, Folder, TWO_LEADERS, json, peerscope_in};

const FLAGS: &str = "--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking \
    --disable-component-update --disable-sync --enable-logging=stderr --timeout=120000 --dump-dom";

#[test]
#[ignore = "needs `chromium` on PATH; .ci/long installs it"]
fn pages_render_in_chromium() {
    let folder = Folder::new();
    let traces = [(TWO_LEADERS, 1), (CLEAN, 0), (&trace_with(MARKUP), 1)];
    let mut pages = traces.map(|(trace, status)| page(&[&folder.file("t.jsonl", trace)], status)).to_vec();
    pages.extend(cfg!(target_os = "linux").then(|| page_of_search(&folder)));
    // A report cannot run scripts, so an outer page inspects it in frames.
    let input = json!({"pages": pages, "markup": MARKUP}).to_string().replace('<', "\\u003c");
    let script = include_str!("inspect.js");
    let outer = format!("<!DOCTYPE html><meta charset=utf-8><body><script>const input = {input};\n{script}</script>");

    let mut chromium = Command::new("chromium");
    chromium.args(FLAGS.split(' ')).arg(format!("--user-data-dir={}", folder.path("profile")));
    // Chromium's sandbox does not start as root.
    #[cfg(target_os = "linux")]
    chromium.args(rustix::process::geteuid().is_root().then_some("--no-sandbox"));
    let output = chromium.arg(folder.file("outer.html", outer)).output().expect("`chromium` is on PATH");
    let (dom, console) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    let results = dom.split_once("<body>").and_then(|(_, rest)| rest.split_once("</body>"));
    let results = results.map(|(body, _)| body).filter(|body| body.starts_with('['));
    let results = json(results.unwrap_or_else(|| panic!("no results: {console}")));

    assert_eq!(results.as_array().unwrap().len(), pages.len() * 2);
    for (index, result) in results.as_array().unwrap().iter().enumerate() {
        assert_eq!(result["styled"], true, "update STYLE_HASH in analyzer/report/src/html.rs: {console}");
        let expected = json!({
            "styled": true, "dark": index % 2 == 1, "showsMarkup": index / 2 >= 2, "overflows": false, "activeElements": 0,
            "lowContrast": [], "misplacedMarks": 0, "hasMarks": index / 2 != 1, "runsScripts": false, "allowsStyles": false,
        });
        assert_eq!(*result, expected, "frame {index}");
    }
}

/// Searches two tests that fail with markup in their messages.
fn page_of_search(folder: &Folder) -> String {
    folder.file("Cargo.toml", "[package]\nname = 'a'\nedition = '2021'\n[lib]\npath = 'lib.rs'\ndoctest = false\n");
    let test = |name| format!("#[test]\nfn {name}() {{ panic!({MARKUP:?}) }}\n");
    folder.file("lib.rs", test("one") + &test("other"));
    let args = Vec::from_iter("search -n 1 --for 60min --format html -- cargo test".split(' '));
    let run = peerscope_in(folder.path("").as_ref(), &args);
    assert_eq!((run.status, run.out.matches("<article").count()), (1, 2), "{}", run.err);
    run.out
}
