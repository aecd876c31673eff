//! Scans the repository's source files to enforce those rules of ARCHITECTURE.md that a text search can check, such as
//! which modules may import which, and how long a file may be.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use peerscope_detect::detect::registry::DETECTORS;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace is above its member")
}

/// Returns the paths and contents of all Rust sources in the repository, except build output and this file.
fn sources() -> Vec<(String, String)> {
    let mut found = Vec::new();
    let mut folders: Vec<PathBuf> =
        ["trace-macros", "analyzer", "viewer", "samples"].map(|name| root().join(name)).into();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder of the repository") {
            let path = entry.expect("an entry").path();
            if path.is_dir() && path.file_name().is_some_and(|name| name != "target") {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") && !path.ends_with("tidy.rs") {
                let name = path.strip_prefix(root()).expect("below the root").to_string_lossy().replace('\\', "/");
                found.push((name, fs::read_to_string(&path).expect("a source file")));
            }
        }
    }
    found.sort();
    assert!(found.len() > 80, "the search went wrong: {} files", found.len());
    found
}

/// Lines of `text` that are code, with their numbers.
fn code(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text.lines().enumerate().map(|(number, line)| (number + 1, line.trim()));
    lines.filter(|(_, line)| !line.starts_with("//"))
}

/// Returns the places where the code of a file under `folder` contains one of `words`.
fn uses(folder: &str, but: &[&str], words: &[&str]) -> Vec<String> {
    let mut found = Vec::new();
    let sources = sources();
    for path in but.iter().chain([&folder]) {
        assert!(sources.iter().any(|(name, _)| name.starts_with(path)), "a rule names {path}, which does not exist");
    }
    for (name, text) in sources {
        if !name.starts_with(folder) || but.iter().any(|other| name.starts_with(other)) {
            continue;
        }
        let lines = code(&text).filter(|(_, line)| words.iter().any(|word| line.contains(word)));
        found.extend(lines.map(|(number, line)| format!("{name}:{number}: {line}")));
    }
    found
}

/// The sources of the analyzer's crates, from the lowest.
const ANALYZER: [&str; 9] = [
    "analyzer/import/src/",
    "analyzer/trace/src/",
    "analyzer/detect/src/",
    "analyzer/report/src/",
    "analyzer/replay/src/",
    "analyzer/explore/src/",
    RUN,
    SEARCH,
    COMMAND,
];
const RUN: &str = "analyzer/run/";
const SEARCH: &str = "analyzer/search/src/";
const COMMAND: &str = "analyzer/src/";

/// What the crate `run` embeds, and builds with the user's compiler.
const EMBEDDED: [&str; 2] = ["analyzer/run/rust/scheduler/", "analyzer/run/rust/lab/runtime/"];

/// Returns the module of a file of `run`, `search` or the command, starting with the name of its crate.
fn module_of(file: &str) -> Option<String> {
    let roots = [
        ("analyzer/run/src/", "peerscope_run/"),
        ("analyzer/run/go/driver/", "peerscope_run/go/"),
        ("analyzer/run/rust/", "peerscope_run/rust/"),
        (SEARCH, "peerscope_search/"),
        ("analyzer/src/cli/", "peerscope_analyzer/cli/"),
    ];
    let (folder, module) = roots.into_iter().find(|(folder, _)| file.starts_with(folder))?;
    let is_root = file.ends_with("/lib.rs");
    if is_root || EMBEDDED.iter().any(|folder| file.starts_with(folder)) {
        return None;
    }
    let path = file.replacen(folder, module, 1);
    Some(path.trim_end_matches(".rs").trim_end_matches("/mod").replace('/', "::"))
}

/// As [`uses`], in all crates of the analyzer.
fn analyzer_uses(but: &[&str], words: &[&str]) -> Vec<String> {
    let but = [but, &EMBEDDED].concat();
    ANALYZER.iter().flat_map(|folder| uses(folder, &but, words)).collect()
}

const NOWHERE: [String; 0] = [];

