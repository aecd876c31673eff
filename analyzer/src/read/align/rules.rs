//! Numbers that differ from each other by at least so much: systems of difference constraints, solved by longest ways.

use std::ops::{Add, Sub};

/// The number of `to` is at least `by` more than that of `from`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rule<N = f64> {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) by: N,
}

/// Raises `numbers` just so far that all rules hold, to within `slack`. If they cannot, they ask for more all the way round a
/// circle: the places of its rules come back.
pub(super) fn raise<N>(numbers: &mut [N], rules: &[Rule<N>], slack: N) -> Result<(), Vec<usize>>
where
    N: Copy + PartialOrd + Add<Output = N> + Sub<Output = N>,
{
    // By number: the rule that raised it last.
    let mut raised_by = vec![None; numbers.len()];
    let mut last = None;
    // The longest way has a step less than there are numbers.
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
    // So many steps back lead into the circle from wherever they begin.
    let within = (0..numbers.len()).fold(last.unwrap_or(0), |number, _| before(number));
    let mut cycle = Vec::new();
    let mut number = within;
    while let Some(place) = raised_by[number].filter(|_| cycle.is_empty() || number != within) {
        cycle.push(place);
        number = before(number);
    }
    Err(cycle)
}

/// The least and the most that each number can be if that of `reference` is 0; infinite where no rule says it. The rules must
/// be able to hold.
pub(super) fn between(reference: usize, count: usize, rules: &[Rule], slack: f64) -> Vec<(f64, f64)> {
    let from_reference = |rules: &[Rule]| {
        let mut numbers = vec![f64::NEG_INFINITY; count];
        numbers[reference] = 0.0;
        // If they cannot hold, what was reached is as good as anything.
        let _ = raise(&mut numbers, rules, slack);
        numbers
    };
    let turned: Vec<Rule> = rules.iter().map(|rule| Rule { from: rule.to, to: rule.from, ..*rule }).collect();
    let least = from_reference(rules);
    least.into_iter().zip(from_reference(&turned)).map(|(least, most)| (least, -most)).collect()
}

/// Numbers for which the rules of all `packs` hold; if there are none, of as many as fit those before them. Also says which.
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

/// Numbers in the middle of what packs of rules allow.
pub(super) struct Middle {
    /// By place; that of the reference is 0.
    pub(super) numbers: Vec<f64>,
    /// The least and the most that each can be.
    pub(super) bounds: Vec<(f64, f64)>,
}

/// Numbers for `members` that fit `packs`, or as many of them as fit those before them.
pub(super) fn middle(reference: usize, members: &[usize], count: usize, packs: &[[Rule; 2]], slack: f64) -> Middle {
    let (numbers, fits) = reconcile(count, packs, slack);
    let rules: Vec<Rule> = packs.iter().zip(fits).filter(|(_, fits)| *fits).flat_map(|(pack, _)| *pack).collect();
    let bounds = between(reference, count, &rules, slack);
    // Where both ends of all bounds fit the rules, so does the middle.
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
    fn what_contradicts_those_before_it_is_left_out() {
        let packs = [pair(0, 1, 10.0, 20.0), pair(1, 2, 5.0, 6.0), pair(0, 2, 0.0, 14.0), pair(0, 2, 0.0, 15.0)];
        let (numbers, fits) = reconcile(3, &packs, 0.0);
        assert_eq!(fits, [true, true, false, true]);
        assert_eq!(numbers[2] - numbers[0], 15.0);
    }

    #[test]
    fn an_unsatisfiable_cycle_is_named() {
        let rule = |from, to, by| Rule { from, to, by };
        let rules = [rule(0, 1, 5.0), rule(1, 2, -1.0), rule(3, 0, 9.0), rule(2, 1, 2.0), rule(2, 0, -9.0)];
        let mut cycle = raise(&mut [0.0; 4], &rules, 0.0).expect_err("it goes round for ever");
        cycle.sort_unstable();
        assert_eq!(cycle, [1, 3]);
        assert_eq!(raise(&mut [0.0; 4], &rules[..3], 0.0), Ok(()));
    }

    #[test]
    fn what_no_rule_bounds_has_no_end() {
        let one_way = [Rule { from: 0, to: 1, by: 3.0 }];
        assert_eq!(between(0, 3, &one_way, 0.0)[1..], [(3.0, f64::INFINITY), (f64::NEG_INFINITY, f64::INFINITY)]);
    }
}
