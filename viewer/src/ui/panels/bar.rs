//! The menu bar at the top of the window. Besides the menus, it shows the open file's name, the loading progress and a
//! summary of the findings.

use eframe::egui::containers::menu::MenuBar;
use std::time::Duration;

use eframe::egui::{Button, KeyboardShortcut, RichText, ScrollArea, Ui};
use peerscope_detect::finding::Severity;
use peerscope_report::report::Report;
use peerscope_report::report::escape::{clip, escape};
use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::read::Problem;
use peerscope_trace::vocabulary::Body;

use crate::control::command::{Command, NAMED, Named, sign};
use crate::control::recent::Recent;
use crate::control::state::{Loaded, State, Theme, Told, told};
use crate::control::tab::Tab;
use crate::data::words::{self, names};
use crate::input::load::Progress;
use crate::render::colors::Palette;

/// How often the load progress is repainted.
const PROGRESS: Duration = Duration::from_millis(150);
/// The height of the bar and of a menu's margins, in points.
const ABOVE_MENU: f32 = 48.0;
/// Longer file names are truncated.
const MAX_NAME: usize = 60;
/// A longer reason for a test failure is truncated. The tooltip shows more of it.
const MAX_WHY: usize = 50;
/// The maximum number of problems in their chip's tooltip. The details panel lists more.
const MAX_PROBLEMS: usize = 12;

/// The menus, each with a title and the names of its commands. An empty name is a separator.
const MENUS: &[(&str, &[&str])] = &[
    ("File", &["open", "open-folder", "reload", "save-picture", "", "copy", "open-source", "", "quit"]),
    (
        "View",
        &[
            "zoom-in",
            "zoom-out",
            "fit",
            "fit-selection",
            "measure-since",
            "",
            "pan-left",
            "pan-right",
            "scroll-up",
            "scroll-down",
            "",
            "toggle-arrows",
            "toggle-heartbeats",
            "toggle-past",
            "toggle-edges",
            "",
            "next-grouping",
            "toggle-follow",
            "next-axis",
            "next-theme",
        ],
    ),
    (
        "Lanes",
        &[
            "filter-lanes",
            "hide-lane",
            "hide-other-lanes",
            "show-all-lanes",
            "toggle-alone",
            "",
            "toggle-all-groups",
            "move-up",
            "move-down",
        ],
    ),
    (
        "Go",
        &[
            "toggle-palette",
            "toggle-search",
            "next-hit",
            "previous-hit",
            "",
            "next-finding",
            "previous-finding",
            "next-witness",
            "previous-witness",
            "",
            "bookmark",
            "next-bookmark",
            "previous-bookmark",
            "",
            "back",
            "forward",
            "clear-selection",
        ],
    ),
    (
        "Step",
        &[
            "next-event",
            "previous-event",
            "next-change",
            "previous-change",
            "",
            "next-on-lane",
            "previous-on-lane",
            "lane-above",
            "lane-below",
            "",
            "came-from",
            "led-to",
        ],
    ),
    (
        "Show",
        &[
            "toggle-comparison",
            "previous-difference",
            "next-difference",
            "toggle-story",
            "draw-range",
            "draw-past",
            "toggle-full-log",
            "toggle-own-lines",
            "toggle-columns",
        ],
    ),
    (
        "Code",
        &[
            "toggle-source",
            "close-executions",
            "list-executions",
            "previous-execution",
            "next-execution",
            "previous-statement",
            "next-statement",
        ],
    ),
    ("Help", &["toggle-legend", "toggle-help"]),
];

/// The commands that open and close a tab. The Panels menu stands for them.
const TOGGLES: [(Tab, Command); 7] = [
    (Tab::Findings, Command::ToggleFindings),
    (Tab::Details, Command::ToggleDetails),
    (Tab::Events, Command::ToggleEvents),
    (Tab::Waiting, Command::ToggleWaiting),
    (Tab::Statistics, Command::ToggleStatistics),
    (Tab::Log, Command::ToggleLog),
    (Tab::Cluster, Command::ToggleCluster),
];

