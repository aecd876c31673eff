//! Solves systems of difference constraints, `x[to] >= x[from] + by`, as longest paths with the Bellman-Ford algorithm.
//!
//! Clock alignment uses this to combine the bounds on pairs of clocks into one drift and one offset per clock.

use std::ops::{Add, Sub};

/// The constraint `x[to] >= x[from] + by`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rule<N = f64> {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) by: N,
}

/// Increases `numbers` as little as possible so that all rules hold, to within `slack`. If that is impossible, the
/// rules contain a positive cycle, and the error has the indexes of its rules.
pub(super) fn raise<N>(numbers: &mut [N], rules: &[Rule<N>], slack: N) -> Result<(), Vec<usize>>
where
    N: Copy + PartialOrd + Add<Output = N> + Sub<Output = N>,
{
    // For each number, the rule that last increased it.
    let mut raised_by = vec![None; numbers.len()];
    let mut last = None;
    // A longest path has fewer edges than there are numbers.
    for _ in 0..=numbers.len() {
        last = None;
        for (place, rule) in rules.iter().enumerate() {
            let least = numbers[rule.from] + rule.by;
            if least - slack > numbers[rule.to] {
                (numbers[rule.to], raised_by[rule.to], last) = (least, Some(place), Some(rule.to));
            }
        }
        if last.is_none() {
            return Ok(());
        }
    }
    let before = |number: usize| raised_by[number].map_or(number, |place: usize| rules[place].from);
    // Going back this many steps from any start ends inside the cycle.
    let within = (0..numbers.len()).fold(last.unwrap_or(0), |number, _| before(number));
    let mut cycle = Vec::new();
    let mut number = within;
    while let Some(place) = raised_by[number].filter(|_| cycle.is_empty() || number != within) {
        cycle.push(place);
        number = before(number);
    }
    Err(cycle)
}

/// Returns the lower and upper bound of each number, given that number `reference` is 0. A bound is infinite if no rule
/// implies one. The rules must be satisfiable.
pub(super) fn between(reference: usize, count: usize, rules: &[Rule], slack: f64) -> Vec<(f64, f64)> {
    let from_reference = |rules: &[Rule]| {
        let mut numbers = vec![f64::NEG_INFINITY; count];
        numbers[reference] = 0.0;
        // If the rules are unsatisfiable, the partial result is as good as any other.
        let _ = raise(&mut numbers, rules, slack);
        numbers
    };
    let turned: Vec<Rule> = rules.iter().map(|rule| Rule { from: rule.to, to: rule.from, ..*rule }).collect();
    let least = from_reference(rules);
    least.into_iter().zip(from_reference(&turned)).map(|(least, most)| (least, -most)).collect()
}

/// Finds numbers that satisfy all `packs`, which are pairs of rules. If there are none, each pack that contradicts the
/// earlier ones is dropped. Also returns which packs were kept.
pub(super) fn reconcile(count: usize, packs: &[[Rule; 2]], slack: f64) -> (Vec<f64>, Vec<bool>) {
    let mut numbers = vec![0.0; count];
    if raise(&mut numbers, packs.as_flattened(), slack).is_ok() {
        return (numbers, vec![true; packs.len()]);
    }
    numbers.fill(0.0);
    let mut taken: Vec<Rule> = Vec::new();
    let fits = packs.iter().map(|pack| {
        let mut raised = numbers.clone();
        taken.extend(pack);
        let fits = raise(&mut raised, &taken, slack).is_ok();
        if fits {
            numbers = raised;
        } else {
            taken.truncate(taken.len() - pack.len());
        }
        fits
    });
    let fits = fits.collect();
    (numbers, fits)
}

/// A solution at the midpoint of the bounds that the rules allow.
pub(super) struct Middle {
    /// The solution. The reference's number is 0.
    pub(super) numbers: Vec<f64>,
    /// The lower and upper bound of each number.
    pub(super) bounds: Vec<(f64, f64)>,
}

/// Solves `packs` for `members`, dropping each pack that contradicts the earlier ones.
pub(super) fn middle(reference: usize, members: &[usize], count: usize, packs: &[[Rule; 2]], slack: f64) -> Middle {
    let (numbers, fits) = reconcile(count, packs, slack);
    let rules: Vec<Rule> = packs.iter().zip(fits).filter(|(_, fits)| *fits).flat_map(|(pack, _)| *pack).collect();
    let bounds = between(reference, count, &rules, slack);
    // If the lower bounds and the upper bounds each satisfy the rules, so does their midpoint.
    let is_bounded = members.iter().all(|member| (bounds[*member].0 + bounds[*member].1).is_finite());
    let number = |(number, (least, most)): (f64, &(f64, f64))| {
        if is_bounded { (least + most) / 2.0 } else { number - numbers[reference] }
    };
    Middle { numbers: numbers.iter().copied().zip(&bounds).map(number).collect(), bounds }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pair(from: usize, to: usize, least: f64, most: f64) -> [Rule; 2] {
        [Rule { from, to, by: least }, Rule { from: to, to: from, by: -most }]
    }

    #[test]
    fn constraints_from_several_paths_are_joined() {
        // 0 to 1 is 10 to 20, 1 to 2 is 5 to 6, and 0 to 2 at most 18.
        let packs = [pair(0, 1, 10.0, 20.0), pair(1, 2, 5.0, 6.0), pair(0, 2, 0.0, 18.0)];
        assert_eq!(between(0, 3, packs.as_flattened(), 0.0), [(0.0, 0.0), (10.0, 13.0), (15.0, 18.0)]);
        let (numbers, fits) = reconcile(3, &packs, 0.0);
        assert_eq!(fits, [true; 3]);
        assert!((10.0..=13.0).contains(&(numbers[1] - numbers[0])), "{numbers:?}");
    }

    #[test]
    fn a_pack_that_contradicts_earlier_ones_is_dropped() {
        let packs = [pair(0, 1, 10.0, 20.0), pair(1, 2, 5.0, 6.0), pair(0, 2, 0.0, 14.0), pair(0, 2, 0.0, 15.0)];
        let (numbers, fits) = reconcile(3, &packs, 0.0);
        assert_eq!(fits, [true, true, false, true]);
        assert_eq!(numbers[2] - numbers[0], 15.0);
    }

    #[test]
    fn an_unsatisfiable_cycle_is_named() {
        let rule = |from, to, by| Rule { from, to, by };
        let rules = [rule(0, 1, 5.0), rule(1, 2, -1.0), rule(3, 0, 9.0), rule(2, 1, 2.0), rule(2, 0, -9.0)];
        let mut cycle = raise(&mut [0.0; 4], &rules, 0.0).expect_err("it is a cycle");
        cycle.sort_unstable();
        assert_eq!(cycle, [1, 3]);
        assert_eq!(raise(&mut [0.0; 4], &rules[..3], 0.0), Ok(()));
    }

    #[test]
    fn a_number_without_rules_is_unbounded() {
        let one_way = [Rule { from: 0, to: 1, by: 3.0 }];
        assert_eq!(between(0, 3, &one_way, 0.0)[1..], [(3.0, f64::INFINITY), (f64::NEG_INFINITY, f64::INFINITY)]);
    }
}
