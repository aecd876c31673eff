//! Renders the viewer to a PNG or SVG file without opening a window. The same trace and arguments always give the same
//! bytes.

mod target;

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use eframe::egui::epaint::{ClippedShape, ImageDelta};
use eframe::egui::{
    Context, RawInput, Rect, TextureId, TextureOptions, TexturesDelta, Theme as SystemTheme, Ui, Vec2, vec2,
};
use peerscope_report::report::escape::escape;

use crate::args::{Format, Screenshot, Wish};
use crate::control::state::{Settings, Theme};
use crate::export::raster::{Image, Raster};
pub use crate::export::raster::{MOST_PIXELS, SIDES, is_possible, possible};
use crate::export::svg;
use crate::input::ask;
use crate::input::remedy::describe;
use crate::ui::app::App;

/// The maximum side length of a texture, in pixels.
const MOST_TEXTURE: usize = 16_384;
/// The number of frames that run before the captured one, because panel sizes and the view depend on the previous
/// frame.
const PASSES: usize = 8;

/// Opens the traces, goes to the position in `wish`, and writes the screenshot to each of the files.
///
/// # Errors
/// Returns a one-line message if the traces cannot be read, the position does not exist, or a file cannot be written.
pub fn take(wish: Wish, screenshot: &Screenshot) -> Result<(), String> {
    // Check the output paths first, so that a typo is reported without waiting for the load.
    let inputs = [&wish.traces[..], &wish.compare].concat();
    let target = |(file, format): &(PathBuf, Format)| {
        let target = target::of(file, &inputs).map_err(|error| describe(file, &error))?;
        Ok((target, *format))
    };
    let files = screenshot.files.iter().map(target).collect::<Result<Vec<_>, String>>()?;
    let title = title(&wish.traces);
    let (studio, shapes) = draw(wish, screenshot)?;
    for (file, format) in files {
        let written = match format {
            Format::Png => write(&file, |out| encode(out, &studio.image(shapes.clone()))),
            Format::Svg => write(&file, |out| out.write_all(svg::drawing(&shapes, studio.size, &title).as_bytes())),
        };
        written.map_err(|error| describe(&file, &error))?;
    }
    Ok(())
}

/// Saves the `shapes` of a window that shows `traces`: as SVG if `file` ends in `.svg`, and otherwise as PNG.
///
/// # Errors
/// Returns a one-line message if the file has another extension or cannot be written.
pub fn save(window: &Context, shapes: Vec<ClippedShape>, file: &Path, traces: &[PathBuf]) -> Result<(), String> {
    save_page(window, shapes, window.content_rect().size(), file, traces)
}

/// As [`save`], for a picture of the size `page`, in points.
pub(crate) fn save_page(
    window: &Context,
    shapes: Vec<ClippedShape>,
    page: Vec2,
    file: &Path,
    traces: &[PathBuf],
) -> Result<(), String> {
    let line = |error: io::Error| describe(file, &error);
    let target = target::of(file, traces).map_err(line)?;
    let has_extension = |ending: &str| file.extension().is_some_and(|found| found.eq_ignore_ascii_case(ending));
    if file.extension().is_some() && !has_extension("png") && !has_extension("svg") {
        // As on the command line, another extension is probably a typo, and could overwrite a trace that is not open.
        return Err(line(io::Error::other("invalid screenshot name: expected FILE.png or FILE.svg")));
    }
    let pixels_per_point = window.pixels_per_point();
    if has_extension("svg") {
        return write(&target, |out| out.write_all(drawing(&shapes, page, traces).as_bytes())).map_err(line);
    }
    let pixels = whole_pixels(page * pixels_per_point);
    let primitives = window.tessellate(shapes, pixels_per_point);
    let mut font_atlas = TexturesDelta::default();
    font_atlas
        .push(TextureId::default(), ImageDelta::full(window.fonts(|fonts| fonts.image()), TextureOptions::LINEAR));
    let mut raster = Raster::default();
    raster.update(&font_atlas);
    font_atlas.clear();
    let image = raster.draw(&primitives, pixels_per_point, pixels);
    write(&target, |out| encode(out, &image)).map_err(line)
}

/// The SVG document with these `shapes`, for a picture of the size `page`, in points.
pub(crate) fn drawing(shapes: &[ClippedShape], page: Vec2, traces: &[PathBuf]) -> String {
    svg::drawing(shapes, whole_pixels(page), &title(traces))
}

/// Saves a web page with the same care as a picture.
pub(crate) fn save_html(
    file: &Path,
    traces: &[PathBuf],
    content: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>,
) -> Result<(), String> {
    let saved = match file.extension() {
        Some(ending) if ending.eq_ignore_ascii_case("html") => {
            target::of(file, traces).and_then(|target| write(&target, content))
        }
        _ => Err(io::Error::other("invalid name for a report: expected FILE.html")),
    };
    saved.map_err(|error| describe(file, &error))
}

