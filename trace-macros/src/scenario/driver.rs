//! Executes the steps of a scenario. Each step that has an effect becomes a phase of the test.

use std::thread;
use std::time::{Duration, Instant};

use super::cluster::{Cluster, Fault};
use super::delays::{LONGEST_LATENESS, Lateness};
use super::record;
use super::service::{Failure, Machine, Shared};
use super::steps::{Plan, Step};
use super::watchdog::Watchdog;

const POLL_TIME: Duration = Duration::from_millis(50);
const ELECTION_TIME: Duration = Duration::from_secs(5);
const COMMIT_TIME: Duration = Duration::from_secs(2);
pub(super) const RECOVERY_TIME: Duration = Duration::from_secs(30);
/// A cluster that sends this many requests without progress is in a loop. Simulating all of that would be slow.
const FUTILE_REQUESTS: u64 = 2000;
/// How long such a cluster has to recover. The course allows as much for one agreement.
const FUTILE_TIME: Duration = Duration::from_secs(10);

/// What a scenario asks of the cluster between its faults.
pub(super) trait Workload<C: ?Sized> {
    /// Returns whether the step had an effect. It passes faults to [`Driver::execute`].
    fn execute(&mut self, driver: &mut Driver<'_, C>, step: &Step) -> bool;

    /// Expects progress after the last fault.
    fn finish(&mut self, driver: &mut Driver<'_, C>) -> Result<(), Failure>;
}

/// The workload of a bare Raft.
struct Commands {
    /// The search gives no commands to a solution that can only elect leaders.
    are_optional: bool,
}

impl<C: Cluster + ?Sized> Workload<C> for Commands {
    fn execute(&mut self, driver: &mut Driver<'_, C>, step: &Step) -> bool {
        !driver.is_looping && driver.execute(step)
    }

    fn finish(&mut self, driver: &mut Driver<'_, C>) -> Result<(), Failure> {
        let has_commands = !self.are_optional || driver.shared.lock().submitted > 0;
        driver.await_agreement(has_commands)
    }
}

/// Executes `plan` on a Raft, and panics if a check fails.
#[track_caller]
pub(super) fn run(cluster: &mut dyn Cluster, plan: &Plan) {
    run_workload(cluster, plan, &mut Commands { are_optional: plan.is_from_search });
}

#[track_caller]
pub(super) fn run_workload<C: Cluster + ?Sized>(cluster: &mut C, plan: &Plan, workload: &mut dyn Workload<C>) {
    let (size, shared) = (plan.size(), Shared::default());
    shared.lock().lateness = Lateness::new(plan.seed);
    shared.lock().driver = Some(thread::current());
    let mut driver = Driver {
        cluster,
        // In a plain run, other tests share the process.
        watchdog: if plan.is_from_search { Watchdog::start(shared.clone()) } else { Watchdog::default() },
        shared,
        machines: vec![None; size],
        minority: Vec::new(),
        faults: Vec::new(),
        latest: (0, 0),
        next_command: None,
        doomed: Vec::new(),
        progress: Progress { applied: 0, requests: 0, at: Instant::now() },
        is_looping: false,
    };
    if size == 5 {
        plan.steps[0].record("the cluster has five peers");
    }
    (0..size).for_each(|peer| driver.start(peer));
    driver.wait_until(ELECTION_TIME, Driver::has_leader);
    let mut remaining = plan.steps.iter();
    // A step without an effect must not call a peer or take a lock, because the replay lacks that step.
    while !driver.has_failed() {
        let Some(step) = remaining.find(|step| workload.execute(&mut driver, step)) else { break };
        driver.wait(step.wait);
        driver.has_leader();
        driver.note_progress();
    }
    let mut recovery = Ok(());
    if !driver.has_failed() && plan.has_recovery() {
        driver.end_faults();
        recovery = workload.finish(&mut driver);
    }
    let failure = driver.shared.lock().failure.clone().or(recovery.err());
    if let Some(failure) = failure {
        // The report would otherwise list the wait of its thread.
        drop(driver.watchdog);
        failure.raise();
    }
    (0..size).for_each(|peer| driver.crash(peer));
}

/// The moment at which the slowest peer was last seen to advance.
struct Progress {
    applied: u64,
    requests: u64,
    at: Instant,
}

pub(super) struct Driver<'a, C: ?Sized> {
    pub(super) cluster: &'a mut C,
    pub(super) shared: Shared,
    watchdog: Watchdog,
    /// The index of each running peer's state machine.
    machines: Vec<Option<usize>>,
    minority: Vec<usize>,
    faults: Vec<Fault>,
    /// The term and the number of the latest leader that it has seen.
    latest: (u64, usize),
    /// When the next of the steady commands is due, and their period.
    next_command: Option<(Instant, Duration)>,
    /// The peers that will crash before a reply.
    doomed: Vec<usize>,
    progress: Progress,
    /// Whether the peers have sent [`FUTILE_REQUESTS`] since then.
    is_looping: bool,
}

impl<C: Cluster + ?Sized> Driver<'_, C> {
    pub(super) fn has_failed(&self) -> bool {
        self.shared.lock().failure.is_some()
    }

