//! The list of a project's bugs, in the cache. A bug keeps its number through edits, and stays open until it is closed.

mod runs;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::{env, fs, mem};

use peerscope_detect::finding::TEST_FAILED;
use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::schedule::{Failure, Package, Schedule};
use peerscope_run::target::{Target, TestId};
use peerscope_run::{Error, Observer, cache};
use serde::{Deserialize, Serialize};

pub(crate) use self::runs::Runs;
use super::identity::Owner;
use super::saved::{self, Examination, Saved};
use super::{identity, schedules};

const FILE: &str = "bugs-1.json";
const MAX_BYTES: u64 = 64 << 20;
/// How many failures each bug keeps, and how many closed bugs keep their numbers in case they come back.
const MAX_FAILURES: usize = 12;
const MAX_CLOSED: usize = 50;

/// What a bug of a lab does to the course's tests, from the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Group {
    FailsTest,
    BreaksRule,
    NeedsFaults,
}

impl Group {
    pub fn heading(self) -> &'static str {
        match self {
            Group::FailsTest => "Fails a test of the lab",
            Group::BreaksRule => "Breaks a rule during the lab's tests",
            Group::NeedsFaults => "Found in scenarios, or with faults that Peerscope added",
        }
    }
}

/// A version of the project: a commit, and the files that differed from it. `None` is a deleted file.
#[derive(Clone, Hash, PartialEq, Deserialize, Serialize)]
pub struct Revision {
    pub commit: String,
    pub edits: BTreeMap<PathBuf, Option<String>>,
}

#[derive(Default, Deserialize, Serialize)]
pub struct List {
    last_number: u32,
    /// The one that was seen last comes last.
    pub bugs: Vec<Bug>,
    /// By their keys.
    revisions: BTreeMap<String, Revision>,
}

#[derive(Clone, Default, Deserialize, Serialize)]
pub struct Bug {
    pub number: u32,
    /// Its root cause and its part of the report, from when it was last seen.
    pub cause: String,
    pub details: String,
    /// The worst so far.
    pub group: Option<Group>,
    /// The runs of its tests since it was last seen.
    pub runs_since: u64,
    pub is_closed: bool,
    /// Whether the report in which it was last seen had no entry for it, because it may follow from another bug.
    #[serde(default)]
    pub is_folded: bool,
    /// The one that is the quickest to repeat comes first.
    pub failures: Vec<Occurrence>,
}

/// A failure of one test.
#[derive(Clone, Default, Deserialize, Serialize)]
pub struct Occurrence {
    /// The directory to which its paths are relative.
    pub root: PathBuf,
    /// The name of its package in reports. It is empty if it is not known.
    pub package: String,
    /// A key of the options under which it has counted, if others may excuse it.
    pub options: Option<String>,
    /// The texts of the saved failure, and of the plan that found it.
    pub schedule: String,
    pub origin: String,
    pub(crate) examination: Option<Examination>,
    /// A key of the command and the environment in which it was examined.
    pub(crate) circumstances: Option<String>,
    pub revision: Option<String>,
}

impl Occurrence {
    pub fn new(root: &Path, schedule: &Schedule, origin: &Schedule) -> Occurrence {
        Occurrence { root: root.into(), schedule: schedule.to_text(), origin: origin.to_text(), ..Default::default() }
    }

    /// Parses one of its texts, for a command with this source root.
    fn parse(&self, text: &str, root: &Path) -> Option<Schedule> {
        Schedule::parse(text).ok().map(|schedule| saved::located(schedule, &self.root, root))
    }

    /// Finds its lines in the current source below `root`.
    fn located(&self, root: &Path) -> Option<Located> {
        let schedule = self.parse(&self.schedule, root)?;
        let aim = Aim::new(&schedule, &schedules::sources(Some(root)), &Change::default());
        Some(Located { aim, package: self.package.clone() })
    }

    fn failure(&self) -> Option<Failure> {
        Schedule::parse(&self.schedule).ok()?.failure().cloned()
    }

    pub fn test(&self) -> Option<String> {
        self.failure()?.test
    }

