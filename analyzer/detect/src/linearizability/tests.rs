//! Tests of the linearizability checker. They compare it with a brute-force search over all orders, and run it on
//! histories that take a naive search exponential time.

use std::rc::Rc;

use proptest::prelude::*;

use super::models::{
    KeyValue, KeyValueOperation, Lock, LockOperation, Queue, QueueOperation, Register, RegisterOperation,
};
use super::{Budget, Call, Model, Verdict, check, explain};
use crate::test_support::program::cases;

/// Whether `one` must precede `other`, as [`Call`] defines it.
fn is_before<O>(one: &Call<O>, other: &Call<O>) -> bool {
    let Some(returned) = one.returned else { return false };
    let by_clock = one.clock == other.clock && returned < other.called;
    by_clock
        || other.after.iter().any(|(clock, time)| *clock == one.clock && one.clock != other.clock && returned <= *time)
}

/// Brute force: whether the operations marked in `must`, with any subset of the others, can be linearized.
fn has_order<M: Model>(
    model: &M,
    history: &[Call<M::Operation>],
    must: &[bool],
    done: &mut Vec<bool>,
    state: &M::State,
) -> bool {
    if must.iter().zip(&*done).all(|(must, done)| !must || *done) {
        return true;
    }
    (0..history.len()).any(|next| {
        let waits = |other: usize| must[other] && !done[other] && is_before(&history[other], &history[next]);
        if done[next] || (0..history.len()).any(waits) {
            return false;
        }
        let Some(after) = model.step(state, &history[next].operation) else { return false };
        done[next] = true;
        let found = has_order(model, history, must, done, &after);
        done[next] = false;
        found
    })
}

fn try_all<M: Model>(model: &M, history: &[Call<M::Operation>], must: impl Fn(usize) -> bool) -> bool {
    let must: Vec<bool> = (0..history.len()).map(must).collect();
    has_order(model, history, &must, &mut vec![false; history.len()], &model.initial())
}

/// Whether `order` respects real-time order and is valid for `model`.
fn is_order<M: Model>(model: &M, history: &[Call<M::Operation>], order: &[usize]) -> bool {
    let mut state = Some(model.initial());
    for (place, next) in order.iter().enumerate() {
        if order[place + 1..].iter().any(|later| is_before(&history[*later], &history[*next])) {
            return false;
        }
        state = state.and_then(|state| model.step(&state, &history[*next].operation));
    }
    state.is_some()
}

/// Asserts that the verdict matches brute force, and that its order or explanation is valid.
fn agrees<M: Model>(model: &M, history: &[Call<M::Operation>]) -> Result<(), TestCaseError>
where
    M::State: std::fmt::Debug,
    M::Operation: std::fmt::Debug,
{
    let returned = |place: usize| history[place].returned.is_some();
    let expected = try_all(model, history, returned);
    match check(model, history, &mut Budget::default()) {
        Verdict::Linearizable(order) => {
            prop_assert!(expected, "there is no order, but {order:?}");
            prop_assert!(is_order(model, history, &order), "{order:?} is none");
            prop_assert!((0..history.len()).all(|place| !returned(place) || order.contains(&place)), "{order:?}");
        }
        Verdict::Impossible => {
            prop_assert!(!expected, "there is an order");
            let violation = explain(model, history, &mut Budget::default()).expect("there is none");
            prop_assert_eq!(violation.core.last(), Some(&violation.operation));
            let begin = violation.core.iter().map(|place| history[*place].called).min().unwrap_or(0);
            let is_past = |place: usize| history[place].returned.is_some_and(|returned| returned < begin);
            let has_one_clock = history.iter().all(|call| call.clock == 0);
            // The core must be contradictory without the later operations.
            let must = |place: usize| violation.core.contains(&place) || (has_one_clock && is_past(place));
            prop_assert!(!try_all(model, history, must), "no contradiction: {violation:?}");
            if has_one_clock {
                let last = history[violation.operation].returned;
                prop_assert!(is_order(model, history, &violation.prefix), "{violation:?}");
                let earlier = |place: &usize| returned(*place) && history[*place].returned < last;
                prop_assert!((0..history.len()).filter(earlier).all(|place| violation.prefix.contains(&place)));
            }
        }
        Verdict::Unknown => prop_assert!(false, "a short history takes no time"),
    }
    Ok(())
}