    /// Sleeps, and submits the steady commands that are due meanwhile.
    fn wait(&mut self, mut time: Duration) {
        while let Some((due, period)) = self.next_command {
            let pause = due.saturating_duration_since(Instant::now());
            let Some(rest) = time.checked_sub(pause) else { break };
            self.sleep(pause);
            self.leaders().into_iter().for_each(|(_, peer)| _ = self.submit(peer));
            (time, self.next_command) = (rest, Some((Instant::now() + period, period)));
        }
        self.sleep(time);
    }

    /// Sleeps, and crashes each peer that has lost its last reply meanwhile.
    fn sleep(&mut self, mut time: Duration) {
        while !self.doomed.is_empty() && !time.is_zero() {
            let begin = Instant::now();
            thread::park_timeout(time);
            self.crash_doomed();
            time = time.saturating_sub(begin.elapsed());
        }
        thread::sleep(time);
    }

    fn crash_doomed(&mut self) {
        for peer in self.doomed.clone() {
            if self.with_machine(peer, |machine| machine.is_crashing) == Some(true) {
                self.crash(peer);
            }
        }
    }

    fn wait_until(&mut self, limit: Duration, is_done: impl Fn(&mut Self) -> bool) -> bool {
        let begin = Instant::now();
        while !self.has_failed() && !is_done(self) {
            if begin.elapsed() >= limit {
                return false;
            }
            self.wait(POLL_TIME);
        }
        true
    }

    /// Returns the term and the number of each peer that believes that it leads.
    fn leaders(&self) -> Vec<(u64, usize)> {
        let running = (0..self.machines.len()).filter(|peer| self.machines[*peer].is_some());
        let term = |peer| self.watchdog.call(peer, "reporting its state", || self.cluster.leader_term(peer));
        running.filter_map(|peer| Some((term(peer)?, peer))).collect()
    }

    /// Also records a new one.
    fn has_leader(&mut self) -> bool {
        let leader = self.leaders().into_iter().max();
        if let Some((term, peer)) = leader.filter(|leader| *leader > self.latest) {
            self.latest = (term, peer);
            self.shared.lock().leader = self.latest;
            record::election(&format!("peer {peer} leads term {term}"));
        }
        leader.is_some()
    }

    fn with_machine<T>(&self, peer: usize, change: impl FnOnce(&mut Machine) -> T) -> Option<T> {
        Some(change(&mut self.shared.lock().machines[self.machines[peer]?]))
    }

    fn start(&mut self, peer: usize) {
        let service = self.shared.new_service(peer);
        self.machines[peer] = Some(service.machine);
        self.watchdog.call(peer, "starting", || self.cluster.start(peer, service));
        self.cluster.partition(&self.minority);
        for fault in self.faults.iter().filter(|fault| matches!(fault, Fault::OneWay(_))) {
            self.cluster.set_fault(*fault, true);
        }
    }

    fn crash(&mut self, peer: usize) {
        self.doomed.retain(|other| *other != peer);
        if let Some(machine) = self.machines[peer].take() {
            self.watchdog.call(peer, "stopping", || self.cluster.crash(peer));
            self.shared.lock().machines[machine].is_down = true;
        }
    }

