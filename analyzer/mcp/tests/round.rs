//! The official MCP client drives the installed server through a whole round on the sample lab.
//!
//! It needs Go, and the `peerscope` command in the variable `PEERSCOPE_TEST_COMMAND`. `.ci/go` provides both.

#![cfg(unix)]

use std::path::Path;
use std::process::Stdio;
use std::{env, fs};

use rmcp::model::{CallToolRequestParams, ClientRequest, ProgressNotificationParam, Request};
use rmcp::service::{NotificationContext, PeerRequestOptions};
use rmcp::{ClientHandler, Peer, RoleClient, ServiceExt};
use serde_json::{Value, json};
use tokio::process::Command;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

const BUG: &str = "\t\trf.log = rf.log[:args.PrevLogIndex+1-rf.lastIncludedIndex] // finding: confirmed-entry-lost\n";

/// Passes on the messages of progress notifications.
struct Client(UnboundedSender<String>);

impl ClientHandler for Client {
    async fn on_progress(&self, progress: ProgressNotificationParam, _: NotificationContext<RoleClient>) {
        let _ = self.0.send(progress.message.unwrap_or_default());
    }
}

fn request(tool: &'static str, arguments: Value) -> CallToolRequestParams {
    CallToolRequestParams::new(tool).with_arguments(arguments.as_object().unwrap().clone())
}

async fn expect(client: &Peer<RoleClient>, tool: &'static str, arguments: Value, parts: &[&str]) -> bool {
    let result = client.call_tool(request(tool, arguments)).await.unwrap();
    let text = &result.content[0].as_text().unwrap().text;
    assert!(parts.iter().all(|part| text.contains(part)), "{tool} lacks one of {parts:?}:\n{text}");
    result.is_error != Some(true)
}

fn patch(replacement: &str) -> String {
    let added = String::from_iter(replacement.lines().map(|line| format!("+{line}\n")));
    format!(
        "--- a/replication.go\n+++ b/replication.go\n@@ -41,3 +41,3 @@\n \tif bug == \"truncate\" {{\n-{BUG}{added} \t}}\n"
    )
}

#[tokio::test]
async fn an_assistant_finds_the_bug_and_confirms_only_the_right_fix() {
    let peerscope = env::var("PEERSCOPE_TEST_COMMAND").expect("PEERSCOPE_TEST_COMMAND must name the peerscope command");
    let scratch = tempfile::tempdir().unwrap();
    let (bin, lab) = (scratch.path().join("bin"), scratch.path().join("go-lab/raft"));
    fs::create_dir(&bin).unwrap();
    fs::copy(peerscope, bin.join("peerscope")).unwrap();
    fs::copy(env!("CARGO_BIN_EXE_peerscope-mcp"), bin.join("peerscope-mcp")).unwrap();
    let sample = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../samples/go-lab");
    assert!(Command::new("cp").arg("-r").arg(sample).arg(scratch.path()).status().await.unwrap().success());
    fs::write(lab.join("wrong.patch"), patch(&format!("\t\trf.persist()\n{BUG}"))).unwrap();
    fs::write(lab.join("right.patch"), patch("")).unwrap();
    let source = fs::read(lab.join("replication.go")).unwrap();

    let mut command = Command::new(bin.join("peerscope"));
    command.args(["mcp", "--", "go", "test", "-vet=off"]).current_dir(&lab).env("LAB_BUG", "truncate");
    let mut server = command.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let (sender, mut progress) = unbounded_channel();
    let client = Client(sender).serve((server.stdout.take().unwrap(), server.stdin.take().unwrap())).await.unwrap();
    assert_eq!(client.list_all_tools().await.unwrap().len(), 10);
    assert!(!expect(&client, "why", json!({}), &["no such failed run"]).await);
    assert!(!expect(&client, "search", json!({ "test": "-exec=true" }), &["invalid `test`"]).await);
    assert!(!expect(&client, "confirm_fix", json!({ "patch": "../go.mod" }), &["invalid `patch`"]).await);

    // This test has no bug, so only the cancellation ends its search. The next call would wait for it.
    let long = ClientRequest::CallToolRequest(Request::new(request(
        "search",
        json!({ "test": "TestRelock", "seconds": 1800 }),
    )));
    let long = client.send_cancellable_request(long, PeerRequestOptions::no_options()).await.unwrap();
    while !progress.recv().await.unwrap().starts_with("searching") {}
    long.cancel(None).await.unwrap();

    let search = json!({ "test": "TestAgreement", "seconds": 600, "seed": 1 });
    assert!(expect(&client, "search", search, &["flaky: confirmed-entry-lost", "has the number 1"]).await);
    assert!(
        expect(&client, "read_finding", json!({ "detector": "confirmed-entry-lost" }), &["replication.go:42"]).await
    );
    assert!(expect(&client, "why", json!({ "line": "replication.go:42" }), &["args.PrevLogIndex"]).await);
    assert!(
        expect(&client, "lines", json!({ "file": "replication.go" }), &["rf.log = rf.log[:args.PrevLogIndex"]).await
    );
    let print = |expression| json!({ "lines": ["replication.go:42"], "expressions": [expression], "last": 1 });
    assert!(expect(&client, "print", print("len(rf.log)"), &["len(rf.log)", "peer"]).await);
    assert!(!expect(&client, "print", print("missing"), &["undefined: missing"]).await);
    assert!(!expect(&client, "print", print("rf.persist()"), &["invalid expression"]).await);
    let follow = json!({ "value": "a", "first": 100 });
    assert!(expect(&client, "follow", follow, &["overwrites rf.log"]).await);
    assert!(expect(&client, "show_log", json!({ "event": 100 }), &["#100"]).await);
    assert!(expect(&client, "show_state", json!({ "event": 100 }), &["term"]).await);

    let confirm = |patch| json!({ "test": "TestAgreement", "patch": patch, "seconds": 1800, "runs": 150, "seed": 1 });
    assert!(expect(&client, "confirm_fix", confirm("wrong.patch"), &["\nstill fails: confirmed-entry-lost"]).await);
    assert!(expect(&client, "confirm_fix", confirm("right.patch"), &["\nfixed: confirmed-entry-lost"]).await);
    assert_eq!(fs::read(lab.join("replication.go")).unwrap(), source);
    client.cancel().await.unwrap();
}