#[test]
fn imports_run_one_way() {
    let others =
        ["peerscope_analyzer", "peerscope_format", "peerscope_dprintf", "peerscope_samples", "use peerscope::"];
    assert_eq!(uses("viewer/", &[], &others), NOWHERE, "the viewer uses only the analyzer's inner crates");
    assert_eq!(uses("", &["viewer/"], &["peerscope_viewer", "eframe", "egui"]), NOWHERE, "nobody else opens a window");

    let ours = ["use peerscope::", "peerscope_analyzer", "peerscope_samples", "peerscope_dprintf"];
    assert_eq!(uses("trace-macros/format/", &[], &ours), NOWHERE);
    assert_eq!(uses("trace-macros/dprintf/src/lib.rs", &[], &["peerscope_format", "peerscope_analyzer"]), NOWHERE);
    assert_eq!(uses("trace-macros/src/", &[], &["peerscope_analyzer", "peerscope_samples"]), NOWHERE);
    // The last two have source code of a user's program in strings.
    let guard = [
        "analyzer/src/testing/checked",
        "analyzer/run/rust/lab/rewrite/declared.rs",
        "analyzer/run/rust/lab/rewrite/tests.rs",
    ];
    let mut recorder = analyzer_uses(&guard, &["peerscope::", "peerscope_samples"]);
    // A path in backticks is advice in a message, and one in quotes names a function in a user's binary.
    recorder.retain(|line| !line.contains("`peerscope::") && !line.replace("tokio::", "").contains("\"peerscope::"));
    assert_eq!(recorder, NOWHERE);
}

fn libraries() -> impl Iterator<Item = &'static str> {
    ["trace-macros/src/", "trace-macros/format/src/", "viewer/src/"].into_iter().chain(ANALYZER)
}

/// The names that follow `root` (`crate::` or a chain of `super::`) in `text`, outside comments, tests and macro bodies.
fn imported(text: &str, root: &str) -> BTreeSet<String> {
    let text = text.split("mod tests {").next().unwrap();
    let text = code(text).map(|(_, line)| line).collect::<String>().replace("$crate::", "");
    let paths = text.split(root).skip(1).flat_map(|rest| match rest.strip_prefix('{') {
        Some(list) => list.split(';').next().unwrap().split(',').collect(),
        None => vec![rest],
    });
    paths.map(|path| path.trim().chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect()).collect()
}

#[test]
fn top_level_modules_have_no_import_cycles() {
    // These two consist of what would be one module elsewhere. The next test checks their files.
    let is_checked_by_file = |library: &&str| [RUN, SEARCH].contains(library);
    // Its plans, schedules and generators are one subject.
    let is_one_module = |library: &&str| *library == "analyzer/explore/src/";
    for library in libraries().filter(|it| !is_checked_by_file(it) && !is_one_module(it)) {
        let mut imports: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for (name, text) in sources() {
            let Some(path) = name.strip_prefix(library).filter(|path| !path.contains("tests")) else { continue };
            let module = path.split(['/', '.']).next().unwrap().trim_end_matches("_off");
            let roots = ["crate::".to_owned(), "super::".repeat(path.split('/').count())];
            let others = roots.iter().flat_map(|root| imported(&text, root)).filter(|other| other != module);
            imports.entry(module.to_owned()).or_default().extend(others);
        }
        assert!(imports.values().flatten().any(|other| imports.contains_key(other)), "no imports found in {library}");
        while let Some((leaf, _)) = imports.iter().find(|(_, all)| all.iter().all(|it| !imports.contains_key(it))) {
            imports.remove(&leaf.clone());
        }
        assert!(imports.is_empty(), "{library} has a cycle among {imports:?}");
    }
}

/// A module and its own submodules may use each other.
#[test]
fn the_files_of_the_command_have_no_import_cycles() {
    let files = BTreeMap::from_iter(sources().into_iter().filter_map(|(name, text)| Some((module_of(&name)?, text))));
    let is_inside = |inner: &str, outer: &str| inner == outer || inner.starts_with(&format!("{outer}::"));
    let mut imports: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (module, text) in &files {
        for path in text.lines().filter_map(|line| line.strip_prefix("use ")) {
            let (parent, root) = (module.rsplit_once("::").unwrap().0, module.split("::").next().unwrap());
            let path = path.replacen("super", parent, 1).replacen("self::", &format!("{module}::"), 1);
            let path = path.replacen("crate::", &format!("{root}::"), 1);
            let (prefix, names) = path.split_once('{').unwrap_or((&path, ""));
            for name in names.split([',', '}']) {
                let full = format!("{}{}", prefix.trim_end_matches(';'), name.trim());
                let file = files.keys().rfind(|other| is_inside(&full, other));
                imports.entry(module).or_default().extend(file.filter(|it| !is_inside(module, it)).map(String::as_str));
            }
        }
    }
    assert!(imports["peerscope_search::soak"].contains("peerscope_run::launcher"), "the imports were not understood");
    while let Some((leaf, _)) = imports.iter().find(|(_, all)| all.iter().all(|it| !imports.contains_key(it))) {
        imports.remove(*leaf);
    }
    assert!(imports.is_empty(), "there is a cycle among {imports:#?}");
}

