//! Tests the outline, the preview shown while a large trace loads. It has the same test and role lanes as the full
//! timeline, and a placeholder row for the rest.

use super::*;

#[test]
fn outline_has_tests_roles_and_placeholder_rows() {
    let jsonl = r#"
        {"ts":1,"test":"t","kind":"test.begin","name":"election"}
        {"ts":2,"test":"t","peer":0,"task":7,"term":1,"kind":"role","role":"leader"}
        {"ts":3,"test":"t","peer":0,"task":7,"term":1,"kind":"lock.acquire","lock":"mu"}
        {"ts":4,"test":"t","peer":1,"task":8,"term":2,"kind":"rpc.send","rpc":1,"to":0}
        {"ts":5,"test":"t","peer":0,"task":7,"term":2,"kind":"term"}
        {"ts":9,"test":"t","kind":"test.end","verdict":"pass"}
    "#;
    let trace = trace_from_jsonl(jsonl);
    let facts = Facts::new(&trace, &[]);
    let scene = Scene::outline(&facts, &[3, 0, 3]);
    let expected = "== tests
        test election
        main: Phase 0-5
        == peer 0
        role
        main: Leader t1 1-4 | OtherRole t2 4..
        points: Term t2 4
        tasks, locks: loading…
        == peer 1
        tasks, locks: loading…";
    let lines = |text: &str| -> Vec<String> { text.lines().map(|line| line.trim().to_owned()).collect() };
    assert_eq!(lines(&render(&facts, &scene)), lines(expected));
    assert_eq!((scene.span, scene.activity), (Span::new(1, 9), vec![3, 0, 3]));
    assert!(scene.routes.is_empty() && scene.quiet.is_empty());
}
