//! The benchmark cases for Peerscope's own recorder: events from its macros, `tracing` events through its layer, and
//! both with recording off.

use std::hint::black_box;

use peerscope::{Builder, Peer, dprintf, event, term};
use tracing::Level;
use tracing_subscriber::layer::SubscriberExt as _;

use super::{Contender, Group, Target, floors};
use crate::measure::{Bench, integers};

/// The first contender is the reference for all others.
pub(super) const EVENTS: &[Contender] = &[
    Contender {
        name: "ours: dprintf!",
        group: Group::Event,
        targets: &[
            Target::OfFloor(2.0, floors::RECORD),
            Target::Bytes(16.0),
            Target::NoAllocation,
            Target::NoSystemCall,
        ],
        writes: true,
        run: |bench| {
            let peer = record(bench)?;
            let _in = peer.enter();
            Ok(bench.run(USUAL, |number| say(&peer, number)))
        },
    },
    Contender {
        name: "ours: event! (3 integers)",
        group: Group::Event,
        targets: &[
            Target::OfFloor(2.0, floors::RECORD),
            Target::Bytes(16.0),
            Target::NoAllocation,
            Target::NoSystemCall,
        ],
        writes: true,
        run: |bench| {
            let peer = record(bench)?;
            let _in = peer.enter();
            Ok(bench.run(USUAL, |number| {
                let [of, _, next, size] = integers(number);
                event!(peer, Progress, of = of, next = next, match = size);
            }))
        },
    },
    Contender {
        name: "ours: event!, own kind (3 integers)",
        group: Group::Event,
        targets: &[
            Target::OfFloor(2.0, floors::RECORD),
            Target::Bytes(16.0),
            Target::NoAllocation,
            Target::NoSystemCall,
        ],
        writes: true,
        run: |bench| {
            let peer = record(bench)?;
            let _in = peer.enter();
            Ok(bench.run(USUAL, |number| {
                let [of, _, next, size] = integers(number);
                event!(peer, "chain.forward", of = of, next = next, match = size);
            }))
        },
    },
    Contender {
        name: "ours: event!, own fields (3 integers)",
        group: Group::Event,
        targets: &[
            Target::OfFloor(2.0, floors::RECORD),
            Target::Bytes(16.0),
            Target::NoAllocation,
            Target::NoSystemCall,
        ],
        writes: true,
        run: |bench| {
            let peer = record(bench)?;
            let _in = peer.enter();
            Ok(bench.run(USUAL, |number| {
                let [of, _, next, size] = integers(number);
                event!(peer, Progress, of = of; txn = next, size = size);
            }))
        },
    },
    Contender {
        name: "ours: dprintf!, Layer installed",
        group: Group::Event,
        targets: &[Target::OfFloor(2.0, floors::RECORD), Target::NoAllocation],
        writes: true,
        run: |bench| {
            let peer = record(bench)?;
            let _in = peer.enter();
            install_layer()?;
            Ok(bench.run(USUAL, |number| say(&peer, number)))
        },
    },
    Contender {
        name: "ours: tracing event through the Layer",
        group: Group::Event,
        targets: &[Target::OfFloor(1.3, floors::LAYER), Target::NoAllocation, Target::NoSystemCall],
        writes: true,
        run: |bench| {
            let peer = record(bench)?;
            let _in = peer.enter();
            install_layer()?;
            Ok(bench.run(USUAL, foreign))
        },
    },
    Contender {
        name: "ours: tracing event with a message through the Layer",
        group: Group::Event,
        targets: &[Target::NoAllocation],
        writes: true,
        run: |bench| {
            let peer = record(bench)?;
            let _in = peer.enter();
            install_layer()?;
            Ok(bench.run(USUAL, |number| {
                let [peer, term, index, size] = integers(number);
                tracing::event!(Level::INFO, peer, term, index, size, "append");
            }))
        },
    },
    Contender {
        name: "ours: dprintf!, not recording",
        group: Group::Event,
        targets: &[Target::Net(1.0), Target::NoAllocation],
        writes: false,
        run: |bench| {
            let peer = Peer::new(1);
            Ok(bench.run_with_base(OFF, |number| say(&peer, number), nothing))
        },
    },
    Contender {
        name: "ours: dprintf!, left out by PEERSCOPE",
        group: Group::Event,
        targets: &[Target::Net(1.0), Target::NoAllocation],
        writes: false,
        run: |bench| {
            let peer = record_filtered(bench, "log=off")?;
            Ok(bench.run_with_base(OFF, |number| say(&peer, number), nothing))
        },
    },
    Contender {
        name: "ours: dprintf!, with a filter that names another peer",
        group: Group::Event,
        targets: &[Target::NoAllocation],
        writes: true,
        run: |bench| {
            let peer = record_filtered(bench, "peer.2=off")?;
            Ok(bench.run(USUAL, |number| say(&peer, number)))
        },
    },
    Contender {
        name: "ours: tracing event through the Layer, not recording",
        group: Group::Event,
        targets: &[Target::NoAllocation],
        writes: false,
        run: |bench| {
            install_layer()?;
            Ok(bench.run_with_base(OFF, foreign, nothing))
        },
    },
];

/// Here the base is the time with one thread.
pub(super) const THREADS: &[Contender] = &[Contender {
    name: "2 threads: ours, dprintf!",
    group: Group::Threads,
    targets: &[Target::Scale(1.9)],
    writes: true,
    run: |bench| {
        let peer = record(bench)?;
        Ok(bench.run_threads(USUAL, || |number| say(&peer, number)))
    },
}];

/// The number of events per batch.
const USUAL: u64 = 500_000;
const OFF: u64 = 5_000_000;

/// Starts recording, and returns a peer in term 3.
pub(super) fn record(bench: &Bench) -> std::io::Result<Peer> {
    record_filtered(bench, "")
}

fn record_filtered(bench: &Bench, filter: &str) -> std::io::Result<Peer> {
    Builder::new(bench.dir.join("ours.pscope")).filter(filter).start()?;
    // The first wait starts the census thread, which runs in nearly every real program.
    peerscope::thread::park_timeout(std::time::Duration::from_millis(1));
    let peer = Peer::new(1);
    term!(peer, 3);
    Ok(peer)
}

/// Records the event that this benchmark measures.
#[inline(always)]
pub(super) fn say(to: &Peer, number: u64) {
    let [peer, term, index, size] = integers(number);
    dprintf!(to, log, "append {peer} {term} {index} {size}");
}

/// Emits the same event through `tracing`.
#[inline(always)]
pub(super) fn foreign(number: u64) {
    let [peer, term, index, size] = integers(number);
    tracing::event!(Level::INFO, peer, term, index, size);
}

/// The baseline: a loop body that records nothing.
#[inline(always)]
pub(super) fn nothing(number: u64) {
    black_box(number);
}

fn install_layer() -> Result<(), tracing::subscriber::SetGlobalDefaultError> {
    tracing::subscriber::set_global_default(tracing_subscriber::registry().with(peerscope::layer()))
}
