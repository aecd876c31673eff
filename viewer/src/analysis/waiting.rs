//! Lays out the wait-for graph at one event, as boxes on a grid. The result is plain data, which a panel paints.
//!
//! There is a box for each waiting task, and for each task at the end of a chain of waits. A waiter is placed to the
//! right of the task that it waits for, and further waiters for the same task go below it. A cycle is laid out as a
//! ring: left to right in one row, and back in the next.

use std::collections::{HashMap, HashSet, VecDeque};
use std::ops::Range;

use peerscope_detect::facts::{self, Blocker, Facts, Root, Stuck, WaitGraph, WaitOn};
use peerscope_trace::model::{Dense, EventId, TaskId};

use crate::data::words;
use crate::data::words::names;

/// The maximum number of boxes. Further tasks are only counted.
const MAX_BOXES: usize = 300;

/// The state of a task in the wait-for graph.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outlook {
    /// It waits, and as far as the trace shows the wait can still end.
    Waits,
    /// It waits, and can never continue.
    Hopeless,
    /// It sleeps.
    Sleeps,
    /// It is not waiting.
    Runs,
    /// It has ended without releasing what other tasks wait for.
    Ended,
}

/// The box of one task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// The task's name, such as `ticker (3) of peer 0`.
    pub name: String,
    /// What the task is doing, such as `waits for Mutex<State>`.
    pub deed: String,
    /// The task's state.
    pub outlook: Outlook,
    /// The event at which that activity began.
    pub event: EventId,
    /// Its column, counted from the left.
    pub column: usize,
    /// Its row, counted from the top.
    pub row: usize,
    /// The index of the box of the task that it waits for.
    pub waits_for: Option<usize>,
}

/// The layout of a wait-for graph.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Waiting {
    /// The boxes, row by row.
    pub nodes: Vec<Node>,
    /// For each cycle, the range of its boxes in `nodes`.
    pub circles: Vec<Range<usize>>,
    /// The number of waiting tasks, not counting those that only sleep.
    pub tasks: usize,
    /// How many of those have no box.
    pub left_out: usize,
}

impl Waiting {
    /// Whether the tasks of `cycle`, one of [`Waiting::circles`], can never continue.
    pub fn is_deadlock(&self, cycle: &Range<usize>) -> bool {
        self.nodes[cycle.clone()].iter().any(|node| node.outlook == Outlook::Hopeless)
    }

    /// Lays out the wait-for graph as it is just after `event`.
    pub fn at(facts: &Facts<'_>, event: EventId) -> Waiting {
        let is_end = event.index() + 1 >= facts.trace().len();
        let earlier = (!is_end).then(|| WaitGraph::at(facts, event));
        Drawing::new(facts, earlier.as_ref().unwrap_or_else(|| facts.wait_graph()), event).whole()
    }
}

struct Drawing<'f, 't> {
    facts: &'f Facts<'t>,
    graph: &'f WaitGraph,
    /// The waits of the graph, without those that have ended with their process. A deadlock stays.
    waits: Vec<&'f Stuck>,
    /// For each task, the waits that it blocks.
    waiters: HashMap<TaskId, Vec<&'f Stuck>>,
    drawn: HashSet<TaskId>,
    waiting: Waiting,
}

impl<'f, 't> Drawing<'f, 't> {
    fn new(facts: &'f Facts<'t>, graph: &'f WaitGraph, event: EventId) -> Self {
        let trace = facts.trace();
        let is_over = |stuck: &Stuck| {
            let ending = trace.endings().of(trace.tasks().scope(stuck.wait.task));
            let has_ended = ending.is_some_and(|ending| ending.is_past(event, trace.event(event).ts()));
            has_ended && !matches!(stuck.root, Root::Cycle(_))
        };
        let waits: Vec<&Stuck> = graph.stuck().iter().filter(|stuck| !is_over(stuck)).collect();
        let mut waiters: HashMap<TaskId, Vec<&Stuck>> = HashMap::default();
        for &stuck in &waits {
            if let Some(task) = next(stuck).and_then(|blocker| blocker.task()) {
                waiters.entry(task).or_default().push(stuck);
            }
        }
        let waiting = Waiting { tasks: waits.iter().filter(|stuck| !sleeps(stuck)).count(), ..Waiting::default() };
        Drawing { facts, graph, waits, waiters, drawn: HashSet::default(), waiting }
    }

