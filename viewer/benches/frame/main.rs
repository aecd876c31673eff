//! Benchmarks the viewer: how long it takes to open a trace and to build one frame, at four trace sizes and three zoom
//! levels. It measures:
//!
//! - Opening: the outline (a quick preview), and the full load by stage: reading, facts, scene and check. A counting
//!   allocator gives the bytes per event that each stage retains.
//! - A search: the time to the first match and to the last.
//! - A [`Picture`]: the time to build it, and its number of blocks and arrows.
//! - A whole frame of a 1600 x 900 point window, from the state to triangles, without a graphics driver: the time, and
//!   the number of shapes.
//! - One step of dragging the cursor: the same frame, with the log and the cluster at another time in each.
//! - The same frame with 100,000 witnesses (events that findings cite).
//! - Scrolling through 12, 1,000 and 50,000 lanes.
//!
//! A final table shows how each figure grows from the smallest trace to the largest. The cost of a frame should not
//! grow.
//!
//! The zoom levels are the whole trace, and the ranges in its middle that contain 10,000 and 300 events. Each growth
//! figure is printed with the amount drawn. The cost depends on that amount, so only equally full views are comparable.
//!
//! Run it with `cargo bench -p peerscope-viewer`. Given a file, it measures opening that file. Given a number
//! (`-- 10000000`), it uses only a trace of that size. A second number sets the frames per measurement, for profiling.
//! Figures are medians. The traces come from [`synthetic::cluster`].
//!
//! Frames are measured while the view pans back and forth by one point, and while it zooms in and out by a twentieth,
//! because each frame caches its merged blocks for the next ones. Two more figures show the cost of a cache miss: the
//! 90th percentile, and a picture built with an empty cache.

#[expect(dead_code, reason = "the peak is not measured here")]
#[path = "../../../trace-macros/fuzz/src/counting.rs"]
mod counting;
mod table;

use std::fmt::Write as _;
use std::fs::File;
use std::hint::black_box;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

use eframe::egui::epaint::Primitive;
use eframe::egui::{ClippedPrimitive, Context, Pos2, RawInput, Rect, vec2};
use peerscope_detect::finding::Severity;
use peerscope_report::report::{self, Options};
use peerscope_report::words::filter::Query;
use peerscope_trace::model::{EventId, Trace};
use peerscope_trace::read::{self, Reading};
use peerscope_trace::testing::{synthetic, trace_from_jsonl};
use peerscope_viewer::app::App;
use peerscope_viewer::command::Command;
use peerscope_viewer::layout::{Layout, Shown};
use peerscope_viewer::memory;
use peerscope_viewer::picture::{Emphasis, Kept, Picture, Viewport};
use peerscope_viewer::run::Run;
use peerscope_viewer::scene::{Mark, Marks, Scene};
use peerscope_viewer::search::Search;
use peerscope_viewer::state::{Loaded, Settings};
use peerscope_viewer::timescale::{Span, TimeScale};

use self::counting::kept;

const SIZES: [u64; 4] = [10_000, 100_000, 1_000_000, 10_000_000];
/// The views, each with its number of visible events (`None` for all). The first has the lanes as opened, and the
/// others expand all peers.
const ZOOMS: [(&str, Option<usize>); 4] =
    [("as opened", None), ("all", None), ("10,000", Some(10_000)), ("300", Some(300))];
/// The number of witnesses that must not slow down a frame.
const MANY_WITNESSES: usize = 100_000;
/// The lane counts to measure. One lane is the lock's, and each of the others is a task's.
const LANES: [usize; 3] = [12, 1_000, 50_000];
/// A query with matches throughout the trace.
const SOUGHT: &str = "kind:commit peer:2";
const ROUNDS: usize = 41;
const WINDOW: (f32, f32) = (1_600.0, 900.0);
/// The size of the strip in such a window with the panels closed.
const STRIP: (f32, f32) = (1_400.0, 800.0);

/// The cost of opening a trace.
#[derive(Clone, Copy)]
struct Opening {
    /// The time to the first picture, which is the outline's if there is one, and to the full picture.
    first: Duration,
    whole: Duration,
    /// The time to a search's first match, and to its last.
    search: [Duration; 2],
    /// The retained heap memory and the resident memory, in bytes per event.
    kept: f64,
    resident: f64,
}

/// The measurements of one view.
#[derive(Clone, Copy)]
struct Cost {
    picture: Duration,
    /// The number of blocks and arrows.
    placed: usize,
    /// The frame time while panning, and while zooming.
    frames: [Duration; 2],
    /// The time of one step of dragging the cursor. Zero for a trace without Raft state.
    cursor: Duration,
    shapes: usize,
}

