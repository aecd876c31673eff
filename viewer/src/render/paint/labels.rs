//! Draws the text labels inside the timeline's blocks. Each block offers several wordings, and the longest that fits
//! its free space is drawn.

use std::ops::Range;

use eframe::egui::text::{LayoutJob, TextWrapping};
use eframe::egui::{Color32, FontId, Pos2, Rect, TextFormat, pos2};

use super::blocks::rect_of;
use super::focus::BACK;
use super::writer::{BACKING, Side, Writer};

use crate::data::lane::Look;
use crate::render::colors::{Palette, mix};

use crate::render::picture::{DISC, Picture, Placed};

/// Returns a block's labels, longest first.
type Labels<'a> = dyn Fn(&Placed) -> Vec<String> + 'a;

/// Blocks narrower or lower than this many points get no label.
const NARROW: f32 = 11.0;
const LOW: f32 = 10.0;
/// The padding between a block's edges and its label.
const MARGIN: f32 = 5.0;
/// A block narrower than this many points has half of that padding.
const TIGHT: f32 = 50.0;
/// The half-width of an event's mark.
const MARK: f32 = 4.0;
/// The font size of the labels next to marks, in points.
const SMALL: f32 = 10.0;
/// The minimum width for a truncated label.
const CUT: f32 = 60.0;
/// The text at the end of a wait or hold that is still open: in a complete trace, and in one that stops early.
const NEVER_ENDS: &str = "never ends";
const NOT_ENDED: &str = "not ended";

/// Paints the labels of all blocks.
pub(super) fn paint(writer: &Writer<'_>, labels: &Labels<'_>) {
    let Writer { picture, palette, .. } = *writer;
    let numbered = picture.markers.iter().filter(|marker| marker.number.is_some());
    let discs: Vec<Pos2> = numbered.map(|marker| pos2(marker.disc.0, marker.disc.1)).collect();
    let tracks = tracks(picture);
    tracks.iter().for_each(|track| marks(writer, track.clone(), labels));
    let places = tracks.iter().enumerate().flat_map(|(own, track)| track.clone().map(move |index| (own, index)));
    for (own, index) in places {
        let block = &picture.blocks[index];
        let is_low = block.bottom - block.top < LOW || block.look == Look::Tasks;
        let has_words = block.piece.count == 1 && !is_low && !block.is_point();
        if has_words && block.right - block.left < NARROW {
            if let Some(last) = last_role(&picture.blocks[index..tracks[own].end]) {
                write_after(writer, last, &discs, &labels(block));
            }
        } else if has_words {
            let mut room = beside(&discs, free(picture, &tracks, own, index));
            let is_state = block.look.is_role() || block.look == Look::Down;
            if is_state {
                room = evenly_shaded(picture, between_marks(picture, room));
            }
            if room.width() >= NARROW {
                let colors = colors(block, picture.steps_back(index), palette);
                let end = match picture.shade_at(room.center().x, room.center().y) {
                    Some(shade) if block.look.is_role() => Some(shade.kind.name()),
                    _ if !block.open || !block.look.should_end() => None,
                    _ if picture.stops_early => Some(NOT_ENDED),
                    _ => Some(NEVER_ENDS),
                };
                write(writer, block, room, colors, &labels(block), end);
            }
        }
    }
}

/// Labels the marks that have a strip of their own, where a label fits before the next mark.
fn marks(writer: &Writer<'_>, track: Range<usize>, labels: &Labels<'_>) {
    let Writer { painter, picture, palette, .. } = *writer;
    let blocks = &picture.blocks[track];
    let is_of_raft = |mark: &Placed| matches!(mark.look, Look::Vote | Look::Log | Look::Term);
    // Only the Raft events below a role have a strip of their own.
    let is_role = |block: &Placed| block.look.is_role() && block.lane == blocks[0].lane;
    if !is_of_raft(&blocks[0]) || !picture.blocks.iter().any(is_role) {
        return;
    }
    let next = blocks.iter().skip(1).map(|next| next.left - MARK).chain([painter.clip_rect().right()]);
    for (mark, end) in blocks.iter().zip(next) {
        let left = mark.left + MARK + BACKING / 2.0;
        if mark.piece.count > 1 || end - left < NARROW {
            continue;
        }
        // The last wording is the shortest.
        let Some(words) = labels(mark).pop() else { continue };
        if is_too_long(&words, SMALL, end - left) {
            continue;
        }
        let color = palette.text_weak();
        let galley = painter.layout_no_wrap(words, FontId::proportional(SMALL), color);
        if galley.size().x <= end - left {
            let room = Rect::from_min_max(pos2(left, mark.top), pos2(end, mark.bottom));
            // Further right, it would seem to belong to the next mark.
            writer.put(room.with_max_x(left + galley.size().x), Side::Left, galley, (color, palette.background()));
        }
    }
}