    fn partition(&mut self, minority: &[usize]) {
        self.faults.retain(|fault| !matches!(fault, Fault::OneWay(_)));
        self.minority = minority.to_vec();
        self.cluster.partition(minority);
    }

    fn submit(&mut self, peer: usize) -> Option<u64> {
        self.shared.lock().submitted += 1;
        let command = self.shared.lock().submitted;
        let index = self.watchdog.call(peer, "accepting a command", || self.cluster.submit(peer, command))?;
        if index > 0 {
            self.shared.lock().promise(command, index);
        }
        Some(index)
    }

    /// Returns whether the step had an effect. Peers are counted from the latest leader, so that a step keeps its
    /// meaning if other steps are removed.
    pub(super) fn execute(&mut self, step: &Step) -> bool {
        let size = self.machines.len();
        let peer = (self.latest.1 + step.who % size) % size;
        let amount = step.amount;
        match step.action {
            "commands" => self.submit_to_leaders(step),
            "steady-commands" if amount > 0 => {
                step.record(&format!("from now on, each leader gets a command every {amount} ms"));
                self.next_command = Some((Instant::now(), Duration::from_millis(amount)));
            }
            "await-leader" => {
                step.record("the majority elects a leader");
                self.wait_until(ELECTION_TIME / 2, |it| it.has_leader() && !it.minority.contains(&it.latest.1));
            }
            "isolate" => {
                step.record(&format!("peer {peer} is cut off"));
                self.partition(&[peer]);
            }
            "split" if size == 5 => {
                let other = (peer + 1 + amount as usize % 4) % size;
                step.record(&format!("peers {peer} and {other} are cut off together"));
                self.partition(&[peer, other]);
            }
            "heal" if !self.minority.is_empty() || self.faults.iter().any(|it| matches!(it, Fault::OneWay(_))) => {
                step.record("the partition heals");
                self.partition(&[]);
            }
            "one-way" => {
                return self.begin(step, Fault::OneWay(peer), &format!("no request reaches peer {peer} any more"));
            }
            "lose" => return self.begin(step, Fault::Loss, "from now on, some requests and replies are lost"),
            "late-requests" if self.begin(step, Fault::LateRequests(amount), "from now on, some requests are late") => {
            }
            "late-replies" if self.begin(step, Fault::LateReplies(amount), "from now on, some replies are late") => {}
            _ if self.delay_messages(step, peer) => {}
            "snapshots" => {
                let when = if amount == 1 { "every index".into() } else { format!("one index in {amount}") };
                step.record(&format!("from now on, each service takes a snapshot at {when}"));
                self.shared.lock().snapshot_period = Some(amount);
            }
            "restart" => self.restart(step, peer),
            _ if self.machines[peer].is_none() => return false,
            "crash" => {
                step.record(&format!("peer {peer} crashes"));
                self.crash(peer);
            }
            "crash-on-persist" | "crash-on-write" if self.enable(Fault::CrashBeforeReply) => {
                step.record(&format!("peer {peer} will crash between a persist and the reply"));
                self.with_machine(peer, |machine| machine.changes_until_crash = amount.max(1));
                self.doomed.push(peer);
            }
            "snapshot" => {
                step.record(&format!("the service of peer {peer} will take a snapshot at its next entry"));
                self.with_machine(peer, |machine| machine.wants_snapshot = true);
            }
            "slow-service" => {
                step.record(&format!("the service of peer {peer} now takes {amount} ms for each entry"));
                self.with_machine(peer, |machine| machine.slowness = Duration::from_millis(amount));
            }
            _ => return false,
        }
        true
    }

    fn submit_to_leaders(&mut self, step: &Step) {
        let leaders = self.leaders();
        let names = Vec::from_iter(leaders.iter().map(|(_, peer)| format!("to peer {peer}"))).join(" and ");
        step.record_commands(&names);
        for (_, peer) in leaders {
            (0..step.amount).for_each(|_| _ = self.submit(peer));
        }
    }

