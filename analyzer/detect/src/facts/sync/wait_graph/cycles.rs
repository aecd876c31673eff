//! Finds the deadlock cycles in the wait-for graph, and the cycle or other root that each blocked task leads to.
//!
//! Only tasks that can never continue are considered. Tarjan's algorithm finds their strongly connected components, and
//! a breadth-first search picks one shortest cycle to represent each component.

use std::collections::VecDeque;

use super::{Blocker, Cycle, End, Moment, Root, Step, WaitGraph};

impl WaitGraph {
    /// Finds the cycles among the helpless tasks, and sets the root of each such task.
    pub(super) fn find_cycles(&mut self, moment: &Moment<'_, '_>, helpless: &[bool]) {
        let next = self.helpless_blockers(helpless);
        let knots = knots(&next);
        let mut found: Vec<(Cycle, &Vec<usize>)> = Vec::new();
        for knot in &knots {
            let start = knot.iter().copied().min_by_key(|place| self.stuck[*place].wait.begin);
            found.extend(start.and_then(|start| self.shortest_cycle(start, knot, &next)).map(|cycle| (cycle, knot)));
        }
        found.sort_by_key(|(cycle, _)| cycle.steps[0].wait.begin);
        for (number, (cycle, knot)) in found.into_iter().enumerate() {
            knot.iter().for_each(|place| self.stuck[*place].root = Root::Cycle(number));
            self.lead_into(&cycle, knot, &next);
            self.cycles.push(cycle);
        }
        // In this order, a task comes after the tasks that it waits for, so their roots are already set.
        for &place in knots.iter().flatten().filter(|place| helpless[**place]) {
            if self.stuck[place].via.is_some() {
                continue;
            }
            let ends = self.stuck[place].blockers.iter().filter_map(|blocker| match self.next(*blocker) {
                Some(next) => helpless[next].then(|| (*blocker, self.stuck[next].root)),
                None => Some((*blocker, moment.end_of_chain(*blocker))),
            });
            // A cycle explains more than a holder that has ended.
            let ends: Vec<_> = ends.collect();
            let of = |wanted: fn(&Root) -> bool| ends.iter().find(|(_, root)| wanted(root)).copied();
            let cycle = of(|root| matches!(root, Root::Cycle(_)));
            let end = cycle.or_else(|| of(|root| matches!(root, Root::HolderEnded { .. })));
            if let Some((blocker, root)) = end.or(ends.first().copied()) {
                (self.stuck[place].via, self.stuck[place].root) = (Some(blocker), root);
            }
        }
    }

    /// Finds where each chain ends or enters a cycle.
    pub(super) fn find_ends(&mut self) {
        let mut ends = vec![End::default(); self.stuck.len()];
        for place in self.cycles.iter().flat_map(|cycle| &cycle.steps).filter_map(|step| self.place(step.wait.task)) {
            ends[place] = End { last: place as u32, waits: 1, is_task_in_cycle: true };
        }
        let mut way = Vec::new();
        for start in 0..ends.len() {
            let mut next = Some(start);
            // Stop at a task that was visited before: the rest of its chain is known.
            while let Some(place) = next.filter(|place| ends[*place].waits == 0) {
                // Mark the task as being on the current path. It is in no cycle, since those were marked above.
                ends[place].waits = u32::MAX;
                way.push(place);
                next = self.stuck[place].via.and_then(|blocker| self.next(blocker));
            }
            let known = next.map(|place| ends[place]).filter(|end| !end.is_task_in_cycle && end.waits != u32::MAX);
            let (mut last, mut waits) = known.map_or((None, 0), |end| (Some(end.last), end.waits));
            for place in way.drain(..).rev() {
                waits += 1;
                ends[place] = End { last: *last.get_or_insert(place as u32), waits, is_task_in_cycle: false };
            }
        }
        self.ends = ends;
    }

    /// By task: the helpless tasks that it waits for. The list is empty for a task that can continue.
    fn helpless_blockers(&self, helpless: &[bool]) -> Vec<Vec<(usize, Blocker)>> {
        let next = |(stuck, helpless_self): (&super::Stuck, &bool)| {
            let blockers = stuck.blockers.iter().filter(|_| *helpless_self);
            blockers
                .filter_map(|blocker| Some((self.next(*blocker).filter(|next| helpless[*next])?, *blocker)))
                .collect()
        };
        self.stuck.iter().zip(helpless).map(next).collect()
    }

