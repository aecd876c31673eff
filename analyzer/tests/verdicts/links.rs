//! Runs the probes of `../probes/links/probes.txt` against the links of Go's nodes, those of Rust's, and the kernel.

#[path = "../probes/links/rust/calls.rs"]
mod calls;

use std::fs;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::thread;
use std::time::Duration;

use self::calls::Calls;
use crate::project::{Project, folder};

const PROBES: &str = include_str!("../probes/links/probes.txt");
/// Node 0 serves the scenario's clients.
const NODE_A: usize = 1;
const NODE_B: usize = 2;
/// The longest that a schedule allows. The requests of the clients take most of a run's time.
const CLIENT_PAUSE_MS: u64 = 1000;
const LONGEST_WAIT_SECONDS: u64 = 60;
const TEST: &str = "peerscope test -o out --simulate --schedule steps.toml -- $TESTS";

#[derive(Default)]
struct Probe {
    name: &'static str,
    loses_power: bool,
    gaps: Vec<&'static str>,
    steps: Vec<Step>,
}

enum Step {
    Call(Call),
    /// An action of a schedule for node `b`, and its amount.
    Fault(&'static str, u64),
    Wait(u64),
}

struct Call {
    line: usize,
    node: usize,
    is_by_helper: bool,
    text: &'static str,
    expected: &'static str,
}

impl Probe {
    fn add(&mut self, line: usize, text: &'static str) {
        let step = match text.split_once(' ').unwrap_or((text, "")) {
            ("see", _) => return,
            ("gap", text) => return self.gaps.push(text),
            ("power-loss", "") => return self.loses_power = true,
            ("connection", "") => {
                return ["b listen", "a dial", "b accept"].into_iter().for_each(|it| self.add(line, it));
            }
            ("cut", "") => Step::Fault("isolate", 0),
            ("cut", "b>a") => Step::Fault("one-way", 0),
            ("cut", "a>b") => Step::Fault("one-way", 1),
            (action @ ("heal" | "reset"), "") | (action @ ("crash" | "restart"), "b") => Step::Fault(action, 0),
            ("wait", seconds) => Step::Wait(seconds.parse().unwrap()),
            (node @ ("a" | "a*" | "b" | "b*"), rest) => {
                let (text, expected) = rest.split_once(" => ").unwrap_or((rest, "ok"));
                let is_by_helper = node.ends_with('*');
                let node = if node.starts_with('a') { NODE_A } else { NODE_B };
                Step::Call(Call { line, node, is_by_helper, text, expected })
            }
            _ => panic!("probes.txt:{line}: invalid step `{text}`"),
        };
        self.steps.push(step);
    }

    fn calls(&self) -> Vec<&Call> {
        let calls = self.steps.iter().filter_map(|step| if let Step::Call(call) = step { Some(call) } else { None });
        calls.collect()
    }

