//! Bit-packed tables of integers, with random access (frame-of-reference compression).
//!
//! Neighboring timestamps, ids and offsets are usually close in value. Rows are therefore grouped in blocks of 64. For
//! each column, a block stores the minimum, and each value's distance from it in as many bits as the largest distance
//! needs. An outlier widens its column in one block only, and a constant column needs no bits for its distances.
//!
//! To read many rows in order, use [`Packed::read`], which decodes a column of a whole block at once.

use std::ops::Range;

/// The number of rows in a block.
pub const BLOCK: usize = 64;
/// The widest distance that one 64-bit load can read at any bit offset. Wider distances are stored in 64 bits.
const WIDEST: u32 = 57;
/// The number of bits that store the width of a column.
const WIDTH: usize = 7;

/// Evaluates `$body` for each `$place` below `$count`, which is at most 8.
/// Unlike a loop, it is unrolled at every optimization level.
macro_rules! unrolled {
    ($place:ident < $count:expr => $body:expr) => {
        unrolled!($place < $count => $body; 0 1 2 3 4 5 6 7)
    };
    ($place:ident < $count:expr => $body:expr; $($each:literal)+) => {
        $(#[allow(unconditional_panic)] {
            let $place: usize = $each;
            if $place < $count {
                $body;
            }
        })+
    };
}
pub(super) use unrolled;

/// An immutable table with `N` numbers per row. Build one with a [`Packer`].
#[derive(Clone, Debug)]
pub struct Packed<const N: usize> {
    blocks: Vec<Block<N>>,
    /// The distances, block by block and then column by column. At any width, 64 numbers fill whole 8-byte words. A
    /// spare word follows the last block, so that every number can be read with a whole-word load.
    distances: Vec<u8>,
    len: usize,
}

#[derive(Clone, Copy, Debug)]
struct Block<const N: usize> {
    /// By column: the least number.
    least: [u64; N],
    /// The low bits hold the column widths, starting with the first column. The high bits hold the offset of the
    /// block's distances, in words.
    place: u64,
}

impl<const N: usize> Block<N> {
    #[inline]
    fn width(&self, column: usize) -> usize {
        (self.place >> (column * WIDTH)) as usize & ((1 << WIDTH) - 1)
    }

    /// Where the distances of `column` begin, in bytes.
    #[inline(always)]
    fn begin(&self, column: usize) -> usize {
        let mut before = 0;
        unrolled!(earlier < column.min(N) => before += self.width(earlier));
        ((self.place >> (N * WIDTH)) as usize + before) * 8
    }
}

impl<const N: usize> Default for Packed<N> {
    fn default() -> Self {
        Packed::new()
    }
}

impl<const N: usize> Packed<N> {
    /// Creates an empty table.
    pub const fn new() -> Self {
        Packed { blocks: Vec::new(), distances: Vec::new(), len: 0 }
    }

    /// How many rows there are.
    #[inline]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The number in `column` of the row at `index`.
    ///
    /// # Panics
    /// If there is no such row.
    #[inline(always)]
    pub fn get(&self, index: usize, column: usize) -> u64 {
        let block = self.block_of(index);
        let width = block.width(column);
        let bit = block.begin(column) * 8 + index % BLOCK * width;
        block.least[column].wrapping_add(distance(&self.distances, bit, width))
    }

    #[inline(always)]
    fn block_of(&self, index: usize) -> &Block<N> {
        #[cold]
        fn missing(index: usize, len: usize) -> ! {
            panic!("there is no row {index} of {len}")
        }
        self.blocks.get(index / BLOCK).filter(|_| index < self.len).unwrap_or_else(|| missing(index, self.len))
    }

    /// The row at `index`.
    ///
    /// # Panics
    /// If there is none.
    #[inline]
    pub fn row(&self, index: usize) -> [u64; N] {
        let block = self.block_of(index);
        let mut row = block.least;
        unrolled!(column < N => {
            let width = block.width(column);
            let bit = block.begin(column) * 8 + index % BLOCK * width;
            row[column] = row[column].wrapping_add(distance(&self.distances, bit, width));
        });
        row
    }

    /// All rows in their order.
    pub fn rows(&self) -> impl DoubleEndedIterator<Item = [u64; N]> + ExactSizeIterator + Clone {
        (0..self.len).map(|index| self.row(index))
    }