    /// Returns the title with the test's message, if only a check of the test has failed. Its line then says little.
    pub fn failed_check(&self) -> Option<String> {
        let Failure { detector, title, .. } = self.failure()?;
        (detector? == TEST_FAILED).then_some(title)
    }

    /// Names its test, with the package if that is not the directory in which its command ran.
    pub fn describe_test(&self) -> Option<String> {
        let Failure { test, package, .. } = self.failure()?;
        match package {
            Some(package) if package.directory != "." => Some(format!("{} in {}", test?, package.directory)),
            _ => test,
        }
    }

    fn is_same_entry(&self, other: &Occurrence) -> bool {
        self.root == other.root && self.package == other.package && self.schedule == other.schedule
    }

    /// Whether it may be a failure of `test`.
    pub(crate) fn is_of(&self, test: &TestId) -> bool {
        self.test() == test.name && (self.package.is_empty() || self.package == test.package)
    }
}

impl Bug {
    fn located(&self, root: &Path) -> Vec<Located> {
        self.failures.iter().filter_map(|it| it.located(root)).collect()
    }

    /// Keeps the run in `folder`, which its details describe, for as long as it is open.
    pub(crate) fn keep_run(&mut self, runs: &Runs, folder: &Path, observer: &dyn Observer) {
        match runs.keep(self.number, folder, &self.details) {
            Ok(details) => self.details = details,
            Err(error) => observer.note(&format!("the run of bug {} was not kept: {error}", self.number)),
        }
    }

    /// Names each of its tests once.
    pub fn tests(&self) -> Vec<String> {
        BTreeSet::from_iter(self.failures.iter().filter_map(Occurrence::describe_test)).into_iter().collect()
    }

    /// Closes this bug for the tests of the `checked` failures, in which it is gone. It stays open for its other tests, because
    /// those may fail at the same line for another reason.
    pub(crate) fn close_in(&mut self, checked: &[Occurrence]) {
        let is_gone = |own: &Occurrence| {
            let is_checked = checked.iter().any(|entry| entry.is_same_entry(own));
            // A line that breaks a rule of Raft is one bug in all tests, so it is gone in the unchecked ones too.
            let blames_raft =
                |failure: Failure| identity::blames_raft(failure.detector.as_deref(), failure.at.as_deref());
            is_checked || own.failure().is_some_and(blames_raft)
        };
        if self.failures.iter().all(is_gone) {
            self.is_closed = true;
        } else {
            self.failures.retain(|failure| !is_gone(failure));
        }
    }
}

/// A failure in the current source.
struct Located {
    aim: Aim,
    /// As in its [`Occurrence`].
    package: String,
}

impl Located {
    fn package(&self) -> Option<&Package> {
        self.aim.failure.as_ref()?.package.as_ref()
    }

    /// Whether the two failures are known to be in different packages.
    fn is_in_other_package(&self, other: &Located) -> bool {
        if let (Some(own), Some(other)) = (self.package(), other.package()) {
            return own != other;
        }
        // In the lists of 0.1.4, only the name of a package is known.
        let have_names = !self.package.is_empty() && !other.package.is_empty();
        have_names && self.package != other.package
    }

    fn is_same_test(&self, other: &Located) -> bool {
        self.aim.test() == other.aim.test() && !self.is_in_other_package(other)
    }

    fn is_repeated_by_any(&self, new: &[Located]) -> bool {
        new.iter().any(|new| self.is_repeated_by(new))
    }

    /// Whether this earlier failure is to be removed from its bug in the list, now that a command has seen that bug again.
    ///
    /// `own` has the new failures of that bug, and `all_seen` has those of each bug that the command has seen.
    fn is_superseded(&self, own: &[Located], all_seen: &[Vec<Located>]) -> bool {
        // An entry that release 0.1.4 has written can hold several bugs. Those that this command has seen get their own entries.
        let is_other_bug = !self.is_repeated_by_any(own) && all_seen.iter().any(|bug| self.is_repeated_by_any(bug));
        let has_newer_failure = own.iter().any(|new| self.is_same_test(new));
        is_other_bug || has_newer_failure
    }