    /// Restarts a peer that is down, or else `chosen`.
    fn restart(&mut self, step: &Step, chosen: usize) {
        let down = [chosen].into_iter().chain(0..self.machines.len()).find(|peer| self.machines[*peer].is_none());
        let peer = down.unwrap_or(chosen);
        step.record(&format!("peer {peer} {}restarts", if down.is_some() { "" } else { "crashes and " }));
        self.crash(peer);
        self.start(peer);
    }

    /// Returns whether the cluster supports `fault`.
    fn enable(&mut self, fault: Fault) -> bool {
        let is_supported = self.cluster.set_fault(fault, true);
        self.faults.extend(is_supported.then_some(fault));
        is_supported
    }

    fn begin(&mut self, step: &Step, fault: Fault, effect: &str) -> bool {
        self.enable(fault).then(|| step.record(effect)).is_some()
    }

    fn delay_messages(&mut self, step: &Step, peer: usize) -> bool {
        let Some(effect) = Lateness::default().add(step, peer) else { return false };
        let is_supported = self.begin(step, Fault::Delays, &format!("from now on, {effect}"));
        if is_supported {
            self.shared.lock().lateness.add(step, peer);
        }
        is_supported
    }

    /// Returns the last applied index and the number of the peer that is furthest behind.
    fn slowest(&self) -> (u64, usize) {
        let progress = |peer| self.with_machine(peer, |machine| (machine.applied, peer));
        (0..self.machines.len()).filter_map(progress).min().unwrap_or_default()
    }

    fn reset_progress(&mut self) {
        self.progress =
            Progress { applied: self.slowest().0, requests: self.cluster.sent_requests(), at: Instant::now() };
    }

    fn note_progress(&mut self) {
        if self.slowest().0 != self.progress.applied {
            self.reset_progress();
        }
        self.is_looping = self.cluster.sent_requests().saturating_sub(self.progress.requests) > FUTILE_REQUESTS;
    }

    /// Also waits for the messages that are still late.
    fn end_faults(&mut self) {
        record::recovery("all faults end");
        record::end_delays();
        self.next_command = None;
        self.shared.lock().machines.iter_mut().for_each(|machine| machine.changes_until_crash = 0);
        self.crash_doomed();
        self.doomed.clear();
        let mut lateness = std::mem::take(&mut self.shared.lock().lateness).longest();
        self.partition(&[]);
        for fault in self.faults.drain(..) {
            self.cluster.set_fault(fault, false);
            if matches!(fault, Fault::LateRequests(_) | Fault::LateReplies(_)) {
                lateness = LONGEST_LATENESS;
            }
        }
        for peer in 0..self.machines.len() {
            if self.with_machine(peer, |machine| machine.slowness = Duration::ZERO).is_none() {
                self.start(peer);
            }
        }
        thread::sleep(lateness);
    }

    fn await_agreement(&mut self, has_commands: bool) -> Result<(), Failure> {
        self.reset_progress();
        let (begin, mut limit) = (Instant::now(), RECOVERY_TIME);
        while begin.elapsed() < limit {
            if !self.wait_until(RECOVERY_TIME, Self::has_leader) {
                let why = format!("expected one leader, got none, {RECOVERY_TIME:?} after the last fault");
                return Err(Failure::new("no-leader", why));
            }
            let index = if has_commands { self.submit(self.latest.1) } else { Some(0) };
            if self.wait_until(COMMIT_TIME, |driver| index.is_some_and(|index| driver.slowest().0 >= index)) {
                return Ok(());
            }
            // A peer that gets only snapshots would otherwise seem to catch up.
            self.shared.lock().snapshot_period = None;
            self.note_progress();
            if self.is_looping && self.progress.at.elapsed() >= FUTILE_TIME {
                limit = FUTILE_TIME;
            }
        }
        let (applied, peer) = self.slowest();
        let progress = match self.shared.lock().log.len() as u64 {
            all if all == applied => "no peer applies a new command".into(),
            all => format!("the service of peer {peer} has received {applied} of {all} entries"),
        };
        let why = format!("failed to reach agreement {limit:?} after the last fault: {progress}");
        Err(Failure::new("no-agreement", why))
    }
}