    /// Decodes `column` for the whole block that starts at row `block * BLOCK`. Entries after the last row are
    /// unspecified.
    ///
    /// # Panics
    /// If there is no such block.
    #[inline]
    pub fn read(&self, block: usize, column: usize, into: &mut [u64; BLOCK]) {
        let block = &self.blocks[block];
        let (least, width, begin) = (block.least[column], block.width(column), block.begin(column));
        // Include one more word, because the last number is also read with a whole-word load.
        let distances = &self.distances[begin..begin + 8 * width + 8];
        unpack(distances, least, width, into);
    }
}

impl<const N: usize> Packed<N> {
    /// These `columns` of all rows. Unlike [`Packed::rows`], it decodes a whole block at a time.
    pub fn scan<const M: usize>(&self, columns: [usize; M]) -> Scan<'_, N, M> {
        Scan { packed: self, columns, next: 0, block: [[0; BLOCK]; M] }
    }

    /// The first of `rows` whose `column` is at least `number`, or their end. The column must ascend within `rows`.
    #[inline]
    pub fn lower_bound(&self, rows: Range<usize>, column: usize, number: u64) -> usize {
        let Range { mut start, mut end } = rows;
        if end - start > BLOCK {
            // A block that lies within the rows starts with its least number, so only the last step decodes any.
            let (first, whole) = (start.div_ceil(BLOCK), end / BLOCK);
            let next = first + self.blocks[first..whole].partition_point(|block| block.least[column] < number);
            start = if next > first { (next - 1) * BLOCK } else { start };
            end = if next < whole { next * BLOCK } else { end };
        }
        while start < end {
            let middle = start.midpoint(end);
            (start, end) = if self.get(middle, column) < number { (middle + 1, end) } else { (start, middle) };
        }
        start
    }
}

/// See [`Packed::scan`].
#[derive(Clone)]
pub struct Scan<'p, const N: usize, const M: usize> {
    packed: &'p Packed<N>,
    columns: [usize; M],
    next: usize,
    block: [[u64; BLOCK]; M],
}

impl<const N: usize, const M: usize> Scan<'_, N, M> {
    #[inline(always)]
    fn row(&self, place: usize) -> [u64; M] {
        let mut row = [0; M];
        unrolled!(column < M => row[column] = self.block[column][place]);
        row
    }

    #[inline(never)]
    fn read_block(&mut self) {
        for place in 0..M {
            self.packed.read(self.next / BLOCK, self.columns[place], &mut self.block[place]);
        }
    }
}

impl<const N: usize, const M: usize> Iterator for Scan<'_, N, M> {
    type Item = [u64; M];

    #[inline(always)]
    fn next(&mut self) -> Option<[u64; M]> {
        if self.next >= self.packed.len {
            return None;
        }
        let place = self.next % BLOCK;
        if place == 0 {
            self.read_block();
        }
        self.next += 1;
        Some(self.row(place))
    }

    #[inline]
    fn fold<B, F: FnMut(B, [u64; M]) -> B>(mut self, mut result: B, mut take: F) -> B {
        while self.next < self.packed.len {
            self.read_block();
            let start = self.next - self.next % BLOCK;
            for place in self.next % BLOCK..BLOCK.min(self.packed.len - start) {
                result = take(result, self.row(place));
            }
            self.next = start + BLOCK;
        }
        result
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let left = self.packed.len - self.next;
        (left, Some(left))
    }
}

impl<const N: usize, const M: usize> ExactSizeIterator for Scan<'_, N, M> {}

/// Evaluates `$body` with a constant `$width` for the common widths, so that its shifts and offsets are constants too.
macro_rules! specialized {
    ($width:ident => $body:expr) => {
        specialized!($width => $body; 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24)
    };
    ($width:ident => $body:expr; $($common:literal)+) => {
        match $width {
            $($common => {
                let $width = $common;
                $body
            })+
            _ => $body,
        }
    };
}

/// The inverse of [`pack`].
fn unpack(distances: &[u8], least: u64, width: usize, into: &mut [u64; BLOCK]) {
    // Eight numbers fill `width` bytes.
    specialized!(width => for (group, numbers) in into.as_chunks_mut::<8>().0.iter_mut().enumerate() {
        let distances = &distances[group * width..][..width + 8];
        unrolled!(place < 8 => numbers[place] = least.wrapping_add(distance(distances, place * width, width)));
    });
}

impl<const N: usize> Packed<N> {
    /// Returns a copy with some rows replaced. `moved` has `(new position, old position)` pairs, sorted by new
    /// position.
    pub fn rearranged(&self, moved: &[(u32, u32)]) -> Packed<N> {
        let mut packer = Packer::default();
        let mut moved = moved.iter().peekable();
        for (number, block) in self.blocks.iter().enumerate() {
            let places = number * BLOCK..self.len.min((number + 1) * BLOCK);
            if moved.peek().is_none_or(|(place, _)| *place as usize >= places.end) {
                packer.push_block(block, self.distances_of(block), places.len());
                continue;
            }
            for place in places {
                let row = moved.next_if(|(moved, _)| *moved as usize == place).map_or(place, |(_, row)| *row as usize);
                packer.push(self.row(row));
            }
        }
        packer.finish()
    }

