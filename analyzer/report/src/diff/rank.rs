//! The second step in comparing passing ("good") and failing ("bad") runs: decides which differences are more than
//! timing noise, and ranks them.
//!
//! The input is how often each run showed each behavior, such as reaching a source line. A difference is significant
//! mainly if Fisher's exact test says so, or if its count is extreme. The behaviors that best separate the two sides
//! rank first, and among those the earliest.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::behaviors::{Behavior, Class, Corpus, Sample, Test};
use super::{Comparison, Difference, Frequency, Options};
use crate::fisher::{self, Group};

/// The accepted probability that the exact test calls any behavior of two equivalent sets significant.
const ALPHA: f64 = 0.01;
/// A count is unusual above `factor * highest count of the other side + margin`.
const UNUSUAL: (f64, f64) = (3.0, 5.0);
/// Above this bound, a count is significant even in a single run.
const EXTREME: (f64, f64) = (10.0, 50.0);
/// The share of runs by which the sides must differ for a weak difference.
const MIN_CONTRAST: f64 = 0.3;

struct Candidate {
    id: usize,
    is_extra: bool,
    /// Coarse, so that among similarly good predictors the earliest wins: causes precede their effects.
    grade: u8,
    position: u64,
    /// The runs in which it stands out.
    runs: Vec<u32>,
    /// Whether it is significant, or belongs to a test that fails only in bad runs.
    is_relevant: bool,
    difference: Difference,
}

pub(super) fn compare(corpus: &Corpus, options: Options) -> Comparison {
    let (good_runs, bad_runs) = (corpus.good_runs, corpus.paths.len() - corpus.good_runs);
    let mut result = Comparison { good_runs, bad_runs, notes: corpus.notes.clone(), ..Comparison::default() };
    let tests: Vec<_> = corpus.tests.iter().map(|(name, test)| Sides::new(corpus, name.as_deref(), test)).collect();
    // A failure outside every test, such as an exit status, could have its cause in any of them.
    let suspect_all = (options.known_to_fail || tests.iter().any(|test| test.fails))
        && !tests.iter().any(|test| test.fails && test.name.is_some());
    let mut candidates = Vec::new();
    for sides in &tests {
        if !corpus.is_shared(sides.test) {
            let side = if sides.good.is_empty() { "bad" } else { "good" };
            result.notes.extend(sides.name.map(|name| format!("not compared: only {side} runs have test {name}")));
        }
        let is_suspect = suspect_all || sides.fails && sides.name.is_some();
        for &id in sides.test.samples.keys() {
            candidates.extend([true, false].into_iter().filter_map(|extra| sides.candidate(id, extra, is_suspect)));
        }
    }
    if have_lines_moved(corpus, &candidates) {
        result
            .notes
            .insert(0, "the runs seem to come from different versions of the source; use --ignore-lines".into());
    }
    result.differ = options.known_to_fail || candidates.iter().any(|it| it.difference.significant);
    // Of the behaviors of one event, prefer a transition, which has the higher id, to the plain action.
    candidates.sort_by_key(|it| {
        (!it.is_relevant, Reverse(it.grade), it.position, corpus.behaviors[it.id].class, Reverse(it.id))
    });
    // One incident must not fill the screen, so its further symptoms go to the end.
    let mut incidents = BTreeSet::new();
    let (mut candidates, symptoms): (Vec<_>, Vec<_>) = candidates.into_iter().partition(|it| {
        corpus.behaviors[it.id].theme.as_ref().is_none_or(|theme| incidents.insert((theme, it.runs.clone())))
    });
    candidates.extend(symptoms);
    let (mut places, mut seen) = (BTreeSet::new(), BTreeSet::new());
    for Candidate { id, is_extra, is_relevant, difference, .. } in candidates {
        let Behavior { class, src, what, parent, .. } = &corpus.behaviors[id];
        if *class == Class::Failure {
            result.failures.extend(difference.significant.then_some(difference));
            continue;
        }
        seen.insert((is_extra, id));
        let place = src.as_ref().filter(|_| !options.ignore_lines).unwrap_or(what);
        if parent.is_some_and(|parent| seen.contains(&(is_extra, parent))) || !places.insert((is_extra, place)) {
            continue;
        }
        match (is_relevant || options.all, is_extra) {
            (true, true) => result.extra.push(difference),
            (true, false) => result.missing.push(difference),
            (false, _) => result.noise += 1,
        }
    }
    result
}

