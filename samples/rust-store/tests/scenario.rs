//! Run this with `peerscope search -- cargo test`.

use peerscope::nodes::System;

#[test]
fn survives_faults() {
    System::start(|node| store::serve(node.addr(0), &node.addrs(0), node.dir()).unwrap())
        .put(|node, key, value| Ok(store::put(node.addr(0), key, value)?))
        .get(|node, key| Ok(store::get(node.addr(0), key)?))
        .run();
}