    fn distances_of(&self, block: &Block<N>) -> &[u8] {
        &self.distances[block.begin(0)..block.begin(N)]
    }
}

/// The number of `width` bits that begins at `bit`.
#[inline(always)]
fn distance(distances: &[u8], bit: usize, width: usize) -> u64 {
    let word = *distances[bit / 8..].first_chunk().expect("a spare word follows the last block");
    let mask = if width < 64 { (1 << width) - 1 } else { u64::MAX };
    u64::from_le_bytes(word) >> (bit % 8) & mask
}

/// Builds a [`Packed`] table, one row at a time.
#[derive(Clone, Debug)]
pub struct Packer<const N: usize> {
    packed: Packed<N>,
    /// The rows of the unfinished block, by column and not yet packed.
    open: [[u64; BLOCK]; N],
    /// The number of rows in `open`.
    count: usize,
}

impl<const N: usize> Default for Packer<N> {
    fn default() -> Self {
        Packer { packed: Packed::default(), open: [[0; BLOCK]; N], count: 0 }
    }
}

impl<const N: usize> Packer<N> {
    /// Returns the number of rows appended so far.
    #[inline]
    pub fn len(&self) -> usize {
        self.packed.len + self.count
    }

    /// Returns whether no rows have been appended.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Appends a row.
    #[inline(always)]
    pub fn push(&mut self, row: [u64; N]) {
        unrolled!(column < N => self.open[column][self.count] = row[column]);
        self.count += 1;
        if self.count == BLOCK {
            self.seal();
        }
    }

    /// Appends `len` rows that are already packed. There must be no unfinished block.
    fn push_block(&mut self, block: &Block<N>, distances: &[u8], len: usize) {
        debug_assert!(self.count == 0);
        let widths = block.place & ((1 << (N * WIDTH)) - 1);
        let place = (self.packed.distances.len() as u64 / 8) << (N * WIDTH) | widths;
        self.packed.blocks.push(Block { place, ..*block });
        self.packed.distances.extend_from_slice(distances);
        self.packed.len += len;
    }

    /// Returns the table of all appended rows.
    pub fn finish(mut self) -> Packed<N> {
        if self.count > 0 {
            self.seal();
        }
        let Packed { blocks, distances, .. } = &mut self.packed;
        distances.extend([0; 8]);
        distances.shrink_to_fit();
        blocks.shrink_to_fit();
        self.packed
    }

    /// Makes a block of the open rows.
    fn seal(&mut self) {
        let Packed { blocks, distances, len } = &mut self.packed;
        let mut block = Block { least: [0; N], place: (distances.len() as u64 / 8) << (N * WIDTH) };
        for (column, open) in self.open.iter_mut().enumerate() {
            // Pad a partial block with its first value, which does not widen the column.
            let first = open[0];
            open[self.count..].fill(first);
            let (least, most) = open.iter().fold((u64::MAX, 0), |(least, most), n| (least.min(*n), most.max(*n)));
            let needed = u64::BITS - (most - least).leading_zeros();
            let width = if needed > WIDEST { u64::BITS } else { needed };
            block.least[column] = least;
            block.place |= u64::from(width) << (column * WIDTH);
            pack(open, least, width, distances);
        }
        blocks.push(block);
        *len += self.count;
        self.count = 0;
    }
}

/// Appends the distances of `numbers` from `least`, each in `width` bits.
fn pack(numbers: &[u64; BLOCK], least: u64, width: u32, distances: &mut Vec<u8>) {
    let (width, begin) = (width as usize, distances.len());
    // Each write is a whole word, which the next one partly overwrites.
    distances.resize(begin + 8 * width + 8, 0);
    specialized!(width => for (group, numbers) in numbers.as_chunks::<8>().0.iter().enumerate() {
        let bytes = &mut distances[begin + group * width..][..width + 8];
        let mut word = 0_u64;
        unrolled!(place < 8 => {
            let bit = place * width;
            word = word.unbounded_shr((8 * (bit / 8 - bit.saturating_sub(width) / 8)) as u32);
            word |= (numbers[place] - least) << (bit % 8);
            *bytes[bit / 8..].first_chunk_mut().expect("there is a spare word") = word.to_le_bytes();
        });
    });
    distances.truncate(begin + 8 * width);
}