/// If the first of `blocks` is the last role on its track, returns the area from there to the track's end, so that a
/// label can follow it. A run often ends as soon as a second leader is elected, which leaves that block too narrow for
/// text. Blocks for peers that were stopped with their test are treated as the end.
fn last_role(blocks: &[Placed]) -> Option<Rect> {
    let (role, later) = blocks.split_first()?;
    let right = later.last().map_or(role.right, |last| last.right);
    let is_last = role.look.is_role() && later.iter().all(|later| later.look == Look::Down);
    (is_last && right < role.right + NARROW).then(|| Rect { max: pos2(right, role.bottom), ..rect_of(role) })
}

/// Draws the longest label that fits to the right of `last`, or of the trace's end line if that is close.
fn write_after(writer: &Writer<'_>, last: Rect, discs: &[Pos2], labels: &[String]) {
    let Writer { painter, picture, palette, .. } = *writer;
    let end = picture.end.filter(|end| (last.right()..last.right() + NARROW).contains(end));
    let left = end.unwrap_or(last.right());
    let room = Rect::from_min_max(pos2(left, last.top()), pos2(painter.clip_rect().right(), last.bottom()));
    let room = between_marks(picture, beside(discs, room));
    let fits = |label: &String| {
        let galley = painter.layout_no_wrap(label.clone(), FontId::proportional(13.0), palette.text());
        (galley.size().x <= room.width() - MARGIN).then_some(galley)
    };
    if let Some(galley) = labels.iter().find_map(fits) {
        let room = room.with_min_x(room.left() + MARGIN);
        writer.put(room, Side::Left, galley, (palette.text(), palette.background()));
    }
}

/// The index range of each track's blocks in `picture.blocks`, where they are sorted from left to right.
fn tracks(picture: &Picture) -> Vec<Range<usize>> {
    let mut tracks: Vec<Range<usize>> = Vec::new();
    for run in
        picture.blocks.chunk_by(|one, next| (one.lane, one.track) == (next.lane, next.track) && one.left <= next.left)
    {
        let begin = tracks.last().map_or(0, |track| track.end);
        tracks.push(begin..begin + run.len());
    }
    tracks
}

/// The widest part of a block that no later block or mark of its lane covers. Only nearby blocks of each track are
/// examined. `own` is the index of the block's track in `tracks`.
fn free(picture: &Picture, tracks: &[Range<usize>], own: usize, index: usize) -> Rect {
    let block = &picture.blocks[index];
    let rect = rect_of(block);
    let mut over: Vec<(f32, f32)> = Vec::new();
    let of_lane = |track: &&Range<usize>| picture.blocks[track.start].lane == block.lane;
    for track in tracks[own..].iter().take_while(of_lane) {
        let blocks = &picture.blocks[track.start.max(index + 1).min(track.end)..track.end];
        let first = blocks.partition_point(|other| other.left < rect.left() - MARK).saturating_sub(1);
        let near = blocks[first..].iter().take_while(|other| other.left < rect.right() + MARK);
        let near = near.filter(|other| other.top < rect.bottom() && rect.top() < other.bottom);
        over.extend(near.map(|other| {
            if other.is_point() { (other.left - MARK, other.left + MARK) } else { (other.left, other.right) }
        }));
    }
    over.sort_by(|one, other| one.0.total_cmp(&other.0));
    widest(rect, &over)
}

