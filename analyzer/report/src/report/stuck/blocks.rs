//! Arranges the blocked tasks in the report of `peerscope stuck`. It groups them by the root of their wait chain, such
//! as one deadlock cycle, and folds similar entries so that the text stays short.

use std::collections::BTreeMap;
use std::hash::Hash;

use peerscope_detect::describe::Words;
use peerscope_detect::detect::chains;
use peerscope_detect::facts::{Facts, Outlook, Root, WaitGraph};
use peerscope_detect::finding::Severity;
use peerscope_trace::model::{Dense, PeerId, TaskId};
use rustc_hash::FxHashMap;

use super::TaskNote;
use crate::report::style::Ink;

/// Tasks whose wait chains have the same root.
#[derive(Clone, Debug)]
pub(super) struct Block {
    pub(super) title: String,
    pub(super) ink: Ink,
    /// The tasks of the cycle, in its order, as indexes into the list of waiting tasks.
    pub(super) cycle_tasks: Vec<usize>,
    /// The other tasks of the block, ordered by the start of their waits.
    pub(super) blocked: Vec<usize>,
}

/// Keeps `items` in order, but only the first of four or more with the same key. Each comes with the number that it
/// stands in for.
pub(super) fn fold<T, K: Hash + Eq>(items: &[T], key: impl Fn(&T) -> K) -> Vec<(&T, usize)> {
    const MAX_ALIKE: usize = 3;
    let mut counts: FxHashMap<K, usize> = FxHashMap::default();
    items.iter().for_each(|item| *counts.entry(key(item)).or_default() += 1);
    let kept = items.iter().filter_map(|item| {
        let key = key(item);
        let others = if *counts.get(&key)? > MAX_ALIKE { counts.remove(&key)? - 1 } else { 0 };
        Some((item, others))
    });
    kept.collect()
}

impl Block {
    fn new(title: &str, root: Root, outlook: Outlook) -> Block {
        let (title, ink) = match (outlook, root) {
            (Outlook::Hung, Root::Cycle(_) | Root::HolderEnded { .. } | Root::Forsaken(_)) => {
                (title.into(), Ink::Of(Severity::Error))
            }
            (Outlook::Hung, Root::Standstill | Root::Unknown) => {
                ("hung: no task that can still run could end these waits".into(), Ink::Of(Severity::Error))
            }
            (Outlook::Hung, _) => (format!("hung: {title}"), Ink::Of(Severity::Error)),
            (Outlook::Uncertain(doubt), _) => (format!("possibly hung: {title} (unconfirmed: {doubt})"), Ink::Strong),
            (Outlook::Idle, _) => (format!("not counted as hung: {title}"), Ink::Strong),
            _ => (title.into(), Ink::Strong),
        };
        Block { title, ink, cycle_tasks: Vec::new(), blocked: Vec::new() }
    }
}

/// Hung tasks come first.
fn rank(outlook: Outlook) -> u8 {
    match outlook {
        Outlook::Hung => 0,
        Outlook::Uncertain(_) => 1,
        Outlook::Continues => 2,
        _ => 3,
    }
}

/// Groups the waiting tasks, which must be sorted, into blocks by the root of their wait chains.
pub(super) fn blocks(
    facts: &Facts<'_>,
    graph: &WaitGraph,
    waiting: &[(TaskId, TaskNote)],
    from_slots: bool,
) -> Vec<Block> {
    let words = Words(facts.trace());
    let places: FxHashMap<TaskId, usize> = waiting.iter().map(|(task, _)| *task).zip(0..).collect();
    let mut blocks: BTreeMap<(u8, (u32, usize)), Block> = BTreeMap::new();
    let mut in_cycle = vec![false; waiting.len()];
    for (number, cycle) in graph.cycles().iter().enumerate() {
        let mut peers: Vec<PeerId> =
            cycle.steps.iter().filter_map(|step| facts.trace().event(step.wait.begin).peer()).collect();
        peers.sort();
        peers.dedup();
        let of = if peers.is_empty() { String::new() } else { format!(" of {}", words.peers(&peers)) };
        let title = match cycle.steps.len() {
            1 => format!("cycle: 1 task{of} waits for itself"),
            tasks => format!("cycle: {tasks} tasks{of} wait for each other"),
        };
        let cycle_tasks: Vec<usize> =
            cycle.steps.iter().filter_map(|step| places.get(&step.wait.task).copied()).collect();
        cycle_tasks.iter().for_each(|place| in_cycle[*place] = true);
        let outlooks = cycle_tasks.iter().map(|place| waiting[*place].1.outlook);
        let outlook = outlooks.min_by_key(|outlook| rank(*outlook)).unwrap_or(Outlook::Continues);
        let root = Root::Cycle(number);
        blocks.insert((rank(outlook), block_of(root)), Block { cycle_tasks, ..Block::new(&title, root, outlook) });
    }
    for (place, (task, note)) in waiting.iter().enumerate().filter(|(place, _)| !in_cycle[*place]) {
        let Some(stuck) = graph.of(*task) else { continue };
        let new = || Block::new(&heading(facts, graph, stuck.root, from_slots), stuck.root, note.outlook);
        blocks.entry((rank(note.outlook), block_of(stuck.root))).or_insert_with(new).blocked.push(place);
    }
    blocks.into_values().collect()
}

/// The sort key of the block for this root. Permanent hangs come first, and waits that end by themselves last. Tasks
/// that each have their own root, such as a request or a sleep, share one block.
fn block_of(root: Root) -> (u32, usize) {
    match root {
        Root::Cycle(number) => (0, number),
        Root::HolderEnded { acquire, .. } => (1, acquire.index()),
        Root::Forsaken(task) => (1, task.index()),
        Root::Standstill => (2, 0),
        Root::NotHandled(_) => (3, 0),
        Root::Unknown => (4, 0),
        Root::Running(task) => (5, task.index()),
        Root::Sleeping(_) => (6, 0),
    }
}

/// The heading under which the report lists `task`, whose chain ends in `root`.
pub(crate) fn verdict(facts: &Facts<'_>, graph: &WaitGraph, task: TaskId, root: Root) -> String {
    let title =
        if graph.is_task_in_cycle(task) { "part of a cycle".into() } else { heading(facts, graph, root, false) };
    Block::new(&title, root, facts.outlook(graph, task)).title
}

fn heading(facts: &Facts<'_>, graph: &WaitGraph, root: Root, from_slots: bool) -> String {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    match root {
        Root::Cycle(_) => "blocked by a cycle".into(),
        Root::HolderEnded { acquire, .. } => {
            format!("blocked by {}, which ended without releasing its lock", words.author(acquire))
        }
        Root::Forsaken(task) => format!("blocked by {}, which has no waker", words.task(task)),
        Root::Standstill => "no recorded task can end these waits".into(),
        // The slots have no history, so the request may have been received and its reply lost.
        Root::NotHandled(_) if from_slots => "waiting for replies to requests that no task is handling".into(),
        Root::NotHandled(_) => "waiting for replies to requests that have not been received".into(),
        Root::Unknown => "waiting for a task that the trace does not identify".into(),
        Root::Running(task) if graph.of(task).is_some() => "waiting for a task that has ended".into(),
        Root::Running(task) => {
            let of = trace.lifetime(task).peer.map_or_else(String::new, |peer| format!(" of {}", words.peer(peer)));
            format!("blocked by {}{of}, which {}", words.task(task), chains::without_wait(facts, graph, task))
        }
        Root::Sleeping(_) => "sleeping, waiting with a timeout, or blocked by such a task".into(),
    }
}
