//! Lock orders in simulated Rust, and across the tests of a search.

use serde_json::{Value, json};

use crate::project::{Project, folder};

const SEARCH: &str = "peerscope search --seed 1 -j 1 -n 3 --for 60min";

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_search_joins_the_lock_orders_of_rust_tests() {
    let project = Project::new(folder("lock_orders/rust"));
    let expected = r"^warning: lock-order-inversion: different tests acquire .* in opposite orders
^  joined::draws holds `height: Mutex<usize>` \(lib.rs:18\) and acquires `heights: RwLock<Vec<usize>>` \(lib.rs:19\)
^  joined::places holds `heights: RwLock<Vec<usize>>` \(lib.rs:26\) and acquires `height: Mutex<usize>` \(lib.rs:27\)
^5 passed; 1 lock order inversion;";
    project.expect(&format!("{SEARCH} -- $TESTS joined"), 0, expected);
    project.expect(&format!("{SEARCH} --deny lock-order-inversion -- $TESTS joined"), 1, expected);
    project.expect(&format!("{SEARCH} --skip lock-order-inversion -- $TESTS joined"), 0, "not warning|; 1 lock order");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn one_simulated_rust_run_has_an_inversion_only_if_nothing_orders_its_threads() {
    let project = Project::new(folder("lock_orders/rust"));
    let test = "peerscope test --simulate --seed 1 --deny lock-order-inversion -- $TESTS";
    project.expect(&format!("{test} only_sleeps"), 1, "lock `heights` and lock `height` in opposite orders");
    project.expect(&format!("{test} ordered_by"), 0, "5 passed\nnot inversion");
    project.expect(
        &format!("{SEARCH} --deny lock-order-inversion -- $TESTS ordered_by"),
        0,
        "not warning|; 1 lock order",
    );
}

#[test]
#[ignore = "needs Go"]
fn a_search_joins_the_lock_orders_of_go_tests() {
    let project = Project::new(folder("lock_orders/go"));
    project.expect(&format!("{SEARCH} -- $TESTS"), 0, "^warning: lock-order-inversion: \n; 1 lock order inversion;");

    project.expect(&format!("{SEARCH} --deny warning --format json -- $TESTS >report.json"), 1, "");
    let report: Value = serde_json::from_slice(&std::fs::read(project.path("report.json")).unwrap()).unwrap();
    let order = |name, [held, wanted]: [&str; 2], line: u32| {
        json!({
            "name": name,
            "package": "a",
            "holds": { "lock": held, "src": format!("board.go:{line}") },
            "acquires": { "lock": wanted, "src": format!("board.go:{}", line + 2) },
        })
    };
    let [row, board] = ["a.Row.mu", "a.Board.RWMutex"];
    let inversion = json!({
        "detector": "lock-order-inversion",
        "title": "different tests acquire `a.Row.mu` and `a.Board.RWMutex` in opposite orders",
        "counts": true,
        "orders": [order("TestDraw", [row, board], 16), order("TestPlace", [board, row], 23)],
    });
    assert_eq!(report["lock_order_inversions"], json!([inversion]));

    project.expect(&format!("{SEARCH} --deny locks --format junit -- $TESTS"), 1, "<failure .*in opposite orders");
    let unknown = "^warning: lock-order-inversion\n^not checked: whether a lock order inversion across tests is new";
    project.expect(&format!("{SEARCH} --deny warning --baseline HEAD -- $TESTS"), 0, unknown);
}
