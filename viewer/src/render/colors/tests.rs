//! Tests the color rules in both themes: text is legible, blocks stand out from the background, and roles can be
//! distinguished without color.

use super::*;

const SEVERITIES: [Severity; 3] = [Severity::Error, Severity::Warning, Severity::Info];

fn both() -> [Palette; 2] {
    [Palette::new(true), Palette::new(false)]
}

#[test]
fn block_labels_are_legible() {
    for palette in both() {
        for fill in Look::ALL.into_iter().map(|look| palette.fill(look)) {
            assert!(contrast(fill.text, fill.color) >= 4.5 && contrast(fill.text, fill.lines) >= 4.5, "{fill:?}");
        }
    }
}

#[test]
fn label_of_a_half_full_channel_is_legible() {
    for palette in both() {
        let text = palette.fill(Look::Stored).text;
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
        assert!(contrast(palette.success(), palette.background()) >= 4.5);
        for severity in SEVERITIES {
            let (disc, number) = palette.witness(severity);
            assert!(contrast(disc, number) >= 4.5, "{severity:?}");
            for ground in [palette.background(), palette.panel(), palette.severity_background(severity)] {
                let got = contrast(palette.severity(severity), ground);
                assert!(got >= 4.5, "dark {}: {severity:?}: {got}", palette.dark);
            }
        }
    }
}

#[test]
fn only_failures_and_losses_are_red() {
    for palette in both() {
        let is_red = |color: Color32| color.r() > color.g().saturating_add(30) && color.g().abs_diff(color.b()) < 20;
        let red = Look::ALL
            .into_iter()
            .filter(|look| is_red(palette.fill(*look).outline.unwrap_or(palette.fill(*look).color)));
        assert_eq!(Vec::from_iter(red), [Look::TwoLeaders, Look::Lost, Look::HeldByTwo, Look::Failed]);
    }
}

#[test]
fn blocks_stand_out_from_the_background() {
    for palette in both() {
        for look in Look::ALL.into_iter().filter(|look| palette.fill(*look) != palette.fill(Look::Follower)) {
            let fill = palette.fill(look);
            let edge = fill.outline.unwrap_or(fill.color);
            let got = contrast(edge, palette.background());
            assert!(got >= 1.4, "dark {}: {look:?}: {got}", palette.dark);
        }
    }
}

#[test]
fn roles_differ_without_their_colour() {
    for palette in both() {
        let [leader, candidate, follower] =
            [Look::Leader, Look::Candidate, Look::Follower].map(|look| palette.fill(look));
        assert!(contrast(leader.color, candidate.color) >= 2.5 && contrast(leader.color, follower.color) >= 2.5);
        assert!(contrast(candidate.color, follower.color) >= 1.5);
        assert!(candidate.outline.is_some() && leader.outline.or(follower.outline).is_none());
    }
}
