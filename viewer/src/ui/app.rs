//! Defines [`App`], the whole content of the viewer's window: the open trace, the view state, the timeline and the
//! panels.
//!
//! In each frame, it collects the results of background work, draws the UI, and applies the user's commands.

mod axes;
mod bookmarks;
mod editor;
mod files;
mod following;
mod fonts;
mod keys;
mod message;
mod offers;
mod options;
mod outside;
mod panes;
mod past;
mod places;
mod questions;
mod recent;
mod saving;
mod searching;
mod sharing;
#[cfg(test)]
mod tests;
mod welcome;
mod wish;

use std::path::PathBuf;
use std::sync::Arc;
use std::thread;

use eframe::egui::{CentralPanel, Context, Frame, Margin, Panel, ThemePreference, Ui, ViewportCommand};
use peerscope_report::report::Report;

use self::bookmarks::Keeper;
use self::files::Asking;
use self::following::Following;
#[cfg(test)]
pub(crate) use self::fonts::install as install_fonts;
use self::message::Message;
use self::offers::Menu;
use self::outside::Editing;
use self::panes::{Measured, Panes};
use self::recent::Looking;
use self::saving::{Saved, Saving};
use self::searching::Searching;
use crate::analysis::past::LookingBack;
use crate::args::{At, Wish};
use crate::control::command::Command;
use crate::control::state::{Effect, Loaded, Settings, State, Theme};
use crate::data::run::Run;
use crate::data::scene::Scene;
use crate::input::load::{Loading, Step};
use crate::input::search::Search;
use crate::render::colors::{self, Palette};
use crate::time::axis::Axis;
use crate::ui::panels::bar::{self, Bar};
use crate::ui::panels::{focus, help, legend, palette};
use crate::ui::{latest, timeline};

/// A request to load a run, and its progress.
#[derive(Clone, Default)]
struct Attempt {
    paths: Vec<PathBuf>,
    /// The position to go to after loading.
    at: Option<At>,
    /// Whether this reloads the open run.
    again: bool,
    /// Whether its outline is shown.
    is_outlined: bool,
    /// Whether the run is open, so that only the check remains.
    is_open: bool,
    /// Whether this reloads a live run that has grown.
    is_live: bool,
    /// The axis for which the scene is built.
    axis: Axis,
}

/// The viewer application. It is independent of any native window, so tests and screenshots can drive it.
pub struct App {
    /// What is visible and selected.
    pub state: State,
    /// The open run.
    pub loaded: Option<Loaded>,
    /// The load in progress.
    pub loading: Option<Loading>,
    /// The preferred axis, which is used for every run that supports it.
    axis: Axis,
    /// The rebuild of the open run's scene for that axis, while it is in progress.
    redrawing: Option<Loading>,
    /// The request of the current or most recent load.
    attempt: Attempt,
    /// The last load that failed, until the user dismisses it. A retry is shown at once, even if the run has grown.
    failed: Option<Attempt>,
    /// The id of the finding that was selected before a reload.
    reselect: Option<String>,
    /// The position to go to as soon as it can be resolved.
    at: Option<At>,
    /// Whether a report has arrived that the state has not processed yet.
    has_new_report: bool,
    /// The options from the command line. The view is taken once it is shown.
    wish: Wish,
    /// The areas of the last frame.
    measured: Option<Measured>,
    /// Whether a picture is of the timeline rather than of the open tab, if the user has chosen.
    pictures_timeline: Option<bool>,
    /// The open menu of a right click.
    menu: Option<Menu>,
    /// The passing run that `--compare` names. It belongs to the first run that is opened.
    passing: Vec<PathBuf>,
    searching: Searching,
    /// The results of the `peerscope search` that the run belongs to.
    search: Option<Search>,
    /// The watcher of the open run, if that is still growing.
    following: Option<Following>,
    keeper: Keeper,
    looking: Looking,
    /// The context with which background threads wake the window.
    context: Option<Context>,
    /// The running computation of the selected event's causal past.
    looking_back: Option<LookingBack>,
    editing: Editing,
    /// The `peerscope` command, which counts and lists the executions of lines.
    peerscope: Option<PathBuf>,
    message: Option<Message>,
    asking: Option<Asking>,
    saving: Saving,
    wants_dialog: bool,
    /// Whether the last native dialog that was requested is for a folder.
    pub(crate) wants_folder: bool,
    is_styled: bool,
    /// Whether to wait for background work instead of showing partial results, as screenshots must.
    is_patient: bool,
}

