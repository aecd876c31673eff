//! Tests the color rules in both themes: text is legible, blocks stand out from the background, and roles can be
//! distinguished without color.

use super::*;

const LOOKS: [Look; 41] = [
    Look::Follower,
    Look::Candidate,
    Look::Leader,
    Look::PreCandidate,
    Look::Learner,
    Look::OtherRole,
    Look::Down,
    Look::Alive,
    Look::Polled,
    Look::WaitsForLock,
    Look::WaitsForReply,
    Look::WaitsForTask,
    Look::Sleeps,
    Look::WaitsForOther,
    Look::Held,
    Look::HeldContended,
    Look::HeldShared,
    Look::HeldByTwo,
    Look::Queue,
    Look::Stored,
    Look::WaitToSend,
    Look::WaitToReceive,
    Look::Value,
    Look::Operation,
    Look::OperationUnclear,
    Look::Phase,
    Look::Failed,
    Look::Fault,
    Look::Missing,
    Look::Vote,
    Look::Log,
    Look::Term,
    Look::Line,
    Look::ReplyUsed,
    Look::Invariant,
    Look::Read,
    Look::Write,
    Look::Other,
    Look::LogLength,
    Look::Committed,
    Look::Applied,
];
const FATES: [Fate; 7] = Fate::ALL;
const SEVERITIES: [Severity; 3] = [Severity::Error, Severity::Warning, Severity::Info];

fn both() -> [Palette; 2] {
    [Palette::new(true), Palette::new(false)]
}

#[test]
fn block_labels_are_legible() {
    for palette in both() {
        for look in LOOKS {
            for (term, depth) in (0..=8).flat_map(|term| [1, 2, 3, 5, 255].map(|depth| (term, depth))) {
                let fill = palette.fill(look, term, depth);
                let on_color = contrast(fill.text, fill.color);
                assert!(on_color >= 4.5, "{look:?} of term {term}, depth {depth}: {on_color}");
                let on_lines = contrast(fill.text, fill.lines);
                assert!(on_lines >= 4.5, "{look:?} of term {term}, depth {depth}: {on_lines} on its lines");
            }
        }
    }
}

#[test]
fn label_of_a_half_full_channel_is_legible() {
    for palette in both() {
        let text = palette.fill(Look::Stored, 0, 1).text;
        assert!(contrast(text, palette.background()) >= 4.5, "dark {}", palette.dark);
    }
}

#[test]
fn text_outside_of_blocks_is_legible() {
    for palette in both() {
        let grounds = [
            palette.background(),
            palette.panel(),
            palette.raised(),
            palette.hovered(),
            palette.selection_background(),
        ];
        for ground in grounds {
            for text in [palette.text(), palette.text_strong(), palette.text_weak()] {
                assert!(
                    contrast(text, ground) >= 4.5,
                    "dark {}: {text:?} on {ground:?}: {}",
                    palette.dark,
                    contrast(text, ground)
                );
            }
        }
        for severity in SEVERITIES {
            let (disc, number) = palette.witness(severity);
            assert!(contrast(disc, number) >= 4.5, "{severity:?}");
            for ground in [palette.background(), palette.panel(), palette.severity_background(severity)] {
                let got = contrast(palette.severity(severity), ground);
                assert!(got >= 4.5, "dark {}: {severity:?}: {got}", palette.dark);
            }
        }
        for fate in FATES {
            assert!(contrast(palette.fate(fate), palette.background()) >= 4.5, "dark {}: {fate:?}", palette.dark);
        }
    }
}

#[test]
fn faded_messages_keep_a_contrast_of_three_to_one() {
    for palette in both() {
        for ground in [palette.background(), palette.panel()] {
            for fate in FATES {
                let got = contrast(mix(ground, palette.fate(fate), Palette::legible_opacity(fate)), ground);
                assert!(got >= 3.0, "dark {}: {fate:?} on {ground:?}: {got}", palette.dark);
            }
        }
    }
}

#[test]
fn blocks_stand_out_from_the_background() {
    for palette in both() {
        for look in LOOKS.into_iter().filter(|look| !matches!(look, Look::Alive | Look::Learner | Look::Follower)) {
            let fill = palette.fill(look, 3, 1);
            let edge = fill.outline.unwrap_or(fill.color);
            let got = contrast(edge, palette.background());
            assert!(got >= 1.4, "dark {}: {look:?}: {got}", palette.dark);
        }
    }
}

#[test]
fn roles_of_a_term_differ_without_their_colour() {
    for palette in both() {
        let roles = [Look::Leader, Look::Candidate, Look::PreCandidate, Look::Follower, Look::Down];
        for (index, one) in roles.iter().enumerate() {
            for other in &roles[index + 1..] {
                let (one, other) = (palette.fill(*one, 2, 1), palette.fill(*other, 2, 1));
                let lightness = contrast(one.color, other.color);
                assert!(one.pattern != other.pattern || lightness >= 2.0, "{one:?} {other:?} {lightness}");
            }
        }
    }
}

#[test]
fn term_has_one_color_that_differs_from_its_neighbors() {
    for palette in both() {
        assert_eq!(palette.term(2), palette.term(10), "the hues cycle");
        assert_eq!(palette.fill(Look::Leader, 2, 1).color, palette.term(2));
        for term in 0..=8 {
            let (a, b) = (palette.term(term), palette.term(term + 1));
            let apart: i32 = [(a.r(), b.r()), (a.g(), b.g()), (a.b(), b.b())]
                .iter()
                .map(|(a, b)| (i32::from(*a) - i32::from(*b)).abs())
                .sum();
            assert!(apart >= 90, "terms {term} and {}: {apart}", term + 1);
        }
        let _ = palette.term(u64::MAX);
    }
}
