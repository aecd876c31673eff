//! Tells the user of each bug as soon as the search finds it.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Mutex;

use peerscope_explore::aim::Aim;
use peerscope_report::report::escape::clip;
use peerscope_run::Observer;
use peerscope_run::session::Session;
use peerscope_run::target::TestId;
use peerscope_trace::parallel::lock;

use crate::results::limits::MAX_REASON;
use crate::results::search::keys;
use crate::results::search::proof::Proof;
use crate::saved::{self, Saved};
use crate::suite::OnFailure;
use crate::{Verdict, schedules};

struct Announcer {
    /// The failures of the open bugs, each with the number of its bug.
    open: Vec<(Aim, u32)>,
    accepted: Vec<Aim>,
    source_root: Option<PathBuf>,
    is_lab: bool,
    observer: &'static dyn Observer,
    /// All names of the failures so far.
    seen: Mutex<BTreeSet<String>>,
}

/// Returns a function that prints a line for the first failure of each bug, unless that is among the `accepted` ones.
pub(crate) fn announcer(session: &Session, open: &[Saved], accepted: &[Saved]) -> Box<OnFailure> {
    // Find each open failure in the current source, so that a run can be compared with it.
    let mut numbered = Vec::new();
    for (aim, saved) in saved::aims(open, session).into_iter().zip(open) {
        if let Some(number) = saved.bug {
            numbered.push((aim, number));
        }
    }
    let announcer = Announcer {
        open: numbered,
        accepted: saved::aims(accepted, session),
        source_root: session.source_root().map(PathBuf::from),
        is_lab: session.checker.packages.as_ref().is_some_and(|packages| packages.is_lab()),
        observer: session.options.observer,
        seen: Mutex::default(),
    };
    Box::new(move |test, verdict| announcer.announce(test, verdict))
}

impl Announcer {
    /// Prints a line for a failure of `test`, unless it is accepted or an earlier failure had the same bug.
    fn announce(&self, test: &TestId, verdict: &Verdict) {
        if self.accepted.iter().any(|aim| verdict.is(aim)) {
            return;
        }
        let mut seen = lock(&self.seen);
        let is_first = seen.is_empty();
        let is_new_in_test = seen.insert(format!("{test:?} {}", verdict.cause()));
        if !is_new_in_test {
            return;
        }

        // Failures belong to one bug if they share a name, or the number of an open bug.
        let mut names = keys::names(test, verdict, &schedules::sources(self.source_root.as_deref()));
        let mut open_bug_label = String::new();
        if let Some((_, number)) = self.open.iter().find(|(aim, _)| verdict.is(aim)) {
            open_bug_label = format!(" bug {number} again");
            names.push(open_bug_label.clone());
        }

        let is_new_bug = !names.iter().any(|name| seen.contains(name));
        // As in the report, the unproved failures of a cluster are not listed one by one.
        let is_in_cluster = self.is_lab || test.is_scenario();
        let is_folded = is_in_cluster && !is_first && Proof::of(verdict, self.is_lab) != Proof::Proved;
        if is_new_bug && !is_folded {
            self.observer
                .note(&format!("found{open_bug_label}: {} [{test}]", clip(&cause_in_words(verdict), MAX_REASON)));
        }
        seen.extend(names);
    }
}

/// Returns the cause of a failure that an experiment has found, or else its finding.
fn cause_in_words(verdict: &Verdict) -> String {
    if let Some(write) = verdict.lost_write() {
        return write.text.clone();
    }
    match verdict.choice_of_assertion() {
        Some(choice) => choice.text.clone(),
        None => verdict.cause(),
    }
}