fn main() {
    memory::reuse_between_frames();
    if let Some(path) = std::env::args_os().skip(1).map(PathBuf::from).find(|path| path.is_file()) {
        open(&path, None);
        return;
    }
    if let Some(size) = numbers().next() {
        of_size(size);
        return;
    }
    let costs = SIZES.map(of_size);
    let lanes = LANES.map(many_lanes);
    table::print(&costs, &lanes);
}

/// The numeric arguments: a trace size, and the number of frames per measurement.
fn numbers() -> impl Iterator<Item = u64> {
    std::env::args().skip(1).filter_map(|argument| argument.parse().ok())
}

fn ms(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

/// Measures one trace size: the cost of opening it, and then each zoom level.
fn of_size(size: u64) -> (Opening, [Cost; ZOOMS.len()]) {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("lab.pscope");
    File::create(&path).and_then(|mut file| synthetic::cluster(size).write_to(&mut file)).expect("room for a trace");
    let mut app = App::new(Settings::default());
    let (loaded, opening) = open(&path, Some(size));
    app.state.opened(&loaded);
    app.loaded = Some(loaded);
    let costs = ZOOMS.map(|(name, events)| {
        let cost = view(name, events, &mut app);
        unfold(&mut app);
        cost
    });
    // Witnesses of many findings, all over the trace.
    let loaded = app.loaded.as_mut().expect("it was opened");
    let trace = loaded.run.trace();
    let every = (trace.len() / MANY_WITNESSES).max(1);
    let marks = (0..trace.len()).step_by(every).filter_map(|event| {
        let event = EventId(event as u32);
        let lane = loaded.scene.lane_of(trace, event)?;
        Some(Mark { event, lane: lane as u32, severity: Severity::Warning })
    });
    let marks: Vec<Mark> = marks.collect();
    println!("  with {} witnesses", marks.len());
    loaded.scene.marks = Marks::new(marks, &loaded.scene.groups, loaded.scene.times(trace));
    for (name, events) in ZOOMS.into_iter().skip(1) {
        view(name, events, &mut app);
    }
    (opening, costs)
}

/// Measures a picture and a frame that show `events` events from the middle of the trace.
fn view(name: &str, events: Option<usize>, app: &mut App) -> Cost {
    let loaded = app.loaded.as_ref().expect("it was opened");
    let (trace, scene) = (loaded.run.trace(), &loaded.scene);
    let times = scene.times(trace);
    let visible = match events.filter(|events| *events < trace.len()) {
        None => scene.span.fit(),
        Some(events) => {
            let first = (trace.len() - events) / 2;
            Span::new(times.at(EventId(first as u32)), times.at(EventId((first + events) as u32)))
        }
    };
    app.state.apply(&Command::Show(visible), Some(loaded));
    let (picture, placed) = picture(name, trace, scene, &app.state.layout, visible, 0.0);
    let (frames, shapes) = frame(name, app);
    Cost { picture, placed, frames, cursor: cursor(name, app), shapes }
}

fn open(path: &Path, size: Option<u64>) -> (Loaded, Opening) {
    let paths = vec![path.to_owned()];
    let (before, start) = (resident(), kept());
    let (mut outlined, begin) = (None, Instant::now());
    let reading = read::open_outlined(&paths, &read::Progress::new(), &mut |outline| {
        let run = Run::new(outline.reading.trace, outline.reading.problems);
        let scene = run.facts(|facts| Scene::outline(facts, &outline.density));
        outlined = Some((begin.elapsed(), run.trace().len(), scene.lanes.len()));
    });
    let (Reading { trace, problems, .. }, reading) = (reading.expect("our own trace"), begin.elapsed());
    let asked = size.map_or_else(String::new, |size| format!(" (asked for {size})"));
    println!("{} events{asked}, {} tasks, {} locks", trace.len(), trace.tasks().len(), trace.tables().locks.len());
    let run = Run::new(trace, problems);
    let read = kept();
    let ((), facts) = timed(|| run.facts(|facts| facts.compute_for_view()));
    let derived = kept();
    let (scene, building) = timed(|| run.facts(Scene::new));
    let built = kept();
    let (report, checking) = timed(|| run.facts(|facts| report::check_facts(facts, &Options::default())));
    let mut loaded = Loaded::new(paths, Arc::new(run), scene);
    loaded.judge(report);
    let first = outlined.map_or(reading + facts + building, |(first, ..)| first);
    let all = reading + facts + building;
    let whole = ms(all);
    if let Some((first, events, lanes)) = outlined {
        println!("  outline    {:8.1} ms to the first picture (target 500): {events} events, {lanes} lanes", ms(first));
    }
    let (reading, facts, building, checking) = (ms(reading), ms(facts), ms(building), ms(checking));
    println!(
        "  opening    {whole:8.1} ms to the whole picture: read {reading:.1}, facts {facts:.1}, scene {building:.1}; \
         then check {checking:.1}"
    );
    memory::give_back();
    let each = |from: usize, to: usize| to.saturating_sub(from) as f64 / loaded.run.trace().len() as f64;
    println!(
        "  keeps      {:8.1} bytes an event: trace {:.1}, facts {:.1}, scene {:.1} (target 8), of the check {:.1}; resident {:.1}",
        each(start, kept()),
        each(start, read),
        each(read, derived),
        each(derived, built),
        each(built, kept()),
        each(before, resident()),
    );
    let search = search(&loaded);
    let opening = Opening { first, whole: all, search, kept: each(start, kept()), resident: each(before, resident()) };
    (loaded, opening)
}

/// Measures the time to a search's first match, and to its end.
fn search(loaded: &Loaded) -> [Duration; 2] {
    let (wake, wakeups) = channel();
    let (begin, mut first) = (Instant::now(), None);
    let query = Query::parse(SOUGHT).expect("a query");
    let search = Search::start(Arc::clone(&loaded.run), query, move || _ = wake.send(()));
    loop {
        let (hits, is_done) = search.so_far();
        if hits > 0 || is_done {
            first.get_or_insert_with(|| begin.elapsed());
        }
        if is_done {
            let [first, all] = [first.unwrap_or_default(), begin.elapsed()];
            println!(
                "  search     {:8.1} ms to the first of {hits} events (target 50), {:.1} to the last",
                ms(first),
                ms(all)
            );
            return [first, all];
        }
        wakeups.recv().expect("the search wakes the UI until it has finished");
    }
}

/// Returns a warmed-up window: each call builds one frame, and gives its number of shapes and its triangles.
fn window(app: &mut App) -> impl FnMut(&mut App) -> (usize, Vec<ClippedPrimitive>) + use<> {
    let context = Context::default();
    let screen_rect = Some(Rect::from_min_size(Pos2::ZERO, vec2(WINDOW.0, WINDOW.1)));
    let mut number = 0;
    let mut build = move |app: &mut App| {
        number += 1;
        let input = RawInput { screen_rect, time: Some(f64::from(number) / 60.0), ..RawInput::default() };
        let mut output = context.run_ui(input, |ui| app.show(ui));
        output.textures_delta.clear();
        (output.shapes.len(), context.tessellate(output.shapes, output.pixels_per_point))
    };
    // Warm up: panels take their sizes from the previous frame, and glyphs are rasterized on first use.
    (0..4).for_each(|_| drop(build(app)));
    build
}

/// One step of dragging the cursor, with the log and the cluster following. Long jumps defeat any cache.
fn cursor(name: &str, app: &mut App) -> Duration {
    let (before, view) = (app.state.clone(), app.state.view);
    let (mut build, mut position) = (window(app), 0.0);
    let mut jump = || {
        position = (position + 0.618) % 1.0;
        let at = view.begin + (view.length() as f64 * position) as i64;
        app.state.apply(&Command::MoveCursor(at), app.loaded.as_ref());
        black_box(build(app));
    };
    // The first steps rasterize the glyphs of the panels.
    (0..8).for_each(|_| jump());
    let [median, slow] = median_and_slow(jump);
    let loaded = app.loaded.as_ref().expect("it was opened");
    assert!(app.state.cluster_state(loaded).is_some(), "the panel is empty");
    app.state = before;
    println!(
        "  {name:<10} {:8.3} ms a step of dragging the cursor (target 16; one in ten {:.3})",
        ms(median),
        ms(slow)
    );
    median
}

/// Measures a whole frame, from the state to triangles, while panning and while zooming. Also returns its number of
/// shapes.
fn frame(name: &str, app: &mut App) -> ([Duration; 2], usize) {
    let mut build = window(app);
    let (shapes, primitives) = build(app);
    let vertices = primitives.iter().map(|primitive| match &primitive.primitive {
        Primitive::Mesh(mesh) => mesh.vertices.len(),
        Primitive::Callback(_) => 0,
    });
    let vertices: usize = vertices.sum();
    let view = app.state.view;
    let point = (view.length() as f64 / f64::from(app.state.strip.0)).ceil() as i64;
    let at = view.begin + view.length() / 2;
    let moves = [Command::PanBy(point), Command::PanBy(-point)];
    let zooms = [Command::ZoomAt { at, factor: 1.0 / 1.05 }, Command::ZoomAt { at, factor: 1.05 }];
    // Ten steps one way, ten back.
    let [moving, zooming] = [moves, zooms].map(|[there, back]| {
        let mut steps = 0;
        median_and_slow(|| {
            app.state.apply(if steps / 10 % 2 == 0 { &there } else { &back }, app.loaded.as_ref());
            steps += 1;
            black_box(build(app));
        })
    });
    app.state.apply(&Command::Show(view), app.loaded.as_ref());
    println!(
        "  {name:<10} {:8.3} ms a frame that moves (target 4; one in ten {:.3}), {:.3} that zooms ({:.3}), {shapes:>6} shapes (target 15,000), {vertices:>7} vertices",
        ms(moving[0]),
        ms(moving[1]),
        ms(zooming[0]),
        ms(zooming[1]),
    );
    ([moving[0], zooming[0]], shapes)
}

fn timed<R>(run: impl FnOnce() -> R) -> (R, Duration) {
    let begin = Instant::now();
    let result = run();
    (result, begin.elapsed())
}

/// The median and the 90th percentile of the time that `run` takes.
fn median_and_slow(mut run: impl FnMut()) -> [Duration; 2] {
    let rounds = numbers().nth(1).map_or(ROUNDS, |rounds| rounds.max(1) as usize);
    let mut times: Vec<Duration> = (0..rounds).map(|_| timed(&mut run).1).collect();
    times.sort_unstable();
    [times[rounds / 2], times[rounds * 9 / 10]]
}

fn picture(name: &str, trace: &Trace, scene: &Scene, layout: &Layout, visible: Span, scroll: f64) -> (Duration, usize) {
    let scale = TimeScale { visible, left: 200.0, width: STRIP.0 };
    let viewport = Viewport { scale, top: 100.0, height: STRIP.1, scroll };
    // Use an empty cache, to measure the cost of a first frame.
    let build = || Picture::new(trace, scene, layout, viewport, Emphasis::default(), &mut Kept::default());
    let picture = build();
    let [time, _] = median_and_slow(|| {
        black_box(build());
    });
    let (blocks, arrows) = (picture.blocks.len(), picture.arrows.len());
    println!("  {name:<10} {:8.3} ms a picture, {blocks:>5} blocks, {arrows:>5} arrows", ms(time));
    (time, blocks + arrows)
}

/// Measures scrolling through `lanes` lanes: one for a lock, and the rest for tasks that wait for it.
fn many_lanes(lanes: usize) -> [Cost; 3] {
    let tasks = lanes - 1;
    let mut jsonl = String::new();
    for task in 0..tasks {
        let at = task * 1_000;
        for (after, kind) in [(0, "task.begin"), (10, "lock.wait"), (20, "lock.acquire"), (30, "lock.release")] {
            let lock = if kind == "task.begin" { String::new() } else { ",\"lock\":1".to_owned() };
            let _ = writeln!(jsonl, r#"{{"ts":{},"peer":0,"task":{task},"kind":"{kind}"{lock}}}"#, at + after);
        }
    }
    let run = Run::new(trace_from_jsonl(&jsonl), Vec::new());
    let (scene, building) = timed(|| run.facts(Scene::new));
    let (layout, placing) = timed(|| Layout::new(&scene, &Shown { room: STRIP.1, ..Shown::default() }));
    println!(
        "{tasks} tasks that all live: {} lanes, scene {:.1} ms, layout {:.3} ms",
        scene.lanes.len(),
        building.as_secs_f64() * 1e3,
        placing.as_secs_f64() * 1e3
    );
    let mut app = App::new(Settings::default());
    let loaded = Loaded::new(Vec::new(), Arc::new(run), scene);
    app.state.opened(&loaded);
    app.loaded = Some(loaded);
    unfold(&mut app);
    [("top", 0.0), ("middle", 0.5), ("bottom", 1.0)].map(|(name, share)| {
        let loaded = app.loaded.as_ref().expect("it was opened");
        let scroll = (layout.height() - f64::from(STRIP.1)).max(0.0) * share;
        let (picture, placed) =
            picture(name, loaded.run.trace(), &loaded.scene, &layout, loaded.scene.span.fit(), scroll);
        let by = scroll - app.state.scroll;
        app.state.apply(&Command::ScrollBy(by), app.loaded.as_ref());
        let (frames, shapes) = frame(name, &mut app);
        Cost { picture, placed, frames, cursor: Duration::ZERO, shapes }
    })
}

/// Expands all groups, whether they fit or not. The command first collapses them if any is expanded.
fn unfold(app: &mut App) {
    app.state.apply(&Command::ToggleAllGroups, app.loaded.as_ref());
    if !app.state.collapsed.is_empty() {
        app.state.apply(&Command::ToggleAllGroups, app.loaded.as_ref());
    }
}

/// The resident memory of the process, in bytes, or 0 if the system does not report it.
fn resident() -> usize {
    let Ok(status) = std::fs::read_to_string("/proc/self/status") else { return 0 };
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    line.and_then(|line| line.trim().trim_end_matches("kB").trim().parse::<usize>().ok()).map_or(0, |kib| kib * 1024)
}