impl<const N: usize> Extend<[u64; N]> for Packer<N> {
    fn extend<I: IntoIterator<Item = [u64; N]>>(&mut self, rows: I) {
        rows.into_iter().for_each(|row| self.push(row));
    }
}

impl<const N: usize> FromIterator<[u64; N]> for Packed<N> {
    fn from_iter<I: IntoIterator<Item = [u64; N]>>(rows: I) -> Self {
        let mut packer = Packer::default();
        packer.extend(rows);
        packer.finish()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Generates a realistic column: runs of values that are close together, constant, or spread over all 64 bits.
    fn column() -> impl Strategy<Value = Vec<u64>> {
        let stretch = (any::<u64>(), 0_u32..=64, 1_usize..100).prop_flat_map(|(base, bits, count)| {
            let number = move |any: u64| base.saturating_add(any.checked_shr(64 - bits).unwrap_or(0));
            prop::collection::vec(any::<u64>().prop_map(number), count)
        });
        prop::collection::vec(stretch, 0..6).prop_map(|stretches| stretches.concat())
    }

    proptest! {
        #![proptest_config(peerscope_test_support::seeded())]

        #[test]
        fn rows_come_out_as_they_went_in(one in column(), other in column()) {
            let plain: Vec<[u64; 3]> = one.iter().zip(&other).map(|(one, other)| [*one, *other, one ^ other]).collect();
            let packed: Packed<3> = plain.iter().copied().collect();
            prop_assert_eq!(packed.len(), plain.len());
            prop_assert_eq!(packed.rows().collect::<Vec<_>>(), &plain[..]);
            prop_assert!(packed.scan([2, 0]).eq(plain.iter().map(|row| [row[2], row[0]])));
            let (mut rest, mut folded) = (packed.scan([1]), Vec::new());
            folded.extend(rest.next());
            rest.for_each(|row| folded.push(row));
            prop_assert!(folded.into_iter().eq(plain.iter().map(|row| [row[1]])));
            for (number, rows) in plain.chunks(BLOCK).enumerate() {
                for column in 0..3 {
                    let mut read = [0; BLOCK];
                    packed.read(number, column, &mut read);
                    prop_assert!(rows.iter().zip(read).all(|(row, read)| row[column] == read));
                }
            }
        }
    }

    proptest! {
        #![proptest_config(peerscope_test_support::seeded())]

        #[test]
        fn a_sorted_range_is_searched_like_a_slice(before in column(), mut sorted in column(), after in column()) {
            sorted.sort_unstable();
            let packed: Packed<1> = [&before, &sorted, &after].into_iter().flatten().map(|number| [*number]).collect();
            for number in sorted.iter().flat_map(|number| [*number, number.wrapping_add(1)]).chain([0]) {
                let found = packed.lower_bound(before.len()..before.len() + sorted.len(), 0, number);
                prop_assert_eq!(found, before.len() + sorted.partition_point(|other| *other < number));
            }
        }

        #[test]
        fn rows_stand_where_they_were_moved(one in column(), swaps in prop::collection::vec(any::<(u32, u32)>(), 0..9)) {
            let mut order: Vec<u32> = (0..one.len() as u32).collect();
            for (from, to) in swaps {
                let len = one.len().max(1) as u32;
                order.get_mut((from % len) as usize).into_iter().for_each(|row| *row = to % len);
            }
            let moved: Vec<_> = (0..).zip(order.iter().copied()).filter(|(place, row)| place != row).collect();
            let packed: Packed<2> = one.iter().map(|one| [*one, !one]).collect();
            let expected = order.iter().map(|row| [one[*row as usize], !one[*row as usize]]);
            prop_assert!(packed.rearranged(&moved).rows().eq(expected));
        }
    }

    #[test]
    fn neighbours_that_are_alike_take_next_to_nothing() {
        let bytes = |rows: &[u64]| rows.iter().map(|number| [*number]).collect::<Packed<1>>().distances.len();
        assert_eq!(bytes(&[u64::MAX; 640]), 8);
        let mut numbers: Vec<u64> = (0..640).map(|number| 1 << 40 | number).collect();
        assert_eq!(bytes(&numbers), 640 * 6 / 8 + 8);
        // An outlier costs space only in its own block.
        numbers[70] = u64::MAX;
        assert_eq!(bytes(&numbers), (9 * 6 + 64) * 8 + 8);
    }

    #[test]
    #[should_panic(expected = "there is no row 3 of 3")]
    fn there_is_nothing_after_the_last() {
        Packed::from_iter([[1], [2], [3]]).get(3, 0);
    }
}
