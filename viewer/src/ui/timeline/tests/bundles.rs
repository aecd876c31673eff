//! Tests hovering over and clicking a bundle, the single line that replaces dense message arrows between two peers.

use super::*;

/// Peer 0 sends peer 1 a message every 100 ns. One in a hundred never arrives.
fn talk() -> Loaded {
    let message = |number: u32| {
        let ts = number * 100;
        let sent = format!("{{\"ts\":{ts},\"peer\":0,\"task\":1,\"kind\":\"msg.send\",\"msg\":{number},\"to\":1}}\n");
        let at = ts + 10;
        let came = format!("{{\"ts\":{at},\"peer\":1,\"task\":2,\"kind\":\"msg.recv\",\"msg\":{number},\"from\":0}}\n");
        if number % 100 == 99 { sent } else { sent + &came }
    };
    let run = Arc::new(Run::new(trace_from_jsonl(&(0..2_000).map(message).collect::<String>()), Vec::new()));
    let scene = run.facts(Scene::new);
    Loaded::new(Vec::new(), run, scene)
}

#[test]
fn bundle_tooltip_lists_outcomes_and_a_click_zooms_in() {
    let mut desk = Desk::of(LARGE, talk());
    let bundles = desk.picture().bundles;
    let bundle = &bundles[bundles.len() / 2];
    let at = pos2(bundle.x, (bundle.y.0 + bundle.y.1) / 2.0);
    let tooltip = desk.words_at(at).join("\n");
    for words in ["messages between peer 0 and peer 1", "without a reply", "arrived"] {
        assert!(tooltip.contains(words), "{words} is missing in {tooltip}");
    }
    assert_eq!(desk.click(at), [Command::Show(bundle.span)]);
    assert!(bundle.span.length() < desk.state.view.length() / 4);
}
