//! Finds the tasks in a wait-for graph that can never continue, which the code calls helpless.
//!
//! It first assumes that every waiting task is helpless. Starting from the tasks that can run, it then clears each task
//! whose blockers can continue, until nothing changes. The tasks that remain are blocked forever.

use std::collections::VecDeque;

use peerscope_trace::model::Dense;

use super::partners::{Partners, is_out_of_reach};
use super::{Blocker, Moment, Root, Stuck, WaitGraph};
use crate::facts::Wait;

/// The state of the propagation. Tasks are identified by their index in the graph.
struct Search {
    helpless: Vec<bool>,
    /// By task: the tasks that it blocks.
    blocks: Vec<Vec<(usize, Blocker)>>,
    /// By task: how many of its blockers are not known to continue.
    open: Vec<usize>,
    /// Tasks that wait for any one of several others: first by process, then by entry of [`Partners`].
    waiting: Vec<Vec<usize>>,
    /// By task: the lists of `waiting` that it can help, that of its process first.
    helps: Vec<Vec<usize>>,
    /// By process: whether anything can run.
    awake: Vec<bool>,
    to_free: VecDeque<(usize, Option<Blocker>, Root)>,
}

impl WaitGraph {
    /// Returns which tasks can never continue, and in which processes something can run. Sets the roots of all other
    /// tasks.
    pub(super) fn find_helpless(&mut self, moment: &Moment<'_, '_>, waits: &[Wait]) -> (Vec<bool>, Vec<bool>) {
        let partners = Partners::new(moment, self, waits);
        let mut search = Search::new(moment, self, &partners);
        let is_open = |stuck: &Stuck| stuck.root == Root::Standstill && !self.is_proven(stuck.wait.task);
        for (place, stuck) in self.stuck.iter().enumerate().filter(|(_, stuck)| is_open(stuck)) {
            if !partners.of[place].is_empty() && is_out_of_reach(moment, &stuck.wait) {
                continue;
            }
            search.wait_for_any_task(place);
        }
        search.run(self);
        let knots = partners.knots(moment, self, &search.helpless);
        self.causes.knots =
            knots.iter().map(|knot| knot.iter().map(|place| self.stuck[*place].wait).collect()).collect();
        (search.helpless, search.awake)
    }
}

impl Search {
    fn new(moment: &Moment<'_, '_>, graph: &WaitGraph, partners: &Partners) -> Search {
        let (count, processes) = (graph.stuck.len(), moment.processes.len());
        let tasks = moment.facts.trace().tasks();
        let mut search = Search {
            helpless: vec![true; count],
            blocks: vec![Vec::new(); count],
            open: vec![0; count],
            waiting: vec![Vec::new(); processes + partners.helpers.len()],
            helps: graph.stuck.iter().map(|stuck| vec![tasks.scope(stuck.wait.task).index()]).collect(),
            awake: super::any_task::awake(moment, graph),
            to_free: VecDeque::new(),
        };
        for (entry, helpers) in partners.helpers.iter().enumerate() {
            helpers.iter().for_each(|place| search.helps[*place].push(processes + entry));
        }
        for (place, stuck) in graph.stuck.iter().enumerate() {
            if !graph.is_proven(stuck.wait.task) {
                partners.of[place].iter().for_each(|entry| search.waiting[processes + entry].push(place));
            }
            let mut free = None;
            for &blocker in &stuck.blockers {
                match graph.next(blocker).ok_or_else(|| moment.end_of_chain(blocker)) {
                    Ok(next) => search.blocks[next].push((place, blocker)),
                    Err(Root::HolderEnded { .. }) => {}
                    Err(root) => {
                        free = free.or(Some((blocker, root)));
                        continue;
                    }
                }
                search.open[place] += 1;
            }
            match free {
                Some((blocker, root)) if search.open[place] == 0 || stuck.needs_any => {
                    search.to_free.push_back((place, Some(blocker), root));
                }
                None if stuck.blockers.is_empty() && !matches!(stuck.root, Root::Standstill | Root::Forsaken(_)) => {
                    search.to_free.push_back((place, None, stuck.root));
                }
                _ => {}
            }
        }
        search
    }

    fn wait_for_any_task(&mut self, place: usize) {
        let process = self.helps[place][0];
        match self.awake[process] {
            true => self.to_free.push_back((place, None, Root::Unknown)),
            false => self.waiting[process].push(place),
        }
    }

    fn run(&mut self, graph: &mut WaitGraph) {
        while let Some((place, via, root)) = self.to_free.pop_front() {
            if !std::mem::replace(&mut self.helpless[place], false) {
                continue;
            }
            (graph.stuck[place].via, graph.stuck[place].root) = (via, root);
            self.awake[self.helps[place][0]] = true;
            for list in &self.helps[place] {
                self.to_free.extend(self.waiting[*list].drain(..).map(|place| (place, None, Root::Unknown)));
            }
            for &(waits, blocker) in &self.blocks[place] {
                self.open[waits] -= 1;
                if self.open[waits] == 0 || graph.stuck[waits].needs_any {
                    self.to_free.push_back((waits, Some(blocker), root));
                }
            }
        }
    }
}