#[test]
fn the_search_and_its_runs_parse_no_arguments_and_print_nothing() {
    let banned = ["clap", "println!", "io::stdout", "io::stderr", "crate::cli"];
    for folder in [SEARCH, RUN] {
        // The first only switches the console to escape sequences, and the second talks to Cargo.
        let but = [&["analyzer/run/src/os/windows.rs", "analyzer/run/build.rs"][..], &EMBEDDED].concat();
        assert_eq!(uses(folder, &but, &banned), NOWHERE);
    }
}

#[test]
fn no_source_folder_has_more_than_25_files() {
    let mut sizes: BTreeMap<String, usize> = BTreeMap::new();
    for (name, _) in sources().iter().filter(|(name, _)| libraries().any(|it| name.starts_with(it))) {
        if EMBEDDED.iter().any(|folder| name.starts_with(folder)) {
            continue;
        }
        *sizes.entry(name.rsplit_once('/').unwrap().0.to_owned()).or_default() += 1;
    }
    assert!(sizes.values().max().is_some_and(|most| *most <= 25), "{sizes:#?}");
}

#[test]
fn only_the_guard_of_tests_links_the_emitter() {
    let of = |package: &str| fs::read_to_string(root().join(package).join("Cargo.toml")).expect("a package");
    let analyzer = of("analyzer");
    let (built, _) = analyzer.split_once("[dev-dependencies]").expect("it has some");
    let emitter: Vec<_> =
        built.lines().filter(|line| line.contains("peerscope ") || line.contains(":peerscope\"")).collect();
    assert_eq!(emitter, ["testing = [\"dep:peerscope\"]", "peerscope = { workspace = true, optional = true }"]);
    for package in [
        "analyzer/trace",
        "analyzer/detect",
        "analyzer/report",
        "analyzer/explore",
        "analyzer/run",
        "analyzer/search",
        "viewer",
    ] {
        assert!(!of(package).lines().any(|line| line.split([' ', '.']).next() == Some("peerscope")), "{package}");
    }
    assert!(analyzer.contains("default = [\"cli\"]"), "the feature is opt-in");
}

#[test]
fn only_the_reader_touches_trace_files() {
    // Synthetic traces for benches are written where they are made; settings, source, findings and cause files are not traces.
    let but = [
        "replay/src/executions/files.rs",
        "replay/src/executions/sources.rs",
        "replay/src/executions/tests.rs",
        "replay/src/forwards/tests.rs",
        "report/src/labels/tests.rs",
        "report/src/project_files.rs",
        "report/src/report/ci/paths.rs",
        "report/src/report/custom/file.rs",
        "report/src/report/excerpt.rs",
        "report/src/report/provenance/diagram.rs",
        "report/src/report/search.rs",
        "report/src/report/twin/",
        "replay/src/values/files.rs",
        "replay/src/values/obvious/tests.rs",
        "replay/src/values/tests.rs",
        "report/src/rules/tests.rs",
        "report/src/settings.rs",
        "run/",
        "search/",
        "src/cli",
        "src/testing",
        "trace/src/read",
        "trace/src/testing",
    ]
    .map(|name| format!("analyzer/{name}"));
    let but = but.each_ref().map(String::as_str);
    assert_eq!(analyzer_uses(&but, &["std::fs", "fs::", "File::open", "File::create", "File::options"]), NOWHERE);
}

#[test]
fn detectors_and_facts_know_no_clock_and_no_other_detector() {
    let banned = ["std::time", "Instant", "SystemTime", "std::env", "std::io", "static mut", "super::super"];
    for folder in [
        "analyzer/detect/src/detect/",
        "analyzer/detect/src/facts",
        "analyzer/trace/src/order",
        "analyzer/trace/src/model",
    ] {
        assert_eq!(uses(folder, &[], &banned), NOWHERE);
    }
    let modules = DETECTORS.iter().map(|detector| detector.name.replace('-', "_"));
    let others: Vec<String> = modules.flat_map(|module| [format!("{module}::"), format!("::{module};")]).collect();
    let others: Vec<&str> = others.iter().map(String::as_str).collect();
    assert_eq!(uses("analyzer/detect/src/detect/detectors/", &[], &others), NOWHERE);
}

