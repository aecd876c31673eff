//! `proptest` strategies that generate random concurrent programs and schedules, for property tests of the analyzer.
//!
//! Each strategy favors one kind of behavior, such as nested locks or shared variables. A failing case shrinks to a
//! short program.

use proptest::prelude::*;

use super::{Code, Op, Program};

const TASKS: usize = 5;
const LOCKS: usize = 3;
const CHANNELS: usize = 2;

/// Programs of up to five tasks on up to two peers. The first task spawns all others, except the handlers of calls.
pub fn programs() -> impl Strategy<Value = Program> {
    programs_of(phrase())
}

/// As [`programs`], whose tasks often take several locks, each in its own order.
pub fn nesting_programs() -> impl Strategy<Value = Program> {
    programs_of(prop_oneof![2 => nested(), 1 => phrase()])
}

/// Programs in which one task sends and another receives, each with or without holding a lock, while a third task takes
/// the same lock.
pub fn talking_programs() -> impl Strategy<Value = Program> {
    let locked = |ops: &[Op]| [&[Op::Lock { lock: 0, shared: false }], ops, &[Op::Unlock { lock: 0 }]].concat();
    let of = move |op: Op, how: u8| match how {
        0 => locked(&[op]),
        1 => [vec![op], locked(&[])].concat(),
        2 => [locked(&[]), vec![op]].concat(),
        _ => vec![op],
    };
    let rounds = proptest::collection::vec((0..4_u8, 0..4_u8), 1..5);
    (rounds, 0..3_usize, 0..3_usize).prop_map(move |(rounds, capacity, others)| {
        let sends = rounds.iter().flat_map(|(how, _)| of(Op::Send { channel: 0 }, *how)).collect();
        let receives = rounds.iter().flat_map(|(_, how)| of(Op::Receive { channel: 0 }, *how)).collect();
        let starts = (1..4).map(|task| Op::Spawn { task }).collect();
        let tasks = [starts, sends, receives, locked(&[]).repeat(others)].map(|ops| Code { peer: None, ops });
        Program { tasks: tasks.into(), capacities: vec![Some(capacity)], queues: vec![false] }
    })
}

/// Programs of two to four tasks that do nothing but take locks and access variables, sometimes under a lock and
/// sometimes not.
pub fn sharing_programs() -> impl Strategy<Value = Program> {
    let access = (0..2_usize, any::<bool>())
        .prop_map(|(variable, reads)| if reads { Op::Read { variable } } else { Op::Write { variable } });
    let phrase = (proptest::option::of((0..2_usize, any::<bool>())), proptest::collection::vec(access, 0..2));
    let phrase = phrase.prop_map(|(lock, accesses)| match lock {
        Some((lock, shared)) => [vec![Op::Lock { lock, shared }], accesses, vec![Op::Unlock { lock }]].concat(),
        None => accesses,
    });
    let task = proptest::collection::vec(phrase, 0..4).prop_map(|phrases| phrases.concat());
    (proptest::collection::vec(task, 2..5), any::<bool>()).prop_map(|(mut tasks, joins)| {
        let others = 1..tasks.len();
        tasks[0].splice(0..0, others.clone().map(|task| Op::Spawn { task }));
        if joins {
            tasks[0].extend(others.map(|task| Op::Join { task }));
            tasks[0].push(Op::Read { variable: 0 });
        }
        let tasks = tasks.into_iter().map(|ops| Code { peer: None, ops }).collect();
        Program { tasks, capacities: Vec::new(), queues: vec![false; 2] }
    })
}