/// The widest part of `own` that is outside the sorted ranges `over`.
fn widest(own: Rect, over: &[(f32, f32)]) -> Rect {
    let mut best = Rect::NOTHING;
    let mut left = own.left();
    for (from, to) in over.iter().filter(|(from, to)| *from < own.right() - 1.0 && *to > own.left()) {
        if from - left > best.width().max(0.0) {
            best = Rect::from_min_max(pos2(left, own.top()), pos2(*from, own.bottom()));
        }
        left = left.max(*to);
    }
    if own.right() - left > best.width().max(0.0) {
        best = Rect::from_min_max(pos2(left, own.top()), own.max);
    }
    best
}

/// The widest part of `room` that no witness marker covers.
fn beside(discs: &[Pos2], room: Rect) -> Rect {
    let on_row = discs.iter().filter(|at| room.y_range().contains(at.y));
    let mut over: Vec<(f32, f32)> = on_row.map(|at| (at.x - DISC, at.x + DISC)).collect();
    over.sort_by(|one, other| one.0.total_cmp(&other.0));
    widest(room, &over)
}

/// The widest part of `room` that is free of witnesses.
fn between_marks(picture: &Picture, room: Rect) -> Rect {
    let on_row = picture.markers.iter().filter(|marker| room.y_range().contains(marker.at.1));
    let mut over = Vec::from_iter(on_row.map(|marker| (marker.at.0 - MARK, marker.at.0 + MARK)));
    over.sort_by(|one, other| one.0.total_cmp(&other.0));
    widest(room, &over)
}

/// The widest part of `room` in which no outage begins or ends.
fn evenly_shaded(picture: &Picture, room: Rect) -> Rect {
    let on_row = picture.shades_between(room.left(), room.right(), room.center().y).iter();
    widest(room, &Vec::from_iter(on_row.flat_map(|shade| [shade.rect[0], shade.rect[2]]).map(|x| (x, x))))
}

/// The preferred color of a block's text, and the color of the block under it.
fn colors(block: &Placed, is_dimmed: bool, palette: Palette) -> (Color32, Color32) {
    let fill = palette.fill(block.look);
    let is_quiet = matches!(block.look, Look::Follower | Look::NoLeader | Look::Phase | Look::Unreliable);
    let text = if is_dimmed || is_quiet { palette.text_weak() } else { fill.text };
    (text, if is_dimmed { mix(palette.background(), fill.color, BACK) } else { fill.color })
}

/// Draws the longest of `labels` that fits, and `end` after it if there is room for both. A shorter label is used
/// to make room for `end` or to stay clear of lines, but not the shortest of several.
fn write(
    writer: &Writer<'_>,
    block: &Placed,
    room: Rect,
    colors: (Color32, Color32),
    labels: &[String],
    end: Option<&str>,
) {
    let painter = writer.painter;
    let color = colors.0;
    let font = FontId::proportional(match room.height() {
        // A crash or a partition of a second in a test of half a minute still gets its label.
        _ if matches!(block.look, Look::Down | Look::Fault) && room.width() < TIGHT => SMALL,
        ..13.0 => SMALL,
        ..15.0 => 11.0,
        _ => 12.0,
    });
    // A narrow block has room for a digit or two, such as the id of a leader.
    let margin = if room.width() < TIGHT { MARGIN / 2.0 } else { MARGIN };
    let mut left = room.left() + margin;
    let right = room.right() - margin;
    let end = end.map(|end| painter.layout_no_wrap(end.to_owned(), FontId::proportional(11.0), color));
    let worthy = &labels[..labels.len().saturating_sub(1).max(1).min(labels.len())];
    let fits = |labels: &[String], limit: f32| {
        let width = limit - left;
        let room = room.with_min_x(left).with_max_x(limit);
        let likely = labels.iter().enumerate().filter(|(_, it)| !it.is_empty() && !is_too_long(it, font.size, width));
        let galleys = likely.map(|(index, label)| (index, painter.layout_no_wrap(label.clone(), font.clone(), color)));
        let mut fitting = galleys.filter(|(_, galley)| galley.size().x <= width).peekable();
        let longest = fitting.peek()?.1.clone();
        let mut choices = fitting.take_while(|(index, _)| *index < worthy.len()).map(|(_, galley)| galley);
        choices.find(|galley| writer.clear_place(room, Side::Left, galley.size().x).is_some()).or(Some(longest))
    };
    let before_end = end.as_ref().map(|end| right - 4.0 * MARGIN - end.size().x);
    let beside = before_end.and_then(|before_end| fits(worthy, before_end));
    let limit = match before_end {
        Some(before_end) if beside.is_some() => before_end,
        _ => right,
    };
    let written = beside.or_else(|| fits(labels, right));
    // If even the shortest label does not fit, truncate it. A part of a number would be another number.
    let has_numbers =
        block.look.is_role() || matches!(block.look, Look::NoLeader | Look::Down | Look::Fault | Look::Unreliable);
    let cut = labels.last().filter(|_| right - left >= CUT && !has_numbers);
    let cut = cut.filter(|_| written.is_none()).map(|label| {
        let mut job = LayoutJob::single_section(label.clone(), TextFormat::simple(font.clone(), color));
        job.wrap = TextWrapping::truncate_at_width(right - left);
        painter.layout_job(job)
    });
    if let Some(galley) = written.or(cut) {
        left = writer.put(room.with_min_x(left).with_max_x(limit), Side::Left, galley, colors).right() + 3.0 * MARGIN;
    }
    let rest = room.with_min_x(left).with_max_x(right - MARGIN);
    if let Some(galley) = end.filter(|end| end.size().x <= rest.width()) {
        // What never ends runs into the end of the trace, where the cursor and the last messages are.
        writer.put(rest, if block.look.is_role() { Side::Right } else { Side::Left }, galley, colors);
    }
}