/// A misspelled constant does not compile, but a misspelled string would silently match nothing.
#[test]
fn a_detector_is_named_by_its_constant() {
    let mut literals = Vec::new();
    for (name, text) in sources() {
        // The samples list their expected findings, as tests do.
        let is_test = ["samples/", "/test_support/", "/tests/", "tests.rs", "/benches/", "/fuzz/"]
            .iter()
            .any(|it| name.contains(it));
        if is_test {
            continue;
        }
        let product = text.split("mod tests {").next().unwrap();
        for detector in DETECTORS.iter().filter(|detector| product.contains(detector.name)) {
            let (literal, module) = (format!("\"{}\"", detector.name), detector.name.replace('-', "_"));
            let constant = format!("const {}: &str = {literal};", module.to_uppercase());
            let is_declaration = |line: &str| {
                name.ends_with(&format!("/{module}.rs"))
                    || name == "analyzer/detect/src/finding.rs" && line.ends_with(&constant)
            };
            let lines = code(product).filter(|(_, line)| line.contains(&literal) && !is_declaration(line));
            literals.extend(lines.map(|(number, line)| format!("{name}:{number}: {line}")));
        }
    }
    assert_eq!(literals, NOWHERE, "use the constants of `detect::registry`");
}

#[test]
fn the_model_knows_neither_files_nor_screens() {
    let banned = ["serde", "std::path", "std::io", "anstyle", "crate::report", "crate::read", "crate::facts"];
    assert_eq!(uses("analyzer/trace/src/model", &[], &banned), NOWHERE);
}

/// The viewer's tests are exempt: they may name colours and set up any state.
const VIEWER_TESTS: &str = "viewer/tests/";

fn is_test_of_viewer(line: &str) -> bool {
    line.starts_with(VIEWER_TESTS)
        || line.split(':').next().is_some_and(|name| name.ends_with("/tests.rs") || name.contains("/tests/"))
}

/// As [`uses`], below `viewer/`, without its tests.
fn viewer_uses(but: &[&str], words: &[&str]) -> Vec<String> {
    uses("viewer/", but, words).into_iter().filter(|line| !is_test_of_viewer(line)).collect()
}

#[test]
fn one_file_of_the_viewer_names_colours() {
    // The image exporters only convert colours that are defined elsewhere.
    let but = ["viewer/src/render/colors", "viewer/src/export/raster", "viewer/src/export/svg"];
    let named = ["Color32::", "Rgba::", "Hsva::", "hex_color!", "from_rgb"];
    assert_eq!(viewer_uses(&but, &named), NOWHERE);
}

#[test]
fn one_file_of_the_viewer_turns_time_into_pixels() {
    // Code that divides by a time span, or converts its ends to pixels, duplicates `TimeScale`.
    let but = ["viewer/src/time/timescale", "viewer/benches/"];
    let by_hand = ["/ self.visible.length()", "visible.begin as f", "visible.end as f", ".begin as f32", "ts() as f32"];
    assert_eq!(viewer_uses(&but, &by_hand), NOWHERE);
}

#[test]
fn the_state_of_the_viewer_changes_by_commands() {
    let assigns = |line: &str| {
        let code = line.split(": ").nth(1).unwrap_or(line).trim_start_matches("self.").trim_start_matches("app.");
        let field = code.split([' ', '(', '[', ';']).next().unwrap_or_default();
        let after = code[field.len()..].trim_start();
        let operator = after.split(' ').next().unwrap_or_default();
        field.starts_with("state.") && matches!(operator, "=" | "+=" | "-=" | "*=" | "|=" | "&=" | "^=")
    };
    let changed: Vec<_> =
        viewer_uses(&["viewer/src/control/state"], &["state."]).into_iter().filter(|line| assigns(line)).collect();
    assert_eq!(changed, NOWHERE);
}

