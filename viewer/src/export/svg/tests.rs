//! Tests the SVG export by parsing its output with an independent XML parser.

use eframe::egui::{Align2, Context, CornerRadius, FontId, RawInput, pos2, vec2};
use roxmltree::{Document, Node};

use super::*;

const SIZE: (u32, u32) = (400, 200);

/// The SVG of the shapes that `paint` adds.
fn drawn(mut paint: impl FnMut(&eframe::egui::Painter)) -> String {
    let context = Context::default();
    let page = Rect::from_min_size(Pos2::ZERO, vec2(SIZE.0 as f32, SIZE.1 as f32));
    let input = || RawInput { screen_rect: Some(page), ..RawInput::default() };
    let mut output = context.run_ui(input(), |ui| paint(ui.painter()));
    output.textures_delta.clear();
    drawing(&output.shapes, SIZE, "a <title> & more")
}

fn attributes<'d>(document: &'d Document<'_>, tag: &str, name: &str) -> Vec<&'d str> {
    let all = document.descendants().filter(|node| node.has_tag_name(("http://www.w3.org/2000/svg", tag)));
    all.filter_map(|node| node.attribute(name)).collect()
}

fn texts(svg: &str) -> Vec<String> {
    let document = Document::parse(svg).expect("it is XML");
    let is_text = |node: &Node<'_, '_>| node.tag_name().name() == "text";
    document.descendants().filter(is_text).filter_map(|node| Some(node.text()?.to_owned())).collect()
}

#[test]
fn areas_of_one_color_become_one_path_of_polygons() {
    let red = Color32::from_rgb(255, 0, 0);
    let svg = drawn(|painter| {
        let mut mesh = Mesh::default();
        mesh.add_colored_rect(Rect::from_min_max(pos2(10.0, 20.0), pos2(30.0, 40.0)), red);
        mesh.add_colored_rect(Rect::from_min_max(pos2(50.0, 20.5), pos2(60.0, 40.0)), red);
        // A diamond with the opposite winding.
        let corners = [pos2(80.0, 20.0), pos2(70.0, 30.0), pos2(80.0, 40.0), pos2(90.0, 30.0)];
        corners.iter().for_each(|corner| mesh.colored_vertex(*corner, red));
        mesh.add_triangle(8, 9, 10);
        mesh.add_triangle(8, 10, 11);
        painter.add(Shape::mesh(mesh));
    });
    let document = Document::parse(&svg).expect("it is XML");
    let paths = attributes(&document, "path", "d");
    let all = "M10 20L30 20L30 40L10 40ZM50 20.5L60 20.5L60 40L50 40ZM90 30L80 40L70 30L80 20Z";
    assert_eq!(paths[1..], [all]);
    assert_eq!(attributes(&document, "path", "fill")[1..], ["#ff0000"]);
    assert_eq!(attributes(&document, "svg", "viewBox"), ["0 0 400 200"]);
}

#[test]
fn translucent_areas_are_separate_paths() {
    let veil = Color32::from_rgba_unmultiplied(0, 0, 255, 51);
    let svg = drawn(|painter| {
        for _ in 0..2 {
            painter.rect_filled(Rect::from_min_max(pos2(1.0, 1.0), pos2(9.0, 9.0)), 0.0, veil);
        }
    });
    assert_eq!(svg.matches("fill-opacity=\"0.2\"").count(), 2, "{svg}");
}

#[test]
fn text_stays_text_and_is_escaped() {
    let svg = drawn(|painter| {
        let font = FontId::monospace(12.0);
        let hostile = "</text><script>x</script> & \u{1}\u{ffff}\"";
        painter.text(pos2(5.0, 5.0), Align2::LEFT_TOP, "leads in term 2", FontId::proportional(14.0), Color32::WHITE);
        painter.text(pos2(5.0, 50.0), Align2::LEFT_TOP, hostile, font, Color32::WHITE);
    });
    assert_eq!(texts(&svg), ["leads in term 2", "</text><script>x</script> & \u{fffd}\u{fffd}\""]);
    let document = Document::parse(&svg).expect("it is XML");
    assert_eq!(attributes(&document, "text", "font-size"), ["14", "12"]);
    assert_eq!(attributes(&document, "text", "class"), ["m"]);
    let widths: Vec<f32> = attributes(&document, "text", "textLength").iter().flat_map(|width| width.parse()).collect();
    assert!((60.0..120.0).contains(&widths[0]), "{widths:?}");
    assert!(svg.contains("<title>a &lt;title&gt; &amp; more</title>"));
}

