//! The list of a project's bugs, in the cache. A bug keeps its number through edits, and stays open until it is closed.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::{fs, mem};

use serde::{Deserialize, Serialize};

use super::saved::{self, Examination, Saved};
use super::schedules;
use crate::explore::aim::Aim;
use crate::explore::change::Change;
use crate::explore::schedule::Schedule;
use crate::runner::target::Target;
use crate::runner::{Error, Observer, cache};

const FILE: &str = "bugs-1.json";
const MAX_BYTES: u64 = 64 << 20;
/// How many failures each bug keeps, and how many closed bugs keep their numbers in case they come back.
const MAX_FAILURES: usize = 12;
const MAX_CLOSED: usize = 50;

/// What a bug of a lab does to the course's tests, from the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Group {
    FailsTest,
    BreaksRule,
    NeedsFaults,
}

impl Group {
    pub(crate) fn heading(self) -> &'static str {
        match self {
            Group::FailsTest => "Fails a test of the course",
            Group::BreaksRule => "Breaks a rule during the course's tests",
            Group::NeedsFaults => "Not seen without Peerscope's faults",
        }
    }
}

/// A version of the project: a commit, and the files that differed from it. `None` is a deleted file.
#[derive(Clone, Hash, PartialEq, Deserialize, Serialize)]
pub(crate) struct Revision {
    pub(crate) commit: String,
    pub(crate) edits: BTreeMap<PathBuf, Option<String>>,
}

#[derive(Default, Deserialize, Serialize)]
pub(crate) struct List {
    last_number: u32,
    /// The one that was seen last comes last.
    pub(crate) bugs: Vec<Bug>,
    /// By their keys.
    revisions: BTreeMap<String, Revision>,
}

#[derive(Clone, Default, Deserialize, Serialize)]
pub(crate) struct Bug {
    pub(crate) number: u32,
    /// Its root cause and its part of the report, from when it was last seen.
    pub(crate) cause: String,
    pub(crate) details: String,
    /// The worst so far.
    pub(crate) group: Option<Group>,
    /// The runs of its tests since it was last seen.
    pub(crate) runs_since: u64,
    pub(crate) is_closed: bool,
    /// The one that is the quickest to repeat comes first.
    pub(crate) failures: Vec<Occurrence>,
}

/// A failure of one test.
#[derive(Clone, Default, Deserialize, Serialize)]
pub(crate) struct Occurrence {
    /// The directory to which its paths are relative.
    pub(crate) root: PathBuf,
    /// It is empty if it is not known.
    pub(crate) package: String,
    /// A key of the options under which it has counted, if others may excuse it.
    pub(crate) options: Option<String>,
    /// The texts of the saved failure, and of the plan that found it.
    pub(crate) schedule: String,
    pub(crate) origin: String,
    pub(crate) examination: Option<Examination>,
    pub(crate) revision: Option<String>,
}

impl Occurrence {
    pub(crate) fn new(root: &Path, schedule: &Schedule, origin: &Schedule) -> Occurrence {
        Occurrence { root: root.into(), schedule: schedule.to_text(), origin: origin.to_text(), ..Default::default() }
    }

    /// Parses one of its texts, for a command with this source root.
    fn parse(&self, text: &str, root: &Path) -> Option<Schedule> {
        Schedule::parse(text).ok().map(|schedule| saved::located(schedule, &self.root, root))
    }

    fn aim(&self, root: &Path) -> Option<Aim> {
        Some(Aim::new(&self.parse(&self.schedule, root)?, &schedules::sources(Some(root)), &Change::default()))
    }

    pub(crate) fn test(&self) -> Option<String> {
        Schedule::parse(&self.schedule).ok()?.failure()?.test.clone()
    }
}

impl Bug {
    fn aims(&self, root: &Path) -> Vec<Aim> {
        self.failures.iter().filter_map(|it| it.aim(root)).collect()
    }
}

/// Whether the `new` failure, whose lines are current, has the root cause of the `old` one.
fn is_same(old: &Aim, new: &Aim) -> bool {
    let Some((before, now)) = old.failure.as_ref().zip(new.failure.as_ref()) else { return false };
    let is_same_test = before.test == now.test;
    old.is_same(now.detector.as_deref(), now.at.as_deref()) && (now.at.is_some() || is_same_test)
        || is_same_test && now.decided_by.is_some() && now.decided_by == before.decided_by
}

/// Returns the Go module or Cargo workspace around `directory`, or else its repository.
pub(crate) fn project_of(directory: &Path) -> PathBuf {
    let directory = directory.canonicalize().unwrap_or_else(|_| directory.into());
    let is_project = |folder: &&Path| ["go.mod", "Cargo.lock", ".git"].iter().any(|it| folder.join(it).exists());
    directory.ancestors().find(is_project).unwrap_or(&directory).into()
}