    /// Describes the calls whose results are wrong.
    fn mismatches(&self, results: &mut impl Iterator<Item = String>) -> Vec<String> {
        let mut all = Vec::new();
        for Call { line, text, expected, .. } in self.calls() {
            let result = results.next().unwrap_or("no result".into());
            if !expected.split('|').any(|it| it == result) {
                all.push(format!("probes.txt:{line}: {}: `{text}` gives {result}, not {expected}", self.name));
            }
        }
        all
    }
}

fn parse(text: &'static str) -> Vec<Probe> {
    let mut probes = Vec::new();
    for (line, text) in (1..).zip(text.lines()) {
        if let Some(name) = text.strip_prefix("probe ") {
            probes.push(Probe { name, ..Probe::default() });
        } else if !text.is_empty() && !text.starts_with('#') {
            probes.last_mut().unwrap().add(line, text);
        }
    }
    probes
}

/// Each call is an `admin` step, at which the interpreter runs the next line of its script.
fn schedule(probes: &[&Probe]) -> String {
    let mut text = String::from("version = 9\nseed = 1\nsimulated = true\n");
    let mut add = |action: &str, amount: u64, seconds: u64| {
        let wait = 1000 * seconds;
        text += &format!("[[step]]\naction = '{action}'\nwho = {NODE_B}\namount = {amount}\nwait_ms = {wait}\n");
    };
    if probes.iter().any(|probe| probe.loses_power) {
        add("power-loss", 0, 0);
    }
    add("steady-commands", CLIENT_PAUSE_MS, 0);
    for probe in probes {
        let mut is_down = false;
        let mut is_cut = false;
        for step in &probe.steps {
            match *step {
                Step::Call(_) => add("admin", 0, 1),
                Step::Wait(seconds) => {
                    for passed in (0..seconds).step_by(LONGEST_WAIT_SECONDS as usize) {
                        add("steady-commands", CLIENT_PAUSE_MS, LONGEST_WAIT_SECONDS.min(seconds - passed));
                    }
                }
                Step::Fault(action, amount) => {
                    match action {
                        "crash" | "restart" => is_down = action == "crash",
                        "isolate" | "one-way" | "heal" => is_cut = action != "heal",
                        _ => {}
                    }
                    add(action, amount, 1);
                }
            }
        }
        if is_cut {
            add("heal", 0, 1);
        }
        if is_down {
            add("restart", 0, 1);
        }
    }
    text
}

/// Runs probes in one scenario. Returns their mismatches, and the report.
fn run(project: &Project, command: &str, probes: &[&Probe]) -> (Vec<String>, String) {
    let mut script = String::new();
    for (number, probe) in probes.iter().enumerate() {
        for call in probe.calls() {
            let caller = if call.is_by_helper { "helper" } else { "node" };
            script += &format!("{number} {} {caller} {}\n", call.node, call.text);
        }
    }
    project.write("script.txt", &script);
    project.write("steps.toml", &schedule(probes));
    let line = format!("rm -rf out results.txt; {command}");
    let report = project.expect(&line, 0, "");
    let results = fs::read_to_string(project.path("results.txt")).unwrap();
    let mut results = results.lines().map(String::from);
    (probes.iter().flat_map(|probe| probe.mismatches(&mut results)).collect(), report)
}

fn check_model(project: &Project, command: &str) {
    let all = parse(PROBES);
    let mut mismatches = Vec::new();
    // A loss of power applies to a whole scenario. The probes that expect no gap must not get one.
    let groups: [fn(&&Probe) -> bool; 3] =
        [|it| !it.loses_power && it.gaps.is_empty(), |it| it.loses_power, |it| !it.gaps.is_empty()];
    for belongs in groups {
        let probes = Vec::from_iter(all.iter().filter(belongs));
        let (found, report) = run(project, command, &probes);
        mismatches.extend(found);
        for gap in all.iter().flat_map(|probe| &probe.gaps) {
            let is_expected = probes.iter().any(|probe| probe.gaps.contains(gap));
            assert_eq!(report.contains(gap), is_expected, "the gap `{gap}` in:\n{report}");
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

#[test]
#[ignore = "needs Go"]
fn go_has_the_expected_results() {
    check_model(&Project::new(folder("../probes/links/go")), &format!("{TEST} -timeout 24h"));
}

#[test]
#[ignore = "builds the peerscope crate"]
fn rust_has_the_expected_results() {
    let (project, environment) = Project::with_nodes("links");
    let command = format!("{environment} {TEST}");
    check_model(&project, &command);

    // In Rust, no link carries a Unix socket. A partition of nodes that use nothing else has no effect.
    let only_unix = parse("probe Unix\nb listen-unix\na dial-unix\ncut");
    let (_, report) = run(&project, &format!("{command}; peerscope convert out/*.pscope -"), &[&only_unix[0]]);
    assert!(report.contains(r#""asked":"partitions""#), "{report}");

    let small_buffer = parse("probe buffer\nconnection\na send-buffer 4096");
    let (_, report) = run(&project, &command, &[&small_buffer[0]]);
    assert!(report.contains("not checked: the effect of `SO_SNDBUF` and `SO_RCVBUF`"), "{report}");
}

/// An address of this machine that is free for TCP and UDP, and the sockets that keep it so.
fn reserve_address() -> (SocketAddr, TcpListener, UdpSocket) {
    loop {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        if let Ok(datagrams) = UdpSocket::bind(address) {
            return (address, listener, datagrams);
        }
    }
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn the_kernel_has_the_expected_results() {
    let mut probes = parse(PROBES);
    probes.retain(|probe| probe.calls().len() == probe.steps.len() && probe.gaps.is_empty());
    assert!(probes.len() > 10);
    let mut mismatches = Vec::new();
    for probe in probes {
        let [a, b] = [reserve_address(), reserve_address()].map(|(address, ..)| address);
        let mut calls = Calls::default();
        let mut results = probe.calls().into_iter().map(|call| {
            let addresses = if call.node == NODE_A { [a, b] } else { [b, a] };
            let limit = Duration::from_millis(if call.expected == "blocks" { 200 } else { 60_000 });
            calls.make(addresses, call.text, limit, |job| _ = thread::spawn(job))
        });
        mismatches.extend(probe.mismatches(&mut results));
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}