/// The tab that `command` opens or closes.
pub(crate) fn toggled_by(command: &Command) -> Option<Tab> {
    TOGGLES.iter().find(|(_, toggle)| toggle == command).map(|(tab, _)| *tab)
}

/// Shows the menu bar. `progress` is that of a running load.
pub fn show(
    ui: &mut Ui,
    state: &State,
    loaded: Option<&Loaded>,
    progress: Option<Progress>,
    commands: &mut Vec<Command>,
) {
    MenuBar::new().ui(ui, |ui| {
        for (title, names) in MENUS {
            if *title == "Help" {
                ui.menu_button("Panels", |ui| fitted(ui, |ui| panels(ui, state, loaded, commands)));
            }
            ui.menu_button(*title, |ui| fitted(ui, |ui| menu(ui, names, state, commands)));
        }
        ui.separator();
        if let Some(loaded) = loaded {
            let (name, all) = name(loaded);
            ui.label(RichText::new(name).strong()).on_hover_text(all);
            ui.separator();
            super::picker::show(ui, state, loaded, commands);
        }
        if let Some(progress) = progress {
            ui.label(doing(progress));
            // Repainting more often would take CPU time from the load.
            ui.ctx().request_repaint_after(PROGRESS);
        }
        if state.live {
            live(ui, state, commands);
        }
        if let Some(loaded) = loaded {
            chips(ui, loaded, commands);
        }
    });
}

/// Shows the chip for a growing run, which toggles following its end.
fn live(ui: &mut Ui, state: &State, commands: &mut Vec<Command>) {
    let text = if state.at_end { "live, following" } else { "live" };
    let chip = Button::new(text).selected(state.at_end);
    let about = "The trace is still being written. Click to start or stop following new events.";
    if ui.add(chip).on_hover_text(about).clicked() {
        commands.push(Command::ToggleFollow);
    }
}

/// Lets a menu scroll in a window that is too short for it.
fn fitted(ui: &mut Ui, entries: impl FnOnce(&mut Ui)) {
    let height = ui.ctx().content_rect().height() - ABOVE_MENU;
    ScrollArea::vertical().min_scrolled_height(height).max_height(height).show(ui, entries);
}

/// The Panels menu, which opens and closes each tab.
fn panels(ui: &mut Ui, state: &State, loaded: Option<&Loaded>, commands: &mut Vec<Command>) {
    let height = ui.ctx().content_rect().height();
    for tab in Tab::ALL {
        let is_shown = loaded.is_some_and(|loaded| state.shows(tab, loaded, height));
        let key = key_of(tab).map(|key| sign(key, ui.ctx().os().is_mac())).unwrap_or_default();
        let button = Button::new(tab.title()).shortcut_text(key).selected(is_shown);
        let is_offered = loaded.is_some_and(|loaded| loaded.offers(tab));
        if ui.add_enabled(is_offered, button).on_hover_text(tab.about()).clicked() {
            commands.push(if is_shown { Command::CloseTab(tab) } else { Command::OpenTab(tab) });
        }
    }
    ui.separator();
    if ui.button("Reset layout").clicked() {
        commands.push(Command::ResetLayout);
    }
}

fn key_of(tab: Tab) -> Option<&'static KeyboardShortcut> {
    let is_toggle = |command: &Command| match tab {
        Tab::Source => *command == Command::ToggleSource,
        _ => toggled_by(command) == Some(tab),
    };
    NAMED.iter().find(|named| is_toggle(&named.command))?.keys.first()
}

fn menu(ui: &mut Ui, names: &[&str], state: &State, commands: &mut Vec<Command>) {
    for name in names {
        let Some(named) = NAMED.iter().find(|named| named.name == *name) else {
            ui.separator();
            continue;
        };
        let key = named.keys.first().map(|key| sign(key, ui.ctx().os().is_mac())).unwrap_or_default();
        let button = Button::new(title(named, state)).shortcut_text(key).selected(is_on(named, state));
        if ui.add(button).clicked() {
            commands.push(named.command.clone());
            ui.close();
        }
        if named.command == Command::AskForFolder && !state.settings.recent.is_empty() {
            ui.menu_button("Open recent", |ui| {
                state.settings.recent.iter().for_each(|one| recent(ui, one, commands));
            });
        }
    }
}