/// Whether several actions vanish from one line and appear the same distance away.
fn have_lines_moved(corpus: &Corpus, candidates: &[Candidate]) -> bool {
    const MIN_MOVED: usize = 5;
    const MAX_COMPARED: usize = 500;
    let exclusive = |is_extra: bool| -> BTreeSet<_> {
        let own = candidates.iter().filter(|it| it.is_extra == is_extra);
        let own = own.filter(|it| it.difference.good.runs.min(it.difference.bad.runs) == 0);
        let actions = own.map(|it| &corpus.behaviors[it.id]).filter(|it| it.class == Class::Action);
        let places = actions.filter_map(|it| {
            let (file, line) = it.src.as_ref()?.rsplit_once(':')?;
            Some(((file, &it.what), line.parse::<u32>().ok()?))
        });
        places.take(MAX_COMPARED).collect()
    };
    let (old, mut shifts) = (exclusive(false), BTreeMap::<_, BTreeSet<_>>::new());
    for (action, line) in exclusive(true) {
        for (_, old_line) in old.iter().filter(|old| old.0 == action && old.1 != line) {
            shifts.entry(line.wrapping_sub(*old_line)).or_default().insert(line);
        }
    }
    shifts.values().any(|lines| lines.len() >= MIN_MOVED)
}

/// The runs to compare for one test.
struct Sides<'c> {
    corpus: &'c Corpus,
    name: Option<&'c str>,
    test: &'c Test,
    good: BTreeSet<u32>,
    bad: BTreeSet<u32>,
    /// Whether bad runs have a failure that no good run has. `bad` then contains only those runs.
    fails: bool,
    /// How much routine work, such as heartbeats, each run does relative to the others.
    lengths: BTreeMap<u32, f64>,
    /// Whether the common actions occur equally often in every run, so that there is no noise to allow for.
    is_repeatable: bool,
    /// [`ALPHA`], corrected for the number of comparisons.
    alpha: f64,
}

impl<'c> Sides<'c> {
    fn new(corpus: &'c Corpus, name: Option<&'c str>, test: &'c Test) -> Self {
        const ROUTINE_COUNT: u32 = 5;
        let of_class = |class: Class| {
            test.samples.iter().filter(move |(id, _)| corpus.behaviors[**id].class == class).map(|(_, samples)| samples)
        };
        let new_failures = of_class(Class::Failure).filter(|samples| !samples.iter().any(|it| corpus.is_good(it.run)));
        let failing: BTreeSet<_> = new_failures.flatten().map(|sample| sample.run).collect();
        let fails = !failing.is_empty();
        let (good, bad) = test.runs.iter().partition(|run| corpus.is_good(**run));
        let common: Vec<_> = of_class(Class::Action).filter(|samples| samples.len() == test.runs.len()).collect();
        let routine: Vec<_> =
            common.iter().filter(|samples| samples.iter().all(|it| it.count >= ROUTINE_COUNT)).collect();
        let lengths = test.runs.iter().enumerate().map(|(index, run)| {
            let mut ratios: Vec<_> =
                routine.iter().map(|it| f64::from(it[index].count) / f64::from(it[0].count)).collect();
            ratios.sort_by(f64::total_cmp);
            (*run, ratios.get(ratios.len() / 2).copied().unwrap_or(1.0))
        });
        // Behaviors that occur in the same runs are one comparison.
        let patterns: BTreeSet<Vec<_>> = test.samples.values().map(|it| it.iter().map(|it| it.run).collect()).collect();
        Sides {
            corpus,
            name,
            test,
            good,
            bad: if fails { failing } else { bad },
            fails,
            lengths: lengths.collect(),
            is_repeatable: common.iter().all(|samples| samples.iter().all(|it| it.count == samples[0].count)),
            alpha: ALPHA / (patterns.len() * (corpus.tests.len() - 1).max(1)) as f64,
        }
    }

