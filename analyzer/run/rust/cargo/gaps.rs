//! What the runs of a binary cannot check because of how it was built. Each of its traces gets these gaps.

use std::fs;
use std::path::{Path, PathBuf};

use peerscope_detect::recorded;

use super::event::{self, Event};
use crate::rust::lab::rewrite::Course;

const SCENARIOS: &str = "scenarios";

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Gap {
    pub(super) text: String,
    /// What the user has asked for, if all of that stays unchecked.
    asked: Option<&'static str>,
    /// One of the kinds in [`recorded`].
    kind: Option<&'static str>,
}

impl Gap {
    pub(super) fn lesser(text: String) -> Gap {
        Gap { text, asked: None, kind: None }
    }

    pub(super) fn of_scenarios(text: String) -> Gap {
        Gap { text, asked: Some(SCENARIOS), kind: None }
    }

    /// The gap of a lab that runs as the student has written it. `why` includes the remedy.
    pub(super) fn of_unedited_lab(course: Course, why: &str) -> Gap {
        match course {
            Course::TalentPlan => Gap::of_scenarios(format!("Raft's state, messages and scenarios, because {why}")),
            // This course has no scenarios.
            Course::MadRaft => Gap {
                text: format!("Raft's state and messages, because {why}"),
                asked: Some("Raft's rules"),
                kind: None,
            },
        }
    }

    /// The gap of nodes that run a Raft. The analyzer drops it if terms are recorded.
    pub(super) fn of_undeclared_raft(name: &str) -> Gap {
        let remedy = "declare it with `peerscope::raft_state!`, and its messages with `sent!` and `received!`";
        let text = format!("the Raft state in `{name}` was not recognized: {remedy}");
        Gap { text, asked: None, kind: Some(recorded::UNRECOGNIZED_RAFT) }
    }

    pub(super) fn event(&self) -> Event {
        let mut event = event::warning(0, &self.text);
        event.fields.extend(self.asked.map(|asked| ("asked", asked.into())));
        event.fields.extend(self.kind.map(|kind| (recorded::GAP, kind.into())));
        event
    }
}

/// The edits that a binary and its dependencies were compiled without, each with a detail. `scheduler/tools/gaps.rs` writes
/// this list.
pub(super) struct MissingEdits(Vec<(String, String)>);

impl MissingEdits {
    pub(super) fn of(binary: &Path) -> MissingEdits {
        let list = file_beside(binary, "gaps").and_then(|path| fs::read_to_string(path).ok()).unwrap_or_default();
        let lines = list.lines().filter_map(|line| line.split_once('\t'));
        MissingEdits(lines.map(|(edit, detail)| (edit.to_owned(), detail.to_owned())).collect())
    }

    /// The version of a tokio that our edit did not fit. It is a gap only in a run that has async tasks.
    pub(super) fn tokio(&self) -> Option<String> {
        self.0.iter().find(|(edit, _)| edit == "tokio").map(|(_, version)| version.clone())
    }

    pub(super) fn gaps(&self, course: Option<Course>) -> Vec<Gap> {
        self.0.iter().filter_map(|(edit, detail)| describe(edit, detail, course)).collect()
    }
}

fn describe(edit: &str, detail: &str, course: Option<Course>) -> Option<Gap> {
    let cause = format!("Peerscope's edited copy does not compile ({detail})");
    let why = format!("{cause}; simplify that line, or record the lab with an adapter");
    let why_scenario = format!("{cause}; restore the course's signatures, or pass `--scenarios never`");
    Some(match edit {
        "solution" | "network" => Gap::of_unedited_lab(course?, &why),
        "madsim" => {
            let why = format!("Peerscope's edit does not fit madsim {detail}; use madsim 0.1, or its adapter");
            Gap::of_unedited_lab(course?, &why)
        }
        "raft_scenario" => Gap::of_scenarios(format!("scenarios for Raft, because {why_scenario}")),
        "store_scenario" => Gap::of_scenarios(format!("scenarios for the key/value service, because {why_scenario}")),
        "declared" => Gap::lesser(format!("the lines of assignments, because {cause}; simplify that line")),
        _ => return None,
    })
}

/// The file with this `extension` that the wrapper has written for a binary.
pub(super) fn file_beside(binary: &Path, extension: &str) -> Option<PathBuf> {
    let own = binary.with_extension(extension);
    if own.is_file() {
        return Some(own);
    }
    // Cargo runs a program or an example as a link or a copy, whose name lacks the hash.
    let directory = binary.parent().filter(|directory| !directory.ends_with("deps"))?;
    let prefix = format!("{}-", binary.file_name()?.to_str()?.replace('-', "_"));
    let is_candidate = |list: &PathBuf| {
        let name = list.file_name().unwrap_or_default().to_string_lossy();
        name.starts_with(&prefix) && list.extension().is_some_and(|it| it == extension)
    };
    let folders = [directory.to_owned(), directory.join("deps")];
    let files = folders.iter().flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path());
    files.filter(is_candidate).find(|list| fs::read(list.with_extension("")).ok() == fs::read(binary).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_has_the_list_of_the_build_that_it_is_a_copy_of() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("deps")).unwrap();
        for (name, text) in [
            ("deps/my_app-01", "old"),
            ("deps/my_app-01.gaps", "tokio\t1.20.0\n"),
            ("deps/my_app-02", "new"),
            ("deps/my_app-02.gaps", "tokio\t1.28.2\n"),
            ("deps/my_app-03", "edited"),
            ("my-app", "new"),
        ] {
            fs::write(root.path().join(name), text).unwrap();
        }
        let tokio = |binary: &str| MissingEdits::of(&root.path().join(binary)).tokio();
        assert_eq!(tokio("my-app").as_deref(), Some("1.28.2"));
        assert_eq!(tokio("deps/my_app-01").as_deref(), Some("1.20.0"));
        assert_eq!(tokio("deps/my_app-03"), None);
    }

    #[test]
    fn a_lab_without_an_edit_lacks_a_whole_check() {
        for (edit, course, expected) in [
            ("solution", Some(Course::TalentPlan), Some("scenarios")),
            ("network", Some(Course::TalentPlan), Some("scenarios")),
            ("raft_scenario", Some(Course::TalentPlan), Some("scenarios")),
            ("store_scenario", Some(Course::TalentPlan), Some("scenarios")),
            ("solution", Some(Course::MadRaft), Some("Raft's rules")),
            ("madsim", Some(Course::MadRaft), Some("Raft's rules")),
            ("declared", None, None),
        ] {
            let gap = describe(edit, "DETAIL", course).unwrap();
            assert_eq!(gap.asked, expected, "{edit}");
            assert!(gap.text.contains("DETAIL") && gap.text.contains("; "), "{}", gap.text);
        }
    }
}