fn file_of(root: &Path) -> Result<PathBuf, Error> {
    Ok(cache::directory("bugs")?.join(format!("{}-{FILE}", cache::key(project_of(root)))))
}

impl List {
    /// Reads the list of the project around `root`.
    pub(crate) fn load(root: &Path, observer: &dyn Observer) -> Result<List, Error> {
        List::read(&file_of(root)?, &|note| observer.note(note))
    }

    fn read(file: &Path, note: &dyn Fn(&str)) -> Result<List, Error> {
        let mut bytes = Vec::new();
        match fs::File::open(file).and_then(|it| it.take(MAX_BYTES).read_to_end(&mut bytes)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(List::default()),
            result => result.map_err(Error::at(file))?,
        };
        serde_json::from_slice(&bytes).or_else(|error| {
            let aside = file.with_extension("damaged");
            fs::rename(file, &aside).map_err(Error::at(file))?;
            note(&format!("the list of bugs is damaged ({error}), so it is now empty; see {}", aside.display()));
            Ok(List::default())
        })
    }

    /// Changes the list of the project around `root`. Other commands wait meanwhile.
    pub(crate) fn update<R>(
        root: &Path,
        observer: &dyn Observer,
        edit: impl FnOnce(&mut List) -> R,
    ) -> Result<R, Error> {
        let _lock = cache::lock(&cache::directory("bugs")?)?;
        let mut list = List::load(root, observer)?;
        let result = edit(&mut list);
        if list.last_number > 0 {
            let file = file_of(root)?;
            list.write(&file).map_err(|error| cache::unwritable(&file, &error))?;
        }
        Ok(result)
    }

    fn write(mut self, file: &Path) -> io::Result<()> {
        let excess = self.bugs.iter().filter(|bug| bug.is_closed).count().saturating_sub(MAX_CLOSED);
        self.bugs.extract_if(.., |bug| bug.is_closed).take(excess).for_each(drop);
        let used = Vec::from_iter(self.bugs.iter().flat_map(|bug| &bug.failures).flat_map(|it| &it.revision));
        self.revisions.retain(|key, _| used.contains(&key));
        let temporary = file.with_extension("new");
        fs::write(&temporary, serde_json::to_vec(&self)?)?;
        fs::rename(temporary, file)
    }

    /// Returns the open bugs, worst first.
    pub(crate) fn open(&self) -> Vec<&Bug> {
        let mut open = Vec::from_iter(self.bugs.iter().filter(|bug| !bug.is_closed));
        open.sort_by_key(|bug| (bug.group, bug.number));
        open
    }

    pub(crate) fn get(&mut self, number: u32) -> Option<&mut Bug> {
        self.bugs.iter_mut().find(|bug| bug.number == number)
    }

    pub(crate) fn close(&mut self, numbers: &[u32]) {
        self.bugs.iter_mut().for_each(|bug| bug.is_closed |= numbers.contains(&bug.number));
    }

    pub(crate) fn revision_of(&self, failure: &Occurrence) -> Option<&Revision> {
        self.revisions.get(failure.revision.as_ref()?)
    }

    /// Returns the versions in which the open bugs were last seen, from the latest.
    pub(crate) fn searched(&self) -> Vec<&Revision> {
        let open = self.bugs.iter().rev().filter(|bug| !bug.is_closed);
        let mut all = Vec::from_iter(open.filter_map(|bug| self.revision_of(bug.failures.first()?)));
        all.dedup();
        all
    }

    /// Returns the number of the bug that `failure` belongs to.
    pub(crate) fn number_of(&self, failure: &Occurrence) -> Option<u32> {
        let new = failure.aim(&failure.root)?;
        let has_it = |bug: &&Bug| bug.aims(&failure.root).iter().any(|old| is_same(old, &new));
        self.bugs.iter().filter(has_it).map(|bug| bug.number).min()
    }

