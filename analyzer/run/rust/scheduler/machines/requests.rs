//! Serves the requests of `peerscope::nodes`, which looks the function up by name. They take no step.

use super::disk::Disk;
use super::disk_errors::DiskError;
use super::host::{self, Handle};
use super::operations::WATCHED;
use super::undo::Loss;
use super::{Fuse, Machine, Node, State};
use crate::baton::Baton;
use crate::kernel::{WORKING_DIRECTORY, array, give_up};
use crate::protocol::{Kind, Origin, Refusal, mix};
use crate::queue::Random;
use crate::simulation::Simulation;

/// `texts` has the address and the length of the request's name, and those of its text. Returns `u64::MAX` if the
/// process is not simulated. The crate and the command can be of different releases, so a request never changes.
#[no_mangle]
unsafe extern "C" fn peerscope_scheduler_nodes(texts: &[[usize; 2]; 2], numbers: &[u64; 3]) -> u64 {
    // SAFETY: the caller's promise.
    let [name, text] = texts.map(|[address, length]| &*unsafe { array::<u8>(address, length) });
    Baton::take().map_or(u64::MAX, |mut baton| baton.serve(name, text, *numbers))
}

impl Simulation {
    fn serve(&mut self, name: &[u8], text: &[u8], [a, b, c]: [u64; 3]) -> u64 {
        let (first, second) = (a as usize, b as usize);
        match name {
            b"machine" => return self.machine_of(self.running) as u64,
            b"state" => return self.machines.get(first).map_or(State::Up, |it| it.state) as u64,
            b"is-alone" => return (!self.owners.has_several_tests()).into(),
            b"seed" => return self.seed,
            b"add" => self.add_node(text, a == 1),
            b"boot" => return self.boot(first, b),
            b"spawn-on" => self.me().machine_of_child = Some(first),
            b"kill" | b"crash" if self.machines.is_killed(first) => {}
            b"kill" => self.kill(first),
            b"crash" => self.crash(first),
            b"fuse" => {
                self.machines.nodes[first].fuse =
                    (b > 0).then_some(Fuse { operations: b, awaits_new_file: c == 1, previous: None })
            }
            b"pause" => self.pause_machine(first, b),
            b"resume" => self.resume_machine(first),
            b"is-paused" => return self.machines.get(first).is_some_and(|it| it.held.is_some()).into(),
            b"disk-error" => self.machines.nodes[first].disk_error = (b == 1).then(|| DiskError::from_amount(c)),
            b"has-disk-error" => return self.machines.get(first).is_some_and(|it| it.has_disk_error).into(),
            b"refuse-exit" => self.refuse(Refusal::ExitAfterDiskError, 0),
            b"power-loss" => self.machines.loss = (a == 1).then_some(if b == 1 { Loss::Part } else { Loss::All }),
            b"keep-writes" => self.machines.kept_line = a,
            b"sync-time" => self.machines.nodes[first].sync_ns = b,
            b"cut" => self.cut_link((first, second), c == 1),
            b"timeout" => self.sockets.links.timeout = a,
            b"latency" => _ = self.sockets.links.latencies.insert(first, b),
            b"late" => self.sockets.links.late_percent = a,
            b"reset" => return self.reset_connections(first).into(),
            b"handle" => self.note_request(),
            b"server" => return self.take_server().unwrap_or(first) as u64,
            b"delays" => self.plan.delays_have_ended = a == 0,
            b"event" => {
                let origin = self.site_for_user().filter(|_| b == 1).unwrap_or_default().origin;
                self.record_event(self.running, origin, first, text);
            }
            _ => give_up("the peerscope crate is newer than the peerscope command; update the command"),
        }
        0
    }

    /// Older releases of the crate put the directories of all nodes into one parent.
    fn add_node(&mut self, directory: &[u8], owns_parent: bool) {
        if !self.machines.exist() {
            // The recorder of those releases would also name its trace after the ID of a node.
            self.machines.have_own_pids = owns_parent;
            host::allow_more_descriptors();
            crate::traps::watch_disks(&[WATCHED, super::pids::WATCHED].concat());
            self.machines.home = Some(open(b"."));
            self.machines.shared_threads = self.threads.keys().copied().filter(|id| *id != self.running).collect();
        }
        let (directory, random) = (open(directory), Random(mix(self.seed, 4 + self.machines.nodes.len() as u64)));
        self.machines.nodes.push(Node {
            disk: Disk::new(host::path_of(directory.0), owns_parent),
            directory,
            random,
            sync_ns: 0,
            fuse: None,
            disk_error: None,
        });
    }

    fn boot(&mut self, node: usize, incarnation: u64) -> u64 {
        // The node may have removed its directory.
        let Node { directory, disk, .. } = &mut self.machines.nodes[node];
        host::create_directory(&disk.directory);
        *directory = open(&disk.directory);
        self.renew_locked_files(self.machines.nodes[node].disk.root.clone());
        self.forget_datagrams(node);
        self.machines.all.push(Machine { node, state: State::Up, held: None, has_disk_error: false });
        let id = self.machines.all.len() as u64;
        self.record_for(self.running, Origin::default(), Kind::Boot, [id, node as u64, incarnation]);
        id
    }
}

fn open(path: &[u8]) -> Handle {
    Handle::at(WORKING_DIRECTORY, path).unwrap_or_else(|| give_up("it cannot open the directory of a node"))
}
