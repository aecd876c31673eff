//! Makes random edits that do not change behavior, to formatted Go or Rust source.

use regex::Regex;

/// The imports of the prints have names that no program uses.
const GO_IMPORTS: &str = "import addedFmt \"fmt\"\nimport addedLog \"log\"";
const GO_USES: &str = "var _, _ = addedFmt.Println, addedLog.Printf";
/// A function that Peerscope treats like a lab's `DPrintf`.
const GO_DEBUG: &str = "func DPrintfNUMBER(format string, a ...interface{}) {}";

const GO_PRINTS: [&str; 4] = [
    "DPrintfNUMBER(\"at %+v\", struct{ A int }{1})",
    "addedLog.Printf(\"here: %v\", map[int]int{1: 2, 3: 4})",
    "addedFmt.Println(\"here\")",
    "if true {\naddedFmt.Println(\"here\")\n}",
];
const RUST_PRINTS: [&str; 3] =
    ["eprintln!(\"at {:?}\", Some((1, \"a\")));", "println!(\n\"here\"\n);", "if true {\neprintln!(\"here\");\n}"];

pub(super) struct Editor {
    state: u64,
    files: usize,
}

impl Editor {
    pub(super) fn new(seed: u64) -> Editor {
        Editor { state: seed, files: 0 }
    }

    fn below(&mut self, limit: usize) -> usize {
        self.state = self.state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.state >> 33) as usize % limit
    }

    /// Moves a function, and adds about one print, comment or blank line to every other block.
    pub(super) fn edit(&mut self, source: &str, is_go: bool) -> String {
        let opens_block =
            Regex::new(r"^\s*((pub\S* )?(async )?fn|func|if|for|while|loop|go func|defer func)\b.*\{$").unwrap();
        let prints: &[&str] = if is_go { &GO_PRINTS } else { &RUST_PRINTS };
        let mut lines = Vec::from_iter(source.lines());
        self.move_function(&mut lines);
        let mut edited = vec!["// Every line moves.", ""];
        for line in lines {
            edited.push(line);
            if is_go && line.starts_with("package ") {
                edited.push(GO_IMPORTS);
            }
            if opens_block.is_match(line) {
                match self.below(8) {
                    0 => edited.push(""),
                    1 => edited.push("// A comment."),
                    2..=4 => edited.push(prints[self.below(prints.len())]),
                    _ => {}
                }
            }
        }
        if is_go {
            edited.extend([GO_USES, GO_DEBUG]);
        }
        self.files += 1;
        edited.join("\n").replace("DPrintfNUMBER", &format!("DPrintf{}", self.files)) + "\n"
    }

    /// Moves one to the end of its file or block. The order of tests and of `init` functions is behavior.
    fn move_function(&mut self, lines: &mut [&str]) {
        let function = Regex::new(r"^\s*((pub\S* )?(async )?fn|func) .*\{$").unwrap();
        let is_ordered = Regex::new(r"^func (Test|Example|Fuzz|init)").unwrap();
        let can_move = |start: &usize| {
            // An attribute or a doc comment would have to move too.
            let stands_alone = lines[start - 1].is_empty();
            stands_alone && function.is_match(lines[*start]) && !is_ordered.is_match(lines[*start])
        };
        let starts = Vec::from_iter((1..lines.len()).filter(can_move));
        if starts.is_empty() {
            return;
        }
        let start = starts[self.below(starts.len())];
        let indentation = |line: &str| line.len() - line.trim_start().len();
        let own = indentation(lines[start]);
        let closes = |index: &usize| lines[*index].trim() == "}" && indentation(lines[*index]) == own;
        let end = (start..lines.len()).find(closes).unwrap();
        let is_outside = |index: &usize| !lines[*index].is_empty() && indentation(lines[*index]) < own;
        let limit = (end..lines.len()).find(is_outside).unwrap_or(lines.len());
        lines[start..limit].rotate_left(end + 1 - start);
    }
}
