//! Maps each task, lock, channel, variable, client, peer and test to the timeline lane that shows it.

use peerscope_trace::model::{Dense, Event, LockId, PeerId, TestId, Trace};

use crate::data::lane::{Lane, Subject};
use crate::data::lanes::material::Shared;
use crate::data::lanes::owners::Owners;
use crate::data::words::names;

const NONE: u32 = u32::MAX;

/// Tables that map ids to indexes into the scene's lanes.
#[derive(Debug)]
pub(super) struct Index {
    owners: Owners,
    jobs: Vec<u32>,
    locks: Vec<u32>,
    channels: Vec<u32>,
    variables: Vec<u32>,
    clients: Vec<u32>,
    roles: Vec<u32>,
    /// Entry 0 is for events without a peer. The peers follow.
    untasked: Vec<u32>,
    /// Entry 0 is for events that name no test. The tests follow.
    tests: Vec<u32>,
}

impl Index {
    /// Indexes `lanes`. `shared` maps each thing to the one that names its lane.
    pub(super) fn new(trace: &Trace, lanes: &[Lane], shared: Shared) -> Index {
        let none = |count: usize| vec![NONE; count];
        let mut index = Index {
            jobs: none(shared.owners.jobs()),
            owners: shared.owners,
            locks: none(trace.locks().len()),
            channels: none(trace.tables().channels.len()),
            variables: none(trace.tables().variables.len()),
            clients: none(trace.tables().clients.len()),
            roles: none(trace.peers().len()),
            untasked: none(trace.peers().len() + 1),
            tests: none(trace.tests().len() + 1),
        };
        for (place, lane) in (0_u32..).zip(lanes) {
            match lane.subject {
                Subject::Test(test) => index.tests[test.map_or(0, |test| test.index() + 1)] = place,
                Subject::Role(peer) => index.roles[peer.index()] = place,
                Subject::Untasked(peer) => index.untasked[peer.map_or(0, |peer| peer.index() + 1)] = place,
                Subject::Lock(lock) => index.locks[lock.index()] = place,
                Subject::Channel(channel) => index.channels[channel.index()] = place,
                Subject::Variable(variable) => index.variables[variable.index()] = place,
                Subject::Client(client) => index.clients[client.index()] = place,
                Subject::Site { .. } | Subject::Leaders => {}
                Subject::Tasks(_) => {
                    // The first track has one block for each task on the lane, which begins at the task's first event.
                    let lives =
                        lane.tracks.first().into_iter().flat_map(|track| (0..track.len()).map(|at| track.block(at)));
                    for job in lives.filter_map(|life| index.owners.job(trace.event(life.begin))) {
                        index.jobs[job] = place;
                    }
                }
            }
        }
        index.locks = spread(&index.locks, &shared.locks);
        index.channels = spread(&index.channels, &shared.channels);
        index.variables = spread(&index.variables, &shared.variables);
        index.clients = spread(&index.clients, &shared.clients);
        index
    }

    pub(super) fn task(&self, event: Event<'_>) -> Option<usize> {
        get(&self.jobs, self.owners.job(event)?)
    }

    pub(super) fn lock(&self, lock: LockId) -> Option<usize> {
        get(&self.locks, lock.index())
    }

    /// The lane of a lock, a channel, a variable or a client.
    pub(super) fn thing(&self, thing: Subject) -> Option<usize> {
        match thing {
            Subject::Lock(lock) => self.lock(lock),
            Subject::Channel(channel) => get(&self.channels, channel.index()),
            Subject::Variable(variable) => get(&self.variables, variable.index()),
            Subject::Client(client) => get(&self.clients, client.index()),
            _ => None,
        }
    }

    pub(super) fn role(&self, peer: PeerId) -> Option<usize> {
        get(&self.roles, peer.index())
    }

    pub(super) fn untasked(&self, peer: Option<PeerId>) -> Option<usize> {
        get(&self.untasked, peer.map_or(0, |peer| peer.index() + 1))
    }

    pub(super) fn test(&self, test: Option<TestId>) -> Option<usize> {
        get(&self.tests, test.map_or(0, |test| test.index() + 1))
    }
}

/// Returns the lane of every thing. `places` has lanes only for the things that name one, and `names` maps each thing
/// to the one that names its lane.
fn spread<I: Dense>(places: &[u32], names: &[Option<I>]) -> Vec<u32> {
    names.iter().map(|name| name.map_or(NONE, |name| places[name.index()])).collect()
}

fn get(places: &[u32], at: usize) -> Option<usize> {
    places.get(at).filter(|place| **place != NONE).map(|place| *place as usize)
}

/// The lock, channel or variable that `event` operates on.
pub(super) fn thing_of(event: Event<'_>) -> Option<Subject> {
    let topic = event.kind()?.topic();
    match topic {
        "lock" => names::lock_of(event).map(Subject::Lock),
        "chan" => names::channel_of(event).map(Subject::Channel),
        "var" => names::variable_of(event).map(Subject::Variable),
        _ => None,
    }
}