/// Generates short histories of these operations, on `clocks` clocks.
fn histories<O: Clone + std::fmt::Debug>(
    operation: impl Strategy<Value = O>,
    clocks: usize,
) -> impl Strategy<Value = Vec<Call<O>>> {
    let call =
        (operation, 0..clocks, 0..20_u64, proptest::option::weighted(0.8, 0..9_u64), proptest::option::of(0..20_u64));
    let call = call.prop_map(move |(operation, clock, called, lasts, after)| Call {
        operation,
        clock,
        called,
        returned: lasts.map(|lasts| called + lasts),
        after: after.filter(|_| clocks > 1).map(|time| ((clock + 1) % clocks, time)).into_iter().collect(),
    });
    proptest::collection::vec(call, 0..7)
}

fn register_operations() -> impl Strategy<Value = RegisterOperation<u8>> {
    let value = 0..3_u8;
    prop_oneof![
        3 => proptest::option::weighted(0.9, value.clone()).prop_map(|value| RegisterOperation::Read { value }),
        2 => value.clone().prop_map(|value| RegisterOperation::Write { value }),
        1 => (value.clone(), value, proptest::option::of(any::<bool>()))
            .prop_map(|(old, new, done)| RegisterOperation::CompareAndSet { old, new, done }),
    ]
}

fn key_value_operations(keys: usize) -> impl Strategy<Value = KeyValueOperation> {
    let text = prop_oneof![Just(""), Just("a"), Just("b"), Just("ab")].prop_map(Rc::<str>::from);
    let whole = "[ab]{0,3}".prop_map(Rc::<str>::from);
    let single = prop_oneof![
        3 => (0..keys, proptest::option::weighted(0.9, whole)).prop_map(|(key, value)| KeyValueOperation::Get { key, value }),
        1 => (0..keys, text.clone()).prop_map(|(key, value)| KeyValueOperation::Put { key, value }),
        3 => (0..keys, text).prop_map(|(key, value)| KeyValueOperation::Append { key, value }),
    ];
    proptest::collection::vec(single, 1..=keys).prop_map(|mut operations| match operations.len() {
        1 => operations.remove(0),
        _ => KeyValueOperation::Transaction(operations),
    })
}

proptest! {
    #![proptest_config(cases(1000))]

    #[test]
    fn register_verdicts_match_brute_force(history in histories(register_operations(), 1)) {
        agrees(&Register { initial: 0 }, &history)?;
    }

    #[test]
    fn text_verdicts_match_brute_force(history in histories(key_value_operations(1), 1)) {
        agrees(&KeyValue { keys: 1 }, &history)?;
    }

    #[test]
    fn transaction_verdicts_match_brute_force(history in histories(key_value_operations(2), 1)) {
        agrees(&KeyValue { keys: 2 }, &history)?;
    }

    #[test]
    fn lock_verdicts_match_brute_force(
        history in histories(prop_oneof![Just(LockOperation::Lock), Just(LockOperation::Unlock)], 1),
    ) {
        agrees(&Lock, &history)?;
    }

    #[test]
    fn queue_verdicts_match_brute_force(history in histories(prop_oneof![
        4 => (0..3_u8).prop_map(|value| QueueOperation::Enqueue { value }),
        4 => proptest::option::weighted(0.8, 0..3_u8).prop_map(|value| QueueOperation::Dequeue { value }),
        1 => Just(QueueOperation::DequeueSomething),
    ], 1)) {
        agrees(&Queue::new(), &history)?;
    }

    #[test]
    fn two_clock_verdicts_match_brute_force(history in histories(register_operations(), 2)) {
        agrees(&Register { initial: 0 }, &history)?;
    }
}

/// Simulates five clients of a correct object, and returns their history.
///
/// Each of `turns` advances one client: it calls, its operation takes effect, or it gets the response. Some requests
/// and responses are lost. `wish` generates an operation with the correct response for a state.
fn lived<M: Model>(
    model: &M,
    turns: &[(usize, u8, u8)],
    wish: impl Fn(&M::State, u8) -> M::Operation,
) -> Vec<Call<M::Operation>> {
    enum Client<O> {
        Idle,
        Asks(u64),
        Served(u64, O),
    }
    let mut clients: Vec<Client<M::Operation>> = (0..5).map(|_| Client::Idle).collect();
    let mut state = model.initial();
    let mut history = Vec::new();
    for ((client, luck, value), now) in turns.iter().zip(0..) {
        let is_lost = *luck < 4;
        let client = &mut clients[*client];
        *client = match std::mem::replace(client, Client::Idle) {
            Client::Idle => Client::Asks(now),
            Client::Asks(called) => {
                let operation = wish(&state, *value);
                if is_lost {
                    history.push(Call::new(operation, called, None));
                    continue;
                }
                state = model.step(&state, &operation).expect("the answer is right");
                Client::Served(called, operation)
            }
            Client::Served(called, operation) => {
                history.push(Call::new(operation, called, (!is_lost).then_some(now)));
                Client::Idle
            }
        };
    }
    let served = clients.into_iter().filter_map(|client| match client {
        Client::Served(called, operation) => Some(Call::new(operation, called, None)),
        _ => None,
    });
    history.extend(served);
    history
}

