//! What a stand-in prints and returns: the results of the tests, in the format of the command that it replaces.

use std::collections::BTreeMap;
use std::ffi::OsString;

use serde_json::json;

use crate::go;
use crate::rust::cargo;
use crate::target::TestId;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    Pass,
    Fail,
    Skip,
}

#[derive(Clone)]
pub enum Reply {
    /// Execute the real command.
    Run,
    Exit {
        status: u8,
        stdout: String,
        stderr: String,
    },
}

struct Package<'a> {
    name: &'a str,
    tests: Vec<(&'a str, Mark)>,
    mark: Mark,
}

impl Reply {
    /// A failure, for a command whose tests have not all run.
    pub fn not_run(command: &[OsString]) -> Reply {
        Reply::of_tests(command, &[], &["peerscope has not run all of these tests".into()])
    }

    /// `errors` are the reasons why other tests could not run.
    pub fn of_tests(command: &[OsString], tests: &[(&TestId, Mark)], errors: &[String]) -> Reply {
        let mut by_name = BTreeMap::new();
        for (id, mark) in tests {
            let name = id.package.as_str();
            let package = by_name.entry(name).or_insert(Package { name, tests: Vec::new(), mark: Mark::Pass });
            package.tests.extend(id.name.as_deref().map(|name| (name, *mark)));
            if *mark == Mark::Fail {
                package.mark = Mark::Fail;
            }
        }
        let mut packages = Vec::from_iter(by_name.into_values());
        if packages.is_empty() || !errors.is_empty() {
            let mark = if errors.is_empty() { Mark::Pass } else { Mark::Fail };
            packages.push(Package { name: ".", tests: Vec::new(), mark });
        }
        let mut stdout = String::new();
        let mut stderr = String::from_iter(errors.iter().flat_map(|error| ["error: ", error, "\n"]));
        let failure = if go::is_test(command) {
            stdout.extend(packages.iter().map(|package| package.as_go(&command[1..])));
            1
        } else if cargo::command::is_nextest(command) {
            stderr += &as_nextest(&packages);
            100
        } else {
            stdout.extend(packages.iter().map(Package::as_libtest));
            101
        };
        let has_failed = packages.iter().any(|package| package.mark == Mark::Fail);
        Reply::Exit { status: if has_failed { failure } else { 0 }, stdout, stderr }
    }

    pub fn is_failure(&self) -> bool {
        matches!(self, Reply::Exit { status: 1.., .. })
    }
}

impl Mark {
    const ALL: [Mark; 3] = [Mark::Pass, Mark::Fail, Mark::Skip];

    fn word(self) -> &'static str {
        match self {
            Mark::Pass => "PASS",
            Mark::Fail => "FAIL",
            Mark::Skip => "SKIP",
        }
    }

    fn libtest_word(self) -> &'static str {
        match self {
            Mark::Pass => "ok",
            Mark::Fail => "FAILED",
            Mark::Skip => "ignored",
        }
    }
}

impl Package<'_> {
    fn count(&self, wanted: Mark) -> usize {
        self.tests.iter().filter(|(_, mark)| *mark == wanted).count()
    }

    fn as_go(&self, arguments: &[OsString]) -> String {
        let flags = BTreeMap::from_iter(go::flags::parse(arguments));
        let has = |flag| flags.get(flag).is_some_and(|value| *value != "false");
        let is_verbose = has("v") || has("json");
        let mut lines = Vec::new();
        let mut add = |test: Option<&str>, action: &str, output: Option<String>| {
            if has("json") {
                let mut event = json!({ "Action": action.to_lowercase(), "Package": self.name });
                if let Some(test) = test {
                    event["Test"] = test.into();
                }
                if let Some(output) = output {
                    event["Output"] = (output + "\n").into();
                }
                lines.push(event.to_string());
            } else {
                lines.extend(output);
            }
        };
        add(None, "start", None);
        for &(name, mark) in self.tests.iter().filter(|(_, mark)| is_verbose || *mark == Mark::Fail) {
            add(Some(name), "run", None);
            if is_verbose {
                add(Some(name), "output", Some(format!("=== RUN   {name}")));
            }
            add(Some(name), "output", Some(format!("--- {}: {name} (0.00s)", mark.word())));
            add(Some(name), mark.word(), None);
        }
        // With a list of packages, Go hides the output of those that pass.
        let has_list = go::flags::patterns(arguments).is_some_and(|all| arguments.contains(&(&all[0]).into()));
        if is_verbose || !has_list || self.mark == Mark::Fail {
            add(None, "output", Some(self.mark.word().into()));
        }
        let result = if self.mark == Mark::Fail { "FAIL" } else { "ok  " };
        add(None, "output", Some(format!("{result}\t{}\t0.000s", self.name)));
        add(None, self.mark.word(), None);
        lines.join("\n") + "\n"
    }

    fn as_libtest(&self) -> String {
        let count = self.tests.len();
        let mut text = format!("\nrunning {count} test{}\n", if count == 1 { "" } else { "s" });
        text.extend(self.tests.iter().map(|(name, mark)| format!("test {name} ... {}\n", mark.libtest_word())));
        let [passed, failed, ignored] = Mark::ALL.map(|mark| self.count(mark));
        format!(
            "{text}\ntest result: {}. {passed} passed; {failed} failed; {ignored} ignored; 0 measured; 0 filtered out; \
             finished in 0.00s\n\n",
            self.mark.libtest_word()
        )
    }
}

fn as_nextest(packages: &[Package<'_>]) -> String {
    let mut text = String::new();
    for Package { name, tests, .. } in packages {
        text.extend(tests.iter().map(|(test, mark)| format!("{:>12} [   0.000s] {name} {test}\n", mark.word())));
    }
    let [passed, failed, skipped] = Mark::ALL.map(|mark| packages.iter().map(|it| it.count(mark)).sum::<usize>());
    let failures = if failed > 0 { format!("{failed} failed, ") } else { String::new() };
    format!(
        "{text}     Summary [   0.000s] {} tests run: {passed} passed, {failures}{skipped} skipped\n",
        passed + failed
    )
}