/// Programs that are correct under every schedule.
///
/// Each variable has its own lock, and a task reads it during the same hold before writing it. Locks are taken in one
/// order, every value that is sent is received, and the first task waits for all others to end.
pub fn correct_programs() -> impl Strategy<Value = Program> {
    let section = proptest::collection::vec(proptest::option::of(any::<bool>()), LOCKS).prop_map(|wanted| {
        let taken: Vec<(usize, bool)> =
            wanted.into_iter().enumerate().filter_map(|(lock, shared)| Some((lock, shared?))).collect();
        let takes = taken.iter().map(|(lock, shared)| Op::Lock { lock: *lock, shared: *shared });
        let reads = taken.iter().map(|(variable, _)| Op::Read { variable: *variable });
        let alone = taken.iter().filter(|(_, shared)| !shared);
        let writes = alone.map(|(variable, _)| Op::Write { variable: *variable });
        let releases = taken.iter().rev().map(|(lock, _)| Op::Unlock { lock: *lock });
        takes.chain(reads).chain(writes).chain(releases).collect::<Vec<Op>>()
    });
    let phrase = prop_oneof![
        4 => section,
        1 => Just(vec![Op::Send { channel: 0 }]),
        1 => Just(vec![Op::Take { semaphore: 0 }, Op::Give { semaphore: 0 }]),
    ];
    let task = (any::<bool>(), proptest::collection::vec(phrase, 0..5));
    let capacity = prop_oneof![Just(None), Just(Some(0)), Just(Some(1))];
    (proptest::collection::vec(task, 2..=TASKS), capacity, any::<bool>()).prop_map(|(tasks, capacity, queues)| {
        let mut first = Vec::new();
        let (mut values, mut ends) = (Vec::new(), Vec::new());
        let mut codes = vec![Code { peer: Some(0), ops: Vec::new() }];
        for (task, (is_called, phrases)) in (1..).zip(tasks) {
            let mut ops = phrases.concat();
            if is_called {
                // The caller receives nothing while it waits for the reply, so the handler must not send.
                ops.retain(|op| !matches!(op, Op::Send { .. }));
                first.push(Op::Call { handler: task });
            } else {
                values
                    .extend(ops.iter().filter(|op| matches!(op, Op::Send { .. })).map(|_| Op::Receive { channel: 0 }));
                first.extend([Op::Add { group: 0 }, Op::Spawn { task }]);
                ends.push(Op::Join { task });
                ops.push(Op::Done { group: 0 });
            }
            codes.push(Code { peer: Some(usize::from(is_called)), ops });
        }
        codes[0].ops = [first, values, vec![Op::Await { group: 0 }], ends].concat();
        Program { tasks: codes, capacities: vec![capacity], queues: vec![queues; LOCKS] }
    })
}

/// Programs of two or three tasks that take two locks, one within the other, and access a variable now and then.
pub fn crossing_programs() -> impl Strategy<Value = Program> {
    let order = Just((0..LOCKS).collect::<Vec<_>>()).prop_shuffle();
    let phrase = (order, any::<[bool; 2]>(), 0..8_u8).prop_map(|(order, shared, how)| {
        let [outer, inner] = [0, 1].map(|place| Op::Lock { lock: order[place], shared: shared[place] && how > 3 });
        let access = match how {
            0 => vec![Op::Read { variable: 0 }],
            1 => vec![Op::Write { variable: 0 }],
            _ => Vec::new(),
        };
        let ends = [1, 0].map(|place| Op::Unlock { lock: order[place] });
        [vec![outer, inner], access, ends.into()].concat()
    });
    let task = proptest::collection::vec(phrase, 1..3).prop_map(|phrases| phrases.concat());
    proptest::collection::vec(task, 2..4).prop_map(|mut tasks| {
        // A trace that has any variable is assumed to show all shared data, so always include one write.
        let begin = std::iter::once(Op::Write { variable: 0 }).chain((1..tasks.len()).map(|task| Op::Spawn { task }));
        let begin: Vec<Op> = begin.collect();
        tasks[0].splice(0..0, begin);
        let tasks = tasks.into_iter().map(|ops| Code { peer: None, ops }).collect();
        Program { tasks, capacities: Vec::new(), queues: vec![false; LOCKS] }
    })
}