/// Asserts that a real `history` is linearizable, and that adding the impossible operation `lie` is reported as the
/// violation.
fn is_distinguished_from_a_lie<M: Model>(
    model: &M,
    mut history: Vec<Call<M::Operation>>,
    lie: M::Operation,
) -> Result<(), TestCaseError> {
    let budget = Budget { steps: 1_000_000, ..Budget::default() };
    let verdict = check(model, &history, &mut budget.clone());
    let Verdict::Linearizable(order) = verdict else {
        return Err(TestCaseError::fail(format!("it happened, but {verdict:?}")));
    };
    prop_assert!(is_order(model, &history, &order));
    let end = history.iter().filter_map(|call| call.returned).max().unwrap_or(0);
    history.push(Call::new(lie, end / 2, Some(end / 2 + 1)));
    let violation = explain(model, &history, &mut budget.clone())
        .map_err(|verdict| TestCaseError::fail(format!("it is a lie, but {verdict:?}")))?;
    prop_assert_eq!(violation.operation, history.len() - 1);
    prop_assert_eq!(violation.core.last(), Some(&violation.operation));
    Ok(())
}

proptest! {
    #![proptest_config(cases(40))]

    #[test]
    fn what_really_happened_has_an_order(
        turns in proptest::collection::vec((0..5_usize, any::<u8>(), any::<u8>()), 0..300),
    ) {
        let register = lived(&Register { initial: 0 }, &turns, |state, wish| match wish % 4 {
            0 => RegisterOperation::Write { value: wish % 5 },
            1 => RegisterOperation::CompareAndSet { old: wish % 5, new: wish % 3, done: Some(*state == wish % 5) },
            _ => RegisterOperation::Read { value: Some(*state) },
        });
        is_distinguished_from_a_lie(&Register { initial: 0 }, register, RegisterOperation::Read { value: Some(9) })?;

        let key = 0;
        let read = |text: String| KeyValueOperation::Get { key, value: Some(text.into()) };
        let text = lived(&KeyValue { keys: 1 }, &turns, |state, wish| match wish % 8 {
            0 => KeyValueOperation::Put { key, value: format!("{wish}").into() },
            1..4 => KeyValueOperation::Append { key, value: format!("{wish}").into() },
            _ => read(state[0].to_string()),
        });
        is_distinguished_from_a_lie(&KeyValue { keys: 1 }, text, read("a lie".to_owned()))?;

        // Only dequeues reveal the order of enqueues, so more concurrency would create too many states.
        let turns: Vec<_> = turns.iter().take(150).map(|(client, luck, value)| (client % 2, *luck, *value)).collect();
        let queue = lived(&Queue::new(), &turns, |state, wish| match wish % 2 {
            0 => QueueOperation::Enqueue { value: u16::from(wish) },
            _ => QueueOperation::Dequeue { value: state.first().copied() },
        });
        is_distinguished_from_a_lie(&Queue::new(), queue, QueueOperation::Dequeue { value: Some(999) })?;
    }
}

