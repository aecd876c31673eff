//! Tests the commands that query a trace's events as data: `peerscope export`, `stats` and `log --where`.

use serde_json::json;

use super::common::{CLEAN, Folder, TWO_LEADERS, WITHOUT_IDS, json, peerscope_in};

fn run(folder: &Folder, args: &str) -> super::common::Run {
    folder.file("a.jsonl", TWO_LEADERS);
    peerscope_in(folder.0.path(), &args.split(' ').collect::<Vec<_>>())
}

#[test]
fn export_prints_the_selected_columns() {
    let folder = Folder::new();
    let export =
        |rest| run(&folder, &format!("export a.jsonl --table rpcs --columns method,latency_ns,msg_term,reply{rest}"));
    assert_eq!(export("").out, "method,latency_ns,msg_term,reply\nRequestVote,4000,,\"{\"\"granted\"\":true}\"\n");
    assert_eq!(
        json(&export(" --format jsonl").out),
        json!({"method": "RequestVote", "latency_ns": 4000, "msg_term": null, "reply": {"granted": true}})
    );
    let typo = export(",latency");
    assert_eq!((typo.status, &*typo.out), (2, ""));
    assert!(typo.err.contains("unknown column `latency`") && typo.err.contains("latency_ns"), "{}", typo.err);
}

#[test]
fn several_runs_get_a_run_column_and_survive_a_damaged_one() {
    let folder = Folder::new();
    folder.file("b.jsonl", "damaged");
    folder.file("c.jsonl", CLEAN);
    for traces in [".", "a.jsonl b.jsonl c.jsonl a.jsonl"] {
        let all = run(&folder, &format!("export {traces} --table holds --columns lock"));
        assert_eq!((all.status, &*all.out), (2, "run,lock\na.jsonl,raft\nc.jsonl,bank\n"));
        assert!(all.err.contains("b.jsonl"), "{}", all.err);
    }
    assert_eq!(run(&folder, "export a.jsonl c.jsonl --merge --table holds --columns lock").out, "lock\nbank\nraft\n");
}

#[test]
fn csv_text_cannot_become_a_formula() {
    let folder = Folder::new();
    let texts = ["=1+1", "+x", "-1+A1", "@SUM(A1)", " \t=1", "-1", "a\",=1", "é\nb"];
    let events = texts.map(|text| json!({"ts": 1, "kind": "log", "msg": text}).to_string() + "\n");
    folder.file("=x.jsonl", format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{}", events.concat()));
    assert_eq!(
        run(&folder, "export =x.jsonl --columns text").out,
        "text\n\"'=1+1\"\n\"'+x\"\n\"'-1+A1\"\n\"'@SUM(A1)\"\n\"' \t=1\"\n-1\n\"a\"\",=1\"\n\"é\nb\"\n"
    );
    assert!(run(&folder, "export =x.jsonl --columns run").out.starts_with("run\n\"'=x.jsonl\"\n"));
    let exact = run(&folder, "export =x.jsonl --format jsonl").out;
    assert_eq!(exact.lines().map(|line| json(line)["text"].take()).collect::<Vec<_>>(), texts);
}

#[test]
fn stats_summarizes_the_matching_events() {
    let folder = Folder::new();
    let all = json(&run(&folder, "stats a.jsonl --format json").out);
    assert_eq!([&all["events"], &all["rpcs"][0]["p99_ns"], &all["lock_holds"][0]["total_ns"]], [17, 4000, 300]);
    let one = json(&run(&folder, "stats a.jsonl --format json --where peer:1").out);
    assert_eq!((&one["kinds"], &one["rpcs"]), (&json!({"role": 2}), &json!([])));
    let text = run(&folder, "stats a.jsonl").out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("RequestVote 1 0 0 4 µs 4 µs 4 µs 4 µs #3"), "{text}");
}

#[test]
fn log_filters_by_query_and_prints_fields() {
    let folder = Folder::new();
    for query in ["kind:vote --term 2", "for=1", "votes --where peer:0 --where test:election"] {
        let vote = json(&run(&folder, &format!("log a.jsonl --format json --where {query}")).out);
        assert_eq!((&vote["test"], &vote["fields"]), (&json!("re-election"), &json!({"for": "1"})));
    }
    assert_eq!(run(&folder, "log a.jsonl --columns --where kind:vote").out.lines().count(), 3);
    assert!(run(&folder, "log a.jsonl --where test:other").err.contains("no event matches"));
    assert_eq!(run(&folder, "log a.jsonl --where >soon").status, 2);
    assert_eq!(run(&folder, "log a.jsonl --where >1ms --follow").status, 2);
}

#[test]
fn log_and_export_select_the_same_events() {
    let folder = Folder::new();
    let events = |command: &str| {
        let out = run(&folder, command).out;
        Vec::from_iter(out.lines().map(|line| json(line)["event"].as_u64().unwrap()))
    };
    for (filters, expected) in [
        ("--time 4us..4.2us", &[4, 5, 6][..]),
        ("--time 6us.. --peer 1", &[15]),
        ("--task 3 --topic vote", &[9]),
        ("--term 1 --where kind:rpc", &[3, 4, 6]),
        ("--own", &[]),
    ] {
        assert_eq!(events(&format!("log a.jsonl --format json {filters}")), expected, "{filters}");
        assert_eq!(events(&format!("export a.jsonl --format jsonl {filters}")), expected, "{filters}");
    }
    assert_eq!(events("export a.jsonl --format jsonl --table roles --peer 1"), [7, 15]);
}

#[test]
fn a_guessed_latency_is_marked_in_the_table_and_left_out_of_the_statistics() {
    let folder = Folder::new();
    folder.file("t.jsonl", WITHOUT_IDS);
    let table = run(&folder, "export t.jsonl --table messages --columns latency_ns,guessed").out;
    assert_eq!(table, "latency_ns,guessed\n1,false\n,true\n2,true\n");
    let stats: serde_json::Value = serde_json::from_str(&run(&folder, "stats t.jsonl --format json").out).unwrap();
    assert_eq!(stats["guessed_messages"], 2);
    assert_eq!(stats["messages"][0]["count"], 1);
    assert_eq!(stats["messages"][0]["unfinished"], 0);
}