impl App {
    /// Creates an app for screenshots, which shows nothing of a run until it has fully loaded.
    pub fn patient(settings: Settings) -> App {
        App { is_patient: true, ..App::new(settings) }
    }

    /// Creates an app without a run.
    pub fn new(settings: Settings) -> App {
        App {
            state: State::new(settings),
            loaded: None,
            loading: None,
            axis: Axis::default(),
            redrawing: None,
            attempt: Attempt::default(),
            failed: None,
            reselect: None,
            at: None,
            has_new_report: false,
            wish: Wish::default(),
            measured: None,
            pictures_timeline: None,
            menu: None,
            passing: Vec::new(),
            searching: Searching::default(),
            search: None,
            following: None,
            keeper: Keeper::default(),
            looking: Looking::default(),
            context: None,
            looking_back: None,
            editing: Editing::default(),
            peerscope: None,
            message: None,
            asking: None,
            saving: Saving::No,
            wants_dialog: false,
            wants_folder: false,
            is_styled: false,
            is_patient: false,
        }
    }

    /// Starts opening `paths` as one run, and goes to `at` once it has loaded.
    pub fn open(&mut self, context: &Context, mut paths: Vec<PathBuf>, at: Option<At>) {
        match Search::resolve(&mut paths) {
            Ok(search) => self.search = search,
            Err(why) => return self.message = Some(Message::refused(&why)),
        }
        self.passing = std::mem::take(&mut self.wish.compare);
        self.following = None;
        self.state.set_live(false);
        self.load(context, Attempt { paths, at, ..Attempt::default() });
    }

    /// Whether all background work is done: the run is loaded and checked, or has failed, and the requested view is
    /// shown.
    pub fn is_settled(&self) -> bool {
        let is_up_to_date = self.following.as_ref().is_none_or(Following::is_up_to_date);
        let is_loaded = self.loading.is_none() && self.redrawing.is_none();
        let is_known = !self.keeper.is_busy() && !self.looking.is_busy() && !self.is_filtering();
        let is_answered = !self.is_waiting_for_answer();
        let is_idle = is_known && self.looking_back.is_none() && is_up_to_date && !self.is_saving();
        is_loaded && is_idle && is_answered && self.at.is_none() && !self.has_new_report
    }

    /// The one-line message that is currently shown, if any.
    pub fn message(&self) -> Option<&str> {
        self.message.as_ref().map(|message| message.text.as_str())
    }

    /// The current message if it reports a failure, such as an unreadable file or an invalid position.
    pub fn failure(&self) -> Option<&str> {
        self.message.as_ref().filter(|message| message.is_failure()).map(|message| message.text.as_str())
    }

    /// Whether the user has requested the native file dialog since the last call. The caller then shows it, and passes
    /// the result to [`App::chose`].
    pub fn takes_dialog(&mut self) -> bool {
        std::mem::take(&mut self.wants_dialog)
    }

    /// Handles the result of the native file dialog. `None` means that it was canceled or could not be shown.
    pub fn chose(&mut self, context: &Context, paths: Option<Vec<PathBuf>>) {
        match paths.filter(|paths| !paths.is_empty()) {
            Some(paths) => {
                self.asking = None;
                self.open(context, paths, None);
            }
            None => {
                self.asking.get_or_insert_with(Asking::default).no_dialog();
                context.request_repaint();
            }
        }
    }