#[test]
fn locks_need_no_search() {
    // In each round, 100 clients request the lock at once, and the order of their acquisitions is unknown.
    let calls = |round: u64| {
        let at = move |operation, begin: u64, end: u64| {
            Call::new(operation, round * 1_000 + begin, Some(round * 1_000 + end))
        };
        (0..100).flat_map(move |client| {
            [at(LockOperation::Lock, client, 400 + client), at(LockOperation::Unlock, 200 + client, 600 + client)]
        })
    };
    let history: Vec<_> = (0..20).flat_map(calls).collect();
    let mut budget = Budget { steps: 2_000_000, ..Budget::default() };
    assert!(matches!(check(&Lock, &history, &mut budget), Verdict::Linearizable(_)));
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn one_read_at_the_end_fixes_the_order_of_a_thousand_appends() {
    let (clients, rounds) = (8, 125);
    // Concurrent appends take effect in reverse order of their calls.
    let text = |round: u64, client: u64| format!("{round}.{client} ");
    let mut history = Vec::new();
    let mut whole = String::new();
    for round in 0..rounds {
        for client in 0..clients {
            let value = text(round, client).into();
            history.push(Call::new(
                KeyValueOperation::Append { key: 0, value },
                round * 100 + client,
                Some(round * 100 + 50 + client),
            ));
            whole += &text(round, clients - 1 - client);
        }
    }
    let read = |value: &str| KeyValueOperation::Get { key: 0, value: Some(value.into()) };
    history.push(Call::new(read(&whole), rounds * 100, Some(rounds * 100 + 1)));
    let mut budget = Budget { steps: 1_000_000, ..Budget::default() };
    assert!(matches!(check(&KeyValue { keys: 1 }, &history, &mut budget), Verdict::Linearizable(_)));

    // One of them is lost.
    let (lost, last) = (8 * 60 + 3, history.len() - 1);
    history[last].operation = read(&whole.replace(&text(60, 3), ""));
    let violation = explain(&KeyValue { keys: 1 }, &history, &mut Budget::default()).expect("one is missing");
    assert_eq!((violation.operation, violation.core), (last, vec![lost, last]));
    assert_eq!(violation.prefix.len(), last);
}

#[test]
fn unknown_outcomes_cost_little_and_a_budget_ends_what_costs_much() {
    // Twenty writes with unknown outcomes, and finally a read of a value that was never written.
    let write = |value: u64| Call::new(RegisterOperation::Write { value }, value, None);
    let read = |value: u64, called| Call::new(RegisterOperation::Read { value: Some(value) }, called, Some(called + 1));
    let mut history: Vec<_> = (1..=20).map(write).collect();
    history.extend((0..10).map(|round| read(round + 1, 100 + round * 10)));
    history.push(read(99, 500));
    let mut budget = Budget { steps: 1_000_000, ..Budget::default() };
    let violation = explain(&Register { initial: 0 }, &history, &mut budget).expect("nobody wrote 99");
    assert_eq!((violation.operation, violation.core), (30, vec![30]));

    // The same for a queue, where every order of operations gives a different state.
    let enqueue = |value: u64| Call::new(QueueOperation::Enqueue { value }, value, None);
    let mut history: Vec<_> = (1..=30).map(enqueue).collect();
    history.push(Call::new(QueueOperation::Dequeue { value: Some(99) }, 60, Some(70)));
    for budget in [Budget { steps: 100_000, ..Budget::default() }, Budget { bytes: 1 << 20, ..Budget::default() }] {
        assert_eq!(check(&Queue::new(), &history, &mut budget.clone()), Verdict::Unknown);
        assert_eq!(explain(&Queue::new(), &history, &mut budget.clone()), Err(Verdict::Unknown));
    }
}

/// A register that counts how often a state is compared with a later read.
#[derive(Default)]
struct Counting(Register<u64>, std::cell::Cell<u64>);

impl Model for Counting {
    type State = u64;
    type Operation = RegisterOperation<u64>;

    fn initial(&self) -> u64 {
        0
    }

    fn step(&self, state: &u64, operation: &Self::Operation) -> Option<u64> {
        self.0.step(state, operation)
    }

    fn role(&self, operation: &Self::Operation) -> super::Role {
        self.0.role(operation)
    }

    fn may_become(&self, state: &u64, shown: &Self::Operation) -> bool {
        self.1.set(self.1.get() + 1);
        self.0.shows(state, shown)
    }
}

#[test]
fn a_state_is_not_compared_with_reads_after_the_next_write() {
    let round = |value: u64| {
        [RegisterOperation::Write { value }, RegisterOperation::Read { value: Some(value) }]
            .map(|operation| Call::new(operation, 2 * value, Some(2 * value + 1)))
    };
    let (model, history) = (Counting::default(), (1..1_000).flat_map(round).collect::<Vec<_>>());
    assert!(matches!(check(&model, &history, &mut Budget::default()), Verdict::Linearizable(_)));
    assert!(model.1.get() < 3_000, "{} comparisons", model.1.get());
}
