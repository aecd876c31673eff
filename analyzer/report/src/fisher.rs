//! Fisher's exact test: whether something, such as a failure, is more common in one group of runs than in another.

/// A group of runs.
#[derive(Clone, Copy, Debug)]
pub struct Group {
    /// The runs in which it has happened.
    pub hits: u64,
    /// All runs.
    pub runs: u64,
}

/// The probability that `own` has this many of all hits or more, if every run of both groups is equally likely to have
/// one. This is the one-sided test. Its time is linear in the number of hits.
pub fn chance_of_excess(own: Group, other: Group) -> f64 {
    // No split gives `own` fewer hits.
    if own.hits == 0 || other.hits == other.runs {
        return 1.0;
    }
    let has_lower_rate = own.hits as f64 * (other.runs as f64) < other.hits as f64 * (own.runs as f64);
    if has_lower_rate {
        // The first term of this tail can round to zero although the later ones are large. The opposite tail only falls.
        let fewer = Group { hits: own.hits - 1, ..own };
        let more = Group { hits: other.hits + 1, ..other };
        return 1.0 - tail(more, fewer);
    }
    tail(own, other)
}

/// Adds up the probabilities of this split of the hits, and of each that moves more of them to `own`.
fn tail(own: Group, other: Group) -> f64 {
    let own_misses = own.runs - own.hits;
    let other_misses = other.runs - other.hits;
    let mut term = chance_of_split(own, other);
    let mut sum = term;
    for moved in 0..other.hits.min(own_misses) {
        let ways_there = (own_misses - moved) as f64 * (other.hits - moved) as f64;
        let ways_back = (own.hits + moved + 1) as f64 * (other_misses + moved + 1) as f64;
        term *= ways_there / ways_back;
        sum += term;
    }
    sum
}

/// The probability of exactly this split: that of drawing the hits of `own` and then those of `other`, times the number
/// of orders in which they can be drawn.
///
/// It uses no logarithms, because their rounding would move a result of exactly 1 in 100 across a limit of 1%.
fn chance_of_split(own: Group, other: Group) -> f64 {
    let all = own.runs + other.runs;
    let own_draws = (0..own.hits).map(|drawn| ratio(own.runs - drawn, all - drawn));
    let other_draws = (0..other.hits).map(|drawn| ratio(other.runs - drawn, all - own.hits - drawn));
    let mut orders = (1..=other.hits).map(|count| ratio(own.hits + count, count));
    let mut chance = 1.0_f64;
    for draw in own_draws.chain(other_draws) {
        chance *= draw;
        // With thousands of hits, the draws alone would round to zero, and the orders alone would overflow.
        while chance < 1.0 {
            let Some(factor) = orders.next() else { break };
            chance *= factor;
        }
    }
    chance * orders.product::<f64>()
}

fn ratio(numerator: u64, denominator: u64) -> f64 {
    numerator as f64 / denominator as f64
}

#[cfg(test)]
mod tests {
    use super::{Group, chance_of_excess};

    fn of(hits: u64, runs: u64) -> Group {
        Group { hits, runs }
    }

    #[test]
    fn it_matches_the_tea_tasting_experiment() {
        for (hits, ways) in [(4, 1.0), (3, 17.0), (2, 53.0), (1, 69.0), (0, 70.0)] {
            let chance = chance_of_excess(of(hits, 4), of(4 - hits, 4));
            assert!((chance - ways / 70.0).abs() < 1e-12, "{hits}");
        }
    }

    #[test]
    fn no_group_exceeds_one_with_a_hit_in_every_run() {
        assert_eq!(chance_of_excess(of(1, 60), of(60, 60)), 1.0);
    }

    #[test]
    fn one_in_a_hundred_is_exactly_one_percent() {
        assert_eq!(chance_of_excess(of(1, 1), of(0, 99)), 0.01);
        assert!(chance_of_excess(of(1, 1), of(0, 98)) > 0.01);
    }

    #[test]
    fn thousands_of_hits_neither_overflow_nor_vanish() {
        let chance = chance_of_excess(of(2600, 5000), of(2500, 5000));
        assert!((chance - 0.023_826_806_778).abs() < 1e-9, "{chance}");
        assert!(chance_of_excess(of(4000, 5000), of(1000, 5000)) < 1e-100);
        assert_eq!(chance_of_excess(of(1000, 5000), of(4000, 5000)), 1.0);
    }
}