    /// The shortest cycle through `start` within `knot`.
    fn shortest_cycle(&self, start: usize, knot: &[usize], next: &[Vec<(usize, Blocker)>]) -> Option<Cycle> {
        let mut members = knot.to_vec();
        members.sort();
        let mut came_by: Vec<Option<(usize, Blocker)>> = vec![None; members.len()];
        let mut to_visit = VecDeque::from([start]);
        while let Some(at) = to_visit.pop_front() {
            for (next, blocker) in &next[at] {
                let Ok(member) = members.binary_search(next) else { continue };
                if came_by[member].is_some() {
                    continue;
                }
                came_by[member] = Some((at, *blocker));
                if *next != start {
                    to_visit.push_back(*next);
                    continue;
                }
                let mut steps = Vec::new();
                let mut back = start;
                while let Some((from, blocker)) = members.binary_search(&back).ok().and_then(|member| came_by[member]) {
                    steps.push(Step { wait: self.stuck[from].wait, blocker });
                    back = from;
                    if back == start {
                        break;
                    }
                }
                steps.reverse();
                return Some(Cycle { steps });
            }
        }
        None
    }

    /// Points the chain of every task in `knot` toward `cycle` and around it, so that no chain loops elsewhere.
    fn lead_into(&mut self, cycle: &Cycle, knot: &[usize], next: &[Vec<(usize, Blocker)>]) {
        let mut members = knot.to_vec();
        members.sort();
        let mut waiters: Vec<Vec<(usize, Blocker)>> = vec![Vec::new(); members.len()];
        for &place in knot {
            for (next, blocker) in &next[place] {
                if let Ok(member) = members.binary_search(next) {
                    waiters[member].push((place, *blocker));
                }
            }
        }
        let mut to_visit = VecDeque::new();
        for step in &cycle.steps {
            if let Some(place) = self.place(step.wait.task) {
                self.stuck[place].via = Some(step.blocker);
                to_visit.push_back(place);
            }
        }
        while let Some(place) = to_visit.pop_front() {
            let Ok(member) = members.binary_search(&place) else { continue };
            for (waits, blocker) in &waiters[member] {
                if self.stuck[*waits].via.is_none() {
                    self.stuck[*waits].via = Some(*blocker);
                    to_visit.push_back(*waits);
                }
            }
        }
    }
}

/// The strongly connected components of a graph, by Tarjan's algorithm without recursion. A component comes after those
/// that it has edges to.
pub(super) fn knots<Edge>(next: &[Vec<(usize, Edge)>]) -> Vec<Vec<usize>> {
    const NEW: usize = usize::MAX;
    let count = next.len();
    let (mut number, mut low, mut on_path) = (vec![NEW; count], vec![0; count], vec![false; count]);
    let (mut path, mut knots, mut numbered) = (Vec::new(), Vec::new(), 0);
    for start in 0..count {
        if number[start] != NEW {
            continue;
        }
        let mut calls = vec![(start, next[start].iter())];
        while let Some((at, rest)) = calls.last_mut() {
            let at = *at;
            if number[at] == NEW {
                (number[at], low[at], on_path[at]) = (numbered, numbered, true);
                numbered += 1;
                path.push(at);
            }
            match rest.next() {
                Some((other, _)) if number[*other] == NEW => calls.push((*other, next[*other].iter())),
                Some((other, _)) if on_path[*other] => low[at] = low[at].min(number[*other]),
                Some(_) => {}
                None => {
                    calls.pop();
                    if let Some((caller, _)) = calls.last() {
                        low[*caller] = low[*caller].min(low[at]);
                    }
                    if low[at] == number[at] {
                        let begin = path.iter().rposition(|other| *other == at).unwrap_or(0);
                        let knot = path.split_off(begin);
                        knot.iter().for_each(|member: &usize| on_path[*member] = false);
                        knots.push(knot);
                    }
                }
            }
        }
    }
    knots
}