#[test]
fn the_viewer_reads_no_clock() {
    // Benchmarks may read the clock, and so may code that waits for another thread or program.
    let but = ["viewer/benches/", "viewer/src/ui/app/following.rs", "viewer/src/input/load", "viewer/src/ui/window.rs"];
    assert_eq!(viewer_uses(&but, &["Instant::now", "SystemTime"]), NOWHERE);
}

#[test]
fn every_lane_and_every_panel_has_its_row() {
    for (list, below) in
        [("viewer/src/data/lanes.rs", "viewer/src/data/lanes/"), ("viewer/src/ui/panels.rs", "viewer/src/ui/panels/")]
    {
        let rows = fs::read_to_string(root().join(list)).expect("a list");
        for (name, _) in sources() {
            let Some(file) = name.strip_prefix(below).and_then(|file| file.strip_suffix(".rs")) else { continue };
            if !file.contains('/') && file != "tests" {
                assert!(
                    rows.lines().any(|line| line.trim_end_matches(';').ends_with(&format!("mod {file}"))),
                    "{name}"
                );
            }
        }
    }
}

#[test]
fn the_default_build_excludes_the_viewer() {
    let cargo = fs::read_to_string(root().join("Cargo.toml")).expect("the workspace");
    let line =
        |key: &str| cargo.lines().find(|line| line.starts_with(key)).unwrap_or_else(|| panic!("{key} is missing"));
    let (all, unasked) = (line("members = ["), line("default-members = ["));
    assert!(all.contains("\"viewer\"") && !unasked.contains("\"viewer\""), "{unasked}");
    assert_eq!(all.replace(", \"viewer\"", ""), unasked.trim_start_matches("default-"), "the rest is built");
    for package in unasked.split('"').skip(1).step_by(2) {
        let cargo = fs::read_to_string(root().join(package).join("Cargo.toml")).expect("a package");
        let cargo: String = cargo.lines().filter(|line| !line.starts_with('#')).collect();
        assert!(!cargo.contains("egui") && !cargo.contains("eframe") && !cargo.contains("viewer"), "{package}");
    }
}

#[test]
fn every_module_has_a_doc_comment() {
    // A file for `include!` cannot have a module doc, so it starts with an "Included" comment instead.
    let says = |text: &str| text.starts_with("//!") || text.starts_with("// Included ");
    let silent = |(name, text): (String, String)| (!says(text.trim_start())).then_some(name);
    let silent: Vec<_> = sources().into_iter().filter_map(silent).collect();
    assert_eq!(silent, NOWHERE);
}

#[test]
fn the_judge_takes_only_values() {
    let judge =
        Vec::from_iter(sources().into_iter().filter(|(name, _)| name.starts_with("analyzer/search/src/judge/")));
    assert!(!judge.is_empty());
    for (name, text) in judge {
        for (number, line) in code(&text) {
            let banned = ["Target", "Session", "fs::", "process::", "Atomic", "Mutex", "Instant", "schedules::"];
            assert!(!banned.iter().any(|word| line.contains(word)), "{name}:{number}: {line}");
        }
    }
}

#[test]
fn there_are_no_unfinished_markers_or_ignored_tests() {
    for (name, text) in sources() {
        let text = text.replace("/XXXXXX", ""); // A template of mktemp.
        assert!(!["FIXME", "TODO", "XXX"].iter().any(|marker| text.contains(marker)), "{name} has unfinished work");
    }
    let banned = ["todo!", "unimplemented!", "dbg!(", "#[ignore"];
    // CI runs these.
    let reasons = [
        "needs a display; .ci/long gives it one",
        "needs `chromium` on PATH; .ci/long installs it",
        "needs Go; .ci/long runs it",
        "slow; .ci/long runs it",
        "heavy; .ci/run runs it",
    ];
    let in_ci = |line: &String| {
        // A fixture has an ignored test for the simulator to report.
        ["analyzer/tests/simulate/", "analyzer/tests/verdicts/", "samples/flaky/"]
            .iter()
            .any(|path| line.starts_with(path))
            && line.contains("#[ignore = ")
            || reasons.iter().any(|reason| line.contains(reason))
    };
    let left: Vec<_> = uses("", &[], &banned).into_iter().filter(|line| !in_ci(line)).collect();
    assert_eq!(left, NOWHERE);
    for (script, command) in
        [(".ci/run", "test_ignored"), (".ci/run", "test_the_rest"), (".ci/long", "-- --ignored \"${slow_tests[@]}\"")]
    {
        let text = fs::read_to_string(root().join(script)).expect("what CI does");
        assert!(text.contains(command), "{script} runs its ignored tests");
    }
}