    /// Whether the `new` failure, whose lines are current, is the same bug.
    fn is_repeated_by(&self, new: &Located) -> bool {
        let (Some(before), Some(now)) = (&self.aim.failure, &new.aim.failure) else { return false };
        let detector = now.detector.as_deref();
        let line = now.at.as_deref();
        let has_same_root_cause = self.aim.is_same(detector, line);
        let has_same_deciding_choice = now.decided_by.is_some() && now.decided_by == before.decided_by;
        if self.is_same_test(new) {
            // One deciding choice, such as a pause at some line, can make several assertions of a test fail.
            has_same_root_cause || has_same_deciding_choice
        } else if self.is_in_other_package(new) {
            // Packages share only the bugs of their Raft.
            has_same_root_cause && identity::blames_raft(detector, line)
        } else {
            let shares_bug = Owner::of(before).shares_bug(&Owner::of(now), detector, line);
            has_same_root_cause && (shares_bug || has_same_deciding_choice)
        }
    }
}

/// Returns a key of a test `command` and of this process's environment. Counts of runs hold only for one such key.
pub(crate) fn circumstances(command: &[OsString]) -> String {
    // A shell changes these between commands.
    let is_stable = |name: &OsString| !["_", "OLDPWD", "SHLVL"].iter().any(|it| name == it);
    let environment = BTreeMap::from_iter(env::vars_os().filter(|(name, _)| is_stable(name)));
    cache::key((command, environment))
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
    pub fn load(root: &Path, observer: &dyn Observer) -> Result<List, Error> {
        List::read(&file_of(root)?, &|note| observer.note(note))
    }

    /// Reads a list from `file`. A missing file is an empty list. So is a damaged one, which is renamed and gets a `note`.
    fn read(file: &Path, note: &dyn Fn(&str)) -> Result<List, Error> {
        let mut bytes = Vec::new();
        match fs::File::open(file).and_then(|opened| opened.take(MAX_BYTES).read_to_end(&mut bytes)) {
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
    pub fn update<R>(root: &Path, observer: &dyn Observer, edit: impl FnOnce(&mut List) -> R) -> Result<R, Error> {
        let _lock = cache::lock(&cache::directory("bugs")?)?;
        let mut list = List::load(root, observer)?;
        let result = edit(&mut list);
        // A project without any bug so far gets no file.
        let has_ever_had_bug = list.last_number > 0;
        if has_ever_had_bug {
            let file = file_of(root)?;
            let open = Vec::from_iter(list.open().iter().map(|bug| bug.number));
            Runs::beside(&file).remove_all_but(&open);
            list.write(&file).map_err(|error| cache::unwritable(&file, &error))?;
        }
        Ok(result)
    }

    /// The runs of the open bugs of the project around `root`.
    pub fn runs(root: &Path) -> Result<Runs, Error> {
        Ok(Runs::beside(&file_of(root)?))
    }

    /// Replaces `file` with this list in one step. The oldest closed bugs and the unused revisions are left out.
    fn write(mut self, file: &Path) -> io::Result<()> {
        let closed = self.bugs.iter().filter(|bug| bug.is_closed).count();
        for _ in MAX_CLOSED..closed {
            if let Some(oldest) = self.bugs.iter().position(|bug| bug.is_closed) {
                self.bugs.remove(oldest);
            }
        }
        let failures = self.bugs.iter().flat_map(|bug| &bug.failures);
        let used = Vec::from_iter(failures.filter_map(|failure| failure.revision.as_ref()));
        self.revisions.retain(|key, _| used.contains(&key));

        let temporary = file.with_extension("new");
        fs::write(&temporary, serde_json::to_vec(&self)?)?;
        fs::rename(temporary, file)
    }

    /// Returns the open bugs, worst first. The folded ones come last.
    pub fn open(&self) -> Vec<&Bug> {
        let mut open = Vec::from_iter(self.bugs.iter().filter(|bug| !bug.is_closed));
        open.sort_by_key(|bug| (bug.is_folded, bug.group, bug.number));
        open
    }

    pub fn get(&mut self, number: u32) -> Option<&mut Bug> {
        self.bugs.iter_mut().find(|bug| bug.number == number)
    }

    pub fn close(&mut self, numbers: &[u32]) {
        for bug in &mut self.bugs {
            if numbers.contains(&bug.number) {
                bug.is_closed = true;
            }
        }
    }

    pub(crate) fn revision_of(&self, failure: &Occurrence) -> Option<&Revision> {
        self.revisions.get(failure.revision.as_ref()?)
    }

    /// Returns the versions in which the open bugs were last seen, from the latest.
    pub fn searched(&self) -> Vec<&Revision> {
        let open = self.bugs.iter().rev().filter(|bug| !bug.is_closed);
        let mut all = Vec::from_iter(open.filter_map(|bug| self.revision_of(bug.failures.first()?)));
        all.dedup();
        all
    }

    /// Returns the number of the bug that `failure` belongs to.
    pub(crate) fn number_of(&self, failure: &Occurrence) -> Option<u32> {
        let new = failure.located(&failure.root)?;
        let has_it = |bug: &&Bug| bug.located(&failure.root).iter().any(|old| old.is_repeated_by(&new));
        self.bugs.iter().filter(has_it).map(|bug| bug.number).min()
    }

    /// Adds the distinct bugs that one command has seen in this `revision`. Returns their numbers.
    pub fn add(&mut self, root: &Path, seen: Vec<Bug>, revision: Option<&Revision>) -> Vec<u32> {
        let key = revision.map(cache::key);
        if let (Some(key), Some(revision)) = (&key, revision) {
            self.revisions.insert(key.clone(), revision.clone());
        }

        // Bugs are compared by their lines in the current source.
        let mut earlier = Vec::from_iter(mem::take(&mut self.bugs).into_iter().map(|bug| (bug.located(root), bug)));
        let all_seen = Vec::from_iter(seen.iter().map(|bug| bug.located(root)));

        let mut added = Vec::new();
        for (mut bug, own) in seen.into_iter().zip(&all_seen) {
            for failure in &mut bug.failures {
                failure.revision.clone_from(&key);
            }
            // Two entries become one if a search finds that they have one cause.
            let same = earlier.extract_if(.., |(failures, _)| failures.iter().any(|old| old.is_repeated_by_any(own)));
            let same = Vec::from_iter(same.map(|(_, old)| old));
            bug.number = self.number_for(&same);
            // The bug inherits from its open entries the failures that no new one replaces, and the worst effect on a lab's
            // tests.
            for old in same.into_iter().filter(|old| !old.is_closed) {
                let is_kept =
                    |old: &Occurrence| old.located(root).is_some_and(|old| !old.is_superseded(own, &all_seen));
                bug.failures.extend(old.failures.into_iter().filter(is_kept));
                // The groups are ordered from the worst, so the minimum is the worst.
                bug.group = [bug.group, old.group].into_iter().flatten().min();
            }
            bug.failures.truncate(MAX_FAILURES);
            added.push(bug);
        }

        let numbers = added.iter().map(|bug| bug.number).collect();
        self.bugs = earlier.into_iter().map(|(_, bug)| bug).chain(added).collect();
        numbers
    }

    /// Returns the number for a bug that replaces the `same` entries: their lowest, preferably of an open one, or a new one.
    fn number_for(&mut self, same: &[Bug]) -> u32 {
        if let Some(first) = same.iter().min_by_key(|old| (old.is_closed, old.number)) {
            return first.number;
        }
        self.last_number = self.last_number.saturating_add(1);
        self.last_number
    }
}

/// Returns the failures of `bugs` in the packages of `target`. `root` is its source root in the working tree.
pub(crate) fn failures_in<'b>(
    bugs: &[&'b Bug],
    target: &dyn Target,
    root: &Path,
) -> Result<Vec<(Saved, &'b Occurrence)>, Error> {
    let packages = packages_of(target)?;
    let mut all = Vec::new();
    for bug in bugs {
        for failure in &bug.failures {
            let Some(schedule) = schedule_in(failure, &packages, root) else { continue };
            let saved = Saved::new(format!("bug {}", bug.number), schedule, failure.parse(&failure.origin, root));
            all.push((Saved { bug: Some(bug.number), ..saved }, failure));
        }
    }
    Ok(all)
}

/// The package of a test binary.
struct NamedPackage {
    /// What reports call it.
    name: String,
    package: Option<Package>,
}

/// Returns the package of each test binary of `target`.
fn packages_of(target: &dyn Target) -> Result<Vec<NamedPackage>, Error> {
    let mut names = BTreeMap::new();
    for test in target.tests()? {
        if let Some(binary) = test.binary {
            names.insert(binary, test.package);
        }
    }
    Ok(names.into_iter().map(|(binary, name)| NamedPackage { name, package: target.package(binary) }).collect())
}

/// Returns the schedule of `failure` for a command in `root`, if it is in one of that command's `packages`.
fn schedule_in(failure: &Occurrence, packages: &[NamedPackage], root: &Path) -> Option<Schedule> {
    let schedule = failure.parse(&failure.schedule, root)?;
    let own = schedule.failure().and_then(|failure| failure.package.clone());
    let is_unknown = own.is_none() && failure.package.is_empty();
    if packages.is_empty() || is_unknown {
        // Without packages to compare, it concerns only a command in the same directory.
        return (failure.root == root).then_some(schedule);
    }
    let found = if own.is_some() {
        packages.iter().find(|named| named.package == own)
    } else {
        // In the lists of 0.1.4, only the name of a package is known.
        packages.iter().find(|named| named.name == failure.package)
    };
    Some(schedule.in_package(found?.package.clone()))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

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

    /// A failure of `TestDouble` at the line of a shared assertion.
    fn in_package(root: &Path, directory: &str) -> Bug {
        fs::create_dir_all(root.join(directory)).unwrap();
        let (test, detector, at) = ("TestDouble".into(), "test-failed".into(), "check/check.go:8".into());
        let failure = Failure::new(Some(test), Some(detector), Some(at), "x".into(), &schedules::sources(Some(root)));
        let empty = Schedule::of(1, true, &[], &|_| None);
        let saved = empty.clone().with_failure(failure).in_package(Some(Package::new(directory.into(), None)));
        let occurrence = Occurrence { package: format!("a/{directory}"), ..Occurrence::new(root, &saved, &empty) };
        Bug { failures: vec![occurrence], ..Bug::default() }
    }

    #[test]
    fn a_list_of_0_1_4_opens_and_its_merged_bugs_are_told_apart() {
        let directory = tempfile::tempdir().unwrap();
        let (root, file) = (directory.path(), directory.path().join(FILE));
        fs::create_dir(root.join("check")).unwrap();
        fs::write(root.join("check/check.go"), include_str!("../../tests/verdicts/namesakes/check/check.go")).unwrap();
        let stored = include_str!("../../tests/cli/stored/bugs-0.1.4.json");
        fs::write(&file, stored.replace("\"/project\"", &serde_json::to_string(root).unwrap())).unwrap();
        let read = || List::read(&file, &|note| panic!("{note}")).unwrap();

        let mut list = read();
        let bug = list.get(1).unwrap();
        assert!(bug.details.contains("got 8, want 12") && bug.failures.iter().all(|it| it.examination.is_some()));
        let [of_b, of_a] = bug.failures.clone().try_into().ok().unwrap();
        bug.close_in(&[of_a]);
        assert!(!bug.is_closed && bug.failures.len() == 1 && bug.failures[0].package == "a/b");
        bug.close_in(&[of_b]);
        assert!(bug.is_closed);

        let mut list = read();
        for _ in 0..2 {
            assert_eq!(list.add(root, vec![in_package(root, "a"), in_package(root, "b")], None), [1, 2]);
            assert_eq!(Vec::from_iter(list.open().iter().map(|bug| bug.failures.len())), [1, 1]);
        }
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
