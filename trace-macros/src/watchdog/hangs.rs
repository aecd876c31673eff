//! Decides, for the in-process watchdog, which tasks are hung.
//!
//! It starts with all tasks that have waited too long, and repeatedly removes those whose wait another task can still
//! end. This is a simplified copy of the analyzer's rule, because this crate cannot link the analyzer. A shared table
//! of scenarios in the analyzer's tests keeps the two in agreement.

use std::collections::{BTreeSet, HashMap, HashSet};

use peerscope_format::vocabulary::Kind;

use super::history::History;
use super::picture::{On, Picture, Task, Wait};

/// Tasks, each with the time at which its wait began.
pub(super) type Waits = BTreeSet<(String, u64)>;

impl Picture {
    /// Returns the tasks that have waited for `after` ns and can never continue. Without a `history`, it returns all
    /// tasks for which that is possible.
    pub(super) fn hung(&self, after: u64, history: Option<&History>) -> Waits {
        let mut holders = HashMap::<_, Vec<_>>::new();
        let mut handlers = HashMap::new();
        for (id, task) in &self.tasks {
            task.holds.iter().for_each(|(lock, ..)| holders.entry(lock).or_default().push(id));
            handlers.extend(task.handles.as_ref().map(|rpc| (rpc, id)));
        }
        let mut waits = self.tasks.values().flat_map(|task| &task.waits);
        let is_frozen = self.frozen_at.is_some_and(|at| waits.all(|wait| wait.since < at && !self.is_external(wait)));
        let is_long = |wait: &Wait| !self.is_external(wait) && self.has_lasted(wait, after);
        let may_hang = |id: &str, task: &Task| {
            let is_blocked = !task.has_ended && (is_frozen || !task.waits.is_empty());
            let may_time_out = !is_frozen && history.is_some_and(|history| history.has_timer(id));
            is_blocked && !may_time_out && task.waits.iter().all(is_long)
        };
        // Start with all long waits, and remove those that a task outside the set can end.
        let mut hung: HashSet<_> =
            self.tasks.iter().filter(|(id, task)| may_hang(id, task)).map(|(id, _)| id).collect();
        loop {
            let is_endless = |task: &Task, wait: &Wait| match &wait.on {
                On::Lock(lock) => {
                    holders.get(lock).into_iter().flatten().any(|id| hung.contains(id) || self.tasks[*id].has_ended)
                }
                On::Call { rpc, .. } => handlers.get(rpc).map_or(is_frozen, |id| hung.contains(id)),
                On::Task(child) => hung.contains(child),
                // Any task that can run may own the other end of a channel, even if it has not used it yet.
                On::Other(..) if !is_frozen => false,
                // A daemon may wait forever, but not in a cycle of full channels.
                On::Other(Kind::ChanSend, channel) if task.is_daemon => history.is_none_or(|history| {
                    history.receivers(channel).is_some_and(|tasks| tasks.iter().all(|id| hung.contains(id)))
                }),
                On::Other(..) => !task.is_daemon,
            };
            let stays = |id: &&String| self.tasks[*id].waits.iter().all(|wait| is_endless(&self.tasks[*id], wait));
            let rest: HashSet<_> = hung.iter().copied().filter(stays).collect();
            if rest.len() == hung.len() {
                return rest
                    .into_iter()
                    .filter_map(|id| Some((id.clone(), self.tasks[id].waits.first()?.since)))
                    .collect();
            }
            hung = rest;
        }
    }
}