    /// Lays out the cycles first, and then the other chains, starting with the one whose first task has waited longest.
    fn whole(mut self) -> Waiting {
        for cycle in self.graph.cycles() {
            let steps: Vec<_> = cycle.steps.iter().rev().filter_map(|step| self.graph.of(step.wait.task)).collect();
            self.put_cycle(&steps);
        }
        let mut roots: Vec<&Stuck> = self.waits.iter().copied().filter(|stuck| self.is_root(stuck)).collect();
        roots.sort_by_key(|stuck| stuck.wait.begin);
        for stuck in roots {
            match next(stuck) {
                // The blocker is not waiting itself, so it gets the first box, followed by its waiters.
                Some(blocker) => self.blocker(stuck, blocker),
                None if sleeps(stuck) && !self.waiters.contains_key(&stuck.wait.task) => {}
                None => self.tree(stuck, None),
            }
        }
        let drawn = self.waiting.nodes.iter().filter(|node| matches!(node.outlook, Outlook::Waits | Outlook::Hopeless));
        self.waiting.left_out = self.waiting.tasks.saturating_sub(drawn.count());
        self.waiting
    }

    /// Whether `stuck` is the last wait of its chain, meaning that its blocker is not waiting.
    fn is_root(&self, stuck: &Stuck) -> bool {
        next(stuck).and_then(|blocker| blocker.task()).is_none_or(|task| self.graph.of(task).is_none())
    }