fn programs_of(phrase: impl Strategy<Value = Vec<Op>>) -> impl Strategy<Value = Program> {
    let code = (proptest::option::of(0..2_usize), proptest::collection::vec(phrase, 0..5))
        .prop_map(|(peer, phrases)| Code { peer, ops: phrases.concat() });
    let capacity = prop_oneof![Just(None), Just(Some(0)), Just(Some(1))];
    let (capacities, queues) =
        (proptest::collection::vec(capacity, CHANNELS), proptest::collection::vec(any::<bool>(), LOCKS));
    (proptest::collection::vec(code, 1..=TASKS), capacities, queues).prop_map(|(mut tasks, capacities, queues)| {
        let count = tasks.len();
        for code in &mut tasks {
            // Remove the operations that refer to tasks which do not exist.
            code.ops
                .retain(|op| !matches!(op, Op::Call { handler: other } | Op::Join { task: other } if *other >= count));
        }
        let called = |task: usize| tasks.iter().flat_map(|code| &code.ops).any(|op| *op == Op::Call { handler: task });
        let started: Vec<Op> = (1..count).filter(|task| !called(*task)).map(|task| Op::Spawn { task }).collect();
        tasks[0].ops.splice(0..0, started);
        Program { tasks, capacities, queues }
    })
}

/// A seeded property test with up to `full` cases.
pub fn cases(full: u32) -> ProptestConfig {
    ProptestConfig { cases: crate::campaign_size(full), ..crate::seeded() }
}

/// Schedules: one number per step, which picks among the runnable tasks. After the last number, the first runnable task
/// is picked.
pub fn schedules() -> impl Strategy<Value = Vec<u8>> {
    proptest::collection::vec(any::<u8>(), 0..120)
}

/// A short sequence of operations that often occur together, so that not every program hangs.
fn phrase() -> impl Strategy<Value = Vec<Op>> {
    let lock = 0..LOCKS;
    let inner = prop_oneof![
        Just(Vec::new()),
        (0..2_usize).prop_map(|variable| vec![Op::Read { variable }, Op::Write { variable }]),
        single().prop_map(|op| vec![op]),
    ];
    prop_oneof![
        4 => (lock.clone(), any::<bool>(), inner).prop_map(|(lock, shared, inner)| {
            [vec![Op::Lock { lock, shared }], inner, vec![Op::Unlock { lock }]].concat()
        }),
        1 => (lock.clone(), any::<bool>()).prop_map(|(lock, limit)| {
            vec![Op::Lock { lock, shared: false }, Op::Wait { condition: 0, lock, limit }, Op::Unlock { lock }]
        }),
        1 => lock.clone().prop_map(|lock| vec![Op::TryLock { lock }, Op::Unlock { lock }]),
        4 => single().prop_map(|op| vec![op]),
        1 => (lock, any::<bool>()).prop_map(|(lock, shared)| vec![Op::Lock { lock, shared }]),
    ]
}

/// Several nested locks, with one operation while they are all held.
fn nested() -> impl Strategy<Value = Vec<Op>> {
    let locks = (Just((0..LOCKS).collect::<Vec<_>>()).prop_shuffle(), 2..=LOCKS);
    (locks, proptest::collection::vec(any::<bool>(), LOCKS), single()).prop_map(|((locks, count), shared, inner)| {
        let locks = &locks[..count];
        let takes = locks.iter().zip(shared).map(|(lock, shared)| Op::Lock { lock: *lock, shared });
        takes.chain([inner]).chain(locks.iter().rev().map(|lock| Op::Unlock { lock: *lock })).collect()
    })
}

fn single() -> impl Strategy<Value = Op> {
    let (task, channel) = (1..TASKS, 0..CHANNELS);
    prop_oneof![
        any::<bool>().prop_map(|all| Op::Notify { condition: 0, all }),
        channel.clone().prop_map(|channel| Op::Send { channel }),
        channel.clone().prop_map(|channel| Op::Receive { channel }),
        channel.prop_map(|channel| Op::Close { channel }),
        any::<bool>().prop_map(|timer| Op::Select { timer }),
        Just(Op::Take { semaphore: 0 }),
        Just(Op::Give { semaphore: 0 }),
        Just(Op::Add { group: 0 }),
        Just(Op::Done { group: 0 }),
        Just(Op::Await { group: 0 }),
        task.clone().prop_map(|task| Op::Join { task }),
        task.prop_map(|handler| Op::Call { handler }),
        (0..2_usize).prop_map(|variable| Op::Read { variable }),
        (0..2_usize).prop_map(|variable| Op::Write { variable }),
    ]
}