/// CI selects and skips ignored tests by parts of their names. A name that is part of another would hide that test.
#[test]
fn the_name_of_a_heavy_or_slow_test_selects_no_test_of_another_kind() {
    let mut ignored = Vec::new();
    for (_, text) in sources() {
        for test in text.split("#[ignore = \"").skip(1) {
            let kind = test.split([';', '"']).next().unwrap();
            let name = test.split("fn ").nth(1).unwrap_or_default().split('(').next().unwrap();
            ignored.push((kind.to_owned(), name.to_owned()));
        }
    }
    let selected = Vec::from_iter(ignored.iter().filter(|(kind, _)| kind == "heavy" || kind == "slow"));
    assert!(selected.len() > 100, "found only {selected:?}");
    for (kind, name) in selected {
        let hidden = ignored.iter().find(|(other_kind, other)| other_kind != kind && other.contains(name));
        assert_eq!(hidden, None, "rename {name}");
    }
}

#[test]
fn every_detector_and_every_sample_has_its_file() {
    for detector in DETECTORS {
        let file = root().join(format!(
            "analyzer/detect/src/detect/detectors/{}/{}.rs",
            detector.family(),
            detector.name.replace('-', "_")
        ));
        let text = fs::read_to_string(&file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        assert!(text.contains("#[cfg(test)]"), "{} has no fixtures", detector.name);
    }
    for sample in peerscope_samples::registry::SAMPLES {
        let file = root().join(format!("samples/src/programs/{}.rs", sample.name.replace('-', "_")));
        let text = fs::read_to_string(&file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        assert!(text.contains(sample.lecture), "{} does not say when the lecture shows it", sample.name);
    }
}

#[test]
fn every_property_test_is_seeded() {
    let mut blocks = 0;
    for (name, text) in sources() {
        for block in text.split("proptest! {").skip(1) {
            let config = block.trim_start().strip_prefix("#![proptest_config(").and_then(|it| it.split(")]").next());
            let is_seeded = |config: &str| ["seeded(", "cases(", "RngSeed::Fixed"].iter().any(|it| config.contains(it));
            assert!(config.is_some_and(|it| is_seeded(it) && !it.contains("with_cases")), "{name} has no seed");
            blocks += 1;
        }
    }
    assert!(blocks > 30, "found only {blocks} blocks");
}

/// Cargo compiles a crate again if one of its dependencies has other features. `analyzer/Cargo.toml` aligns them.
#[cfg(target_os = "linux")]
#[test]
fn the_viewer_reuses_the_build_of_the_analyzer() {
    let units = |package: &str| -> BTreeSet<String> {
        let mut cargo = std::process::Command::new(env!("CARGO"));
        cargo.args(["tree", "--locked", "--edges=no-dev", "--prefix=none", "--format={p} {f}", "-p", package]);
        let output = cargo.current_dir(root()).output().expect("cargo runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).lines().map(|line| line.replace(" (*)", "")).collect()
    };
    let (analyzer, viewer) = (units("peerscope-analyzer"), units("peerscope-viewer"));
    assert!(analyzer.len() > 20, "{analyzer:?}");
    let demo = units("peerscope-samples");
    assert!(!demo.iter().any(|unit| unit.starts_with("peerscope-analyzer ")), "the demo must not compile the search");
    let is_in_viewer = |unit: &str| viewer.iter().any(|other| other.split(' ').next() == unit.split(' ').next());
    assert!(is_in_viewer("peerscope-report"), "{viewer:?}");
    assert!(!is_in_viewer("peerscope-analyzer"), "the viewer must not compile the search");
    // The command links the parser of Rust, in addition to the build for macros that it shares with the viewer.
    let is_linked_parser = |unit: &str| {
        ["syn ", "quote ", "proc-macro2 "].iter().any(|name| unit.starts_with(name)) && !unit.contains(",proc-macro")
    };
    let built_twice =
        Vec::from_iter(analyzer.difference(&viewer).filter(|it| is_in_viewer(it) && !is_linked_parser(it)));
    assert_eq!(built_twice, [""; 0], "the viewer enables other features of these");
}