fn whole_pixels(size: Vec2) -> (u32, u32) {
    (size.x.round() as u32, size.y.round() as u32)
}

fn check_size((width, height): (u32, u32)) -> Result<(), String> {
    if is_possible((width, height)) {
        return Ok(());
    }
    Err(format!("invalid screenshot size {width}x{height}: expected {}", possible()))
}

/// The SVG's title, which has the file names of the traces but not their folders.
fn title(traces: &[PathBuf]) -> String {
    let names = traces.iter().filter_map(|path| path.file_name()).take(8);
    let names: Vec<String> = names.map(|name| escape(&name.to_string_lossy()).into_owned()).collect();
    format!("Peerscope: {}", names.join(", "))
}

/// Runs the app without a window. Returns the final frame's shapes, and the context that can rasterize them.
fn draw(wish: Wish, screenshot: &Screenshot) -> Result<(Studio, Vec<ClippedShape>), String> {
    let Wish { traces, at, past, diagram: is_diagram, .. } = wish.clone();
    check_size(screenshot.size)?;
    let theme = if screenshot.light { Theme::Light } else { Theme::Dark };
    let mut studio = Studio::new(screenshot.size);
    let mut app = App::patient(Settings { theme, past, ..Settings::default() });
    app.start_with(&wish);
    app.ask_with(ask::find_program());
    if !traces.is_empty() {
        app.open(&studio.context, traces, at);
    }
    // Finish loading before the first frame, so that a slow machine draws the same screenshot.
    app.finish_loading();
    for _ in 0..PASSES {
        studio.frame(|ui| app.show(ui));
    }
    if let Some(message) = app.failure() {
        return Err(message.to_owned());
    }
    if !is_diagram {
        let shapes = studio.frame(|ui| app.show(ui));
        return Ok((studio, shapes));
    }
    let mut page = None;
    studio.frame(|ui| {
        app.show(ui);
        page = app.page(ui.ctx());
    });
    let page = page.ok_or("there is no diagram to save")?;
    studio.size = whole_pixels(page.size);
    check_size(studio.size)?;
    Ok((studio, page.shapes))
}

/// A headless egui context, with the rasterizer for its output.
struct Studio {
    context: Context,
    raster: Raster,
    size: (u32, u32),
    frames: u32,
}

impl Studio {
    fn new(size: (u32, u32)) -> Studio {
        Studio { context: Context::default(), raster: Raster::default(), size, frames: 0 }
    }

    fn input(&mut self) -> RawInput {
        self.frames += 1;
        RawInput {
            screen_rect: Some(Rect::from_min_size(Default::default(), vec2(self.size.0 as f32, self.size.1 as f32))),
            // Derive the time from the frame count, not from the clock.
            time: Some(f64::from(self.frames) / 60.0),
            max_texture_side: Some(MOST_TEXTURE),
            system_theme: Some(SystemTheme::Dark),
            focused: false,
            ..RawInput::default()
        }
    }

    /// The shapes of the next frame.
    fn frame(&mut self, show: impl FnMut(&mut Ui)) -> Vec<ClippedShape> {
        let input = self.input();
        let mut output = self.context.run_ui(input, show);
        self.raster.update(&output.textures_delta);
        output.textures_delta.clear();
        output.shapes
    }

    fn image(&self, shapes: Vec<ClippedShape>) -> Image {
        self.raster.draw(&self.context.tessellate(shapes, 1.0), 1.0, self.size)
    }
}

/// Writes to a temporary file next to `file` and then renames it, so that a partial screenshot is never visible.
fn write(file: &Path, content: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>) -> io::Result<()> {
    // Use a fixed name, because adding a suffix could exceed the file name limit.
    let part = file.with_file_name(format!(".peerscope-{}.part", std::process::id()));
    let written = File::create(&part).map(BufWriter::new).and_then(|mut out| {
        content(&mut out)?;
        out.flush()
    });
    let written = written.and_then(|()| fs::rename(&part, file));
    if written.is_err() {
        // The first error is what matters.
        let _ = fs::remove_file(&part);
    }
    written
}