    fn put_cycle(&mut self, steps: &[&'f Stuck]) {
        let (first, row) = (self.waiting.nodes.len(), self.next_row());
        // Do not draw a task twice.
        if steps.iter().any(|step| self.drawn.contains(&step.wait.task)) {
            return;
        }
        let half = steps.len().div_ceil(2);
        for (number, step) in steps.iter().enumerate() {
            let waits_for = Some(if number == 0 { first + steps.len() - 1 } else { first + number - 1 });
            let place = if number < half { (number, row) } else { (2 * half - 1 - number, row + 1) };
            self.put(step, place, waits_for);
        }
        self.waiting.circles.push(first..first + steps.len());
        for (number, step) in steps.iter().enumerate() {
            self.followers(step.wait.task, first + number);
        }
    }

    /// Lays out a waiting task that has no known blocker, followed by its waiters.
    fn tree(&mut self, stuck: &'f Stuck, waits_for: Option<usize>) {
        if self.is_full() || self.drawn.contains(&stuck.wait.task) {
            return;
        }
        let (place, row) = (self.waiting.nodes.len(), self.next_row());
        self.put(stuck, (0, row), waits_for);
        self.followers(stuck.wait.task, place);
    }

    /// Lays out a blocker that is not waiting itself, followed by its waiters.
    fn blocker(&mut self, stuck: &'f Stuck, blocker: Blocker) {
        let trace = self.facts.trace();
        let Some(task) = blocker.task() else { return self.tree(stuck, None) };
        if self.is_full() || !self.drawn.insert(task) {
            return;
        }
        let event = match blocker {
            Blocker::Holder { acquire, .. } => acquire,
            Blocker::Handler { recv, .. } => recv,
            Blocker::Poller { wait, .. } => wait,
            Blocker::Child(child) => {
                trace.lifetime(child).begin.or(trace.lifetime(child).spawn).unwrap_or(stuck.wait.begin)
            }
        };
        let (activity, outlook) = match stuck.root {
            Root::HolderEnded { .. } => ("ended without releasing it", Outlook::Ended),
            Root::Sleeping(_) => ("is waiting for a timer", Outlook::Sleeps),
            _ => ("is running, or blocked in untracked code", Outlook::Runs),
        };
        let (place, row) = (self.waiting.nodes.len(), self.next_row());
        let name = names::author(trace, event);
        self.waiting.nodes.push(Node { name, deed: activity.into(), outlook, event, column: 0, row, waits_for: None });
        self.followers(task, place);
    }

    /// Lays out the direct and indirect waiters of `task`, whose box has the index `place`. The first waiter goes to
    /// its right, and the others below.
    fn followers(&mut self, task: TaskId, place: usize) {
        let mut open = VecDeque::from([(task, place)]);
        while let Some((task, place)) = open.pop_front() {
            let mut waiters = self.waiters.get(&task).cloned().unwrap_or_default();
            waiters.retain(|stuck| !self.drawn.contains(&stuck.wait.task));
            waiters.sort_by_key(|stuck| stuck.wait.begin);
            let Node { column, row, .. } = self.waiting.nodes[place];
            let mut nested = Vec::new();
            for stuck in waiters {
                if self.is_full() {
                    return;
                }
                let is_free = self.waiting.nodes.iter().all(|node| node.row != row || node.column <= column);
                let row = if is_free { row } else { self.next_row() };
                nested.push((stuck.wait.task, self.waiting.nodes.len()));
                self.put(stuck, (column + 1, row), Some(place));
            }
            // Depth first, so that rows stay together.
            nested.into_iter().rev().for_each(|one| open.push_front(one));
        }
    }

    fn put(&mut self, stuck: &Stuck, (column, row): (usize, usize), waits_for: Option<usize>) {
        let name = names::author(self.facts.trace(), stuck.wait.begin);
        let is_hung = self.facts.outlook(self.graph, stuck.wait.task) == facts::Outlook::Hung;
        let outlook = match stuck.wait.on {
            WaitOn::Sleep { .. } => Outlook::Sleeps,
            _ if is_hung => Outlook::Hopeless,
            _ => Outlook::Waits,
        };
        let deed = words::waits_for_any(self.facts, &stuck.wait);
        self.drawn.insert(stuck.wait.task);
        self.waiting.nodes.push(Node { name, deed, outlook, event: stuck.wait.begin, column, row, waits_for });
    }

    fn next_row(&self) -> usize {
        self.waiting.nodes.iter().map(|node| node.row + 1).max().unwrap_or(0)
    }

    fn is_full(&self) -> bool {
        self.waiting.nodes.len() >= MAX_BOXES
    }
}

/// The next blocker in the chain of `stuck`.
fn next(stuck: &Stuck) -> Option<Blocker> {
    stuck.via.or(stuck.blockers.first().copied())
}

fn sleeps(stuck: &Stuck) -> bool {
    matches!(stuck.wait.on, WaitOn::Sleep { .. })
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    /// The layout at an event, or at the end, as lines of the form `row column name: activity -> blocker`.
    fn drawn(jsonl: &str, at: Option<u32>) -> (Vec<String>, Waiting) {
        let trace = trace_from_jsonl(jsonl);
        let facts = Facts::new(&trace, &[]);
        let waiting = Waiting::at(&facts, at.map_or_else(|| EventId(trace.len() as u32 - 1), EventId));
        let line = |node: &Node| {
            let blocker_name = node
                .waits_for
                .map_or_else(String::new, |blocker_name| format!(" -> {}", waiting.nodes[blocker_name].name));
            format!("{} {} {}: {}{blocker_name}", node.row, node.column, node.name, node.deed)
        };
        (waiting.nodes.iter().map(line).collect(), waiting)
    }

    const CYCLE: &str = r#"
        {"ts":1,"task":1,"kind":"lock.acquire","lock":"a","seq":1}
        {"ts":2,"task":2,"kind":"lock.acquire","lock":"b","seq":1}
        {"ts":3,"task":1,"kind":"lock.wait","lock":"b"}
        {"ts":4,"task":2,"kind":"lock.wait","lock":"a"}
        {"ts":5,"task":3,"kind":"lock.wait","lock":"a"}
        {"ts":6,"task":4,"kind":"sleep","for":1000}
    "#;

    #[test]
    fn cycle_is_a_ring_with_its_waiters_to_the_right() {
        let (lines, waiting) = drawn(CYCLE, None);
        assert_eq!(
            lines,
            [
                "0 0 task 2: waits for a -> task 1",
                "1 0 task 1: waits for b -> task 2",
                "1 1 task 3: waits for a -> task 1",
            ]
        );
        assert_eq!((waiting.circles.first(), waiting.tasks, waiting.left_out), (Some(&(0..2)), 3, 0));
        assert!(waiting.nodes.iter().all(|node| node.outlook == Outlook::Hopeless));
    }

    #[test]
    fn a_cycle_that_another_task_may_break_is_not_a_deadlock() {
        let events = r#"
            {"ts":1,"task":1,"kind":"lock.acquire","lock":"a"}
            {"ts":2,"task":3,"kind":"lock.release","lock":"a"}
            {"ts":3,"task":1,"kind":"lock.acquire","lock":"a"}
            {"ts":4,"task":2,"kind":"lock.acquire","lock":"b"}
            {"ts":5,"task":1,"kind":"lock.wait","lock":"b"}
            {"ts":6,"task":2,"kind":"lock.wait","lock":"a"}
        "#;
        let waiting = drawn(events, None).1;
        assert!(!waiting.is_deadlock(&waiting.circles[0]));
        assert!(waiting.nodes.iter().all(|node| node.outlook == Outlook::Waits));
    }

    #[test]
    fn blocker_is_running_before_the_cycle_closes() {
        let (lines, waiting) = drawn(CYCLE, Some(2));
        assert_eq!(
            lines,
            ["0 0 task 2: is running, or blocked in untracked code", "0 1 task 1: waits for b -> task 2"]
        );
        let outlooks: Vec<_> = waiting.nodes.iter().map(|node| node.outlook).collect();
        assert_eq!(outlooks, [Outlook::Runs, Outlook::Waits]);
        assert_eq!(drawn(CYCLE, Some(0)).0, Vec::<String>::new());
    }

    #[test]
    fn tasks_beyond_the_limit_are_only_counted() {
        let wait = |task: u32| format!("{{\"ts\":9,\"task\":{task},\"kind\":\"lock.wait\",\"lock\":\"a\"}}\n");
        let mut jsonl = r#"{"ts":1,"task":1,"kind":"lock.acquire","lock":"a","seq":1}"#.to_owned() + "\n";
        jsonl.extend((2..5_002).map(wait));
        let waiting = drawn(&jsonl, None).1;
        assert_eq!((waiting.nodes.len(), waiting.tasks, waiting.left_out), (MAX_BOXES, 5_000, 5_001 - MAX_BOXES));
    }
}
