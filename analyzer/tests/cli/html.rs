//! Tests the report of `peerscope check --format html`. The page is also well-formed XML, so most tests parse it
//! without a browser.

mod browser;

use std::collections::BTreeSet;

use peerscope_detect::detect::registry::DETECTORS;
use peerscope_report::report::explain;
use roxmltree::{Document, Node};
use serde_json::{Value, json};

use crate::common::{CLEAN, Folder, TWO_LEADERS, json, peerscope};

pub(crate) const MARKUP: &str = "</title></svg>\"'><img src=data:,><script>1</script>&lt;";

pub(crate) fn page(args: &[&str], status: i32) -> String {
    let run = peerscope(&[&["check", "--format", "html"], args].concat());
    assert_eq!(run.status, status, "{args:?}: {}", run.err);
    run.out
}

fn parse(page: &str) -> Document<'_> {
    Document::parse(page.strip_prefix("<!DOCTYPE html>").unwrap()).unwrap()
}

/// The elements that match a chain of element or class names, as in `table step`.
fn select<'a>(document: &'a Document<'_>, path: &str) -> Vec<Node<'a, 'a>> {
    path.split(' ').fold(vec![document.root()], |nodes, name| {
        let has_class =
            |node: &Node<'_, '_>| node.attribute("class").is_some_and(|all| all.split(' ').any(|it| it == name));
        nodes.iter().flat_map(Node::descendants).filter(|node| node.has_tag_name(name) || has_class(node)).collect()
    })
}

pub(crate) fn texts(page: &str, path: &str) -> Vec<String> {
    let text = |node: &Node<'_, '_>| node.descendants().filter(Node::is_text).filter_map(|it| it.text()).collect();
    select(&parse(page), path).iter().map(text).collect()
}

pub(crate) fn trace(events: impl IntoIterator<Item = Value>) -> String {
    let events = events.into_iter().chain([json!({"kind": "process.end", "how": "exit 0"})]);
    let lines = events.enumerate().map(|(index, mut event)| {
        event["ts"] = json!(index * 100_000_000);
        format!("{event}\n")
    });
    format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{}", lines.collect::<String>())
}

/// A double vote and a deadlock, with `text` wherever a trace can have a string.
fn trace_with(text: &str) -> String {
    let events = [
        json!({"kind": "test.phase", "name": text}),
        json!({"kind": "role", "role": text}),
        json!({"kind": "log", "msg": text}),
        json!({"kind": "log.append", "first": 1, "entries": [{"term": 1, "digest": text}]}),
        json!({"kind": "vote", "for": 1}),
        json!({"kind": "vote", "for": text}),
        json!({"kind": "lock.acquire", "lock": text}),
        json!({"kind": "lock.wait", "lock": text}),
    ];
    trace(events.map(|mut event| {
        ["peer", "task", "test", "cluster", "src"].iter().for_each(|key| event[key] = json!(text));
        event["term"] = json!(1);
        event
    }))
}

#[test]
fn the_example_of_every_detector_has_the_findings_and_gaps_of_the_json_report() {
    let folder = Folder::new();
    for detector in DETECTORS {
        let file = folder.file("t.jsonl", explain::example(detector));
        let run = peerscope(&["check", &file, "--format", "json"]);
        let (report, page) = (json(&run.out), page(&[&file], run.status));
        let plain = |text: &Value| text.as_str().unwrap().replace('`', "");
        let [titles, steps, gaps] =
            ["article h2", "step", "gap"].map(|path| texts(&page, path).concat().replace('`', ""));
        let findings = report["findings"].as_array().unwrap();
        assert_eq!(texts(&page, "proof").len(), findings.len(), "{}", detector.name);
        for finding in findings {
            assert!(titles.contains(&plain(&finding["title"])), "{finding}");
            assert!(finding["witnesses"].as_array().unwrap().iter().all(|it| steps.contains(&plain(&it["text"]))));
        }
        assert!(report["gaps"].as_array().unwrap().iter().all(|gap| gaps.contains(&plain(&gap["why"]))), "{gaps}");
        for link in select(&parse(&page), "a") {
            assert!(page.contains(&format!("id=\"{}\"", &link.attribute("href").unwrap()[1..])), "{link:?}");
        }
    }
}