    /// Draws one frame in `ui`, handles the user's input, and updates the state.
    pub fn show(&mut self, ui: &mut Ui) {
        let context = ui.ctx().clone();
        if !self.is_styled {
            colors::install(&context);
            fonts::install(&context);
            if self.is_patient {
                latest::be_patient(&context);
            }
            self.is_styled = true;
            // The fonts take effect in the next frame. Anything drawn now would lack glyphs.
            context.request_repaint();
            return;
        }
        self.set_theme(&context);
        self.poll_recent(&context);
        self.poll();
        self.keep_up(&context);
        self.poll_bookmarks(&context);
        self.look_back(&context);
        self.poll_editor();
        self.refilter(&context);
        let mut commands = Vec::new();
        files::dropped(&context, &mut commands);
        if self.asking.is_none() && !self.asks_for_path() {
            let is_covered = self.state.help || self.state.legend || self.state.palette || self.state.noting.is_some();
            keys::pressed(&context, is_covered, &mut commands);
            if !commands.is_empty() {
                self.state.led_by_keys(context.pointer_hover_pos().map(|at| (at.x, at.y)));
            }
        }
        self.panels(ui, &mut commands);
        self.context_menu(&context);
        files::hovered(&context);
        if self.state.help {
            help::show(&context, &mut commands);
        }
        if self.state.legend {
            legend::show(&context, &mut commands);
        }
        if self.state.palette {
            palette::show(&context, &self.state, self.loaded.as_ref(), &mut commands);
        } else {
            palette::forget(&context);
        }
        self.ask(&context, &mut commands);
        self.poll_saving(&context);
        focus::ring(&context, Palette::of(ui.visuals()).accent());
        if !commands.is_empty() {
            for command in &commands {
                self.apply(&context, command);
            }
            context.request_repaint();
        }
        if self.go_to_place() | self.go_to_view(&context) {
            // As after a key press, show no tooltip for whatever is now under the pointer.
            self.state.led_by_keys(context.pointer_hover_pos().map(|at| (at.x, at.y)));
            context.request_repaint();
        }
        self.poll_answers(&context);
    }

    /// Executes one command, and any effect that it requests.
    pub fn apply(&mut self, context: &Context, command: &Command) {
        // Clearing the selection also dismisses the message, so that this is possible by keyboard.
        if *command == Command::ClearSelection {
            (self.message, self.failed) = (None, None);
        }
        if *command == Command::ShowAllLanes {
            self.clear_filter();
        }
        if *command == Command::Back && self.stays_on_axis() {
            return;
        }
        let effect = self.state.apply(command, self.loaded.as_ref());
        self.ask_for(context, command);
        match effect {
            None => {}
            Some(Effect::AskForFolder) => self.browse(true),
            Some(Effect::AskForFiles) => self.asking = Some(Asking::default()),
            Some(Effect::SavePicture) => self.ask_to_save(Saved::Picture),
            Some(Effect::Open(paths)) => self.open(context, paths, None),
            Some(Effect::Share) => self.ask_to_save(Saved::Report),
            Some(Effect::EditFilter) => self.focus_filter(),
            Some(Effect::ClearFilter) => self.clear_filter(),
            Some(Effect::Hit { forward }) => self.hit(context, forward),
            Some(Effect::Follow) => self.toggle_follow(context),
            Some(Effect::FollowIfGrowing) => self.follow_if_growing(),
            Some(Effect::AskForLanes) => timeline::ask_for_lanes(context),
            Some(Effect::BookmarkTime) => self.bookmark_time(context),
            Some(Effect::KeepBookmarks) => self.keep_bookmarks(),
            Some(Effect::Say(why)) => self.message = Some(Message::note(why)),
            Some(Effect::NextAxis) => self.next_axis(context),
            Some(Effect::DrawOn(axis)) => self.draw_on(context, axis),
            Some(Effect::Copy) => self.copy(context),
            Some(Effect::OpenSource) => self.open_source(context),
            Some(Effect::Quit) => context.send_viewport_cmd(ViewportCommand::Close),
            Some(Effect::Reload) => {
                let open = self.loaded.as_ref().map(|loaded| loaded.paths.clone());
                // A reload before the check has finished must still go to the `--at` position.
                let at = self.at.clone().filter(|_| self.attempt.is_open);
                let again = || Some(Attempt { paths: open?, at, again: true, ..Attempt::default() });
                if let Some(attempt) = self.failed.take().or_else(again) {
                    self.load(context, attempt);
                }
            }
        }
    }

