//! Tests how the `peerscope` commands handle files: standard input and output, directories, imported files, and backups
//! of earlier output.

use std::fs::{self, File};
use std::process::Command;

use crate::common::{CLEAN, Folder, READERS, TWO_LEADERS, json, peerscope, peerscope_in};

#[test]
fn a_hyphen_is_standard_input_and_output() {
    let folder = Folder::new();
    let path = folder.file("a.jsonl", TWO_LEADERS);
    let mut command = Command::new(env!("CARGO_BIN_EXE_peerscope"));
    let output = command.args(["convert", "-", "-"]).stdin(File::open(&path).unwrap()).output().unwrap();
    assert_eq!(peerscope(&["log", &folder.file("b", output.stdout)]).out, peerscope(&["log", &path]).out);
}

#[test]
fn commands_take_several_files_and_need_a_usable_event() {
    let folder = Folder::new();
    let [a, b] = ["a", "b"].map(|name| folder.file(name, CLEAN));
    let dropped = folder.file("c", "{\"peerscope\":1,\"unit\":\"ns\"}\n{\"kind\":\"role\",,}\n");
    for command in READERS {
        assert_ne!(peerscope(&[command, &[&a[..], &b][..]].concat()).status, 2, "{command:?}");
        assert_eq!(peerscope(&[command, &[&dropped[..]][..]].concat()).status, 2, "{command:?}");
    }
    assert!(peerscope(&["check", &folder.file("d", "MZ")]).err.contains("Go race reports"));
}

#[test]
fn a_directory_contributes_traces_but_no_captured_output() {
    let folder = Folder::new();
    folder.file("a.ndjson", CLEAN);
    folder.file("output.txt", TWO_LEADERS);
    folder.file("output.jsonl", r#"{"Action":"fail","Package":"p"}"#);
    let run = peerscope(&["check", &folder.path("")]);
    assert!(run.status == 0 && run.err.contains("output.jsonl: skipped"), "{}", run.err);
}

#[test]
fn convert_keeps_every_previous_file() {
    let folder = Folder::new();
    let input = folder.file("a.jsonl", CLEAN);
    for version in 1..=10 {
        let output = folder.file("b.jsonl", version.to_string());
        assert!(peerscope(&["convert", &input, &output]).err.contains("kept the previous"));
        assert_eq!(peerscope(&["convert", &input, &output]).err, "");
    }
    let backup = |number| fs::read_to_string(folder.path(&format!("b.jsonl.{number}.bak"))).unwrap();
    assert_eq!([1, 9, 10].map(backup), ["1", "9", "10"]);
}

#[cfg(unix)]
#[test]
fn run_keeps_the_previous_trace_and_suggestions_are_quoted() {
    let folder = Folder::new();
    folder.file("my run.pscope", TWO_LEADERS);
    peerscope_in(folder.0.path(), &["run", "-o", "my run.pscope", "sh", "-c", "echo >\"$PEERSCOPE_TRACE\""]);
    let run = peerscope_in(folder.0.path(), &["check", "my run.earlier/1.pscope"]);
    assert!(run.out.contains("peerscope state 'my run.earlier/1.pscope' --at"), "{}", run.out);
}

#[cfg(unix)]
#[test]
fn run_leaves_a_file_that_is_not_a_trace() {
    let folder = Folder::new();
    let path = folder.file("notes.pscope", "notes");
    let run = peerscope(&["run", "-o", &path, "true"]);
    assert!(run.status != 0 && run.err.contains("not a trace"), "{}", run.err);
    assert_eq!(fs::read_to_string(path).unwrap(), "notes");
}

#[test]
fn a_dump_of_1500_goroutines_fits_one_screen() {
    let folder = Folder::new();
    let waiter = |id| {
        let (lock, line) = (id % 3, id % 20);
        format!(
            "goroutine {id} [semacquire]:\nsync.(*Mutex).lockSlow(0x{lock})\n\tm.go:1\nraft.f()\n\traft.go:{line}\n\n"
        )
    };
    let dump = (1..1500).map(waiter).collect::<String>() + "goroutine 1500 [chan send]:\nraft.apply()\n\traft.go:99\n";
    folder.file("dump", dump);
    let run = peerscope_in(folder.0.path(), &["stuck", "dump"]);
    assert!(run.status == 1 && run.out.lines().count() <= 24, "{}", run.out);
    assert!(run.out.contains("on 0x0 (25), 0x1 (25), 0x2 (25)") && run.out.contains("raft.go:99"), "{}", run.out);
    let all = json(&peerscope(&["stuck", "--format", "json", &folder.path("dump")]).out);
    assert_eq!(all["waiting"].as_array().unwrap().len(), 1500);
}

#[cfg(unix)]
#[test]
fn test_and_run_find_json_lines_traces() {
    let folder = Folder::new();
    folder.file("t.jsonl", TWO_LEADERS);
    let run = |command| peerscope_in(folder.0.path(), &[command, "-o", command, "--", "cp", "t.jsonl", command]);
    assert_eq!(run("test").status, 1);
    assert!(run("run").err.contains("1 process recorded"));
}
