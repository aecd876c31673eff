//! Tests hovering over and clicking a bundle and a band, which replace dense message arrows between two peers.

use super::*;

/// Peer 0 sends peer 1 a message every 100 ns. One in a hundred never arrives.
fn talk(name: fn(u32) -> String) -> Loaded {
    let message = |number: u32| {
        let ts = number * 100;
        let fields = format!("\"msg\":{number},\"to\":1,\"method\":\"{}\"", name(number));
        let sent = format!("{{\"ts\":{ts},\"peer\":0,\"task\":1,\"kind\":\"msg.send\",{fields}}}\n");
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
    let mut desk = Desk::of(LARGE, talk(|number| format!("m{number}")));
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

#[test]
fn band_tooltip_says_when_it_ends_and_a_click_shows_its_arrows() {
    let mut desk = Desk::of(LARGE, talk(|_| "Ping".to_owned()));
    let role = desk.picture().rows.into_iter().rfind(|row| matches!(row.of, RowOf::Lane(_))).expect("a lane of peer 1");
    let at = pos2(LARGE.0 / 2.0, role.top - 5.0);
    let tooltip = desk.words_at(at).join("\n");
    for words in ["messages from peer 0 to peer 1: Ping", "last at 199.90 µs", "no receipt recorded: 20"] {
        assert!(tooltip.contains(words), "{words} is missing in {tooltip}");
    }
    for command in desk.click(at) {
        desk.state.apply(&command, Some(&desk.loaded));
    }
    assert!((5..30).contains(&desk.picture().arrows.len()) && desk.state.view.length() < 3_000);
}