#[test]
fn each_colour_and_size_of_a_text_is_a_run_of_its_own() {
    use eframe::egui::TextFormat;
    use eframe::egui::text::LayoutJob;
    let svg = drawn(|painter| {
        let mut job = LayoutJob::default();
        job.append("peer 0", 0.0, TextFormat::simple(FontId::proportional(14.0), Color32::WHITE));
        job.append(" was\nstuck", 0.0, TextFormat::simple(FontId::proportional(9.0), Color32::RED));
        let galley = painter.layout_job(job);
        painter.galley(pos2(5.0, 5.0), galley, Color32::WHITE);
    });
    assert_eq!(texts(&svg), ["peer 0", "was", "stuck"]);
    let document = Document::parse(&svg).expect("it is XML");
    assert_eq!(attributes(&document, "text", "font-size"), ["14", "9", "9"]);
    assert_eq!(attributes(&document, "text", "fill"), ["#ffffff", "#ff0000", "#ff0000"]);
}

#[test]
fn ligatures_and_combining_marks_stay_in_their_word() {
    use eframe::egui::TextFormat;
    use eframe::egui::text::LayoutJob;
    let svg = drawn(|painter| {
        let mut job = LayoutJob::default();
        job.append("switched off", 0.0, TextFormat::simple(FontId::proportional(14.0), Color32::RED));
        job.append(" x\u{301}y\noff", 0.0, TextFormat::simple(FontId::proportional(14.0), Color32::GREEN));
        let galley = painter.layout_job(job);
        painter.galley(pos2(5.0, 5.0), galley, Color32::WHITE);
    });
    assert_eq!(texts(&svg), ["switched off", "x\u{301}y", "off"]);
    let document = Document::parse(&svg).expect("it is XML");
    assert_eq!(attributes(&document, "text", "fill"), ["#ff0000", "#00ff00", "#00ff00"]);
}

#[test]
fn shapes_are_clipped_and_invisible_ones_omitted() {
    let svg = drawn(|painter| {
        let window = Rect::from_min_max(pos2(10.0, 10.0), pos2(50.0, 50.0));
        let inside = painter.with_clip_rect(window);
        inside.circle_filled(pos2(50.0, 50.0), 5.0, Color32::WHITE);
        inside.circle_filled(pos2(90.0, 90.0), 5.0, Color32::GREEN);
        painter.circle_filled(pos2(90.0, 90.0), 7.0, Color32::WHITE);
        painter.with_clip_rect(window).circle_filled(pos2(20.0, 20.0), 9.0, Color32::WHITE);
    });
    let document = Document::parse(&svg).expect("it is XML");
    assert_eq!(attributes(&document, "circle", "r"), ["5", "7", "9"]);
    assert_eq!(attributes(&document, "g", "clip-path"), ["url(#c0)", "url(#c0)"]);
    assert_eq!(attributes(&document, "clipPath", "id"), ["c0"], "the clip path is defined once");
    let cut = |radius: &str| {
        let circle = document.descendants().find(|node| node.attribute("r") == Some(radius)).expect("a circle");
        circle.parent().is_some_and(|parent| parent.has_attribute("clip-path"))
    };
    assert_eq!([cut("5"), cut("7"), cut("9")], [true, false, true]);
}

#[test]
fn inside_stroke_is_inset_and_corners_are_rounded() {
    let svg = drawn(|painter| {
        let rect = Rect::from_min_max(pos2(10.0, 10.0), pos2(50.0, 30.0));
        let stroke = Stroke::new(2.0, Color32::WHITE);
        painter.rect_stroke(rect, CornerRadius { nw: 4, ..CornerRadius::ZERO }, stroke, StrokeKind::Inside);
    });
    assert!(svg.contains("d=\"M15 11L49 11L49 29L11 29L11 15A4 4 0 0 1 15 11Z\""), "{svg}");
}

#[test]
fn numbers_are_rounded_and_always_finite() {
    assert_eq!([0.0, -0.001, 1.004, 2.5, f32::NAN, f32::INFINITY].map(number), ["0", "0", "1", "2.5", "0", "0"]);
}
