//! Opens a source file at a given line in the user's editor.
//!
//! No shell is involved, and the editor receives the absolute path of an existing file under the viewer's working
//! directory. A file name in a trace therefore cannot inject a command or an option.

use std::ffi::OsString;
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// The argument syntax with which an editor opens a file at a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    /// `+40 file`.
    Plus,
    /// `file:40`.
    Colon,
    /// `-g file:40`.
    Goto,
    /// `--line 40 file`.
    Line,
}

/// The known editors: their program names, their argument syntax, and whether they need a terminal.
const EDITORS: &[(&[&str], Form, bool)] = &[
    (&["vim", "nvim", "vi", "nano", "micro", "kak", "joe", "ne"], Form::Plus, true),
    (&["hx", "helix"], Form::Colon, true),
    (&["emacs", "emacsclient", "gvim", "gedit"], Form::Plus, false),
    (&["code", "code-insiders", "codium", "vscodium", "cursor", "windsurf"], Form::Goto, false),
    (&["subl", "sublime_text", "zed", "zeditor", "lapce"], Form::Colon, false),
    (&["kate", "idea", "rustrover", "clion"], Form::Line, false),
];

/// Why a line was not opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    /// No editor is configured.
    None,
    /// The editor cannot be used, for this reason.
    Unfit(String),
}

/// Opens `file`, an absolute path, at `line`. `editor` is a program with its arguments, as in `$EDITOR`.
pub(super) fn open(editor: &str, file: &Path, line: usize) -> Result<Child, Refusal> {
    let (program, args) = command_line(editor, file, line)?;
    let mut command = Command::new(&program);
    command.args(args).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.spawn().map_err(|error| Refusal::Unfit(format!("cannot start `{program}`: {error}")))
}

/// Builds the editor's command line: the program and its arguments.
fn command_line(editor: &str, file: &Path, line: usize) -> Result<(String, Vec<OsString>), Refusal> {
    let mut words = editor.split_whitespace();
    let program = words.next().ok_or(Refusal::None)?;
    let name = Path::new(program).file_stem().map(|name| name.to_string_lossy().to_lowercase()).unwrap_or_default();
    let known = EDITORS.iter().find(|(names, ..)| names.contains(&name.as_str()));
    let own: Vec<&str> = words.collect();
    let Some((_, form, needs_terminal)) = known else {
        return Err(Refusal::Unfit(format!("unsupported editor `{name}`")));
    };
    // These flags make a graphical editor run in a terminal.
    if *needs_terminal || own.iter().any(|word| ["-nw", "--no-window-system", "-t", "--tty"].contains(word)) {
        return Err(Refusal::Unfit(format!("`{name}` needs a terminal, which the viewer cannot provide")));
    }
    let mut args: Vec<OsString> = own.into_iter().map(OsString::from).collect();
    let placed = || {
        let mut placed = file.as_os_str().to_owned();
        placed.push(format!(":{line}"));
        placed
    };
    match form {
        Form::Plus => args.extend([format!("+{line}").into(), file.into()]),
        Form::Colon => args.push(placed()),
        Form::Goto => args.extend(["-g".into(), placed()]),
        Form::Line => args.extend(["--line".into(), line.to_string().into(), file.into()]),
    }
    Ok((program.to_owned(), args))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined_args(editor: &str) -> Result<String, Refusal> {
        let (program, args) = command_line(editor, Path::new("/src/a b.rs"), 40)?;
        Ok(args.iter().fold(program, |all, arg| format!("{all}|{}", arg.to_string_lossy())))
    }

    #[test]
    fn each_editor_gets_its_own_line_syntax() {
        let forms = [
            ("code --wait", "code|--wait|-g|/src/a b.rs:40"),
            ("/usr/bin/emacsclient -n", "/usr/bin/emacsclient|-n|+40|/src/a b.rs"),
            ("subl", "subl|/src/a b.rs:40"),
            ("kate", "kate|--line|40|/src/a b.rs"),
        ];
        for (editor, expected) in forms {
            assert_eq!(joined_args(editor).as_deref(), Ok(expected));
        }
    }

    #[test]
    fn terminal_unknown_and_missing_editors_are_refused() {
        let refused = |editor: &str| match joined_args(editor) {
            Err(Refusal::Unfit(why)) => why,
            other => panic!("{editor}: {other:?}"),
        };
        for editor in ["vim", "/usr/bin/nvim -u NONE", "nano", "hx", "emacs -nw", "emacsclient -t"] {
            assert!(refused(editor).contains("needs a terminal"), "{editor}");
        }
        assert!(refused("ed").contains("`ed`"));
        assert_eq!([joined_args(""), joined_args("  ")], [Err(Refusal::None), Err(Refusal::None)]);
        let error = open("/nowhere/code", Path::new("/src/a.rs"), 1).expect_err("there is no such program");
        assert!(matches!(error, Refusal::Unfit(why) if why.contains("cannot start")));
    }

    #[cfg(unix)]
    #[test]
    fn file_name_is_not_interpreted_by_a_shell() {
        use std::fs;

        let folder = tempfile::tempdir().expect("a folder");
        let [program, script, output] = ["code", "script", "said"].map(|name| folder.path().join(name));
        // A fake editor that records its arguments. It is a link to `sh`, because executing a freshly written file can
        // fail while other tests fork.
        std::os::unix::fs::symlink("/bin/sh", &program).expect("a link");
        fs::write(&script, format!("printf '%s|' \"$@\" > '{}'\n", output.display())).expect("a script");
        let hostile = Path::new("/src/$(touch x); rm -rf ~ `id`.rs");
        let mut editor = open(&format!("{} {}", program.display(), script.display()), hostile, 7).expect("it starts");
        assert!(editor.wait().expect("it ends").success());
        assert_eq!(fs::read_to_string(output).expect("it was written"), "-g|/src/$(touch x); rm -rf ~ `id`.rs:7|");
    }
}
