//! Executes the steps of a plan. It mirrors `analyzer/run/go/rt/nodes_scenario.go`, so that the same detectors explain both.

use std::io::{self, ErrorKind, Write};
use std::path::PathBuf;
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use super::scheduler::{self, Machine, Value, request, request_with};
use super::world::{Checked, World};
use super::{Fault, System, endings};
use crate::recording::context::scope::with_current;
use crate::recording::recorder::recorder;
use crate::recording::site::Site;
use crate::scenario::record;
use crate::scenario::steps::{self, Plan, Step};

pub(super) fn run(system: System) -> Checked {
    if !scheduler::is_simulated() {
        record_gap(&NEEDS_SIMULATOR);
        return skip("it needs the simulator; run `peerscope search -- cargo test`");
    } else if request("is-alone", []) == 0 {
        record_gap(&NEEDS_OWN_PROCESS);
        return skip("it shares its process with other tests");
    }
    let plan = steps::load(&env::var_os("PEERSCOPE_PLAN").unwrap_or_default());
    let (root, directories) =
        create_disks(system.nodes).map_err(|error| format!("cannot create the nodes' directories: {error}"))?;
    let verdict = endings::watch(World::new(system, directories)).and_then(|world| {
        let verdict = world.execute_all(&plan);
        world.stop_all();
        verdict.and_then(|()| world.pass())
    });
    // The `peerscope` command removes what is left.
    let _ = fs::remove_dir_all(root);
    verdict
}

fn skip(why: &str) -> Checked {
    let text = format!("the scenario of `{}` was SKIPPED, because {why}", thread::current().name().unwrap_or("a test"));
    // The test harness would hide the output of `eprintln!`. The `peerscope` command reads this line.
    io::stderr().write_all(format!("\npeerscope::nodes: {text}\n").as_bytes()).map_err(|_| text)
}

static NEEDS_SIMULATOR: Site = gap("scenarios with nodes, which need the simulator");
static NEEDS_OWN_PROCESS: Site = gap("scenarios with nodes, which need a process of their own; select one test");

const fn gap(text: &'static str) -> Site {
    Site::gap(text, &[("asked", "scenarios with nodes")])
}

/// Tells the `peerscope` command that we have skipped the scenario, and not the user.
fn record_gap(gap: &'static Site) {
    if let Some(recorder) = recorder() {
        with_current(|scope| gap.record_in(recorder, scope, &(), ""));
    }
}

/// Returns a new temporary directory, and one in it for each node. Each of those has a parent of its own, for `..`.
fn create_disks(count: usize) -> io::Result<(PathBuf, Vec<PathBuf>)> {
    let (temporary, mut number) = (env::temp_dir().canonicalize()?, 0);
    let root = loop {
        let root = temporary.join(format!("nodes-{number:04}"));
        match fs::create_dir(&root) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
            result => break result.map(|()| root)?,
        }
    };
    let directories = Vec::from_iter((0..count).map(|node| root.join(node.to_string()).join("data")));
    directories.iter().try_for_each(fs::create_dir_all)?;
    Ok((root, directories))
}

impl World {
    fn execute_all(&'static self, plan: &Plan) -> Checked {
        let Plan { steps, is_from_search, .. } = plan;
        steps.iter().for_each(|step| self.prepare_disks(step));
        let count = self.system.nodes as u64;
        let start = if count == 1 { "1 node starts".into() } else { format!("{count} nodes start") };
        Machine::TEST.emit("test.phase", &[("name", Value::Text(&start)), ("nodes", Value::Number(count))]);
        if !is_from_search {
            let gap = [
                ("msg", "faults of nodes, which only `peerscope search` injects"),
                ("level", "warn"),
                ("topic", "coverage"),
            ];
            Machine::TEST.emit("log", &gap.map(|(name, text)| (name, Value::Text(text))));
        }
        for directory in &self.directories {
            const OWNS_PARENT: u64 = 1;
            request_with("add", directory.as_os_str().as_encoded_bytes(), [OWNS_PARENT]);
        }
        request("timeout", [self.system.timeout.as_nanos() as u64]);
        self.end_slowness();
        request("delays", [0]);
        self.start_all()?;
        self.warm_up()?;
        let began = Instant::now();
        for step in steps {
            if self.execute(step)? {
                self.sleep(self.scaled(step.wait))?;
            }
        }
        if !plan.has_recovery() {
            return Ok(());
        }
        self.end_faults()?;
        // A node that backs off exponentially may wait as long again as it has failed.
        self.check_recovery(self.patience() + Duration::from_secs(began.elapsed().as_secs_f64().round() as u64))
    }

    /// Returns whether the step had an effect.
    fn execute(&'static self, step: &Step) -> Checked<bool> {
        let (system, node) = (&self.system, (self.latest() + step.who) % self.system.nodes);
        let allows_pauses = system.allows(Fault::Delays) && system.allows(Fault::Pauses);
        Ok(self.execute_on_clients(step)?
            || self.execute_own_action(step, node)
            || allows_pauses && step.action == "pause" && self.pause(step, node)
            || system.allows(Fault::Partitions) && system.nodes > 1 && self.partition(step, node)
            || system.allows(Fault::Delays) && self.slow_down(step, node)
            || system.allows(Fault::Resets) && self.reset(step, node)
            || system.allows(Fault::Crashes) && self.execute_crash(step, node)?)
    }

    fn end_faults(&'static self) -> Checked {
        self.end_pauses();
        self.end_disk_errors();
        Machine::TEST.emit("test.phase", &[("name", Value::Text("all faults end")), ("recovery", Value::Bool(true))]);
        record::end_delays();
        self.end_slowness();
        self.heal();
        self.ids().for_each(|node| _ = request("fuse", [node as u64]));
        self.start_all()
    }
}
