//! The lock order inversions that only several tests of a search show together.

use peerscope_detect::detect::detectors::joined_orders::{self, JoinedOrders, TestedOrder};
use peerscope_detect::detect::detectors::lock_order_inversion::DETECTOR;
use peerscope_explore::is_test_code;
use peerscope_report::report::{Options, WARNING};
use peerscope_run::target::TestId;
use peerscope_trace::text::enumerate;

use super::Summary;
use crate::judge::account::Weight;
use crate::schedules;

/// No run has shown the deadlock, or that it is possible.
pub(crate) const ADVICE: &str =
    "These calls can deadlock if they overlap on the same objects. To find out, search a test that overlaps them.";

pub(crate) struct Inversion {
    pub(crate) orders: joined_orders::Inversion<TestId>,
    /// Whether it fails the search. Otherwise it is only a warning.
    pub(crate) counts: bool,
}

impl Inversion {
    pub(crate) const DETECTOR: &str = DETECTOR.name;

    pub(crate) fn title(&self) -> String {
        let locks = Vec::from_iter(self.orders.iter().map(|order| format!("`{}`", order.held.lock)));
        let orders = if locks.len() == 2 { "in opposite orders" } else { "in a cyclic order" };
        format!("different tests acquire {} {orders}", enumerate(&locks))
    }
}

/// Says what the test of `order` does, without its name.
pub(crate) fn describe(TestedOrder { held, wanted, .. }: &TestedOrder<TestId>) -> String {
    format!("holds `{}` ({}) and acquires `{}` ({})", held.lock, held.src, wanted.lock, wanted.src)
}

/// Enters the inversions among the lock `orders` of a search that had these `checks`.
pub(super) fn enter(summary: &mut Summary, orders: &JoinedOrders<TestId>, checks: &Options) {
    let (found, is_whole) = {
        let sources = schedules::sources(summary.source_root.as_deref());
        orders.inversions(|src| is_test_code(src, &sources))
    };
    let counts = checks.deny.iter().any(|name| name == WARNING || DETECTOR.matches(name));
    summary.inversions = found.into_iter().map(|orders| Inversion { orders, counts }).collect();
    if !is_whole {
        summary.gaps.add(Weight::Lesser, "some lock orders across tests, because there are too many");
    }
}

/// In a comparison with an older revision, only new failures count, and that revision's lock orders are unknown.
pub(crate) fn leave_uncounted(summary: &mut Summary) {
    if summary.inversions.iter().any(|inversion| inversion.counts) {
        summary.gaps.add(Weight::Lesser, "whether a lock order inversion across tests is new, so it does not count");
    }
    for inversion in &mut summary.inversions {
        inversion.counts = false;
    }
}
