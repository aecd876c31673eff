//! A search says which of Go's own checks it has not made, or has overridden. A report leads with Go's first panic.

use crate::project::{Project, folder};

#[test]
#[ignore = "needs Go"]
fn data_races_and_go_vet_are_mentioned() {
    let project = Project::new(folder("passes/slash_in_subtest"));
    project.write("say/say.go", "package say\n\nimport \"log\"\n\nfunc Say() { log.Printf(\"%d\", \"one\") }\n");
    project.write("say/say_test.go", "package say\n\nimport \"testing\"\n\nfunc TestSay(*testing.T) { Say() }\n");
    let search = "peerscope search --seed 1 -j 1 -n 1 --for 60min -- go test ./say";
    let expected = "^not checked: data races\n^not checked: `go vet` fails.* say/say.go:5\n^1 passed";
    project.expect(search, 2, expected);
    project.expect("peerscope test --simulate --seed 1 -- go test ./say", 2, "say.go:5\n^the build failed");
    project.expect(&format!("{search} -vet=off"), 0, "not go vet");
    let confirm = "commit && echo 'var _ int = \"\"' >> say/say.go && peerscope confirm -- go test ./say";
    project.expect(confirm, 2, "does not build, or `go vet` rejects it; .* add -vet=off");
}

#[test]
#[ignore = "needs Go"]
fn a_command_that_always_fails_never_passes() {
    let project = Project::new(folder("passes/slash_in_subtest"));
    let register = "var known = map[string]bool{}\n\nfunc Add(name string) (isNew bool) {\n\
        \tisNew, known[name] = !known[name], true\n\treturn\n}\n";
    project.write("shared/a.go", &format!("package a\n\n{register}"));
    let test = |name| format!("func {name}(t *testing.T) {{\n\tif !Add(\"a\") {{\n\t\tt.Fatal(\"twice\")\n\t}}\n}}\n");
    project
        .write("shared/a_test.go", &format!("package a\n\nimport \"testing\"\n\n{}{}", test("TestA"), test("TestB")));
    let main = "func TestMain(m *testing.M) { m.Run(); os.Exit(3) }\nfunc TestA(*testing.T) {}\n";
    project.write("exits/a_test.go", &format!("package a\n\nimport (\"os\"; \"testing\")\n\n{main}"));
    for command in ["test --simulate -j 2", "soak --simulate -n 1", "search -j 1 -n 1 --for 60min"] {
        project.expect(&format!("peerscope {command} --seed 1 -- $TESTS ./shared"), 1, "TestB");
        project.expect(&format!("peerscope {command} --seed 1 -- $TESTS ./exits"), 1, "exit status");
    }
}

#[test]
#[ignore = "needs Go"]
fn a_search_does_not_pass_a_test_that_fails_in_the_second_opinion_on_another() {
    let project = Project::new(folder("passes/slash_in_subtest"));
    let tests = "var done int\nfunc TestA(*testing.T) { done = 1 }\n\
        func TestB(t *testing.T) { if done != 1 { t.Fatal() }; done = 2 }\n\
        func TestC(t *testing.T) { if done == 2 { t.Fatal() } }\n";
    project.write("chain/a_test.go", &format!("package a\n\nimport \"testing\"\n\n{tests}"));
    let search = "peerscope search --seed 1 -j 1 -n 1 --for 60min -- $TESTS ./chain";
    project.expect(search, 2, "why TestC fails when its whole package runs");
}

#[test]
#[ignore = "needs Go"]
fn a_goroutine_that_panics_after_the_last_test_is_a_warning() {
    let project = Project::new(folder("passes/slash_in_subtest"));
    let test = "func TestLeaves(*testing.T) { go func() { time.Sleep(time.Second); panic(\"boom\") }() }\n";
    project.write("late/a_test.go", &format!("package a\n\nimport (\"testing\"; \"time\")\n\n{test}"));
    project.expect("peerscope test --simulate --seed 1 -- $TESTS ./late", 0, "^warning .task-panicked\npanicked: boom");
}

#[test]
#[ignore = "needs Go"]
fn a_panic_in_a_deferred_call_does_not_hide_the_first() {
    let project = Project::new(folder("passes/slash_in_subtest"));
    let test = "func TestTwice(*testing.T) {\n\tdefer func() { panic(\"second\") }()\n\tpanic(\"first\")\n}\n";
    project.write("twice/b_test.go", &format!("package b\n\nimport \"testing\"\n\n{test}"));
    let expected = "first: test-failed at .*b_test.go:7\npanicked again, at .*b_test.go:6: second";
    project.expect("peerscope test --simulate --seed 1 --values never -- $TESTS ./twice", 1, expected);
}

#[test]
#[ignore = "needs Go"]
fn a_loop_that_only_locks_in_a_library_lets_others_run() {
    let project = Project::new(folder("passes/slash_in_subtest"));
    project.write("go.mod", "module a\n\ngo 1.22\n\nrequire b v0.0.0\n\nreplace b => ./b\n");
    project.write("b/go.mod", "module b\n");
    let wait = "var mu sync.Mutex; mu.Lock(); go mu.Unlock(); for !mu.TryLock() { var own sync.Mutex; own.Lock() }";
    project.write("b/b.go", &format!("package b; import \"sync\"; func Wait() {{ {wait} }}"));
    project.write("spin_test.go", "package a; import (\"b\"; \"testing\"); func TestSpin(*testing.T) { b.Wait() }\n");
    project.expect("peerscope soak --simulate -n 1 -- $TESTS -run Spin", 0, "none failed\nnot cannot simulate");
}
