//! Checks the arguments of tools. They come from a model, which may have been misled by any text that it has read.
//!
//! No shell is involved. What remains is to keep an argument from becoming an option, or a path outside the project.

use std::path::{Component, Path, PathBuf};

/// The test `command`, restricted to the test with this name.
pub(crate) fn select_test(command: &[String], test: Option<&str>) -> Result<Vec<String>, String> {
    let Some(test) = test else { return Ok(command.to_vec()) };
    if !test.starts_with(|c: char| c.is_alphabetic() || c == '_')
        || !test.chars().all(|c| c.is_alphanumeric() || "_:/-".contains(c))
    {
        return Err(
            "invalid `test`: expected the name of a test, with only letters, digits, `_`, `:`, `-` and `/`".into()
        );
    }
    let mut words = command.to_vec();
    match Path::new(&command[0]).file_stem().and_then(|name| name.to_str()) {
        Some("go") => {
            // Go uses the last `-run`, and passes everything after `-args` to the test.
            let end = words.iter().position(|word| word == "-args").unwrap_or(words.len());
            words.insert(end, format!("-run=^{}$", test.replace('/', "$/^")));
        }
        Some("cargo") => {
            words.extend(
                ["--", "--exact", test].into_iter().filter(|new| !command.contains(&(*new).into())).map(String::from),
            );
        }
        _ => return Err("`test` works only if the server's command is `go test` or `cargo test`".into()),
    }
    Ok(words)
}

/// The file at `path`, if it is inside `project` once all links are resolved.
pub(crate) fn file_in(project: &Path, path: &str) -> Result<PathBuf, String> {
    let file = project.join(path).canonicalize().ok().filter(|file| file.starts_with(project) && file.is_file());
    file.ok_or_else(|| format!("invalid `patch`: expected the path of a file in {}", project.display()))
}

/// `text`, if it can be nothing but a value: a git revision, or a "file:line".
pub(crate) fn word<'t>(name: &str, text: &'t str) -> Result<&'t str, String> {
    let is_plain = text.chars().all(|c| c.is_alphanumeric() || "_-./:~^@".contains(c));
    if is_plain && !text.is_empty() && !text.starts_with('-') {
        Ok(text)
    } else {
        Err(format!("invalid `{name}`: expected letters, digits and `_-./:~^@`, and no `-` at the start"))
    }
}

/// A source file, with a `:line` or `:function` after it if `text` has one.
///
/// Go names the files of a sibling package as in `../raft/raft.go`. The command finds a file of the run by the end of its
/// path, so that prefix can be dropped, and no path leads outside.
pub(crate) fn place<'t>(name: &str, text: &'t str) -> Result<&'t str, String> {
    let place = word(name, text.trim_start_matches("../"))?;
    let file = Path::new(place.split_once(':').map_or(place, |(file, _)| file));
    let is_source = file.extension().is_some_and(|extension| extension == "go" || extension == "rs");
    let is_inside = file.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
    if is_source && is_inside {
        Ok(place)
    } else {
        Err(format!("invalid `{name}`: expected the relative path of a .go or .rs file, as a report shows it"))
    }
}

/// A `file:line`. `print` would take any other text for an expression, and compile it.
pub(crate) fn line(text: &str) -> Result<&str, String> {
    let place = place("lines", text)?;
    let has_number = place.split_once(':').is_some_and(|(_, number)| number.parse::<u32>().is_ok_and(|it| it > 0));
    if has_number { Ok(place) } else { Err("invalid `lines`: expected `file:line`, such as `raft.go:40`".into()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(command: &str, test: &str) -> Result<String, String> {
        select_test(&Vec::from_iter(command.split(' ').map(String::from)), Some(test)).map(|words| words.join(" "))
    }

    #[test]
    fn a_name_selects_a_test_and_does_nothing_else() {
        assert_eq!(selected("go test . -args x", "TestA/b-c").unwrap(), "go test . -run=^TestA$/^b-c$ -args x");
        assert_eq!(selected("cargo test --lib", "bank::pays").unwrap(), "cargo test --lib -- --exact bank::pays");
        for name in ["", "-exec=sh", "A -exec=sh", "A;ls", "$(ls)", "/etc/passwd", "A\nB"] {
            assert!(selected("go test", name).is_err(), "{name}");
        }
        assert!(selected("make raft", "TestA").is_err());
        assert!(word("against", "HEAD~1").is_ok() && word("against", "--output=x").is_err());
    }

    #[test]
    fn a_place_is_in_a_source_file_of_the_project() {
        assert_eq!(place("file", "src/lib.rs:Store::put"), Ok("src/lib.rs:Store::put"));
        assert_eq!(line("../raft/raft.go:12"), Ok("raft/raft.go:12"));
        for text in ["/tmp/a.go:1", "a/../../b.go:1", "notes.txt:1", "-o.go:1", "a.go:f()", "x", ""] {
            assert!(place("file", text).is_err(), "{text}");
        }
        assert!(["a.go", "a.go:f", "a.go:0", "a.go:f:1"].iter().all(|text| line(text).is_err()));
    }

    #[cfg(unix)]
    #[test]
    fn a_patch_must_be_in_the_project() {
        let outside = tempfile::tempdir().unwrap();
        let project = outside.path().canonicalize().unwrap().join("project");
        std::fs::create_dir(&project).unwrap();
        ["in.patch", "../out.patch"].iter().for_each(|file| std::fs::write(project.join(file), "").unwrap());
        std::os::unix::fs::symlink("../out.patch", project.join("link.patch")).unwrap();
        assert_eq!(file_in(&project, "in.patch"), Ok(project.join("in.patch")));
        for path in ["../out.patch", "link.patch", ".", outside.path().join("out.patch").to_str().unwrap()] {
            assert!(file_in(&project, path).is_err(), "{path}");
        }
    }
}