    fn load(&mut self, context: &Context, attempt: Attempt) {
        let wake = context.clone();
        // A new load makes the previous message obsolete. A live reload clears only a load failure.
        if !attempt.is_live || self.failed.is_some() {
            self.message = None;
        }
        self.reads_again();
        self.failed = None;
        self.has_new_report = false;
        self.at.clone_from(&attempt.at);
        let attempt = Attempt { is_open: false, is_outlined: false, axis: self.axis, ..attempt };
        // A reload needs no outline, because the previous run is still shown.
        let wants_outline = !attempt.again && !self.is_patient && self.axis == Axis::Real;
        let (paths, settings) = (attempt.paths.clone(), self.wish.settings.clone());
        let wake = move || wake.request_repaint();
        self.loading =
            Some(Loading::with_settings(paths, self.passing.clone(), settings, self.axis, wants_outline, wake));
        self.attempt = attempt;
    }

    /// Processes the finished steps of the load and of the scene rebuild.
    fn poll(&mut self) {
        while let Some(step) = self.loading.as_mut().and_then(Loading::poll) {
            self.handle_step(step);
        }
        if let Some(step) = self.redrawing.as_mut().and_then(Loading::poll) {
            self.redrawing = None;
            self.handle_step(step);
        }
    }

    /// Blocks until the current load has finished, so that a screenshot does not depend on timing.
    pub fn finish_loading(&mut self) {
        while let Some(step) = self.loading.as_mut().and_then(Loading::wait) {
            self.handle_step(step);
        }
    }

    fn handle_step(&mut self, step: Step) {
        match step {
            Step::Outlined(run, scene, events) => {
                let loaded = Loaded::outline(self.attempt.paths.clone(), run, *scene, events);
                self.state.opened(&loaded);
                // A rebuild in progress belongs to the previous run, so cancel it.
                (self.attempt.is_outlined, self.reselect, self.redrawing) = (true, None, None);
                drop_elsewhere(self.loaded.replace(loaded));
            }
            Step::Opened(run, scene, _) if self.attempt.is_live => self.hold_back(run, scene),
            Step::Opened(run, scene, notes) => self.opened(run, *scene, &notes),
            Step::Checked(report) => self.caught_up(report).into_iter().for_each(|report| self.judged(*report)),
            Step::Redrawn(scene) => self.redrawn(*scene),
            Step::Failed(why) => {
                // A shown run without a report will not get one now, and an outline will not be completed.
                self.loading = None;
                if let Some(loaded) = self.loaded.as_mut().filter(|loaded| loaded.report.is_none()) {
                    loaded.give_up();
                }
                self.at = None;
                self.message = Some(Message::failed(&why));
                self.failed = Some(Attempt { is_live: false, ..self.attempt.clone() });
                self.look_for_recent();
            }
        }
    }

    fn opened(&mut self, run: Arc<Run>, scene: Scene, notes: &[String]) {
        let mut loaded = Loaded::new(self.attempt.paths.clone(), run, scene);
        let replaces = self.attempt.again || self.attempt.is_outlined;
        if let Some(before) = self.loaded.as_mut().filter(|_| replaces) {
            // If this reload came before the last check finished, keep the finding that was selected before that.
            self.reselect = selected(&self.state, before).or(self.reselect.take());
            searching::carry_over(before, &mut loaded);
            self.state.reopened(before, &loaded);
        } else {
            self.reselect = None;
            self.state.opened(&loaded);
        }
        // The check may take long, and the trace's last event would show every peer as down until then.
        let is_first_view = !self.attempt.again && !self.attempt.is_live && self.at.is_none();
        if is_first_view && !self.state.touched {
            self.state.rest_cursor(&loaded);
        }
        self.attempt.is_open = true;
        // Its entries name events of the previous run.
        if !self.attempt.is_live {
            self.menu = None;
        }
        (self.redrawing, self.looking_back) = (None, None);
        let shown = loaded.scene.axis();
        // The user may have chosen another axis during the load.
        let chosen = Some(self.axis).filter(|axis| *axis != self.attempt.axis && loaded.has(*axis));
        let refusal = (chosen.is_none() && self.axis != shown).then(|| self.axis.refusal());
        self.axis = shown;
        drop_elsewhere(self.loaded.replace(loaded));
        if let Some((context, axis)) = self.context.clone().zip(chosen) {
            self.draw_on(&context, axis);
        }
        self.find_bookmarks();
        self.remember();
        let notes: Vec<&str> = notes.iter().map(String::as_str).chain(refusal).collect();
        if !notes.is_empty() {
            self.message = Some(Message::note(&notes.join("; ")));
        }
    }

