//! Paints the story of a finding, with the fills, arrows and marks of the timeline.

use eframe::egui::{Align2, FontId, Painter, Rect, Shape, Stroke, Vec2, pos2, vec2};
use peerscope_detect::finding::Severity;
use peerscope_report::words::story::{ArrowKind, BarKind, StepKind, Story};

use super::{Canvas, arrows, patterns};
use crate::data::lane::Look;
use crate::render::colors::{Fill, Palette, Pattern};
use crate::render::story::{Diagram, MARK, arrow_color};

/// Paints `diagram`, moved by `offset`. The witnesses have the color of `severity`.
pub(crate) fn story(
    painter: &Painter,
    story: &Story,
    diagram: &Diagram,
    offset: Vec2,
    severity: Severity,
    palette: Palette,
) {
    let ground_of = |kind| match kind {
        StepKind::Responsible(_) => palette.severity_background(severity),
        StepKind::Deciding | StepKind::Statement => palette.severity_background(Severity::Warning),
        StepKind::Passing => palette.severity_background(Severity::Info),
        _ => palette.background(),
    };
    let mut canvas = Canvas::new(painter);
    for (step, row) in story.steps.iter().zip(&diagram.rows) {
        let area = Rect::from_x_y_ranges(0.0..=diagram.size.x, *row).translate(offset);
        canvas.rect(area, ground_of(step.kind));
        diagram.lanes.iter().for_each(|x| canvas.vertical(x + offset.x, area.y_range(), 1.0, palette.border()));
    }
    for bar in &story.bars {
        let rect = diagram.bar(bar).translate(offset);
        let fill = fill(bar.kind, palette);
        canvas.rect(rect, fill.color);
        patterns::paint(&mut canvas, rect, fill.pattern, fill.lines);
        fill.outline.into_iter().for_each(|outline| canvas.frame(rect, 1.0, outline));
    }
    canvas.paint(painter);
    for (_, row) in story.steps.iter().zip(&diagram.rows).filter(|(step, _)| step.gap.is_some()) {
        let ends = [0.0, diagram.size.x].map(|x| pos2(x, row.min) + offset);
        painter.extend(Shape::dashed_line(&ends, Stroke::new(1.0, palette.border()), 4.0, 4.0));
    }
    for arrow in &story.arrows {
        let from = diagram.at(arrow.from) + offset;
        let direction = (diagram.at(arrow.to) + offset - from).normalized();
        let tip = diagram.at(arrow.to) + offset - direction * MARK;
        let stroke = Stroke::new(1.5, arrow_color(arrow.kind, palette));
        match arrow.kind {
            ArrowKind::Message | ArrowKind::Before => _ = painter.line_segment([from, tip - direction * 3.0], stroke),
            ArrowKind::Lost => {
                let end = diagram.end(arrow) + offset;
                painter.line_segment([from, end], stroke);
                arrows::cross(painter, end, stroke.color, palette.background());
                continue;
            }
            _ => painter.extend(Shape::dashed_line(&[from, tip], stroke, 5.0, 3.0)),
        }
        arrows::head(painter, tip, direction, 9.0, stroke.color);
    }
    for (row, step) in story.steps.iter().enumerate() {
        let (radius, color) = match step.kind {
            StepKind::Witness(_) | StepKind::Responsible(_) => (MARK, palette.witness(severity).0),
            StepKind::Deciding | StepKind::Statement => (6.0, palette.severity(Severity::Warning)),
            StepKind::Consequence => (6.0, palette.severity(Severity::Error)),
            StepKind::Passing => (6.0, palette.severity(Severity::Info)),
            _ => (4.0, palette.text_strong()),
        };
        let at = diagram.at((row, step.lane)) + offset;
        arrows::circle(painter, at, radius, color, Stroke::new(1.0, palette.background()));
        if let Some(number) = step.kind.number() {
            painter.text(at, Align2::CENTER_CENTER, number, FontId::proportional(11.0), palette.witness(severity).1);
        }
    }
    for label in &diagram.labels {
        let rect = label.rect.translate(offset);
        if label.is_on_lanes {
            let row = diagram.rows.partition_point(|row| row.max < label.rect.center().y).min(story.steps.len() - 1);
            painter.rect_filled(rect.expand2(vec2(2.0, -0.5)), 2.0, ground_of(story.steps[row].kind));
        }
        painter.galley(rect.min.round(), label.galley.clone(), palette.text());
    }
}

fn fill(kind: BarKind, palette: Palette) -> Fill {
    let of = |look| palette.fill(look);
    match kind {
        BarKind::CutOff => Fill { pattern: Pattern::Slanted, lines: palette.hatch(), outline: None, ..of(Look::Down) },
        BarKind::Stopped => of(Look::Down),
        BarKind::Role(role, _) => {
            let look = match role {
                Some("leader") => Look::Leader,
                Some("candidate") => Look::Candidate,
                Some("precandidate") => Look::PreCandidate,
                Some("learner") => Look::Learner,
                _ => Look::Follower,
            };
            of(look)
        }
        BarKind::Hold { lock, .. } => Fill { color: palette.lock(lock), ..of(Look::Held) },
        BarKind::Wait => of(Look::WaitsForOther),
        BarKind::Pause => Fill { color: palette.severity(Severity::Warning), ..of(Look::Held) },
        _ => of(Look::Operation),
    }
}