    /// Evaluates whether the bad runs (if `is_extra`, else the good runs) show a behavior more than the others.
    fn candidate(&self, id: usize, is_extra: bool, is_suspect: bool) -> Option<Candidate> {
        let behavior = &self.corpus.behaviors[id];
        let (own_runs, other_runs) = if is_extra { (&self.bad, &self.good) } else { (&self.good, &self.bad) };
        let within = |runs: &BTreeSet<u32>| -> Vec<_> {
            self.test.samples[&id].iter().filter(|sample| runs.contains(&sample.run)).copied().collect()
        };
        let (own, other) = (within(own_runs), within(other_runs));
        let (n, m) = (own_runs.len(), other_runs.len());
        let is_failure = behavior.class == Class::Failure;
        if own.is_empty() || m == 0 && !is_failure {
            return None;
        }
        let contrast = |hits: usize, other_hits: usize| hits as f64 / n as f64 - other_hits as f64 / m.max(1) as f64;
        let unusual = self.exceeding(&own, &other, UNUSUAL);
        let by_count = !is_failure && contrast(unusual.len(), 0) > contrast(own.len(), other.len());
        let (hits, other_hits) = if by_count { (&unusual, 0) } else { (&own, other.len()) };
        let contrast = contrast(hits.len(), other_hits);
        if contrast <= 0.0 {
            return None;
        }
        let own_group = Group { hits: hits.len() as u64, runs: n as u64 };
        let other_group = Group { hits: other_hits as u64, runs: m as u64 };
        let significant = fisher::chance_of_excess(own_group, other_group) < self.alpha
            || match behavior.class {
                Class::Failure => other.is_empty(),
                Class::Action if self.is_repeatable => contrast >= 1.0,
                Class::Action => self.exceeding(&own, &other, EXTREME).len() == n,
                Class::Detail | Class::Path => false,
            };
        if contrast < MIN_CONTRAST && !significant {
            return None;
        }
        // With few runs, many details differ by chance. A tester mostly reacts to the failure.
        let confidence = if behavior.class > Class::Action { 1.0 - 1.0 / (n * m + 1) as f64 } else { 1.0 };
        let weight = if behavior.is_tester { 0.5 } else { 1.0 };
        // An excess builds up over the span of the occurrences.
        let position = |it: &Sample| u64::from(if by_count { it.first.midpoint(it.last) } else { it.first });
        let frequency = |samples: &[Sample], of: usize| Frequency {
            runs: samples.len(),
            of,
            count: samples.iter().map(|sample| u64::from(sample.count)).sum(),
        };
        let (good, bad) = if is_extra { (&other, &own) } else { (&own, &other) };
        let bad_runs = if is_failure { self.test.runs.len() - self.good.len() } else { self.bad.len() };
        let message = behavior.message.as_ref().map(|message| format!(", such as \"{message}\""));
        Some(Candidate {
            id,
            is_extra,
            grade: (contrast * confidence * weight * 5.0).round() as u8,
            position: hits.iter().map(position).sum::<u64>() / hits.len() as u64,
            runs: hits.iter().map(|sample| sample.run).collect(),
            is_relevant: significant || is_suspect,
            difference: Difference {
                what: format!("{}{}", behavior.what, message.unwrap_or_default()),
                src: behavior.src.clone(),
                test: self.name.map(str::to_owned),
                good: frequency(good, self.good.len()),
                bad: frequency(bad, bad_runs),
                significant,
                path: self.corpus.paths[hits[0].run as usize].clone(),
                event: hits[0].event,
            },
        })
    }

    /// The samples of `own` that far exceed all of `other`, also after allowing for the lengths of the runs.
    fn exceeding(&self, own: &[Sample], other: &[Sample], (factor, margin): (f64, f64)) -> Vec<Sample> {
        let count = other.iter().map(|it| f64::from(it.count)).fold(0.0, f64::max);
        let rate = other.iter().map(|it| f64::from(it.count) / self.lengths[&it.run]).fold(0.0, f64::max);
        let exceeds = |it: &&Sample| f64::from(it.count) > factor * count.max(rate * self.lengths[&it.run]) + margin;
        own.iter().filter(exceeds).copied().collect()
    }
}
