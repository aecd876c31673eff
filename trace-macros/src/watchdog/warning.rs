//! The text of the watchdog's warning about a chain of overdue waits.

use std::fmt::Write as _;

use super::overdue::Chain;
use super::picture::{Picture, at, lasting};

/// Formats `chain`, its end first.
pub(super) fn text(picture: &Picture, chain: &Chain<'_>) -> String {
    let mut text = format!("--- peerscope: warning: overdue wait{}; it may only be slow ---\n", at(&chain.line()));
    if let Some(holder) = chain.silent_holder {
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "  {} is running or blocked in untracked code", picture.task(holder.id));
        text += &picture.held_locks(holder.task);
    }
    for link in chain.links.iter().rev() {
        let (who, lasted) = (picture.task(link.id), lasting(picture.now, link.wait.since));
        let what = if link.request.is_some() { "for a reply".to_owned() } else { picture.wait(&link.wait.on) };
        let _ = writeln!(text, "  {who} has waited {lasted}{} {what}", at(&link.wait.src));
        if let Some(request) = link.request {
            let _ = writeln!(text, "      sent its request{}", at(&request.src));
        }
        text += &picture.held_locks(link.task);
    }
    match chain.others {
        0 => text,
        1 => text + "  1 more task waits with it\n",
        more => format!("{text}  {more} more tasks wait with it\n"),
    }
}

#[cfg(test)]
mod tests {
    use peerscope_format::vocabulary::Kind;

    use super::super::hangs::Waits;
    use super::super::history::History;
    use super::super::overdue::Late;
    use super::super::picture::{On, Task, Wait};
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    /// A task that has waited at `line` from the start.
    fn waits(on: On, line: &str) -> Task {
        let mut task = Task::default();
        task.waits.push(Wait { since: 0, src: Some(line.into()), on, is_timed: false });
        task
    }

    fn wants_lock(line: &str) -> Task {
        waits(On::Lock("7".into()), line)
    }

    fn receives_under_lock() -> Task {
        let mut task = waits(On::Other(Kind::ChanRecv, "chan 1".into()), "a.rs:2");
        task.holds.push(("7".into(), 0, Some("a.rs:1".into())));
        task
    }

    fn picture(tasks: impl IntoIterator<Item = Task>) -> Picture {
        let mut picture = Picture::default();
        picture.tasks.extend(tasks.into_iter().enumerate().map(|(id, task)| (id.to_string(), task)));
        picture.now = 6 * SECOND;
        picture
    }

    fn warnings(picture: &Picture) -> String {
        let history = History::default();
        let chains = Late::new(picture, &history, 5 * SECOND).chains(&Waits::new());
        chains.iter().map(|chain| text(picture, chain)).collect()
    }

    #[test]
    fn chains_that_end_at_one_line_are_one_warning_that_begins_there() {
        let tasks = [wants_lock("b.rs:1"), receives_under_lock(), wants_lock("b.rs:1"), wants_lock("c.rs:1")];
        let expected = "\
--- peerscope: warning: overdue wait at a.rs:2; it may only be slow ---
  task 1 has waited 6.0 s at a.rs:2 to receive
      holds lock 7 for 6.0 s at a.rs:1
  task 0 has waited 6.0 s at b.rs:1 for lock 7, held by task 1
  2 more tasks wait with it
";
        assert_eq!(warnings(&picture(tasks)), expected);
    }

    #[test]
    fn a_pool_that_shares_its_receiver_is_idle() {
        assert_eq!(warnings(&picture([wants_lock("a.rs:1"), receives_under_lock()])), "");
    }

    #[test]
    fn a_chain_is_dropped_if_its_end_is_not_late() {
        let (mut timed, mut recent) = (receives_under_lock(), receives_under_lock());
        timed.waits[0].is_timed = true;
        recent.waits[0].since = 2 * SECOND;
        for holder in [timed, recent] {
            assert_eq!(warnings(&picture([wants_lock("b.rs:1"), holder])), "");
        }
    }

    #[test]
    fn only_the_permits_of_a_pool_are_owed() {
        let mut picture = picture([waits(On::Other(Kind::SemWait, "sem 1".into()), "a.rs:1")]);
        assert_eq!(warnings(&picture), "");
        picture.pools.insert("sem 1".into());
        assert!(warnings(&picture).ends_with("task 0 has waited 6.0 s at a.rs:1 for permits\n"));
    }
}
