//! The ellipsoid method (Shor 1977), which clock alignment uses to find drifts that satisfy all constraints at once.
//!
//! An ellipsoid encloses the remaining candidate points. The caller tests its center, and reports a violated constraint
//! as a cutting plane, which shrinks the ellipsoid. This finds a feasible point however narrow the feasible region is,
//! or shows that there is none.

/// An ellipsoid that contains all remaining candidate points.
pub(super) struct Region {
    pub(super) centre: Vec<f64>,
    /// The row-major matrix that maps the unit ball to the ellipsoid. The method is usually written with the square of
    /// this matrix, which would lose precision at an aspect ratio of 10^8.
    shape: Vec<f64>,
    /// The dimension of the space that the cuts span; at least 2.
    dimensions: f64,
}

impl Region {
    /// Creates a ball. The cuts may span at most `dimensions` dimensions.
    pub(super) fn new(centre: Vec<f64>, radius: f64, dimensions: usize) -> Region {
        let mut shape = vec![0.0; centre.len() * centre.len()];
        shape.iter_mut().step_by(centre.len() + 1).for_each(|entry| *entry = radius);
        Region { centre, shape, dimensions: dimensions.max(2) as f64 }
    }

    /// Cuts away the points that violate a constraint. `excess` is the violation at the center, and `slope` is its
    /// gradient. Returns `false` if no point remains.
    pub(super) fn cut(&mut self, excess: f64, slope: &[f64]) -> bool {
        // Transform the gradient into the coordinates of the unit ball, where it is then normalized.
        let mut steepest = vec![0.0; slope.len()];
        for (row, slope) in self.shape.chunks(slope.len()).zip(slope) {
            steepest.iter_mut().zip(row).for_each(|(sum, entry)| *sum += entry * slope);
        }
        let product = |one: &[f64], other: &[f64]| one.iter().zip(other).map(|(one, other)| one * other).sum::<f64>();
        let width = product(&steepest, &steepest).sqrt();
        let (depth, n) = (excess / width, self.dimensions);
        if !(0.0..1.0).contains(&depth) {
            return false;
        }
        steepest.iter_mut().for_each(|entry| *entry /= width);
        // Compute the smallest ellipsoid that contains the remaining part.
        let step = (1.0 + n * depth) / (n + 1.0);
        let narrower = 1.0 - (1.0 - 2.0 * step / (1.0 + depth)).max(0.0).sqrt();
        let wider = (n * n * (1.0 - depth * depth) / (n * n - 1.0)).sqrt();
        for (row, centre) in self.shape.chunks_mut(slope.len()).zip(&mut self.centre) {
            let reach = product(row, &steepest);
            *centre -= step * reach;
            row.iter_mut().zip(&steepest).for_each(|(entry, part)| *entry = wider * (*entry - narrower * reach * part));
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Searches for a point within `margin` of `places` whose coordinates sum to at most `also`. Returns the number of
    /// cuts.
    fn search(places: &[f64], margin: f64, also: f64) -> Option<usize> {
        let mut region = Region::new(vec![0.0; places.len()], 10.0, places.len());
        for questions in 0..5_000 {
            let off = region.centre.iter().zip(places).map(|(at, place)| at - place);
            let farthest = off.enumerate().max_by(|one, other| one.1.abs().total_cmp(&other.1.abs()))?;
            let sum = region.centre.iter().sum::<f64>() - also;
            let mut slope = vec![0.0; places.len()];
            let excess = if farthest.1.abs() > margin {
                slope[farthest.0] = farthest.1.signum();
                farthest.1.abs() - margin
            } else if sum > 0.0 {
                slope.fill(1.0);
                sum
            } else {
                return Some(questions);
            };
            if !region.cut(excess, &slope) {
                return None;
            }
        }
        panic!("it never ends: {:?}", region.centre);
    }

    #[test]
    fn a_narrow_region_is_found_and_an_empty_one_is_noticed() {
        let places = [1.0, -2.5, 4.0, 0.001, 3.0];
        let sum: f64 = places.iter().sum();
        assert!(search(&places, 1e-6, sum).is_some());
        assert_eq!(search(&places, 1e-6, sum - 1e-4), None);
        assert!(search(&[7.0], 1e-9, 7.0).is_some());
    }
}