/// Shows a button that reopens a recent trace.
pub(crate) fn recent(ui: &mut Ui, recent: &Recent, commands: &mut Vec<Command>) {
    let name = RichText::new(recent.name());
    let name = if recent.is_gone { name.weak().strikethrough() } else { name };
    let button = ui.add(Button::new(name).right_text(RichText::new(recent.place()).weak()));
    if button.clicked() {
        commands.push(Command::Open(recent.files()));
        ui.close();
    }
}

/// The menu title of a command. Commands that cycle through values also show the current one.
fn title(named: &Named, state: &State) -> String {
    if named.command == Command::NextGrouping {
        return format!("{}: now {}", named.title, state.settings.grouping.name());
    }
    let now = match (&named.command, state.settings.theme) {
        (Command::NextTheme, Theme::System) => "system",
        (Command::NextTheme, Theme::Light) => "light",
        (Command::NextTheme, Theme::Dark) => "dark",
        _ => return named.title.to_owned(),
    };
    format!("{}: now {now}", named.title)
}

/// Whether the command is a toggle that is currently on.
fn is_on(named: &Named, state: &State) -> bool {
    match named.command {
        Command::ToggleArrows => state.settings.arrows,
        Command::ToggleHeartbeats => state.settings.heartbeats,
        Command::TogglePast => state.settings.past,
        Command::ToggleEdges => state.settings.edges,
        Command::ToggleHelp => state.help,
        Command::ToggleSource => state.shows_source,
        Command::ToggleAlone => state.alone,
        Command::ToggleFollow => state.at_end,
        Command::TogglePalette => state.palette,
        Command::ToggleLegend => state.legend,
        _ => false,
    }
}

/// The names of the open files: a short form, and the full paths.
fn name(loaded: &Loaded) -> (String, String) {
    let all: Vec<String> = loaded.paths.iter().map(|path| escape(&path.to_string_lossy()).into_owned()).collect();
    let first = loaded.paths.first().map(|path| path.file_name().unwrap_or(path.as_os_str()).to_string_lossy());
    let first = first.map(|first| clip(&escape(&first), MAX_NAME).into_owned()).unwrap_or_default();
    let first = loaded.test_in_numbered_folder().unwrap_or(first);
    let short = if all.len() > 1 { format!("{first} and {} more", all.len() - 1) } else { first };
    (short, clip(&all.join("\n"), 2_000).into_owned())
}

/// Formats the progress of a load: its stage, and a percentage if that is known.
pub fn doing(progress: Progress) -> String {
    match progress.share {
        Some(share) => format!("{}… {:.0} %", progress.doing, (share * 100.0).clamp(0.0, 100.0)),
        None => format!("{}…", progress.doing),
    }
}

fn chips(ui: &mut Ui, loaded: &Loaded, commands: &mut Vec<Command>) {
    let palette = Palette::of(ui.visuals());
    match &loaded.report {
        None => {
            ui.label(RichText::new(loaded.unjudged()).color(palette.text_weak()));
        }
        Some(report) => {
            let text = RichText::new(summary(report, loaded.told()));
            let text = match report.worst() {
                Some(severity) => text.color(palette.severity(severity)).strong(),
                None => text.color(palette.text()),
            };
            let chip = ui.button(text).on_hover_text("Show findings and coverage gaps");
            if chip.clicked() {
                match loaded.told().first() {
                    Some(first) => commands.push(Command::SelectFinding(first.finding)),
                    None => commands.push(Command::ToggleFindings),
                }
            }
        }
    }
    if let Some(first) = loaded.failed().first() {
        let (text, whole) = failure(loaded.run.trace(), loaded.failed());
        let text = RichText::new(text).color(palette.text_strong()).strong();
        if ui.button(text).on_hover_text(whole).clicked() {
            commands.push(Command::Select(*first));
        }
    }
    let problems = loaded.run.unexpected_problems();
    if let Some(first) = problems.first() {
        let more = if problems.len() > 1 { format!(" and {} more", problems.len() - 1) } else { String::new() };
        let chip =
            RichText::new(format!("{}{more}", words::problem(first.kind))).color(palette.severity(Severity::Warning));
        let mut all: Vec<String> = problems.iter().take(MAX_PROBLEMS).map(one_problem).collect();
        if problems.len() > MAX_PROBLEMS {
            all.push(format!("and {} more", problems.len() - MAX_PROBLEMS));
        }
        ui.label(chip).on_hover_text(all.join("\n"));
    }
}