    fn judged(&mut self, report: Report) {
        self.loading = None;
        let Some(loaded) = &mut self.loaded else { return };
        let wanted = self.search.as_ref().and_then(|search| search.cause()?.finding.clone());
        if self.at.is_none() && !self.attempt.again {
            self.at = wanted.filter(|id| report.position_of(id).is_ok()).map(At::Finding);
        }
        loaded.judge(report);
        if self.attempt.is_live {
            // Reselect the finding before the next paint, or everything that depends on it would jump.
            self.state.judged(loaded, self.reselect.take().as_deref());
        } else if self.at.is_none() {
            // A requested `--at` position takes precedence over the initial view.
            self.has_new_report = true;
        }
    }

    /// Goes to the `--at` position once the run has loaded (and, for a finding, been checked), or else to the initial
    /// view. Both wait until the timeline has been measured, because they depend on what fits on the screen.
    fn go_to_place(&mut self) -> bool {
        let Some(loaded) = self.loaded.as_ref().filter(|_| self.state.strip.1 > 0.0) else { return false };
        // The position may exist in the full run even if the outline lacks it.
        if loaded.is_outline() {
            return false;
        }
        if std::mem::take(&mut self.has_new_report) {
            self.state.judged(loaded, self.reselect.take().as_deref());
            return true;
        }
        let Some(at) = &self.at else { return false };
        if matches!(at, At::Finding(_)) && loaded.report.is_none() {
            return false;
        }
        match wish::commands(loaded, at) {
            Ok(commands) => commands.iter().for_each(|command| drop(self.state.apply(command, Some(loaded)))),
            Err(why) => self.message = Some(Message::refused(&why)),
        }
        if matches!(self.at.take(), Some(At::Finding(_))) {
            self.state.choose_first_view(loaded);
        }
        true
    }

    fn panels(&mut self, ui: &mut Ui, commands: &mut Vec<Command>) {
        // A live run reloads often, so it shows a short status instead of progress.
        let progress = self.loading.as_ref().filter(|_| !self.attempt.is_live).map(Loading::progress);
        if progress.is_some() {
            bar::repaint_progress(ui);
        }
        self.describe_filter();
        let bar = Bar { state: &self.state, loaded: self.loaded.as_ref(), search: self.search.as_ref(), progress };
        let frame = Frame::new().fill(ui.visuals().panel_fill).inner_margin(Margin::symmetric(10, 0));
        let panel = Panel::top("bar").resizable(false).exact_size(bar::HEIGHT).frame(frame);
        if panel.show(ui, |ui| bar.show(ui, &mut self.searching.line, commands)).inner {
            self.edited_filter(ui.ctx(), commands);
        }
        if self.message.as_ref().is_some_and(|message| !message.show(ui.ctx(), commands)) {
            (self.message, self.failed) = (None, None);
        }
        let Some(loaded) = &self.loaded else {
            let shown = CentralPanel::default().show(ui, |ui| welcome::show(ui, &self.state, progress, commands));
            self.message = shown.inner.err().map(|why| Message::refused(&why)).or(self.message.take());
            return;
        };
        let measured = Panes { state: &self.state, loaded, search: self.search.as_ref(), commands }.show(ui);
        if self.state.measured(measured.strip, loaded) {
            ui.ctx().request_repaint();
        }
        self.measured = Some(measured);
    }

    fn set_theme(&self, context: &Context) {
        let theme = match self.state.settings.theme {
            Theme::System => ThemePreference::System,
            Theme::Light => ThemePreference::Light,
            Theme::Dark => ThemePreference::Dark,
        };
        if context.options(|options| options.theme_preference) != theme {
            context.set_theme(theme);
            context.request_repaint();
        }
    }
}

/// Drops a run or a scene on another thread, because ten million events take a tenth of a second to free. If no thread
/// can be spawned, it is dropped here.
fn drop_elsewhere<T: Send + 'static>(run: Option<T>) {
    if let Some(run) = run {
        drop(thread::Builder::new().name("drop".to_owned()).spawn(move || drop(run)));
    }
}

/// The id of the selected finding.
fn selected(state: &State, loaded: &Loaded) -> Option<String> {
    loaded.report.as_ref()?.findings.get(state.finding?).map(|finding| finding.id.clone())
}