/// Whether `text` is wider than `room` for certain, which saves laying it out. No ASCII letter is narrower than a fifth
/// of the font's size.
fn is_too_long(text: &str, size: f32, room: f32) -> bool {
    text.bytes().filter(u8::is_ascii_alphanumeric).count() as f32 * size / 5.0 > room
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_that_fits_is_never_too_long() {
        let mut harness = egui_kittest::Harness::builder().build_ui(|_| ());
        harness.run();
        for size in [SMALL, 12.0, 13.0] {
            for letter in (b'0'..=b'z').filter(u8::is_ascii_alphanumeric) {
                let (text, font) = (char::from(letter).to_string().repeat(20), FontId::proportional(size));
                let galley = harness.ctx.fonts_mut(|fonts| fonts.layout_no_wrap(text.clone(), font, Palette::UNSET));
                assert!(!is_too_long(&text, size, galley.size().x), "{text} at {size}");
            }
        }
    }

    #[test]
    fn widest_part_avoids_all_covered_ranges() {
        let own = Rect::from_min_max(pos2(0.0, 0.0), pos2(100.0, 20.0));
        let free = |over: &[(f32, f32)]| widest(own, over).x_range();
        assert_eq!(free(&[]), 0.0..=100.0);
        assert_eq!(free(&[(60.0, 70.0)]), 0.0..=60.0);
        assert_eq!(free(&[(-5.0, 10.0), (5.0, 40.0), (60.0, 200.0)]), 40.0..=60.0);
        assert_eq!(free(&[(0.0, 80.0), (10.0, 20.0)]), 80.0..=100.0, "nested ranges");
        assert!(!widest(own, &[(-1.0, 101.0)]).is_positive());
    }

    #[test]
    fn labels_avoid_witness_markers() {
        let room = Rect::from_min_max(pos2(0.0, 0.0), pos2(100.0, 20.0));
        let left =
            |discs: &[(f32, f32)]| beside(&discs.iter().map(|at| pos2(at.0, at.1)).collect::<Vec<_>>(), room).x_range();
        assert_eq!(left(&[]), 0.0..=100.0);
        assert_eq!(left(&[(1.0, 10.0), (19.0, 10.0)]), (19.0 + DISC)..=100.0);
        assert_eq!(left(&[(80.0, 10.0), (1.0, 10.0), (30.0, 90.0)]), (1.0 + DISC)..=(80.0 - DISC));
    }
}
