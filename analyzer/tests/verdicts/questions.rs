//! `print` and `lines` on Go tests.

use crate::project::{Project, folder};

fn failed(test: &str) -> Project {
    let project = Project::new(folder("questions"));
    project.expect(&format!("peerscope test --simulate --seed 1 -o run -- $TESTS -run '{test}'"), 1, "");
    project
}

#[test]
#[ignore = "needs Go"]
fn the_recording_of_a_report_answers_without_a_replay() {
    let project = failed("Sells|Passes");
    let ask = |question: &str, patterns: &str| project.expect(&format!("peerscope {question} --recorded"), 0, patterns);
    ask("print run till.go:26", "^5 executions$\n^ +4.001 s .*true .*len\\(known\\)=3\nnot note:");
    ask("print run till.go:32 --where 'sale.Price==2'", "t.total becomes 3$\n^3 executions, 1 selected");
    ask("print run till.go:26 --where outcome==true --last 1", "^ +5.001 s \n^5 executions, 2 selected, 1 shown");
    ask(
        "print run till.go:26 till.go:32 --time 1.5s..2.5s",
        "till.go:26  false\ntill.go:32  \n8 executions, 2 selected",
    );
    project.expect("peerscope log run/print --topic print,lock", 0, "lock.acquire .*\\n.*false .*till.go:26");
    ask(
        "print run till.go:26 --where 'len(known)>1 sale.Item!=ink'",
        "3 selected\n^note: --where compares `sale.Item`",
    );
    ask("print run till.go:32 --where 't.total != sale.Price && sale.Price > t.total'", "^3 executions, 2 selected");
    ask("print run till.go:32 --where 't.total==sale.Price'", "^3 executions, 1 selected\nt.total=3  sale.Price=3");
    ask("lines run scopes", "^ +3  66 +i");
    ask("print run till.go:29", "^0 executions$");
    ask("lines run", "^ +5  till.go:23  Till.Sell$\n^ +0  till.go  .*Till.Unused");
    ask("lines run Sell --time ..3.5s --time 3.5s..", "^ +0 +2  27 +return$\n^ +3 +0  32 \nnot Total");
    ask("lines run till.go:27 --format json", r#""function": ?"Till.Sell""#);

    for (question, error) in [
        ("print run till.go:30", "no recorded statement begins on line 30; try till.go:29 or till.go:31"),
        ("print run till.go:999", "that file has 76 lines"),
        ("print run total", "expected FILE:LINE"),
        ("print run till.go:26 sale --recorded", "nothing is recorded about this"),
        ("lines run till.go:Buy", "no recorded function `Buy`.*Till.Sell"),
        ("lines run --peer 1", "no peers"),
        ("lines run --test TestOther", "this run has TestSells and TestPasses"),
        ("lines 7", "no bug 7"),
    ] {
        project.expect(&format!("peerscope {question}"), 2, error);
    }
}

#[test]
#[ignore = "needs Go"]
fn an_expression_is_shown_whole_and_changes_nothing() {
    let project = failed("Sells");
    let whole = r#"sale=\{Item:"a pen with a long name" Price:1\}  t=&\{sold:map\[\] total:0 opened:start\+"#;
    let patterns = format!("{whole}\n<panic: .*index out of range\n^13 executions$\nnot note:");
    let line = r#"peerscope print run till.go:26 till.go:28 till.go:51 sale t 't.sold[sale.Item][0].Price'"#;
    project.expect(line, 0, &patterns);
    project.expect("peerscope print run till.go:66 till.go:70 till.go:73 i", 0, "70  i=1$\n73  i=9$\n^6 executions$");
    project.expect("peerscope print run till.go:71 peer", 0, "peer=8$\n^2 executions$");
    project.expect("git status --porcelain", 0, "not till");
    project.expect("peerscope print run till.go:26 price", 2, "till.go:26: `price`: undefined: price");
    project.expect("peerscope print run till.go:26 't.mu.Lock()'", 2, "expected an expression with one value");
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_replay_that_differs_says_so() {
    let project = failed("Sells");
    project.expect(
        "peerscope print run till.go:45 till.go:47 't.Total()'",
        0,
        "^note: the replay differs from the run",
    );
    project.expect("sed -i '1i // The lines move.' till.go && peerscope lines run Sell", 0, "^ +3  33 \nnot differs");
    project.expect("peerscope print run till.go:33", 0, "^note: this answer is about the edited code.*till.go changed");
    project.expect(
        "sed -i 's/> 2/> 9/' till.go && SHOP=1 peerscope lines run Sell",
        0,
        "^ +5  33 \nthe replay differs.*changed in SHOP",
    );
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn answers_cover_a_run_that_is_longer_than_the_log_of_values() {
    let project = failed("Long");
    project.expect("peerscope lines run sum --recorded", 0, "^ +900000  59 \nnot note:");
    project.expect("peerscope print run till.go:32 --recorded", 0, "only 0 of the 1 statements");
    project.expect("peerscope print run till.go:32", 0, "t.total becomes 7\nnot note:");
    project.expect("peerscope print run till.go:59 --last 1", 0, "i=899999\nonly [0-9]+ of the 900000 statements");
}

#[test]
#[ignore = "needs Go"]
fn a_run_that_cannot_be_replayed_gets_a_remedy() {
    let project = failed("Sells");
    project.expect("peerscope test -o real -- $TESTS -run Passes", 0, "");
    project.expect("peerscope lines real", 2, "did not run in the simulator.*peerscope soak");
    project.expect("mkdir run/passing && peerscope lines run/passing", 2, "only the failed run can be asked");
    // A folder from elsewhere can be read, but its command is not run.
    project.expect(
        r#"sed -i 's/"whole":[0-9]*/"whole":1/' run/run.recipe && peerscope lines run Sell"#,
        0,
        "^ +3  32 ",
    );
    project.expect("peerscope print run till.go:26 sale", 2, "is not run unasked.*peerscope test .*--seed 1");
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn an_open_bug_keeps_its_run_also_under_nodes() {
    let project = Project::new(folder("../../../samples/go-store"));
    project.expect("sed -i 's/bug == \"local-read\"/true/' server.go", 0, "");
    project.expect("peerscope search -j 1 --for 60min -n 12 --until-failure -o runs -- $TESTS; rm -r runs", 0, "");
    project.expect("peerscope lines 1 server.go:handle --peer 0 --peer 1", 0, "peer 0 +peer 1\nnot note:");
    project.expect("peerscope print 1 server.go:12 m", 0, "peer 2 +m=\\{\nnot note:");
    project.expect("peerscope bugs --close 1 && peerscope lines 1", 2, "bug 1 is closed");
}

#[test]
#[ignore = "needs Go"]
fn a_note_names_the_loop_that_it_counts_and_the_line_that_a_branch_skips() {
    let project = Project::new(folder("retries"));
    let rounds = "the loop at box_test.go:10 went round 5 times in 5\\.00[0-9] s";
    project.expect("peerscope test --simulate --seed 1 -o run -- $TESTS", 1, rounds);
    project.expect("peerscope why run box.go:15", 0, "so line 10 did not run \\(a way to line 15\\)");
}

fn shelf() -> (Project, String) {
    let project = Project::new(folder("changes"));
    let report = project.expect("peerscope test --simulate --seed 1 -o run -- $TESTS", 1, "");
    (project, report)
}

/// Runs each command of `report` that asks a question, as it is printed. Returns all answers.
fn ask_as_typed(project: &Project, report: &str) -> String {
    let commands = report.lines().filter_map(|line| Some(&line[line.find("peerscope ")?..]));
    let questions = commands.filter(|it| ["print", "lines", "follow"].contains(&it.split(' ').nth(1).unwrap()));
    questions.map(|command| project.expect(command, 0, "")).collect()
}

#[test]
#[ignore = "needs Go"]
fn guards_maps_and_closures_leave_nothing_out() {
    let (project, report) = shelf();
    assert!(ask_as_typed(&project, &report).contains("last=4"), "{report}");
    let ask = |question: &str, patterns: &str| project.expect(&format!("peerscope {question}"), 0, patterns);
    ask("print run shelf.go:18", "true  floor=0  term=1  s.term=2\\n.*false  floor=0  term=3 \n^3 executions$");
    ask("print run shelf.go:20", "false  term=3  s.term=2\\n.*true  term=9  s.term=2\\n2 executions$");
    ask("print run shelf.go:20 term", "term=3\\n.*term=9\\n2 executions$");
    ask("print run shelf.go:27 shelf.go:33", "s.counts\\[\"k\"\\] becomes 41\nn=38");
    ask("lines run double", "^ +1  33 ");
    ask("follow run 41", r#"stores it in s.counts\["k"\] = 41"#);
    ask("follow run 76", r#"deletes .* s.named\["k"\]"#);
    let steps = r#"stores it in s.spare\["a"\]
stores it in s.kept\["a"\]
deletes .* s.items\["a"\]
deletes .* s.spare\["a"\]
stores it in s.row\[1\]
shelf.go:45 .*\n.*overwrites s.row
not shelf.go:44"#;
    ask("follow run vase", steps);
}

#[test]
#[ignore = "needs Go"]
fn an_answer_after_an_edit_is_about_the_run_or_begins_with_the_edit() {
    let (project, _) = shelf();
    project.expect("sed -i 's/= 1/= 0/' limits.go && peerscope print run shelf.go:20", 0, "false  term=3\nnot note:");
    project.expect("peerscope why run", 0, r"\Anote: limits.go changed since the run");
    let question = "peerscope print run shelf.go:20 step";
    project.expect(question, 0, "^note: this answer is about the edited code.*: limits.go changed\nstep=0");
    project.expect(&format!("git checkout -q limits.go && {question}"), 0, "step=1\nnot note:");
    let moved = r"sed -i '1i // a\n// b\n// c' shelf.go && peerscope print run shelf.go:2";
    project.expect(moved, 2, "shelf.go changed since the run, so lines may have moved: no recorded statement");
}

#[test]
#[ignore = "needs Go"]
fn the_commands_of_an_open_bug_outlive_its_search() {
    let project = Project::new(folder("changes"));
    project.expect("peerscope search --seed 1 -j 1 -n 1 -o runs -- $TESTS; rm -r runs", 0, "");
    let details = project.expect("peerscope bugs 1", 0, "not  runs/");
    assert!(ask_as_typed(&project, &details).contains("last=4"), "{details}");
    let after = |label: &str| details.lines().find_map(|line| line.trim().strip_prefix(label)).unwrap();
    project.expect(after("replay: "), 1, "ticket 6 follows");
    assert_eq!(after("next: "), "peerscope view 1");
    project.expect("peerscope check 1", 1, "ticket 6 follows");
    for command in ["log", "stats", "info", "export", "lines"] {
        project.expect(&format!("peerscope {command} 1 >/dev/null"), 0, "");
    }
    project.expect("peerscope export 1 --own --columns run", 0, "pscope$\nnot ^values");
    project.expect("peerscope convert 1 -", 0, "ticket 6 follows");
    project.expect("peerscope why 1", 0, "Number: last \\+ 2");
    project.expect("peerscope why 2", 2, "no bug 2");
}

#[test]
#[ignore = "needs Go"]
fn why_replays_a_bug_whose_values_were_not_recorded() {
    let project = Project::new(folder("changes"));
    project.expect("peerscope search --seed 1 -j 1 -n 1 --values never -- $TESTS", 1, "not values from a replay");
    project.expect("peerscope why 1", 0, "Number: last \\+ 2");
}

#[test]
#[ignore = "needs Go"]
fn without_a_run_a_command_takes_the_latest_one() {
    let project = Project::new(folder("changes"));
    project.expect("peerscope search --seed 1 -j 1 -n 1 -- $TESTS", 1, "next: peerscope view 1$");
    project.expect("peerscope check", 1, "reading the latest run\nticket 6 follows");
    project.expect("peerscope why", 0, "Number: last \\+ 2");
    project.expect("peerscope follow 6", 0, "reading the latest run");
    let same =
        "peerscope info >before && peerscope lines 1 shelf.go && peerscope info | cmp - before && echo unchanged";
    project.expect(same, 0, "unchanged");
    project.expect("echo '2026/01/02 03:04:05 a line of a log' >1 && peerscope log 1", 0, "a line of a log");
}

/// Each node runs its own copy of the initializer.
#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_closure_in_a_variable_is_recorded_on_every_node() {
    let project = Project::new(folder("stalled_chain"));
    project.write("far.go", "package a\n\nvar isFar = func(gap int) bool {\n\treturn gap > 3\n}\n");
    project.expect("sed -i 's/number > expected+3/isFar(number - expected)/' chain.go", 0, "");
    project.expect("peerscope search -j 1 --seed 1 --for 60min -n 4 -o runs -- $TESTS", 1, "");
    project.expect("peerscope print 1 far.go:4 --peer 2 --last 1", 0, "peer 2 +gap=\\d+$");
}

#[test]
#[ignore = "needs Go"]
fn a_send_on_a_nil_channel_leads_to_where_the_channel_came_from() {
    let project = Project::new(folder("questions"));
    let answer = "func answer(waiters map[int]chan int) {\n\twaiter := waiters[1]\n\twaiter <- 4\n}\n";
    let test = "import \"testing\"\nfunc TestNil(t *testing.T) { answer(map[int]chan int{}) }\n";
    let source = std::fs::read_to_string(project.path("till.go")).unwrap();
    let package = source.lines().find(|line| line.starts_with("package ")).unwrap();
    project.write("nil.go", &format!("{package}\n{answer}"));
    project.write("nil_test.go", &format!("{package}\n{test}"));
    let run = "peerscope test --simulate --seed 1 --values always -o run -- $TESTS -run TestNil";
    project.expect(run, 1, "waits to send on channel `nil`\nnot creates channel");
    project.expect("peerscope why run nil.go:4", 0, "waiter = nil\nnil.go:3 ");
}

#[test]
#[ignore = "needs Go"]
fn a_lab_test_that_runs_out_of_time_gets_counts_and_not_its_clock() {
    let project = Project::new(folder("../../../samples/go-lab"));
    let test = r#"package raft
        import ("testing"; "time")
        func TestClock(t *testing.T) {
            cfg := make_config(t, 3)
            defer cfg.cleanup()
            cfg.elect(0)
            start := time.Now()
            time.Sleep(2 * time.Second)
            if time.Since(start) > time.Second {
                t.Fatal("test took longer than 1 second")
            }
        }"#;
    project.write("raft/clock_test.go", test);
    let run = "cd raft && peerscope test --simulate --seed 1 -o run -- $TESTS -run TestClock";
    project.expect(run, 1, "^ +counts for the \n AppendEntries .* accepted\n^values: \nnot time.Since");
}