fn encode(out: &mut BufWriter<File>, image: &Image) -> io::Result<()> {
    let mut encoder = png::Encoder::new(out, image.width, image.height);
    encoder.set_color(png::ColorType::Rgba);
    encoder.set_depth(png::BitDepth::Eight);
    encoder.set_compression(png::Compression::Balanced);
    let mut writer = encoder.write_header()?;
    writer.write_image_data(&image.rgba)?;
    writer.finish()?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;
    use crate::args::At;

    fn shot(file: PathBuf, size: (u32, u32)) -> Screenshot {
        Screenshot { files: vec![(file, Format::Png)], size, light: false }
    }

    fn wish(trace: PathBuf, at: Option<At>) -> Wish {
        Wish { traces: vec![trace], at, ..Wish::default() }
    }

    fn trace() -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/app/two_leaders.jsonl")
    }

    #[test]
    fn screenshots_are_deterministic_and_depend_on_the_arguments() {
        let folder = tempfile::tempdir().expect("a folder");
        let take_as = |name: &str, light: bool, at: Option<At>| {
            let screenshot = Screenshot { light, ..shot(folder.path().join(name), (900, 500)) };
            take(wish(trace(), at), &screenshot).expect("it can be drawn");
            fs::read(&screenshot.files[0].0).expect("it was written")
        };
        let first = take_as("1.png", false, None);
        assert!(first == take_as("2.png", false, None), "the bytes differ");
        assert!(first != take_as("3.png", true, None), "the theme has no effect");
        assert!(first != take_as("4.png", false, Some(At::Event(3))), "the position has no effect");
        let left: Vec<_> = fs::read_dir(folder.path()).expect("it is there").collect();
        assert_eq!(left.len(), 4, "nothing else is left behind: {left:?}");
        let reader = png::Decoder::new(io::Cursor::new(first)).read_info().expect("it is a PNG");
        assert_eq!((reader.info().width, reader.info().height), (900, 500));
    }

    #[test]
    fn one_call_writes_a_png_and_a_searchable_svg() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = |name: &str| folder.path().join(name);
        let files = vec![(file("p.png"), Format::Png), (file("p.svg"), Format::Svg), (file("again.svg"), Format::Svg)];
        let screenshot = Screenshot { files, ..shot(PathBuf::new(), (1400, 900)) };
        take(wish(trace(), None), &screenshot).expect("it can be drawn");
        let drawing = fs::read_to_string(file("p.svg")).expect("it was written");
        assert!(drawing == fs::read_to_string(file("again.svg")).expect("it was written"), "the bytes differ");
        assert!(fs::read(file("p.png")).expect("it was written").starts_with(b"\x89PNG"));
        let document = roxmltree::Document::parse(&drawing).expect("it is XML");
        let texts: Vec<&str> = document.descendants().filter_map(|node| node.text()).collect();
        assert!(texts.contains(&"Peerscope: two_leaders.jsonl"), "{texts:?}");
        assert!(
            texts.contains(&"Findings") && texts.iter().any(|text| text.contains("two-leaders-in-term/1")),
            "{texts:?}"
        );
    }

    #[test]
    fn a_diagram_has_the_story_without_the_window() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("story.svg");
        let screenshot = Screenshot { files: vec![(file.clone(), Format::Svg)], size: (1280, 720), light: true };
        take(Wish { diagram: true, ..wish(trace(), None) }, &screenshot).expect("it is drawn");
        let drawing = fs::read_to_string(file).expect("it was written");
        assert!(drawing.contains(">peer 0<") && !drawing.contains(">Findings<") && !drawing.contains(">File<"));
    }

    #[test]
    fn trace_is_not_overwritten_and_long_names_work() {
        let folder = tempfile::tempdir().expect("a folder");
        let copy = folder.path().join("copy.jsonl");
        fs::copy(trace(), &copy).expect("copied");
        let error = take(wish(copy.clone(), None), &shot(copy.clone(), (300, 200)))
            .expect_err("the trace must not be overwritten");
        assert!(error.contains("copy.jsonl") && !error.contains('\n'), "{error}");
        assert_eq!(fs::read(&copy).expect("it is there"), fs::read(trace()).expect("it is there"));
        let long = folder.path().join(format!("{}.png", "p".repeat(251)));
        take(wish(copy, None), &shot(long.clone(), (300, 200))).expect("a 255-byte name is valid");
        assert!(fs::read(long).expect("it was written").starts_with(b"\x89PNG"));
    }

    #[test]
    fn errors_are_reported_in_one_line() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("picture.png");
        for size in [(0, 10), (10, 0), (20_000, 10), (99, 200), (10_001, 200), (9_000, 9_000), (u32::MAX, u32::MAX)] {
            let error = take(wish(trace(), None), &shot(file.clone(), size)).expect_err("the size is invalid");
            assert!(error.contains(&size.0.to_string()) && !error.contains('\n'), "{error}");
        }
        let missing = folder.path().join("missing.pscope");
        let error = take(wish(missing, None), &shot(file.clone(), (300, 200))).expect_err("there is no trace");
        assert!(
            error.contains("missing.pscope") && error.contains("; check the path") && !error.contains('\n'),
            "{error}"
        );
        let nowhere = folder.path().join("no/such/folder.png");
        let error = take(wish(trace(), None), &shot(nowhere, (300, 200))).expect_err("there is no folder");
        assert!(error.contains("folder.png") && error.contains("folder exists") && !error.contains('\n'), "{error}");
        let at = Some(At::Finding("no-such/9".to_owned()));
        let error = take(wish(trace(), at), &shot(file.clone(), (300, 200))).expect_err("there is no such finding");
        assert!(error.contains("no-such/9") && !error.contains('\n'), "{error}");
        assert!(!file.exists());
    }
}