/// Describes the failed tests with the first one's reason, in a short and a long form.
fn failure(trace: &Trace, ends: &[EventId]) -> (String, String) {
    let why = ends.first().and_then(|end| match trace.event(*end).body() {
        Body::TestEnd(body) => body.why,
        _ => None,
    });
    // Assertion libraries lay out their messages in indented lines.
    let why = why.map(|why| Vec::from_iter(why.split_whitespace()).join(" "));
    let several = if ends.len() > 1 { format!("{} tests failed", ends.len()) } else { "test failed".into() };
    let of_length = |most: usize| match &why {
        Some(why) => format!("{several}: {}", clip(&escape(why), most)),
        None => several.clone(),
    };
    (of_length(MAX_WHY), of_length(1_000))
}

fn one_problem(problem: &Problem) -> String {
    clip(&escape(&format!("{}: {}", words::problem(problem.kind), problem.detail)), 300).into_owned()
}

/// Summarizes a report in a few words.
pub fn verdict(report: &Report) -> String {
    summary(report, &told(report))
}

fn summary(report: &Report, bugs: &[Told]) -> String {
    let count = |number: usize, what: &str| (number > 0).then(|| names::count(number, what));
    let of = |severity: Severity| bugs.iter().filter(|bug| report.findings[bug.finding].severity == severity).count();
    let gaps = count(report.not_checked().len(), "coverage gap");
    let info = of(Severity::Info);
    let found = [
        count(of(Severity::Error), "error"),
        count(of(Severity::Warning), "warning"),
        (info > 0).then(|| format!("{info} info")),
    ];
    let found: Vec<String> = found.into_iter().flatten().collect();
    if !found.is_empty() {
        return found.into_iter().chain(gaps).collect::<Vec<_>>().join(", ");
    }
    match gaps {
        _ if report.checked_nothing() => "nothing was checked".into(),
        Some(gaps) => format!("no findings, {gaps}"),
        None if report.is_complete() => "clean".into(),
        None => "no findings, but the trace is incomplete".into(),
    }
}

#[cfg(test)]
mod tests {
    use peerscope_report::report::{GapNote, ProblemNote, TraceNote};

    use super::*;

    #[test]
    fn menus_contain_every_command_exactly_once() {
        let in_menus: Vec<&str> =
            MENUS.iter().flat_map(|(_, names)| *names).copied().filter(|name| !name.is_empty()).collect();
        for named in NAMED {
            let in_panels = usize::from(toggled_by(&named.command).is_some());
            assert_eq!(in_menus.iter().filter(|name| **name == named.name).count() + in_panels, 1, "{}", named.name);
        }
        assert_eq!(in_menus.len() + TOGGLES.len(), NAMED.len());
    }

    #[test]
    fn verdict_is_clean_only_with_full_coverage() {
        let mut report = Report::default();
        assert_eq!(verdict(&report), "clean");
        let torn = ProblemNote { what: "truncated", detail: String::new() };
        report.traces.push(TraceNote { problems: vec![torn], ..TraceNote::default() });
        assert_eq!(verdict(&report), "no findings, but the trace is incomplete");
        let gap = GapNote::new("test", peerscope_detect::finding::Gap::everywhere(""));
        report.gaps = ["a", "b", "b"].map(|why| GapNote { why: why.into(), ..gap.clone() }).into();
        assert_eq!(verdict(&report), "no findings, 2 coverage gaps");
    }
}