    /// Adds the distinct bugs that one command has seen in this `revision`. Returns their numbers.
    pub(crate) fn add(&mut self, root: &Path, seen: Vec<Bug>, revision: Option<&Revision>) -> Vec<u32> {
        let key = revision.map(cache::key);
        self.revisions.extend(key.clone().zip(revision.cloned()));
        let mut earlier = Vec::from_iter(mem::take(&mut self.bugs).into_iter().map(|bug| (bug.aims(root), bug)));
        for mut bug in seen {
            bug.failures.iter_mut().for_each(|it| it.revision.clone_from(&key));
            let aims = bug.aims(root);
            let is_repeated = |old: &Aim| aims.iter().any(|new| is_same(old, new));
            // Two entries become one if a search finds that they have one cause.
            let same = Vec::from_iter(earlier.extract_if(.., |it| it.0.iter().any(is_repeated)).map(|it| it.1));
            let first = same.iter().min_by_key(|old| (old.is_closed, old.number));
            self.last_number = self.last_number.saturating_add(first.is_none().into());
            bug.number = first.map_or(self.last_number, |old| old.number);
            for old in same.into_iter().filter(|old| !old.is_closed) {
                bug.group = bug.group.into_iter().chain(old.group).min();
                let tests = Vec::from_iter(bug.failures.iter().map(|it| (it.package.clone(), it.test())));
                let is_other = |it: &Occurrence| !tests.contains(&(it.package.clone(), it.test()));
                bug.failures.extend(old.failures.into_iter().filter(is_other));
            }
            bug.failures.truncate(MAX_FAILURES);
            self.bugs.push(bug);
        }
        let numbers = self.bugs.iter().map(|bug| bug.number).collect();
        self.bugs.splice(..0, earlier.into_iter().map(|(_, bug)| bug));
        numbers
    }
}

/// Returns the failures of `bugs` in the packages of `target`. `root` is its source root in the working tree.
pub(crate) fn failures_in<'b>(
    bugs: &[&'b Bug],
    target: &dyn Target,
    root: &Path,
) -> Result<Vec<(Saved, &'b Occurrence)>, Error> {
    let tests = target.tests()?;
    let has_packages = tests.iter().any(|test| !test.package.is_empty());
    let mut all = Vec::new();
    for (bug, failure) in bugs.iter().flat_map(|bug| bug.failures.iter().map(move |it| (bug, it))) {
        let applies = match has_packages && !failure.package.is_empty() {
            true => tests.iter().any(|test| test.package == failure.package),
            false => failure.root == root,
        };
        if applies && let Some(schedule) = failure.parse(&failure.schedule, root) {
            let saved = Saved::new(format!("bug {}", bug.number), schedule, failure.parse(&failure.origin, root));
            all.push((Saved { bug: Some(bug.number), ..saved }, failure));
        }
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::explore::schedule::Failure;

    const SOURCE: &str = "func vote() {\n\tone()\n}\nfunc commit() {\n\ttwo()\n}\n";

    fn bug(root: &Path, places: &[&str]) -> Bug {
        let failure = |at: &&str| {
            let (sources, empty) = (schedules::sources(Some(root)), Schedule::of(1, true, &[], &|_| None));
            let at = Some(at.to_string());
            let failure = Failure::new(Some("TestA".into()), Some("double-vote".into()), at, "x".into(), &sources);
            Occurrence::new(root, &empty.clone().with_failure(failure), &empty)
        };
        Bug { failures: places.iter().map(failure).collect(), ..Bug::default() }
    }

    #[test]
    fn a_bug_keeps_its_number_through_edits_and_in_other_packages() {
        let directory = tempfile::tempdir().unwrap();
        let (root, service) = (directory.path(), &directory.path().join("kv"));
        fs::create_dir(service).unwrap();
        fs::write(root.join("a.go"), SOURCE).unwrap();
        let mut list = List::default();
        assert_eq!(list.add(root, vec![bug(root, &["a.go:2"]), bug(root, &["a.go:5"])], None), [1, 2]);

        fs::write(root.join("a.go"), format!("func added() {{\n\tone()\n}}\n{}", SOURCE.replace("two", "edited")))
            .unwrap();
        assert_eq!(list.add(root, vec![bug(root, &["a.go:2"]), bug(root, &["a.go:8"])], None), [3, 2]);
        assert_eq!(list.open().len(), 3, "the first one is not forgotten");

        list.close(&[1]);
        assert_eq!(list.add(service, vec![bug(service, &["../a.go:5"])], None), [1]);
        assert_eq!(list.add(root, vec![bug(root, &["a.go:2", "a.go:8"])], None), [2]);
        assert_eq!(Vec::from_iter(list.open().iter().map(|bug| bug.number)), [1, 2]);
    }

    #[test]
    fn a_damaged_list_is_reported_and_set_aside() {
        let directory = tempfile::tempdir().unwrap();
        let (root, file, notes) = (directory.path(), directory.path().join(FILE), Cell::new(0));
        let read = || List::read(&file, &|_| notes.set(notes.get() + 1)).unwrap().open().len();
        let mut list = List::default();
        list.add(root, vec![bug(root, &["a.go:2"])], None);
        list.write(&file).unwrap();
        assert_eq!((read(), notes.get()), (1, 0));
        let text = fs::read(&file).unwrap();
        for end in 0..text.len() {
            fs::write(&file, &text[..end]).unwrap();
            assert_eq!((read(), notes.get()), (0, end + 1));
            assert_eq!(fs::read(file.with_extension("damaged")).unwrap(), text[..end]);
        }
    }
}
