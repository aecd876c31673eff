//! Limits the time that a search spends on explaining failures, so that its other tests get theirs.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use super::causes::Cause;
use crate::parallel::lock;

/// After this long, a user is better served by a schedule that is not the smallest.
const LONGEST: Duration = Duration::from_secs(30);
/// Once the total is spent, a failure gets this fraction of the usual time. That still explains one of a short test.
const REDUCTION: u32 = 6;

pub(super) struct Effort {
    each: Duration,
    left: Mutex<Duration>,
    /// The bugs that a detector has proved, each with the test in which it was examined.
    proved: Mutex<BTreeMap<Cause, Option<String>>>,
}

impl Effort {
    pub(super) fn new(each: Duration, total: Duration) -> Effort {
        Effort { each: each.min(LONGEST), left: total.into(), proved: Mutex::default() }
    }

    /// Returns the time for the next failure.
    pub(super) fn limit(&self) -> Duration {
        lock(&self.left).clamp(self.each / REDUCTION, self.each)
    }

    /// Charges the time of one examination. `cause` is given if the failure counts.
    pub(super) fn add(&self, time: Duration, cause: Option<&Cause>, test: Option<&str>) {
        let mut left = lock(&self.left);
        *left = left.saturating_sub(time);
        if let Some(cause) = cause.filter(|it| !it.is_assertion()) {
            lock(&self.proved).entry(cause.clone()).or_insert(test.map(str::to_owned));
        }
    }

    /// Whether another test has already shown this bug.
    pub(super) fn is_explained(&self, cause: &Cause, test: Option<&str>) -> bool {
        lock(&self.proved).get(cause).is_some_and(|first| first.as_deref() != test)
    }
}