#[test]
fn the_header_agrees_with_the_exit_status_and_the_text_report() {
    let folder = Folder::new();
    let clean = folder.file("clean.jsonl", CLEAN);
    let buggy = folder.file("buggy.jsonl", TWO_LEADERS);
    let damaged = folder.file("damaged.jsonl", CLEAN.replace(r#"{"ts":20"#, "?"));
    let unreadable = folder.file("unreadable.jsonl", "text");
    let mine =
        json!({"name": "mine", "severity": "warning", "violations": [{"message": "m", "witnesses": [{"event": 1}]}]});
    let warning = folder.file("findings.json", json!({"version": 1, "invariants": [mine]}).to_string());
    for (args, status, badge) in [
        (&[&*clean][..], 0, "check passed"),
        (&[&clean, "--only", "double-vote"], 0, "no detector applies"),
        (&[&buggy], 1, "check failed"),
        (&[&clean, &warning], 0, "check passed with warnings"),
        (&[&clean, &warning, "--deny", "warning"], 1, "check failed"),
        (&[&damaged], 0, "check incomplete"),
        (&[&damaged, "--strict"], 3, "check failed: incomplete"),
        (&[&clean, &unreadable, "--each"], 2, "unreadable input"),
    ] {
        let page = page(args, status);
        assert_eq!(texts(&page, "header badge"), [badge]);
        assert_eq!(texts(&page, "h1"), [peerscope(&[&["check"], args].concat()).out.lines().next().unwrap()]);
    }
}

#[test]
fn a_test_passes_only_with_a_recorded_pass_and_no_error() {
    let end = |test, verdict| json!({"kind": "test.end", "test": test, "verdict": verdict});
    let vote = |candidate| json!({"kind": "vote", "test": "lucky", "peer": 0, "term": 1, "for": candidate});
    let unfinished = json!({"kind": "test.begin", "test": "unfinished"});
    let events = [end("good", "pass"), vote(1), vote(0), end("lucky", "pass"), end("bad", "fail"), unfinished];
    let page = page(&[&Folder::new().file("t.jsonl", trace(events))], 1);
    assert_eq!(
        texts(&page, "section summary")[..4],
        [
            "failed lucky 0 ns; its assertions passed, but found double-vote",
            "failed bad 0 ns",
            "no result unfinished ",
            "passed good 0 ns"
        ]
    );
}

#[test]
fn a_raft_proof_has_peers_roles_and_both_directions_of_its_rpc() {
    let page = page(&[&Folder::new().file("t.jsonl", TWO_LEADERS), "--only", "stale-reply-acted-on"], 1);
    assert_eq!(texts(&page, "proof lane"), ["peer 0", "peer 2"]);
    let document = parse(&page);
    let targets: Vec<_> = select(&document, "proof head").iter().filter_map(|it| it.attribute("x2")).collect();
    assert_eq!(targets, ["75%", "25%"]);
    assert!(["C1", "F2"].iter().all(|label| texts(&page, "proof text").contains(&(*label).into())));
    assert!(texts(&page, "log td").contains(&"votes for peer 0 in term 1".into()));
}

#[test]
fn messages_are_drawn_when_one_task_simulates_all_peers() {
    let message = |kind, peer| json!({"kind": kind, "task": 1, "peer": peer, "msg": 7});
    let vote = |candidate| json!({"kind": "vote", "task": 1, "peer": 0, "term": 1, "for": candidate});
    let events = [vote(1), message("msg.send", 1), message("msg.recv", 0), vote(0)];
    let page = page(&[&Folder::new().file("t.jsonl", trace(events)), "--only", "double-vote"], 1);
    assert_eq!(texts(&page, "proof head").len(), 1);
}

#[test]
fn a_guessed_message_is_drawn_as_one() {
    let message = |kind, peer| json!({"kind": kind, "peer": peer, "from": 0, "to": 1, "digest": 7});
    let apply = |peer| json!({"kind": "apply", "peer": peer, "term": 1, "index": 1, "digest": peer});
    let events = [apply(0), message("msg.send", 0), message("msg.recv", 1), apply(1)];
    let page = page(&[&Folder::new().file("t.jsonl", trace(events)), "--only", "apply-divergence"], 1);
    assert_eq!(texts(&page, "proof head").len(), 1);
    assert!(page.contains("arrow guess head") && page.contains("its send is a guess"));
}

#[test]
fn an_unexplained_failure_shows_the_log_of_other_tasks() {
    let log = json!({"kind": "log", "test": "t", "task": 2, "msg": "giving up"});
    let end = json!({"kind": "test.end", "test": "t", "task": 1, "verdict": "fail"});
    let page = page(&[&Folder::new().file("t.jsonl", trace([log, end]))], 1);
    assert_eq!(texts(&page, "log across"), ["task 2: giving up"]);
}

#[test]
fn a_deadlock_has_tasks_holds_and_an_arrow_to_each_holder() {
    let steps = [(1, "acquire", "a"), (2, "acquire", "b"), (1, "wait", "b"), (2, "wait", "a")];
    let events = steps.map(|(task, kind, lock)| json!({"task": task, "kind": format!("lock.{kind}"), "lock": lock}));
    let page = page(&[&Folder::new().file("t.jsonl", trace(events)), "--only", "deadlock-cycle"], 1);
    assert_eq!(texts(&page, "proof lane"), ["task 1", "task 2"]);
    assert_eq!(texts(&page, "article key"), ["blocked by", "holds a", "holds b", "waits"]);
    let document = parse(&page);
    let targets: Vec<_> = select(&document, "proof blocked").iter().filter_map(|it| it.attribute("x2")).collect();
    assert_eq!(targets, ["75%", "25%"]);
}

#[test]
fn the_cluster_state_shows_divergence_commits_and_faults() {
    let append = |peer, term| json!({"kind": "log.append", "peer": peer, "term": 3, "first": 1, "entries": [{"term": 1}, {"term": term}]});
    let vote = |candidate| json!({"kind": "vote", "peer": 0, "term": 3, "for": candidate});
    let commit = json!({"kind": "commit", "peer": 0, "term": 3, "index": 1});
    let fault = json!({"kind": "fault", "what": "disconnect", "peers": [1]});
    let events = [append(0, 2), append(1, 3), commit, fault, vote(1), vote(0)];
    let page = page(&[&Folder::new().file("t.jsonl", trace(events)), "--only", "double-vote"], 1);
    assert_eq!(texts(&page, "state diverges"), ["2", "3"]);
    assert_eq!(texts(&page, "state committed"), ["1"]);
    assert_eq!(texts(&page, "state fault"), ["disconnected"]);
    assert_eq!(texts(&page, "timeline offline").len(), 1);
}

#[test]
fn text_from_the_trace_stays_text() {
    let page = page(&[&Folder::new().file("t.jsonl", trace_with(&format!("{MARKUP}\u{202e}\0")))], 1);
    assert!(!page.contains("<img") && !page.contains("<script") && !page.contains(['\u{202e}', '\0']));
    for path in ["head title", "h2", "lane", "step", "state", "log", "key", "summary"] {
        assert!(texts(&page, path).concat().contains(MARKUP), "{path}");
    }
}

#[test]
fn a_page_stays_below_2_mb_and_counts_what_it_omits() {
    let (folder, long) = (Folder::new(), "&".repeat(1500));
    let events =
        (0..200).map(|n| json!({"kind": "test.end", "task": n, "test": format!("{n}{long}"), "verdict": "fail"}));
    let page = page(&[&folder.file("t.jsonl", trace(events))], 1);
    assert!(page.len() < 2_000_000, "{}", page.len());
    let omitted = texts(&page, "omitted").concat();
    for (path, noun) in [("article", "findings"), ("section badge", "tests")] {
        assert!(omitted.contains(&format!(": {} more {noun}", 200 - texts(&page, path).len())), "{omitted}");
    }
    assert!(texts(&page, "header")[0].contains("200 failed"));
}

#[test]
fn an_error_in_the_last_run_displaces_the_figures_of_warnings() {
    let folder = Folder::new();
    let sleep = |n| {
        let steps = [
            (1, "lock.acquire"),
            (1, "sleep"),
            (2, "lock.wait"),
            (1, "sleep.end"),
            (1, "lock.release"),
            (2, "lock.acquire"),
            (2, "lock.release"),
        ];
        steps.map(|(task, kind)| json!({"kind": kind, "task": task, "lock": n, "src": format!("a.rs:{n}")}))
    };
    let first = folder.file("a.jsonl", trace((0..100).flat_map(sleep)));
    let page = page(&[&first, &folder.file("b.jsonl", TWO_LEADERS), "--each"], 1);
    assert!(texts(&page, "omitted").concat().contains("the diagram"));
    assert!(texts(&page, "proof")[0].contains("RequestVote"));
}

#[test]
fn a_finding_has_the_answers_about_its_witnesses_and_draws_a_lost_reply() {
    let start =
        |peer: u32| json!({"peer": peer, "term": 0, "kind": "peer.start", "how": "fresh", "members": [0, 1, 2]});
    let request = |rpc: u32, from: u32, outcome: &str| {
        [
            json!({"peer": from, "term": 1, "task": from, "kind": "role", "role": "candidate"}),
            json!({"peer": from, "term": 1, "task": from, "kind": "rpc.send", "rpc": rpc, "to": 2, "method": "RequestVote"}),
            json!({"peer": 2, "term": 1, "task": 2, "kind": "rpc.recv", "rpc": rpc}),
            json!({"peer": 2, "term": 1, "task": 2, "kind": "vote", "for": from}),
            json!({"peer": 2, "term": 1, "task": 2, "kind": "rpc.reply", "rpc": rpc, "granted": true}),
            json!({"peer": from, "term": 1, "task": from, "kind": "rpc.return", "rpc": rpc, "outcome": outcome}),
        ]
    };
    let events = (0..3).map(start).chain(request(1, 0, "dropped")).chain(request(2, 1, "ok"));
    let folder = Folder::new();
    let page = page(&[&folder.file("votes.jsonl", trace(events)), "--only", "double-vote"], 1);
    assert!(texts(&page, "summary").contains(&"Election of term 1: peer 0 did not become leader".into()));
    assert!(texts(&page, "li").contains(&"peer 2: granted; reply lost; reason not recorded".into()));
    assert_eq!(texts(&page, "proof lost").len(), 3, "a line and its cross");
}

#[test]
fn a_color_means_a_role_in_any_term() {
    let role = |peer: u64, role: &str, term: u64| json!({"peer": peer, "kind": "role", "role": role, "term": term});
    let terms = (1..=3).flat_map(|term| ["follower", "candidate", "leader"].map(|name| role(0, name, term)));
    let folder = Folder::new();
    let page = page(&[&folder.file("t.jsonl", trace(terms.chain([role(1, "candidate", 3), role(1, "leader", 3)])))], 1);
    let document = parse(&page);
    let colors =
        |path: String| BTreeSet::from_iter(select(&document, &path).iter().filter_map(|it| it.attribute("data-c")));
    let roles = ["follower", "candidate", "leader"];
    let of_timeline = roles.map(|role| colors(format!("timeline {role}")));
    assert_eq!(of_timeline, ["8", "3", "0"].map(|color| BTreeSet::from([color])));
    assert_eq!(colors("proof leader".into()), of_timeline[2]);
}
